package channels

import (
	"strings"
	"unicode/utf8"

	"hopwire/internal/domain/message"
)

// A long command is sent in parts of at most partBytes, which fit an OpenWire string in any
// encoding. All but the last begin with morePart, and the last with LastPart.
const (
	partBytes = 20_000
	morePart  = "+"
	LastPart  = "."
)

// SendInParts is SendInOrder for a text of any length, which the receiver joins with Parts.
func (l *Link) SendInParts(kind, text string, order message.Order) {
	for len(text) > partBytes {
		end := partBytes
		for !utf8.RuneStart(text[end]) {
			end--
		}
		l.SendInOrder(kind, morePart+text[:end], order)
		text = text[end:]
	}
	l.SendInOrder(kind, LastPart+text, order)
}

// Parts joins the commands of one kind that a link's peer sends with SendInParts.
type Parts struct{ text strings.Builder }

// Add takes the body of a command. It returns the whole text with the last part, and else "". A
// text of more than maxBytes is not valid.
func (p *Parts) Add(body string, maxBytes int) (text string, valid bool) {
	text, isLast := strings.CutPrefix(body, LastPart)
	if isLast && p.text.Len() == 0 {
		return text, text != ""
	}
	if body == "" || p.text.Len()+len(body) > maxBytes {
		p.text.Reset()
		return "", false
	}
	p.text.WriteString(body[1:])
	if !isLast {
		return "", true
	}
	text = p.text.String()
	p.text.Reset()
	return text, true
}
