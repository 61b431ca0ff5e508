package virtual

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"hopwire/internal/message"
	"hopwire/internal/policy"
	"hopwire/internal/selector"
)

// Cache is the selectors that the consumers of queues have had, by the queues' names. A nil
// selector takes everything.
type Cache map[string][]*selector.Selector

// cachedBytes bounds the selectors of one queue. Beyond it the queue takes everything.
const cachedBytes = 64 << 10

// Note takes the selector of a consumer that came, and reports whether that changes anything.
func (c Cache) Note(rule *policy.SelectorCache, queue, text string) bool {
	have, bytes := c[queue], len(text)
	for _, s := range have {
		if s.Text() == text || s == nil && !rule.Single {
			return false
		}
		bytes += len(s.Text())
	}
	s, _ := selector.Parse(text) // a peer's that cannot be judged here takes everything
	switch {
	case rule.IgnoreWildcards && s.HasWildcards():
		return false
	case rule.Single:
		have = slices.DeleteFunc(have, func(old *selector.Selector) bool {
			return (old == nil) == (s == nil)
		})
	case s == nil || bytes > cachedBytes:
		have, s = nil, nil
	}
	c[queue] = append(have, s)
	return true
}

// PlainLeft notes that a consumer without a selector has gone, and reports whether that changes
// anything: a single selector holds alone again.
func (c Cache) PlainLeft(rule *policy.SelectorCache, queue string) bool {
	at := slices.Index(c[queue], nil)
	if !rule.Single || at < 0 || len(c[queue]) == 1 {
		return false
	}
	c[queue] = slices.Delete(c[queue], at, at+1)
	return true
}

// Takes reports whether a selector of a queue takes a message.
func (c Cache) Takes(queue string, m *message.Message) bool {
	return slices.ContainsFunc(c[queue], func(s *selector.Selector) bool {
		return s.Matches(message.View{Message: m})
	})
}

// Encode gives a line for each selector: its queue and its text, both quoted.
func (c Cache) Encode() (text []byte) {
	for _, queue := range slices.Sorted(maps.Keys(c)) {
		for _, s := range c[queue] {
			text = fmt.Appendf(text, "%q %q\n", queue, s.Text())
		}
	}
	return text
}

// DecodeCache reads what Encode gave. Its error is of kind message.Corrupt.
func DecodeCache(text []byte) (Cache, error) {
	c := Cache{}
	for line := range strings.Lines(string(text)) {
		var queue, source string
		if _, err := fmt.Sscanf(line, "%q %q\n", &queue, &source); err != nil {
			return nil, message.Errorf(message.Corrupt, "the selector cache has the invalid line %.80q",
				line)
		}
		s, _ := selector.Parse(source) // as in Note
		c[queue] = append(c[queue], s)
	}
	return c, nil
}
