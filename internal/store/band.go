package store

import (
	"iter"

	"hopwire/internal/domain/message"
)

// Band is the stored state of the messages of one priority, in a queue or a subscription that has
// used prioritizedMessages. Its fields have the meaning of those in Header, and are whole
// sequences of that band (see message.Bands).
//
// A store treats the sequences of all bands alike, as numbers. The one exception is a reference,
// which points to the message of the topic log at its Position.
type Band struct {
	Head, Reserved Seq
	ForwardedBelow map[message.BrokerID]Seq
	DeliveredBelow Seq
}

// Band returns the band of a sequence.
func (s Seq) Band() int { return message.BandOf(uint64(s)) }

// Position returns the position of a sequence within its band.
func (s Seq) Position() Seq { return Seq(message.Position(uint64(s))) }

// AllBands iterates over band 0, which the header's own fields describe, and then over Bands.
func (h *Header) AllBands() iter.Seq[Band] {
	return func(yield func(Band) bool) {
		if !yield(Band{h.Head, h.Reserved, h.ForwardedBelow, h.DeliveredBelow}) {
			return
		}
		for _, b := range h.Bands {
			if !yield(b) {
				return
			}
		}
	}
}

// Allows reports whether Head <= seq < Reserved holds in the header or in one of its bands.
func (h *Header) Allows(seq Seq) bool {
	for b := range h.AllBands() {
		if b.Head <= seq && seq < b.Reserved {
			return true
		}
	}
	return false
}
