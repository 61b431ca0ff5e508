package roaming

import (
	"cmp"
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

// TopicRefusal returns the reason if err says that a link on the path of Carry does not carry the
// message's topic, and otherwise "". Only the text of an error crosses a link.
func TopicRefusal(err error) message.Reason {
	if err == nil || !strings.Contains(err.Error(), cannotForward) {
		return ""
	}
	_, why, _ := strings.CutLast(err.Error(), ": ")
	if !ConcernsTopic(message.Reason(why)) {
		return ""
	}
	return message.Reason(why)
}

// WasNotPassedOn reports whether err says that a broker on the path of Carry has not sent the
// message to the next broker, for whatever reason.
func WasNotPassedOn(err error) bool {
	return err != nil &&
		(strings.Contains(err.Error(), cannotForward) || strings.Contains(err.Error(), DoesNotRelay))
}

// These parts of error texts belong to the protocol, because other brokers read them.
const (
	cannotForward = "cannot forward a subscriber's message"
	// DoesNotRelay is in the refusal of a message that has come over a link outside the scope.
	DoesNotRelay = "does not pass a subscriber's messages on"
)

// Carry sends a message of a durable subscription that is moving to the last broker of path. If it
// returns no error, it later calls done with that broker's answer. m must not be shared.
func (w *Network) Carry(path []message.BrokerID, m *message.Message, done func(error)) error {
	n, refusal := w.carrierOf(path[0], m)
	if n == nil {
		return message.Errorf(message.Unavailable, "broker %s %s to %.200s: %s", w.rt.Name,
			cannotForward, path[0], cmp.Or(refusal, message.BridgeDown))
	}
	network.SetTargets(m, path[1:])
	n.Carrier.Carry(m, done)
	return nil
}
