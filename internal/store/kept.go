package store

import (
	"strings"

	"hopwire/internal/domain/message"
)

// A store holds the consumed messages that a queue keeps (keepConsumed) like those of any queue,
// under a header of their own. That header, and each message, names the temporary queue
// "consumed:" + the queue's name.
//
// No real temporary destination is ever stored, and release 0.9.0 deletes one that it finds at its
// start. So that release never delivers such messages, on any kind of store or from a backup. It
// also replicates them unharmed as a slave, and no format has to rise.
const keptPrefix = "consumed:"

// KeptName returns the name under which the consumed messages of a queue are stored.
func KeptName(queue message.Destination) message.Destination {
	return message.Destination{Kind: message.TempQueue, Name: keptPrefix + queue.Name}
}

// KeptOf returns the queue whose consumed messages the header describes, if it is such a header.
func (h *Header) KeptOf() (queue message.Destination, isKept bool) {
	name, hasPrefix := strings.CutPrefix(h.Destination.Name, keptPrefix)
	if !hasPrefix || h.Destination.Kind != message.TempQueue {
		return queue, false
	}
	return message.Destination{Kind: message.Queue, Name: name}, true
}
