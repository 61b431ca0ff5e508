package mqtt

import (
	"hopwire/internal/base/loop"
	"hopwire/internal/broker"
	"hopwire/internal/domain/message"
	"hopwire/internal/front"
	"hopwire/internal/front/converter"
	"hopwire/internal/netio/session"
)

// Simulated is a connection of the simulation. Its reader, its state and its encoder are the real
// ones, but all run on the loop.
type Simulated struct {
	client  *converter.Client
	reader  *reader
	encoder encoder
}

// Simulate registers a connection with a broker. virtual selects
// mqtt-virtual-topic-subscriptions.
func Simulate(b *broker.Broker, env loop.Env, out converter.Session, id message.ConnectionID,
	virtual bool) *Simulated {
	settings := &Settings{packetLimit: maxPacket, linkStealing: true, virtual: virtual}
	conn := front.Simulated(b, Protocol.Name, string(id))
	conn.LinkStealing, conn.Paced = true, true
	s := &Simulated{client: newConnection(conn, settings).client}
	s.client.ID = id
	s.reader = &reader{Settings: settings, stream: trustedStream{}, add: s.client.Receive}
	s.client.UpOn(out, env)
	return s
}

// trustedStream is a stream without the limits that apply before a login. Nothing else of it is
// used then.
type trustedStream struct{ stream }

func (trustedStream) Trusted() bool { return true }

// Receive executes one whole packet.
func (s *Simulated) Receive(packet []byte) {
	s.reader.now = s.client.Loop().Wall()
	_, _, _ = s.reader.packet(packet) // an invalid packet becomes a frame, not an error
}

// Encode returns the packet of a frame that was given to the Session. It may be empty.
func (s *Simulated) Encode(frame message.Command) ([]byte, error) {
	if r, ok := frame.(*session.Revocable); ok {
		r.Revoke() // it is written, so nobody else can
		frame = r.Command
	}
	var payload []byte
	s.encoder.apart = func(_ int, body []byte) { payload = body }
	packet, err := s.encoder.append(nil, frame)
	return append(packet, payload...), err
}

// Down ends the connection.
func (s *Simulated) Down(err error) { s.client.Down(err) }
