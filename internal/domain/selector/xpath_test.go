package selector

import (
	"strings"
	"testing"

	msg "hopwire/internal/domain/message"
	"hopwire/internal/domain/selector/xpath"
	"hopwire/openwire/primitive"
)

// carriers are the messages that can have a document as their body.
func carriers(document string) []*msg.Message {
	text, raw := primitive.AppendText(nil, document), []byte(document)
	return []*msg.Message{
		{Body: msg.TextBody, Content: text},
		{Body: msg.TextBody, Content: primitive.Deflate(text), Compressed: true},
		{Body: msg.BytesBody, Content: raw},
		{Body: msg.BytesBody, Content: primitive.DeflateBytes(raw), Compressed: true},
	}
}

func TestXPathReadsBodiesWithinItsLimits(t *testing.T) {
	largest := "<a>" + strings.Repeat("x", xpath.MaxDocumentBytes-7) + "</a>"
	for _, c := range []struct{ text, document, want string }{
		{"XPATH '/a = ''\U0001F980''' AND JMSPriority = 0", "<a>\U0001F980</a>", "true"},
		{"XPATH '/b'", "<a/>", "false"},
		{"NOT XPATH '/a'", "<a>", "true"},
		{"NOT XPATH '/a['", "<a/>", "true"},
		{"XPATH 'string(a)'", largest, "true"},
		{"NOT XPATH '/b'", largest + " ", "error"},
		{"TRUE OR XPATH '/b'", largest + " ", "true"},
		{"TRUE" + strings.Repeat(" AND XPATH 'string(a)'", 20), largest, "error"},
	} {
		for i, m := range carriers(c.document) {
			if got := outcome(c.text, msg.View{Message: m}); got != c.want {
				t.Errorf("%s of %.20q in carrier %d: got %s, want %s", c.text, c.document, i, got, c.want)
			}
		}
	}
}

func TestMalformedXPathIsWarnedOf(t *testing.T) {
	if s, err := Parse("XPATH '/a['"); err != nil || len(s.Warnings()) != 1 {
		t.Errorf("warnings %q, error %v", s.Warnings(), err)
	}
}
