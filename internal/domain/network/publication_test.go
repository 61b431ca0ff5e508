package network

import (
	"slices"
	"testing"
	"time"

	"hopwire/internal/domain/message"
)

func withCluster(entries ...message.BrokerID) *message.Message {
	m := &message.Message{BrokerPath: []message.BrokerID{"a"}}
	m.SetExtra(message.Extra{Cluster: entries})
	return m
}

func TestAPublicationIsNoTargetAndEndsWithAChangeOfTargets(t *testing.T) {
	m := withCluster("b", "fed -3 orders")
	Publication{Time: time.Second}.Store(m)
	if _, sent := SentPublication(m); sent || !slices.Equal(Targets(m), []message.BrokerID{"b"}) ||
		len(FedQueues(m)) != 1 {
		t.Errorf("%q is misread", m.Extra.Cluster)
	}
	SetTargets(m, nil)
	if HasPublication(m) || len(FedQueues(m)) != 1 {
		t.Errorf("%q is left", m.Extra.Cluster)
	}
}

func TestAnInvalidPublicationCountsAsAbsent(t *testing.T) {
	for _, entry := range []message.BrokerID{"<age ", "<age x ", "<age 5 short",
		"<age 9223372036854775807 ", "<age -9223372036854775807 "} {
		m := withCluster(entry)
		if p, ok := SentPublication(m); ok || Targets(m) != nil {
			t.Errorf("%q is read as %+v, with the targets %q", entry, p, Targets(m))
		}
	}
}

func TestBrokersWithLikeIDsHaveDifferentHashes(t *testing.T) {
	seen := map[BrokerHash]message.BrokerID{}
	for i := range 100_000 {
		id := message.BrokerID("ID:shop-" + time.Duration(i).String())
		if other, ok := seen[HashOf(id)]; ok {
			t.Fatalf("%s and %s have one hash", id, other)
		}
		seen[HashOf(id)] = id
	}
}
