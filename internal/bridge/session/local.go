package session

import (
	"crypto/x509"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// Local is the local broker as a session sees it. All methods are called on the broker's loop and
// return at once; slow operations report through a callback, also on the loop.
type Local interface {
	Durables
	// Info returns the broker's id, name and URL.
	Info() message.BrokerInfo
	// Reader returns a test of what a user may read. A nil user may read everything.
	Reader(as *message.Principal) func(message.Destination) bool
	// Subscribe opens a network subscription. Deliveries go to s.Sink until Unsubscribe.
	Subscribe(s *network.Subscription) error
	// Wake makes the broker run the subscription's Filter again over all pending messages, because its
	// rules have changed. This costs a full scan.
	Wake(id message.ConsumerID)
	// Ready resumes a subscription whose sink had declined further deliveries.
	Ready(id message.ConsumerID)
	// Serve is Ready, but delivers the messages that are at hand before it returns. It must not be
	// called from a delivery.
	Serve(id message.ConsumerID)
	// OldestWaiting returns the broker sequence of the oldest message that a topic subscription has
	// yet to deliver, or a lower bound if that message must be read from a store.
	OldestWaiting(id message.ConsumerID) (sequence int64, found bool)
	// Describe updates the remote demand behind a subscription, which the broker then advertises to
	// Hopwire peers.
	Describe(id message.ConsumerID, behind network.RemoteDemand)
	// Unsubscribe closes a network subscription. Unsettled deliveries return to their places with an
	// unchanged redelivery count, so deliveries that need another outcome must be settled first.
	Unsubscribe(id message.ConsumerID)
	// Settle ends deliveries of a subscription and ignores unknown references. If the window has
	// capacity, the broker then checks the gate again.
	Settle(id message.ConsumerID, refs []message.EntryRef, how network.Settlement)
	// HasFreeRival reports whether a subscriber that does not depend on the same peer has room for an
	// unsettled delivery of a queue, and would get it if it were returned.
	HasFreeRival(id message.ConsumerID, ref message.EntryRef) bool
	// Receive accepts a message forwarded by a peer. done is called when the message is safe (on disk,
	// if it is persistent), was dropped as a duplicate, or has failed. Only then may the peer get its
	// response.
	Receive(m *message.Message, from network.Peer, done func(err error))
	// InDoubt reads one page of the messages in doubt toward a peer, ordered by destination and
	// sequence. The page begins behind after, or at the start for the zero value. An empty page marks
	// the end.
	InDoubt(peer message.BrokerID, after message.EntryRef, limit int,
		done func([]network.InDoubtEntry))
	// Resolve ends the in-doubt state of messages. Those that the peer has stored are removed; the
	// others return to their places, with the redelivery count that how implies.
	Resolve(peer message.BrokerID, refs []message.EntryRef, how network.Resolution)
	// Known reports which of the messages in a peer's query are stored durably. links lists the peer's
	// current connections. Its other connections are closed first, because a message still buffered in
	// one must not arrive after the answer; an empty list closes none. seen means that a client may
	// have received an unknown message before this broker was killed.
	Known(from network.Asker, links []message.ConnectionID, keys []network.InDoubtKey,
		done func(known []bool, seen bool))
	// Capacity and MaySkip answer a peer's queries, and OnCapacity takes its answer to one of the
	// broker's own.
	Capacity(from network.Peer, q network.CapacityQuery, done func(network.CapacityReport))
	MaySkip(from network.Peer, topics []string) network.SkipVerdict
	OnCapacity(from message.BrokerID, r network.CapacityReport)
	// OpenChannel and CloseChannel report the start and the end of a link to a Hopwire peer.
	// ChannelCommand handles a command for package channels, and reports whether it is valid.
	OpenChannel(c *network.Channel)
	CloseChannel(c *network.Channel)
	ChannelCommand(c *network.Channel, text string) (valid bool)
	// Trusts reports whether a channel is open and its peer is trusted as a broker. c may be nil.
	Trusts(c *network.Channel) bool
	// ReviewDirect tells the neighbours if network.Channel.ServesAll has changed for a peer. It
	// reports whether another neighbour has a direct link to that peer.
	ReviewDirect(peer message.BrokerID) (isListedByOthers bool)
	// OnInquiry handles a question or an answer that is for the core; see network.Inquiry.
	OnInquiry(from *network.Channel, c network.Control)
	// BestRouteOnly reports whether the destination's policy lets only one bridge forward to each
	// consumer (priorityNetworkDispatchPolicy).
	BestRouteOnly(d message.Destination) bool
	// Seniority returns network.RemoteDemand.Since for a remote consumer of d. That is given if the
	// consumer's broker sent a value, or else a new stamp if the consumer is exclusive by its own
	// option or by the policy of d.
	Seniority(c *message.ConsumerInfo, d message.Destination, given int64) int64
	// Distance returns the fewest hops in which the network's connectors, as far as they are known,
	// let a message with a broker path reach a broker. ok is false if they do not.
	Distance(path []message.BrokerID, d message.Destination, to message.BrokerID) (hops int, ok bool)
	// Temp creates or removes a remote temp destination. creator is the user that the peer names.
	Temp(from network.Peer, info *message.DestinationInfo, creator network.User) error
	// WithholdsTemp reports whether a subscription must not have the messages of a temp destination,
	// because they are not for its peer. The broker offers them again when that may have changed.
	WithholdsTemp(id message.ConsumerID, name message.Destination) bool
	// TempBeyondTTL says that the peer has advertised a temp destination whose owner is further away
	// than the consumerTTL allows.
	TempBeyondTTL(from network.Peer, name message.Destination)
	// ConsumerHasClosed reports a peer's consumer that has closed before the peer has advertised it.
	ConsumerHasClosed(c *message.ConsumerInfo, peer message.BrokerID)
	// Mirror creates or removes a queue or topic because the peer has. A destination stays while it
	// has other subscribers than that peer. If the peer removed it as inactive, it also stays while it
	// has messages.
	Mirror(from network.Peer, info *message.DestinationInfo, inactive bool) error
	// KnownPeer returns a row of the broker's table of peers. OnRetired adds a function that is called
	// when a peer has been retired or forgotten, and for a retired peer again after each start.
	KnownPeer(id message.BrokerID) network.KnownPeer
	OnRetired(f func(network.KnownPeer))
	// WatchDials lets the broker ask about the connectors.
	WatchDials(d network.Dials)
	// Advise publishes a bridge advisory (NetworkBridge, ForwardFailure), and informs the broker that
	// a link has started or stopped.
	Advise(e network.Event)
}

// Durables is the part of Local that concerns durable subscriptions.
type Durables interface {
	// NetworkDurables returns those of all bridges, oldest first. NetworkDurable looks one up.
	NetworkDurables() []network.NetworkDurable
	NetworkDurable(k network.DurableKey) (network.NetworkDurable, bool)
	// NetworkDurablesWith and HasNetworkDurables save copying all of them.
	NetworkDurablesWith(match network.DurableMatcher) []network.NetworkDurable
	HasNetworkDurables() bool
	// NetworkDurablesOn is NetworkDurablesWith among those that overlap a topic or a wildcard. The
	// others cost it nothing.
	NetworkDurablesOn(topic message.Destination, match network.DurableMatcher) []network.NetworkDurable
	// SetDurableMetadata stores the metadata of a network durable. A changed path is advertised to
	// Hopwire peers.
	SetDurableMetadata(k network.DurableKey, t network.DurableMetadata)
	// RemoveNetworkDurable removes a network durable that has no consumer, with its messages.
	RemoveNetworkDurable(k network.DurableKey, why string)
	// MayResumeDurable and MayDeleteDurable report whether a bridge to a peer, acting as a user, has
	// the permissions for that. They return true if there is no such durable subscription.
	MayResumeDurable(k network.DurableKey, as *message.Principal, peer message.BrokerID) bool
	MayDeleteDurable(k network.DurableKey, as *message.Principal, peer message.BrokerID) bool
	// Subscribers lists the durable subscriptions for a peer with syncDurableSubs, except the network
	// durables that lead to that peer.
	Subscribers(to network.Peer) *message.BrokerSubscriptionInfo
	// SubscriberSeen is called for each durable subscriber that is connected to the named peer.
	SubscriberSeen(c *message.ConsumerInfo, peer string)
}

// Link is the sending side of an established connection to a peer. Commands are sent in order;
// inbound commands arrive through Session.Receive.
type Link interface {
	// Send queues a command; it never blocks. After Close it does nothing.
	Send(c message.Command)
	// Room is false while much data from Send waits for the peer to read it.
	Room() bool
	// Forward is Send for a message of a backlog, or a piece of one. MayForward is false while enough
	// of them are unsent to keep the link busy, which takes ForwardBudget bytes.
	Forward(c message.Command)
	MayForward() bool
	ForwardBudget() int
	// OnRoom adds a function that is called when Room or MayForward has become true again.
	OnRoom(f func())
	// WatchInput returns a function that reports whether a byte has arrived since its last call.
	WatchInput() (heard func() bool)
	// Close ends the link; the reason is logged.
	Close(reason string)
}

// Hello holds the results of the WireFormatInfo handshake.
type Hello struct {
	Remote       string // the peer's address, for messages
	Version      int    // negotiated OpenWire version
	MaxFrame     int64  // the largest frame that the peer accepts, in bytes; 0 means no limit
	HopwireLevel int    // 0 if the peer is not a Hopwire broker
	HopwireRun   int64  // changes with each start of the peer; 0 if not sent
	Clock        int64  // the peer's time at the handshake, in Unix ms; 0 if not sent
	// MaxJoined is the largest frame that may be sent as pieces, in bytes: the lower of both sides'
	// limits. 0 means no limit.
	MaxJoined int64
	// ActiveMQVersion is the ProviderVersion of an ActiveMQ peer, and otherwise "".
	ActiveMQVersion string
	// As is the user that the peer of an accepted connection logged in as.
	As message.Principal
	// PeerCertificates is the verified chain of a peer on a TLS link, leaf first.
	PeerCertificates []*x509.Certificate
	// Heard reports whether a byte has arrived since its last call, or may be waiting to be read. It
	// is nil if the peer gives no quick signs of life, or a user has chosen the inactivity timeout.
	Heard func() bool
	// Traffic returns the link's byte counts. It is nil unless the link is compressed or limited.
	Traffic func() network.Traffic
}

// Outages tracks the peers toward which messages are in doubt, across sessions.
type Outages interface {
	// LinkEnded reports that s has ended with messages in doubt. fresh means that s itself put
	// some in doubt, rather than only failing to resolve older ones.
	LinkEnded(s *Session, fresh bool)
	// Generation counts the calls of LinkEnded.
	Generation() int
	// Responded reports that the peer has responded to a query.
	Responded(peer message.BrokerID)
	// End reports that no message is in doubt toward the peer any more.
	End(peer message.BrokerID)
	// LinkRunning reports that s has begun to forward.
	LinkRunning(s *Session)
	// Restarted reports whether the peer of s has restarted since it was sent messages in doubt.
	Restarted(s *Session) bool
}

// Orphans detects the network durables that no bridge will forward.
type Orphans interface {
	// Reason returns why p is an orphan, or "" if it is not.
	Reason(p *network.NetworkDurable) string
	// LinkStarted and LinkEnded report the changes that may create orphans.
	LinkStarted()
	LinkEnded()
}
