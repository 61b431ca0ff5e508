package load

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
)

// The first bytes of MQTT's packets.
const (
	mqttConnect   = 0x10
	mqttConnAck   = 0x20
	mqttPublish   = 0x30 // at QoS 0
	mqttSubscribe = 0x82
	mqttSubAck    = 0x90
)

// mqtt is a client of MQTT 3.1.1 at QoS 0. A queue is a shared subscription.
type mqtt struct {
	*conn
	o     Options
	topic []byte // encoded
}

func newMQTT(c *conn, o Options) *mqtt { return &mqtt{c, o, mqttText(o.name())} }

func mqttText(s string) []byte {
	return append(binary.BigEndian.AppendUint16(nil, uint16(len(s))), s...)
}

func (c *mqtt) write(kind byte, head, payload []byte) {
	c.out = binary.AppendUvarint(append(c.out, kind), uint64(len(head)+len(payload)))
	c.out = append(append(c.out, head...), payload...)
}

// expect reads a packet of the given kind, and returns its content after head bytes.
func (c *mqtt) expect(kind byte, head int) ([]byte, error) {
	got, err := c.in.ReadByte()
	if err != nil {
		return nil, err
	}
	size, err := binary.ReadUvarint(c.in)
	if err != nil {
		return nil, err
	}
	if got != kind || int(size) <= head {
		return nil, fmt.Errorf("packet %#x of %d bytes instead of %#x", got, size, kind)
	}
	packet, err := c.next(int(size))
	if err != nil {
		return nil, err
	}
	return packet[head:], nil
}

// granted reads a response that has a return code after head bytes.
func (c *mqtt) granted(kind byte, head int) error {
	code, err := c.expect(kind, head)
	if err == nil && code[0] != 0 {
		return fmt.Errorf("the broker answered with code %d", code[0])
	}
	return err
}

func (c *mqtt) greet() error {
	const level, cleanSession = 4, 2
	c.write(mqttConnect, append(mqttText("MQTT"), level, cleanSession, 0xff, 0xff), mqttText(c.name))
	return c.granted(mqttConnAck, 1)
}

func (c *mqtt) announce() error { return nil }

func (c *mqtt) subscribe() error {
	filter := c.o.name()
	if !c.o.topic() {
		filter = "$share/all/" + filter
	}
	id, qos := []byte{0, 1}, []byte{0}
	c.write(mqttSubscribe, id, slices.Concat(mqttText(filter), qos))
	return nil
}

func (c *mqtt) send(body []byte) error {
	c.write(mqttPublish, c.topic, body)
	return nil
}

func (c *mqtt) request([]byte) error     { return errors.New("QoS 0 confirms no message") }
func (c *mqtt) confirmation() error      { return c.granted(mqttSubAck, 2) }
func (c *mqtt) receive() ([]byte, error) { return c.expect(mqttPublish, len(c.topic)) }
