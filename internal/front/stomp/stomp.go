// Package stomp is the front.Protocol for STOMP 1.0 to 1.2, in ActiveMQ's dialect. It is built as
// package converter describes:
//
//	frame.go, send.go                  the reader: frames, and the message of a SEND
//	connection.go, subscription.go     the state on the loop
//	ack.go, transaction.go             acknowledgements and transactions, also on the loop
//	receipt.go                         receipts, and the messages that wait for them
//	polling.go                         what stomp-php's polling workers need
//	encode.go, transform.go            the encoder
//	advisory.go, xstream.go            the bodies of advisories and maps, in XML or JSON
//	xstream_parse.go                   the map in the body of a SEND
//
// docs/reference/stomp-rules.md lists the limits and the differences from ActiveMQ.
package stomp

import (
	"cmp"
	"errors"
	"math"
	"strconv"
	"strings"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/front"
	"hopwire/internal/front/converter"
	"hopwire/internal/netio/session"
	"hopwire/internal/netio/transport"
)

// Protocol is STOMP.
var Protocol = front.Protocol{Name: "STOMP", Configure: configure}

// Settings are the options of a connector.
type Settings struct {
	limits       limits
	heartBeat    heartBeat // for a client that sends none
	grace        float64   // hbGracePeriodMultiplier
	likeActiveMQ bool      // activeMQMapping
}

// limits are the sizes that the body of a client's frame may have, in bytes. ActiveMQ counts the
// headers towards maxFrameSize too, but that would refuse frames which Hopwire 0.2.0 accepts.
type limits struct {
	frame int // maxFrameSize
	body  int // maxDataLength
}

// limitsOf returns a connector's limits. One that is not set does not restrict the other.
func limitsOf(o transport.Options) (l limits, err error) {
	if l.frame, err = converter.FrameLimit(o); err != nil {
		return l, err
	}
	l.body, err = converter.Size(o, "maxDataLength", l.frame)
	if _, set := o.ProtocolOption("maxFrameSize"); !set {
		l.frame = math.MaxInt32
	}
	return l, err
}

// SettingsOf validates the options of a connector's URI.
func SettingsOf(o transport.Options) (s Settings, err error) {
	if s.limits, err = limitsOf(o); err != nil {
		return s, err
	}
	s.likeActiveMQ = converter.ShowsLikeActiveMQ(o)
	if s.heartBeat, err = parseHeartBeat(cmp.Or(o.Protocol["defaultHeartBeat"], "0,0")); err != nil {
		return s, refuse("option transport.defaultHeartBeat: %w", err)
	}
	s.grace, err = strconv.ParseFloat(cmp.Or(o.Protocol["hbGracePeriodMultiplier"], "1"), 64)
	if err != nil || math.IsNaN(s.grace) || s.grace < 0 || s.grace > maxGrace {
		return s, refuse("option transport.hbGracePeriodMultiplier must be a number from 0 to %d",
			maxGrace)
	}
	return s, nil
}

func configure(o transport.Options) (front.Acceptor, error) {
	s, err := SettingsOf(o)
	if err != nil {
		return nil, err
	}
	return func(c *front.Conn) (session.Codec, session.Handler) {
		return codec{&s}, newConnection(c, &s).client
	}, nil
}

const maxGrace = 1000

// codec is the session.Codec of STOMP.
type codec struct{ *Settings }

// Name implements session.Codec.
func (codec) Name() string { return "STOMP" }

// Greeting implements session.Codec.
func (codec) Greeting(*session.Stream) ([]byte, error) { return nil, nil }

// Handshake implements session.Codec. It only checks that the client speaks a text protocol.
func (c codec) Handshake(s *session.Stream) (session.Agreement, error) {
	r := newReader(s, c.limits)
	start, err := r.input.Peek(1)
	if err != nil {
		return session.Agreement{}, err
	}
	if first := start[0]; first != '\n' && first != '\r' && (first < ' ' || first > '~') {
		return session.Agreement{}, errors.New("it speaks a binary protocol, such as OpenWire, MQTT" +
			" or TLS")
	}
	e := &encoder{apart: s.WriteApart, end: frameEnd(s.SendsMessages())}
	return session.Agreement{Reader: r, Encoder: session.FrameEncoder(e.append)}, nil
}

// version is a version of STOMP.
type version uint8

const (
	v10 version = iota
	v11
	v12
)

var versionNames = [...]string{v10: "1.0", v11: "1.1", v12: "1.2"}

// negotiate returns the highest version of an accept-version header that is supported.
func negotiate(accepted string) (best version, ok bool) {
	for name := range strings.SplitSeq(accepted, ",") {
		for v, known := range versionNames {
			if strings.TrimSpace(name) == known {
				best, ok = max(best, version(v)), true
			}
		}
	}
	return best, ok
}

// heartBeat is the header of that name, as a client sends it. 0 means never.
type heartBeat struct{ sends, wants time.Duration }

// minHeartBeat limits the rate of heart-beats that a client can ask for.
const minHeartBeat = 100 * time.Millisecond

func parseHeartBeat(text string) (heartBeat, error) {
	var both [2]time.Duration
	first, second, _ := strings.Cut(text, ",")
	for i, part := range []string{first, second} {
		ms, err := strconv.ParseInt(strings.TrimSpace(part), 10, 64)
		if err != nil {
			return heartBeat{}, refuse("%.40q is not two numbers of milliseconds, such as 10000,10000",
				text)
		}
		if ms > 0 {
			both[i] = max(minHeartBeat, time.Duration(min(ms, math.MaxInt32))*time.Millisecond)
		}
	}
	return heartBeat{both[0], both[1]}, nil
}

// refuse returns the error for a frame that breaks the protocol.
func refuse(format string, args ...any) error {
	return message.Errorf(message.Protocol, format, args...)
}
