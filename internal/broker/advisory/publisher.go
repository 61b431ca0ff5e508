// Package advisory publishes ActiveMQ's advisory messages. It owns the subscribers of the
// advisory topics.
//
// Advisory topics are not destinations. Nothing is kept for them, and an advisory that nobody
// subscribes to is not even built. The Publisher learns what happens through the Events of packages
// conn, dest, consumer and ingress, which do not know of it. Package peering calls it directly,
// because bridges depend on advisories: they carry demand.
//
// A new subscriber first gets advisories for everything that exists, in one event on the loop. A
// hub leaves out some for its spokes (hub.go), and no broker repeats what two directly linked peers
// tell each other (mesh.go) or what a peer would ignore (repeats.go). In a full mesh, a peer hears
// of the consumer of a new temporary queue only when it needs to (deferred.go).
package advisory

import (
	"cmp"
	"slices"
	"strings"

	"hopwire/internal/broker/conn"
	"hopwire/internal/broker/consumer"
	"hopwire/internal/broker/core"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/event"
	"hopwire/internal/broker/ingress"
	"hopwire/internal/broker/network/channels"
	"hopwire/internal/broker/network/peers"
	"hopwire/internal/broker/virtual"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// Config configures a Publisher.
type Config struct {
	Enabled            bool // advisorySupport
	AnonymousProducers bool // anonymousProducerAdvisorySupport
	VirtualDemand      bool // useVirtualDestSubs
	DemandOnCreation   bool // useVirtualDestSubsOnCreation
	Guarded            bool // the broker enforces authorization
}

// Deps are the parts of the core that a Publisher uses.
type Deps struct {
	Runtime   *core.Runtime
	Dests     *dest.Registry
	Conns     *conn.Table
	Peers     *peers.Directory
	Consumers *consumer.Manager
	Ingress   *ingress.Ingress
	Channels  *channels.Table
}

// Publisher is the advisory publisher of one broker.
type Publisher struct {
	// SpokeSyncs is notified before the hub confirms the routes of a spoke's new queues.
	SpokeSyncs core.Listeners[*channels.Link]
	// SpokeQueues is notified of each queue or pattern that a spoke reports to this hub.
	SpokeQueues core.Listeners[SpokeQueue]

	rt        *core.Runtime
	cfg       Config
	dests     *dest.Registry
	conns     *conn.Table
	peers     *peers.Directory
	consumers *consumer.Manager
	ingress   *ingress.Ingress
	channels  *channels.Table
	role      spokeRole
	hub       hub
	mesh      mesh
	subs      subscribers
	demand    demand
	mirrored  message.DestinationInfo // set during Mirror

	neighbours neighbours
	repeats    repeats
	ends       ends
	deferrals  deferrals

	placeholders map[*dest.Destination]*message.ConsumerInfo

	lastWithCreator struct{ plain, named *message.Message } // see withCreator
}

// New creates a publisher. It does nothing until Listen is called.
func New(d Deps, c Config) *Publisher {
	return &Publisher{rt: d.Runtime, cfg: c, dests: d.Dests, conns: d.Conns, peers: d.Peers,
		consumers: d.Consumers, ingress: d.Ingress, channels: d.Channels,
		subs: newSubscribers(), demand: newDemand(), mesh: newMesh(),
		neighbours: newNeighbours(), repeats: newRepeats(),
		ends:         ends{byPeer: map[message.BrokerID][]end{}},
		deferrals:    newDeferrals(),
		placeholders: map[*dest.Destination]*message.ConsumerInfo{},
		role:         spokeRole{waiting: map[string]pendingSync{}},
		hub: hub{spokes: map[message.BrokerID]*spoke{}, summaries: summaries{
			byKey: map[summaryKey]*summary{}, members: map[memberKey]*member{},
			apart: map[memberKey]bool{}}}}
}

// Listen registers the publisher's listeners. Call it after the listeners that attach subscribers
// to new destinations, so that advisories show the result.
func (p *Publisher) Listen() {
	p.listenToLifecycle()
	p.listenToMessages()
	p.listenAsSpoke()
	p.listenAsHub()
	p.listenToMesh()
	p.listenToNeighbours()
	p.listenToDeferrals()
}

// active reports whether anybody could receive an advisory. It is cheap enough to call before the
// name of a topic is built.
func (p *Publisher) active() bool {
	return p.cfg.Enabled && (!p.subs.empty() || p.dests.Virtual().ForwardsAdvisories())
}

// emitter publishes an advisory on "ActiveMQ.Advisory." + name, to all subscribers or to a new one.
type emitter = func(name string, data message.Command, props ...message.Property)

// Publish publishes an advisory on "ActiveMQ.Advisory." + name.
func (p *Publisher) Publish(name string, data message.Command, props ...message.Property) {
	if p.active() {
		p.publishTo(audience{}, name, data, props)
		p.forwardToComposite(name, data, props)
	}
}

// emitterFor is Publish for an audience.
func (p *Publisher) emitterFor(to audience) emitter {
	return func(name string, data message.Command, props ...message.Property) {
		p.publishTo(to, name, data, props)
		p.forwardToComposite(name, data, props)
	}
}

// audience narrows the subscribers that get an advisory. The zero value is all of them.
type audience struct {
	hopwireOnly bool // only Hopwire peers
	notOneHop   bool // no peer whose consumerTTL is 1; see withholdsSubscriptions
	spokesOnly  bool // only the filtered spokes
	visible     visibility

	hidden map[message.BrokerID]*hiding // the peers that hear the news directly
	omits  omission                     // further peers that have no use for the news; may be nil

	mayWait bool  // see ends.go
	dateMs  int64 // the wall time of news that is sent late; 0 means now

	// Set by publishTo if spokesOnly or visible need them.
	spokes map[message.BrokerID]*spoke
	among  []*spoke // those that may have visible.queue
}

// omission reports whether a peer does not get an advisory. The peer of a client is "".
type omission func(peer message.BrokerID) bool

func (a *audience) isAll() bool {
	return !a.hopwireOnly && !a.notOneHop && a.spokes == nil && a.hidden == nil && a.omits == nil
}

func (a *audience) excludesPeer(id message.BrokerID) bool {
	if a.omits != nil && a.omits(id) {
		return true
	}
	s := a.spokes[id]
	return (a.spokesOnly && (s == nil || !s.filtered)) || a.visible.hides(s) || a.hidden[id] != nil
}

func (a *audience) excludes(c *consumer.Consumer) bool {
	x := c.Conn()
	return a.hopwireOnly && !x.IsHopwire() || a.notOneHop && x.Peer.OneHop ||
		a.excludesPeer(x.Peer.ID)
}

func (p *Publisher) publishTo(to audience, name string, data message.Command,
	props []message.Property) {
	topic := dest.AdvisoryTopic(name)
	if to.spokesOnly || to.visible != (visibility{}) {
		to.spokes, to.among = p.hub.spokes, p.hub.mayHear(to.visible)
	}
	consumers, bridges := p.subs.consumersOf(topic, to), p.subs.bridgesOf(topic, to)
	if to.hopwireOnly {
		bridges = slices.DeleteFunc(bridges, func(b Bridge) bool { return !b.Subscription().Hopwire })
	}
	if len(consumers)+len(bridges) > 0 {
		m := p.newMessage(topic, data, props)
		m.BrokerInTime = cmp.Or(to.dateMs, m.BrokerInTime)
		p.deliver(consumers, bridges, m, to.mayWait)
	}
}

// PublishMessage delivers a finished message to the subscribers of its advisory topic.
func (p *Publisher) PublishMessage(m *message.Message) {
	p.deliver(p.Consumers(m.Destination), p.subs.bridgesOf(m.Destination, audience{}), m, false)
}

func (p *Publisher) deliver(consumers []*consumer.Consumer, bridges []Bridge, m *message.Message,
	mayWait bool) {
	for _, c := range consumers {
		x := c.Conn()
		if !mayWait || !x.IsHopwire() || !p.delay(x.Peer.ID, end{consumer: c, advisory: m}) {
			p.toConsumer(c, m)
		}
	}
	for _, b := range bridges {
		if !mayWait || !p.delay(b.Subscription().Peer, end{bridge: b, advisory: m}) {
			p.toBridge(b, m)
		}
	}
}

func (p *Publisher) toConsumer(c *consumer.Consumer, m *message.Message) {
	if x := c.Conn(); x.IsBridge && !x.Peer.Hopwire {
		m = p.forActiveMQ(m)
	} else if x.IsBridge {
		m = p.forHopwire(x.Peer.ID, m)
		p.countFor(x.Peer.ID)
	}
	if m != nil { // The consumer's selector must not see what is hidden either.
		c.PublishAdvisory(m.Destination, p.ScreenForClient(c.Conn(), m))
	}
}

func (p *Publisher) toBridge(b Bridge, m *message.Message) {
	if b.Subscription().Hopwire {
		m = p.forHopwire(b.Subscription().Peer, m)
	} else {
		m = p.forActiveMQ(m)
	}
	p.countFor(b.Subscription().Peer)
	if m != nil {
		b.PublishAdvisory(p.ScreenForBridge(b.Subscription(), m))
	}
}

// forHopwire is called just before an advisory goes to a Hopwire peer, and returns it in the form
// that the peer gets.
func (p *Publisher) forHopwire(peer message.BrokerID, m *message.Message) *message.Message {
	p.sendEnds(peer)
	p.noteSent(peer, m)
	return p.withCreator(m)
}

// advisoryType is the JMSType of an advisory.
const advisoryType = "Advisory"

func (p *Publisher) newMessage(topic message.Destination, data message.Command,
	props []message.Property) *message.Message {
	rt, id := p.rt, p.rt.NewMessageID()
	m := &message.Message{Body: message.PlainBody, ID: id, Producer: id.Producer, Destination: topic,
		Type: advisoryType, BrokerInTime: rt.Wall(), Data: data}
	all := append([]message.Property{
		{Name: "originBrokerId", Value: string(rt.ID)},
		{Name: "originBrokerName", Value: rt.Name},
		{Name: "originBrokerURL", Value: rt.URL},
	}, props...)
	if err := m.SetProperties(all...); err != nil {
		rt.Count(message.FrameTooBig)
	}
	return m
}

// forwardToComposite copies an advisory to the targets of a composite topic that has its name.
// There is no sender to block, so a target without space does not get its copy.
func (p *Publisher) forwardToComposite(name string, data message.Command,
	props []message.Property) {
	if v := p.dests.Virtual(); !v.ForwardsAdvisories() ||
		!v.ForwardsAdvisory(dest.AdvisoryTopic(name)) {
		return
	}
	m := p.newMessage(dest.AdvisoryTopic(name), data, props)
	if subject, is := data.(*message.Message); is && p.cfg.Guarded {
		hideOwnID(m, subject) // Selectors and operators see the properties of a queue's messages.
	}
	p.rt.Soon(func() { // the operation that caused the advisory is still in progress
		feeds := func(c virtual.Target) bool { return p.dests.Feeds(c, m) }
		for _, c := range p.dests.Virtual().Resolve(m, []virtual.Target{{To: m.Destination}}, feeds) {
			if c.To.IsAdvisory() || p.rt.Stopping() {
				continue
			}
			d, own := p.dests.Get(c.To), m.Clone()
			own.Destination, own.OriginalDestination = c.To, m.Destination
			own.BrokerSequence = p.rt.NextSequence()
			if reason := p.ingress.MemoryShortage(d); reason != "" {
				d.ReportDrop(reason, own)
			} else {
				d.Put(own, nil)
			}
		}
	})
}

// forActiveMQ removes from a consumer advisory the queues that would break an ActiveMQ bridge, and
// returns nil if none is left. ActiveMQ cannot create a virtual topic's queue whose topic name is
// empty (AMQ-9685). Its bridge fails on such a consumer after every reconnect, and so forwards
// nothing. It also returns nil for a subscription that stands only for a placeholder.
func (p *Publisher) forActiveMQ(m *message.Message) *message.Message {
	info, ok := m.Data.(*message.ConsumerInfo)
	if !ok || !network.IsDemandAdvisory(m.Destination) {
		return m
	}
	if p.standsForPlaceholder(info) {
		return nil
	}
	members, unsafe := info.Destination.Split(), p.dests.Virtual().LacksTopicName
	if !slices.ContainsFunc(members, unsafe) {
		return m
	}
	var safe []string
	var last message.Destination
	for _, d := range members {
		if !unsafe(d) {
			safe, last = append(safe, d.String()), d
			continue
		}
		p.rt.Emit(event.Event{Kind: event.DemandWithheld, Dest: d, Text: "the queue name has the" +
			" prefix of a virtual topic but no topic name, which breaks ActiveMQ's bridge (AMQ-9685);" +
			" correct the name in consumer " + info.ID.String()})
	}
	if len(safe) == 0 {
		return nil
	}
	m, info = m.Clone(), new(*info)
	info.Destination.Name, m.Data = strings.Join(safe, ","), info
	if len(safe) == 1 { // only the members of a composite may have a "queue://" prefix
		info.Destination = last
	}
	return m
}
