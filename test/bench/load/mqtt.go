package load

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"io"
	"slices"
)

// The first bytes of MQTT's packets.
const (
	mqttConnect    = 0x10
	mqttConnAck    = 0x20
	mqttPublish    = 0x30 // at QoS 0
	mqttPublish1   = 0x32
	mqttPubAck     = 0x40
	mqttSubscribe  = 0x82
	mqttSubAck     = 0x90
	mqttDisconnect = 0xe0
)

// mqtt is a client of MQTT 3.1.1. A queue is a shared subscription. A Persistent load has QoS 1 and
// persistent sessions, and any other QoS 0.
type mqtt struct {
	*conn
	o     Options
	topic []byte // encoded
	id    uint16 // of the last PUBLISH of QoS 1; 0 before the first
	head  []byte // its topic and id
}

func newMQTT(c *conn, o Options) *mqtt {
	return &mqtt{conn: c, o: o, topic: mqttText(o.name())}
}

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
	if got != kind || int(size) < head {
		return nil, fmt.Errorf("packet %#x of %d bytes instead of %#x", got, size, kind)
	}
	packet, err := c.next(int(size))
	if err != nil {
		return nil, err
	}
	return packet[head:], nil
}

// granted reads a response that has a return code after head bytes, which must be want.
func (c *mqtt) granted(kind byte, head int, want byte) error {
	code, err := c.expect(kind, head)
	if err == nil && !slices.Equal(code, []byte{want}) {
		return fmt.Errorf("the broker answered with code %d", code)
	}
	return err
}

func (c *mqtt) qos() byte {
	if c.o.Persistent {
		return 1
	}
	return 0
}

func (c *mqtt) greet() error { return cmp.Or(c.connect(), c.connected()) }

func (c *mqtt) connect() error {
	const level = 4
	cleanSession := (1 - c.qos()) << 1
	c.write(mqttConnect, append(mqttText("MQTT"), level, cleanSession, 0, 0), mqttText(c.name))
	return nil
}

func (c *mqtt) connected() error { return c.granted(mqttConnAck, 1, 0) }

// disconnect waits until the broker has closed the connection.
func (c *mqtt) disconnect() error {
	c.write(mqttDisconnect, nil, nil)
	_, err := io.Copy(io.Discard, c.in)
	return err
}

func (c *mqtt) announce() error { return nil }

func (c *mqtt) subscribe() error {
	filter := c.o.name()
	if !c.o.topic() {
		filter = "$share/all/" + filter
	}
	c.write(mqttSubscribe, []byte{0, 1}, append(mqttText(filter), c.qos()))
	return nil
}

func (c *mqtt) send(body []byte) error {
	c.write(mqttPublish, c.topic, body)
	return nil
}

func (c *mqtt) request(body []byte) error {
	c.id = max(1, c.id+1)
	c.head = binary.BigEndian.AppendUint16(append(c.head[:0], c.topic...), c.id)
	c.write(mqttPublish1, c.head, body)
	return nil
}

func (c *mqtt) confirmation() error {
	if c.id == 0 {
		return c.granted(mqttSubAck, 2, c.qos())
	}
	_, err := c.expect(mqttPubAck, 2)
	return err
}

func (c *mqtt) receive() ([]byte, error) {
	if c.qos() == 0 {
		return c.expect(mqttPublish, len(c.topic))
	}
	rest, err := c.expect(mqttPublish1, len(c.topic))
	if err != nil {
		return nil, err
	}
	c.write(mqttPubAck, rest[:2], nil)
	return rest[2:], nil
}
