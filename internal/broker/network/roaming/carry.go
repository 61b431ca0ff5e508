package roaming

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"hopwire/internal/broker/access"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// This file chooses the link for the messages of a durable subscription that moves or is copied.

// carrierOf returns the newest link that forwards a message to a peer. If the peer's links all
// refuse the message, it returns the newest link's reason instead. It returns neither if no link
// forwards to the peer.
func (w *Network) carrierOf(peer message.BrokerID, m *message.Message,
) (_ *neighbour, refusal message.Reason) {
	for _, n := range slices.Backward(w.byPeer[peer]) {
		if n.Carrier == nil {
			continue
		}
		why := n.refuses(m)
		if why == "" {
			return n, ""
		}
		refusal = cmp.Or(refusal, why)
	}
	return nil, refusal
}

func (n *neighbour) refuses(m *message.Message) message.Reason {
	if !n.Permissions.Has(access.Read, m.Destination) {
		return message.AccessDenied
	}
	return n.Carrier.Refuses(m)
}

// Forwards reports whether a link forwards messages to a peer.
func (w *Network) Forwards(peer message.BrokerID) bool {
	return slices.ContainsFunc(w.byPeer[peer], func(n *neighbour) bool { return n.Carrier != nil })
}

// Refuses returns why the open links to a peer never carry a message. It returns "" if one of them
// does, or if there is no such link, because a link may come back.
func (w *Network) Refuses(peer message.BrokerID, m *message.Message) message.Reason {
	_, refusal := w.carrierOf(peer, m)
	return refusal
}

// Carries reports whether links forward the messages of some topics to a peer.
func (w *Network) Carries(peer message.BrokerID, topics message.Destination) bool {
	isRefused := func(topic message.Destination) bool {
		return w.Refuses(peer, &message.Message{Destination: topic}) != ""
	}
	return w.Forwards(peer) && !slices.ContainsFunc(topics.Split(), isRefused)
}

// ConcernsTopic reports whether a link's refusal holds for all messages of the same topic.
func ConcernsTopic(why message.Reason) bool {
	return why == message.Excluded || why == message.NotIncluded || why == message.AccessDenied
}

// notCarriedClass and a reason code are the class of the exception with which a broker on the path
// of Carry refuses to pass a message on. Only the class and the text of an error cross a link.
const notCarriedClass = "hopwire.NotCarried."

// NotCarried returns the error of a broker that does not pass a message on to the next broker.
func (w *Network) NotCarried(next message.BrokerID, why message.Reason) error {
	text := fmt.Sprintf("broker %s cannot forward a subscriber's message to %.200s: %s", w.rt.Name,
		next, why)
	return message.Errorf(message.Unavailable, "%w", &message.Throwable{
		Class: notCarriedClass + string(why), Message: text, Kind: message.Unavailable})
}

// WhyNotCarried returns the reason if err is from NotCarried, on any broker, and otherwise "".
func WhyNotCarried(err error) message.Reason {
	if t, ok := errors.AsType[*message.Throwable](err); ok {
		if why, found := strings.CutPrefix(t.Class, notCarriedClass); found {
			return message.Reason(why)
		}
	}
	return ""
}

// Carry sends a message of a durable subscription that is moving to the last broker of path. If it
// returns no error, it later calls done with that broker's answer. m must not be shared.
func (w *Network) Carry(path []message.BrokerID, m *message.Message, done func(error)) error {
	n, refusal := w.carrierOf(path[0], m)
	if n == nil {
		return w.NotCarried(path[0], cmp.Or(refusal, message.BridgeDown))
	}
	network.SetTargets(m, path[1:])
	n.Carrier.Carry(m, done)
	return nil
}
