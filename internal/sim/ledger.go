package sim

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"hopwire/internal/broker"
	"hopwire/internal/message"
)

// Fate is all that happened to one message to one destination.
type Fate struct {
	ID         message.MessageID
	Dest       message.Destination
	Persistent bool
	At         *Node // where it was sent to
	Sent       time.Duration
	Confirmed  bool
	Refused    bool // the producer was told no, or rolled back
	Undone     bool // its transaction was rolled back, for which nobody may get it
	Deliveries []*Delivery
	Finals     int  // consumed for good
	Resent     bool // by its producer
	Released   bool // given free from doubt without an answer
	Expires    bool
	Visited    []*Node // the brokers that it, or a copy, came to
	// Origin is the fate of what was sent: this one, unless a broker made it a copy for another
	// destination. A copy has ID, Dest, Deliveries and Finals alone.
	Origin *Fate
	Copies []*Fate
	// Forfeit says that an ActiveMQ broker deleted what one broker replayed to it, as it had just
	// sent the message again to another. Neither of them can know of the other.
	Forfeit  bool
	forwards []string // by brokers with AckLag
}

// Delivery is one message at one application.
type Delivery struct {
	Fate       *Fate
	Node       *Node
	Client     string
	Consumer   message.ConsumerID
	Durable    string // the name of its subscription
	At         time.Duration
	Redelivery int32
	Path       []message.BrokerID
	Acked      bool // the application acknowledged it
	Handled    bool // the broker executed that
	Final      bool // and it is durable
	// Stale says that the connection was gone when the application got it, unnoticed: the broker
	// gives it to others.
	Stale bool
	life  *life
}

type fateKey struct {
	id   message.MessageID
	dest message.Destination
}

// Ledger is the world's own record of messages, beside everything the brokers think.
type Ledger struct {
	w         *World
	fates     map[fateKey]*Fate
	sends     map[message.MessageID]*Fate
	Order     []*Fate
	reached   int
	onCross   []func(Crossing)
	onDeliver []func(*Delivery)
	onFinal   []func(*Delivery)
}

func newLedger(w *World) *Ledger {
	return &Ledger{w: w, fates: map[fateKey]*Fate{}, sends: map[message.MessageID]*Fate{}}
}

// Crossing is a message as it comes from one broker to another.
type Crossing struct {
	From, To *Node
	Message  *message.Message
	Fate     *Fate
}

// OnCross adds f to what hears of each crossing of a message that an application sent.
func (l *Ledger) OnCross(f func(Crossing)) { l.onCross = append(l.onCross, f) }

func (l *Ledger) crossed(from, to *Node, m *message.Message) {
	fate := l.sends[m.ID]
	if fate == nil {
		return
	}
	if !slices.Contains(fate.Visited, to) {
		fate.Visited = append(fate.Visited, to)
		fate.Expires = fate.Expires || to.expires()
	}
	for _, f := range l.onCross {
		f(Crossing{from, to, m, fate})
	}
}

// Reached is how many messages and copies have come to an application.
func (l *Ledger) Reached() int { return l.reached }

// OnDeliver adds f to what hears of each delivery, before the application acknowledges it.
func (l *Ledger) OnDeliver(f func(*Delivery)) { l.onDeliver = append(l.onDeliver, f) }

// OnFinal adds f to what hears of each consumption that is durable.
func (l *Ledger) OnFinal(f func(*Delivery)) { l.onFinal = append(l.onFinal, f) }

func (l *Ledger) sent(m *message.Message, n *Node) *Fate {
	f := &Fate{ID: m.ID, Dest: m.Destination, Persistent: m.Persistent, At: n, Sent: l.w.now,
		Expires: m.Expiration != 0 || n.expires(), Visited: []*Node{n}}
	f.Origin, l.sends[m.ID] = f, f
	l.fates[fateKey{m.ID, m.Destination}] = f
	l.Order = append(l.Order, f)
	return f
}

func (l *Ledger) confirmed(f *Fate) { f.Confirmed = true }

// delivered records that an application got a message.
func (l *Ledger) delivered(d *message.MessageDispatch, s *Consumer) *Delivery {
	m := d.Message
	key := fateKey{m.ID, d.Destination}
	f := l.fates[key]
	if f == nil {
		f = &Fate{ID: m.ID, Dest: d.Destination}
		f.Origin, l.fates[key] = f, f
		if sent := l.sends[m.ID]; sent != nil {
			f.Origin, sent.Copies = sent, append(sent.Copies, f)
		}
	}
	if f.Deliveries == nil {
		l.reached++
	}
	x := &Delivery{Fate: f, Node: s.c.node, Client: s.c.name, Consumer: s.id, At: l.w.now,
		Redelivery: d.RedeliveryCounter, Path: m.BrokerPath, Stale: s.c.end.gone(),
		Durable: s.wants.Durable}
	f.Deliveries = append(f.Deliveries, x)
	if l.w.opt.Trace != nil {
		l.w.trace("%s: gets %s %s redelivery=%d path=%v", s.c.name, d.Destination, m.ID,
			d.RedeliveryCounter, m.BrokerPath)
	}
	for _, f := range l.onDeliver {
		f(x)
	}
	return x
}

// acked records that the broker executed an acknowledgement.
func (l *Ledger) acked(d *Delivery, at *life) {
	d.Handled, d.life = true, at
	at.storage.whenDurable(func() { l.final(d) })
}

// final records that an acknowledgement took effect, and is durable.
func (l *Ledger) final(d *Delivery) {
	d.Handled, d.Final = true, true
	d.Fate.Finals++
	for _, f := range l.onFinal {
		f(d)
	}
}

// told reads what a broker tells of itself.
func (l *Ledger) told(e broker.Event) {
	if e.Kind != broker.DoubtReleased {
		return
	}
	id, _, _ := strings.Cut(e.Text, " ")
	if f := l.sends[message.ParseMessageID(id)]; f != nil {
		f.Released = true
	}
}

func (f *Fate) String() string {
	var s strings.Builder
	fmt.Fprintf(&s, "%s to %s, sent on %s at %.3fs", f.ID, f.Dest, nodeName(f.Origin.At),
		f.Origin.Sent.Seconds())
	for _, d := range f.Deliveries {
		fmt.Fprintf(&s, "\n    %.3fs %s on %s got it by %v, redelivery=%d consumed=%v",
			d.At.Seconds(), d.Client, nodeName(d.Node), d.Path, d.Redelivery, d.Final)
	}
	return s.String()
}

func nodeName(n *Node) string {
	if n == nil {
		return "nobody"
	}
	return n.cfg.Name
}
