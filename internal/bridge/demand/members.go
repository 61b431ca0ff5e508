package demand

import (
	"fmt"
	"slices"
	"strings"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// Member is one remote consumer in a demand.
type Member struct {
	ID message.ConsumerID
	// ClientID and SubscriptionName are set for a durable subscriber.
	ClientID, SubscriptionName string
	// Path leads from the consumer's broker to the peer, excluding the peer.
	Path []message.BrokerID
	// Origins lists this consumer and those that it represents, for duplicate suppression.
	Origins []message.ConsumerID
	// paths are all that are usable beyond the peer, as the peer sees them. Most members have none,
	// and a pointer keeps those small.
	paths *[]network.DemandPath

	// IsAlternative means that Path is not that of the advertised consumer, whose own path leads
	// through this broker. The consumers that the member represents are then unknown.
	IsAlternative bool

	Static     bool            // it stands for an entry of the static list
	named      bool            // it subscribed to exactly the demand's destination
	network    bool            // it is itself a bridge's subscription
	ownVirtual bool            // see network.RemoteDemand
	selectors  []string        // a single "" accepts every message
	groups     network.Buckets // in which it, or a consumer behind it, owns message groups
	others     int32           // consumers behind it, besides the first
	prefetch   int32           // see network.RemoteDemand
	options    ConsumerOptions
}

// Consumer describes the client's consumer that a member of a link to peer stands for, without its
// destination. ok is false for a static member.
func (m *Member) Consumer(peer message.BrokerID) (c network.RemoteConsumer, ok bool) {
	c = network.RemoteConsumer{Broker: peer, ID: m.ID, Selector: strings.Join(m.selectors, " OR ")}
	if len(m.Path) > 0 {
		c.Broker = m.Path[0]
	}
	if len(m.Origins) > 0 && m.network {
		c.ID = m.Origins[0]
	}
	return c, !m.Static
}

// PathCount is a broker path and the number of members that have it.
type PathCount struct {
	Path    []message.BrokerID
	Members int
}

// memberSet holds the members of a demand. It keeps running totals, so that adding or removing a
// member does not examine the others. Other packages only read Members and Paths.
type memberSet struct {
	Members []Member    // unordered, except that a static member comes first
	Paths   []PathCount // each distinct path once

	// positions has the index in Members of each member that is not static. It is nil until there are
	// more than fewMembers, because a map is larger than a short list, and no faster.
	positions map[message.ConsumerID]int
	behind    map[message.ConsumerID]int // how many members represent each more distant consumer

	others     int // the sum of Member.others
	prefetch   int // the sum of Member.prefetch
	unbalanced int // members without a prefetch
	grouped    int // members that own message groups
	named      int // members with named
	ownVirtual int // members with ownVirtual
	optioned   int // members with options other than the default
	networks   int // members that are bridges' subscriptions
}

const fewMembers = 8

// add adds a member, which must not be present.
func (s *memberSet) add(m Member) {
	if s.behind == nil {
		s.behind = map[message.ConsumerID]int{}
	}
	// Most destinations have few consumers, and a member is large, so a short list has no spare room.
	if n := len(s.Members); n == cap(s.Members) && n < fewMembers {
		s.Members = append(make([]Member, 0, n+1), s.Members...)
	}
	s.Members = append(s.Members, m)
	s.count(&m, 1)
	if s.positions == nil && len(s.Members) > fewMembers {
		s.positions = map[message.ConsumerID]int{}
		for i := range s.Members {
			s.notePosition(i)
		}
	} else {
		s.notePosition(len(s.Members) - 1)
	}
}

func (s *memberSet) notePosition(i int) {
	if m := &s.Members[i]; s.positions != nil && !m.Static {
		s.positions[m.ID] = i
	}
}

// positionOf returns the index in Members of the member with this id, unless that is static.
func (s *memberSet) positionOf(id message.ConsumerID) (i int, found bool) {
	if s.positions != nil {
		i, found = s.positions[id]
		return i, found
	}
	for i := range s.Members {
		if m := &s.Members[i]; m.ID == id && !m.Static {
			return i, true
		}
	}
	return 0, false
}

// consumers returns the number of members that are not static.
func (s *memberSet) consumers() int {
	if len(s.Members) > 0 && s.Members[0].Static {
		return len(s.Members) - 1
	}
	return len(s.Members)
}

// remove removes a member, which must be present.
func (s *memberSet) remove(id message.ConsumerID) {
	i, _ := s.positionOf(id)
	last := len(s.Members) - 1
	s.count(&s.Members[i], -1)
	s.Members[i] = s.Members[last]
	s.notePosition(i)
	s.Members = slices.Delete(s.Members, last, last+1)
	delete(s.positions, id)
}

// count adds a member to the totals (by is 1) or subtracts it (by is -1).
func (s *memberSet) count(m *Member, by int) {
	s.others += by * int(m.others)
	s.prefetch += by * int(m.prefetch)
	if m.prefetch == 0 {
		s.unbalanced += by
	}
	if m.groups != (network.Buckets{}) {
		s.grouped += by
	}
	if m.named {
		s.named += by
	}
	if m.ownVirtual {
		s.ownVirtual += by
	}
	if m.options != (ConsumerOptions{}) {
		s.optioned += by
	}
	if m.network {
		s.networks += by
	}
	for _, id := range m.Origins {
		if id == m.ID {
			continue
		}
		if s.behind[id] += by; s.behind[id] == 0 {
			delete(s.behind, id)
		}
	}
	i := s.pathIndex(m.Path)
	if i < 0 {
		i, s.Paths = len(s.Paths), append(s.Paths, PathCount{Path: m.Path})
	}
	if s.Paths[i].Members += by; s.Paths[i].Members == 0 {
		s.Paths = slices.Delete(s.Paths, i, i+1)
	}
}

func (s *memberSet) pathIndex(path []message.BrokerID) int {
	return slices.IndexFunc(s.Paths, func(p PathCount) bool { return slices.Equal(p.Path, path) })
}

// HasPath reports whether a member has exactly this path.
func (s *memberSet) HasPath(path []message.BrokerID) bool { return s.pathIndex(path) >= 0 }

// Member returns the member with this id, or nil. The pointer is valid until the next change.
func (s *memberSet) Member(id message.ConsumerID) *Member {
	if i, ok := s.positionOf(id); ok {
		return &s.Members[i]
	}
	return nil
}

// Represents reports whether a consumer is a member or is represented by one.
func (s *memberSet) Represents(id message.ConsumerID) bool {
	return s.Member(id) != nil || s.behind[id] > 0
}

// ShortestPath returns the shortest path of any member, the oldest among equals. There must be a
// member.
func (s *memberSet) ShortestPath() []message.BrokerID {
	return slices.MinFunc(s.Paths, func(a, b PathCount) int { return len(a.Path) - len(b.Path) }).Path
}

// Nearest returns a member with the shortest path. There must be a member.
func (s *memberSet) Nearest() *Member {
	path := s.ShortestPath()
	i := slices.IndexFunc(s.Members, func(m Member) bool { return slices.Equal(m.Path, path) })
	return &s.Members[i]
}

// leadingOptions returns the options of the member that the peer serves first. Only members on the
// path that the subscription advertises count. Otherwise, in a ring, conduits would pass the
// options of a consumer around after it has closed.
func (s *memberSet) leadingOptions() (best ConsumerOptions) {
	if s.optioned == 0 {
		return best
	}
	path, found := s.ShortestPath(), false
	for i := range s.Members {
		m := &s.Members[i]
		if !m.Static && slices.Equal(m.Path, path) && (!found || m.options.outranks(best)) {
			best, found = m.options, true
		}
	}
	return best
}

// SelectsExcept reports whether any member selects a message, except some durable subscribers.
func (d *Demand) SelectsExcept(m *message.Message, except func(network.DurableKey) bool) bool {
	matches := func(text string) bool { return d.Selectors.MatchesOne(text, m) }
	return d.Selectors.Matches(m) && slices.ContainsFunc(d.Members, func(x Member) bool {
		return slices.ContainsFunc(x.selectors, matches) &&
			!except(network.DurableKey{ClientID: x.ClientID, Name: x.SubscriptionName})
	})
}

// ClientSelects reports whether a member that passes a test is a client's consumer on the peer
// itself, and selects a message.
func (d *Demand) ClientSelects(m *message.Message, test func(message.ConsumerID) bool) bool {
	matches := func(text string) bool { return d.Selectors.MatchesOne(text, m) }
	return slices.ContainsFunc(d.Members, func(x Member) bool {
		isClientOfPeer := len(x.Path) == 0 && !x.Static && !x.network
		return isClientOfPeer && test(x.ID) && slices.ContainsFunc(x.selectors, matches)
	})
}

// maxDescribed is how many consumers DescribeSelectors names.
const maxDescribed = 3

// DescribeSelectors names the first remote consumers and their selectors, for an explanation.
func (d *Demand) DescribeSelectors() string {
	var texts []string
	for i := range d.Members[:min(len(d.Members), maxDescribed)] {
		m, where := &d.Members[i], "on"
		if len(m.Path) > 0 {
			where = "beyond"
		}
		c, _ := m.Consumer("")
		texts = append(texts, fmt.Sprintf("consumer %s %s the peer selects %.200q", c.ID, where,
			c.Selector))
	}
	if more := len(d.Members) - len(texts); more > 0 {
		texts = append(texts, fmt.Sprintf("%d more have other selectors or the same", more))
	}
	return strings.Join(texts, "; ")
}
