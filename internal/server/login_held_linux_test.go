package server

import (
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"hopwire/test/kit/certs"
	"hopwire/test/kit/mqttraw"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

// twoServices is a broker with two login services. The first denies all; the second may be down.
type twoServices struct {
	t                 *testing.T
	address           string
	log               wait.Output
	down              atomic.Bool
	denials, failures atomic.Int64
}

func startTwoServices(t *testing.T, attributes string) *twoServices {
	t.Parallel()
	s := &twoServices{t: t}
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.URL.Path == "/first":
			s.denials.Add(1)
			fmt.Fprint(w, "deny")
		case s.down.Load():
			s.failures.Add(1)
			w.WriteHeader(http.StatusServiceUnavailable)
		default:
			fmt.Fprint(w, "allow")
		}
	}))
	t.Cleanup(service.Close)
	realm := certs.File(t, "login.config", fmt.Appendf(nil, `activemq-domain {
		hopwire.HTTPLoginModule sufficient url="%s/first";
		hopwire.HTTPLoginModule sufficient url="%[1]s/second"; };`, service.URL))
	b := run(t, `persistent="false" `+attributes, `<plugins><jaasAuthenticationPlugin/></plugins>
		<transportConnectors><transportConnector uri="auto://127.0.0.1:0?connectionTimeout=3600000"/>
		</transportConnectors>`,
		Options{NoControl: true, Log: slog.New(slog.NewTextHandler(&s.log, nil)),
			Defines: map[string]string{"java.security.auth.login.config": realm}})
	_, s.address, _ = strings.Cut(b.Connectors()[0].Address, "://")
	return s
}

// sendAndClose begins an outage, sends input on a new connection, and half-closes it.
func (s *twoServices) sendAndClose(input string) net.Conn {
	s.down.Store(true)
	c := must.Get(net.Dial("tcp", s.address))(s.t)
	s.t.Cleanup(func() { c.Close() })
	must.OK(s.t, c.SetDeadline(time.Now().Add(wait.Timeout)))
	must.Get(io.WriteString(c, input))(s.t)
	must.OK(s.t, c.(*net.TCPConn).CloseWrite())
	return c
}

func (s *twoServices) awaitRetries() {
	wait.For(s.t, wait.Timeout, "three checks", func() (string, bool) {
		return s.log.String(), s.failures.Load() >= 3
	})
}

// connectWithWill is a CONNECT of MQTT 3.1.1 with a clean session, a will, a user and a password.
var connectWithWill = mqttraw.Packet(0x10, mqttraw.Text("MQTT"), "\x04\xc6\x00\x00",
	mqttraw.Text("meter"), mqttraw.Text("m"), mqttraw.Text("will"), mqttraw.Text("ann"),
	mqttraw.Text("x"))

func TestAHeldLoginEndsWhenItsClientCloses(t *testing.T) {
	s := startTwoServices(t, "")
	for _, login := range []string{connectWithWill, "CONNECT\nlogin:ann\npasscode:x\n\n\x00\n"} {
		must.Get(io.ReadAll(s.sendAndClose(login)))(t)
	}
}

func TestAClosedHeldLoginPublishesItsMessageButNoWillAndIsDeniedOnce(t *testing.T) {
	s := startTwoServices(t, "")
	watcher := mqttraw.Open(t, s.address, mqttraw.Login{User: "bob", Password: "x"}, false)
	watcher.Subscribe("m", 0)
	s.denials.Store(0)
	reading := watcher.Message(mqttraw.QoS0, 0, "m", "reading")
	c := s.sendAndClose(connectWithWill + reading)
	s.awaitRetries()
	s.down.Store(false)
	watcher.Expect(reading)
	must.Get(io.ReadAll(c))(t)
	if n := s.denials.Load(); n != 1 {
		t.Errorf("the first service has denied the login %d times, want once", n)
	}
	if log := s.log.String(); strings.Contains(log, "connection refused") {
		t.Errorf("the held login is logged as refused:\n%s", log)
	}
	// A will would precede the message of the client's next connection.
	next := mqttraw.Open(t, s.address, mqttraw.Login{ID: "meter", User: "ann", Password: "x"}, false)
	next.Send(reading)
	watcher.Expect(reading)
}

func TestAClosedHeldLoginDoesNotReplaceItsClientOnAnotherBroker(t *testing.T) {
	s := startTwoServices(t, `roamingClients="true"`)
	xml := `<broker xmlns="http://activemq.apache.org/schema/core" brokerName="other"
		persistent="false" roamingClients="true"><networkConnectors>
		<networkConnector uri="static:(tcp://` + s.address + `)" userName="peer" password="x"
		duplex="true" routing="true"/></networkConnectors><transportConnectors>
		<transportConnector uri="mqtt://127.0.0.1:0"/></transportConnectors></broker>`
	o := Options{NoControl: true, Log: slog.New(slog.DiscardHandler)}
	other := startUntilCleanup(t, must.Get(Load(certs.File(t, "other.xml", []byte(xml)), o))(t))
	wait.For(t, wait.Timeout, "the bridge", func() (string, bool) {
		return s.log.String(), strings.Contains(s.log.String(), "state=RUNNING")
	})
	watcher := mqttraw.Open(t, s.address, mqttraw.Login{User: "bob", Password: "x"}, false)
	watcher.Subscribe("m", 0)
	reading := watcher.Message(mqttraw.QoS0, 0, "m", "reading")
	s.sendAndClose(connectWithWill + reading)
	s.awaitRetries()

	_, address, _ := strings.Cut(other.Connectors()[0].Address, "://")
	live := mqttraw.Open(t, address, mqttraw.Login{ID: "meter", User: "ann", Password: "x"}, false)
	s.down.Store(false)
	watcher.Expect(reading)
	// This message follows any claim across the bridge.
	live.Subscribe("last", 0)
	wait.For(t, wait.Timeout, "a message from the other broker", func() (string, bool) {
		watcher.Send(watcher.Message(mqttraw.QoS0, 0, "last", "x"))
		live.Send(mqttraw.Packet(0xc0)) // PINGREQ, so that some packet arrives
		first, _ := live.Next()
		return "none", first == mqttraw.QoS0
	})
}
