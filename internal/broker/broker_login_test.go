package broker

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"hopwire/internal/broker/access"
	"hopwire/internal/domain/message"
)

// onePassword authenticates every user whose password is "secret".
type onePassword struct {
	calls int
	down  bool              // it gives no verdict
	as    message.Principal // has the further fields of each user
}

func (a *onePassword) Authenticate(l access.Login) (message.Principal, error) {
	user, password := l.UserName, l.Password
	a.calls++
	if a.down {
		return message.Principal{}, access.UncheckedLogin(&access.Outage{Err: errors.New("down")})
	}
	if password != "secret" {
		return message.Principal{}, message.Errorf(message.Denied, "the password of %s is wrong", user)
	}
	return message.Principal{User: user, Groups: []string{"users"}, Expires: a.as.Expires,
		Outdated: a.as.Outdated}, nil
}

// loginBroker is a broker whose background work runs only when the test says so.
type loginBroker struct {
	*testBroker
	authenticator onePassword
	jobs          []*backgroundJob
}

type backgroundJob struct{ work, done func() }

func startLoginBroker(t *testing.T) *loginBroker {
	h := &loginBroker{}
	h.testBroker = startBroker(t, nil, func(o *Options) {
		o.Authenticator = &h.authenticator
		o.Background = func(work, done func()) { h.jobs = append(h.jobs, &backgroundJob{work, done}) }
	})
	return h
}

// gatedClient is a testClient that implements conn.LoginGate. Like a session, it keeps the commands
// that arrive while it is suspended, and passes them on in Resume.
type gatedClient struct {
	*testClient
	suspended bool
	waiting   []message.Command
	calls     []string       // of the gate's methods and of Respond
	job       *backgroundJob // nil if the login was not passed to Options.Background
}

func (g *gatedClient) Suspend() {
	g.suspended = true
	g.calls = append(g.calls, "suspend")
}

func (g *gatedClient) Resume() {
	g.suspended = false
	g.calls = append(g.calls, "resume")
	g.passOn()
}

func (g *gatedClient) Trust() { g.calls = append(g.calls, "trust") }

func (g *gatedClient) Respond(id int32) {
	g.calls = append(g.calls, fmt.Sprint("respond ", id))
	g.testClient.Respond(id)
}

func (g *gatedClient) passOn() {
	for len(g.waiting) > 0 && !g.suspended {
		cmd := g.waiting[0]
		g.waiting = g.waiting[1:]
		g.Handle(cmd)
	}
}

// pipeline sends a command without waiting for earlier responses, and returns its id.
func (g *gatedClient) pipeline(cmd message.Command) int32 {
	g.lastCommand++
	cmd.Head().CommandID, cmd.Head().ResponseRequired = g.lastCommand, true
	g.waiting = append(g.waiting, cmd)
	g.passOn()
	return g.lastCommand
}

// pipelineSend opens a session and a producer, sends one message to queueQ, and returns the id of
// the send.
func (g *gatedClient) pipelineSend(id message.ConnectionID) int32 {
	p := message.ProducerID{Connection: id, Session: 1, Value: 1}
	g.pipeline(&message.SessionInfo{ID: message.SessionID{Connection: id, Value: 1}})
	g.pipeline(&message.ProducerInfo{ID: p})
	return g.pipeline(&message.Message{Producer: p, Destination: queueQ, Persistent: true,
		ID: message.MessageID{Producer: p, Sequence: 1}})
}

// finishCheck completes the background work of the login.
func (g *gatedClient) finishCheck() {
	g.job.work()
	g.job.done()
	g.h.run()
}

// loginOutcome returns "ok", the class of the exception, or "nothing".
func (g *gatedClient) loginOutcome() string { return g.xaOutcome(1, nil) }

func (g *gatedClient) wantCalls(want ...string) {
	g.h.t.Helper()
	if !slices.Equal(g.calls, want) {
		g.h.t.Errorf("the calls are %q, want %q", g.calls, want)
	}
}

func credentials(id message.ConnectionID, clientID, password string) *message.ConnectionInfo {
	return &message.ConnectionInfo{ID: id, ClientID: clientID, UserName: "amy", Password: password}
}

// beginLogin opens a connection and sends info as its first command.
func (h *loginBroker) beginLogin(info *message.ConnectionInfo, from Remote) *gatedClient {
	g := &gatedClient{testClient: &testClient{h: h.testBroker}}
	g.Connection = h.b.Connect(g, from, nil)
	before := len(h.jobs)
	g.pipeline(info)
	if len(h.jobs) > before {
		g.job = h.jobs[before]
	}
	return g
}

// wantLogins checks the number of open connections and of counted refusals, and that no login is
// pending.
func (h *loginBroker) wantLogins(open int, refused int64) {
	h.t.Helper()
	gotOpen, gotRefused := len(h.b.conns.All()), h.b.rt.Counts.Reasons[message.LoginRefused]
	if gotOpen != open || gotRefused != refused || h.b.logins.pending != 0 {
		h.t.Errorf("%d connections are open, %d refused and %d pending, want %d, %d and 0", gotOpen,
			gotRefused, h.b.logins.pending, open, refused)
	}
}

func TestPendingLoginDoesNotDelayOtherConnections(t *testing.T) {
	h := startLoginBroker(t)
	slow := h.beginLogin(credentials("slow", "slow", "secret"), Remote{})
	other := h.beginLogin(credentials("other", "other", "secret"), Remote{})
	h.run()
	if h.authenticator.calls != 0 {
		t.Fatal("the Authenticator ran on the loop")
	}
	other.finishCheck()
	if e := other.do(&message.SessionInfo{ID: message.SessionID{Connection: "other",
		Value: 1}}); e != nil {
		t.Fatal(e)
	}
	if e := other.produce("other", queueQ, 1); e != nil {
		t.Fatal(e)
	}
	h.wantQueueSize(queueQ, 1)
	if slow.Opened() || slow.loginOutcome() != "nothing" {
		t.Errorf("the pending login returned %s", slow.loginOutcome())
	}
	slow.finishCheck()
	if slow.loginOutcome() != "ok" {
		t.Errorf("the slow login returned %s", slow.loginOutcome())
	}
	h.wantLogins(2, 0)
}

func TestConnectionIsSuspendedUntilItsLoginIsAnswered(t *testing.T) {
	h := startLoginBroker(t)
	g := h.beginLogin(credentials("c", "c", "secret"), Remote{})
	g.pipelineSend("c")
	h.advance(defaultLoginHold - 1)
	g.job.work() // runs outside the loop, so it must not touch the connection
	g.wantCalls("suspend")
	if g.Opened() {
		t.Error("the connection is open before the result has reached the loop")
	}
	g.job.done()
	h.run()
	g.wantCalls("suspend", "trust", "respond 1", "resume", "respond 2", "respond 3", "respond 4")
	h.wantQueueSize(queueQ, 1)
	if p := g.Principal(); p.User != "amy" || !slices.Equal(p.Groups, []string{"users"}) ||
		g.conn.Info.Password != "" {
		t.Errorf("logged in as %+v; the kept password is %q", p, g.conn.Info.Password)
	}
	if n := g.pipeline(credentials("c", "c", "secret")); !g.answered(n) || len(h.jobs) != 1 {
		t.Errorf("a repeated ConnectionInfo is answered: %v; %d checks", g.answered(n), len(h.jobs))
	}
	h.wantLogins(1, 0)
}

func TestWrongPasswordIsRefusedWithItsPipelinedCommands(t *testing.T) {
	h := startLoginBroker(t)
	g := h.beginLogin(credentials("c", "c", "guess"), Remote{})
	sent := g.pipelineSend("c")
	g.finishCheck()
	g.wantCalls("suspend", "resume")
	if got := g.loginOutcome(); got != "java.lang.SecurityException" {
		t.Errorf("the login returned %s", got)
	}
	if r := g.response(sent); r == nil || r.Exception == nil || h.b.dests.Exists(queueQ) {
		t.Errorf("the send returned %+v; its queue exists: %v", r, h.b.dests.Exists(queueQ))
	}
	h.advance(refusedDelay - 1)
	if g.gone {
		t.Error("the connection was closed before its client could read the reason")
	}
	h.advance(1)
	if !strings.Contains(g.closeReason, "the password of amy is wrong") {
		t.Errorf("the close reason is %q", g.closeReason)
	}
	h.wantLogins(0, 1)
}

func TestLoginIsHeldIfItsCheckDidNotRun(t *testing.T) {
	h := startLoginBroker(t)
	g := h.beginLogin(credentials("c", "c", "secret"), Remote{})
	g.job.done()
	g.wantCalls("suspend")
	h.wantLogins(0, 0)
}

func TestLoginWithoutClientIDIsRefusedWithoutCheck(t *testing.T) {
	h := startLoginBroker(t)
	g := h.beginLogin(credentials("c", "", "secret"), Remote{})
	if got := g.loginOutcome(); got != "javax.jms.InvalidClientIDException" || g.job != nil {
		t.Errorf("the login returned %s; it is being checked: %v", got, g.job != nil)
	}
	g.wantCalls()
	h.wantLogins(0, 1)
}

func TestConnectionWithoutGateIsAuthenticatedOnTheLoop(t *testing.T) {
	h := startLoginBroker(t)
	g := &testClient{h: h.testBroker}
	g.Connection = h.b.Connect(g, Remote{}, nil)
	if e := g.do(credentials("c", "c", "secret")); e != nil || len(h.jobs) != 0 ||
		h.authenticator.calls != 1 {
		t.Errorf("the login returned %v after %d checks, %d of them in the background", e,
			h.authenticator.calls, len(h.jobs))
	}
}

func TestConnectionLostDuringLoginLeavesNothing(t *testing.T) {
	for _, password := range []string{"secret", "guess"} {
		h := startLoginBroker(t)
		lost := h.beginLogin(credentials("c", "c", password), Remote{})
		lost.pipelineSend("c")
		lost.Gone()
		lost.finishCheck()
		lost.wantCalls("suspend", "resume")
		if len(lost.received) != 0 || h.b.dests.Exists(queueQ) {
			t.Errorf("%s: it received %v; its queue exists: %v", password, lost.received,
				h.b.dests.Exists(queueQ))
		}
		h.wantLogins(0, 0)
		next := h.beginLogin(credentials("c2", "c", "secret"), Remote{})
		next.finishCheck()
		if next.loginOutcome() != "ok" {
			t.Errorf("%s: the next login of the client returned %s", password, next.loginOutcome())
		}
	}
}

// A login that arrives during a stop gets no response, and neither does one that was pending. An
// exception would reach the application of a failover client, which otherwise tries the next
// broker.
func TestLoginPendingAtStopIsNotAnswered(t *testing.T) {
	for _, when := range []string{"during the stop", "after the stop"} {
		h := startLoginBroker(t)
		idle := h.beginLogin(credentials("idle", "idle", "secret"), Remote{})
		idle.finishCheck()
		idle.staysOpen = true // keeps the stop in progress
		g := h.beginLogin(credentials("c", "c", "secret"), Remote{})
		g.pipelineSend("c")
		stopped := h.beginStop()
		h.advance(settleTick)
		late := h.beginLogin(credentials("late", "late", "secret"), Remote{})
		if when == "during the stop" {
			g.finishCheck()
		}
		idle.Gone()
		h.run()
		if !*stopped {
			t.Fatalf("%s: the stop waits for the login", when)
		}
		if when == "after the stop" {
			g.finishCheck()
		}
		g.wantCalls("suspend", "resume")
		if len(g.received)+len(late.received) != 0 || late.job != nil || h.b.dests.Exists(queueQ) {
			t.Errorf("%s: the pending login returned %s and the late one %s; the queue exists: %v", when,
				g.loginOutcome(), late.loginOutcome(), h.b.dests.Exists(queueQ))
		}
		h.wantLogins(0, 0)
	}
}

func TestALoginThatOvertakesTheEndOfItsOwnConnectionSucceeds(t *testing.T) {
	h := startLoginBroker(t)
	old := h.beginLogin(credentials("c1", "c", "secret"), Remote{})
	old.finishCheck()
	next := h.beginLogin(credentials("c2", "c", "secret"), Remote{})
	next.finishCheck()
	old.Gone()
	h.run()
	if next.loginOutcome() != "ok" || h.b.conns.ByClientID("c") != next.conn {
		t.Errorf("the second login returned %s, want ok", next.loginOutcome())
	}
}

func TestFirstCheckedLoginGetsTheClientID(t *testing.T) {
	for winner := range 2 {
		h := startLoginBroker(t)
		both := []*gatedClient{h.beginLogin(credentials("c1", "c", "secret"), Remote{}),
			h.beginLogin(credentials("c2", "c", "secret"), Remote{})}
		first, second := both[winner], both[1-winner]
		first.finishCheck()
		second.finishCheck()
		h.advance(time.Second) // the first connection might be about to end
		second.wantCalls("suspend", "resume")
		h.advance(refusedDelay)
		if first.loginOutcome() != "ok" ||
			second.loginOutcome() != "javax.jms.InvalidClientIDException" ||
			first.gone || !second.gone || h.b.conns.ByClientID("c") != first.conn {
			t.Errorf("winner %d: the logins returned %s and %s; closed: %v and %v", winner,
				first.loginOutcome(), second.loginOutcome(), first.gone, second.gone)
		}
		h.wantLogins(1, 1)
	}
}

// A client that gives up on a slow login connects again. The broker does not read the abandoned
// connection meanwhile, so it cannot know that the client has closed it.
func TestSlowLoginDoesNotReplaceNewerConnection(t *testing.T) {
	for _, c := range []struct {
		name    string
		newerID message.ConnectionID
		from    Remote
	}{
		{"failover", "c1", Remote{}},
		{"link stealing", "c2", Remote{LinkStealing: true}},
	} {
		for _, inOrder := range []bool{true, false} {
			t.Run(fmt.Sprint(c.name, ", in order ", inOrder), func(t *testing.T) {
				h := startLoginBroker(t)
				older := h.beginLogin(credentials("c1", "c", "secret"), c.from)
				newer := h.beginLogin(credentials(c.newerID, "c", "secret"), c.from)
				first, second, refused := older, newer, int64(0)
				if !inOrder {
					first, second, refused = newer, older, 1
				}
				first.finishCheck()
				second.finishCheck()
				h.advance(refusedDelay)
				if !older.gone || newer.gone || h.b.conns.ByClientID("c") != newer.conn {
					t.Errorf("the older connection is closed: %v; the newer one: %v", older.gone, newer.gone)
				}
				h.wantLogins(1, refused)
			})
		}
	}
}

// The check of a closed connection still runs, so it counts until it ends.
func TestPendingLoginsAreLimited(t *testing.T) {
	h := startLoginBroker(t)
	var last *gatedClient
	for n := range maxPendingLogins {
		if last = h.beginLogin(credentials("c", "c", "secret"), Remote{}); last.job == nil {
			t.Fatalf("login %d is not being checked", n)
		}
		last.Gone()
	}
	over := h.beginLogin(credentials("over", "over", "secret"), Remote{})
	over.wantCalls("suspend")
	h.advance(defaultLoginHold)
	if r := over.response(1); r == nil || r.Exception == nil || over.job != nil ||
		!strings.Contains(r.Exception.Message, "is already checking 10000 logins") {
		t.Fatalf("the login above the limit returned %+v", r)
	}
	if !over.gone || h.authenticator.calls != 0 {
		t.Errorf("it is closed: %v; %d checks ran on the loop", over.gone, h.authenticator.calls)
	}
	last.finishCheck()
	next := h.beginLogin(credentials("next", "next", "secret"), Remote{})
	if next.job == nil {
		t.Fatal("a finished check does not make way for another login")
	}
	next.finishCheck()
	for _, job := range h.jobs[:maxPendingLogins-1] {
		job.work()
		job.done()
	}
	h.wantLogins(1, 0)
}

func TestAnotherUserTakesOverAConnectionOnlyIfThatIsAllowed(t *testing.T) {
	for _, allowed := range []bool{false, true} {
		h := startBroker(t, nil, func(o *Options) {
			o.Authenticator = acceptAll{}
			o.TakeoverByAnyUser = allowed
		})
		ann := h.connect("id", "client", "ann", nil)
		bob := h.connect("id", "client", "bob", nil)
		if ann.gone != allowed || bob.conn.Opened != allowed {
			t.Errorf("allowed = %t: ann is gone: %t, bob is in: %t", allowed, ann.gone, bob.conn.Opened)
		}
	}
}
