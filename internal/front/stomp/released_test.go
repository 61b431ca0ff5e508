package stomp_test

import (
	"strings"
	"testing"
)

// ActiveMQ refuses the frames of these tests. Hopwire 0.2.0 accepts them, so later versions must.

func TestUnsubscribeWithItsNameClosesAndDeletesAnOpenDurableSubscription(t *testing.T) {
	b := start(t, "", "")
	const subscribe = "SUBSCRIBE|id:1|destination:/topic/t|ack:client|activemq.subscriptionName:s||@"
	publisher := connect(t, b, "1.2")
	for _, version := range versions {
		p := connect(t, b, version, "client-id:c"+version)
		p.do("SUBSCRIBE|id:2|destination:/topic/other" + version + "||@")
		for _, id := range []string{"|id:1", "", "|id:2"} { // the name alone decides
			p.do(subscribe)
			publisher.fill("/topic/t", "unacknowledged")
			p.messages("unacknowledged")
			p.do("UNSUBSCRIBE" + id + "|activemq.subscriptionName:s||@")
			if left, err := b.Durables(t.Context()); err != nil || len(left) != 0 {
				t.Fatalf("%s%s: %v, %v", version, id, left, err)
			}
			publisher.fill("/topic/t", "too late")
			publisher.fill("/topic/other"+version, "still open")
			p.messages("still open")
		}
	}
}

func TestHeadersDoNotCountTowardsMaxFrameSize(t *testing.T) {
	b := start(t, "?wireFormat.maxFrameSize=1000", "")
	body := strings.Repeat("x", 1000)
	p := connect(t, b, "1.2")
	p.do("SEND|destination:/queue/q||" + body + "@")
	p.do("SEND|destination:/queue/q|content-length:1000|h:" + body + body + "||" + body + "@")
	holds(t, b, "/queue/q", body, body)
}
