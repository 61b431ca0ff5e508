package verify

import (
	"context"
	"testing"
	"time"

	"hopwire/client"
	"hopwire/internal/cli/verify"
	"hopwire/test/kit/must"
	"hopwire/test/kit/proxy"
	"hopwire/test/kit/wait"
)

// meddler is a client that does to an application's messages what a faulty broker would.
type meddler struct {
	*site
	ctx     context.Context
	session *client.Session
}

func newMeddler(t *testing.T, application string) *meddler {
	t.Parallel()
	s := oneBroker(t)
	s.options.Redeploy = 0
	s.options.DrainWait = 10 * time.Second
	s.start(application)
	ctx, cancel := context.WithTimeout(t.Context(), wait.Timeout)
	t.Cleanup(cancel)
	conn := must.Get(client.Dial(ctx, s.nodes[0].URL()))(t)
	t.Cleanup(func() { _ = conn.Close(ctx) }) // the context has ended, so it does not wait
	return &meddler{site: s, ctx: ctx, session: must.Get(conn.Session(ctx, client.AutoAck))(t)}
}

func (m *meddler) queue(name string) *client.Destination {
	return client.Queue(m.run.Prefix() + "." + name)
}

// take consumes exactly one message.
func (m *meddler) take(from *client.Destination) *client.Message {
	consumer := must.Get(m.session.Consumer(m.ctx, from, client.WithPrefetchSize(0),
		client.WithPriority(100)))(m.t)
	defer consumer.Close()
	return must.Get(consumer.Receive(m.ctx))(m.t)
}

// peek returns the next message that passes, and leaves it to its consumer.
func (m *meddler) peek(at *client.Destination) *client.Message {
	watcher := must.Get(m.session.Watcher(m.ctx, at))(m.t)
	defer watcher.Close()
	message, _, err := watcher.Next(m.ctx)
	must.OK(m.t, err)
	return message
}

func (m *meddler) send(to *client.Destination, message *client.Message) {
	producer := must.Get(m.session.Producer(m.ctx, to))(m.t)
	must.OK(m.t, producer.Send(m.ctx, message))
}

// expectOne ends the run, which must fail with exactly these counts, and returns the anomaly.
func (m *meddler) expectOne(kind, cause string, want verify.Counts) verify.Anomaly {
	m.t.Helper()
	m.advance()
	report := m.finish()
	expectVerdict(m.t, report, verify.Failed)
	want.Confirmed = report.Total.Confirmed
	want.LongestWaitMs = report.Total.LongestWaitMs
	if report.Total != want {
		m.t.Errorf("total = %+v, want %+v", report.Total, want)
	}
	return expectFinding(m.t, report, kind, cause)[0]
}

func TestAPlantedLossIsFound(t *testing.T) {
	m := newMeddler(t, verify.Queue)
	taken := m.take(m.queue("queue"))
	if a := m.expectOne("lost", "LOST", verify.Counts{Lost: 1}); a.MessageID != taken.ID {
		t.Errorf("lost message = %s, want %s", a.MessageID, taken.ID)
	}
}

func TestAPlantedCopyIsFound(t *testing.T) {
	m := newMeddler(t, verify.Groups)
	m.send(m.queue("groups"), m.peek(m.queue("groups")))
	m.expectOne("doubledUnmarked", "UNMARKED_REPEAT", verify.Counts{DoubledUnmarked: 1})
}

func TestAPlantedDelayIsFound(t *testing.T) {
	m := newMeddler(t, verify.Queue)
	taken := m.take(m.queue("queue"))
	m.advance()
	m.send(m.queue("queue"), taken)
	m.expectOne("outOfOrder", "OVERTAKEN", verify.Counts{OutOfOrder: 1})
}

func TestAPlantedChangeOfABodyIsFound(t *testing.T) {
	m := newMeddler(t, verify.Scheduled)
	text := must.Get(m.take(m.queue("scheduled")).Text())(t)
	m.send(m.queue("scheduled"), client.NewText(text[:len(text)-1]))
	m.expectOne("unexpected", "NEVER_SENT", verify.Counts{Lost: 1, Unexpected: 1})
}

func TestAPlantedTornTransactionIsFound(t *testing.T) {
	m := newMeddler(t, verify.Transactions)
	m.take(m.queue("transactions.out2"))
	m.expectOne("torn", "PARTIAL_COMMIT", verify.Counts{Lost: 1, Torn: 1})
}

func TestAPlantedLossOfAReplyIsFound(t *testing.T) {
	m := newMeddler(t, verify.Requests)
	request := m.take(m.queue("requests"))
	request.ReplyTo = client.Queue("elsewhere")
	m.send(m.queue("requests"), request)
	m.expectOne("missingReply", "REPLY_LOST", verify.Counts{MissingReply: 1})
}

func TestLostAcknowledgementsGiveMarkedRepeatsAndPass(t *testing.T) {
	s, a, b, _ := steadyTriangle(t, "")
	s.pin("producer", a)
	s.pin("consumer", b)
	s.start(verify.Queue)
	b.front.Swallow(proxy.Up)
	s.advance()
	b.front.Heal()
	s.advance()
	report := s.finish()
	expectVerdict(t, report, verify.Passed)
	expectFinding(t, report, "doubledMarked", "REDELIVERED")
}

// strand cuts the producers' broker off from its peers, and lets it take some messages.
func strand(t *testing.T) (*site, *node) {
	s, a, b, _ := steadyTriangle(t, "")
	s.options.DrainWait = 3 * time.Second
	s.pin("producer", a, b)
	s.pin("consumer", b)
	s.start(verify.Queue)
	a.inbound.Cut()
	b.inbound.Cut()
	s.awaitConfirmed(20)
	return s, a
}

func TestMessagesThatStayOnABrokerAreStuck(t *testing.T) {
	s, _ := strand(t)
	report := s.finish()
	expectVerdict(t, report, verify.Failed)
	if a := expectFinding(t, report, "stuck", "STUCK")[0]; a.ReceivedFrom != "a" {
		t.Errorf("the stuck message was found on %q, want a", a.ReceivedFrom)
	}
}

func TestMessagesOnABrokerThatIsAwayLeaveTheResultIncomplete(t *testing.T) {
	s, a := strand(t)
	a.Kill9()
	s.advance()
	report := s.finish()
	expectVerdict(t, report, verify.Incomplete)
	expectFinding(t, report, "lost", "BROKER_AWAY")
}
