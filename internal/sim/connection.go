package sim

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"hopwire/internal/bridge"
	"hopwire/internal/broker"
	"hopwire/internal/domain/message"
)

// dialTimeout is the longest time that a dial waits for an unreachable peer.
const dialTimeout = 3 * time.Second

// link is a bridge's end of a connection, dialled or accepted.
type link struct {
	end   *end
	ended func()
}

// Send implements bridge.Link.
func (l *link) Send(c message.Command) {
	if m, ok := c.(*message.Message); ok {
		l.end.env.w.ledger.forwarded(m, l.end)
	}
	l.end.send(c)
}

// Forward implements bridge.Link.
func (l *link) Forward(c message.Command) { l.Send(c) }

// ForwardBudget implements bridge.Link. Only a limited bandwidth makes a message cross in pieces.
func (l *link) ForwardBudget() int {
	if rate := l.end.socket.cable.bytesPerSecond; rate > 0 {
		return max(rate/budgetsPerSecond, minBudgetBytes)
	}
	return math.MaxInt32
}

// MayForward implements bridge.Link.
func (l *link) MayForward() bool { return l.end.hasCapacity() }

// Room implements bridge.Link. As on a real link, a backlog that waits for bandwidth leaves room.
func (l *link) Room() bool { return l.end.socket.cable.bytesPerSecond > 0 || l.end.hasCapacity() }

// OnRoom implements bridge.Link.
func (l *link) OnRoom(f func()) { l.end.onRoom = append(l.end.onRoom, f) }

// WatchInput returns a function that reports whether a byte has arrived since its last call.
func (l *link) WatchInput() (heard func() bool) { return l.end.watchInput() }

// Close implements bridge.Link.
func (l *link) Close(string) {
	if !l.end.closed {
		l.end.close()
		l.end.env.post(l.ended)
	}
}

// Dial implements bridge.Dialer. "sim://name" leads to the broker of that name.
func (p *process) Dial(uri string, up func(bridge.Link, bridge.Hello),
	receive func(message.Command), down func(error)) func() {
	w, host := p.node.w, p.node.w.hostOf(uri)
	over := false
	fail := func(err error) {
		if !over {
			over = true
			p.env.post(func() { down(err) })
		}
	}
	w.After(2*w.opt.Latency, func() {
		peer, c := w.Node(host), w.cable(p.node.cfg.Name, host)
		switch {
		case over || p.env.dead:
		case c.refuses() != nil:
			w.After(within(c.rnd, dialTimeout), func() { fail(errors.New("no answer")) })
		case peer == nil || peer.process == nil || peer.process.isWithdrawn():
			fail(fmt.Errorf("%s: connection refused", uri))
		default:
			over = true
			p.connect(c, peer, up, receive, down)
		}
	})
	return func() { fail(errors.New("given up")) }
}

// connect opens the connection. The handshake is reported before any command of the peer.
func (p *process) connect(c *cable, peer *Node, up func(bridge.Link, bridge.Hello),
	receive func(message.Command), down func(error)) {
	s := c.connect(p.node.cfg.Name, peer.cfg.Name)
	level := min(p.node.level(), peer.level())
	s.level = level
	e := s.ends[0]
	e.env, e.down = p.env, func(err error) { p.lose(e); down(err) }
	e.recv = func(cmd message.Command) {
		if k, ok := cmd.(*message.KeepAliveInfo); ok && k.ResponseRequired {
			e.send(&message.KeepAliveInfo{})
			return
		}
		receive(cmd)
	}
	p.ends = append(p.ends, e)
	lk := &link{end: e, ended: func() { p.lose(e); down(errors.New("closed here")) }}
	run := peer.process.runID() // read now: the peer may be down when the handshake is reported
	p.env.post(func() {
		up(lk, bridge.Hello{Remote: peer.cfg.Name, Version: 12, HopwireLevel: level,
			HopwireRun: run, Clock: p.node.clockOf(peer.cfg.Name), Heard: e.helloHeard()})
	})
	peer.process.accept(s.ends[1], broker.Remote{HopwireLevel: level}, p.runID())
}

func (p *process) lose(e *end) {
	p.ends = slices.DeleteFunc(p.ends, func(x *end) bool { return x == e })
}

// session is an inbound connection of a broker.
type session struct {
	process  *process
	end      *end
	conn     *broker.Connection
	acceptor *bridge.Acceptor
	level    int
	run      int64 // the run id of the dialling broker; 0 for a client

	deliveries uint64
	resendsEnd time.Duration // until when its sends may be marked as possible resends
}

// runID returns the id that peers receive in the handshake. It changes with each start.
func (p *process) runID() int64 {
	if fault := p.node.cfg.Fault; fault != nil && fault.OneRun {
		return 1
	}
	return int64(p.number)
}

// accept accepts an inbound connection. run is the caller's run id, or 0 for a client.
func (p *process) accept(e *end, from broker.Remote, run int64) {
	s := &session{process: p, end: e, level: from.HopwireLevel, run: run}
	from.Address = e.other().name
	e.env, e.recv, e.down = p.env, s.receive, s.down
	p.ends = append(p.ends, e)
	p.env.post(func() {
		s.conn = p.core.Connect(s, from, s.duplex)
		e.send(p.core.Greeting())
	})
}

// Deliver implements broker.Outbox.
func (s *session) Deliver(c message.ConsumerID, d message.Destination, m *message.Message,
	redelivery int32) {
	s.deliveries++
	// Applications and bridges do not modify dispatched messages, so no copy is needed.
	x := &message.MessageDispatch{Consumer: c, Destination: d, Message: m,
		RedeliveryCounter: redelivery}
	if s.end.stint == nil {
		s.end.stint = &stint{}
	}
	if w := s.process.node.w; !w.isTail(c) { // what a watcher sees excuses no redelivery
		w.ledger.dispatched(x, s.end.stint)
	}
	if f := s.end.other().onDispatch; f != nil {
		f(x)
	}
	s.end.sendOwned(x)
}

// Written implements broker.Outbox.
func (s *session) Written() uint64 { return s.deliveries }

// Cut implements broker.Outbox. There is nothing to cut, because deliveries are sent at once.
func (*session) Cut() {}

// Room implements broker.Outbox.
func (s *session) Room() bool { return s.end.hasCapacity() }

// OnRoom implements broker.Outbox.
func (s *session) OnRoom(f func()) { s.end.onRoom = append(s.end.onRoom, f) }

// WatchInput returns a function that reports whether a byte has arrived since its last call.
func (s *session) WatchInput() (heard func() bool) { return s.end.watchInput() }

// Respond implements broker.Outbox.
func (s *session) Respond(correlation int32) {
	s.end.sendOwned(&message.Response{Correlation: correlation})
}

// Send implements broker.Outbox.
func (s *session) Send(c message.Command) {
	if _, aborts := c.(*message.ConsumerControl); aborts {
		s.endStint()
	}
	s.end.send(c)
}

// endStint is called when the client's messages may return for a reason of its own.
func (s *session) endStint() {
	s.end.stint = nil
	if s.run == 0 {
		s.process.consumerLeft = s.process.node.w.now
	}
}

// Finish implements broker.Outbox.
func (s *session) Finish() { s.end.finish() }

// Close implements broker.Outbox.
func (s *session) Close(why string) {
	s.endStint()
	s.end.close()
	s.process.lose(s.end)
	if s.acceptor != nil {
		s.process.env.post(func() { s.acceptor.Down(errors.New(why)) })
	}
}

// down handles the loss of the connection.
func (s *session) down(err error) {
	s.endStint()
	s.process.lose(s.end)
	if s.acceptor != nil {
		s.acceptor.Down(err)
	}
	s.conn.Gone()
}

// duplex starts the accepting half of a duplex bridge on this connection.
func (s *session) duplex(info *message.BrokerInfo) {
	lk := &link{end: s.end, ended: func() {
		s.process.lose(s.end)
		s.conn.Gone()
	}}
	a, err := s.process.bridges.Accept(lk, bridge.Hello{Remote: info.Name, Version: 12,
		HopwireLevel: s.level, HopwireRun: s.run, As: s.conn.Principal(),
		Clock: s.process.node.clockOf(info.Name), Heard: s.end.helloHeard()}, info)
	if err != nil {
		s.process.node.w.note("%s: duplex from %s: %v", s.process.node.cfg.Name, info.Name, err)
		lk.Close(err.Error())
		return
	}
	s.acceptor = a
}

// receive routes an inbound command. On a duplex connection, responses, messages, advisories and
// control commands go to the acceptor. Everything else is handled as from a client.
func (s *session) receive(cmd message.Command) {
	if s.acceptor != nil {
		switch c := cmd.(type) {
		case *message.Response, *message.BrokerSubscriptionInfo, *message.Message,
			*message.ControlCommand:
			s.acceptor.Receive(c)
			return
		case *message.KeepAliveInfo:
			if !c.ResponseRequired {
				s.acceptor.Receive(c)
				return
			}
		case *message.ShutdownInfo:
			s.acceptor.Receive(c)
		}
	}
	if givesBack(cmd) {
		s.noteBranch(cmd)
		s.endStint()
	}
	if s.run == 0 {
		s.noteClientCommand(cmd)
	}
	late := s.conn.TooLate(cmd)
	s.conn.Handle(cmd)
	if f := s.end.other().onExecuted[cmd.Head().CommandID]; f != nil && !late {
		f(s.process)
	}
}

// resendTime is how long after a failover a broker with roamingClients expects resends. It includes
// the time that the login may wait for other brokers.
const resendTime = 15 * time.Second

func (s *session) noteClientCommand(cmd message.Command) {
	n := s.process.node
	switch cmd := cmd.(type) {
	case *message.ConnectionInfo:
		isInNetwork := n.options.RoamingClients || len(n.w.Nodes()) > 1
		if cmd.FailoverReconnect && (isInNetwork || s.process.followsCrash) {
			s.resendsEnd = n.w.now + n.w.Slowed(resendTime)
		}
	case *message.Message:
		n.w.ledger.arrived(cmd, n)
		if n.w.now < s.resendsEnd {
			n.w.ledger.arrivedAfterFailover(cmd)
		}
	}
}
