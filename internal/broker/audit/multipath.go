package audit

import (
	"encoding/binary"
	"math"

	"hopwire/internal/domain/message"
)

// A message can be in the network twice: after an in-doubt timeout, with forwardAhead, behind an
// ActiveMQ broker, or after its producer failed over. These multipath duplicates have the same key
// but arrive by different paths. If a known key were enough to drop a message, two brokers could
// each drop one duplicate in favour of the other, and the message would be lost.
//
// A queue therefore drops an arrival only if an earlier one came by the same path, or has never
// been forwarded from here. The survivor is then always forwarded later than the dropped message
// was, or not at all, so there can be no cycle. Delivering twice is preferred to losing a message.
//
// The path hash is XORed into the last four bytes of the stored key, which keeps the record format
// unchanged and leaves 96 bits to identify the message.

// The top two bits of the path hash in a record.
const (
	revoked = hasPath << 1        // the record cancels the one whose key differs only in this bit
	hasPath = message.PathHashBit // unset for topics and in stores of earlier versions
)

// maxPathsPerKey limits the records of one key, because a peer can invent any number of paths. A
// resend by an older path is accepted again.
const maxPathsPerKey = 64

// tailBytes is the part of a key that carries the path hash.
const tailBytes = 4

// WithPath returns the key under which an arrival in a queue is recorded. The path hash can be
// recovered from it with the plain key.
func WithPath(key message.DedupKey, pathHash uint32) message.DedupKey {
	binary.BigEndian.PutUint32(key[len(key)-tailBytes:], tail(key)^pathHash)
	return key
}

// WithHops is WithPath for a topic, where the key carries the hop count instead. For one hop it is
// the plain key.
func WithHops(key message.DedupKey, hops int) message.DedupKey {
	return WithPath(key, uint32(min(max(0, hops-1), math.MaxUint8)))
}

func tail(key message.DedupKey) uint32 {
	return binary.BigEndian.Uint32(key[len(key)-tailBytes:])
}

func bare(key message.DedupKey) message.DedupKey { return WithPath(key, tail(key)) }

// with returns the newest record in the chain from e that has exactly this key and is not revoked,
// or nil.
func (e *record) with(key message.DedupKey) *record {
	for e != nil && (e.void || e.tail != tail(key)) {
		e = e.older
	}
	return e
}

// Covers returns the best state among the earlier arrivals in favour of which this one may be
// dropped. If either has no path hash (0), they count as having come by the same path.
func (r *Records) Covers(key message.DedupKey, pathHash uint32) State {
	state := Unknown
	for e := r.known[bare(key)]; e != nil; e = e.older {
		ours := e.tail ^ tail(key)
		if !e.void && ours&revoked == 0 && (ours == pathHash || !e.forwarded || pathHash == 0 ||
			ours&hasPath == 0) {
			state = max(state, e.state)
		}
	}
	return state
}

// MarkForwarded records that a message with this key was passed to a bridge, so that a peer may
// have it whatever the outcome.
func (r *Records) MarkForwarded(key message.DedupKey) {
	for e := r.known[bare(key)]; e != nil; e = e.older {
		e.forwarded = true
	}
}

// AssumeForwarded sets whether records added from now on are marked as forwarded.
func (r *Records) AssumeForwarded(forwarded bool) { r.forwarded = forwarded }

// Revoke cancels the records of a key, so that the message is accepted again. For each stored
// record it calls claim with the key of a revocation. Passing that key to AddPending makes the
// revocation survive a restart.
func (r *Records) Revoke(key message.DedupKey,
	claim func(peer message.BrokerID, key message.DedupKey)) {
	for e := r.known[bare(key)]; e != nil; e = e.older {
		pathHash := e.tail ^ tail(key)
		if e.void || pathHash&revoked != 0 {
			continue
		}
		for peer, l := range r.peers {
			if e.of == &l.stored {
				claim(peer, WithPath(key, pathHash|revoked))
			}
		}
		e.void = true
	}
}
