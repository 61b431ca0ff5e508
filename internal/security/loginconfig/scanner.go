package loginconfig

import "strings"

type tokenKind uint8

const (
	endOfFile tokenKind = iota
	word                // unquoted
	quoted
	symbol // any other single character
)

type token struct {
	kind tokenKind
	text string
	line int
}

func (t token) is(s string) bool { return t.kind == symbol && t.text == s }

// scanner splits a text as the java.io.StreamTokenizer of Java's login.config reader does.
type scanner struct {
	rest string
	line int
}

func (s *scanner) next() token {
	s.skipBlanksAndComments()
	t := token{line: s.line}
	switch {
	case s.rest == "":
	case s.rest[0] == '"' || s.rest[0] == '\'':
		t.kind, t.text = quoted, s.quotedText()
	case isWordByte(s.rest[0]):
		n := 1
		for n < len(s.rest) && isWordByte(s.rest[n]) {
			n++
		}
		t.kind, t.text = word, s.take(n)
	default:
		t.kind, t.text = symbol, s.take(1)
	}
	return t
}

func isWordByte(b byte) bool {
	return b >= 'a' && b <= 'z' || b >= 'A' && b <= 'Z' || b >= '0' && b <= '9' || b >= 0x80 ||
		strings.IndexByte("$_-*.", b) >= 0
}

// take consumes n bytes, or all that are left.
func (s *scanner) take(n int) string {
	n = min(n, len(s.rest))
	text := s.rest[:n]
	s.rest = s.rest[n:]
	s.line += strings.Count(text, "\n")
	return text
}

// skipBlanksAndComments skips /* */ and //. In Java a single slash also begins a line comment.
func (s *scanner) skipBlanksAndComments() {
	for s.rest != "" {
		switch {
		case s.rest[0] <= ' ':
			s.take(1)
		case strings.HasPrefix(s.rest, "/*"):
			comment, _, _ := strings.Cut(s.rest[2:], "*/")
			s.take(len(comment) + len("/**/"))
		case s.rest[0] == '/':
			comment, _, _ := strings.Cut(s.rest, "\n")
			s.take(len(comment))
		default:
			return
		}
	}
}

// quotedText consumes a string. As in Java, the end of the line also ends it.
func (s *scanner) quotedText() string {
	quote := s.take(1)
	var text strings.Builder
	for s.rest != "" && s.rest[0] != '\n' {
		switch c := s.take(1); c {
		case quote:
			return text.String()
		case `\`:
			text.WriteString(s.escape())
		default:
			text.WriteString(c)
		}
	}
	return text.String()
}

// escape consumes what follows a backslash: an octal number up to 377, a letter of C's escapes, or
// a character that stands for itself.
func (s *scanner) escape() string {
	value, digits := 0, 0
	for ; digits < min(3, len(s.rest)); digits++ {
		d := int(s.rest[digits]) - '0'
		if d < 0 || d > 7 || value*8+d > 0o377 {
			break
		}
		value = value*8 + d
	}
	if digits > 0 {
		s.take(digits)
		return string(rune(value))
	}
	c := s.take(1)
	if i := strings.Index("abfnrtv", c); i >= 0 && c != "" {
		return "\a\b\f\n\r\t\v"[i : i+1]
	}
	return c
}
