// Package auto serves several protocols on one port, for auto: connectors. The client speaks first
// in all of them, and its first byte selects the protocol.
package auto

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"hopwire/internal/base/advice"
	"hopwire/internal/domain/message"
	"hopwire/internal/front"
	"hopwire/internal/netio/transport"
)

// Candidate is a protocol that can be detected.
type Candidate struct {
	Protocol front.Protocol
	// Key is its name in the options auto.protocols and wireFormat.KEY.*.
	Key string
	// FirstBytes are the bytes with which a client can begin.
	FirstBytes string
}

// Protocol returns the protocol of a connector that detects these candidates.
func Protocol(all ...Candidate) front.Protocol {
	return front.Protocol{Name: "auto", Select: func(o transport.Options) (front.Selector, error) {
		d := &detector{all: all, choices: make([]front.Choice, len(all))}
		// As in ActiveMQ, a name that is not exactly a key enables nothing.
		list := o.Protocol["auto.protocols"]
		enabled := func(c Candidate) bool {
			return list == "" || slices.Contains(strings.Split(list, ","), c.Key)
		}
		for i, c := range all {
			if !enabled(c) {
				continue
			}
			accept, err := c.Protocol.Configure(optionsOf(c.Key, o))
			if err != nil {
				return nil, err
			}
			d.choices[i] = front.Choice{Name: c.Protocol.Name, Accept: accept}
		}
		if !slices.ContainsFunc(all, enabled) {
			return nil, advice.Add(
				message.Errorf(message.Protocol, "option auto.protocols names no protocol"),
				"list some of default, stomp, mqtt and amqp")
		}
		return d.detect, nil
	}}
}

type detector struct {
	all     []Candidate
	choices []front.Choice // one for each candidate; the zero value if it is switched off
}

// optionsOf returns the options for one protocol: its own wireFormat.KEY.x overrides wireFormat.x.
func optionsOf(key string, o transport.Options) transport.Options {
	all := o.WireFormat
	o.WireFormat = maps.Clone(all)
	maps.DeleteFunc(o.WireFormat, func(name, _ string) bool { return strings.Contains(name, ".") })
	for name, value := range all {
		if own, ok := strings.CutPrefix(name, key+"."); ok {
			o.WireFormat[own] = value
		}
	}
	return o
}

const tlsHandshake = 0x16

// detect is the front.Selector.
func (d *detector) detect(c *transport.Conn) (*transport.Conn, front.Choice, error) {
	first, err := c.PeekByte()
	if err != nil {
		return nil, front.Choice{}, err
	}
	i := slices.IndexFunc(d.all, func(c Candidate) bool {
		return strings.IndexByte(c.FirstBytes, first) >= 0
	})
	switch {
	case i >= 0 && d.choices[i].Accept != nil:
		return c, d.choices[i], nil
	case i >= 0:
		err = fmt.Errorf("it speaks %s, which auto.protocols does not list as %q",
			d.all[i].Protocol.Name, d.all[i].Key)
	case first == tlsHandshake:
		err = errors.New("it speaks TLS, which needs an auto+ssl connector")
	case first == 'G':
		err = errors.New("it speaks HTTP; WebSocket clients need a ws connector")
	default:
		err = fmt.Errorf("no known protocol begins with the byte 0x%02x", first)
	}
	return nil, front.Choice{}, err
}
