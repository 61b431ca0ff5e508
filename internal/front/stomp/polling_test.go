package stomp_test

import (
	"strconv"
	"testing"

	"hopwire/test/kit/must"
)

const phpReceipt = "receipt:0123456789abcdef0123456789abcdef"

// expectGap checks whether the next frame is beyond the reach of stomp-php's last read.
func (p *peer) expectGap(want bool) {
	p.t.Helper()
	newlines := 0
	for must.Get(p.in.ReadByte())(p.t) == '\n' {
		newlines++
	}
	must.OK(p.t, p.in.UnreadByte())
	if (want && newlines < 8192) || (!want && newlines > 1) {
		p.t.Fatalf("%d newlines precede the frame; want a gap: %t", newlines, want)
	}
}

func TestStompPHPCannotReadAMessageTogetherWithAReceipt(t *testing.T) {
	p := connect(t, start(t, "", ""), "1.2")
	p.fill("/queue/q", "a", "b", "c")
	p.send("SUBSCRIBE|id:1|destination:/queue/q|ack:client|activemq.prefetchSize:1|", phpReceipt,
		"||@")
	p.expect("RECEIPT")
	p.expectGap(true)
	p.send("ACK|id:", p.messages("a")[0].header("ack"), "||@")
	p.expectGap(false)
	p.do("ACK|id:" + p.messages("b")[0].header("ack") + "||@")
	p.expectGap(true)
	p.messages("c")
}

func TestOtherClientsGetNoGapAfterAReceipt(t *testing.T) {
	b := start(t, "", "")
	for i, x := range []struct{ version, headers string }{
		{"1.2", "activemq.prefetchSize:1|receipt:1"},
		{"1.2", phpReceipt},
		{"1.0", "activemq.prefetchSize:1|" + phpReceipt},
	} {
		p := connect(t, b, x.version)
		queue := "/queue/" + strconv.Itoa(i)
		p.fill(queue, "a")
		p.send("SUBSCRIBE|id:1|destination:", queue, "|", x.headers, "||@")
		p.expect("RECEIPT")
		p.expectGap(false)
	}
}
