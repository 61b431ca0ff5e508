package client

import "hopwire/openwire"

// auditDepth is how many acknowledged messages a connection remembers.
const auditDepth = 8192

// messageKey is the comparable form of a message id.
type messageKey struct {
	producer openwire.ProducerId
	sequence int64
	text     string // for foreign ids, which have no producer
}

func keyOf(id *openwire.MessageId) messageKey {
	if id == nil {
		return messageKey{}
	}
	if id.ProducerID == nil {
		return messageKey{sequence: id.ProducerSequenceID, text: id.TextView}
	}
	key := messageKey{producer: *id.ProducerID, sequence: id.ProducerSequenceID}
	key.producer.Empty = 0
	if key.producer.ConnectionID == "" {
		key.text = id.TextView
	}
	return key
}

// auditKey identifies a message together with where it was received. The same message on another
// destination, or in another subscription of a topic, is not a duplicate.
type auditKey struct {
	message messageKey
	place   string
}

// audit remembers the last acknowledged messages and their link, because a lost link may have lost
// their acknowledgements. It is used only with failover.
type audit struct {
	epochs map[auditKey]int
	ring   []auditKey
	next   int
}

func (a *audit) add(key auditKey, epoch int) {
	if a.epochs == nil {
		a.epochs = map[auditKey]int{}
	}
	if _, known := a.epochs[key]; !known {
		if len(a.ring) < auditDepth {
			a.ring = append(a.ring, key)
		} else {
			delete(a.epochs, a.ring[a.next])
			a.ring[a.next] = key
			a.next = (a.next + 1) % auditDepth
		}
	}
	a.epochs[key] = epoch
}

// duplicate reports whether a message that arrives on the link of this epoch was acknowledged on an
// older one. On the same link, a broker resends a message only on purpose.
func (a *audit) duplicate(key auditKey, epoch int) bool {
	then, known := a.epochs[key]
	return known && then < epoch
}
