// Package selectorset holds the selectors of the remote consumers behind one demand subscription.
// Each distinct selector is stored once, with the locations of the consumers that use it.
package selectorset

import (
	"slices"

	"hopwire/internal/domain/message"
)

// Selector is a parsed JMS selector.
type Selector interface {
	Matches(m *message.CachedView) bool
	Identifiers() []string
	Lookup() message.Lookup
}

// changedByPeer lists the headers that a peer may change in a message.
var changedByPeer = []string{"JMSRedelivered", "JMSXDeliveryCount", "JMSXUserID",
	"JMSXGroupFirstForConsumer", "JMSActiveMQBrokerInTime", "JMSActiveMQBrokerOutTime",
	"JMSActiveMQBrokerPath"}

// Portable reports whether a selector gives the same result here as on the peer.
func Portable(s Selector) bool {
	return !slices.ContainsFunc(s.Identifiers(), func(id string) bool {
		return slices.Contains(changedByPeer, id)
	})
}

// entry is one selector, shared by all members that use it.
type entry struct {
	text     string
	place    int                  // index in Set.list
	selector Selector             // nil matches every message
	here     int                  // number of members on the peer itself
	paths    [][]message.BrokerID // paths of the members on brokers beyond the peer
}

func (c *entry) matches(m *message.CachedView) bool {
	return c.selector == nil || c.selector.Matches(m)
}

// has reports whether a member with this selector has the given path or is on the peer itself.
func (c *entry) has(path []message.BrokerID) bool {
	return c.here > 0 || slices.ContainsFunc(c.paths, func(p []message.BrokerID) bool {
		return slices.Equal(p, path)
	})
}

// reachable reports whether the message can reach a member. A member beyond the peer is unreachable
// if the message has visited a broker on its path, because that broker would refuse it.
func (c *entry) reachable(m *message.Message) bool {
	return c.here > 0 || slices.ContainsFunc(c.paths, func(path []message.BrokerID) bool {
		return !slices.ContainsFunc(path, func(b message.BrokerID) bool {
			return message.Visited(m.BrokerPath, b)
		})
	})
}

// Set holds the selectors of a demand's members. The empty text stands for a member without a
// selector. The zero value is an empty set.
type Set struct {
	list []*entry
	by   map[string]*entry

	lookup    message.Lookup
	hasLookup bool // lookup is that of the present list

	view *message.CachedView // of the message that is being tested; nil until a member has a selector
}

// anyMatch reports whether accept returns true for an entry whose selector matches the message.
// All selectors share one view, so each field is looked up once.
func (s *Set) anyMatch(list []*entry, m *message.Message, accept func(*entry) bool) bool {
	if s.view != nil {
		s.view.Reset(message.View{Message: m})
		defer s.view.Reset(message.View{})
	}
	return slices.ContainsFunc(list, func(c *entry) bool { return c.matches(s.view) && accept(c) })
}

func anyEntry(*entry) bool { return true }

// Len is the number of different selectors.
func (s *Set) Len() int { return len(s.list) }

// Has reports whether a member uses the selector, which then need not be parsed again.
func (s *Set) Has(text string) bool { return s.by[text] != nil }

// Add adds a member's selector; path lists the brokers between the member and the peer. It reports
// whether more messages may match now.
func (s *Set) Add(text string, parsed Selector, path []message.BrokerID) (wider bool) {
	c := s.by[text]
	if c == nil {
		c = &entry{text: text, selector: parsed, place: len(s.list)}
		if s.by == nil {
			s.by = map[string]*entry{}
		}
		if parsed != nil && s.view == nil {
			s.view = &message.CachedView{}
		}
		s.by[text] = c
		s.list = append(s.list, c)
		s.hasLookup = false
	}
	all := s.by[""]
	wider = !c.has(path) && (all == nil || !all.has(path))
	if len(path) == 0 {
		c.here++
	} else {
		c.paths = append(c.paths, path)
	}
	return wider
}

// Remove removes a selector that was added with this path.
func (s *Set) Remove(text string, path []message.BrokerID) {
	c := s.by[text]
	if len(path) == 0 {
		c.here--
	} else {
		i := slices.IndexFunc(c.paths, func(p []message.BrokerID) bool {
			return slices.Equal(p, path)
		})
		c.paths = slices.Delete(c.paths, i, i+1)
	}
	if c.here == 0 && len(c.paths) == 0 {
		delete(s.by, text)
		last := len(s.list) - 1
		s.list[last].place = c.place
		s.list[c.place] = s.list[last]
		s.list = slices.Delete(s.list, last, last+1)
		s.hasLookup = false
	}
}

// Matches reports whether any member's selector matches the message.
func (s *Set) Matches(m *message.Message) bool {
	return s.anyMatch(s.list, m, anyEntry)
}

// MatchesOne reports whether one selector of the set, given by its text, matches the message.
func (s *Set) MatchesOne(text string, m *message.Message) bool {
	return s.anyMatch([]*entry{s.by[text]}, m, anyEntry)
}

// Lookup returns the alternatives of all selectors, or nil if one selector has none.
func (s *Set) Lookup() message.Lookup {
	if s.hasLookup {
		return s.lookup
	}
	s.hasLookup = true
	s.lookup = nil
	for _, c := range s.list {
		if c.selector == nil || c.selector.Lookup() == nil {
			s.lookup = nil
			break
		}
		s.lookup = append(s.lookup, c.selector.Lookup()...)
	}
	return s.lookup
}

// Refuse returns why no member takes the message, or "" if one does. Unreachable members do not
// count unless back is set, which means that the message may be replayed or would be discarded if
// refused. Such a member can always be reached another way: over the path that brought the message
// here.
func (s *Set) Refuse(m *message.Message, back bool) message.Reason {
	why := message.SelectorNoMatch
	takes := func(c *entry) bool {
		why = message.ReplayOff
		return back || c.reachable(m)
	}
	if s.anyMatch(s.list, m, takes) {
		return ""
	}
	return why
}

// Texts returns the selectors, or nil if a member has no selector.
func (s *Set) Texts() []string {
	if s.by[""] != nil {
		return nil
	}
	texts := make([]string, 0, len(s.list))
	for _, c := range s.list {
		texts = append(texts, c.text)
	}
	return texts
}
