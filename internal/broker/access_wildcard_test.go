package broker

import (
	"testing"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
)

// As in ActiveMQ, an entry for the topic V.mine also allows the name V.*. The rules below say so.
func TestASendToAWildcardVirtualTopicNeedsThePermissionForAllItsTopics(t *testing.T) {
	_, rules := withRules("root all >", "root all topic://>", "amy all topic://V.mine",
		"amy pattern topic://V.*", "amy pattern topic://plain.*", "bob all topic://V.*")
	h := startBroker(t, nil, func(o *Options) {
		rules(o)
		o.Virtual.Topics = []policy.VirtualTopic{{Name: "V.>", Prefix: "C.*."}}
	})
	secret, deep := queueNamed("C.a.V.secret"), queueNamed("C.a.V.secret.deep")
	root := h.connect("root", "root", "root", nil)
	root.consume("root", secret)
	root.consume("root", deep)
	clients := map[string]*testClient{"root": root, "amy": h.connect("amy", "amy", "amy", nil),
		"bob": h.connect("bob", "bob", "bob", nil)}
	for i, c := range []struct {
		user, topic string
		isAllowed   bool
	}{
		{"amy", "V.mine", true},
		{"amy", "V.*", false},
		{"amy", "V.mine,V.*", false},
		{"amy", "plain.*", true}, // it is not virtual, so only wildcard subscribers get the message
		{"bob", "V.*", true},
		{"bob", "V.>", false},
		{"root", "V.>", true},
	} {
		e := clients[c.user].produce(c.user, topicNamed(c.topic), int64(i+1))
		if (e == nil) != c.isAllowed || (e != nil && e.Kind != message.Denied) {
			t.Errorf("%s sends to %s: %v", c.user, c.topic, e)
		}
	}
	h.wantQueueSize(secret, 2)
	h.wantQueueSize(deep, 1)
}
