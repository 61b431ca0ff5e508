package sim

import (
	"encoding/binary"
	"errors"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/front/mqtt"
)

// mqttPacket is one MQTT packet on a cable.
type mqttPacket struct {
	message.Header
	bytes []byte
}

// The first bytes of MQTT's packets, without the flags of PUBLISH.
const (
	mqttConnect     = 0x10
	mqttConnAck     = 0x20
	mqttPublish     = 0x30
	mqttPubAck      = 0x40
	mqttPubRec      = 0x50
	mqttPubRel      = 0x62
	mqttPubComp     = 0x70
	mqttSubscribe   = 0x82
	mqttSubAck      = 0x90
	mqttUnsubscribe = 0xa2
	mqttPing        = 0xc0
	mqttDisconnect  = 0xe0
)

func newPacket(first byte, body []byte) *mqttPacket {
	return &mqttPacket{bytes: append(binary.AppendUvarint([]byte{first}, uint64(len(body))), body...)}
}

func appendText(b []byte, text string) []byte {
	return append(binary.BigEndian.AppendUint16(b, uint16(len(text))), text...)
}

// cutSized splits b after a part that begins with its length as a variable byte integer.
func cutSized(b []byte) (part, rest []byte) {
	size, n := binary.Uvarint(b)
	return b[n : n+int(size)], b[n+int(size):]
}

// mqttSocket is a broker's end of a device's connection. It implements converter.Session.
type mqttSocket struct {
	process   *process
	end       *end
	front     *mqtt.Simulated
	heard     time.Duration // when the last packet arrived
	read      uint64        // bytes
	written   uint64
	onWritten func()
	cut       bool
	ended     bool
}

func (p *process) acceptDevice(e *end, id message.ConnectionID, virtual bool) {
	s := &mqttSocket{process: p, end: e}
	e.env, e.down = p.env, s.down
	e.recv = func(c message.Command) {
		s.heard = p.env.Mono()
		packet := c.(*mqttPacket).bytes
		s.read += uint64(len(packet))
		s.front.Receive(packet)
	}
	p.ends = append(p.ends, e)
	p.env.post(func() { s.front = mqtt.Simulate(p.core, p.env, s, id, virtual) })
}

func (s *mqttSocket) down(err error) {
	if !s.ended {
		s.ended = true
		s.process.lose(s.end)
		s.front.Down(err)
	}
}

// Inflow shows nothing of the packets that are still on the cable.
func (s *mqttSocket) Inflow() message.Inflow {
	return message.Inflow{Bytes: s.read, Ended: s.ended}
}

func (*mqttSocket) AskRelay(func(message.Inflow)) bool { return false }

// A device waits for its CONNACK, and its output is unlimited, so these do nothing.
func (*mqttSocket) Drain()                   {}
func (*mqttSocket) Suspend()                 {}
func (*mqttSocket) Resume()                  {}
func (*mqttSocket) Trust()                   {}
func (*mqttSocket) Hold(bool)                {}
func (*mqttSocket) OnRoom(func())            {}
func (*mqttSocket) Watch(_, _ time.Duration) {}

func (*mqttSocket) Room() bool           { return true }
func (s *mqttSocket) WhenSent(f func())  { s.process.env.post(f) }
func (s *mqttSocket) Written() uint64    { return s.written }
func (s *mqttSocket) OnWritten(f func()) { s.onWritten = f }
func (s *mqttSocket) Cut()               { s.cut = true }
func (s *mqttSocket) Finish()            { s.end.finish() }

func (s *mqttSocket) Send(frame message.Command) {
	packet, err := s.front.Encode(frame)
	if err != nil {
		s.Close(err.Error())
	} else if len(packet) > 0 {
		s.end.sendOwned(&mqttPacket{bytes: packet})
	}
}

func (s *mqttSocket) DeliverFrame(frame message.Command, _ *message.Message) {
	if !s.cut {
		s.written++
		s.Send(frame)
		s.process.env.post(s.onWritten)
	}
}

func (s *mqttSocket) OnSilence(silence time.Duration, f func()) {
	env := s.process.env
	if silence == 0 || s.end.closed {
		return
	}
	left := s.heard + silence - env.Mono()
	if left <= 0 {
		f()
		return
	}
	env.After(left, func() { s.OnSilence(silence, f) })
}

func (s *mqttSocket) Close(why string) {
	s.end.close()
	s.process.env.post(func() { s.down(errors.New(why)) })
}
