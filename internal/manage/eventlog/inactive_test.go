package eventlog

import (
	"fmt"
	"testing"

	"hopwire/internal/broker/event"
	"hopwire/internal/domain/message"
)

func TestRemovalsOfInactiveDestinationsShareOneLimit(t *testing.T) {
	l, _, lines := logged()
	for i := range 100 {
		l.Broker(event.Event{Kind: event.DestinationInactive, Reason: message.Inactive,
			Dest: message.Destination{Kind: message.Topic, Name: fmt.Sprint("dev.", i)}})
	}
	if got := lines(); len(got) != 1 {
		t.Errorf("%d lines", len(got))
	}
}
