package record

import (
	"encoding/binary"
	"maps"
	"slices"

	"hopwire/internal/domain/message"
	"hopwire/internal/store"
)

// Role says what the message records of a destination hold, and how they are removed.
type Role uint8

// The roles.
const (
	RoleQueue        Role = iota // messages, removed one by one
	RoleLog                      // messages, removed by advancing the head and when unreferenced
	RoleSubscription             // references, removed one by one
	RolePrepared                 // the sends of a prepared branch, removed together
)

// RoleOf returns the role of a destination.
func RoleOf(h *store.Header) Role {
	switch {
	case h.Prepared != nil:
		return RolePrepared
	case h.Subscription != nil:
		return RoleSubscription
	case h.IsLog():
		return RoleLog
	}
	return RoleQueue
}

// AppendHeader appends a header record: the version, the destination, Reserved, Head, Count, Bytes,
// the number of peers, each peer's name and ForwardedBelow sorted by name, and DeliveredBelow
// unless it is 0. A subscription's record has no destination, which is part of its Definition.
//
// If the header has Bands, DeliveredBelow is always present, and the bands follow (appendBand).
func AppendHeader(b []byte, h *store.Header) []byte {
	switch {
	case h.Prepared != nil:
		return appendPrepared(b, h)
	case h.Subscription != nil:
		b = append(b, subscriptionVersion)
	default:
		b = appendDestination(append(b, recordVersion), h.Destination)
	}
	b = binary.AppendUvarint(b, uint64(h.Reserved))
	b = binary.AppendUvarint(b, uint64(h.Head))
	b = binary.AppendVarint(b, h.Count)
	b = binary.AppendVarint(b, h.Bytes)
	b = appendMarks(b, h.ForwardedBelow, 0)
	if h.DeliveredBelow > 0 || len(h.Bands) > 0 {
		b = binary.AppendUvarint(b, uint64(h.DeliveredBelow))
	}
	for i := range h.Bands {
		b = appendBand(b, &h.Bands[i])
	}
	return b
}

// appendMarks appends the number of peers, and each peer's name and mark above start.
func appendMarks(b []byte, marks map[message.BrokerID]store.Seq, start store.Seq) []byte {
	b = binary.AppendUvarint(b, uint64(len(marks)))
	if len(marks) == 0 {
		return b
	}
	for _, peer := range slices.Sorted(maps.Keys(marks)) {
		b = appendText(b, string(peer))
		b = binary.AppendUvarint(b, uint64(marks[peer]-start))
	}
	return b
}

func (r *reader) marks(start store.Seq) (marks map[message.BrokerID]store.Seq) {
	n := r.count()
	if n > 0 {
		marks = make(map[message.BrokerID]store.Seq, n)
	}
	for range n {
		peer := message.BrokerID(r.text())
		marks[peer] = start + store.Seq(r.uvarint())
	}
	return marks
}

// appendBand appends the number of a band, and then as positions within it: Reserved, Head, the
// marks of the peers, and DeliveredBelow.
func appendBand(b []byte, band *store.Band) []byte {
	n := band.Reserved.Band()
	b = binary.AppendUvarint(b, uint64(n))
	b = binary.AppendUvarint(b, uint64(band.Reserved.Position()))
	b = binary.AppendUvarint(b, uint64(band.Head.Position()))
	b = appendMarks(b, band.ForwardedBelow, store.Seq(message.BandStart(n)))
	return binary.AppendUvarint(b, uint64(band.DeliveredBelow.Position()))
}

// bands reads the bands up to the end of the record. ok is false unless their numbers ascend and
// all their sequences lie within them.
func (r *reader) bands() (bands []store.Band, ok bool) {
	for last := uint64(0); r.at < len(r.s); {
		n := r.uvarint()
		if n <= last || n >= message.Bands {
			return nil, false
		}
		last = n
		start := store.Seq(message.BandStart(int(n)))
		b := store.Band{Reserved: start + store.Seq(r.uvarint()), Head: start + store.Seq(r.uvarint()),
			ForwardedBelow: r.marks(start)}
		all := slices.AppendSeq([]store.Seq{b.Reserved, b.Head}, maps.Values(b.ForwardedBelow))
		if position := r.uvarint(); position > 0 {
			b.DeliveredBelow = start + store.Seq(position)
			all = append(all, b.DeliveredBelow)
		}
		if slices.ContainsFunc(all, func(s store.Seq) bool { return s-s.Position() != start }) {
			return nil, false
		}
		bands = append(bands, b)
	}
	return bands, true
}

// DecodeHeader decodes a header record. For a subscription, Destination and Subscription are empty,
// and the caller fills them in from its Definition.
func DecodeHeader(id store.DestID, rec []byte) (store.Header, error) {
	switch {
	case len(rec) == 0 || rec[0] == 0 || rec[0] > preparedVersion:
		return store.Header{}, errVersion(rec, preparedVersion)
	case rec[0] == preparedVersion:
		return decodePrepared(id, rec)
	}
	r := reader{s: string(rec[1:])}
	h := store.Header{ID: id}
	if rec[0] == subscriptionVersion {
		h.Subscription = &store.Subscription{}
	} else {
		h.Destination = r.destination()
	}
	h.Reserved, h.Head = store.Seq(r.uvarint()), store.Seq(r.uvarint())
	h.Count, h.Bytes = r.varint(), r.varint()
	h.ForwardedBelow = r.marks(0)
	if r.at < len(r.s) {
		h.DeliveredBelow = store.Seq(r.uvarint())
	}
	var ok bool
	if h.Bands, ok = r.bands(); !ok {
		return store.Header{}, ErrMalformed
	}
	if err := r.end(); err != nil {
		return store.Header{}, err
	}
	return h, nil
}

// appendPrepared appends the header record of a prepared branch: preparedVersion, the transaction
// id, Time, Count, Bytes, the number of acknowledgements, and for each its destination, sequence,
// expiration, size and redelivery count. Head is always 1 and Reserved is Count+1.
//
// An extra acknowledgement with destination 0, which does not exist, carries Lost as its sequence,
// Ahead as its size, and Resent as a redelivery count of 1.
func appendPrepared(b []byte, h *store.Header) []byte {
	p := h.Prepared
	b = appendTransaction(append(b, preparedVersion), p.ID)
	b = binary.AppendVarint(b, p.Time)
	b = binary.AppendUvarint(b, uint64(h.Count))
	b = binary.AppendVarint(b, h.Bytes)
	acks := p.Acks
	more := store.AckRef{Seq: store.Seq(p.Lost), Size: p.Ahead}
	if p.Resent {
		more.Redelivery = 1
	}
	if more != (store.AckRef{}) {
		acks = append(slices.Clip(acks), more)
	}
	b = binary.AppendUvarint(b, uint64(len(acks)))
	for _, a := range acks {
		b = binary.AppendUvarint(b, uint64(a.Dest))
		b = binary.AppendUvarint(b, uint64(a.Seq))
		b = binary.AppendVarint(b, a.Expiration)
		b = binary.AppendVarint(b, a.Size)
		b = binary.AppendVarint(b, int64(a.Redelivery))
	}
	return b
}

func decodePrepared(id store.DestID, rec []byte) (store.Header, error) {
	r := reader{s: string(rec[1:])}
	p := &store.Prepared{ID: r.transaction(), Time: r.varint()}
	h := store.Header{ID: id, Prepared: p, Head: 1, Count: int64(r.uvarint()), Bytes: r.varint()}
	h.Reserved = store.Seq(h.Count) + 1
	for range r.count() {
		a := store.AckRef{Dest: store.DestID(r.uvarint()), Seq: store.Seq(r.uvarint()),
			Expiration: r.varint(), Size: r.varint(), Redelivery: r.int32()}
		if a.Dest == 0 {
			p.Lost, p.Ahead, p.Resent = int64(a.Seq), a.Size, a.Redelivery == 1
			continue
		}
		p.Acks = append(p.Acks, a)
	}
	if err := r.end(); err != nil {
		return store.Header{}, err
	}
	return h, nil
}

// Definition is the part of a subscription's header that never changes. It can be long, and nearly
// every batch rewrites a header, so it is stored once in a record of its own.
type Definition struct {
	Destination  message.Destination
	Subscription store.Subscription
}

// DefinitionOf returns the definition in a header, or nil if the header is not a subscription's.
func DefinitionOf(h *store.Header) *Definition {
	if h.Subscription == nil {
		return nil
	}
	return &Definition{h.Destination, *h.Subscription}
}

// Matches reports whether a header has this definition. A nil definition matches a header that is
// not a subscription's.
func (t *Definition) Matches(h *store.Header) bool {
	if t == nil || h.Subscription == nil {
		return t == nil && h.Subscription == nil
	}
	return t.Destination == h.Destination && t.Subscription == *h.Subscription
}

// AppendDefinition appends a definition record: the version, the destination, ClientID, Name,
// Selector and NoLocal.
func AppendDefinition(b []byte, t *Definition) []byte {
	s := &t.Subscription
	b = appendDestination(append(b, recordVersion), t.Destination)
	b = appendText(appendText(appendText(b, s.ClientID), s.Name), s.Selector)
	return append(b, boolByte(s.NoLocal))
}

// DecodeDefinition decodes a definition record.
func DecodeDefinition(rec []byte) (t Definition, err error) {
	if len(rec) == 0 || rec[0] != recordVersion {
		return t, errVersion(rec, recordVersion)
	}
	r := reader{s: string(rec[1:])}
	t.Destination = r.destination()
	t.Subscription = store.Subscription{ClientID: r.text(), Name: r.text(), Selector: r.text(),
		NoLocal: r.bool()}
	return t, r.end()
}
