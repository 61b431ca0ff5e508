package audit

import (
	"testing"

	"hopwire/internal/domain/message"
)

func TestAConsumedMessageThatIsResentTwiceIsQueuedOnce(t *testing.T) {
	p := NewProducers(1, 10)
	var id message.MessageID
	for id.Sequence = 1; id.Sequence <= 1000; id.Sequence++ {
		p.Seen(id, true)
	}
	p.Recall(id.Producer, []int64{2})
	id.Sequence = 1
	if was, _ := p.Seen(id, true); was {
		t.Fatal("a number below the window is known although its message is not queued")
	}
	if was, _ := p.Seen(id, true); !was {
		t.Error("its second resend is taken for a new message")
	}
}
