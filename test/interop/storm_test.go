package interop

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"hopwire/test/interop/broker"
	"hopwire/test/interop/jms"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/proxy"
	"hopwire/test/kit/wait"
)

// storm is two persistent brokers, bridged through a proxy, for injecting faults while messages
// cross the bridge.
//
// It must never end a bridge of ActiveMQ while that bridge starts. The bridge logs in to its own
// broker on another thread, and ActiveMQ accepts that login even after it has cleaned up the
// connection. The client id then stays in use until a restart, and every later bridge is refused.
// A cut in the handshake ends a starting bridge. So does a new link that comes while the last
// bridge still has its client ids.
type storm struct {
	t    *testing.T
	a, b *broker.Broker
	link *proxy.Proxy
	rand *rand.Rand

	data, answers proxy.Direction // directions of messages and responses on the link

	fragile bool // one of the brokers is ActiveMQ

	faulted []int64 // bytes forwarded at each kill or stop during the current batch
}

// unanswered is the number of unconfirmed messages that the bridge may have, and latency is the
// one-way delay. Together they keep a few thousand messages in transit long enough for faults to
// hit.
const (
	unanswered = 200
	latency    = 20 * time.Millisecond
)

// TestFaultsNeitherLoseNorDouble sends 10,000 persistent messages over a bridge and breaks
// first the link, then the sender, then the receiver. Consumers start receiving only afterwards, so
// only the receiving broker can have removed duplicates.
func TestFaultsNeitherLoseNorDouble(t *testing.T) {
	t.Parallel()
	for _, p := range pairs {
		if p.a.Real() && p.b.Real() {
			continue // Hopwire makes no guarantee about two ActiveMQ brokers
		}
		for _, w := range []way{oneWay, duplexA, duplexB} {
			t.Run(p.String()+", "+w.String(), func(t *testing.T) {
				if !isUsualStorm(p, w) {
					need.Soak(t)
				}
				need.NoRepeat(t)
				faults(t, p, w)
			})
		}
	}
}

// isUsualStorm reports whether a case runs outside soak runs too. Each way runs between two Hopwire
// brokers. ActiveMQ is the sender in one case, and the receiver in another.
func isUsualStorm(p pair, w way) bool {
	switch p {
	case pair{broker.Hopwire, broker.Hopwire}:
		return true
	case pair{broker.ActiveMQ, broker.Hopwire}:
		return w == duplexA
	case pair{broker.Hopwire, broker.ActiveMQ}:
		return w == oneWay
	}
	return false
}

func faults(t *testing.T, p pair, w way) {
	s := startStorm(t, p, w)
	s.cross("Q.CUT", 4000, 0, s.cuts)
	s.cross("Q.SENDER", 3000, 0, func() { s.kill(s.a) })
	most := 0
	if p.b.Real() {
		most = unanswered // ActiveMQ forgets which messages it had received
	}
	s.cross("Q.RECEIVER", 3000, most, func() { s.kill(s.b) })
}

func TestACleanRestartOfEitherSideNeitherLosesNorDoubles(t *testing.T) {
	t.Parallel()
	s := startStorm(t, pair{broker.Hopwire, broker.Hopwire}, oneWay)
	s.cross("Q.SENDER", 2000, 0, func() { s.midst(); s.a.Restart() })
	s.cross("Q.RECEIVER", 2000, 0, func() { s.midst(); s.b.Restart() })
}

// startStorm starts with the link cut.
func startStorm(t *testing.T, p pair, w way) *storm {
	t.Helper()
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	s := &storm{t: t, rand: rand.New(rand.NewPCG(seed, 0)), data: proxy.Up, answers: proxy.Down}
	s.fragile = p.a.Real() || p.b.Real()
	if w == duplexB {
		s.data, s.answers = proxy.Down, proxy.Up
		s.a = broker.Start(t, p.a, broker.Options{Name: "a", Persistent: true})
		s.link = proxy.Start(t, s.a.Addr())
		s.link.Cut()
		s.b = broker.Start(t, p.b, broker.Options{Name: "b", Persistent: true,
			Connectors: s.connector(w)})
		return s
	}
	s.b = broker.Start(t, p.b, broker.Options{Name: "b", Persistent: true})
	s.link = proxy.Start(t, s.b.Addr())
	s.link.Cut()
	s.a = broker.Start(t, p.a, broker.Options{Name: "a", Persistent: true,
		Connectors: s.connector(w)})
	return s
}

func (s *storm) connector(w way) []broker.Connector {
	return []broker.Connector{{
		Name: "ab", URI: "static:(" + s.link.URL() + ")" + quick,
		Attributes: fmt.Sprintf(`prefetchSize="%d" duplex="%t"`, unanswered, w != oneWay),
	}}
}

// demand opens a consumer on b that never receives, and that survives b's crashes.
func (s *storm) demand(queue string) (done func()) {
	conn := jms.Start(s.t, jms.V5).Connect(failover(s.b))
	conn.Session(jms.Individual).Consumer(jms.ConsumerOptions{
		Dest: "queue://" + queue + "?consumer.prefetchSize=1", Pull: true})
	return func() { must.OK(s.t, conn.Close()) }
}

// cross sends n confirmed messages to a while the link is cut, and lets them cross during fault. It
// then counts them with new consumers on b, and allows up to twiceAtMost duplicates.
func (s *storm) cross(queue string, n, twiceAtMost int, fault func()) {
	s.t.Helper()
	s.link.Cut()
	d := jms.Start(s.t, jms.V5)
	conn := d.Connect(s.a.URL())
	out := conn.Session(jms.Transacted)
	const part = 500
	for from := 0; from < n; from += part {
		out.Send(jms.SendOptions{Dest: "queue://" + queue, From: from, N: part,
			Body: "{} " + strings.Repeat("x", 200)})
		must.OK(s.t, out.Commit())
	}
	must.OK(s.t, conn.Close())
	done := s.demand(queue)
	before := s.link.Passed(s.data)
	s.faulted = nil
	s.heal()
	fault()
	// Each part has its own timeout: on a busy disk ActiveMQ stores under 100 messages a second.
	for left := n - part; left > 0; left -= part {
		s.a.WaitQueue(queue, wait.Timeout, fmt.Sprint("down to ", left),
			func(q broker.Stats) bool { return q.Size <= left })
	}
	s.a.WaitQueue(queue, wait.Timeout, "empty", empty)
	done()
	passed := s.link.Passed(s.data)
	for _, at := range s.faulted {
		s.t.Logf("%s: a broker ended after %d of %d bytes", queue, at-before, passed-before)
	}
	c := d.Connect(s.b.URL()).Session(jms.DupsOK).Consumer(
		jms.ConsumerOptions{Dest: "queue://" + queue})
	wait.For(s.t, wait.Timeout, fmt.Sprintf("at the consumer of %s", queue), func() (string, bool) {
		return fmt.Sprintf("%d of %d", c.Count(), n), c.Count() >= n
	})
	s.b.WaitQueue(queue, wait.Timeout, "empty", empty)
	lost, twice := tally(s.t, n, c)
	s.t.Logf("%s: %d sent, %d lost, %d twice; %d connections so far", queue, n, len(lost), len(twice),
		s.link.Connections())
	if len(lost) > 0 || len(twice) > twiceAtMost {
		s.t.Errorf("%s: %d lost %v, %d twice %v; at most %d may be", queue, len(lost), few(lost),
			len(twice), few(twice), twiceAtMost)
	}
	for _, b := range []*broker.Broker{s.a, s.b} {
		if dead := b.Queue("ActiveMQ.DLQ"); dead.Size > 0 {
			s.t.Errorf("%s: %d dead letters on %s", queue, dead.Size, b.Name())
		}
	}
}

// cuts cuts the link several times, at random points in the messages, in their responses and in the
// handshake.
func (s *storm) cuts() {
	for range 3 {
		s.cutAfter(s.data, 50_000+s.rand.Int64N(100_000))
		if !s.fragile {
			s.cutAfter(s.answers, 100+s.rand.Int64N(1_000))
		}
		s.awaitBytes(s.data, s.link.Passed(s.data)+beyondHandshake, "forwarding")
		s.cutAfter(s.answers, 100+s.rand.Int64N(1_000))
	}
}

// beyondHandshake is more bytes than a bridge sends before its first message.
const beyondHandshake = 30_000

func (s *storm) cutAfter(d proxy.Direction, bytes int64) {
	s.link.CutAfterBytes(d, bytes)
	wait.For(s.t, wait.Timeout, "cut", func() (string, bool) {
		return fmt.Sprint(s.link.Passed(d), " bytes have passed"), s.link.IsCut()
	})
	s.heal()
}

func (s *storm) awaitBytes(d proxy.Direction, goal int64, what string) {
	wait.For(s.t, wait.Timeout, what, func() (string, bool) {
		passed := s.link.Passed(d)
		return fmt.Sprintf("%d of %d bytes", passed, goal), passed >= goal
	})
}

func (s *storm) heal() {
	if s.fragile {
		s.awaitClientIDs()
	}
	s.link.Heal()
	s.link.Delay(latency)
}

// awaitClientIDs waits until ActiveMQ has released the client ids of its last bridge.
func (s *storm) awaitClientIDs() {
	on, peer := s.a, s.b
	if !on.Kind().Real() {
		on, peer = peer, on
	}
	on.AwaitBridgeEnd("ab", peer)
}

// kill kills and restarts a broker while messages are crossing. Hopwire restarts quickly, so it is
// killed twice.
func (s *storm) kill(b *broker.Broker) {
	s.killOnce(b)
	if b.Kind() == broker.Hopwire {
		s.killOnce(b)
	}
}

func (s *storm) killOnce(b *broker.Broker) {
	s.midst()
	b.Kill9()
	if s.fragile && !b.Kind().Real() {
		s.link.Cut() // Hopwire may be back before ActiveMQ has stopped its bridge
		defer s.heal()
	}
	b.Restart()
}

// midst waits until some more messages have crossed, but not all.
func (s *storm) midst() {
	goal := s.link.Passed(s.data) + 100_000 + s.rand.Int64N(200_000)
	s.awaitBytes(s.data, goal, "in the midst")
	s.faulted = append(s.faulted, s.link.Passed(s.data))
}
