package audit

import (
	"crypto/sha256"
	"encoding/binary"
	"hash/crc32"
	"sort"

	"hopwire/internal/domain/message"
)

// Checksum returns 64 bits that identify some bytes. Stores and peers have these values, so the
// function must never change. It runs on the loop for bodies of any size, which rules out SHA-256.
// A sender who constructs a collision only has its own message dropped.
func Checksum(b []byte) uint64 {
	castagnoli := crc32.MakeTable(crc32.Castagnoli) // the package builds this table only once
	return uint64(crc32.Checksum(b, castagnoli))<<32 | uint64(crc32.ChecksumIEEE(b))
}

// Derive returns another id that depends on this id and on two numbers.
func (id ID) Derive(a, b uint64) ID {
	var buf [32]byte
	for i, n := range [...]uint64{id.High, id.Low, a, b} {
		binary.BigEndian.PutUint64(buf[8*i:], n)
	}
	sum := sha256.Sum256(buf[:])
	derived, _ := ParseIDRecord(message.DedupKey(sum[:16]))
	return derived
}

// Fingerprint tells apart the messages that have the same ID. An entry whose fingerprint is 0
// makes every message with its ID a repeat. The entries that 0.6.0 has stored are of that kind.
//
// A producer's message has a checksum of its body in the low 32 bits.
//
// A derived message is one that a consumer sends with the properties of a message that it has
// received. Its ID covers the received message, its own body and its headers. Its fingerprint has
// the number of the delivery in the low 32 bits.
//
// The received message is the source of the derived message. A source has an entry too, whose
// fingerprint has the number of the first delivery from which a derived message has arrived.
type Fingerprint uint64

const (
	bodyBit    Fingerprint = 1 << 32
	derivedBit Fingerprint = 1 << 33
	// repeatableBit, in an entry, makes an exact copy from the same delivery a repeat. Without the
	// bit, such a copy is Ambiguous.
	repeatableBit Fingerprint = 1 << 34
	partBit       Fingerprint = 1 << 35 // see AsPart; it is never in an entry
	storedBits                = 1<<35 - 1
	sourceBits                = bodyBit | derivedBit
)

// BodyFingerprint returns the fingerprint of a producer's message, given its body's Checksum.
func BodyFingerprint(body uint64) Fingerprint { return bodyBit | Fingerprint(uint32(body)) }

// DerivedFingerprint returns the fingerprint of a derived message.
func DerivedFingerprint(delivery uint32) Fingerprint { return derivedBit | Fingerprint(delivery) }

// IsDerived reports whether f is the fingerprint of a derived message.
func (f Fingerprint) IsDerived() bool { return f&derivedBit != 0 }

// OfSource returns the fingerprint for the source of a derived message.
func (f Fingerprint) OfSource() Fingerprint { return sourceBits | Fingerprint(uint32(f)) }

// OfOtherDelivery returns the fingerprint of a source, with the number of some other delivery.
func (f Fingerprint) OfOtherDelivery() Fingerprint { return f ^ 1 }

// IsSource reports whether f is a result of OfSource.
func (f Fingerprint) IsSource() bool { return f&sourceBits == sourceBits }

// Repeatable returns the fingerprint of a derived message whose next exact copy is a repeat, and
// not another identical part.
func (f Fingerprint) Repeatable() Fingerprint { return f | repeatableBit }

// AsPart returns the fingerprint to Match for a derived message that is known to be another part.
func (f Fingerprint) AsPart() Fingerprint { return f | partBit }

// WithFingerprint returns what is stored in the record after the id's own record: the id, with
// 35 bits replaced by a fingerprint. To 0.6.0 that record is an id which no message has.
func (id ID) WithFingerprint(f Fingerprint) ID {
	return ID{High: id.High&^storedBits | uint64(f), Low: id.Low}
}

// RestoreFingerprint reports whether a stored record is the WithFingerprint of the newest id. If
// so, the newest id gets that fingerprint.
func (t *IDs) RestoreFingerprint(record ID) bool {
	if t.Len() == 0 {
		return false
	}
	newest := t.entry(t.tail - 1)
	f := Fingerprint(record.High & storedBits)
	if newest.fingerprint != 0 || newest.id() == record || newest.id().WithFingerprint(f) != record {
		return false
	}
	newest.fingerprint = f
	t.countSource(t.tail-1, 1)
	return true
}

// Verdict says how a message relates to the earlier messages of its destination.
type Verdict uint8

// The verdicts.
const (
	New    Verdict = iota // the message has not arrived before
	Repeat                // the same message has arrived before
	Reused                // a producer's id has arrived before, with another body
	// Ambiguous is a derived message that equals an earlier message from the same delivery. It may
	// be a splitter's second identical part, or a repeat.
	Ambiguous
)

// Match is the result of comparing a message with the table.
type Match struct {
	Verdict Verdict
	// Key is the entry of the original for a Repeat. Otherwise it is the entry to add for the message.
	Key  ID
	AtMs int64 // when the original has arrived; only for Repeat and Reused
}

// Match compares a message with those that have arrived after some time. The table may be nil.
func (t *IDs) Match(id ID, f Fingerprint, afterMs int64) Match {
	first := t.find(id, afterMs)
	switch {
	case first == nil:
		return Match{Verdict: New, Key: id}
	case f.IsDerived():
		return t.matchDerived(id, f, afterMs)
	case first.fingerprint == 0 || first.fingerprint == f:
		return Match{Verdict: Repeat, Key: id, AtMs: first.time()}
	}
	// A transaction may have given the id to several messages. Each further body has its own entry.
	m := Match{Verdict: Reused, Key: id.Derive(0, uint64(f)), AtMs: first.time()}
	if t.find(m.Key, afterMs) != nil {
		m.Verdict = Repeat
	}
	return m
}

// matchDerived numbers the identical messages that a consumer derives from one delivery.
// Message number n is a repeat if an earlier delivery has produced number n too. The caller then
// uses SetFingerprint, so that the entry counts for the present delivery.
func (t *IDs) matchDerived(id ID, f Fingerprint, afterMs int64) Match {
	key := func(n int) ID {
		if n == 0 {
			return id
		}
		return id.Derive(uint64(n), 0)
	}
	isUnused := func(n int) bool {
		e := t.find(key(n), afterMs)
		return e == nil || uint32(e.fingerprint) != uint32(f)
	}
	// A file may have thousands of identical lines, so the first unused number is found by bisection.
	limit := 0
	for !isUnused(limit) {
		limit = 2*limit + 1
	}
	n := sort.Search(limit, isUnused)
	if e := t.find(key(n), afterMs); e != nil {
		return Match{Verdict: Repeat, Key: key(n), AtMs: e.time()}
	}
	switch previous := t.find(key(n-1), afterMs); {
	case f&partBit != 0:
		return Match{Verdict: New, Key: key(n)}
	case previous.fingerprint&repeatableBit != 0:
		return Match{Verdict: Repeat, Key: key(n - 1), AtMs: previous.time()}
	}
	return Match{Verdict: Ambiguous, Key: key(n)}
}

// SetFingerprint changes the fingerprint of an id that has arrived after some time, if the table
// has that id. The table may be nil.
func (t *IDs) SetFingerprint(id ID, f Fingerprint, afterMs int64) {
	if e := t.find(id, afterMs); e != nil {
		e.fingerprint = f
	}
}

// ExpectRepeat is SetFingerprint with the Repeatable form of the entry's own fingerprint.
func (t *IDs) ExpectRepeat(id ID, afterMs int64) {
	if e := t.find(id, afterMs); e != nil {
		e.fingerprint = e.fingerprint.Repeatable()
	}
}

// FingerprintOf returns the fingerprint of an id that has arrived after some time. The table may be
// nil.
func (t *IDs) FingerprintOf(id ID, afterMs int64) (f Fingerprint, found bool) {
	if e := t.find(id, afterMs); e != nil {
		return e.fingerprint, true
	}
	return 0, false
}
