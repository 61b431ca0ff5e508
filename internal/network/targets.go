package network

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"hopwire/internal/message"
)

// Words among the targets of a topic's message, which are no brokers.
const (
	// Passing says that the message is not for the broker that gets it.
	Passing message.BrokerID = "<passing"
	// Everybody stands for all brokers with durable subscribers where it has not been.
	Everybody message.BrokerID = "<everybody"
	// Relayed takes the place of targets that were seen to. It does not travel.
	Relayed message.BrokerID = "<relayed"
	// consigned begins the targets that a proxy stores with its copy. It does not travel.
	consigned message.BrokerID = "<consigned"
)

// shortcutPrefix begins the word of Shortcut.
const shortcutPrefix = "<shortcut "

// Shortcut is the first target of a topic's message that the peer was sent before, with so many
// brokers in its path. This copy has fewer, and is for those whom the other did not reach.
func Shortcut(hops int) message.BrokerID {
	return message.BrokerID(shortcutPrefix + strconv.Itoa(hops))
}

// ShortcutOf gives what Shortcut said; 0 if nothing.
func ShortcutOf(m *message.Message) int {
	targets := Targets(m)
	if len(targets) == 0 {
		return 0
	}
	number, is := strings.CutPrefix(string(targets[0]), shortcutPrefix)
	if !is {
		return 0
	}
	hops, _ := strconv.ParseUint(number, 10, 15) // of no number 0, of a huge one the most there is
	return int(hops)
}

// Consign gives a message that is not shared the targets with which it is to leave this broker.
func Consign(m *message.Message, to []message.BrokerID) {
	SetTargets(m, append([]message.BrokerID{consigned}, to...))
}

// Consigned gives what Consign said; nil if nothing.
func Consigned(m *message.Message) []message.BrokerID {
	targets, _ := cluster(m)
	if len(targets) < 2 || targets[0] != consigned {
		return nil
	}
	return targets[1:]
}

// Targets gives the brokers beyond this one for whose consumers a peer forwarded a message: one for
// a queue's, any number for a topic's, none when it has arrived. They travel and are stored in the
// field cluster, which ActiveMQ does not use. What a client writes there means nothing.
func Targets(m *message.Message) []message.BrokerID {
	if m.Rare == nil || len(m.BrokerPath) == 0 {
		return nil
	}
	targets, _ := cluster(m)
	return targets
}

// SetTargets changes the targets of a message that is not shared.
func SetTargets(m *message.Message, to []message.BrokerID) {
	if m.Rare != nil || to != nil {
		r := m.Few()
		_, fed := cluster(m)
		r.Cluster = append(slices.Clip(to), fed...)
		m.SetRare(r)
	}
}

// Addresser divides the targets of a topic's message among links.
type Addresser interface {
	// Targets gives those beyond the peer that are reached over the subscription's link, and Passing
	// unless it is for the peer. It is asked together with the verdict, since routes may change while
	// the message waits for room.
	Targets(m *message.Message, arrived time.Duration) []message.BrokerID
}
