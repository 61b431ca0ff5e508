// Package registry lists the wire protocols of this build. Adding one takes a line here, and
// support for its scheme in package config.
package registry

import (
	"hopwire/internal/domain/message"
	"hopwire/internal/front"
	"hopwire/internal/front/amqp"
	"hopwire/internal/front/auto"
	"hopwire/internal/front/mqtt"
	"hopwire/internal/front/openwire"
	"hopwire/internal/front/stomp"
	"hopwire/internal/front/websocket"
)

// protocols maps the URI scheme of a transport connector to its protocol.
var protocols = map[string]front.Protocol{
	"tcp":     openwire.Protocol,
	"nio":     openwire.Protocol,
	"ssl":     openwire.Protocol,
	"nio+ssl": openwire.Protocol,

	"stomp":         stomp.Protocol,
	"stomp+nio":     stomp.Protocol,
	"stomp+ssl":     stomp.Protocol,
	"stomp+nio+ssl": stomp.Protocol,

	"mqtt":         mqtt.Protocol,
	"mqtt+nio":     mqtt.Protocol,
	"mqtt+ssl":     mqtt.Protocol,
	"mqtt+nio+ssl": mqtt.Protocol,

	"amqp":         amqp.Protocol,
	"amqp+nio":     amqp.Protocol,
	"amqp+ssl":     amqp.Protocol,
	"amqp+nio+ssl": amqp.Protocol,
	"amqp+ws":      websocket.Protocol(amqpSubprotocol),
	"amqp+wss":     websocket.Protocol(amqpSubprotocol),

	"ws":  overWebSocket,
	"wss": overWebSocket,

	"auto":         detected,
	"auto+nio":     detected,
	"auto+ssl":     detected,
	"auto+nio+ssl": detected,
}

var (
	overWebSocket = websocket.Protocol(
		websocket.Subprotocol{Protocol: stomp.Protocol, Framing: websocket.Text,
			Names: []string{"v12.stomp", "v11.stomp", "v10.stomp", "stomp"}},
		websocket.Subprotocol{Protocol: mqtt.Protocol, Framing: websocket.Binary,
			Names: []string{"mqtt", "mqttv3.1", "mqttv3.1.1"}},
		amqpSubprotocol)
	amqpSubprotocol = websocket.Subprotocol{Protocol: amqp.Protocol, Framing: websocket.Stream,
		Names: []string{"amqp", "AMQPWSB10"}}

	detected = auto.Protocol(
		auto.Candidate{Protocol: openwire.Protocol, Key: "default", FirstBytes: "\x00"},
		auto.Candidate{Protocol: stomp.Protocol, Key: "stomp", FirstBytes: "CS\r\n"},
		auto.Candidate{Protocol: mqtt.Protocol, Key: "mqtt", FirstBytes: "\x10"},
		auto.Candidate{Protocol: amqp.Protocol, Key: "amqp", FirstBytes: "A"})
)

// Protocol returns the protocol for the scheme of a transport connector's URI.
func Protocol(scheme string) (front.Protocol, error) {
	p, ok := protocols[scheme]
	if !ok {
		return p, message.Errorf(message.NotFound, "the transport %q is not supported", scheme)
	}
	return p, nil
}

// InProcess returns the protocol of connections from within the broker's process.
func InProcess() front.Protocol { return openwire.Protocol }
