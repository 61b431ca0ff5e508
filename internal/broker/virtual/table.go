// Package virtual resolves virtual topics, composite destinations and mirrored queues: given a
// message, it computes the destinations that receive it. It deals only in names. The broker reports
// destinations to the Table as they are created and removed, calls Resolve for a send, and enqueues
// the results itself.
package virtual

import (
	"slices"
	"strings"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
	"hopwire/internal/domain/selector"
)

// Table holds the virtual destination rules of one broker, and the consumer queues of its virtual
// topics.
type Table struct {
	topics   []*topicRule
	all      []*composite
	named    map[message.Destination][]*composite
	patterns []*composite
	mirrors  []policy.Mirror

	advisories policy.List // composites whose source is an advisory topic
}

type composite struct {
	policy.Composite
	selectors []*selector.Selector // one for each of ForwardTo
}

// New returns a table without queues. It panics if a rule has an invalid selector.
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

// Add registers a new destination.
func (t *Table) Add(name message.Destination) {
	for _, r := range t.topics {
		r.add(name)
	}
}

// QueuePatterns returns patterns that match at least the consumer queues of all virtual topics.
func (t *Table) QueuePatterns() (patterns []string) {
	for _, r := range t.topics {
		patterns = append(patterns, r.Prefix[:strings.LastIndexByte(r.Prefix, '.')+1]+">")
	}
	return patterns
}

// Topics returns the names and patterns of the virtual topics and composite topics.
func (t *Table) Topics() (all []message.Destination) {
	for _, r := range t.topics {
		all = append(all, topic(r.Name))
	}
	for _, c := range t.all {
		if c.Name.Kind == message.Topic && !c.Name.IsAdvisory() {
			all = append(all, c.Name.Split()...)
		}
	}
	return all
}

// Remove unregisters a destination.
func (t *Table) Remove(name message.Destination) {
	for _, r := range t.topics {
		r.remove(name)
	}
}

// Version returns a positive number that changes whenever the result of Reach may change.
func (t *Table) Version() uint64 {
	n := uint64(1)
	for _, r := range t.topics {
		n += r.changes
	}
	return n
}

// Forwards reports whether any rule applies to messages sent to name.
func (t *Table) Forwards(name message.Destination) bool {
	return len(t.composites(name))+len(t.Mirrors(name)) > 0 || t.IsVirtualTopic(name)
}

// IsVirtualTopic reports whether a rule copies the messages of a topic to consumer queues.
func (t *Table) IsVirtualTopic(name message.Destination) bool { return t.TopicRuleOf(name) != nil }

// TopicRuleOf returns the first rule that makes a topic virtual, or nil.
func (t *Table) TopicRuleOf(name message.Destination) *policy.VirtualTopic {
	for _, r := range t.topics {
		if r.covers(name) {
			return &r.VirtualTopic
		}
	}
	return nil
}

// ForwardsAdvisories reports whether any composite forwards an advisory topic.
func (t *Table) ForwardsAdvisories() bool { return len(t.advisories) > 0 }

// ForwardsAdvisory reports whether a composite forwards this advisory topic.
func (t *Table) ForwardsAdvisory(name message.Destination) bool {
	return t.advisories.Matches(name)
}

// Feeder returns the first virtual topic rule that feeds the queue, or nil. The queue's name may be
// a pattern, such as Consumer.A.VirtualTopic.>, which is one queue for many topics.
func (t *Table) Feeder(queue message.Destination) *policy.VirtualTopic {
	for _, r := range t.topics {
		if _, ok := r.topicOf(queue); ok {
			return &r.VirtualTopic
		}
	}
	return nil
}

// RulesOf returns the rules that apply to the messages of a destination, and the virtual topics
// that feed it. source is the topic that feeds it, or zero.
func (t *Table) RulesOf(name message.Destination) (rules policy.Virtual,
	source message.Destination) {
	for _, r := range t.topics {
		from, feeds := r.source(name)
		if feeds {
			source = from
		}
		if feeds || r.covers(name) {
			rules.Topics = append(rules.Topics, r.VirtualTopic)
		}
	}
	for _, c := range t.composites(name) {
		rules.Composites = append(rules.Composites, c.Composite)
	}
	if len(t.Mirrors(name)) > 0 {
		rules.Mirrors = t.mirrors
	}
	return rules, source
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

// Mirrors returns the topics that mirror a queue.
func (t *Table) Mirrors(name message.Destination) (topics []message.Destination) {
	for _, m := range t.mirrors {
		if name.IsQueue() && (m.Temps || !name.IsTemp()) {
			topics = append(topics, topic(m.Prefix+name.Name+m.Postfix))
		}
	}
	return topics
}

// MayMirrorTo reports whether a name or pattern could denote a mirror topic.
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
