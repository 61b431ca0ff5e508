package network

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"hopwire/internal/domain/message"
)

// Markers among the targets of a topic message. They are not broker ids.
const (
	// TransitOnly means that the message is not meant for the broker that receives it.
	TransitOnly message.BrokerID = "<passing"
	// AllBrokers stands for every broker with durable subscribers that the message has not visited.
	AllBrokers message.BrokerID = "<everybody"
	// Relayed replaces a message's targets once this broker has passed it on. It is never sent.
	Relayed message.BrokerID = "<relayed"
	// storedMarker begins the targets that a network durable stores with a message. It is never sent.
	storedMarker message.BrokerID = "<consigned"
)

// beyondPrefix begins the id that Beyond returns.
const beyondPrefix = "<brokers beyond "

// Beyond returns a pseudo broker id that stands for all brokers that a hub has routes to. The hub
// advertises one summary route to this id, and a spoke uses the id as a target.
func Beyond(hub message.BrokerID) message.BrokerID { return beyondPrefix + hub + ">" }

// HasBeyond reports whether a topic message's targets include a result of Beyond, so that the
// receiver chooses the brokers. The receiver may be another hub, if the message waited that long.
func HasBeyond(targets []message.BrokerID) bool { return slices.ContainsFunc(targets, IsBeyond) }

// IsBeyond reports whether an id is a result of Beyond.
func IsBeyond(id message.BrokerID) bool { return strings.HasPrefix(string(id), beyondPrefix) }

// shortcutPrefix begins the marker that Shortcut returns.
const shortcutPrefix = "<shortcut "

// Shortcut returns a marker that goes first among the targets of a topic message's second copy. The
// peer has already received the first copy, over a path of the given length. The second copy took a
// shorter path, and is meant for the brokers that the first could not reach within its TTL.
func Shortcut(hops int) message.BrokerID {
	return message.BrokerID(shortcutPrefix + strconv.Itoa(hops))
}

// ShortcutOf returns the path length in a message's Shortcut marker, or 0.
func ShortcutOf(m *message.Message) int {
	targets := Targets(m)
	if len(targets) == 0 {
		return 0
	}
	number, is := strings.CutPrefix(string(targets[0]), shortcutPrefix)
	if !is {
		return 0
	}
	hops, _ := strconv.ParseUint(number, 10, 15) // 0 if invalid, the maximum if too large
	return int(hops)
}

// SetStoredTargets sets the targets with which a stored message will leave this broker. The message
// must not be shared.
func SetStoredTargets(m *message.Message, to []message.BrokerID) {
	SetTargets(m, append([]message.BrokerID{storedMarker}, to...))
}

// StoredTargets returns the targets set by SetStoredTargets, or nil.
func StoredTargets(m *message.Message) []message.BrokerID {
	targets, _ := cluster(m)
	if len(targets) < 2 || targets[0] != storedMarker {
		return nil
	}
	return targets[1:]
}

// Targets returns the brokers beyond this one for whose consumers a peer forwarded a message: one
// for a queue, any number for a topic, and none once the message has arrived. Targets are sent and
// stored in the cluster field, which ActiveMQ does not use. A value written there by a client is
// ignored.
func Targets(m *message.Message) []message.BrokerID {
	if m.Extra == nil || len(m.BrokerPath) == 0 {
		return nil
	}
	targets, _ := cluster(m)
	return targets
}

// SetTargets replaces the targets of a message, which must not be shared.
func SetTargets(m *message.Message, to []message.BrokerID) {
	if m.Extra != nil || to != nil {
		r := m.Extras()
		_, fed := cluster(m)
		r.Cluster = append(slices.Clip(to), fed...)
		m.SetExtra(r)
	}
}

// Addresser divides the targets of a topic message among links.
type Addresser interface {
	// Targets returns the targets beyond the peer that the subscription's link leads to, plus
	// TransitOnly unless the peer itself is a target. It is called together with Filter.Decide,
	// because routes may change while the message waits for the window.
	Targets(m *message.Message, arrived time.Duration) []message.BrokerID
}

// FedQueue records, in a message to a virtual destination, that a broker on its path has already
// put a copy into a queue, and that bridges carry that copy to the queue's consumers. Feeding the
// queue again would duplicate the message.
type FedQueue struct {
	// Queue received the copy. It can be a topic, for a mirrored queue or a composite destination.
	Queue message.Destination
	Reach Reach
	// Detour is how many more hops the queue's copy has made than this message, which took a Shortcut.
	Detour int
	// Linked lists the direct peers to which the broker that fed Queue forwards that queue. The
	// queue's copy reaches their consumers, whatever Reach says.
	Linked BrokerSet
}

// CopiedOnTheWay is a marker among a message's fed queues, and names no real queue. It says that
// this broker, not the origin, copied the message from a topic, so other brokers may have made the
// same copy. The marker is never sent to a peer.
var CopiedOnTheWay = FedQueue{Queue: message.Destination{Kind: message.Queue, Name: ">"}}

// Covers reports whether the copy in f.Queue reaches the consumers behind a subscription.
func (f FedQueue) Covers(s *Subscription) bool {
	return f.Reach.Covers(s) || f.Linked.Has(HashOf(s.Info.BrokerPath[0]))
}

// Reach is how many hops from a broker the copy in a FedQueue can travel to a consumer.
type Reach int

// The reaches that are not a number of hops.
const (
	Nowhere  Reach = -1 // the copy reaches no consumer, not even on the broker itself
	ByRoutes Reach = -2 // as far as routes lead
	Anywhere Reach = -3
)

// Over returns the reach that remains after crossing a link that has the given reach.
func (r Reach) Over(link Reach) Reach {
	switch {
	case r == Anywhere:
		return link
	case r == ByRoutes && link == ByRoutes:
		return ByRoutes
	case r <= 0 || link == Nowhere:
		return Nowhere
	case link == Anywhere:
		return r - 1
	}
	return min(r-1, max(link, 0))
}

// Covers reports whether the consumers behind a subscription are within the reach.
func (r Reach) Covers(s *Subscription) bool {
	return r == Anywhere || r == ByRoutes && s.Routed || len(s.Info.BrokerPath) <= int(r)
}

// A FedQueue is sent after the Targets as "fed REACH QUEUE", "fed REACH+DETOUR QUEUE" or
// "fed REACH+DETOUR@LINKED QUEUE". A topic has fedTopic before REACH. fedBytes limits the total
// size per message.
const (
	fedPrefix = "fed "
	fedTopic  = "t"
	fedBytes  = 64 << 10
)

// cluster splits the message's cluster field into targets and fed queues, and leaves out its
// Publication.
func cluster(m *message.Message) (targets, fed []message.BrokerID) {
	if m.Extra == nil {
		return nil, nil
	}
	all := m.Extra.Cluster
	if HasPublication(m) {
		all = all[:len(all)-1]
	}
	if len(all) == 0 {
		return nil, nil
	}
	switch i := slices.IndexFunc(all, func(id message.BrokerID) bool {
		return strings.HasPrefix(string(id), fedPrefix)
	}); i {
	case -1:
		return all, nil
	case 0:
		return nil, all
	default:
		return all[:i:i], all[i:]
	}
}

// HasFedQueues reports whether a message lists fed queues, or has a time from SetSentAt.
func HasFedQueues(m *message.Message) bool {
	_, fed := cluster(m)
	return fed != nil
}

// FedQueues returns the fed queues of a message, skipping invalid entries.
func FedQueues(m *message.Message) (all []FedQueue) {
	_, fed := cluster(m)
	for _, text := range fed {
		number, name, _ := strings.Cut(strings.TrimPrefix(string(text), fedPrefix), " ")
		to := message.Destination{Kind: message.Queue, Name: name}
		number, isTopic := strings.CutPrefix(number, fedTopic)
		if isTopic {
			to.Kind = message.Topic
		}
		number, more, _ := strings.Cut(number, "+")
		more, linked, _ := strings.Cut(more, "@")
		if len(linked)%brokerHashBytes != 0 {
			linked = ""
		}
		detour, _ := strconv.ParseUint(more, 10, 15) // 0 if invalid, the maximum if too large
		if n, err := strconv.Atoi(number); err == nil && name != "" {
			all = append(all, FedQueue{Queue: to, Reach: Reach(n), Detour: int(detour),
				Linked: BrokerSet(linked)})
		}
	}
	return all
}

// SetFedQueues replaces the fed queues of a message, which must not be shared.
func SetFedQueues(m *message.Message, all []FedQueue) {
	if len(all) == 0 && !HasFedQueues(m) {
		return
	}
	r, size := m.Extras(), 0
	targets, fed := cluster(m)
	r.Cluster = slices.Clip(targets)
	if len(fed) > 0 && strings.HasPrefix(string(fed[0]), sentPrefix) {
		r.Cluster = append(r.Cluster, fed[0])
	}
	for _, f := range all {
		if f.Reach == Nowhere {
			continue
		}
		text := fedPrefix
		if f.Queue.IsTopic() {
			text += fedTopic
		}
		text += strconv.Itoa(int(f.Reach))
		if f.Detour > 0 || f.Linked != "" {
			text += "+" + strconv.Itoa(f.Detour)
		}
		if f.Linked != "" {
			text += "@" + string(f.Linked)
		}
		text += " " + f.Queue.Name
		if size += len(text); size > fedBytes {
			break
		}
		r.Cluster = append(r.Cluster, message.BrokerID(text))
	}
	m.SetExtra(r)
}

// ClearFedQueues removes the fed queues of a message, and the time from SetSentAt. The message must
// not be shared.
func ClearFedQueues(m *message.Message) {
	if targets, fed := cluster(m); fed != nil {
		r := m.Extras()
		r.Cluster = targets
		m.SetExtra(r)
	}
}

// sentPrefix begins the cluster entry that SetSentAt puts before the fed queues.
const sentPrefix = fedPrefix + "sent="

// SentAt returns a message's timestamp, or else the time from SetSentAt, or else 0.
func SentAt(m *message.Message) int64 {
	if m.Timestamp != 0 {
		return m.Timestamp
	}
	_, fed := cluster(m)
	if len(fed) == 0 {
		return 0
	}
	wall, _ := strconv.ParseInt(strings.TrimPrefix(string(fed[0]), sentPrefix), 10, 64)
	return wall // 0 if the entry is a fed queue
}

// SetSentAt gives a message without a timestamp a time that only brokers see, in ms since the
// epoch. A timestamp would change what selectors match, and let the timeStampingBrokerPlugin change
// the expiration. The message must not be shared.
func SetSentAt(m *message.Message, wall int64) {
	entry := message.BrokerID(sentPrefix + strconv.FormatInt(wall, 10))
	targets, fed := cluster(m)
	r := m.Extras()
	r.Cluster = slices.Concat(targets, []message.BrokerID{entry}, fed)
	m.SetExtra(r)
}
