package peering

import (
	"time"

	"hopwire/internal/broker/advisory"
	"hopwire/internal/broker/conn"
	"hopwire/internal/broker/consumer"
	"hopwire/internal/broker/core"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/ingress"
	"hopwire/internal/broker/journal"
	"hopwire/internal/broker/network/channels"
	"hopwire/internal/broker/network/drains"
	"hopwire/internal/broker/network/indoubt"
	"hopwire/internal/broker/network/peers"
	"hopwire/internal/broker/network/roaming"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/domain/policy"
	"hopwire/internal/store"
)

// Config configures a Peering.
type Config struct {
	MonitorSplits bool // monitorConnectionSplits
	// PeerSeen, if set, is called when a peer's bridge has logged in.
	PeerSeen func(message.BrokerID)
	// PeerAsks, if set, is called when a peer asks about in-doubt messages and lists the links that
	// it still uses. It closes the peer's other links among this broker's bridges, and returns how
	// many of them it was not allowed to close.
	PeerAsks func(from network.Asker, links []message.ConnectionID) (left int)
	// OnSurvey, if set, receives the survey commands of peers' one-way bridges.
	OnSurvey network.SurveyReceiver

	Stored
}

// Stored is the network's metadata from the previous run.
type Stored struct {
	Drains     drains.Stored
	InDoubt    indoubt.Stored
	GroupClock []byte
}

// MetaNames returns the names of the metadata records that ReadStored reads.
func MetaNames() []string {
	return append(indoubt.MetaNames(), drains.MetaName, channels.MetaTicks)
}

// ReadStored reads the package's metadata from a store.
func ReadStored(st journal.MetaReader) (s Stored, err error) {
	if s.InDoubt, err = indoubt.ReadStored(st); err != nil {
		return s, err
	}
	if s.GroupClock, err = st.Meta(channels.MetaTicks); err != nil {
		return s, err
	}
	s.Drains, err = drains.ReadStored(st)
	return s, err
}

// Deps are the parts of the core that a Peering uses.
type Deps struct {
	Runtime    *core.Runtime
	Journal    *journal.Journal
	Dests      *dest.Registry
	Conns      *conn.Table
	Peers      *peers.Directory
	Consumers  *consumer.Manager
	Ingress    *ingress.Ingress
	Advisories *advisory.Publisher
	Channels   *channels.Table
	// Devices is the network of MQTT sessions, and Clients that of the other protocols.
	Devices, Clients *roaming.Network
	Demand           *roaming.Network // Clients with roamingClients, and else that of the scope Demand
}

// Peering is the network state of one broker's core.
type Peering struct {
	parts

	// LinkChanged is notified when a link of one of this broker's bridges starts or stops.
	LinkChanged core.Listeners[network.Event]
	// Borrow takes a peer's message for which network.IsLoan is true. The broker sets it.
	Borrow func(topic *dest.Destination, s *ingress.Send)

	rt         *core.Runtime
	cfg        Config
	journal    *journal.Journal
	dests      *dest.Registry
	conns      *conn.Table
	peers      *peers.Directory
	consumers  *consumer.Manager
	ingress    *ingress.Ingress
	advisories *advisory.Publisher
	channels   *channels.Table
	devices    *roaming.Network
	clients    *roaming.Network
	demand     *roaming.Network

	beyond     message.BrokerID // the pseudo broker that this broker's summary routes lead to
	subs       index
	inbound    map[*conn.Conn]*Inbound // peers' bridges that have logged in
	lost       []lostBridge            // peers' bridges whose connection broke, oldest first
	queries    queries
	otherRules map[*creditPool]pathRules // the return rules of paths other than the shortest
	handovers  int64                     // counts handovers, to number their subscriptions
	refusing   []*remoteHandover         // the running handovers that have refused a message
	state      dest.Attachment[destState]

	// candidate is reused for every message, to avoid an allocation.
	candidate candidate
}

// destState is this package's state for one queue or durable subscription.
type destState struct {
	unsynced int // confirmed messages of a network durable whose deletion may not be on disk yet
	// lastBridge is the client id of the bridge whose subscription to the queue has ended last.
	lastBridge string
	pools      map[message.BrokerID]*creditPool
	rivalsAt   uint64        // Queue.Changes when findRivals last ran
	changedAt  time.Duration // when findRivals last ran
	exclusive  bool          // the queue has an exclusive consumer
	balanced   bool          // credit can limit every bridge of the queue
	summarized bool          // the queue has a summary route
	hasChooser bool          // the queue's chooser for preferLocalConsumers is installed
	churns     bool          // the remote consumers come and go, so new pools begin in slow start
	sweep      *sweep        // a hub's last search for idle consumers on its spokes

	// former has the shortest route of each pool that has ended within formerTime.
	former map[message.BrokerID]*network.Subscription
}

// New creates the network state. Pass Hooks to the packages below.
func New(d Deps, c Config) *Peering {
	p := &Peering{rt: d.Runtime, cfg: c, journal: d.Journal, dests: d.Dests, conns: d.Conns,
		peers: d.Peers, consumers: d.Consumers, ingress: d.Ingress, advisories: d.Advisories,
		channels: d.Channels, devices: d.Devices, clients: d.Clients, demand: d.Demand,
		beyond: network.Beyond(d.Runtime.ID),
		subs:   newIndex(), inbound: map[*conn.Conn]*Inbound{},
		otherRules: map[*creditPool]pathRules{},
		queries:    queries{sent: map[uint64]sentQuery{}},
		state:      dest.NewAttachment[destState](d.Dests)}
	p.createParts(d)
	d.Dests.Events.Created.Add(p.destinationCreated)
	d.Channels.Opened.Add(p.offerRefused)
	d.Channels.Distances.Changed.Add(p.distancesChanged)
	d.Channels.Distances.Answered.Add(p.reachAnswered)
	d.Channels.Distances.HasMessages = p.hasMessages
	return p
}

// Hooks implements ingress.Peering, through which that lower package calls this one.
type Hooks struct{ p *Peering }

// Hooks returns the hooks of p.
func (p *Peering) Hooks() Hooks { return Hooks{p} }

// Route implements ingress.Peering.
func (h Hooks) Route(d *dest.Destination, s *ingress.Send) bool {
	p, m := h.p, s.Message
	switch {
	case network.IsLoan(m):
		p.Borrow(d, s)
	case ingress.IsHandover(m):
		p.receiveHandover(d, s)
	case !p.devices.AdmitsFrom(s.Peer.ID, m):
		d.CountReason(message.Followed, 1)
		s.Answer(nil)
	case m.Extra != nil && p.topics.ReceiveShortcut(d, s):
	case d.Name.IsTopic() && d.Name == s.Name && p.topics.Relay(d, s):
		if d.Stores(m) {
			p.journal.WhenDurableOf([]store.DestID{d.ID}, func() { s.Answer(nil) })
		} else {
			s.Answer(nil)
		}
	default:
		return false
	}
	return true
}

// AwaitedPeer implements ingress.Peering.
func (h Hooks) AwaitedPeer() string { return h.p.demand.AwaitedPeer() }

// WhenStarted implements ingress.Peering.
func (h Hooks) WhenStarted(done func()) { h.p.demand.WhenStarted(done) }

// WatchDials implements bridge.Local.
func (p *Peering) WatchDials(d network.Dials) { p.demand.WatchDials(d) }

// PublishAdvisory implements ingress.Peering.
func (h Hooks) PublishAdvisory(m *message.Message) { h.p.advisories.PublishMessage(m) }

// Receive implements bridge.Local.
func (p *Peering) Receive(m *message.Message, from network.Peer, done func(error)) {
	p.ingress.Receive(m, from, done)
}

// Advise implements bridge.Local.
func (p *Peering) Advise(e network.Event) {
	if e.Failed == nil {
		p.peers.UpdateLink(e)
		p.temps.LinkChanged(e)
		p.doubts.LinkChanged(e)
		p.LinkChanged.Notify(e)
	}
	p.advisories.LinkChanged(e)
}

// Seniority implements bridge.Local.
func (p *Peering) Seniority(info *message.ConsumerInfo, d message.Destination, given int64) int64 {
	return p.dests.Seniority(info, d, given)
}

// BestRouteOnly implements bridge.Local.
func (p *Peering) BestRouteOnly(d message.Destination) bool {
	return d.IsTopic() &&
		p.dests.Policies().Find(d).DispatchPolicy.Kind == policy.DispatchPriorityNetwork
}
