package bridge

import (
	"slices"
	"testing"

	"hopwire/internal/bridge/options"
	"hopwire/internal/domain/message"
)

func TestListOfSubscribersWithoutPathsObeysTheTTLAndMakesNoEcho(t *testing.T) {
	listed := func(n int64, topic, clientID, name string) *message.ConsumerInfo {
		c := consumer(n, topic)
		c.ClientID, c.SubscriptionName = clientID, name
		return c
	}
	for ttl, want := range map[int32][]string{1: {"topic://own"}, 2: {"topic://far", "topic://own"}} {
		w := newWorld(t, func(o *options.Options) { o.SyncDurableSubs, o.ConsumerTTL = true, ttl })
		w.connect(Hello{Version: syncVersion})
		w.c.session.Receive(&message.BrokerSubscriptionInfo{Subscriptions: []*message.ConsumerInfo{
			nil,
			listed(1, "topic://far", "NC_netC_inbound_netB", "NC-DS_netB_far"),
			listed(2, "topic://echo", "NC_netA_inbound_duplex_netB", "NC-DS_netB_echo"),
			listed(3, "topic://own", "client", "s"),
			listed(4, "topic://plain", "client", ""),
		}})
		w.demands(want...)
	}
}

func TestAnOldWireFormatGetsNoListOfSubscribers(t *testing.T) {
	for version, want := range map[int]bool{11: false, 12: true} {
		w := newWorld(t, func(o *options.Options) { o.SyncDurableSubs = true })
		w.connect(Hello{Version: version})
		if got := slices.ContainsFunc(w.link.take(), func(c message.Command) bool {
			_, is := c.(*message.BrokerSubscriptionInfo)
			return is
		}); got != want {
			t.Errorf("version %d: a list is sent: %v", version, got)
		}
		c := consumer(1, "topic://T")
		c.ClientID, c.SubscriptionName = "client", "s"
		w.advise("Consumer.Topic.T", c)
		w.demands("topic://T")
	}
}

func TestNetworkDurablesOfActiveMQAreDistinguishedByTheirBridges(t *testing.T) {
	w := newWorld(t, func(o *options.Options) { o.ConsumerTTL = 2 })
	w.connect(Hello{})
	for _, link := range []message.ConnectionID{"netB->c_1-4001-17-3:1", "netB->d-4001-17-4:1",
		"netB->c_1-4001-17-5:1"} {
		c := consumer(1, "topic://T")
		c.ID.Connection, c.SubscriptionName = link, "NC-DS_netB_T"
		w.advise("Consumer.Topic.T", c)
	}
	for _, id := range []string{"n_c_netA_inbound_netB", "n_c_c_1_inbound_netB",
		"NC_d_inbound_duplex_netB"} {
		w.demands("topic://T")
		w.advise("Consumer.Topic.T", &message.RemoveSubscriptionInfo{ClientID: id,
			SubscriptionName: "NC-DS_netB_T"})
	}
	w.demands()
}
