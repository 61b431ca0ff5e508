package stomp_test

import (
	"strconv"
	"strings"
	"testing"

	"hopwire/test/kit/must"
)

const phpReceipt = "receipt:0123456789abcdef0123456789abcdef"

// expectPadding reads the next MESSAGE, and checks whether its end is beyond the reach of the read
// in which stomp-php takes a RECEIPT. It returns the header ack.
func (p *peer) expectPadding(want bool) (ack string) {
	p.t.Helper()
	raw := must.Get(p.in.ReadString(0))(p.t)
	if strings.HasPrefix(raw, "\n\n") {
		p.t.Fatal("stomp.py discards a frame that follows two newlines")
	}
	if padded := len(raw) > 8192; padded != want {
		p.t.Fatalf("the frame has %d bytes; want padding: %t", len(raw), want)
	}
	for line := range strings.Lines(raw) {
		if len(line) > 1024 {
			p.t.Fatalf("a line has %d bytes, which some parsers refuse", len(line))
		}
		if id, isAck := strings.CutPrefix(line, "ack:"); isAck {
			ack = strings.TrimSpace(id)
		}
	}
	return ack
}

func TestStompPHPCannotReadAMessageTogetherWithAReceipt(t *testing.T) {
	p := connect(t, start(t, "", ""), "1.2")
	p.fill("/queue/q", "a", "b", "c")
	p.send("SUBSCRIBE|id:1|destination:/queue/q|ack:client|activemq.prefetchSize:1|", phpReceipt,
		"||@")
	p.expect("RECEIPT")
	p.send("ACK|id:", p.expectPadding(true), "||@")
	p.do("ACK|id:" + p.expectPadding(false) + "||@")
	p.expectPadding(true)
}

func TestAMessageThatIsPassedOnLosesItsPadding(t *testing.T) {
	p := connect(t, start(t, "", ""), "1.2")
	p.do("SEND|destination:/queue/q|hopwire-padding:-||a@")
	p.do("SUBSCRIBE|id:1|destination:/queue/q||@")
	if got := p.messages("a")[0].header("hopwire-padding"); got != "" {
		t.Errorf("the padding %q has become a property", got)
	}
}

func TestOtherClientsGetNoPaddingAfterAReceipt(t *testing.T) {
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
		p.expectPadding(false)
	}
}
