package network

import (
	"testing"

	"hopwire/internal/domain/message"
)

func TestLastSendsExcludeOnlyLaterMessagesAndLaterProducers(t *testing.T) {
	last := LastSends{Connection: "c", Highest: ProducerNumber{3, 2},
		Open: []LastSend{{Producer: ProducerNumber{1, 1}, Sequence: 5}}}
	for _, c := range []struct {
		connection                  message.ConnectionID
		session, producer, sequence int64
		want                        bool
	}{
		{"c", 1, 1, 6, true}, {"c", 3, 3, 1, true}, {"c", 4, 1, 1, true},
		{"c", 1, 1, 5, false}, {"c", 3, 2, 9, false}, {"c", 2, 7, 1, false}, {"d", 4, 1, 1, false},
	} {
		id := message.MessageID{Sequence: c.sequence,
			Producer: message.ProducerID{Connection: c.connection, Session: c.session, Value: c.producer}}
		if got := last.Excludes(id); got != c.want {
			t.Errorf("%s is excluded: %v", id, got)
		}
	}
}
