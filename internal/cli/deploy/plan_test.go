package deploy

import (
	"bytes"
	"maps"
	"strings"
	"testing"
	"time"

	"hopwire/internal/cli/cluster"
	"hopwire/internal/manage"
	"hopwire/test/kit/must"
)

func TestABrokerRestartsOnlyForWhatItCannotReload(t *testing.T) {
	c, _, err := cluster.Create(t.TempDir(), cluster.Replicated, []string{"a", "b", "c"}, nil, nil,
		nil, time.Now())
	must.OK(t, err)
	installed := must.Get(c.Files("a"))(t)
	installed["login.config"] = []byte("old")
	const xml = "activemq.xml"
	for _, x := range []struct{ file, old, text, want string }{
		{xml, "", "", "up to date"},
		{xml, "This file", "The file", "install activemq.xml"},
		{xml, `"2 gb">`, `"3 gb">`, "(changes destinationPolicy)"},
		{xml, `"2 gb">`, `"2 gb" prioritizedMessages="true">`, "restart for prioritizedMessages"},
		{xml, "512 mb", "1 gb", "restart for systemUsage/memoryUsage/limit"},
		{xml, `"8161"`, `"8162"`, "restart for the web server"},
		{xml, "}/store", "}/other", "another store"},
		{"credentials.properties", "app.password=", "app.password=x", "(changes plugins)"},
		{"credentials.properties", "token=", "token=x", "another securityToken"},
		{"members.properties", "//c:", "//d:", "(changes persistenceAdapter)"},
		{"console-users.properties", "admin: ", "admin: x", "install console-users.properties"},
		{"environment", "", "A=1", "restart for environment"},
		{"login.config", "old", "new", "restart for login.config"},
	} {
		h := &host{name: "a", pid: "7", isEnabled: true, installed: installed,
			wanted: maps.Clone(installed)}
		h.wanted[x.file] = bytes.Replace(installed[x.file], []byte(x.old), []byte(x.text), 1)
		err := h.plan(c.ConfigFile("a"), Options{})
		got := h.describe()
		if err != nil {
			got, _, _ = strings.Cut(err.Error(), ",")
		}
		if !strings.HasSuffix(got, x.want) {
			t.Errorf("with %q in %s, the plan is %q, want it to end in %q", x.text, x.file, got, x.want)
		}
	}
}

func TestAMemberRestartsOnlyIfTheOtherVotersAreAMajority(t *testing.T) {
	member := func(address, role, condition string, lag int64) manage.Member {
		return manage.Member{Address: address, Role: role, Condition: condition, Lag: lag}
	}
	ok := member("c", manage.RoleSlave, manage.MemberOK, 0)
	for name, x := range map[string]struct {
		third   manage.Member
		spare   int
		unready []string
		want    string // the members that may restart
	}{
		"all is well": {ok, 1, nil, "abcx"},
		"c is down":   {member("c", manage.RoleSlave, manage.MemberUnreachable, 0), 0, nil, "cx"},
		"c is empty":  {member("c", manage.RoleJoining, manage.MemberCopying, 0), 0, nil, "cx"},
		"c is behind": {member("c", manage.RoleSlave, manage.MemberOK, maxLag+1), 1, nil, "cx"},
		"c just died": {ok, 1, []string{"c"}, "cx"},
		"two voters":  {member("c", manage.RoleLearner, manage.MemberOK, 0), 0, nil, "cx"},
	} {
		view := &manage.Group{SpareVoters: x.spare, Members: []manage.Member{
			member("a", manage.RoleMaster, manage.MemberOK, 0),
			member("b", manage.RoleSlave, manage.MemberOK, 0), x.third,
			member("x", manage.RoleLearner, manage.MemberOK, 0)}}
		var got strings.Builder
		for _, m := range view.Members {
			if whyNeeded(view, m.Address, x.unready) == "" {
				got.WriteString(m.Address)
			}
		}
		if got.String() != x.want {
			t.Errorf("%s: %q may restart, want %q", name, &got, x.want)
		}
	}
	if whyNeeded(nil, "a", nil) == "" {
		t.Error("a member may restart during an election")
	}
}
