package openwire

import (
	"testing"

	"hopwire/internal/broker"
	"hopwire/internal/broker/access"
	"hopwire/internal/domain/message"
	"hopwire/openwire"
	"hopwire/test/kit/need"
	"hopwire/test/kit/openwireraw"
)

// slowAuthenticator blocks the login of user "slow" until the test sends its result.
type slowAuthenticator struct {
	started chan struct{}
	result  chan error
}

func (a *slowAuthenticator) Authenticate(l access.Login) (message.Principal, error) {
	user := l.UserName
	if user != "slow" {
		return message.Principal{User: user}, nil
	}
	a.started <- struct{}{}
	return message.Principal{User: user}, <-a.result
}

// startSlowLogin returns a client whose login is being checked. Behind the login it has already
// sent a message to queue Q, as command 2.
func startSlowLogin(t *testing.T, options string) (*testBroker, *client, chan<- error) {
	auth := &slowAuthenticator{make(chan struct{}, 1), make(chan error)}
	h := newTestBroker(t, options, func(o *broker.Options) { o.Authenticator = auth })
	t.Cleanup(func() { close(auth.result) })
	c := h.dial(openwireraw.Hello())
	openwireraw.Await[*openwire.BrokerInfo](c.Conn)
	m := bytesMessage("slow", "Q", 1, []byte("early"))
	m.BaseCommand = base(2, true)
	c.Send(&openwire.ConnectionInfo{BaseCommand: base(1, true), ClientID: "slow", UserName: "slow",
		ConnectionID: &openwire.ConnectionId{Value: "slow"}},
		&openwire.SessionInfo{SessionID: &openwire.SessionId{ConnectionID: "slow", Value: 1}},
		&openwire.ProducerInfo{ProducerID: producer("slow")}, m)
	<-auth.started
	return h, c, auth.result
}

func (h *testBroker) wantQueueSize(name string, want int64) {
	h.t.Helper()
	var n int64
	h.ask(func() { n = h.queueSize(name) })
	if n != want {
		h.t.Errorf("queue %s has %d messages, want %d", name, n, want)
	}
}

func (c *client) wantResponse(id int32) {
	c.t.Helper()
	x := c.next()
	if r, ok := x.(*openwire.Response); !ok || r.CorrelationID != id {
		c.t.Fatalf("got %+v, want the response to command %d", x, id)
	}
}

func TestSlowAuthenticatorDelaysOnlyItsOwnConnection(t *testing.T) {
	h, slow, result := startSlowLogin(t, "")
	// This frame is above the limit before login, so it must stay unread until then.
	large := bytesMessage("slow", "Q", 2, make([]byte, 100<<10))
	large.BaseCommand = base(3, true)
	slow.Send(large)

	other := h.dial(openwireraw.Hello())
	other.open("other")
	m := bytesMessage("other", "Q", 1, nil)
	m.BaseCommand = base(2, true)
	other.Send(m)
	other.wantResponse(2)
	h.wantQueueSize("Q", 1)

	result <- nil
	for id := range int32(3) {
		slow.wantResponse(id + 1)
	}
	h.wantQueueSize("Q", 3)
}

func TestCommandsBehindARefusedLoginAreNotExecuted(t *testing.T) {
	h, slow, result := startSlowLogin(t, "")
	result <- message.Errorf(message.Denied, "no")
	for id := range int32(2) {
		if x := openwireraw.Await[*openwire.ExceptionResponse](slow.Conn); x.CorrelationID != id+1 {
			t.Fatalf("got %+v, want the refusal of command %d", x, id+1)
		}
	}
	h.wantQueueSize("Q", 0)
}

func TestLoginTimeoutAlsoEndsAConnectionThatIsBeingAuthenticated(t *testing.T) {
	need.Idle(t) // the second login must end within the timeout
	h, slow, result := startSlowLogin(t, "?connectionTimeout=1000")
	if x := openwireraw.Await[*openwire.ExceptionResponse](slow.Conn); x.CorrelationID != 1 {
		t.Fatalf("got %+v, want the answer to the login", x)
	}
	if x := slow.next(); x != nil {
		t.Fatalf("got %+v, want the end of the connection", x)
	}
	result <- nil
	// The late result must not leave the client id in use.
	h.dial(openwireraw.Hello()).open("slow")
	h.wantQueueSize("Q", 0)
}

func TestAReconnectingClientIsHeldBeyondTheLoginTimeout(t *testing.T) {
	need.Idle(t) // each login must arrive within the timeout
	auth := &slowAuthenticator{make(chan struct{}, 1), make(chan error)}
	h := newTestBroker(t, "?connectionTimeout=500", func(o *broker.Options) { o.Authenticator = auth })
	t.Cleanup(func() { close(auth.result) })
	c := h.dial(openwireraw.Hello())
	openwireraw.Await[*openwire.BrokerInfo](c.Conn)
	c.Send(&openwire.ConnectionInfo{BaseCommand: base(1, true), ClientID: "slow", UserName: "slow",
		ConnectionID: &openwire.ConnectionId{Value: "slow"}, FailoverReconnect: true})
	<-auth.started
	silent := h.dial(openwireraw.Hello())
	openwireraw.Await[*openwire.BrokerInfo](silent.Conn)
	if x := silent.next(); x != nil {
		t.Fatalf("got %+v, want the end of a later connection without a login", x)
	}
	auth.result <- nil
	c.wantResponse(1)
}
