package routing

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"hopwire/internal/broker/network/sessions"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
	"hopwire/internal/sim"
)

// allowance is a difference from a single broker that an outage or a first move entails.
type allowance string

const (
	unknownSubscription allowance = "missed, because the subscription began during the outage"
	unknownUnsubscribe  allowance = "delivered after an unsubscribe, during the outage"
	unknownStart        allowance = "published during the outage, before the subscription began"
	unknownProgress     allowance = "repeated, because the device changed brokers during an outage"
	unknownSession      allowance = "no session, because the device connected during an outage"
	firstMove           allowance = "no session, because the device might have been another"
	lostAck             allowance = "repeated, because the connection ended as it was acknowledged"
	unknownGroup        allowance = "late, because a spoke does not know its peer's groups"
)

var allAllowances = []allowance{unknownSubscription, unknownUnsubscribe, unknownStart,
	unknownProgress, unknownSession, firstMove, lostAck, unknownGroup}

type allowances map[allowance]int

const (
	never = time.Duration(1<<63 - 1)
	// ackTime is the longest that a packet of the device needs to reach its broker's disk.
	ackTime = 100 * time.Millisecond
)

// diary has what one device and its publishers have seen.
type diary struct {
	world   *sim.World
	allowed allowances
	story   []string
	faults  map[string][]string // by kind

	outages       []period
	breaks        []time.Duration // the beginning of each fault, also within an outage
	visits        []visit
	subscriptions []*subscribed
	letters       []*letter
	byPayload     map[string]*letter
	// hasMoved means that the brokers must take the client id for one device.
	hasMoved bool
}

type period struct{ from, to time.Duration }

func (p period) has(t time.Duration) bool { return p.from <= t && t < p.to }

// visit is a connection of the device.
type visit struct {
	from time.Duration
	at   *sim.Node
}

// subscribed lasts from the first SUBSCRIBE of a filter to its UNSUBSCRIBE.
type subscribed struct {
	period
	filter    string
	confirmed time.Duration
	at        *sim.Node
}

func (s *subscribed) topics() string { return strings.TrimPrefix(s.filter, sharedPrefix) }

// letter is a published message.
type letter struct {
	sim.Publication
	sent      time.Duration
	at        *sim.Node
	confirmed bool
	heard     []time.Duration
}

func newDiary(w *sim.World, allowed allowances) *diary {
	return &diary{world: w, allowed: allowed, faults: map[string][]string{},
		byPayload: map[string]*letter{}}
}

func (d *diary) tell(format string, args ...any) {
	d.story = append(d.story, fmt.Sprintf("%9.2f ", d.world.Now().Seconds())+
		fmt.Sprintf(format, args...))
}

func (d *diary) fault(kind, format string, args ...any) {
	d.faults[kind] = append(d.faults[kind], fmt.Sprintf(format, args...))
}

func (d *diary) outageBegins() {
	d.breaks = append(d.breaks, d.world.Now())
	if d.outageAt(d.world.Now()) == nil {
		d.outages = append(d.outages, period{d.world.Now(), never})
	}
}

func (d *diary) outageEnds() {
	if o := d.outageAt(d.world.Now()); o != nil {
		o.to = d.world.Now()
	}
}

// outageAt returns the outage of a time, or nil.
func (d *diary) outageAt(t time.Duration) *period {
	if i := slices.IndexFunc(d.outages, func(p period) bool { return p.has(t) }); i >= 0 {
		return &d.outages[i]
	}
	return nil
}

func (d *diary) inOneOutage(a, b time.Duration) bool {
	o := d.outageAt(a)
	return o != nil && o.has(b)
}

func (d *diary) moves(to *sim.Node) {
	d.tell("the device connects to %s", to.Name())
	d.visits = append(d.visits, visit{d.world.Now(), to})
}

func (d *diary) connected(present bool) {
	// A congested link delays the CONNACK, and the device sends an UNSUBSCRIBE only after the CONNACK.
	for _, s := range d.subscriptions {
		if s.to != never && s.to > d.visits[len(d.visits)-1].from {
			s.to = d.world.Now()
		}
	}
	switch {
	case present || len(d.visits) == 1:
	case d.outageAt(d.world.Now()) != nil:
		d.tell("it has no session")
		d.allowed[unknownSession]++
	case !d.hasMoved:
		d.tell("it must subscribe again")
		d.allowed[firstMove]++
		visits := len(d.visits)
		d.world.After(firstMoveTime, func() {
			// Only a filter that moves shows that the client id is one device.
			hasRepeated := len(d.visits) == visits && len(d.wanted()) > 0
			d.hasMoved = d.hasMoved || hasRepeated
		})
	default:
		d.fault("no session", "at %v", d.world.Now())
	}
}

// wanted returns the filters that the device has now.
func (d *diary) wanted() (filters []string) {
	for _, s := range d.subscriptions {
		if s.to == never {
			filters = append(filters, s.filter)
		}
	}
	return filters
}

// subscribes records a SUBSCRIBE, and returns the function that records its SUBACK.
func (d *diary) subscribes(filter string) (confirmed func()) {
	if slices.Contains(d.wanted(), filter) {
		return nil
	}
	d.tell("the device subscribes to %s", filter)
	s := &subscribed{period: period{d.world.Now(), never}, filter: filter, confirmed: never,
		at: d.visits[len(d.visits)-1].at}
	d.subscriptions = append(d.subscriptions, s)
	return func() { s.confirmed = d.world.Now() }
}

func (d *diary) unsubscribes(filter string) {
	d.tell("the device unsubscribes from %s", filter)
	for _, s := range d.subscriptions {
		if s.filter == filter && s.to == never {
			s.to = d.world.Now()
		}
	}
}

// publishes records a PUBLISH, and returns the function that records its confirmation.
func (d *diary) publishes(p sim.Publication, at *sim.Node) (confirmed func()) {
	l := &letter{Publication: p, sent: d.world.Now(), at: at}
	d.letters = append(d.letters, l)
	d.byPayload[p.Payload] = l
	return func() { l.confirmed = true }
}

func (d *diary) heard(payload string) {
	l := d.byPayload[payload]
	l.heard = append(l.heard, d.world.Now())
}

func (l *letter) String() string {
	return fmt.Sprintf("message %s of %s, published on %s at %.2f, heard at %v", l.Payload, l.Topic,
		l.at.Name(), l.sent.Seconds(), l.heard)
}

// subscriptionFor returns the subscription that matches a message at a time, or nil.
func (d *diary) subscriptionFor(l *letter, t time.Duration) *subscribed {
	named := func(topic string) message.Destination {
		return message.Destination{Kind: message.Topic, Name: sessions.DestinationName(topic)}
	}
	for _, s := range d.subscriptions {
		if s.has(t) && policy.Matches(named(s.topics()), named(l.Topic)) {
			return s
		}
	}
	return nil
}

// expectNow requires that the device has had those of some messages that it subscribes to.
func (d *diary) expectNow(payloads []string, onSpoke bool) {
	for _, payload := range payloads {
		l := d.byPayload[payload]
		switch s := d.subscriptionFor(l, l.sent); {
		case !l.confirmed || len(l.heard) > 0 || s == nil:
		case onSpoke && strings.HasPrefix(s.filter, sharedPrefix):
			d.allowed[unknownGroup]++
		default:
			d.fault("withheld", "%v", l)
		}
	}
}

// compare looks for differences from a single broker.
func (d *diary) compare() {
	for _, l := range d.letters {
		if len(l.heard) == 0 {
			d.explainSilence(l)
		}
		for i, t := range l.heard {
			d.explainDelivery(l, t)
			if i > 0 {
				d.explainRepeat(l, period{l.heard[i-1], t})
			}
		}
	}
}

func (d *diary) explainSilence(l *letter) {
	switch s := d.subscriptionFor(l, l.sent); {
	case !l.confirmed || s == nil || l.sent < s.confirmed:
	case s.to != never: // an unsubscribe deletes the waiting messages
	case d.inOneOutage(s.from, l.sent) && l.at != s.at:
		d.allowed[unknownSubscription]++
	default:
		d.fault("lost", "%v", l)
	}
}

func (d *diary) explainDelivery(l *letter, at time.Duration) {
	s := cmp.Or(d.subscriptionFor(l, at), d.subscriptionFor(l, at-ackTime))
	switch {
	case s != nil && s.has(l.sent):
	case s != nil && d.inOneOutage(l.sent, s.from):
		d.allowed[unknownStart]++
	case d.returnedAfterUnsubscribe(l, at):
		d.allowed[unknownUnsubscribe]++
	default:
		d.fault("not subscribed", "%v", l)
	}
}

// returnedAfterUnsubscribe reports whether a message arrived in the outage in which the device had
// ended its subscription, and the device has changed brokers since.
func (d *diary) returnedAfterUnsubscribe(l *letter, at time.Duration) bool {
	level, _, _ := strings.Cut(l.Topic, "/")
	return slices.ContainsFunc(d.subscriptions, func(s *subscribed) bool {
		return strings.HasPrefix(s.topics(), level) && d.inOneOutage(s.to, at) &&
			d.movedInOutage(period{s.to, at})
	})
}

func (d *diary) explainRepeat(l *letter, between period) {
	soon := period{between.from, between.from + ackTime}
	switch {
	case slices.ContainsFunc(d.visits, func(v visit) bool { return soon.has(v.from) }),
		slices.ContainsFunc(d.breaks, soon.has):
		d.allowed[lostAck]++
	case d.movedInOutage(between):
		d.allowed[unknownProgress]++
	default:
		d.fault("repeated", "%v", l)
	}
}

func (d *diary) movedInOutage(during period) bool {
	for i, v := range d.visits[1:] {
		if v.at != d.visits[i].at && during.has(v.from) && d.outageAt(v.from) != nil {
			return true
		}
	}
	return false
}
