package peering

import (
	"testing"

	"hopwire/internal/domain/message"
)

func TestAMessageWaitsOnlyForACertainlyEarlierOneOfItsConnection(t *testing.T) {
	d := newDelays()
	d.delayConnection(sendOrder{Time: 5, Sequence: 1}, message.ProducerID{Connection: "c", Session: 2})
	for name, c := range map[string]struct {
		connection message.ConnectionID
		session    int64
		order      sendOrder
		waits      bool
	}{
		"later":                       {"c", 1, sendOrder{Time: 6, Sequence: 4}, true},
		"earlier":                     {"c", 3, sendOrder{Time: 4, Sequence: 1}, false},
		"another connection":          {"d", 3, sendOrder{Time: 6, Sequence: 1}, false},
		"at once, by a new producer":  {"c", 3, sendOrder{Time: 5, Sequence: 1}, true},
		"at once, by a used producer": {"c", 3, sendOrder{Time: 5, Sequence: 4}, false},
	} {
		producer := message.ProducerID{Connection: c.connection, Session: c.session}
		if got := d.followsOtherProducer(c.order, producer); got != c.waits {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
