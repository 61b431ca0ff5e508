package audit

import (
	"encoding/binary"
	"math"

	"hopwire/internal/message"
)

// A message that is under way twice has forks: copies with one key that come by different ways. A
// queue drops an arrival for one that came the same way, or for one that has never left it, and for
// no other. So whatever a copy is dropped for leaves its broker later than that copy left its last
// one, or not at all: no two can each be dropped for the other.

// The highest bits of a message.Way.
const (
	revoked = told << 1      // the record ends the receipt that has the same key but for this bit
	told    = message.WayBit // there is a way: topics, and the stores of earlier versions, have none
)

// mostForks is how many receipts one key has at most, since a peer can make up any number of ways.
// What came by an older one would be taken again.
const mostForks = 64

// tailBytes is how much of a key tells the way; the others name the message.
const tailBytes = 4

// Over gives the key under which an arrival in a queue is recorded: its tail tells the way to who
// has the plain key.
func Over(key message.ReceiptKey, way uint32) message.ReceiptKey {
	binary.BigEndian.PutUint32(key[len(key)-tailBytes:], tail(key)^way)
	return key
}

// After is Over for an arrival in a topic, and tells by how many hops it came. That of a
// neighbour's own message is the plain key.
func After(key message.ReceiptKey, hops int) message.ReceiptKey {
	return Over(key, uint32(min(max(0, hops-1), math.MaxUint8)))
}

func tail(key message.ReceiptKey) uint32 {
	return binary.BigEndian.Uint32(key[len(key)-tailBytes:])
}

func bare(key message.ReceiptKey) message.ReceiptKey { return Over(key, tail(key)) }

// with gives the receipt that holds and was recorded under this very key: e, an older one, or nil.
func (e *receipt) with(key message.ReceiptKey) *receipt {
	for e != nil && (e.void || e.tail != tail(key)) {
		e = e.older
	}
	return e
}

// Covers tells what is known of an arrival that this one may be dropped for. Where either has no
// way (0), they are taken to have come the same.
func (r *Receipts) Covers(key message.ReceiptKey, way uint32) State {
	state := Unknown
	for e := r.known[bare(key)]; e != nil; e = e.older {
		ours := e.tail ^ tail(key)
		if !e.void && ours&revoked == 0 && (ours == way || !e.left || way == 0 || ours&told == 0) {
			state = max(state, e.state)
		}
	}
	return state
}

// Left says that a copy that came with this key was handed to a bridge. Whatever comes of that, the
// peer may have it.
func (r *Receipts) Left(key message.ReceiptKey) {
	for e := r.known[bare(key)]; e != nil; e = e.older {
		e.left = true
	}
}

// TakeAsLeft says whether the copies of the receipts that are added from here on may have left.
func (r *Receipts) TakeAsLeft(left bool) { r.left = left }

// Revoke ends the receipts of a key, so that what comes with it is taken again. For each that is in
// the store it calls claim with a key of which the Claim does that, now and after a start.
func (r *Receipts) Revoke(key message.ReceiptKey,
	claim func(peer message.BrokerID, key message.ReceiptKey)) {
	for e := r.known[bare(key)]; e != nil; e = e.older {
		way := e.tail ^ tail(key)
		if e.void || way&revoked != 0 {
			continue
		}
		for peer, l := range r.peers {
			if e.of == &l.stored {
				claim(peer, Over(key, way|revoked))
			}
		}
		e.void = true
	}
}
