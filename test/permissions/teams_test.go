package permissions

import (
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"hopwire/client"
	"hopwire/internal/server"
	"hopwire/test/kit/inproc"
	"hopwire/test/kit/must"
)

const (
	ok     = http.StatusOK
	denied = http.StatusForbidden
	api    = "/api/v1"
	dlq    = "ActiveMQ.DLQ"
)

func (n *node) apply(user, action, queue, to string, status int, pattern string) {
	n.t.Helper()
	n.expect(user, api+"/messages/apply",
		jsonOf(n.t, map[string]string{"action": action, "queue": queue, "to": to}), status, pattern)
}

func (n *node) change(user, route, name string, status int, pattern string) {
	n.t.Helper()
	n.expect(user, api+route, `{"name":"`+name+`"}`, status, pattern)
}

func (n *node) post(user, to string, status int, pattern string) {
	n.t.Helper()
	n.expect(user, api+"/messages/send", `{"destination":"`+to+`","text":"by-`+user+`"}`, status,
		pattern)
}

func TestEachPermissionAllowsItsRowOfTheTable(t *testing.T) {
	n := startSecured(t)
	a := n.connect("a")
	for _, to := range []string{"red.orders", "blue.orders", "inbox.x", "made.x"} {
		a.send(to, message("one"))
	}
	n.expect("ray", api+"/destination?name=blue.orders", "", ok,
		`"size":1.*"may":{"read":false,"send":false,"manage":false}`)
	n.expect("ray", api+"/messages?queue=blue.orders", "", denied, "needs the permission read on")

	n.wantTexts("rita", "red.orders", "one")
	n.expect("rita", api+"/trace?correlationId=one", "", ok, `"destination":"queue://red.orders"`)
	n.post("rita", "red.orders", denied, "needs the permission write")
	n.change("rita", "/destinations/purge", "red.orders", denied, "read and admin")

	n.post("ray", "inbox.x", ok, "")
	n.post("ray", "inbox.new", denied, "needs the permission admin")
	n.post("ray", "red.orders,blue.orders", denied, "write")
	n.apply("ray", "copy", "red.orders", "inbox.x", ok, `"done":1`)
	n.apply("ray", "copy", "red.orders", "inbox.new", denied, "admin")
	n.apply("ray", "move", "red.orders", "blue.orders", denied, "write")
	n.expect("ray", api+"/messages?queue=inbox.x", "", denied, "read")
	n.wantTexts("root", "inbox.x", "one by-ray one")

	n.change("ray", "/destinations/create", "made.y", ok, "")
	n.change("ray", "/destinations/delete", "made.x", denied, "read and admin")

	n.expect("ray", api+"/destination?name=red.orders", "", ok,
		`"may":{"read":true,"send":true,"manage":true}`)
	n.change("ray", "/destinations/pause", "red.orders", ok, "")
	n.expect("ray", "/api/control/pause?queue=red.orders", "-", ok, "")
	n.apply("ray", "move", "red.orders", "red.held", ok, `"done":1`)
	n.change("ray", "/destinations/purge", "red.held", ok, `"dropped":1`)
	n.change("ray", "/destinations/delete", "red.held", ok, "")
	n.expect("root", api+"/events", "", ok, `purged: 1 message.*user ray, HTTP client`)

	n.expect("ray", api+"/destinations?own=true", "", ok,
		`^{"total":2,"items":\[{"name":"queue://inbox.x".*{"name":"queue://red.orders"`)
	n.expect("ray", api+"/all/destinations?own=true", "", ok, `"total":2,`)
	n.expect("ray", api+"/session", "", ok, `"readOnly":true.*"operator":true,"limited":true`)
	for _, command := range []string{"stop", "backup", "report?cpu=0s"} {
		n.expect("ray", "/api/control/"+command, "-", denied, "admin role")
	}
}

func TestAViewerChangesNothingEvenWithAllPermissions(t *testing.T) {
	n := startSecured(t)
	n.connect("a").send("red.orders", message("one"))
	n.wantTexts("vic", "red.orders", "one")
	n.expect("vic", api+"/destination?name=red.orders", "", ok,
		`"may":{"read":true,"send":false,"manage":false}`)
	n.post("vic", "red.orders", denied, "read-only")
	n.change("vic", "/destinations/purge", "red.orders", denied, "read-only.*hopwire-operator")
	n.apply("vic", "copy", "red.orders", "red.x", denied, "read-only")
	n.expect("vic", "/api/message/red.orders?type=queue", "", denied, "read-only")
}

func TestWithoutAMapOnlyTheRolesCount(t *testing.T) {
	n := start(t, configuration("a", logins, ""), httpUsers)
	n.post("ray", "blue.orders", ok, "")
	n.wantTexts("vic", "blue.orders", "by-ray")
	n.expect("mon", api+"/messages?queue=blue.orders", "", denied, "for monitoring")
	n.expect("mon", "/metrics", "", ok, "blue.orders")
	n.change("ray", "/destinations/purge", "blue.orders", ok, `"dropped":1`)
	n.expect("ray", api+"/tracing", `{"oneIn":1}`, denied, "admin role")
}

func TestTeamsShareADeadLetterQueue(t *testing.T) {
	n := startSecured(t)
	a := n.connect("a")
	a.fail("blue.orders", "blue1")
	red := a.fail("red.orders", "red1")
	a.fail("topic://red.news", "red2", client.WithDurable("s"))
	a.send(dlq, message("nobodys"))
	n.wantTexts("ray", dlq, "red1 red2 nobodys")
	n.wantTexts("bea", dlq, "blue1 nobodys")
	n.wantTexts("rita", dlq, "red1") // who has no permission on the dead letter queue
	n.expect("rita", api+"/trace?messageId="+red.ID, "", ok, `"destination":"queue://ActiveMQ.DLQ"`)
	n.expect("ray", api+"/all/messages?queue="+dlq+"&offset=1&limit=1", "", ok, `"red2"`)
	n.expect("ray", api+"/messages/search?queue="+dlq, "", ok, `"matched":3,`)
	n.expect("ray", "/api/message/"+dlq+"?type=queue", "", denied, "dead letters")
	n.change("ray", "/destinations/delete", dlq, denied, "may not manage")

	n.apply("rita", "retry", dlq, "", denied, "read and admin")
	n.apply("ray", "retry", dlq, "", ok, `"done":2,.*"notRetried":1`)
	n.wantTexts("ray", "red.orders", "red1")
	n.change("ray", "/destinations/purge", dlq, ok, `"dropped":1,`)
	n.wantTexts("root", dlq, "blue1")

	n.apply("root", "move", dlq, "red.given", ok, `"done":1`)
	n.wantTexts("ray", "red.given", "blue1")
	n.apply("ray", "retry", "red.given", "", ok, `"done":0,.*"notRetried":1`) // not into blue.orders
}

func TestADeadLetterKeepsItsOwnerAcrossABridge(t *testing.T) {
	plugins := logins + authorization(teams)
	central := start(t, configuration("b", plugins, ""), httpUsers)
	n := start(t, configuration("a", plugins, `<networkConnectors><networkConnector userName="app"
		password="app" uri="static:(`+central.address+`)"><staticallyIncludedDestinations>
		<queue physicalName="ActiveMQ.DLQ"/></staticallyIncludedDestinations></networkConnector>
		</networkConnectors>`), httpUsers)
	n.change("root", "/destinations/create", dlq, ok, "")
	n.change("root", "/destinations/pause", dlq, ok, "")
	a := n.connect("a")
	a.fail("blue.orders", "blue1")
	a.fail("red.orders", "red1")
	n.await("root", api+"/messages?queue="+dlq, "blue1.*red1")
	failedBy := strconv.FormatInt(time.Now().UnixMilli(), 10)
	n.change("root", "/destinations/resume", dlq, ok, "")
	central.await("root", api+"/messages?queue="+dlq, "blue1.*red1")
	central.expect("root", api+"/messages/search?queue="+dlq+"&selector=JMSActiveMQBrokerInTime%3C%3D"+
		failedBy, "", ok, `"matched":2,`)
	central.wantTexts("ray", dlq, "red1")
}

func TestATeamNeedsNoPermissionOnItsOwnDeadLetterQueue(t *testing.T) {
	n := start(t, configuration("a", logins+authorization(teams), `<destinationPolicy><policyMap>
		<policyEntries><policyEntry queue=">"><deadLetterStrategy><individualDeadLetterStrategy
		queuePrefix="DLQ."/></deadLetterStrategy></policyEntry></policyEntries></policyMap>
		</destinationPolicy>`), httpUsers)
	for _, name := range []string{"DLQ.red.orders", "DLQ.blue.orders"} {
		n.change("root", "/destinations/create", name, ok, "")
	}
	n.expect("ray", api+"/destinations?own=true", "", ok, `^{"total":1,.*DLQ.red.orders.*`+
		`"may":{"read":true,"send":false,"manage":true,"onlyOwnDeadLetters":true}`)
	n.apply("ray", "retry", "DLQ.red.orders", "", ok, "")
	n.change("ray", "/destinations/pause", "DLQ.red.orders", denied, "read and admin")
	n.expect("ray", api+"/messages?queue=DLQ.blue.orders", "", denied, "read")
}

func TestConsumedMessagesHaveThePermissionsOfTheirQueue(t *testing.T) {
	n := start(t, keeping(t, configuration("a", logins+authorization(teams), "")), httpUsers)
	a := n.connect("a")
	a.consume("red.orders", "red1")
	a.consume("blue.orders", "blue1")
	n.wantTexts("rita", "red.orders&consumed=true", "red1")
	n.expect("ray", api+"/messages?consumed=true&queue=blue.orders", "", denied, "read")
	replay := func(user, queue, to string, status int, pattern string) {
		t.Helper()
		n.expect(user, api+"/messages/apply",
			`{"action":"copy","consumed":true,"queue":"`+queue+`","to":"`+to+`"}`, status, pattern)
	}
	replay("rita", "red.orders", "red.orders", denied, "read and admin")
	replay("ray", "blue.orders", "red.orders", denied, "read and admin")
	replay("ray", "red.orders", "blue.orders", denied, "write")
	replay("ray", "red.orders", "red.orders", ok, `"done":1`)
}

func TestAMoveIntoAVirtualTopicNeedsWhatASendNeeds(t *testing.T) {
	n := startSecured(t)
	n.change("root", "/destinations/create", "Consumer.blue.VirtualTopic.red", ok, "")
	n.post("ray", "red.orders", ok, "")
	n.apply("ray", "move", "red.orders", "topic://VirtualTopic.blue", denied, "write")
	n.apply("ray", "move", "red.orders", "topic://VirtualTopic.red", ok, `"done":1`)
	n.wantTexts("root", "Consumer.blue.VirtualTopic.red", "by-ray")
	n.expect("ray", api+"/messages?queue=Consumer.blue.VirtualTopic.red", "", denied, "read")
}

func TestAWildcardSubscriptionShowsOnlyTheTopicsThatMayBeRead(t *testing.T) {
	n := startSecured(t)
	a := n.connect("a")
	durable := must.Get(a.session.Consumer(t.Context(), client.Topic("*.news"),
		client.WithDurable("s")))(t)
	must.OK(t, durable.Close())
	a.send("topic://blue.news", message("blue1"))
	a.send("topic://red.news", message("red1", "ActiveMQ.Retain", true))
	answer := n.expect("ray", api+"/messages/durable?clientId=a&name=s", "", ok, "red1")
	if strings.Contains(answer, "blue1") {
		t.Errorf("ray sees %s", answer)
	}
	n.expect("ray", api+"/messages/retained?topic=topic://red.news", "", ok, "red1")
	n.expect("ray", api+"/durables/delete", `{"clientId":"a","name":"s"}`, denied, "admin role")
}

func TestATeamReadsAndDeletesItsOwnScheduledMessages(t *testing.T) {
	n := startSecured(t)
	n.connect("a").send("red.orders", message("later", "AMQ_SCHEDULED_DELAY", "86400000"))
	jobs := n.await("ray", api+"/jobs", `"delay":"86400000"`)
	_, rest, _ := strings.Cut(jobs, `"id":"`)
	id, _, _ := strings.Cut(rest, `"`)
	n.expect("ray", api+"/messages/scheduled?id="+id, "", ok, "later")
	n.expect("bea", api+"/jobs/delete", `{"id":"`+id+`"}`, denied, "")
	n.expect("ray", api+"/all/jobs/delete", `{"id":"`+id+`"}`, ok, `"complete":true`)
	n.expect("root", api+"/jobs", "", ok, `"total":0`)
}

func TestChangedPermissionsApplyWithoutARestart(t *testing.T) {
	file, o := filepath.Join(t.TempDir(), "activemq.xml"), options(t, httpUsers)
	write := func(entries string) {
		plugins := logins + authorization(entries) + `<runtimeConfigurationPlugin checkPeriod="50"/>`
		must.OK(t, os.WriteFile(file, []byte(configuration("a", plugins, "")), 0o600))
	}
	write(teams)
	o.NoControl = true
	n := nodeOf(t, inproc.Run(t, must.Get(server.Load(file, o))(t)), o)
	n.post("ray", "red.orders", ok, "")
	write(strings.ReplaceAll(teams, `read="red,readers"`, `read="readers"`))
	n.await("ray", api+"/messages?queue=red.orders", "needs the permission read")
}

func TestEachBrokerJudgesTheOperatorByItsOwnMap(t *testing.T) {
	stricter := strings.ReplaceAll(teams, `read="red,readers"`, `read="readers"`)
	b := start(t, configuration("b", logins+authorization(stricter), ""), httpUsers)
	a := startBeside(t, b, logins+authorization(teams))
	a.connect("a").send("red.orders", message("on-a"))
	b.connect("b").send("red.orders", message("on-b"))
	a.expect("rita", api+"/all/messages?queue=red.orders", "", ok, `"complete":true.*on-a.*on-b`)
	a.change("ray", "/all/destinations/purge", "red.orders", ok,
		`"complete":false.*read and admin.*"dropped":1`)
	b.wantTexts("root", "red.orders", "on-b")
}

func TestAnOperatorIsNoAdministratorOnABrokerWithoutUsers(t *testing.T) {
	b := start(t, configuration("b", "", ""), "")
	a := startBeside(t, b, logins+authorization(teams))
	b.post("", "blue.orders", ok, "")
	a.expect("ray", api+"/at/b/tracing", `{"oneIn":0}`, denied, "admin role")
	a.expect("mon", api+"/at/b/messages?queue=blue.orders", "", denied, "for monitoring")
}

func TestAPortWithoutUsersTakesTheLoginsThatItsBrokerDemands(t *testing.T) {
	n := start(t, configuration("a", logins+authorization(teams), ""), "")
	n.connect("a").send("blue.orders", message("blue1"))
	for _, user := range []string{"", "admin"} { // a wrong login counts as none
		n.expect(user, "/health/ready", "", ok, "")
		n.expect(user, "/metrics", "", ok, "blue.orders")
		n.expect(user, api+"/destination?name=blue.orders", "", ok, `"size":1`)
		n.expect(user, api+"/messages?queue=blue.orders", "", denied, "demands logins")
		n.change(user, "/destinations/purge", "blue.orders", denied, "demands logins")
	}
	for range 100 { // the throttle would take a second for each
		n.expect("admin", api+"/session", "", ok, `"canLogIn":true`)
	}
	if events := n.expect("", api+"/events", "", ok, ""); strings.Count(events, "login failed") > 10 {
		t.Errorf("one wrong password was checked again and again: %s", events)
	}
	n.expect("", api+"/session?login=true", "", http.StatusUnauthorized, "")
	n.post("", "red.orders", denied, "demands logins")
	const withLogin = `{"destination":"red.orders","text":"x","user":"ray","password":`
	n.expect("", api+"/messages/send", withLogin+`"wrong"}`, denied, "invalid")
	n.expect("", api+"/messages/send", withLogin+`"ray"}`, ok, "")

	n.expect("ray", api+"/messages?queue=blue.orders", "", denied, "read")
	n.expect("ray", "/api/message/red.orders?type=queue", "", ok, "^x$")
	n.change("ray", "/destinations/delete", "red.orders", ok, "")
	n.expect("ray", api+"/tracing", `{"oneIn":0}`, denied, "admin role")
	n.expect("root", api+"/tracing", `{"oneIn":0}`, ok, "")

	n = start(t, configuration("a", logins, ""), "")
	n.expect("", api+"/tracing", `{"oneIn":0}`, denied, "demands logins")
	n.expect("app", api+"/tracing", `{"oneIn":0}`, ok, "") // without a map, clients may do everything
}

func TestAProxyThatChecksLoginsStillAdministersAPortWithoutUsers(t *testing.T) {
	o := options(t, "")
	o.HTTP.Hosts = []string{"mq.example"}
	n := nodeOf(t, inproc.Start(t, configuration("a", logins, ""), o), o)
	r := must.Get(http.NewRequestWithContext(t.Context(), http.MethodGet, n.url+api+"/users", nil))(t)
	r.Host = "mq.example"
	response, err := http.DefaultTransport.RoundTrip(r)
	must.OK(t, err)
	defer response.Body.Close()
	if response.StatusCode != ok {
		t.Errorf("the proxy gets %s", response.Status)
	}
	n.expect("", api+"/users", "", denied, "admin role")
}
