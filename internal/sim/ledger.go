package sim

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"hopwire/internal/broker/event"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/domain/policy"
)

// History records everything that happened to one message in one destination.
type History struct {
	ID          message.MessageID
	Message     *message.Message // as it was sent
	Dest        message.Destination
	Persistent  bool
	Priority    uint8
	Group       string
	Delay       time.Duration // AMQ_SCHEDULED_DELAY
	At          *Node         // the broker that it was sent to
	Sent        time.Duration
	Confirmed   bool
	ConfirmedAt time.Duration
	RolledBack  bool // its transaction was rolled back, so nobody may receive it
	Deliveries  []*Delivery
	Finals      int  // how often it was consumed durably
	Resent      bool // its producer sent it again
	ResentLate  bool // it did so after the message had been dispatched or forwarded
	// ResentTo is the broker of the last resend, and ResentAt is the time of that resend.
	ResentTo *Node
	ResentAt time.Duration
	// ResentElsewhere means that it did so on another broker than At.
	ResentElsewhere bool
	// AfterFailover means that it reached a broker soon after its client had failed over to it, and
	// that the broker is in a network or has crashed. That broker cannot tell it from a resend.
	AfterFailover bool
	Forwarded     bool // a bridge has sent it or a copy, which may not have arrived
	Released      bool // released from being in doubt without the peer's answer
	OnLostDisk    bool // it, or a copy, was on a disk when that was lost
	Restored      bool // it, or a copy, came back from a backup
	Expires       bool
	InTransit     time.Duration // the time that its copies spent between two brokers, in all
	Visited       []*Node       // the brokers that it, or a copy, reached
	// Origin is the history of the message as it was sent. That is this one, unless a broker copied
	// the message to another destination. A copy has only ID, Dest, Deliveries and Finals.
	Origin *History
	Copies []*History
	// Forfeit means that an ActiveMQ broker lost the message: one peer replayed it just after it was
	// resent to another, whose late acknowledgement deleted it. Neither peer can know of the other.
	Forfeit  bool
	forwards []string   // the forwards by brokers with AckLag
	attempts []*forward // one for each time that a bridge has sent it or a copy
	stints   []*stint   // one for each dispatch of it or a copy
	arrivals []arrival  // one for each time that it or a copy has crossed a link
	requests int        // those of the ledger when it was sent
}

type arrival struct {
	at   *Node
	time time.Duration
}

// CrossedToSince reports whether the message, or a copy, has reached a broker from another broker
// at or after a time.
func (h *History) CrossedToSince(n *Node, t time.Duration) bool {
	return slices.ContainsFunc(h.arrivals, func(a arrival) bool { return a.at == n && a.time >= t })
}

// Delivery is one receipt of a message by an application.
type Delivery struct {
	History     *History
	Node        *Node
	Client      string // its fixed client id, or else Application
	Application string // the name of the client
	Consumer    message.ConsumerID
	Durable     string        // the name of its subscription
	Exclusive   bool          // its consumer is an exclusive one
	Visit       *Visit        // nil unless Durable is set
	Dispatched  time.Duration // when the broker sent it
	At          time.Duration
	Redelivery  int32
	// IsRejectable means that a client with maximumRedeliveries=0 would not have shown the message.
	IsRejectable bool
	Path         []message.BrokerID
	DeadIn       message.Destination // where it became a dead letter; zero if it is none
	Handled      bool                // the broker processed the acknowledgement
	Final        bool                // the acknowledgement is durable
	// Stale means that the connection had already broken, unnoticed, when the application received the
	// message. The broker therefore delivers it again.
	Stale bool
}

type historyKey struct {
	id   message.MessageID
	dest message.Destination
}

// Ledger is the world's own record of all messages, independent of the brokers.
type Ledger struct {
	visits map[network.DurableKey]*Visit // the latest of each subscription
	moved  []message.ConnectionID        // those that have failed over to another broker

	w         *World
	histories map[historyKey]*History
	sends     map[message.MessageID]*History
	underway  map[*message.MessageDispatch]time.Duration // when each dispatch left its broker
	Order     []*History
	reached   int
	// requests has the times of those that RequestsSince counts. The zero key is for all wildcards.
	requests map[message.Destination][]time.Duration

	// Transactions holds those of all applications, oldest first.
	Transactions []*Transaction

	diskLosses    []DiskLoss
	subscriptions []*Subscription
	openings      []Opening
	deletions     map[message.Destination]time.Duration // see LastDeletion
	nonDurable    policy.List                           // the topic of each non-durable subscriber

	onForward []func(*message.Message)
	onCross   []func(Crossing)
	onDeliver []func(*Delivery)
	onFinal   []func(*Delivery)
}

func newLedger(w *World) *Ledger {
	return &Ledger{w: w, histories: map[historyKey]*History{}, sends: map[message.MessageID]*History{},
		underway:  map[*message.MessageDispatch]time.Duration{},
		requests:  map[message.Destination][]time.Duration{},
		deletions: map[message.Destination]time.Duration{}}
}

// Crossing is a message arriving at one broker from another.
type Crossing struct {
	From, To *Node
	Message  *message.Message
	History  *History
}

// Send returns the history of a message as it was sent, or nil.
func (l *Ledger) Send(id message.MessageID) *History { return l.sends[id] }

// OnCross registers f for each crossing of a message that an application sent.
func (l *Ledger) OnCross(f func(Crossing)) { l.onCross = append(l.onCross, f) }

func (l *Ledger) crossed(from, to *Node, m *message.Message) {
	history := l.sends[m.ID]
	if history == nil {
		return
	}
	if !slices.Contains(history.Visited, to) {
		history.Visited = append(history.Visited, to)
		history.Expires = history.Expires || to.expires()
	}
	history.arrivals = append(history.arrivals, arrival{to, l.w.now})
	history.InTransit += time.Duration(l.w.Wall()+from.skew.Milliseconds()-m.BrokerOutTime) *
		time.Millisecond
	for _, f := range l.onCross {
		f(Crossing{from, to, m, history})
	}
}

// Reached returns how many messages and copies have reached an application.
func (l *Ledger) Reached() int { return l.reached }

// RequestsSince returns how often a consumer of a message's destination has been opened, or has
// handled a message and so become free for another, since the message was sent. For a copy that a
// broker has made in another destination, all requests for that count. So do earlier requests
// whose news may still have been on a slow link.
func (l *Ledger) RequestsSince(h *History, in message.Destination) int {
	if in != h.Dest {
		return l.requestsFor(in, l.w.now)
	}
	return l.requestsFor(in, l.w.now) - h.requests
}

// requestsFor counts the requests for a destination up to a time.
func (l *Ledger) requestsFor(d message.Destination, until time.Duration) int {
	own, _ := slices.BinarySearch(l.requests[d], until+1)
	wildcards, _ := slices.BinarySearch(l.requests[message.Destination{}], until+1)
	return own + wildcards
}

// request counts a request of a consumer of queues. Nobody pulls a topic's messages.
func (l *Ledger) request(from message.Destination) {
	for _, d := range from.Split() {
		switch {
		case !d.IsQueue():
		case d.IsPattern():
			l.requests[message.Destination{}] = append(l.requests[message.Destination{}], l.w.now)
		default:
			l.requests[d] = append(l.requests[d], l.w.now)
		}
	}
}

// OnDeliver registers f for each delivery, before the application acknowledges it.
func (l *Ledger) OnDeliver(f func(*Delivery)) { l.onDeliver = append(l.onDeliver, f) }

// OnFinal registers f for each acknowledgement that becomes durable.
func (l *Ledger) OnFinal(f func(*Delivery)) { l.onFinal = append(l.onFinal, f) }

func (l *Ledger) sent(m *message.Message, n *Node) *History {
	h := &History{ID: m.ID, Message: m, Dest: m.Destination, Persistent: m.Persistent, At: n,
		Sent: l.w.now, Priority: m.Priority, Expires: m.Expiration != 0 || n.expires(),
		Visited: []*Node{n}, Delay: delayOf(m), Group: m.GroupID,
		requests: l.requestsFor(m.Destination, l.w.now-l.w.lag)}
	h.Origin, l.sends[m.ID] = h, h
	l.histories[historyKey{m.ID, m.Destination}] = h
	l.Order = append(l.Order, h)
	return h
}

// HasMoved reports whether a connection has failed over to another broker.
func (l *Ledger) HasMoved(id message.ConnectionID) bool { return slices.Contains(l.moved, id) }

func (l *Ledger) confirmed(h *History) { h.Confirmed, h.ConfirmedAt = true, l.w.now }

// dispatched records the time of a dispatch. It skips advisories, because bridges consume them
// without calling delivered, so their entries would never be removed.
func (l *Ledger) dispatched(d *message.MessageDispatch, in *stint) {
	if d.Message.Destination.IsAdvisory() {
		return
	}
	l.underway[d] = l.w.now
	if h := l.sends[d.Message.ID]; h != nil {
		h.stints = append(h.stints, in)
	}
}

// arrived records that a broker has received a message from its producer.
func (l *Ledger) arrived(m *message.Message, at *Node) {
	h := l.sends[m.ID]
	if h == nil {
		return
	}
	if !slices.Contains(h.Visited, at) { // it is resent on another broker
		h.Visited = append(h.Visited, at)
	}
	if h.Forwarded || len(h.stints) > 0 {
		h.ResentLate = true
	}
}

// arrivedAfterFailover sets History.AfterFailover.
func (l *Ledger) arrivedAfterFailover(m *message.Message) {
	if h := l.sends[m.ID]; h != nil {
		h.AfterFailover = true
	}
}

// delivered records that an application received a message.
func (l *Ledger) delivered(d *message.MessageDispatch, s *Consumer) *Delivery {
	m := d.Message
	key := historyKey{m.ID, d.Destination}
	h := l.histories[key]
	if h == nil {
		h = &History{ID: m.ID, Dest: d.Destination}
		h.Origin, l.histories[key] = h, h
		if sent := l.sends[m.ID]; sent != nil {
			h.Origin, sent.Copies = sent, append(sent.Copies, h)
		}
	}
	if h.Deliveries == nil {
		l.reached++
	}
	x := &Delivery{History: h, Node: s.c.node, Client: cmp.Or(s.c.fixedID, s.c.name),
		Application: s.c.name, Consumer: s.id, At: l.w.now,
		Redelivery: d.RedeliveryCounter, Path: m.BrokerPath, Stale: s.c.end.gone(),
		Durable: s.spec.Durable, Visit: s.visit, Dispatched: l.underway[d],
		Exclusive: s.spec.Exclusive, IsRejectable: ExceedsNoRedeliveries(d)}
	delete(l.underway, d)
	if s.visit != nil {
		s.visit.noteDelivery()
	}
	if _, isDead := m.Property(message.DeadLetterCause); isDead {
		x.DeadIn = m.OriginalDestination
	}
	l.request(s.spec.From)
	h.Deliveries = append(h.Deliveries, x)
	if l.w.opt.Trace != nil {
		l.w.trace("%s: gets %s %s redelivery=%d path=%v", s.c.name, d.Destination, m.ID,
			d.RedeliveryCounter, m.BrokerPath)
	}
	for _, notify := range l.onDeliver {
		notify(x)
	}
	return x
}

// acked records that the broker processed an acknowledgement.
func (l *Ledger) acked(d *Delivery, at *process) {
	d.Handled = true
	at.storage.whenDurable(func() { l.final(d) })
}

// final records that an acknowledgement is durable.
func (l *Ledger) final(d *Delivery) {
	if d.Final { // both the disk and the answer to a commit report it
		return
	}
	d.Handled, d.Final = true, true
	d.History.Finals++
	for _, f := range l.onFinal {
		f(d)
	}
}

// observe records the broker events that affect a message's guarantees.
func (l *Ledger) observe(e event.Event) {
	if h := l.sends[e.Message]; h != nil && e.Kind == event.DoubtReleased {
		h.Released = true
	}
}

func (h *History) String() string {
	var s strings.Builder
	fmt.Fprintf(&s, "%s to %s, sent on %s at %.3fs", h.ID, h.Dest, nodeName(h.Origin.At),
		h.Origin.Sent.Seconds())
	for _, d := range h.Deliveries {
		fmt.Fprintf(&s, "\n    %.3fs %s on %s got it by %v, redelivery=%d consumed=%v",
			d.At.Seconds(), d.Application, nodeName(d.Node), d.Path, d.Redelivery, d.Final)
	}
	return s.String()
}

func nodeName(n *Node) string {
	if n == nil {
		return "nobody"
	}
	return n.cfg.Name
}
