package broker

import (
	"strings"
	"testing"

	"hopwire/internal/broker/conn"
	"hopwire/internal/domain/message"
	"hopwire/openwire/primitive"
	"hopwire/test/kit/must"
)

func TestTheFirstEncodedAMQPMessageOverAnotherProtocolIsLogged(t *testing.T) {
	for protocol, want := range map[conn.Protocol]int{conn.AMQP: 0, conn.STOMP: 1, conn.OpenWire: 1} {
		h := startBroker(t, nil, nil)
		c := h.connect("c", "c", "", nil)
		c.conn.Remote.Protocol = protocol
		c.consume("c", queueQ)
		warnings := func() (n int) {
			for _, e := range h.events {
				n += strings.Count(e.Text, "transport.transformer=jms")
			}
			return n
		}
		for n := range int64(3) {
			m := c.newMessage("c", queueQ, n+1)
			m.Body = message.BytesBody
			m.Content = []byte("\x00Sw\xa1\x02hi")
			m.Properties = must.Get(primitive.AppendMap(nil,
				primitive.Map{{Key: "JMS_AMQP_NATIVE", Value: n > 0}}))(t)
			c.mustDo(m)
			if got := warnings(); got != min(want, int(n)) {
				t.Errorf("%s: %d warnings after message %d", protocol, got, n)
			}
		}
	}
}
