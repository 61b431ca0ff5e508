package network

import (
	"slices"
	"testing"

	"hopwire/internal/domain/message"
)

func TestSentAtOutlastsTheChangesOfAHop(t *testing.T) {
	m := &message.Message{BrokerPath: []message.BrokerID{"a"}}
	fed := []FedQueue{{Queue: message.Destination{Kind: message.Queue, Name: "Q"}, Reach: 2}}
	SetFedQueues(m, fed)
	if got := SentAt(m); got != 0 {
		t.Fatalf("a fed queue is read as the time %d", got)
	}
	SetSentAt(m, 1234)
	targets := []message.BrokerID{"c"}
	SetTargets(m, targets)
	SetFedQueues(m, nil)
	SetFedQueues(m, fed)
	Publication{}.Send(m)
	if SentAt(m) != 1234 || m.Timestamp != 0 || !slices.Equal(FedQueues(m), fed) {
		t.Errorf("timestamp %d, cluster %q", m.Timestamp, m.Extra.Cluster)
	}
	ClearFedQueues(m)
	if !slices.Equal(m.Extra.Cluster, targets) {
		t.Errorf("a client would see %q", m.Extra.Cluster)
	}
}
