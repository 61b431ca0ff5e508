package broker

import (
	"testing"
	"time"

	"hopwire/internal/broker/conn"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
)

// inletClient is a gatedClient that implements conn.Inlet.
type inletClient struct {
	*gatedClient
	inflow  message.Inflow
	relayed bool
	answer  func(message.Inflow) // of the open question to its slave
	drained bool
}

func (c *inletClient) Inflow() message.Inflow { return c.inflow }
func (c *inletClient) Drain()                 { c.drained = true }

func (c *inletClient) AskRelay(answer func(message.Inflow)) bool {
	c.answer = answer
	return c.relayed
}

var stealing = Remote{LinkStealing: true}

// arrive begins a login, and leaves its check to the test.
func (h *loginBroker) arrive(id message.ConnectionID, clientID string, from Remote) *inletClient {
	c := &inletClient{gatedClient: &gatedClient{testClient: &testClient{h: h.testBroker}}}
	c.Connection = h.b.Connect(c, from, nil)
	c.pipeline(credentials(id, clientID, "secret"))
	c.job = h.jobs[len(h.jobs)-1]
	return c
}

func (h *loginBroker) enter(id message.ConnectionID, clientID string, from Remote) *inletClient {
	c := h.arrive(id, clientID, from)
	c.finishCheck()
	return c
}

// wantAfter lets time pass, and checks whether the login has been answered.
func (c *inletClient) wantAfter(d time.Duration, answered bool) {
	c.h.t.Helper()
	c.h.run()
	for range d / time.Millisecond {
		c.h.advance(time.Millisecond)
	}
	if got := c.loginOutcome(); (got != "nothing") != answered {
		c.h.t.Fatalf("the login's outcome is %s after %v", got, d)
	}
}

func TestALoginWaitsWhileThePreviousConnectionShowsInput(t *testing.T) {
	const ms = time.Millisecond
	ended := message.Inflow{Ended: true}
	for name, x := range map[string]struct {
		id         message.ConnectionID
		clientID   string
		from       Remote
		inflow     message.Inflow
		wait       time.Duration
		isReplaced bool
	}{
		"dead":    {"new", "c", stealing, message.Inflow{}, conn.TransitTime, true},
		"blocked": {"new", "c", stealing, message.Inflow{Pending: true, Paused: true}, 50 * ms, true},
		"sending": {"new", "c", stealing, message.Inflow{Pending: true}, conn.SendingTime, true},
		"closed":  {"new", "c", stealing, ended, 20 * time.Second, true},

		"closed by a failover client": {"old", "c", Remote{}, ended, 20 * time.Second, true},
		"closed, without stealing":    {"new", "c", Remote{}, ended, 20 * time.Second, false},
		"open, without stealing":      {"new", "c", Remote{}, message.Inflow{}, 500 * ms, false},
		"closed, with another id":     {"new", "d", Remote{}, ended, guessTime, false},
	} {
		begin := func(t *testing.T) (h *loginBroker, old, next *inletClient) {
			h = startLoginBroker(t)
			old = h.enter("old", "c", x.from)
			old.inflow = x.inflow
			next = h.enter(x.id, x.clientID, x.from)
			next.wantAfter(x.wait-ms, false)
			return h, old, next
		}
		t.Run(name+"/ends in time", func(t *testing.T) {
			h, old, next := begin(t)
			old.pipelineSend("old")
			old.Gone()
			next.wantAfter(0, true)
			h.wantLogins(1, 0)
			h.wantQueueSize(queueQ, 1)
			if n := h.b.rt.Counts.Reasons[message.LinkStolen]; n > 0 || len(h.b.order.latest) > 0 {
				t.Errorf("%d links were stolen, and %d logins are open", n, len(h.b.order.latest))
			}
		})
		t.Run(name+"/stays", func(t *testing.T) {
			_, old, next := begin(t)
			next.wantAfter(ms, true)
			if old.conn.Closed != x.isReplaced || old.drained != x.isReplaced {
				t.Errorf("closed = %t, drained = %t; want %t", old.conn.Closed, old.drained, x.isReplaced)
			}
		})
	}
}

func TestALoginDoesNotWaitForOtherClients(t *testing.T) {
	h := startLoginBroker(t)
	h.enter("a", "a", Remote{}).inflow.Pending = true
	blocked := h.enter("b", "b", Remote{})
	blocked.wantAfter(0, true)
	blocked.inflow = message.Inflow{Ended: true, Paused: true}
	closed := h.enter("c", "c", Remote{})
	closed.wantAfter(0, true)
	closed.inflow.Ended = true
	h.enter("d", "d", Remote{Address: "tcp://elsewhere:1"}).wantAfter(0, true)
}

func TestARelayedConnectionIsReplacedOnlyIfItsSlaveHasNoInput(t *testing.T) {
	for _, atSlave := range []message.Inflow{{}, {Pending: true}, {Ended: true}} {
		h := startLoginBroker(t)
		old := h.enter("old", "c", stealing)
		old.relayed = true
		next := h.enter("new", "c", stealing)
		next.wantAfter(2*conn.SendingTime, false)
		old.answer(atSlave)
		next.wantAfter(2*conn.TransitTime, atSlave == message.Inflow{})
	}
}

func TestLoginsThatWaitForOneConnectionKeepTheirOrder(t *testing.T) {
	h := startLoginBroker(t)
	old := h.enter("old", "c", stealing)
	old.inflow.Pending = true
	h.enter("first", "c", stealing).wantAfter(5*time.Millisecond, false)
	second := h.enter("second", "c", stealing)
	second.wantAfter(7*time.Millisecond, false)
	old.inflow.Pending = false // the first login has seen input more recently than the second
	second.wantAfter(2*conn.TransitTime, true)
	h.wantLogins(1, 0)
}

func TestCommandsBehindASlowLoginPrecedeTheNextConnection(t *testing.T) {
	for _, hangs := range []bool{false, true} {
		h := startLoginBroker(t)
		old := h.arrive("old", "c", stealing)
		old.pipelineSend("old")
		old.pipeline(&message.ShutdownInfo{})
		old.inflow.Ended = true
		next := h.enter("new", "c", stealing)
		next.wantAfter(earlierLoginTime-time.Millisecond, false)
		if !hangs {
			old.finishCheck()
			h.wantQueueSize(queueQ, 1)
		}
		next.wantAfter(time.Millisecond, true)
	}
}

func TestAClosedConnectionDoesNotCountAgainstItsUsersLimit(t *testing.T) {
	h := startLoginBroker(t)
	h.b.ChangeUserLimits(policy.UserLimits{Default: new(2)})
	old := h.enter("old", "old", Remote{})
	h.enter("other", "other", Remote{})
	old.inflow.Ended = true
	next := h.enter("new", "new", Remote{})
	next.wantAfter(guessTime-time.Millisecond, false)
	old.Gone()
	next.wantAfter(0, true)
	h.wantLogins(2, 0)

	for range maxLimitWaits {
		next = h.enter("extra", "extra", Remote{})
		next.wantAfter(0, false)
	}
	h.enter("extra", "extra", Remote{}).wantAfter(0, true)
	next.wantAfter(conn.TransitTime, true)
	h.wantLogins(2, 0)
}
