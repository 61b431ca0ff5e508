package virtual

import (
	"hopwire/internal/message"
	"hopwire/internal/policy"
)

// Copy is one place where a message stays.
type Copy struct {
	To       message.Destination
	Original message.Destination  // what its originalDestination is
	By       *policy.VirtualTopic // that feeds To; nil if it comes there otherwise
}

// Resolve gives the copies of a message that is sent to some places. Each destination gets one at
// most, however many ways lead there, and where rules go round in a circle the message stays at its
// beginning. admit is asked for each queue of a virtual topic.
func (t *Table) Resolve(m *message.Message, sent []Copy, admit func(Copy) bool) []Copy {
	w := walk{Table: t, m: m, admit: admit, met: map[message.Destination]state{}}
	for _, c := range sent {
		w.visit(c)
	}
	return w.copies
}

// Reach gives the copies that any message to a name could have, and the name itself if one could
// stay there.
func (t *Table) Reach(name message.Destination) []Copy {
	return t.Resolve(nil, []Copy{{To: name}}, func(Copy) bool { return true })
}

// walk follows one message through the rules.
type walk struct {
	*Table
	m      *message.Message // nil: it goes all ways
	admit  func(Copy) bool
	met    map[message.Destination]state
	copies []Copy
}

type state uint8

const (
	unmet state = iota
	once
	again // it matters if that is while its own targets are visited
)

func (w *walk) visit(c Copy) {
	if w.met[c.To] != unmet {
		w.met[c.To] = again
		return
	}
	w.met[c.To] = once
	for _, mirror := range w.Mirrors(c.To) {
		w.visit(Copy{To: mirror, Original: c.Original})
	}
	composites := w.composites(c.To)
	stays := len(composites) == 0
	for _, r := range composites {
		stays = w.forward(r, c.To) || stays
	}
	for _, r := range w.topics {
		if r.covers(c.To) {
			w.feed(r, c)
			stays = true
		}
	}
	if stays || w.met[c.To] == again {
		w.copies = append(w.copies, c)
	}
}

// forward visits the targets of a composite, and reports whether it keeps a copy.
func (w *walk) forward(r *composite, from message.Destination) bool {
	taken := false
	for i, f := range r.ForwardTo {
		if w.m == nil || r.selectors[i].Matches(message.View{Message: w.m}) {
			w.visit(Copy{To: f.To, Original: from})
			taken = true
		}
	}
	if r.SendWhenNotMatched {
		return !taken || w.m == nil
	}
	return !r.ForwardOnly
}

// feed visits the queues of a virtual topic.
func (w *walk) feed(r *topicRule, from Copy) {
	if r.Local && w.m != nil && len(w.m.BrokerPath) > 0 {
		return
	}
	original := from.Original
	if r.SetOriginalDestination {
		original = from.To
	}
	for _, queue := range r.fed(from.To.Name) {
		if c := (Copy{To: queue, Original: original, By: &r.VirtualTopic}); w.admit(c) {
			w.visit(c)
		}
	}
}
