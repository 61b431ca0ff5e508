package deploy

import (
	"bytes"
	"fmt"
	"maps"
	"os"
	"strings"
	"testing"
	"time"

	"hopwire/internal/cli/cluster"
	"hopwire/internal/manage"
	"hopwire/test/kit/must"
)

// runningHost returns a host that wants the files which it has.
func runningHost(installed files) *host {
	return &host{name: "a", pid: "7", isEnabled: true, lowestPort: 1024, installed: installed,
		has: digestsOf(installed), wanted: maps.Clone(installed)}
}

func TestThePlanNamesEachChangeAndNoSecret(t *testing.T) {
	c, _, err := cluster.Create(t.TempDir(), cluster.Mesh, []string{"b", "a"}, nil, nil, nil,
		time.Now())
	must.OK(t, err)
	installed := must.Get(c.Files("a"))(t)
	const xml, secret = "activemq.xml", "x7Kq2mZp"
	const composite = `<destinationInterceptors><virtualDestinationInterceptor><virtualDestinations>
		<compositeTopic name="t"><forwardTo><queue physicalName="q"/></forwardTo></compositeTopic>
		</virtualDestinations></virtualDestinationInterceptor></destinationInterceptors><plugins>`
	for _, x := range []struct{ file, old, text, want string }{
		{xml, "This file", "The\nfile", "changes the file activemq.xml"},
		{xml, `username="app"`, `username="crm"`,
			"adds user crm; removes user app, who has 3 connections"},
		{xml, `groups="bridges"`, `groups="x"`, "changes the groups of user bridge"},
		{"credentials.properties", "app.password=", "app.password=" + secret,
			"changes the password of user app, who has 3 connections"},
		{xml, `topic=">" read="`, `topic=">" read="x,`, "changes the permissions for topic://>"},
		{xml, `topic=">" storeLimit="2`, `topic=">" storeLimit="3`, "changes the policy for topic://>"},
		{xml, "<plugins>", composite, "adds the forwarding rule for topic://t; removes the forwarding" +
			" rule for virtual topic VirtualTopic.>"}, // as in ActiveMQ, the list replaces that default,
		{xml, ":5671", ":5672",
			"adds transport connector amqp on port 5672; removes transport connector amqp on port 5671"},
		{xml, `name="mesh"`, `name="mesh" prefetchSize="10"`, "changes network connector mesh"},
		{xml, "512 mb", "1 gb", "changes memoryUsage from 512.0 MiB to 1.0 GiB"},
		{xml, `schedulerSupport="true"`, "", "changes schedulerSupport"},
		{"console-users.properties", "admin: ", "ann: " + secret + ", admin\nadmin: ",
			"adds the console's user ann"},
		{"environment", "", "A=" + secret, "adds the file environment"},
	} {
		h := runningHost(installed)
		h.wanted[x.file] = bytes.Replace(installed[x.file], []byte(x.old), []byte(x.text), 1)
		must.OK(t, h.plan(c.ConfigFile("a"), Options{}))
		got := strings.Join(h.changesInWords(map[string]int{"app": 3}), "; ")
		if got != x.want {
			t.Errorf("with %q in %s, the changes are %q, want %q", x.text, x.file, got, x.want)
		}
	}
}

func TestARollbackIsRefusedIfTheEarlierFilesWouldLoseMessages(t *testing.T) {
	c, _, err := cluster.Create(t.TempDir(), cluster.Mesh, []string{"a"}, nil, nil, nil, time.Now())
	must.OK(t, err)
	installed := must.Get(c.Files("a"))(t)
	for _, x := range []struct{ old, text, want string }{
		{"512 mb", "1 gb", ""},
		{"}/store", "}/other", "it has another store"},
		{"peerGroups=", `deleteAllMessagesOnStartup="true" peerGroups=`,
			"it has deleteAllMessagesOnStartup"},
	} {
		h := runningHost(installed)
		h.pid = "0" // the plan itself refuses another store only while the broker runs
		h.wanted[cluster.BrokerFile] = bytes.Replace(installed[cluster.BrokerFile], []byte(x.old),
			[]byte(x.text), 1)
		must.OK(t, h.plan(c.ConfigFile("a"), Options{}))
		if got := h.whyRollbackLoses(); got != x.want {
			t.Errorf("with %s, the rollback is refused for %q, want %q", x.text, got, x.want)
		}
	}
}

func TestAHostOrAPackageBeforeTheOldestReleaseIsRefused(t *testing.T) {
	const running, stopped = "7", "0"
	for _, x := range []struct{ has, gets, pid, want string }{
		{"hopwire 0.10.0-1", "hopwire 0.11.0", running, ""},
		{"hopwire 0.11.0", "hopwire 0.10.0", running, ""},
		{"", "hopwire 0.11.0", stopped, ""},
		{"hopwire 0.9.0", "hopwire 0.11.0", stopped, ""},
		{"hopwire 0.9.0", "hopwire 0.11.0", running, "first upgrade to 0.10.0"},
		{"hopwire 0.9.0", "", stopped, "first upgrade to 0.10.0"},
		{"hopwire 0.11.0", "hopwire 0.9.0", running, "a package of 0.10.0 or later"},
		{"", "hopwire 0.9.0", stopped, "a package of 0.10.0 or later"},
	} {
		err := (&host{oldPackage: x.has, newPackage: x.gets, pid: x.pid}).refuseOldRelease()
		if (err == nil) != (x.want == "") || !strings.Contains(fmt.Sprint(err), x.want) {
			t.Errorf("%+v: %v", x, err)
		}
	}
}

func TestADowngradeIsRefusedForAStoreThatTheOlderVersionCannotRead(t *testing.T) {
	for _, x := range []struct{ to, formats, want string }{
		{"hopwire 0.10.0-1", "hopwire store 12\nhopwire store 8", ""},
		{"hopwire 0.10.0", "hopwire store 8\nhopwire store 13", "format 13"},
		{"hopwire 0.9.0", "hopwire store 1", "0.10.0 or later"},
	} {
		got := whyNotDowngrade(x.to, x.formats)
		if !strings.Contains(got, x.want) || (x.want == "") != (got == "") {
			t.Errorf("going back to %s with %q is refused for %q, want %q", x.to, x.formats, got, x.want)
		}
	}
	// A release with a new format must tell whyNotDowngrade which versions read that format.
	page := string(must.Get(os.ReadFile("../../../docs/reference/file-formats.md"))(t))
	if !strings.Contains(page, fmt.Sprintf("\n| %d |", commonStoreFormat)) ||
		strings.Contains(page, fmt.Sprintf("\n| %d |", commonStoreFormat+1)) {
		t.Errorf("the newest format of a store is not %d", commonStoreFormat)
	}
}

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
		{xml, ":5671", ":443", "may not open port 443; choose a port from 1024"},
		{xml, "}/store", "}/other", "another store"},
		{"credentials.properties", "app.password=", "app.password=x", "(changes plugins)"},
		{"credentials.properties", "token=", "token=x", "another securityToken"},
		{"members.properties", "//c:", "//d:", "(changes persistenceAdapter)"},
		{"console-users.properties", "admin: ", "admin: x", "install console-users.properties"},
		{"environment", "", "A=1", "restart for environment"},
		{"login.config", "old", "new", "restart for login.config"},
	} {
		h := runningHost(installed)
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

func TestThePlanOfARestartCountsTheMessagesThatItDiscards(t *testing.T) {
	h := runningHost(files{})
	h.status = &status{Destinations: []manage.Destination{
		{Name: "queue://orders", Size: 5}, {Name: "queue://mails", Size: 301, NonPersistent: 300}}}
	if got := h.discards(); got != nil {
		t.Errorf("without a restart, the plan discards %q", got)
	}
	h.restartFor = []string{"--restart"}
	if got := fmt.Sprint(h.discards()); got != "[300 non-persistent messages of queue://mails]" {
		t.Errorf("the plan discards %s", got)
	}
}
