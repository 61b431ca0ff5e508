package messaging

import (
	"testing"

	"hopwire/client"
)

func TestARefusedLoginNamesItsOptions(t *testing.T) {
	for _, c := range []struct{ class, user, want string }{
		{"java.lang.SecurityException", "", " (give --user and --password)"},
		{"java.lang.SecurityException", "u", " (check --user and --password)"},
		{"javax.jms.InvalidClientIDException", "", ""},
	} {
		if got := loginHint(&client.BrokerError{Class: c.class}, c.user); got != c.want {
			t.Errorf("%s of user %q: %q, want %q", c.class, c.user, got, c.want)
		}
	}
}
