package operate

import (
	"fmt"
	"strings"
	"testing"

	"hopwire/internal/broker/admin"
	"hopwire/internal/domain/message"
	"hopwire/openwire/primitive"
)

func TestEveryKindOfBodyIsShownWithinItsLimit(t *testing.T) {
	entries, _ := primitive.AppendMap(nil, primitive.Map{{Key: "a", Value: int32(1)},
		{Key: "b", Value: primitive.List{true, "x"}}, {Key: "c", Value: strings.Repeat("z", 99)}})
	values, _ := primitive.AppendStream(nil, primitive.List{primitive.Char('é'), nil, []byte{1}})
	text := func(n int) []byte { return primitive.AppendText(nil, strings.Repeat("t", n)) }
	for want, m := range map[string]message.Message{
		"none  [] [] false ": {Body: message.PlainBody},
		"text ttt [] [] false ": {Body: message.TextBody, Compressed: true,
			Content: primitive.Deflate(text(3))},
		"text  [] [] false the body cannot be decoded: compressed body is larger than the limit of" +
			" 1000 bytes": {Body: message.TextBody, Compressed: true,
			Content: primitive.Deflate(text(2000))},
		"bytes  [1 2] [] false ": {Body: message.BytesBody, Compressed: true,
			Content: primitive.DeflateBytes([]byte{1, 2})},
		"map  [] [{a int 1} {b list [true, x]} {c string zzz}] true ": {Body: message.MapBody,
			Content: entries},
		"stream  [] [{0 char é} {1 null } {2 bytes AQ==}] false ": {Body: message.StreamBody,
			Content: values},
	} {
		b := FromListed(admin.Listed{Message: &m}, 16, nil, new(1000)).Body
		got := fmt.Sprintf("%s %s %v %v %v %s", b.Type, b.Text, b.Bytes, b.Entries, b.Truncated, b.Error)
		if got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
}

func TestAMalformedMessageIsStillListed(t *testing.T) {
	for kind := range bodyTypes {
		m := &message.Message{Body: kind, Content: []byte{0, 0, 0, 9, 9}, Properties: []byte{1}}
		if got := FromListed(admin.Listed{Message: m}, 16, nil, new(1000)); got.Body.Error == "" {
			t.Errorf("%s: %+v", bodyTypes[kind], got)
		}
	}
}
