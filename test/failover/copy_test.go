package failover

import (
	"fmt"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"

	"hopwire/test/interop/broker"
	"hopwire/test/interop/jms"
	"hopwire/test/kit/certs"
	"hopwire/test/kit/mqttraw"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

// trial is a testing.TB whose Fatal ends only one attempt.
type trial struct {
	testing.TB
	failure string
}

func (t *trial) Fatal(args ...any) { t.Fatalf("%s", fmt.Sprint(args...)) }

func (t *trial) Fatalf(format string, args ...any) {
	t.failure = fmt.Sprintf(format, args...)
	runtime.Goexit()
}

// overMQTT runs an exchange at the master, again and again if that is replaced meanwhile.
func (s *site) overMQTT(what string, exchange func(t testing.TB, address string)) {
	s.t.Helper()
	s.until(what, func() (string, bool) {
		t, address := &trial{TB: s.t}, fmt.Sprint("127.0.0.1:", s.master().PortOf("mqtt"))
		var running sync.WaitGroup
		running.Go(func() { exchange(t, address) })
		running.Wait()
		return t.failure, t.failure == ""
	})
}

// prepare leaves a prepared branch that has sent a message, and returns its name.
func (s *site) prepare(xa *jms.Session, queue string) (branch string) {
	s.t.Helper()
	s.until("a prepared branch", func() (string, bool) {
		branch += "x"
		_, err := xa.Branch(jms.XAStart, branch)
		if err == nil {
			_, err = xa.TrySend(jms.SendOptions{Dest: queue, Body: branch})
		}
		for _, op := range []jms.XAOp{jms.XAEnd, jms.XAPrepare} {
			if _, failed := xa.Branch(op, branch); err == nil {
				err = failed
			}
		}
		return fmt.Sprint(err), err == nil
	})
	return branch
}

func TestEverythingStoredSurvivesOnMembersThatWereRebuiltOverTLS(t *testing.T) {
	t.Parallel()
	driver, ca := jms.Start(t, jms.V5), certs.NewCA(t, "members")
	s := newGroup(t, 3, "ssl", broker.Options{Protocols: []string{"mqtt"},
		Attributes: `schedulerSupport="true"`,
		Elements:   certs.SSLContext(t, ca.Issue("CN=member", certs.Loopback), ca)})
	dial := func(o jms.ConnectOptions) *jms.Conn {
		o.URL = s.url()
		c, err := driver.Dial(o)
		must.OK(s.t, err)
		return c
	}
	durable := jms.ConsumerOptions{Dest: "topic://news", Durable: "all"}
	c, xa := dial(jms.ConnectOptions{ClientID: "reader"}), dial(jms.ConnectOptions{XA: true})
	must.OK(s.t, c.Session(jms.Auto).Consumer(durable).Close())
	c.Send(durable.Dest, 3, "news {}")
	c.Put(jms.SendOptions{Dest: "topic://clock", Body: "tick", Props: map[string]string{
		"AMQ_SCHEDULED_PERIOD": "long:1000", "AMQ_SCHEDULED_REPEAT": "int:1000"}})
	branch := s.prepare(xa.Session(jms.XA), "queue://booked")
	must.OK(s.t, c.Close())
	must.OK(s.t, xa.Close())
	device := mqttraw.Login{ID: "device", Resume: true}
	s.overMQTT("an MQTT session", func(t testing.TB, address string) {
		mqttraw.Open(t, address, mqttraw.Login{ID: device.ID}, false).Leave()
		m := mqttraw.Open(t, address, device, false)
		m.Subscribe("orders", 1)
		m.Leave()
		m = mqttraw.Open(t, address, mqttraw.Login{ID: "publisher"}, false)
		m.Publish(mqttraw.QoS1|mqttraw.Retain, "state", "on")
		m.Publish(mqttraw.QoS1, "orders", "open")
		m.Leave()
	})

	for _, h := range s.hubs {
		s.wipe(h)
		s.whole()
	}

	s.overMQTT("the MQTT session and the retained message", func(t testing.TB, address string) {
		m := mqttraw.Open(t, address, mqttraw.Login{ID: "watcher"}, false)
		m.Subscribe("state", 0)
		m.Expect(m.Message(mqttraw.QoS0|mqttraw.Retain, 0, "state", "on"))
		first, body := mqttraw.Open(t, address, device, true).Next()
		if first&^mqttraw.Dup != mqttraw.QoS1 || !strings.HasSuffix(body, "open") {
			t.Fatalf("the session has the packet %#x %q", first, body)
		}
	})
	c, xa = dial(jms.ConnectOptions{ClientID: "reader"}), dial(jms.ConnectOptions{XA: true})
	news := jms.Bodies(c.Session(jms.Client).Consumer(durable).Wait(3, wait.Timeout))
	if !slices.Equal(news[:3], []string{"news 0", "news 1", "news 2"}) {
		t.Errorf("the durable subscription has %v", news)
	}
	c.Consumer("topic://clock").Wait(1, wait.Timeout)
	s.commit(xa.Session(jms.XA), branch)
	if got := c.Consumer("queue://booked").Wait(1, wait.Timeout)[0].Body; got != branch {
		t.Errorf("the branch %s has sent %q", branch, got)
	}
}

// commit checks that a branch is prepared, and commits it.
func (s *site) commit(xa *jms.Session, branch string) {
	s.t.Helper()
	seen := false
	s.until("the branch recovered and committed", func() (string, bool) {
		list, err := xa.Branch(jms.XARecover, "")
		prepared := slices.Contains(strings.Fields(list), branch)
		if prepared {
			seen = true
			_, err = xa.Branch(jms.XACommit, branch)
		}
		return fmt.Sprint(list, err), err == nil && seen
	})
}
