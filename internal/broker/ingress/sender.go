package ingress

import (
	"cmp"
	"maps"
	"slices"

	"hopwire/internal/broker/access"
	"hopwire/internal/broker/conn"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/event"
	"hopwire/internal/broker/network/roaming"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// Sender holds the producers of one connection and takes its messages.
type Sender struct {
	in           *Ingress
	conn         *conn.Conn
	txs          Transactions
	mayFreeSpace func() bool
	producers    map[message.ProducerID]*Producer
	last         *Producer     // of the latest message; saves a map lookup
	peer         *network.Peer // a copy of conn.Peer that sends share
	received     int64         // messages taken from a peer's bridge

	waitingBytes      int64 // of its sends that wait
	aboveCeilingBytes int64 // the part of waitingBytes with wait.aboveCeiling
	paused            bool  // the connection is not being read
	intake            intake
	latest            target // of its latest message or, before the first, of its latest producer
	duplex            bool   // see MarkDuplex
	resends           resends
	replay            connectionReplay
	recalls           recalls
	derived           []idRef // see noteDerived
}

// target says what kind of space a message needs.
type target struct {
	to         message.Destination
	persistent bool
}

// Producer is a client's producer.
type Producer struct {
	Info *message.ProducerInfo
	Conn *conn.Conn
	// Dest is nil if the producer is anonymous or does not name one existing destination.
	Dest *dest.Destination
	Sent int64 // messages, including those that were refused

	replay replayState

	closedByClient bool // so it will never resend
	warnedOfSkew   bool
}

// NewSender creates the sender of a new connection. mayFreeSpace reports whether a later command of
// the connection could free memory or store space.
func (in *Ingress) NewSender(c *conn.Conn, txs Transactions, mayFreeSpace func() bool) *Sender {
	return &Sender{in: in, conn: c, txs: txs, mayFreeSpace: mayFreeSpace,
		producers: map[message.ProducerID]*Producer{}}
}

// Producers returns a connection's producers, sorted by id.
func (in *Ingress) Producers(c *conn.Conn) []*Producer {
	if sd := in.senders[c]; sd != nil {
		return sd.sorted()
	}
	return nil
}

// ProducerCount returns the number of a connection's producers.
func (in *Ingress) ProducerCount(c *conn.Conn) int {
	if sd := in.senders[c]; sd != nil {
		return len(sd.producers)
	}
	return 0
}

func (sd *Sender) sorted() []*Producer {
	return slices.SortedFunc(maps.Values(sd.producers), byID)
}

func byID(x, y *Producer) int {
	a, b := x.Info.ID, y.Info.ID
	return cmp.Or(cmp.Compare(a.Session, b.Session), cmp.Compare(a.Value, b.Value))
}

// Received returns the number of messages taken from a peer's bridge on this connection.
func (sd *Sender) Received() int64 { return sd.received }

func (sd *Sender) label() string {
	c := sd.conn
	if c.IsBridge {
		return "bridge of " + sd.in.peers.Label(c.Peer.ID)
	}
	return "client " + c.ClientID + " at " + c.Remote.Address
}

// OpenProducer executes a ProducerInfo.
func (sd *Sender) OpenProducer(info *message.ProducerInfo) error {
	in, c, to := sd.in, sd.conn, info.Destination
	if sd.producers[info.ID] != nil {
		return nil
	}
	if err := sd.checkProducer(info); err != nil {
		return err
	}
	p := &Producer{Info: info, Conn: c}
	sd.noteOpened(p)
	if !to.IsZero() && !to.IsComposite() && !to.IsAdvisory() {
		in.createTemps(c, to)
		d, err := in.dests.Use(c, to)
		switch {
		case err == nil:
			p.Dest = d
			d.CountProducer(1)
		case in.expectedFor(to) == 0: // otherwise its sends wait for the destination
			return err
		}
	}
	if sd.latest.to.IsZero() {
		sd.latest = target{to: to, persistent: true}
	}
	sd.producers[info.ID] = p
	in.senders[c] = sd
	in.Events.ProducerOpened.Notify(p)
	return nil
}

func (sd *Sender) checkProducer(info *message.ProducerInfo) error {
	c, to := sd.conn, info.Destination
	if err := c.CheckSession(info.ID.SessionID()); err != nil {
		return err
	}
	if q := c.Remote.Quota; q != nil && !to.IsAdvisory() && len(sd.producers) >= q.Producers {
		return c.QuotaError(sd.in.rt, "Producers", q.Producers)
	}
	if to.IsZero() {
		return nil
	}
	if err := dest.CheckName(to); err != nil {
		return err
	}
	if err := c.Permissions.Check(access.Send, to); err != nil || !to.IsComposite() {
		return err
	}
	return c.Permissions.CheckAutoCreate(to)
}

// CloseProducer executes the RemoveInfo of a producer.
func (sd *Sender) CloseProducer(id message.ProducerID) error {
	p := sd.producers[id]
	if p == nil {
		return message.Errorf(message.IllegalState,
			"Cannot remove a producer that had not been registered: %s", id)
	}
	p.closedByClient = true
	sd.in.releaseProducer(id)
	sd.in.Events.ProducerFinished.Notify(p)
	sd.remove(p)
	return nil
}

// CloseSession closes the producers of a session that the client has closed.
func (sd *Sender) CloseSession(id message.SessionID) {
	var closed []*Producer
	for key, p := range sd.producers {
		if key.SessionID() == id {
			closed = append(closed, p)
		}
	}
	slices.SortFunc(closed, byID)
	for _, p := range closed {
		p.closedByClient = true
		sd.remove(p)
	}
	sd.releaseProducers(func(p message.ProducerID) bool { return p.SessionID() == id })
}

// ClientLeft records that the client has closed the connection in order and will resend nothing.
func (sd *Sender) ClientLeft() {
	sd.derived = nil
	for _, p := range sd.producers {
		p.closedByClient = true
	}
	sd.releaseProducers(func(message.ProducerID) bool { return true })
}

// CloseAll closes the producers of a connection that ends.
func (sd *Sender) CloseAll() {
	sd.expectRepeats()
	for _, p := range sd.sorted() {
		sd.remove(p)
	}
}

func (sd *Sender) remove(p *Producer) {
	delete(sd.producers, p.Info.ID)
	if len(sd.producers) == 0 {
		delete(sd.in.senders, sd.conn)
	}
	sd.last = nil
	if p.Dest != nil {
		p.Dest.CountProducer(-1)
	}
	sd.in.Events.ProducerClosed.Notify(p)
}

// Send takes a message from a client or from a peer's bridge.
func (sd *Sender) Send(m *message.Message) { sd.SendIf(m, nil) }

// SendWill sends a message on behalf of a client whose connection has closed. The client's
// permissions apply, unless its user has been removed since; then the message is dropped. settled
// is called in the write group of the message, or when it is refused.
func (sd *Sender) SendWill(m *message.Message, settled func()) {
	in, c := sd.in, sd.conn
	if c.Principal.IsOutdated() {
		in.rt.Count(message.AccessDenied)
		settled()
		return
	}
	s := in.newSend(m)
	s.Conn, s.sender = c, sd
	s.done = func(error) { settled() }
	s.accept = func() bool {
		s.done = nil
		settled()
		return true
	}
	if in.cfg.PopulateUserID {
		m.UserID = c.Principal.User
	}
	in.inspectAndStart(s)
}

// SendIf is Send with the function of a message.ConditionalSend, which may be nil.
func (sd *Sender) SendIf(m *message.Message, accept func() bool) {
	in, c := sd.in, sd.conn
	if c.IsBridge && c.Withdrawn.Has(m, in.rt.ID) {
		c.Close("the peer has reconnected and no longer uses this connection")
		return
	}
	s := in.newSend(m)
	s.Conn, s.sender, s.header, s.accept = c, sd, m.Header, accept
	sd.latest = target{to: m.Destination, persistent: m.Persistent}
	c.Sends.Add(in.rt.Mono(), 1)
	if sd.last == nil || sd.last.Info.ID != m.Producer {
		sd.last = sd.producers[m.Producer]
	}
	if s.producer = sd.last; s.producer != nil {
		s.producer.Sent++
		if c.FailsOver() {
			sd.noteSent(s.producer, m)
		}
	}
	if c.IsBridge {
		if sd.peer == nil || *sd.peer != c.Peer {
			sd.peer = new(c.Peer)
		}
		s.Peer = sd.peer
	} else if m.ID.Producer.Session < 0 && c.Remote.Protocol != conn.MQTT {
		roaming.Unmark(m)
	}
	if err := sd.checkSend(s); err != nil {
		s.Refuse(err)
		return
	}
	if c.IsBridge {
		in.SetUserOfPeer(m, c.Principal.User, c.Permissions)
	} else if in.cfg.PopulateUserID {
		m.UserID = c.Principal.User
	}
	switch err := in.inspect(s); {
	case err != nil:
		sd.txs.SendFailed(m.Transaction, &s.header, err)
		s.Refuse(err)
	case m.Transaction.IsZero(), s.purpose == Management: // as in ActiveMQ, at once
		in.start(s)
	case c.IsBridge:
		s.Refuse(message.Errorf(message.Protocol,
			"message %s from peer %s is part of a transaction, which bridges cannot use",
			m.ID, c.Peer.Name))
	default:
		sd.txs.Send(s)
	}
}

// SuccessorConnection is the connection id in the TargetConsumer of a message that a peer hands
// over to a durable subscription (followDurable).
const SuccessorConnection message.ConnectionID = "hopwire:successor"

// IsHandover reports whether a message is addressed to SuccessorConnection.
func IsHandover(m *message.Message) bool {
	return m.Extra != nil && m.Extra.TargetConsumer.Connection == SuccessorConnection
}

func (sd *Sender) checkSend(s *Send) error {
	switch {
	case !sd.conn.Opened:
		return message.Errorf(message.IllegalState,
			"Cannot send: the connection had not been registered")
	case s.producer == nil:
		return message.Errorf(message.IllegalState,
			"Cannot send: producer %s had not been registered", s.Message.Producer)
	case !sd.conn.IsBridge && (IsHandover(s.Message) || network.IsLoan(s.Message)):
		// A peer would refuse the message, and the destination's others would be stuck behind it.
		return message.Errorf(message.Protocol,
			"Cannot send: only a bridge may set the target consumer %s",
			s.Message.Extra.TargetConsumer.Connection)
	}
	return nil
}

// RefuseOversized refuses a message that exceeded the frame limit.
func (sd *Sender) RefuseOversized(m *message.Oversized) {
	err := m.Err()
	sd.txs.SendFailed(m.Transaction, &m.Header, err)
	sd.ReportOversized(m)
	sd.conn.SendError(&m.Header, err)
}

// ReportOversized counts and logs a message that exceeded the frame limit.
func (sd *Sender) ReportOversized(m *message.Oversized) {
	rt := sd.in.rt
	sd.conn.CountRefusal(m.Destination, message.WithReason(message.FrameTooBig, m.Err()))
	rt.Report(event.Event{Kind: event.SendRefused, Reason: message.FrameTooBig, Dest: m.Destination,
		Text: sd.label() + ", connector " + sd.conn.Remote.Connector + ": message " + m.ID.String() +
			": " + m.Err().Error(), Count: 1})
}

// MarkDuplex records that a peer's link also carries its confirmations of this broker's forwards.
// Those free memory, so the link is never paused.
func (sd *Sender) MarkDuplex() { sd.duplex = true }

// atCeiling reports whether the waiting sends of all clients have reached CeilingBytes.
func (in *Ingress) atCeiling() bool { return in.flow.clientBytes >= in.shrunk(CeilingBytes) }

// unconfirmed reports whether a client takes a send for delivered without a confirmation, so that
// it will never send the message again.
func unconfirmed(h message.Header) bool { return !h.ResponseRequired || h.NeverResent }

// Disconnected decides about the waiting sends of a connection that gets no more responses. inOrder
// says that the client has asked for the end, and so expects all its sends to be delivered.
// Otherwise it repeats those whose confirmation it awaits, and only the others stay.
//
// A peer's blocked sends stay until the peer asks about them; see Known.
func (sd *Sender) Disconnected(inOrder bool) {
	in := sd.in
	if sd.conn.IsBridge {
		if !inOrder {
			in.dropLoading(sd.dropsWith)
		}
		return
	}
	if !inOrder {
		sd.noteVanished()
		sd.noteSettled()
		sd.noteLastSends()
	}
	// No pause holds back a client that has gone, so ever new connections could fill the memory. A
	// broker that stops accepts none.
	keepsNone := in.atCeiling() && !in.rt.Stopping()
	drops := func(s *Send) bool {
		kept := inOrder || (unconfirmed(s.header) && s.tx == nil)
		return sd.dropsWith(s) && (keepsNone || !kept)
	}
	if sd.waitingBytes > 0 {
		in.dropWaiting(drops)
	}
}

func (in *Ingress) dropWaiting(drops func(*Send) bool) {
	in.dropLoading(drops)
	in.dropBlocked(drops)
	in.dropReplies(drops)
	in.dropResends(drops)
}

// dropsWith reports whether Disconnected is responsible for a send. The rollback of a transaction
// that ends with the connection handles its own sends.
func (sd *Sender) dropsWith(s *Send) bool {
	return s.sender == sd && (s.tx == nil || !s.tx.EndsWith(sd.conn))
}
