package stomp_test

import (
	"strings"
	"testing"

	"hopwire/internal/server"
	"hopwire/test/kit/inproc"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

const durableHeaders = "|id:1|destination:/topic/t|ack:client|activemq.subscriptionName:s||@"

func TestActiveMQUnsubscribeDeletesOnlyAClosedSubscription(t *testing.T) {
	b := start(t, "?transport.activeMQUnsubscribe=true", "")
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

func TestTheLogNamesTheOptionWhenAnOpenSubscriptionLosesMessages(t *testing.T) {
	var log wait.Output
	b := inproc.Start(t, `<broker persistent="false"><transportConnectors>
		<transportConnector name="openwire" uri="tcp://127.0.0.1:0"/>
		<transportConnector name="stomp" uri="stomp://127.0.0.1:0"/></transportConnectors></broker>`,
		server.Options{Log: inproc.Log(&log)})
	p := connect(t, b, "1.2", "client-id:c")
	p.do("SUBSCRIBE" + durableHeaders)
	connect(t, b, "1.2").fill("/topic/t", "lost")
	p.messages("lost")
	p.do("UNSUBSCRIBE" + durableHeaders)
	wait.For(t, wait.Timeout, "the warning", func() (string, bool) {
		const want = "activeMQUnsubscribe=true on the connector); 1 message pending for it is deleted"
		return log.String(), strings.Contains(log.String(), want)
	})
}
