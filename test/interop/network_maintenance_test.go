package interop

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"hopwire/test/interop/broker"
	"hopwire/test/interop/jms"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

// ledgerPermissions lets the user clerk read the topics ledger.>, and not the user guest.
const ledgerPermissions = `<simpleAuthenticationPlugin anonymousAccessAllowed="true"><users>
	<authenticationUser username="clerk" password="clerk" groups="clerks"/>
	<authenticationUser username="guest" password="guest" groups="guests"/>
	</users></simpleAuthenticationPlugin>
	<authorizationPlugin><map><authorizationMap><authorizationEntries>
	<authorizationEntry queue=">" read="anonymous" write="anonymous" admin="anonymous"/>
	<authorizationEntry topic=">" read="anonymous" write="anonymous" admin="anonymous"/>
	<authorizationEntry topic="ledger.>" read="clerks" admin="clerks"/>
	<authorizationEntry topic="guest" read="guests" admin="guests"/>
	<authorizationEntry topic="ActiveMQ.Advisory.>" read="clerks,guests" write="clerks,guests"
	  admin="clerks,guests"/>
	</authorizationEntries></authorizationMap></map></authorizationPlugin>`

// maintained is a triangle with roamingClients, and a durable subscriber that rejects marked
// messages unseen.
type maintained struct {
	t       *testing.T
	d       *jms.Driver
	a, b, c *broker.Broker
}

func startMaintained(t *testing.T) *maintained {
	t.Parallel()
	all, _ := broker.StartTriangle(t, broker.Options{Persistent: true, Plugins: ledgerPermissions,
		Policy: `<policyEntry topic=">" expireMessagesPeriod="200"/>`})
	return &maintained{t, jms.Start(t, jms.V5), all[0], all[1], all[2]}
}

func (m *maintained) connect(user string, at *broker.Broker) (conn *jms.Conn) {
	m.t.Helper()
	wait.For(m.t, wait.Timeout, "the client id", func() (string, bool) {
		var err error
		conn, err = m.d.Dial(jms.ConnectOptions{ClientID: "ledger", User: user, Password: user,
			URL: at.URL() + "?jms.redeliveryPolicy.maximumRedeliveries=0"})
		return fmt.Sprint(err), err == nil
	})
	return conn
}

// receive opens the subscription on a broker, and expects these messages in any order.
func (m *maintained) receive(at *broker.Broker, want ...string) {
	m.t.Helper()
	m.receiveDuring(at, func() []string { return want })
}

// receiveDuring is receive for the messages that send returns while the subscription is open.
func (m *maintained) receiveDuring(at *broker.Broker, send func() []string) {
	m.t.Helper()
	conn := m.connect("clerk", at)
	s := conn.Session(jms.Transacted)
	consumer := s.Consumer(jms.ConsumerOptions{Dest: "topic://ledger.>", Durable: "all"})
	want := send()
	var got []string
	for _, x := range consumer.Wait(len(want), wait.Timeout) {
		got = append(got, x.ID)
	}
	must.OK(m.t, s.Commit())
	must.OK(m.t, conn.Close())
	if !slices.Equal(slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want))) {
		m.t.Fatalf("received on %s %q, want %q", at.Name(), got, want)
	}
}

func (m *maintained) publish(at *broker.Broker, n int) []string {
	return m.d.Connect(at.URL()).Send("topic://ledger.sales", n, "m{}")
}

// kill ends c, and waits until its neighbours have noticed.
func (m *maintained) kill() {
	m.t.Helper()
	m.c.Kill9()
	for _, b := range []*broker.Broker{m.a, m.b} {
		wait.Sparingly(m.t, wait.Timeout, "the end of the link", func() (string, bool) {
			out, err := broker.Command(m.t, "peers", "--broker", b.Name()).CombinedOutput()
			return string(out), err == nil && strings.Contains(string(out), "away")
		})
	}
}

func (m *maintained) expectNoDeadLetters(on ...*broker.Broker) {
	m.t.Helper()
	for _, b := range on {
		if dead := m.d.Connect(b.URL()).Browse("queue://ActiveMQ.DLQ", ""); len(dead) > 0 {
			m.t.Errorf("dead letters on %s = %q, want none", b.Name(), jms.Bodies(dead))
		}
	}
}

func TestABacklogForADeadBrokerFollowsItsSubscriberUnmarked(t *testing.T) {
	m := startMaintained(t)
	m.receive(m.c)
	m.kill()
	m.receive(m.a, slices.Concat(m.publish(m.a, 20), m.publish(m.b, 20))...)
	m.expectNoDeadLetters(m.a, m.b)
}

func TestASubscriptionOutlivesTheDiskOfItsLastBroker(t *testing.T) {
	m := startMaintained(t)
	m.receive(m.c)
	m.kill()
	sent := m.publish(m.b, 20)
	must.OK(t, os.RemoveAll(filepath.Join(m.c.Dir(), "data")))
	m.c.Restart()
	wait.For(t, wait.Timeout, "the replacement", func() (string, bool) {
		return m.b.Log(2 << 10), m.b.LogHas("nothing waits for " + m.c.Name())
	})
	m.receive(m.c, slices.Concat(sent, m.publish(m.b, 5))...)
	m.expectNoDeadLetters(m.a, m.b, m.c)
}

func TestHandOverMovesAnOfflineSubscription(t *testing.T) {
	m := startMaintained(t)
	m.receive(m.c)
	sent := m.publish(m.c, 20)
	m.c.Stop()
	sent = append(sent, m.publish(m.b, 5)...)
	cmd := broker.Command(t, "hand-over", "--peer-connector=openwire", "activemq.xml")
	cmd.Dir = m.c.Dir()
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("hopwire hand-over: %v\n%s", err, out)
	}
	m.receive(m.a, sent...)
	m.expectNoDeadLetters(m.a, m.b)
}

func TestARefusedUserMarksNoMessageOfAnotherUsersSubscription(t *testing.T) {
	m := startMaintained(t)
	m.receive(m.a)
	sent := m.publish(m.a, 2)
	guest := m.connect("guest", m.b)
	s := guest.Session(jms.Auto)
	if err := s.Unsubscribe("all"); err == nil {
		t.Error("the guest has unsubscribed, want a refusal")
	}
	must.OK(t, guest.Close())
	m.receive(m.a, slices.Concat(sent, m.publish(m.a, 1))...)
	m.expectNoDeadLetters(m.a, m.b, m.c)
}

func TestTheSpareCopyOfAConsumedMessageBecomesNoDeadLetter(t *testing.T) {
	m := startMaintained(t)
	m.receive(m.c)
	m.receive(m.a, m.publish(m.c, 1)...)
	m.kill()
	m.receive(m.a, m.publish(m.b, 1)...) // it comes when the move is over
	const timeToLive = 10 * time.Second
	publisher := m.d.Connect(m.b.URL())
	expiring := jms.SendOptions{Dest: "topic://ledger.sales", N: 5, Body: "consumed", TTL: timeToLive}
	m.receiveDuring(m.a, func() []string { return publisher.Put(expiring) })

	// The subscriber misses this one, which expires after the others.
	dead := publisher.Consumer("queue://ActiveMQ.DLQ")
	publisher.Put(jms.SendOptions{Dest: expiring.Dest, Body: "missed", TTL: timeToLive})
	dead.Wait(1, wait.Timeout)
	dead.Silent(time.Second)
	if got := jms.Bodies(dead.Received()); !slices.Equal(got, []string{"missed"}) {
		t.Errorf("dead letters = %q, want only the missed message", got)
	}
}
