package mapping

import (
	"testing"

	"hopwire/internal/domain/message"
)

func TestAnEmptyCorrelationIDIsNotNullInEitherDirection(t *testing.T) {
	const onlyEmptyID = "\x00\x53\x73\xc0\x08\x06\x40\x40\x40\x40\x40\xa1\x00"
	in := convert(t, JMS, onlyEmptyID+value+"\xa1\x02hi")
	for _, m := range []*message.Message{in, convert(t, JMS, string(encode(t, in, 0)))} {
		if m.Empty != message.EmptyCorrelationID {
			t.Errorf("Empty = %b, want only the bit of the correlation id", m.Empty)
		}
	}
}
