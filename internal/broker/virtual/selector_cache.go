package virtual

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
	"hopwire/internal/domain/selector"
)

// Cache implements virtualSelectorCacheBrokerPlugin. It remembers the selectors of past consumers
// by queue name. A nil selector matches every message.
type Cache map[string][]*selector.Selector

// maxCachedBytes limits the selector text of one queue. Above it the queue accepts every message.
const maxCachedBytes = 64 << 10

// Note records the selector of a new consumer and reports whether the cache changed.
func (c Cache) Note(rule *policy.SelectorCache, queue, text string) bool {
	have, bytes := c[queue], len(text)
	for _, s := range have {
		if s.Text() == text || s == nil && !rule.Single {
			return false
		}
		bytes += len(s.Text())
	}
	s, _ := selector.Parse(text) // a peer's selector that does not parse here matches everything
	switch {
	case rule.IgnoreWildcards && s.HasWildcards():
		return false
	case rule.Single:
		have = slices.DeleteFunc(have, func(old *selector.Selector) bool {
			return (old == nil) == (s == nil)
		})
	case s == nil || bytes > maxCachedBytes:
		have, s = nil, nil
	}
	c[queue] = append(have, s)
	return true
}

// PlainLeft records that a consumer without a selector has closed, and reports whether the cache
// changed. With singleSelectorPerDestination, the cached selector then applies again.
func (c Cache) PlainLeft(rule *policy.SelectorCache, queue string) bool {
	at := slices.Index(c[queue], nil)
	if !rule.Single || at < 0 || len(c[queue]) == 1 {
		return false
	}
	c[queue] = slices.Delete(c[queue], at, at+1)
	return true
}

// Takes reports whether any cached selector of a queue matches the message.
func (c Cache) Takes(queue string, m *message.Message) bool {
	return slices.ContainsFunc(c[queue], func(s *selector.Selector) bool {
		return s.Matches(message.View{Message: m})
	})
}

// Encode returns the stored form: one line per selector, with the quoted queue name and text.
func (c Cache) Encode() (text []byte) {
	for _, queue := range slices.Sorted(maps.Keys(c)) {
		for _, s := range c[queue] {
			text = fmt.Appendf(text, "%q %q\n", queue, s.Text())
		}
	}
	return text
}

// DecodeCache parses the result of Encode. Its error has the kind message.Corrupt.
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
