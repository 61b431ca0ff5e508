package ingress

import (
	"slices"
	"strings"
	"time"

	"hopwire/internal/broker/access"
	"hopwire/internal/broker/conn"
	"hopwire/internal/broker/core"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/journal"
	"hopwire/internal/broker/network/peers"
	"hopwire/internal/broker/trace"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// Config configures an Ingress.
type Config struct {
	StoreLimitBytes int64 // storeUsage; 0 for no limit
	// FailIfNoSpace and FailAfter are systemUsage's sendFailIfNoSpace and
	// sendFailIfNoSpaceAfterTimeout. With neither, sends block until there is space.
	FailIfNoSpace  bool
	FailAfter      time.Duration
	PopulateUserID bool                          // populateJMSXUserID
	HasCrashed     bool                          // the result of ReadCrashed
	ForgottenUntil int64                         // the result of ReadForgottenUntil
	DetourRecords  int                           // see broker.Options
	CreateTemps    bool                          // allowTempAutoCreationOnSend
	Advisories     bool                          // advisorySupport
	MaxIDs         int                           // maxDuplicateIds; 0 for DefaultMaxIDs
	BytesBody      func(*message.Message) []byte // see broker.Options
}

// Origin says where a message comes from. Conn is nil if one of this broker's own bridges received
// it, and Peer is nil if it is from a client.
type Origin struct {
	Conn *conn.Conn
	Peer *network.Peer
}

// Interceptor sees every message from a client or a peer when it arrives, before authorization,
// flow control and duplicate detection. It runs on the loop and must not block.
type Interceptor interface {
	// InterceptSend may modify the message, except for its id. An error refuses the message and goes
	// to the sender.
	InterceptSend(m *message.Message, from Origin) error
}

// Events are the listeners for what happens to producers and sends.
type Events struct {
	ProducerOpened, ProducerClosed core.Listeners[*Producer]
	// ProducerFinished is notified before ProducerClosed if the client closes that one producer, as
	// opposed to its session or connection.
	ProducerFinished core.Listeners[*Producer]
	// MemoryFull is notified for each send that finds a memory limit reached.
	MemoryFull core.Listeners[MemoryFull]
	// NoSpace is notified for each send that is blocked or refused for a shortage.
	NoSpace core.Listeners[message.Reason]
	// ForwardBlocked is notified when flow control has blocked a peer's send.
	ForwardBlocked core.Listeners[*dest.Destination]
}

// MemoryFull is a destination without memory and the producer that sends to it, which may be nil.
type MemoryFull struct {
	Dest     *dest.Destination
	Producer *Producer
}

// Peering is implemented by package peering.
type Peering interface {
	// Route handles a peer's message that is not simply for destination d on this broker. It reports
	// whether it has finished the send.
	Route(d *dest.Destination, s *Send) bool
	// RouteDuplicate is called for a peer's message that has arrived before, perhaps by a longer path.
	RouteDuplicate(d *dest.Destination, s *Send)
	// StoresFor reports whether a network durable subscription for a peer would keep a topic message.
	StoresFor(topic *dest.Destination, m *message.Message, peer message.BrokerID) bool
	// AwaitsPeer reports whether a queue's persistent forwards to a peer are overdue or blocked.
	AwaitsPeer(queue *dest.Destination, peer message.BrokerID) bool
	// PublishAdvisory publishes an advisory message that a peer has forwarded.
	PublishAdvisory(m *message.Message)
	// ForwardsStatically reports whether a static bridge forwards a destination.
	ForwardsStatically(name message.Destination) bool
	// CheckNotDeleted returns an error if a peer's message would bring back a queue that has been
	// deleted in the whole network.
	CheckNotDeleted(queue message.Destination, peer message.BrokerID) error
	// AfterAdvisories calls done when the advisories that a peer has sent so far have arrived, or
	// their links have ended or are silent.
	AfterAdvisories(peer message.BrokerID, done func())
	// RemoteTemp returns a peer's temporary destination and creates its stand-in if necessary.
	RemoteTemp(name message.Destination, peer network.Peer) *dest.Destination
	// NoteRequest is called for a peer's message with a temporary ReplyTo that a reply may create.
	NoteRequest(replyTo message.Destination, from message.BrokerID)
	// TrustsLogin reports whether a peer that has logged in with these permissions is known to be a
	// broker, or could do no more harm as one than as a client.
	TrustsLogin(permissions *access.Permissions) bool
	// AwaitedPeer and WhenStarted are the methods of roaming.Network.
	AwaitedPeer() string
	WhenStarted(done func())
	// AskAboutSends asks the other brokers which of a user's messages they have stored, and calls done
	// in a later event. certain means that no broker can have had any of the others.
	AskAboutSends(r network.Resends, done func(stored []bool, certain bool))
	// MayHaveSends reports whether AskAboutSends has a broker to consider for a destination.
	MayHaveSends(to message.Destination) bool
	// AskAboutIDs is the same for the ids of duplicateWindow.
	AskAboutIDs(questions []network.IDQuestion, done func(network.IDAnswers))
}

// CommitQueue is implemented by package txn.
type CommitQueue interface {
	// CommitsQueued reports whether commits wait to be written one at a time. Stored sends must wait
	// behind them.
	CommitsQueued() bool
}

// Deps are the parts of the core that an Ingress uses.
type Deps struct {
	Runtime *core.Runtime
	Journal *journal.Journal
	Dests   *dest.Registry
	Conns   *conn.Table
	Peers   *peers.Directory
	Access  *access.Control
}

// Ingress is the send path of one broker.
type Ingress struct {
	Events Events

	rt      *core.Runtime
	cfg     Config
	journal *journal.Journal
	dests   *dest.Registry
	conns   *conn.Table
	peers   *peers.Directory
	access  *access.Control
	peering Peering
	commits CommitQueue
	crashes crashes
	detours detours
	// lastSends has the failover clients that a stop has finished.
	lastSends map[message.ConnectionID]network.LastSends
	// vanished has, for the connections in resenders that have broken, when they did; monotonic.
	vanished map[message.ConnectionID]time.Duration

	scheduler Scheduler // nil with schedulerSupport="false"

	interceptors []Interceptor
	spare        *Send                  // zeroed and ready for reuse, or nil
	senders      map[*conn.Conn]*Sender // those that have producers
	state        dest.Attachment[destState]

	flow       flowState
	loading    []*dest.Destination // whose duplicate-detection records are being read
	resenders  resenders
	ids        allIDs
	resending  []*Sender // whose sends wait for the neighbours' answers
	starting   starting
	replies    replies
	endedTemps endedTemps
	skews      map[message.Destination]*Skew
}

// destState is this package's state for one destination.
type destState struct {
	blocked blockedSends
	load    dedupLoad
	ids     destIDs
	reuses  reuseSeries
	// lastResend is when an ActiveMQ peer last sent a duplicate; monotonic.
	lastResend time.Duration
	// composite is the latest composite destination whose sends were audited here, or zero.
	composite message.Destination
}

// New creates the send path. Call SetHooks before the first send.
func New(d Deps, c Config) *Ingress {
	in := &Ingress{rt: d.Runtime, cfg: c, journal: d.Journal, dests: d.Dests, conns: d.Conns,
		peers: d.Peers, access: d.Access, senders: map[*conn.Conn]*Sender{},
		state: dest.NewAttachment[destState](d.Dests), resenders: resenders{},
		replies: newReplies(d.Peers.Count() > 0), skews: map[message.Destination]*Skew{},
		endedTemps: endedTemps{}, detours: detours{forgottenUntil: c.ForgottenUntil},
		crashes: newCrashes(c.HasCrashed), vanished: map[message.ConnectionID]time.Duration{}}
	d.Dests.Events.Removed.Add(in.forgetResenders)
	d.Dests.Events.Removed.Add(in.forgetAllIDs)
	d.Dests.Events.Removed.Add(in.keepRepliesOf)
	return in
}

// SetHooks connects the send path to the packages above it.
func (in *Ingress) SetHooks(p Peering, q CommitQueue) { in.peering, in.commits = p, q }

// AddInterceptor registers an interceptor behind the existing ones.
func (in *Ingress) AddInterceptor(i Interceptor) { in.interceptors = append(in.interceptors, i) }

func (in *Ingress) stateOf(d *dest.Destination) *destState {
	st := in.state.Get(d)
	st.blocked.dest = d
	return st
}

// BridgePermissions returns the permissions of a bridge's user, or nil for no restrictions.
func (in *Ingress) BridgePermissions(as *message.Principal,
	peer message.BrokerID) *access.Permissions {
	return in.access.ForBridge(as, peer, in.peers)
}

// Receive takes a message that one of this broker's bridges has received from a peer. done is
// called when the message is safe or has been refused.
func (in *Ingress) Receive(m *message.Message, from network.Peer, done func(error)) {
	s := in.newSend(m)
	s.Peer, s.done = &from, done
	switch {
	case !in.cfg.PopulateUserID || from.As == nil:
	case from.HasLoggedIn:
		in.SetUserOfPeer(m, from.As.User, s.permissions())
	case m.UserID == "":
		m.UserID = from.As.User
	}
	in.inspectAndStart(s)
}

// SetUserOfPeer applies populateJMSXUserID to the message of a peer that has logged in here. Any
// user can link a broker of their own, whose users have any names. So the message keeps its
// JMSXUserID only if the peer is trusted.
func (in *Ingress) SetUserOfPeer(m *message.Message, user string, permissions *access.Permissions) {
	if in.cfg.PopulateUserID && (m.UserID == "" || !in.peering.TrustsLogin(permissions)) {
		m.UserID = user
	}
}

func (in *Ingress) inspectAndStart(s *Send) {
	if err := in.inspect(s); err != nil {
		s.Refuse(err)
		return
	}
	in.start(s)
}

// SendInternal sends a message that the broker has created. Interceptors, permissions, flow control
// and duplicate detection do not apply.
func (in *Ingress) SendInternal(m *message.Message) {
	in.run(&Send{in: in, Message: m, Name: m.Destination, internal: true})
}

// inspect does everything that must happen on arrival, before the send can be blocked.
func (in *Ingress) inspect(s *Send) error {
	if in.rt.Trace.Wants(s.Message) {
		in.rt.Trace.Record(s.Message, s.traced(trace.Received, "", inTransaction(s.Message)))
	}
	if s.Message.Extra != nil {
		s.receiveMarks()
		in.receiveOrigin(s)
		in.sanitizeFed(s)
	}
	// An application may have copied the properties of a flagged message. The new message must still
	// become a dead letter if it makes its own consumer fail.
	s.Message.RemoveExemption()
	if s.Peer != nil && s.Name.IsQueue() && s.hasMetRules() {
		in.dests.MarkCopied(s.Message)
	}
	for _, i := range in.interceptors {
		if err := i.InterceptSend(s.Message, s.Origin); err != nil {
			return err
		}
		s.Name = s.Message.Destination
	}
	if s.Message.Expiration != 0 && dest.SuggestsClockSkew(s.Message, in.rt.Wall()) {
		in.warnOfClockSkew(s)
	}
	in.checkExpiration(s)
	if err := in.classify(s); err != nil {
		return err
	}
	if s.producer != nil && s.Peer == nil {
		in.identifyNew(s)
	}
	return nil
}

// hasMetRules reports whether a peer's queue message has already met this broker's virtual
// destinations. A replayed one has, and its list of fed queues cannot decide that: a TTL, a
// destination list or ActiveMQ may have shortened it. A drain moves the queues of a broker that
// this one replaces, and those of the copies with them.
func (s *Send) hasMetRules() bool {
	return message.Visited(s.Message.BrokerPath, s.in.rt.ID) ||
		strings.HasPrefix(string(s.Peer.ID), network.DrainPrefix)
}

// receiveMarks takes the marks of a Hopwire peer's message from its cluster field. sanitizeFed
// removes that entry from the messages of all other senders.
func (s *Send) receiveMarks() {
	if s.Peer == nil || !s.Peer.Hopwire {
		return
	}
	m := s.Message
	extra := m.Extras()
	entries := len(extra.Cluster)
	extra.Cluster, m.Marks = message.CutMarks(extra.Cluster)
	if len(extra.Cluster) < entries {
		m.SetExtra(extra)
	}
}

// receiveOrigin takes the origin of a dead letter from its cluster field, if the sender is known to
// be a Hopwire broker and may itself write to that origin. Anybody else could have an operator's
// retry put a message into another team's queue.
func (in *Ingress) receiveOrigin(s *Send) {
	extra := s.Message.Extras()
	cluster, origin := message.CutOrigin(extra.Cluster)
	if origin == nil && extra.Origin == nil {
		return
	}
	extra.Cluster, extra.Origin = cluster, nil
	if origin != nil && s.Peer != nil && s.Peer.Hopwire {
		isDialled := s.Conn == nil && !s.Peer.HasLoggedIn
		isBroker := isDialled || in.peering.TrustsLogin(s.permissions())
		if isBroker && s.permissions().Has(access.Write, origin.Destination) {
			extra.Origin = origin
		}
	}
	s.Message.SetExtra(extra)
}

// sanitizeFed removes from a message's list of fed queues (network.FedQueues) those that its sender
// cannot deliver to. Otherwise a sender could keep the message from other users' queues.
func (in *Ingress) sanitizeFed(s *Send) {
	m := s.Message
	if s.Peer == nil || !s.Peer.Hopwire || !in.cfg.Advisories {
		network.ClearFedQueues(m)
	} else if r := s.permissions(); r != nil {
		network.SetFedQueues(m, slices.DeleteFunc(network.FedQueues(m), func(f network.FedQueue) bool {
			if f.IsGroup() { // a shared subscription has no permissions of its own
				return !r.Has(access.Write, m.Destination)
			}
			return !r.Has(access.Write, f.Queue) || !r.Has(access.Read, dest.ConsumerAdvisory(f.Queue))
		}))
	}
}

func inTransaction(m *message.Message) (detail string) {
	if m.Transaction.IsZero() {
		return ""
	}
	return "in transaction " + m.Transaction.String()
}
