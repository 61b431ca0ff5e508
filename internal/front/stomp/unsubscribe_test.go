package stomp_test

import (
	"testing"

	"hopwire/test/kit/must"
)

const durableHeaders = "|id:1|destination:/topic/t|ack:client|activemq.subscriptionName:s||@"

func TestUnsubscribeDeletesOnlyAClosedSubscription(t *testing.T) {
	for _, options := range []string{"", "?transport.activeMQUnsubscribe=false"} {
		checkOnlyClosedIsDeleted(t, options)
	}
}

func checkOnlyClosedIsDeleted(t *testing.T, options string) {
	t.Helper()
	b := start(t, options, "")
	publisher := connect(t, b, "1.2")
	p := connect(t, b, "1.2", "client-id:c")
	p.do("SUBSCRIBE" + durableHeaders)
	publisher.fill("/topic/t", "before")
	p.messages("before")
	p.send("UNSUBSCRIBE|receipt:r" + durableHeaders)
	p.expect("ERROR", "Durable consumer is in use")
	publisher.fill("/topic/t", "after")
	p.messages("after")
	p.do("UNSUBSCRIBE|id:1||@")
	if left := must.Get(b.Durables(t.Context()))(t); len(left) != 1 || left[0].Size != 2 {
		t.Fatalf("subscriptions = %+v, want one with 2 messages", left)
	}
	p.do("UNSUBSCRIBE" + durableHeaders)
	if left := must.Get(b.Durables(t.Context()))(t); len(left) != 0 {
		t.Errorf("subscriptions = %+v, want none", left)
	}
}
