// Package mqtt is the front.Protocol for MQTT 3.1, 3.1.1 and 5, with ActiveMQ's names and message
// properties. It is built as package converter describes:
//
//	reader.go, packet.go, properties.go          the reader: packets
//	connection.go, publish.go, subscription.go   the state on the loop
//	delivery.go                                  the same for messages to the client
//	encode.go                                    the encoder
//	mapping.go, topic.go                         MQTT's messages and names as those of JMS, and back
//
// ActiveMQ serves only the versions before 5, and overlooks much that their specification forbids.
// Clients rely on that, so those versions are read as leniently, and MQTT 5 is read strictly.
//
// State that outlives a connection belongs to the broker, in package sessions.
// docs/reference/mqtt-rules.md lists the limits, and the differences from ActiveMQ.
package mqtt

import (
	"cmp"
	"errors"
	"strconv"
	"strings"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/front"
	"hopwire/internal/front/converter"
	"hopwire/internal/netio/session"
	"hopwire/internal/netio/transport"
)

// Protocol is MQTT.
var Protocol = front.Protocol{Name: "MQTT", Configure: configure}

// The values of subscriptionStrategy.
const (
	defaultStrategy = "mqtt-default-subscriptions"
	virtualStrategy = "mqtt-virtual-topic-subscriptions"
)

// Settings are the options of a connector.
type Settings struct {
	packetLimit  int           // bytes
	keepAlive    time.Duration // used if the client's keep-alive is 0
	prefetch     int32         // 0 is ActiveMQ's default for each kind of subscription
	dollarTopics bool          // publishDollarTopics
	composite    bool          // compositeTopics
	linkStealing bool          // allowLinkStealing
	virtual      bool          // virtualStrategy
}

// SettingsOf validates the options of a connector's URI.
func SettingsOf(o transport.Options) (s Settings, err error) {
	if s.packetLimit, err = converter.FrameLimit(o); err != nil {
		return s, err
	}
	s.packetLimit = min(s.packetLimit, maxPacket)
	keepAlive, badKeepAlive := wholeNumber(o, "defaultKeepAlive")
	prefetch, badPrefetch := wholeNumber(o, "activeMQSubscriptionPrefetch")
	s.keepAlive, s.prefetch = time.Duration(keepAlive)*time.Millisecond, prefetch
	s.dollarTopics = strings.EqualFold(o.Protocol["publishDollarTopics"], "true")
	s.composite = strings.EqualFold(o.Protocol["compositeTopics"], "true")
	// The specification demands link stealing, so it is on unless the URI says otherwise.
	s.linkStealing = strings.EqualFold(cmp.Or(o.Protocol["allowLinkStealing"], "true"), "true")
	strategy := cmp.Or(o.Protocol["subscriptionStrategy"], defaultStrategy)
	if s.virtual = strategy == virtualStrategy; !s.virtual && strategy != defaultStrategy {
		return s, message.Errorf(message.Protocol, "option transport.subscriptionStrategy: %.80q is"+
			" neither %s nor %s", strategy, defaultStrategy, virtualStrategy)
	}
	return s, cmp.Or(badKeepAlive, badPrefetch)
}

// wholeNumber parses an integer option. It returns 0 if the option is missing or not positive.
func wholeNumber(o transport.Options, name string) (int32, error) {
	n, err := strconv.ParseInt(cmp.Or(o.Protocol[name], "0"), 10, 32)
	if err != nil && !errors.Is(err, strconv.ErrRange) { // on ErrRange, n is the nearest int32
		return 0, message.Errorf(message.Protocol, "option transport.%s: %.40q is not a whole number",
			name, o.Protocol[name])
	}
	return int32(max(n, 0)), nil
}

func configure(o transport.Options) (front.Acceptor, error) {
	s, err := SettingsOf(o)
	if err != nil {
		return nil, err
	}
	return func(c *front.Conn) (session.Codec, session.Handler) {
		c.LinkStealing = s.linkStealing
		c.Paced = true
		return codec{&s}, newConnection(c, &s).client
	}, nil
}

// codec is the session.Codec of MQTT.
type codec struct{ *Settings }

// Name implements session.Codec.
func (codec) Name() string { return "MQTT" }

// Greeting implements session.Codec.
func (codec) Greeting(*session.Stream) ([]byte, error) { return nil, nil }

// Handshake implements session.Codec. It only checks that the first packet is a CONNECT.
func (c codec) Handshake(s *session.Stream) (session.Agreement, error) {
	r := newReader(s, c.Settings)
	start, err := r.input.Peek(1)
	if err != nil {
		return session.Agreement{}, err
	}
	if start[0] != byte(connect)<<4 {
		return session.Agreement{}, errors.New("its first packet is not a CONNECT; it may speak" +
			" another protocol, such as OpenWire, HTTP or TLS")
	}
	e := &encoder{apart: s.WriteApart}
	return session.Agreement{Reader: r, Encoder: session.FrameEncoder(e.append)}, nil
}
