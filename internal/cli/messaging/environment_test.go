package messaging

import "testing"

func TestTheLoginOfTheVariablesGoesOnlyToTheirBrokers(t *testing.T) {
	const group = "failover:(ssl://a:61617,ssl://[::1]:61617)?nested.connectionTimeout=2000"
	t.Setenv(urlVariable, group)
	t.Setenv(userVariable, "app")
	t.Setenv(passwordVariable, "secret")
	for _, c := range []struct{ url, user, password, want string }{
		{group, "", "", "app:secret"},
		{"SSL://A:61617?soTimeout=1", "", "", "app:secret"},
		{"ssl://a:61617 ssl://[::1]:61617", "app", "", "app:secret"},
		{group, "ann", "", "ann:"},
		{group, "", "new", "app:new"},
		{"tcp://a:61617", "", "", ":"},
		{"ssl://a:6161", "", "", ":"},
		{"ssl://a:61617@b:1", "", "", ":"},
		{"failover:(ssl://a:61617,ssl://b:61617)", "", "", ":"},
		{"failover:(ssl://a:61617,b:61616)", "", "", ":"},
		{"a:61617", "", "", ":"},
	} {
		if user, password := loginFor(c.url, c.user, c.password); user+":"+password != c.want {
			t.Errorf("the login for %+v is %s:%s", c, user, password)
		}
	}
}
