package virtual

import (
	"cmp"
	"slices"
	"strings"

	"hopwire/internal/broker/nameindex"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
)

// topicRule is a virtual topic rule with its consumer queues.
type topicRule struct {
	policy.VirtualTopic
	before, after []string                         // the elements of Prefix and Postfix
	queues        map[string][]message.Destination // by topicOf, in order of creation
	changes       uint64                           // counts changes of queues
	// The queues whose names are patterns are not in queues.
	wild       nameindex.Index[wildQueue]
	wildByName map[message.Destination]wildQueue
}

// wildQueue is a queue whose name is a pattern.
type wildQueue struct {
	name   message.Destination
	number uint64
}

// Number implements lists.Numbered.
func (q wildQueue) Number() uint64 { return q.number }

// anyTopic is the result of topicOf for a queue whose name is a pattern.
const anyTopic = ""

func newTopicRule(r policy.VirtualTopic) *topicRule {
	return &topicRule{VirtualTopic: r, queues: map[string][]message.Destination{},
		wildByName: map[message.Destination]wildQueue{},
		before:     strings.Split(r.Prefix, "."), after: strings.Split(r.Postfix, ".")}
}

func topic(name string) message.Destination {
	return message.Destination{Kind: message.Topic, Name: name}
}

// covers reports whether the rule makes a topic virtual. As in ActiveMQ, a topic with a wildcard in
// its name is virtual if it matches any of the rule's topics.
func (r *topicRule) covers(name message.Destination) bool {
	if name.IsPattern() {
		return policy.Overlap(topic(r.Name), name)
	}
	return policy.Matches(topic(r.Name), name)
}

// queuePattern returns the pattern that matches the consumer queues of a topic.
func (r *topicRule) queuePattern(topic string) message.Destination {
	return message.Destination{Kind: message.Queue, Name: r.Prefix + topic + r.Postfix}
}

// QueueFor returns the queue in which a rule collects the messages of a topic for a service.
func QueueFor(r *policy.VirtualTopic, service, topic string) message.Destination {
	prefix := strings.ReplaceAll(r.Prefix, "*", service)
	return message.Destination{Kind: message.Queue,
		Name: prefix + topic + strings.ReplaceAll(r.Postfix, "*", service)}
}

// topicOf returns the name of the topic that feeds a queue.
func (r *topicRule) topicOf(queue message.Destination) (name string, ok bool) {
	from, ok := r.source(queue)
	if queue.IsPattern() {
		return anyTopic, ok
	}
	return from.Name, ok
}

// source returns the topic that feeds a queue. For a pattern the result may be a pattern.
func (r *topicRule) source(queue message.Destination) (from message.Destination, ok bool) {
	if queue.Kind != message.Queue {
		return from, false
	}
	rest, ok := r.cutPrefix(queue.Name)
	if !ok {
		return from, false
	}
	name, ok := r.cutPostfix(rest)
	if !queue.IsPattern() {
		return topic(name), ok && name != anyTopic && r.covers(topic(name))
	}
	if !ok && strings.HasSuffix(rest, ">") { // ">" also covers the postfix
		name, ok = rest, true
	}
	from, narrowed := policy.Intersect(topic(r.Name), topic(name))
	if !narrowed {
		from = topic(name)
	}
	return from, ok && policy.Overlap(topic(r.Name), topic(name))
}

func (r *topicRule) cutPrefix(name string) (string, bool) {
	last := len(r.before) - 1
	for _, want := range r.before[:last] {
		element, rest, ok := strings.Cut(name, ".")
		if !ok || want != "*" && want != element {
			return "", false
		}
		name = rest
	}
	return strings.CutPrefix(name, r.before[last])
}

func (r *topicRule) cutPostfix(name string) (string, bool) {
	for _, want := range slices.Backward(r.after[1:]) {
		dot := strings.LastIndexByte(name, '.')
		if dot < 0 || want != "*" && want != name[dot+1:] {
			return "", false
		}
		name = name[:dot]
	}
	return strings.CutSuffix(name, r.after[0])
}

func (r *topicRule) add(queue message.Destination) {
	of, ok := r.topicOf(queue)
	if !ok {
		return
	}
	r.changes++
	if of == anyTopic {
		r.wildByName[queue] = wildQueue{queue, r.changes}
		nameindex.Add(&r.wild, queue, r.wildByName[queue])
		return
	}
	r.queues[of] = append(r.queues[of], queue)
}

func (r *topicRule) remove(queue message.Destination) {
	of, ok := r.topicOf(queue)
	if !ok {
		return
	}
	r.changes++
	if of == anyTopic {
		nameindex.Remove(&r.wild, queue, r.wildByName[queue])
		delete(r.wildByName, queue)
		return
	}
	r.queues[of] = slices.DeleteFunc(r.queues[of], func(q message.Destination) bool {
		return q == queue
	})
	if len(r.queues[of]) == 0 {
		delete(r.queues, of)
	}
}

// queuesOf returns the consumer queues of a topic. For a topic with a wildcard in its name, those
// are the queues whose own wildcard matches that name as it is written.
func (r *topicRule) queuesOf(name message.Destination) []message.Destination {
	if name.IsPattern() {
		return r.wildQueues(func(from message.Destination) bool { return policy.Matches(from, name) })
	}
	all := slices.Clip(r.queues[name.Name])
	if len(r.wildByName) > 0 {
		pattern := r.queuePattern(name.Name)
		for _, q := range nameindex.Overlapping(&r.wild, pattern) {
			if policy.Overlap(q.name, pattern) {
				all = append(all, q.name)
			}
		}
	}
	return all
}

// queuesMatching returns the consumer queues of all topics that a pattern matches.
func (r *topicRule) queuesMatching(pattern message.Destination) (all []message.Destination) {
	var topics []string
	for name := range r.queues {
		if policy.Matches(pattern, topic(name)) {
			topics = append(topics, name)
		}
	}
	slices.Sort(topics)
	for _, name := range topics {
		all = append(all, r.queues[name]...)
	}
	overlaps := func(from message.Destination) bool { return policy.Overlap(from, pattern) }
	return append(all, r.wildQueues(overlaps)...)
}

// wildQueues returns, in order of creation, the queues whose names are patterns and whose source
// passes a test.
func (r *topicRule) wildQueues(passes func(from message.Destination) bool) []message.Destination {
	var all []message.Destination
	for name := range r.wildByName {
		if from, _ := r.source(name); passes(from) {
			all = append(all, name)
		}
	}
	slices.SortFunc(all, func(a, b message.Destination) int {
		return cmp.Compare(r.wildByName[a].number, r.wildByName[b].number)
	})
	return all
}
