package stomp_test

import (
	"strings"
	"testing"
)

// ActiveMQ refuses the frames of these tests. Hopwire 0.2.0 accepts them, so later versions must.

func TestHeadersDoNotCountTowardsMaxFrameSize(t *testing.T) {
	b := start(t, "?wireFormat.maxFrameSize=1000", "")
	body := strings.Repeat("x", 1000)
	p := connect(t, b, "1.2")
	p.do("SEND|destination:/queue/q||" + body + "@")
	p.do("SEND|destination:/queue/q|content-length:1000|h:" + body + body + "||" + body + "@")
	holds(t, b, "/queue/q", body, body)
}
