package sim

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"
	"time"

	"hopwire/internal/domain/message"
)

// Device is an MQTT 5 client. Its packets pass through the real front. It keeps its half of the
// session between connections, and repeats unfinished publications as the protocol demands.
type Device struct {
	// Heard has the messages that the application received, in order.
	Heard []Publication
	// Connections has all connections, the latest last.
	Connections []*DeviceConnection
	// OnConnAck, if set, is called when a connection is accepted.
	OnConnAck func(sessionPresent bool)
	// OnMessage, if set, is called with each message that is added to Heard.
	OnMessage func(Publication)

	w        *World
	name     string
	current  *DeviceConnection // nil while it is offline
	lastID   uint16
	requests []*deviceRequest // unanswered, oldest first
	received map[uint16]bool  // the packet ids of QoS 2 whose PUBREL has not arrived
}

// Publication is a message from or to a device.
type Publication struct {
	Topic, Payload string
	QoS            uint8
	Retain         bool
	Dup            bool // in a message that a device has received
}

// DeviceSpec has the parameters of one connection.
type DeviceSpec struct {
	ClientID   string // default: the device's name
	User       string
	CleanStart bool
	Expiry     uint32       // seconds
	Will       *Publication // may be nil
	WillDelay  time.Duration
	KeepAlive  time.Duration // 0 is none
	Window     uint16        // Receive Maximum; 0 is the default
	Work       time.Duration // delays each acknowledgement
	Virtual    bool          // the connector has mqtt-virtual-topic-subscriptions
}

// DeviceConnection is one connection of a device.
type DeviceConnection struct {
	Node     *Node
	Accepted bool // the CONNACK has arrived
	Present  bool // its Session Present flag
	Code     byte // the reason code with which the broker refused or ended the connection

	spec DeviceSpec
	end  *end
}

// Open reports whether neither side has closed the connection.
func (c *DeviceConnection) Open() bool { return !c.end.closed && !c.end.gone() }

// Break closes the socket without a DISCONNECT.
func (c *DeviceConnection) Break() { c.end.close() }

// Stall delays the connection's packets for d, including those that are in transit.
func (c *DeviceConnection) Stall(d time.Duration) {
	s := c.end.socket
	s.stall = s.cable.w.now + d
}

// deviceRequest is a packet that is repeated on each connection until it is answered.
type deviceRequest struct {
	id    uint16 // 0 for a PUBLISH of QoS 0
	first byte
	body  []byte
	sent  bool
	done  func()
}

// filter returns the filter of a SUBSCRIBE or UNSUBSCRIBE, or "" for another packet.
func (r *deviceRequest) filter() string {
	if r.first != mqttSubscribe && r.first != mqttUnsubscribe {
		return ""
	}
	text := r.body[3:] // after the packet id and the empty properties
	return string(text[2 : 2+int(binary.BigEndian.Uint16(text))])
}

// Device creates a device that is not connected yet.
func (w *World) Device(name string) *Device {
	return &Device{w: w, name: name, received: map[uint16]bool{}}
}

// Current returns the connection that the device uses, or nil.
func (d *Device) Current() *DeviceConnection { return d.current }

// Connect opens a connection, and returns false if the broker is down. An earlier connection falls
// silent without being closed, as when a device changes its network.
func (d *Device) Connect(n *Node, spec DeviceSpec) bool {
	d.current = nil
	if n.process == nil || n.stopping {
		return false
	}
	name := "client " + d.name
	s := d.w.cable(name, n.cfg.Name).connect(name, n.cfg.Name)
	c := &DeviceConnection{Node: n, spec: spec, end: s.ends[0]}
	d.current, d.Connections = c, append(d.Connections, c)
	c.end.recv = func(p message.Command) { d.receive(c, p.(*mqttPacket).bytes) }
	c.end.down = func(error) {
		if d.current == c {
			d.current = nil
		}
	}
	id := message.ConnectionID(fmt.Sprintf("ID:%s-%d", d.name, len(d.Connections)))
	n.process.acceptDevice(s.ends[1], id, spec.Virtual)
	d.w.trace("%s: connects to %s", d.name, n.cfg.Name)
	c.end.sendOwned(newPacket(mqttConnect, spec.encode(cmp.Or(spec.ClientID, d.name))))
	d.keepAlive(c)
	return true
}

func (s *DeviceSpec) encode(clientID string) []byte {
	const sessionExpiry, willDelay, receiveMaximum = 0x11, 0x18, 0x21
	var flags byte
	if s.CleanStart {
		flags = 2
	}
	payload := appendText(nil, clientID)
	if w := s.Will; w != nil {
		flags |= 4 | w.QoS<<3
		if w.Retain {
			flags |= 32
		}
		payload = append(payload, 5, willDelay)
		payload = binary.BigEndian.AppendUint32(payload, uint32(s.WillDelay/time.Second))
		payload = appendText(appendText(payload, w.Topic), w.Payload)
	}
	if s.User != "" {
		flags, payload = flags|128, appendText(payload, s.User)
	}
	b := append(appendText(nil, "MQTT"), 5, flags)
	b = binary.BigEndian.AppendUint16(b, uint16(s.KeepAlive/time.Second))
	b = binary.BigEndian.AppendUint32(append(b, 8, sessionExpiry), s.Expiry)
	b = binary.BigEndian.AppendUint16(append(b, receiveMaximum), cmp.Or(s.Window, 1<<16-1))
	return append(b, payload...)
}

func (d *Device) keepAlive(c *DeviceConnection) {
	if c.spec.KeepAlive == 0 {
		return
	}
	d.w.After(c.spec.KeepAlive, func() {
		if d.current == c {
			c.end.sendOwned(newPacket(mqttPing, nil))
			d.keepAlive(c)
		}
	})
}

// Disconnect ends the current connection, with a DISCONNECT unless abruptly is set.
func (d *Device) Disconnect(abruptly bool) {
	c := d.current
	if c == nil {
		return
	}
	if !abruptly {
		c.end.sendOwned(newPacket(mqttDisconnect, nil))
	}
	c.Break()
	d.current = nil
}

// Subscribe subscribes to a filter as soon as the device is connected. done may be nil.
func (d *Device) Subscribe(filter string, qos uint8, done func()) {
	d.request(mqttSubscribe, nil, append(appendText([]byte{0}, filter), qos), done)
}

// Unsubscribe is the inverse of Subscribe.
func (d *Device) Unsubscribe(filter string) {
	d.request(mqttUnsubscribe, nil, appendText([]byte{0}, filter), nil)
}

// Publish publishes as soon as the device is connected. confirmed, which may be nil, is called
// when a broker has accepted a message of QoS 1 or 2.
func (d *Device) Publish(p Publication, confirmed func()) {
	first := mqttPublish | p.QoS<<1
	if p.Retain {
		first |= 1
	}
	d.request(first, appendText(nil, p.Topic), append([]byte{0}, p.Payload...), confirmed)
}

// request queues a packet whose id stands between head and tail.
func (d *Device) request(first byte, head, tail []byte, done func()) {
	r := &deviceRequest{first: first, done: done}
	if first&^1 != mqttPublish {
		d.lastID = max(1, d.lastID+1)
		r.id, head = d.lastID, binary.BigEndian.AppendUint16(head, d.lastID)
	}
	r.body = slices.Concat(head, tail)
	d.requests = append(d.requests, r)
	if c := d.current; c != nil && c.Accepted {
		d.transmit(c, len(d.requests)-1)
	}
}

// transmit sends the requests from an index on.
func (d *Device) transmit(c *DeviceConnection, from int) {
	for _, r := range d.requests[from:] {
		if r.sent && r.first&0xf0 == mqttPublish {
			r.first |= 8
		}
		r.sent = true
		c.end.sendOwned(newPacket(r.first, r.body))
	}
	d.requests = slices.DeleteFunc(d.requests, func(r *deviceRequest) bool { return r.id == 0 })
}

func (d *Device) receive(c *DeviceConnection, packet []byte) {
	body, _ := cutSized(packet[1:])
	switch first := packet[0]; {
	case first == mqttDisconnect:
		c.Code = body[0]
	case d.current != c || len(body) == 0:
	case first == mqttConnAck:
		d.connAck(c, body[0] == 1, body[1])
	case first&0xf0 == mqttPublish:
		d.onPublish(c, first, body)
	case first == mqttPubRel:
		delete(d.received, binary.BigEndian.Uint16(body))
		c.end.sendOwned(newPacket(mqttPubComp, body[:2]))
	default:
		d.answered(c, first, body)
	}
}

func (d *Device) connAck(c *DeviceConnection, present bool, code byte) {
	c.Accepted, c.Present, c.Code = code == 0, present, code
	d.w.trace("%s: CONNACK %#x from %s, present: %v", d.name, code, c.Node.cfg.Name, present)
	if !c.Accepted {
		return
	}
	if !present {
		clear(d.received)
	}
	d.transmit(c, 0)
	if d.OnConnAck != nil {
		d.OnConnAck(present)
	}
}

// answered handles the broker's answer to a request.
func (d *Device) answered(c *DeviceConnection, first byte, body []byte) {
	id := binary.BigEndian.Uint16(body)
	i := slices.IndexFunc(d.requests, func(r *deviceRequest) bool { return r.id == id })
	if i < 0 {
		return
	}
	r := d.requests[i]
	done := r.done
	refused := len(body) > 2 && body[2] >= 0x80 || first == mqttSubAck && body[len(body)-1] >= 0x80
	if first == mqttPubRec && !refused {
		*r = deviceRequest{id: id, first: mqttPubRel, body: body[:2]}
		c.end.sendOwned(newPacket(r.first, r.body))
	} else {
		d.requests = slices.Delete(d.requests, i, i+1)
	}
	// An UNSUBACK can overtake a SUBACK that waits for other brokers. Repeating that SUBSCRIBE on the
	// next connection would undo the UNSUBSCRIBE.
	if r.first == mqttUnsubscribe && !refused {
		earlier := slices.DeleteFunc(slices.Clone(d.requests[:i]), func(x *deviceRequest) bool {
			return x.first == mqttSubscribe && x.filter() == r.filter()
		})
		d.requests = append(earlier, d.requests[i:]...)
	}
	if done != nil && !refused {
		done()
	}
}

func (d *Device) onPublish(c *DeviceConnection, first byte, body []byte) {
	n := 2 + int(binary.BigEndian.Uint16(body))
	p := Publication{Topic: string(body[2:n]), QoS: first >> 1 & 3, Retain: first&1 != 0,
		Dup: first&8 != 0}
	id, rest, isNew := body[n:n], body[n:], true
	if p.QoS > 0 {
		id, rest = rest[:2], rest[2:]
	}
	_, payload := cutSized(rest)
	p.Payload = string(payload)
	answer := byte(mqttPubAck)
	if p.QoS == 2 {
		number := binary.BigEndian.Uint16(id)
		answer, isNew, d.received[number] = mqttPubRec, !d.received[number], true
	}
	if isNew {
		d.w.trace("%s: hears %s %s at %s", d.name, p.Topic, p.Payload, c.Node.cfg.Name)
		d.Heard = append(d.Heard, p)
		if d.OnMessage != nil {
			d.OnMessage(p)
		}
	}
	if p.QoS == 0 {
		return
	}
	d.w.After(c.spec.Work, func() {
		if d.current == c {
			c.end.sendOwned(newPacket(answer, id))
		}
	})
}
