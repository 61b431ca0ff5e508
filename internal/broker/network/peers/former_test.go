package peers

import (
	"testing"

	"hopwire/internal/domain/message"
)

func TestTheProducerOfABridgeNamesOnlyADirectSender(t *testing.T) {
	for _, c := range []struct {
		producer message.ConnectionID
		path     []message.BrokerID
		want     string
	}{
		{"mq-1->hub-36731-1700000000000-3:2", []message.BrokerID{"A"}, "mq-1"},
		{"hub->mq-1-36731-1700000000000-3:2", []message.BrokerID{"A"}, "mq-1"},
		{"mq-1->hub-36731-1700000000000-3:2", []message.BrokerID{"A", "H", "A"}, "mq-1"},
		{"mq-1->hub-36731-1700000000000-3:2", []message.BrokerID{"B", "A"}, ""},
		{"mq-1->renamed-36731-1700000000000-3:2", []message.BrokerID{"A"}, ""},
		{"hub->hub-36731-1700000000000-3:2", []message.BrokerID{"A"}, ""},
		{"a->b->hub-36731-1700000000000-3:2", []message.BrokerID{"A"}, ""},
		{"ID:hub-36731-1700000000000-3:2", []message.BrokerID{"A"}, ""},
		{"", []message.BrokerID{"A"}, ""},
	} {
		m := &message.Message{Producer: message.ProducerID{Connection: c.producer}, BrokerPath: c.path}
		if got := senderName(m, "hub"); got != c.want {
			t.Errorf("%s by %v: %q, want %q", c.producer, c.path, got, c.want)
		}
	}
}
