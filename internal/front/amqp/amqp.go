// Package amqp is the front.Protocol for AMQP 1.0. It has the structure that package converter
// describes. Package codec encodes the frames, and package mapping converts the messages:
//
//	reader.go                          the reader: frames, and the messages of transfers
//	connection.go, sasl.go, session.go the state on the loop
//	link.go, producer.go, consumer.go  links; a producer takes a client's messages
//	shared.go                          the shared subscriptions of JMS 2
//	outcome.go, transaction.go         the outcomes of deliveries, and transactions
//	encode.go                          the encoder
//
// docs/reference/amqp-rules.md lists the limits and the differences from ActiveMQ.
package amqp

import (
	"cmp"
	"maps"
	"math"
	"strconv"
	"strings"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/front"
	"hopwire/internal/front/amqp/codec"
	"hopwire/internal/front/amqp/mapping"
	"hopwire/internal/front/converter"
	"hopwire/internal/netio/session"
	"hopwire/internal/netio/transport"
)

// Protocol is AMQP 1.0.
var Protocol = front.Protocol{Name: "AMQP", Configure: configure}

const (
	// defaultFrameSize is ActiveMQ's default. After the login, frames up to this size are accepted
	// even if a smaller max-frame-size was announced.
	defaultFrameSize = 128 << 10
	// offeredFrameSize is announced by default, because such frames fit into the read buffer.
	offeredFrameSize = 64 << 10
)

// Settings are the options of a connector.
type Settings struct {
	transformer    mapping.Transformer
	outbound       mapping.Outbound
	messageLimit   int    // wireFormat.maxFrameSize, in bytes
	frameSize      int    // wireFormat.maxAmqpFrameSize, in bytes
	producerCredit uint32 // maximum number of unconfirmed messages per link
	idleTimeout    time.Duration
	allowNonSASL   bool
	rejectFailed   bool // rejectFailedDeliveries
}

// SettingsOf validates the options of a connector's URI.
func SettingsOf(o transport.Options) (s Settings, err error) {
	o = resolveSpellings(o)
	option := func(name string) string {
		value, _ := o.ProtocolOption(name)
		return value
	}
	// number parses an option. Values below 1 become 0, which means "none" or "the default".
	number := func(name string, byDefault int) int {
		n, invalid := strconv.ParseInt(cmp.Or(option(name), strconv.Itoa(byDefault)), 10, 64)
		if invalid != nil {
			err = message.Errorf(message.Protocol, "option %s: %q is not a whole number", name,
				option(name))
		}
		return int(min(max(n, 0), math.MaxInt32))
	}
	if s.messageLimit, err = converter.FrameLimit(o); err != nil {
		return s, err
	}
	s.frameSize = cmp.Or(number("maxAmqpFrameSize", offeredFrameSize), s.messageLimit)
	s.frameSize = max(min(s.frameSize, s.messageLimit), codec.MinMaxFrameSize)
	s.producerCredit = uint32(max(number("producerCredit", 1000), 1))
	if ms := number("idleTimeout", 30_000); o.InactivityMonitor {
		s.idleTimeout = time.Duration(ms) * time.Millisecond
	}
	s.outbound.LikeActiveMQ = converter.MapsLikeActiveMQ(o)
	s.outbound.OmitsType = converter.ShowsLikeActiveMQ(o)
	s.allowNonSASL = strings.EqualFold(option("allowNonSaslConnections"), "true")
	s.rejectFailed = strings.EqualFold(option("rejectFailedDeliveries"), "true")
	switch strings.ToLower(option("transformer")) { // as in ActiveMQ, any other name means native
	case "jms":
		s.transformer = mapping.JMS
	case "raw":
		s.transformer = mapping.Raw
	}
	return s, err
}

// resolveSpellings applies the names that only AMQP's options have in ActiveMQ:
// transport.wireFormat.X, which overrides the other prefixes, and the misspelt idelTimeout.
func resolveSpellings(o transport.Options) transport.Options {
	own := map[string]string{}
	if value, set := o.WireFormat["idelTimeout"]; set && o.WireFormat["idleTimeout"] == "" {
		own["idleTimeout"] = value
	}
	maps.Copy(own, o.Protocol)
	maps.Copy(own, o.AMQPWireFormat)
	o.Protocol = own
	return o
}

func configure(o transport.Options) (front.Acceptor, error) {
	s, err := SettingsOf(o)
	if err != nil {
		return nil, err
	}
	return func(c *front.Conn) (session.Codec, session.Handler) {
		return handshaker{&s}, newConnection(c, &s).client
	}, nil
}

// handshaker is the session.Codec of AMQP.
type handshaker struct{ *Settings }

// Name implements session.Codec.
func (handshaker) Name() string { return "AMQP" }

// Greeting implements session.Codec.
func (handshaker) Greeting(*session.Stream) ([]byte, error) { return nil, nil }

// Handshake implements session.Codec. It only waits for the client's first byte. The connection
// handles the protocol header, because even a wrong header must be answered.
func (h handshaker) Handshake(s *session.Stream) (session.Agreement, error) {
	r := newReader(s, h.Settings)
	if _, err := r.input.Peek(1); err != nil {
		return session.Agreement{}, err
	}
	e := encoder{apart: s.WriteApart}
	return session.Agreement{Reader: r, Encoder: session.FrameEncoder(e.append)}, nil
}
