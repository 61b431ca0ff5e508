package broker

import (
	"slices"
	"testing"

	"hopwire/internal/message"
	"hopwire/internal/policy"
)

func TestAVirtualTopicQueueWithoutATopicNameIsNotAdvertisedToActiveMQ(t *testing.T) {
	names := []string{"Consumer.typo.", "VT.a..in", "Consumer.a.T", "plain.", "ok,Consumer.b."}
	for level, want := range [][]string{{"Consumer.a.T", "plain.", "ok"}, names} {
		h := open(t, nil, func(o *Options) {
			o.Virtual.Topics = []policy.VirtualTopic{{Name: ">", Prefix: "VT.*.", Postfix: ".in"}}
		})
		g, peer := h.connect("c", "c", "", nil), &guest{h: h}
		g.consume("c", queueNamed(names[0]))
		peer.Connection = h.b.Connect(peer, Remote{Address: "test", HopwireLevel: level}, nil)
		peer.do(&message.BrokerInfo{ID: "ID:p", Name: "p", NetworkConnection: true})
		peer.do(&message.ConnectionInfo{ID: "p", ClientID: "p"})
		peer.do(&message.SessionInfo{ID: message.SessionID{Connection: "p", Value: 1}})
		peer.consume("p", advisoryTopic("Consumer.>"))
		for _, name := range names[1:] {
			g.consume("c", queueNamed(name))
		}
		var got []string
		for _, data := range peer.data {
			if info, ok := data.(*message.ConsumerInfo); ok {
				got = append(got, info.Destination.Name)
			}
		}
		warned := slices.ContainsFunc(h.events, func(e Event) bool { return e.Kind == DemandWithheld })
		if !slices.Equal(got, want) || warned != (level == 0) {
			t.Errorf("level %d: advertised %q, want %q; warned: %t", level, got, want, warned)
		}
	}
}
