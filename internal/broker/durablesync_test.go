package broker

import (
	"testing"

	"hopwire/internal/message"
	"hopwire/internal/network"
)

// An ActiveMQ hub keeps messages for one of two spokes alone if these list the same id.
func TestAbsentSubscribersOfTwoBrokersHaveDifferentIDs(t *testing.T) {
	listed := func(id message.BrokerID) message.ConsumerID {
		h := open(t, nil, func(o *Options) { o.ID = id })
		g := h.connect("c", "c", "", nil)
		c := message.ConsumerID{Connection: "c", Session: 1, Value: 1}
		g.do(&message.ConsumerInfo{ID: c, Destination: topicNamed("T"), SubscriptionName: "s"})
		g.do(&message.RemoveInfo{Object: c})
		return h.b.Subscribers(network.Peer{Name: "hub"}).Subscriptions[0].ID
	}
	if a, b := listed("ID:a"), listed("ID:b"); a == b || a.Connection != network.Offline {
		t.Errorf("%v and %v", a, b)
	}
}
