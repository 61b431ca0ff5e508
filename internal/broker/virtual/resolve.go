package virtual

import (
	"slices"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
)

// Target is one destination that receives a message.
type Target struct {
	To       message.Destination
	Original message.Destination  // the value for originalDestination
	By       *policy.VirtualTopic // the rule that feeds To, or nil
	isMirror bool
}

// Resolve applies the rules to a message sent to the given destinations, and returns where it is
// enqueued. No destination appears twice. If rules form a cycle, the message stays at the start of
// the cycle. admit decides for each target of a rule whether it gets the message. The rules of a
// target that it refuses do not apply either.
func (t *Table) Resolve(m *message.Message, sent []Target, admit func(Target) bool) []Target {
	w := walk{Table: t, m: m, admit: admit, visited: map[message.Destination]state{}}
	for _, c := range sent {
		w.visit(c)
	}
	return w.targets
}

// Reach returns every destination in which some message sent to name could be enqueued, which may
// include name itself.
func (t *Table) Reach(name message.Destination) []Target {
	return t.Resolve(nil, []Target{{To: name}}, func(Target) bool { return true })
}

// QueueSelectors returns selectors for the messages that the rules are sure to put into a queue, if
// a peer forwards them to name. One of the selectors must match, and "" matches every message.
func (t *Table) QueueSelectors(name message.Destination) []string {
	return t.queueSelectors(name, nil)
}

// queueSelectors is QueueSelectors for a destination that is reached through those in path.
func (t *Table) queueSelectors(name message.Destination, path []message.Destination) []string {
	if slices.Contains(path, name) {
		return nil
	}
	composites := t.composites(name)
	keepsCopy := func(r *composite) bool { return !r.ForwardOnly && !r.SendWhenNotMatched }
	if name.IsQueue() && (len(composites) == 0 || slices.ContainsFunc(composites, keepsCopy)) {
		return []string{""}
	}
	var forwards []policy.Forward
	for _, r := range composites {
		forwards = append(forwards, r.ForwardTo...)
	}
	for _, r := range t.topics {
		if r.covers(name) && !r.Local && !r.SelectorAware {
			for _, queue := range r.queuesOf(name) {
				forwards = append(forwards, policy.Forward{To: queue})
			}
		}
	}
	var all []string
	for _, f := range forwards {
		for _, further := range t.queueSelectors(f.To, append(path, name)) {
			if f.Selector == "" || further == "" {
				all = append(all, f.Selector+further)
			} else {
				all = append(all, "("+f.Selector+") AND ("+further+")")
			}
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// walk follows one message through the rules.
type walk struct {
	*Table
	m       *message.Message // nil matches every selector
	admit   func(Target) bool
	visited map[message.Destination]state
	targets []Target
}

type state uint8

const (
	unvisited state = iota
	once
	again // reached again; during its own visit, that means a cycle
)

func (w *walk) visit(c Target) {
	if w.visited[c.To] != unvisited {
		w.visited[c.To] = again
		return
	}
	w.visited[c.To] = once
	for _, mirror := range w.Mirrors(c.To) {
		w.offer(Target{To: mirror, Original: c.Original, isMirror: true})
	}
	composites := w.composites(c.To)
	stays := len(composites) == 0
	for _, r := range composites {
		stays = w.forward(r, c.To) || stays
	}
	// A wildcard in a mirror's name is part of the mirrored queue's name, and stands for no topics.
	mayFeed := !c.isMirror || !c.To.IsPattern()
	for _, r := range w.topics {
		if mayFeed && r.covers(c.To) {
			w.feed(r, c)
			stays = true
		}
	}
	if stays || w.visited[c.To] == again {
		w.targets = append(w.targets, c)
	}
}

// offer visits the target of a rule if it is admitted.
func (w *walk) offer(c Target) {
	if w.visited[c.To] != unvisited || w.admit(c) {
		w.visit(c)
	}
}

// forward visits the targets of a composite, and reports whether the message also stays at from.
func (w *walk) forward(r *composite, from message.Destination) bool {
	taken := false
	for i, f := range r.ForwardTo {
		if w.m == nil || r.selectors[i].Matches(message.View{Message: w.m}) {
			w.offer(Target{To: f.To, Original: from})
			taken = true
		}
	}
	if r.SendWhenNotMatched {
		return !taken || w.m == nil
	}
	return !r.ForwardOnly
}

// feed visits the queues of a virtual topic.
func (w *walk) feed(r *topicRule, from Target) {
	if r.Local && w.m != nil && len(w.m.BrokerPath) > 0 {
		return
	}
	original := from.Original
	if r.SetOriginalDestination {
		original = from.To
	}
	queuesOf := r.queuesOf
	if from.To.IsPattern() && w.mayExpandWildcards() {
		queuesOf = r.queuesMatching
	}
	for _, queue := range queuesOf(from.To) {
		w.offer(Target{To: queue, Original: original, By: &r.VirtualTopic})
	}
}

// mayExpandWildcards reports whether a wildcard in a topic's name stands for all matching topics.
// It does for a client's message, whose sender this broker has required to have the permission for
// all those topics. Nothing says that of a peer's message, or of a dead letter, whose topic may be
// named after the queue that it was sent to.
func (w *walk) mayExpandWildcards() bool {
	return w.m == nil || (len(w.m.BrokerPath) == 0 && w.m.Origin() == nil)
}

// Sources returns the virtual destinations from which a peer's messages can reach name, through one
// rule or a chain of them. name may be a pattern or a composite, and the results may be patterns.
func (t *Table) Sources(name message.Destination) []message.Destination {
	found := slices.Clone(name.Split())
	own := len(found)
	note := func(sources ...message.Destination) {
		for _, s := range sources {
			if !s.IsAdvisory() && !slices.Contains(found, s) {
				found = append(found, s)
			}
		}
	}
	for i := 0; i < len(found); i++ {
		for _, c := range t.all {
			if c.leadsTo(found[i]) {
				note(c.Name.Split()...)
			}
		}
		for _, r := range t.topics {
			if s, ok := r.source(found[i]); ok && !r.Local {
				note(s)
			}
		}
	}
	return found[own:]
}

func (c *composite) leadsTo(name message.Destination) bool {
	return slices.ContainsFunc(c.ForwardTo, func(f policy.Forward) bool {
		return policy.Matches(name, f.To)
	})
}
