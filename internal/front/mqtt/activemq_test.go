package mqtt_test

import (
	"strings"
	"testing"

	"hopwire/client"
	raw "hopwire/test/kit/mqttraw"
	"hopwire/test/kit/must"
)

func TestAllowLinkStealingFalseKeepsTheFirstConnection(t *testing.T) {
	b := start(t, "?allowLinkStealing=false", "")
	first, second := b.open(raw.Login{ID: "c"}), raw.Dial(t, b.address())
	second.Send(second.Connect(raw.Login{ID: "c"}))
	second.ExpectStart(raw.ConnAck, "\x00\x02")
	second.ExpectClose()
	first.Ping()
}

func TestBeforeMQTT5AConnectionGoesOnWhereActiveMQsDoes(t *testing.T) {
	b := start(t, "", "")
	connect := func(flags string, payload ...string) string {
		return raw.Packet(0x10, raw.Text("MQTT"), "\x04", flags, "\x00\x00", strings.Join(payload, ""))
	}
	plain, id := connect("\x02", raw.Text("")), raw.Text("")
	for name, x := range map[string]struct{ connect, packet, answer string }{
		"the reserved flag":           {connect: connect("\x03", id)},
		"a will's QoS without a will": {connect: connect("\x2a", id)},
		"a will without a topic":      {connect: connect("\x06", id, raw.Text(""), raw.Text("x"))},
		"a will with a wildcard":      {connect: connect("\x06", id, raw.Text("a/#"), raw.Text("x"))},
		"a binary client id":          {connect: connect("\x02", raw.Text("\xff\x00\x01"))},
		"bytes after the CONNECT":     {connect: connect("\x02", id, "\x00\x00")},
		"a PUBREL without flags":      {plain, "\x60\x02\x00\x07", raw.Ack(raw.PubComp, 7)},
		"a SUBSCRIBE with DUP": {plain, raw.Packet(0x8a, "\x00\x01", raw.Text("x"), "\x00"),
			"\x90\x03\x00\x01\x00"},
		"an incomplete shared filter": {plain,
			raw.Packet(raw.Subscribe, "\x00\x01", raw.Text("$share/g"), "\x00"), "\x90\x03\x00\x01\x80"},
		"packet id 0": {plain, raw.Packet(raw.QoS1, raw.Text("t"), "\x00\x00"), raw.Ack(raw.PubAck, 0)},
		"a topic that is too long": {connect: plain,
			packet: raw.Packet(raw.QoS0, raw.Text(strings.Repeat("a/", 3000)))},
		"a large PUBLISH before the CONNACK": {
			connect: plain + raw.Packet(raw.QoS0, raw.Text("t"), strings.Repeat("x", 100_000))},
	} {
		t.Run(name, func(t *testing.T) {
			c := raw.Dial(t, b.address())
			c.Send(x.connect)
			c.Expect(raw.Ack(raw.ConnAck, 0))
			c.Send(x.packet)
			if x.answer != "" {
				c.Expect(x.answer)
			}
			c.Ping()
		})
	}

	exact, all := b.open(raw.Login{}), b.open(raw.Login{Version: 5})
	exact.Subscribe("line/a\r\n", 0)
	all.Subscribe("line/+", 0)
	b.publish(raw.QoS1, "line/a\r\n", "x")
	exact.Expect(exact.Message(raw.QoS0, 0, "line/a\r\n", "x"))
	all.Expect(all.Message(raw.QoS0, 0, "line/a\ufffd\ufffd", "x"))

	login := raw.Login{ID: "acks", Resume: true}
	c := b.open(login)
	c.Subscribe("two", 2)
	b.publish(raw.QoS2, "two", "a", "b")
	c.Expect(c.Message(raw.QoS2, 1, "two", "a"), c.Message(raw.QoS2, 2, "two", "b"))
	c.Send(raw.Ack(raw.PubAck, 1), raw.Ack(raw.PubComp, 2))
	c.Ping()
	b.resume(login).Ping()
}

func TestANonPersistentJMSMessageIsRepeatedUntilItIsAcknowledged(t *testing.T) {
	b := start(t, "", "")
	login := raw.Login{ID: "c", Resume: true}
	c, j := b.open(login), b.jms()
	c.Subscribe("t", 2)
	p, err := j.Producer(j.ctx, client.Topic("t"))
	must.OK(t, err)
	must.OK(t, p.Send(j.ctx, client.NewText("x"), client.NonPersistent()))
	c.Expect(c.Message(raw.QoS1, 1, "t", "x"))
	b.resume(login).Expect(c.Message(raw.QoS1|raw.Dup, 1, "t", "x"))
}

func TestWithCompositeTopicsACommaSeparatesTopics(t *testing.T) {
	t.Parallel()
	for _, options := range []string{"?", virtualOption + "&amp;"} {
		b := startAnother(t, "a", options+"transport.compositeTopics=true", "")
		c := b.open(raw.Login{ID: "c", Resume: true})
		for _, filter := range []string{"a/1", "a/2", "a/3"} {
			c.Subscribe(filter, 1)
		}
		b.publish(raw.QoS1, "a/3,$SYS/x", "dropped")
		b.publish(raw.QoS1, "a/1, a/2,", "x")
		c.Expect(c.Message(raw.QoS1, 1, "a/1", "x"), c.Message(raw.QoS1, 2, "a/2", "x"))
		c.Ping()
	}
}
