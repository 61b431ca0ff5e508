package selector

import (
	"fmt"
	"slices"
	"strings"

	"hopwire/internal/domain/message"
)

// Limits on a selector's text, checked before and while it is parsed.
const (
	// MaxTextBytes is the longest selector text accepted.
	MaxTextBytes = 64 << 10
	// MaxDepth bounds the nesting of parentheses, unary operators and function calls, and the
	// length of a chain of operators of one precedence other than AND and OR, which are flat.
	MaxDepth = 256
	// MaxResultBytes limits a string that + or a function produces. Above it the evaluation fails.
	MaxResultBytes = 1 << 20
	// MaxMatches limits the matches that REPLACE and SPLIT process.
	MaxMatches = 1 << 16
	// MaxMessagePatternBytes limits a regular expression taken from a message, which must be compiled
	// for every message.
	MaxMessagePatternBytes = 1 << 10
)

// convertPrefix is what ActiveMQ accepts before a selector's text to make numbers and strings
// comparable.
const convertPrefix = "convert_string_expressions:"

// AsWritten returns a selector without the prefix that the broker adds for STOMP clients.
func AsWritten(text string) string { return strings.TrimPrefix(text, convertPrefix) }

// Tri is a truth value of three-valued logic.
type Tri int8

// The truth values. Only True selects a message.
const (
	Unknown Tri = iota
	False
	True
)

// String returns the SQL word for t.
func (t Tri) String() string {
	switch t {
	case True:
		return "TRUE"
	case False:
		return "FALSE"
	}
	return "UNKNOWN"
}

// Fields is a message as a selector sees it.
type Fields interface {
	// Value returns the header field or property called name, or NULL if the message lacks it.
	Value(name string) message.Value
}

// Selector is a parsed selector, safe for concurrent use.
type Selector struct {
	text     string
	root     node
	ids      []string
	fields   message.FieldSet // for a Matcher
	warnings []string
	wild     bool
	terms    []term // for an Index
	isQuick  bool   // see cost
	lookup   message.Lookup
}

// SyntaxError describes an invalid selector. Clients receive it as an InvalidSelectorException.
type SyntaxError struct {
	Text string // the whole selector
	Pos  int    // 1-based position in characters
	Msg  string // what is wrong, and what to write instead where that is known
}

// maxQuoted is how much of a selector an error line quotes, in characters.
const maxQuoted = 120

// Error returns one line with position, reason and the selector.
func (e *SyntaxError) Error() string {
	text := []rune(e.Text)
	if len(text) > maxQuoted {
		text = append(text[:maxQuoted], '…')
	}
	return fmt.Sprintf("invalid selector at position %d: %s, in %q", e.Pos, e.Msg, string(text))
}

// Parse reads a selector. An empty or blank text is no selector: it returns nil and no error
// (JMS 1.1, 3.8.1.1). Every error is a *SyntaxError.
func Parse(text string) (*Selector, error) {
	if strings.TrimSpace(text) == "" {
		return nil, nil
	}
	if len(text) > MaxTextBytes {
		return nil, &SyntaxError{Text: text, Pos: MaxTextBytes + 1,
			Msg: fmt.Sprintf("longer than %d bytes", MaxTextBytes)}
	}
	p := newParser(text)
	root, err := p.selector()
	if err != nil {
		return nil, err
	}
	if p.body {
		root = &xpathRoot{root}
	}
	slices.Sort(p.ids)
	return &Selector{text: text, root: root, ids: slices.Compact(p.ids), fields: p.fields,
		warnings: p.warnings, wild: p.wild, terms: exactTermsOf(root), lookup: lookupOf(root),
		isQuick: costOf(root).isQuick()}, nil
}

// Matches reports whether m is selected. A nil selector selects everything.
func (s *Selector) Matches(m Fields) bool { return s == nil || holds(s.root, m) }

func holds(n node, m Fields) bool {
	v, err := n.eval(m)
	return err == nil && isTrue(v)
}

// Eval returns the truth value of the selector for m; a selector that fails on m is Unknown.
func (s *Selector) Eval(m Fields) Tri {
	t, _ := s.Check(m)
	return t
}

// Check is Eval that also says why a selector could not be evaluated on m, such as an addition of
// a string to a number. With an error the result is Unknown.
func (s *Selector) Check(m Fields) (Tri, error) {
	if s == nil {
		return True, nil
	}
	v, err := s.root.eval(m)
	if err != nil {
		return Unknown, err
	}
	switch {
	case isUnknown(v):
		return Unknown, nil
	case isTrue(v):
		return True, nil
	}
	return False, nil
}

// Text returns the selector as it was given, or "" for a nil selector.
func (s *Selector) Text() string {
	if s == nil {
		return ""
	}
	return s.text
}

// Identifiers returns the sorted names that the selector reads. A name outside the message's own
// header and properties (JMSRedelivered, JMSXDeliveryCount, JMSXUserID) makes the result depend
// on the broker that evaluates it.
func (s *Selector) Identifiers() []string {
	if s == nil {
		return nil
	}
	return slices.Clone(s.ids)
}

// Warnings returns one line for each clause that is legal but probably a mistake.
func (s *Selector) Warnings() []string {
	if s == nil {
		return nil
	}
	return slices.Clone(s.warnings)
}

// HasWildcards reports whether a pattern of LIKE has a % or _ that is not escaped.
func (s *Selector) HasWildcards() bool { return s != nil && s.wild }
