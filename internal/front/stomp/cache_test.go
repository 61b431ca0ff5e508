package stomp

import (
	"bytes"
	"reflect"
	"strings"
	"testing"

	"hopwire/internal/domain/message"
)

// similarSends differ from each other in one thing that a cache could overlook.
var similarSends = []string{
	"destination:a\nk:v\n\none",
	"destination:a\nk:v\n\nanother",
	"destination:a\nk:w\n\none",
	"destination:b\nk:v\nl:\\c\xff\n\none",
	"destination:a\nk:v\ncontent-length:3\n\n\x00ne",
	"destination:a\nk:v\npriority:high\n\none",
	"destination:a\nAMQ_SCHEDULED_DELAY:5\n\none",
	"destination:a\nAMQ_SCHEDULED_DELAY:soon\n\none",
	"destination:a\ntransformation:jms-map-json\n\n{",
	"destination:a\ntransformation:jms-map-json\n\n" + `{"map":{"entry":{"string":["k","v"]}}}`,
	"destination:a\nreply-to:mine\n\none",
	"destination:a\nreply-to:mine\nJMSReplyTo:/queue/r\n\none",
	"destination:a\nk:" + strings.Repeat("v", maxCached) + "\n\none",
	"destination:a\n\none",
}

func readSends(sends ...string) []*frame {
	var input string
	for _, s := range sends {
		input += "SEND\ntimestamp:1\n" + s + "\x00"
	}
	return readAll(strings.NewReader(input), v12)
}

func TestASendDoesNotDependOnTheOneBefore(t *testing.T) {
	for _, first := range similarSends {
		for _, second := range similarSends {
			got := readSends(first, second, first)
			want := []*frame{readSends(first)[0], readSends(second)[0], readSends(first)[0]}
			if !reflect.DeepEqual(got, want) {
				t.Errorf("%.80q and %.80q are read as %.200q", first, second, describe(got))
			}
		}
	}
}

func TestAMessageFrameDoesNotDependOnTheOneBefore(t *testing.T) {
	var messages []*message.Message
	for i, f := range readSends(similarSends...) {
		if m := f.message; m != nil {
			m.ID.Producer.Value, m.ID.Sequence = int64(i%3), int64(i)
			messages = append(messages, m)
		}
	}
	for v := v10; v <= v12; v++ {
		encode := func(e *encoder, m *message.Message) []byte {
			return e.appendMessage(nil, &delivery{version: v, to: &subscription{},
				Message: m})
		}
		for _, first := range messages {
			for _, second := range messages {
				var e encoder
				encode(&e, first)
				got, want := encode(&e, second), encode(new(encoder), second)
				if !bytes.Equal(got, want) {
					t.Errorf("got %.300q, want %.300q", got, want)
				}
			}
		}
	}
}
