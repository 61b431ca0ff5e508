// Package virtual works out where the copies of a message go by virtual topics, composite
// destinations and mirrored queues. It knows names alone: the broker tells it which queues there
// are, and makes the copies.
package virtual

import (
	"slices"
	"strings"

	"hopwire/internal/message"
	"hopwire/internal/policy"
	"hopwire/internal/selector"
)

// Table is the rules of one broker, and the queues that its virtual topics feed.
type Table struct {
	topics   []*topicRule
	all      []*composite
	named    map[message.Destination][]*composite
	patterns []*composite
	mirrors  []policy.Mirror

	advisories policy.List // the names of composites that are advisory topics
}

type composite struct {
	policy.Composite
	selectors []*selector.Selector // one for each of ForwardTo
}

// New makes a table that knows no queue. The selectors of the rules must be valid.
func New(rules policy.Virtual) *Table {
	t := &Table{named: map[message.Destination][]*composite{}, mirrors: rules.Mirrors}
	for _, r := range rules.Topics {
		t.topics = append(t.topics, newTopicRule(r))
	}
	for _, r := range rules.Composites {
		c := &composite{Composite: r}
		for _, f := range r.ForwardTo {
			s, err := selector.Parse(f.Selector)
			if err != nil {
				panic("virtual: " + err.Error())
			}
			c.selectors = append(c.selectors, s)
		}
		t.all = append(t.all, c)
		if r.Name.IsAdvisory() {
			t.advisories = append(t.advisories, r.Name)
		}
		if r.Name.IsPattern() || r.Name.IsComposite() {
			t.patterns = append(t.patterns, c)
		} else {
			t.named[r.Name] = append(t.named[r.Name], c)
		}
	}
	return t
}

// Add notes a destination that was made.
func (t *Table) Add(name message.Destination) {
	for _, r := range t.topics {
		r.add(name)
	}
}

// Remove notes a destination that is gone.
func (t *Table) Remove(name message.Destination) {
	for _, r := range t.topics {
		r.remove(name)
	}
}

// Version is above 0, and changes whenever what Reach gives may.
func (t *Table) Version() uint64 {
	n := uint64(1)
	for _, r := range t.topics {
		n += r.changes
	}
	return n
}

// Forwards reports whether a rule is about what is sent to a name.
func (t *Table) Forwards(name message.Destination) bool {
	return len(t.composites(name))+len(t.Mirrors(name)) > 0 ||
		slices.ContainsFunc(t.topics, func(r *topicRule) bool { return r.covers(name) })
}

// ForwardsAdvisories reports whether a composite topic names advisory topics.
func (t *Table) ForwardsAdvisories() bool { return len(t.advisories) > 0 }

// ForwardsAdvisory reports whether one names this one.
func (t *Table) ForwardsAdvisory(name message.Destination) bool {
	return t.advisories.Matches(name)
}

// Feeder gives the first rule by which a queue of that name gets copies, nil for none. The name may
// be a pattern, as Consumer.A.VirtualTopic.> is: that is one queue for many topics.
func (t *Table) Feeder(queue message.Destination) *policy.VirtualTopic {
	for _, r := range t.topics {
		if _, ok := r.topicOf(queue); ok {
			return &r.VirtualTopic
		}
	}
	return nil
}

// defaultPrefix is the rule of a peer that has a virtual topic with ActiveMQ's default prefix.
var defaultPrefix = newTopicRule(policy.VirtualTopic{Prefix: "Consumer.*."})

// LacksTopicName reports whether a queue's name is only the prefix and postfix of a virtual topic,
// by one of this broker's rules or by the default prefix, as "Consumer.A." is.
func (t *Table) LacksTopicName(queue message.Destination) bool {
	lacks := func(r *topicRule) bool {
		rest, ok := r.cutPrefix(queue.Name)
		name, fits := r.cutPostfix(rest)
		return ok && fits && name == ""
	}
	return queue.Kind == message.Queue &&
		(lacks(defaultPrefix) || slices.ContainsFunc(t.topics, lacks))
}

// Mirrors gives the topics that mirror a destination.
func (t *Table) Mirrors(name message.Destination) (topics []message.Destination) {
	for _, m := range t.mirrors {
		if name.IsQueue() && (m.Temps || !name.IsTemp()) {
			topics = append(topics, topic(m.Prefix+name.Name+m.Postfix))
		}
	}
	return topics
}

// MayMirrorTo reports whether a name, which may be a pattern, can be that of a mirror.
func (t *Table) MayMirrorTo(name message.Destination) bool {
	return name.IsTopic() && slices.ContainsFunc(t.mirrors, func(m policy.Mirror) bool {
		return name.IsPattern() || strings.Contains(name.Name, m.Prefix)
	})
}

func (t *Table) composites(name message.Destination) []*composite {
	all := slices.Clip(t.named[name])
	for _, c := range t.patterns {
		if policy.Matches(c.Name, name) {
			all = append(all, c)
		}
	}
	return all
}
