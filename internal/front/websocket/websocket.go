// Package websocket serves protocols such as STOMP over WebSocket, for ws: and wss: connectors. The
// subprotocol of the client's upgrade request selects the protocol, which then sees an ordinary
// connection. TLS is below the WebSocket.
package websocket

import (
	"slices"
	"strings"

	"hopwire/internal/front"
	"hopwire/internal/netio/transport"
)

// Framing is how a protocol's frames are put into WebSocket messages.
type Framing uint8

const (
	// Text is one text message for each frame, or a binary one if the frame is not UTF-8.
	Text Framing = iota
	// Binary is one binary message for each frame.
	Binary
	// Stream is Binary with large frames split, because clients limit the size of a message.
	Stream
)

// Subprotocol is a protocol that a WebSocket can carry.
type Subprotocol struct {
	Protocol front.Protocol
	Framing  Framing
	// Names are its subprotocol names, the preferred one first.
	Names []string
}

// Protocol returns the protocol of a connector that serves these subprotocols. A client that names
// none of them gets the first, as it gets STOMP from ActiveMQ.
func Protocol(served ...Subprotocol) front.Protocol {
	selector := func(o transport.Options) (front.Selector, error) {
		s := &server{served: served}
		var err error
		if s.origins, err = OriginsOf(o); err != nil {
			return nil, err
		}
		for _, sub := range served {
			accept, err := sub.Protocol.Configure(o)
			if err != nil {
				return nil, err
			}
			s.choices = append(s.choices, front.Choice{Name: sub.Protocol.Name, Accept: accept})
		}
		return s.upgrade, nil
	}
	return front.Protocol{Name: "WebSocket", Select: selector}
}

// server is one connector.
type server struct {
	served  []Subprotocol
	choices []front.Choice // one for each of served
	origins Origins
}

// choose returns the index in served of the first protocol that a client offers, and the name to
// confirm.
func (s *server) choose(offered []string) (index int, name string) {
	for _, offer := range offered {
		for i, sub := range s.served {
			if !containsFold(sub.Names, offer) {
				continue
			}
			best := slices.IndexFunc(sub.Names, func(n string) bool { return containsFold(offered, n) })
			return i, sub.Names[best]
		}
	}
	return 0, ""
}

func containsFold(list []string, s string) bool {
	return slices.ContainsFunc(list, func(e string) bool { return strings.EqualFold(e, s) })
}
