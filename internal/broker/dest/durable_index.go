package dest

import (
	"iter"
	"slices"

	"hopwire/internal/broker/journal"
	"hopwire/internal/broker/lists"
	"hopwire/internal/broker/nameindex"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// Binding links a durable subscription to one of its topics.
type Binding struct {
	Sub   *Durable
	Topic *Destination
	log   *journal.LogRef

	number  uint64
	counted int64 // the part of the topic's selectorIndexes.lookups that Sub has accounted for
}

// Number implements lists.Numbered. It is higher for a later link.
func (h *Binding) Number() uint64 { return h.number }

// durables indexes the durable subscriptions, so that a new topic need not examine all of them. Its
// lists are in creation order.
type durables struct {
	list          []*Durable
	ofBridges     []*Durable
	bridgesByName nameindex.Index[*Durable] // ofBridges
	byKey         map[network.DurableKey]*Durable
	byTopic       map[message.Destination][]*Durable
	byPattern     nameindex.Index[*Durable]
	links         uint64 // the latest Binding.number
	logged        int64  // the latest sequence in any topic log
	earlierRuns   uint64 // the highest sequence that an earlier run can have put in a topic log
	restored      bool   // the store had a client's subscription when the broker started
	owned         bool   // the broker has an authorizer, so subscriptions get owners
	postponed     uint64 // the calls of History.Postponed
	// hasAllReturned means that the postponed messages have returned early, for a hand-over.
	hasAllReturned bool
}

func newDurables() durables {
	return durables{byKey: map[network.DurableKey]*Durable{},
		byTopic: map[message.Destination][]*Durable{}}
}

func (x *durables) add(s *Durable) {
	x.byKey[s.Key] = s
	x.list = append(x.list, s)
	if s.Key.IsProxy() {
		x.ofBridges = append(x.ofBridges, s)
		for _, name := range s.members {
			nameindex.Add(&x.bridgesByName, name, s)
		}
	}
	for name := range s.topicNames() {
		x.byTopic[name] = append(x.byTopic[name], s)
	}
}

func (x *durables) remove(s *Durable) {
	delete(x.byKey, s.Key)
	lists.Delete(&x.list, s)
	if lists.Delete(&x.ofBridges, s) {
		for _, name := range s.members {
			nameindex.Remove(&x.bridgesByName, name, s)
		}
	}
	for name := range s.topicNames() {
		list := x.byTopic[name]
		lists.Delete(&list, s)
		if len(list) > 0 {
			x.byTopic[name] = list
		} else {
			delete(x.byTopic, name)
		}
	}
	for _, pattern := range s.scope {
		nameindex.Remove(&x.byPattern, pattern, s)
	}
}

// join links a new topic to the subscriptions that match it.
func (x *durables) join(topic *Destination) {
	for _, s := range x.byTopic[topic.Name] {
		s.join(topic)
	}
	for _, s := range nameindex.Overlapping(&x.byPattern, topic.Name) {
		if s.matchesOnlyByPattern(topic.Name) {
			s.join(topic)
		}
	}
}

// joinNamedTopics links a new subscription to the topics that it names.
func (s *Durable) joinNamedTopics() {
	r := s.Dest.r
	for name := range s.topicNames() {
		if d := r.Find(name); d != nil {
			s.join(d)
		}
	}
}

// topicNames iterates over the distinct members that are not wildcards.
func (s *Durable) topicNames() iter.Seq[message.Destination] {
	return func(yield func(message.Destination) bool) {
		for i, m := range s.members {
			if !m.IsPattern() && !slices.Contains(s.members[:i], m) && !yield(m) {
				return
			}
		}
	}
}

// matchesOnlyByPattern reports whether a wildcard matches a topic that is not among topicNames.
func (s *Durable) matchesOnlyByPattern(topic message.Destination) bool {
	if !slices.ContainsFunc(s.patterns, func(p message.Destination) bool {
		return s.Dest.r.WildcardMatches(p, topic)
	}) {
		return false
	}
	return len(s.patterns) == len(s.members) || topic.IsPattern() ||
		!slices.Contains(s.members, topic)
}

func (s *Durable) join(topic *Destination) *Binding {
	x := &topic.r.durables
	x.links++
	h := &Binding{Sub: s, Topic: topic, log: journal.Link(&s.Dest.State, &topic.State),
		number: x.links}
	s.bindings = append(s.bindings, h)
	topic.Bindings = append(topic.Bindings, h)
	if s.Key.IsProxy() {
		topic.PeerBindings = append(topic.PeerBindings, h)
	}
	if s.IsShared() {
		topic.Shared = append(topic.Shared, h)
	}
	topic.bySelector.addBinding(h)
	return h
}

// unbind ends the link to a topic that is being removed.
func (h *Binding) unbind() {
	h.log.Unlink()
	h.leaveTopic()
	lists.Delete(&h.Sub.bindings, h)
}

func (h *Binding) leaveTopic() {
	lists.Delete(&h.Topic.Bindings, h)
	lists.Delete(&h.Topic.PeerBindings, h)
	lists.Delete(&h.Topic.Shared, h)
	h.Topic.bySelector.removeBinding(h)
}

// BindingOf returns the subscription's link to a topic, or nil if it does not cover the topic.
// It makes a link that is missing because the topic is out of scope. topic may be nil.
func (s *Durable) BindingOf(topic *Destination) *Binding {
	if topic == nil || topic.Name.Kind != message.Topic {
		return nil
	}
	shorter := s.bindings
	if len(topic.Bindings) < len(shorter) {
		shorter = topic.Bindings
	}
	for _, h := range shorter {
		if h.Sub == s && h.Topic == topic {
			return h
		}
	}
	if s.Dest.Gone || topic.Gone || !s.matchesOnlyByPattern(topic.Name) {
		return nil
	}
	return s.join(topic)
}
