package mesh

import (
	"fmt"
	"strings"
	"testing"

	"hopwire/test/kit/mqttraw"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/slapd"
	"hopwire/test/kit/wait"
)

func withPermissionsIn(n *node, directory *slapd.Server) *node {
	n.elements = `<plugins>` + simpleUsers("staff", "senders", "odd") +
		directory.Plugin(slapd.ByDN, `refreshInterval="1000"`) + `</plugins>`
	return n
}

func TestPermissionsFollowTheDirectoryAndOutlastItsOutage(t *testing.T) {
	need.Slow(t)
	directory := slapd.New(t, nil).Start()
	a := withPermissionsIn(plan(t, "a"), directory).start()
	staff, senders := dial(t, a.as("staff")), dial(t, a.as("senders"))
	staff.consume("queue://q")
	must.OK(t, senders.trySend())

	directory.Stop()
	a.logs("so the last ones stay")
	must.OK(t, dial(t, a.as("senders")).trySend())
	if dial(t, a.as("odd")).trySend() == nil {
		t.Error("an outage has granted a right")
	}
	if lines := a.status().LoginErrors; len(lines) != 1 {
		t.Errorf("the status has %q", lines)
	}

	directory.Start()
	directory.Grant(slapd.ByDN, "write", "q", "odd")
	directory.Grant(slapd.ByDN, "read", "q", "odd")
	staff.isDisconnected()
	if senders.trySend() == nil {
		t.Error("a connected client has kept its right")
	}
	must.OK(t, dial(t, a.as("odd")).trySend())
	lines := a.status().LoginErrors
	if len(lines) != 0 || strings.Contains(a.log.String(), "account") {
		t.Errorf("the status has %q, and the log\n%s", lines, a.log.String())
	}
}

func TestNobodyGetsInAndNothingIsLostUntilThePermissionsAreKnown(t *testing.T) {
	need.Slow(t)
	directory := slapd.New(t, nil).Start()
	a, b := withPermissionsIn(plan(t, "a"), directory), plan(t, "b").start()
	mqtt := strings.TrimPrefix(plan(t, "mqtt").url, "tcp://")
	a.data, a.ports = t.TempDir(), `<transportConnector uri="mqtt://`+mqtt+`"/>`
	a.link(static(b), `userName="staff" password="secret"`).start()
	device := mqttraw.Login{ID: "device", Resume: true, User: "staff", Password: "secret"}
	c := mqttraw.Open(t, mqtt, device, false)
	c.Subscribe("news/#", 1)
	c.Leave()
	mqttraw.Open(t, mqtt, mqttraw.Login{ID: "sender", User: "staff", Password: "secret"}, false).
		Publish(mqttraw.QoS1, "news/a", "kept")
	must.OK(t, dial(t, a.as("staff")).trySend())
	a.stop()

	directory.Stop()
	take := dial(t, b.url).consume("queue://q")
	a.start().logs("its own broker cannot check its login")
	c = mqttraw.Dial(t, mqtt)
	c.Send(c.Connect(device))
	a.logs("the login is held: the broker has not read its permissions from LDAP yet")

	directory.Start()
	take(1)
	wait.For(t, wait.Timeout, "permissions", func() (string, bool) {
		lines := a.status().LoginErrors
		return fmt.Sprint(lines), len(lines) == 0
	})
	c.Expect(mqttraw.Packet(mqttraw.ConnAck, "\x01\x00")) // the session is present
	_, body := c.Next()
	if !strings.HasSuffix(body, "kept") {
		t.Errorf("the session has %q", body)
	}
}
