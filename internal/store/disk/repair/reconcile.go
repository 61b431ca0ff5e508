package repair

import (
	"bytes"
	"cmp"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/cockroachdb/pebble/v2"

	"hopwire/internal/domain/message"
	"hopwire/internal/store"
	"hopwire/internal/store/disk/keys"
	"hopwire/internal/store/record"
)

// The records that were copied from a damaged store may be inconsistent: bodies without messages,
// references to lost messages, wrong counts. This file makes them consistent.

// seqMargin is how many sequences a rebuilt header skips after the last surviving message, because
// lost messages may have used them.
const seqMargin = 1 << 20

func (r *repairer) reconcile() error {
	if err := r.rebuildHeaders(); err != nil {
		return err
	}
	if err := r.dropSuperseded(); err != nil {
		return err
	}
	r.reportLostKinds()
	ids := slices.SortedFunc(maps.Keys(r.headers), func(a, b store.DestID) int {
		ha, hb := r.headers[a], r.headers[b]
		return cmp.Or(cmp.Compare(reconcileOrder(&ha), reconcileOrder(&hb)), cmp.Compare(a, b))
	})
	for _, id := range ids {
		if err := r.reconcileDest(r.headers[id]); err != nil {
			return err
		}
	}
	if err := r.reconcileJobs(); err != nil {
		return err
	}
	r.reportLostBlocks()
	slices.SortFunc(r.report.Destinations, func(a, b Destination) int {
		return cmp.Or(strings.Compare(a.Name(), b.Name()), cmp.Compare(a.Header.ID, b.Header.ID))
	})
	return r.dropOrphans()
}

// reconcileOrder orders destinations by their dependencies: topic logs first, because references
// point to them, and prepared branches last, because they name messages of others.
func reconcileOrder(h *store.Header) int {
	switch record.RoleOf(h) {
	case record.RoleLog:
		return 0
	case record.RolePrepared:
		return 2
	}
	return 1
}

// dropSuperseded keeps only the newest of several destinations with one name. The others were
// removed before it was created.
func (r *repairer) dropSuperseded() error {
	all := store.Older(maps.Values(r.headers))
	for _, older := range slices.Sorted(maps.Keys(all)) {
		h := r.headers[older]
		r.note("%s was removed and created again, but the record of the removal is lost; messages from"+
			" before the removal, not copied: %d", nameOf(&h), r.counts[older])
		r.report.Dropped += r.counts[older]
		if err := r.dropAll(older); err != nil {
			return err
		}
		delete(r.headers, older)
	}
	return nil
}

// rebuildHeaders creates headers for the destinations whose own header is lost. Queues and topic
// logs get their name from their messages, subscriptions from their definition.
func (r *repairer) rebuildHeaders() error {
	r.rebuilt = map[store.DestID]bool{}
	ids := slices.Collect(maps.Keys(r.counts))
	err := r.eachNew([]byte{keys.KindDefinition}, []byte{keys.KindDefinition + 1}, func(key,
		_ []byte) error {
		if id := destOf(key); r.counts[id] == 0 {
			ids = append(ids, id)
		}
		return nil
	})
	if err != nil {
		return err
	}
	slices.SortFunc(ids, func(a, b store.DestID) int { // empty subscriptions come after the logs
		return cmp.Or(cmp.Compare(min(1, r.counts[b]), min(1, r.counts[a])), cmp.Compare(a, b))
	})
	for _, id := range ids {
		if _, known := r.headers[id]; known {
			continue
		}
		h, err := r.rebuildHeader(id)
		if err != nil {
			return err
		}
		if h == nil && r.counts[id] == 0 {
			continue // only an undecodable definition is left
		}
		if h == nil {
			what, err := r.describeUnnamed(id)
			if err != nil {
				return err
			}
			r.note("messages of %s, not copied: %d", what, r.counts[id])
			r.report.Dropped += r.counts[id]
			if err := r.dropAll(id); err != nil {
				return err
			}
			continue
		}
		r.headers[id], r.rebuilt[id] = *h, true
	}
	return nil
}

func (r *repairer) rebuildHeader(id store.DestID) (h *store.Header, err error) {
	h = &store.Header{ID: id}
	definition, err := r.get(keys.Dest(nil, keys.KindDefinition, id))
	if err != nil {
		return nil, err
	}
	if t, err := record.DecodeDefinition(definition); err == nil {
		h.Destination, h.Subscription = t.Destination, &t.Subscription
	}
	named := h.Subscription != nil
	err = r.eachMessage(id, func(seq store.Seq, rec []byte) error {
		if seq.Band() == 0 { // recount adds the other bands
			h.Head, h.Reserved = cmp.Or(h.Head, seq), seq+seqMargin
		}
		if named || record.IsReference(rec) {
			return nil
		}
		p, undecodable := record.DecodePrefix(rec)
		m := p.Message
		switch {
		case undecodable != nil: // try the next message
		case !m.Transaction.IsZero():
			return errUnnamed // it belongs to a prepared branch
		default:
			h.Destination, named = m.Destination, m.Destination.Name != ""
		}
		return nil //nolint:nilerr // an undecodable message is skipped
	})
	if errors.Is(err, errUnnamed) || err == nil && !named {
		return nil, nil
	}
	h.DeliveredBelow = h.Reserved
	if h.Reserved == 0 { // no messages: continue with the next sequence of the topic logs
		h.Reserved = 1
		for _, l := range r.headers {
			if l.IsLog() {
				h.Reserved = max(h.Reserved, l.Reserved)
			}
		}
	}
	if h.IsLog() || h.Subscription != nil {
		h.Head = 1
	}
	return h, err
}

var errUnnamed = errors.New("its name is lost")

// describeUnnamed says what is known about a destination whose name is lost.
func (r *repairer) describeUnnamed(id store.DestID) (what string, err error) {
	what = "a destination whose name is lost, or of a prepared transaction"
	err = r.eachMessage(id, func(_ store.Seq, rec []byte) error {
		if !record.IsReference(rec) {
			return nil
		}
		what = "a durable subscription whose name is lost"
		source, err := record.DecodeReference(rec)
		if err != nil {
			return nil //nolint:nilerr // try the next reference
		}
		if h, known := r.headers[source]; known {
			what = "a durable subscription of " + h.Destination.String() + " whose name is lost"
		}
		return nil
	})
	return what, err
}

// eachMessage calls f with each message record of a destination in the new database.
func (r *repairer) eachMessage(id store.DestID, f func(seq store.Seq, rec []byte) error) error {
	return r.eachNew(keys.Dest(nil, keys.KindMessage, id), keys.Dest(nil, keys.KindMessage, id+1),
		func(key, rec []byte) error { return f(keys.SeqOf(key), rec) })
}

func (r *repairer) eachNew(lo, hi []byte, f func(key, value []byte) error) error {
	it, err := r.to.NewIter(&pebble.IterOptions{LowerBound: lo, UpperBound: hi})
	if err != nil {
		return err
	}
	for ok := it.First(); ok && err == nil; ok = it.Next() {
		var value []byte
		if value, err = it.ValueAndErr(); err == nil {
			err = errors.Join(r.ctx.Err(), f(it.Key(), value))
		}
	}
	return errors.Join(err, it.Close())
}

// destKinds are the kinds of keys that begin with a destination's id.
var destKinds = []byte{keys.KindDedup, keys.KindBody, keys.KindPieceCount, keys.KindRedelivery,
	keys.KindHeader, keys.KindMessage, keys.KindWindow, keys.KindPiece, keys.KindDedupLow,
	keys.KindDefinition, keys.KindOldBody, keys.KindOldPiece}

// dropAll removes all records of a destination.
func (r *repairer) dropAll(id store.DestID) error {
	for _, kind := range destKinds {
		if err := r.b.DeleteRange(keys.Dest(nil, kind, id), keys.Dest(nil, kind, id+1), nil); err != nil {
			return err
		}
	}
	return r.commit()
}

// dropOrphans removes the bodies, counts and expiry keys of lost messages.
func (r *repairer) dropOrphans() error {
	if err := r.commit(); err != nil { // so that the scan sees the pending deletes
		return err
	}
	for _, kind := range []byte{keys.KindBody, keys.KindPieceCount, keys.KindRedelivery,
		keys.KindPiece, keys.KindOldBody, keys.KindOldPiece, keys.KindExpiry} {
		last, exists := []byte(nil), false
		err := r.eachNew([]byte{kind}, []byte{kind + 1}, func(key, _ []byte) error {
			owner := append([]byte{keys.KindMessage}, key[1:]...) // the key of its message
			if kind == keys.KindExpiry {
				owner = append([]byte{keys.KindMessage}, key[9:]...)
			}
			owner = owner[:min(len(owner), keys.SeqSize)]
			if !bytes.Equal(owner, last) {
				value, err := r.get(owner)
				if err != nil {
					return err
				}
				last, exists = owner, value != nil
			}
			if exists {
				return nil
			}
			return r.b.Delete(bytes.Clone(key), nil)
		})
		if err != nil {
			return err
		}
	}
	return r.commit()
}

func (r *repairer) get(key []byte) ([]byte, error) { return r.store.Get(r.to, key) }

// reconcileDest makes a destination consistent and writes its header.
func (r *repairer) reconcileDest(h store.Header) error {
	d := Destination{Header: h, Made: r.rebuilt[h.ID] || r.stale[h.ID], More: r.unsure[h.ID]}
	role := record.RoleOf(&h)
	if err := r.recount(&d, role); err != nil {
		return err
	}
	if r.stale[h.ID] { // a newer header may be lost
		d.Header.Reserved += seqMargin
		d.Header.DeliveredBelow = d.Header.Reserved
		for i := range d.Header.Bands {
			b := &d.Header.Bands[i]
			b.Reserved += seqMargin
			b.DeliveredBelow = b.Reserved
		}
	}
	if role == record.RolePrepared { // its header is written only once, so it cannot be stale
		d.Made = false
	}
	d.Lost = max(0, h.Count-d.Copied)
	if d.Made {
		d.Lost = -1
	}
	if role != record.RoleLog && (d.Lost != 0 || d.Copied > 0) {
		r.report.Destinations = append(r.report.Destinations, d)
	}
	if h.Subscription != nil {
		if err := r.put(keys.Dest(nil, keys.KindDefinition, h.ID), record.AppendDefinition(nil,
			record.DefinitionOf(&h))); err != nil {
			return err
		}
	}
	if role == record.RolePrepared {
		d.Header = h // keep the original count of sent messages
		if err := r.dropAcks(&d.Header); err != nil {
			return err
		}
		d.Header.Prepared.Lost = d.Lost
		if d.Lost > 0 && !h.Prepared.ID.XA {
			r.note("%s is part of a large transaction and has lost messages: %d; if the transaction was"+
				" committed they are missing, and if it is prepared it can only be rolled back",
				nameOf(&h), d.Lost)
		} else if d.Lost > 0 {
			r.note("%s cannot be committed, because messages that it sent are lost: %d; roll it back",
				nameOf(&h), d.Lost)
		}
	}
	return r.put(keys.Dest(nil, keys.KindHeader, h.ID), record.AppendHeader(nil, &d.Header))
}

// dropAcks removes a branch's acknowledgements of lost messages. Otherwise completing the branch
// would subtract them from the queue's count a second time, and hide the queue's last message.
func (r *repairer) dropAcks(h *store.Header) error {
	if err := r.commit(); err != nil { // so that the reads see the pending deletes
		return err
	}
	p := *h.Prepared
	p.Acks = nil
	for _, a := range h.Prepared.Acks {
		value, err := r.get(keys.Seq(nil, keys.KindMessage, a.Dest, a.Seq))
		if err != nil {
			return err
		}
		if value != nil {
			p.Acks = append(p.Acks, a)
		}
	}
	if n := len(h.Prepared.Acks) - len(p.Acks); n > 0 {
		r.note("%s acknowledged messages that are unreadable, and will complete without them: %d",
			nameOf(h), n)
	}
	h.Prepared = &p
	return nil
}

// recount removes the incomplete messages of a destination and counts the others.
func (r *repairer) recount(d *Destination, role record.Role) error {
	h := &d.Header
	h.Count, h.Bytes, d.Copied, h.Bands = 0, 0, 0, slices.Clone(h.Bands)
	err := r.eachMessage(h.ID, func(seq store.Seq, rec []byte) error {
		reserve(h, seq)
		id, at, target := h.ID, seq, rec // the message itself, if rec is a reference
		if record.IsReference(rec) {
			source, err := record.DecodeReference(rec)
			if err == nil {
				id, at = source, seq.Position()
				target, err = r.get(keys.Seq(nil, keys.KindMessage, source, at))
			}
			if err != nil {
				return err
			}
			if target == nil || at < r.headers[source].Head { // readers see nothing below the head
				return r.remove(h.ID, seq, 0)
			}
		}
		p, err := record.DecodePrefix(target)
		m := p.Message
		if err != nil { // the store reports it when it is read
			m = &message.Message{}
		}
		size := p.BodySize()
		if id == h.ID && err == nil {
			whole, err := r.hasBody(id, seq, &p)
			if err != nil {
				return err
			}
			if !whole {
				return r.remove(id, seq, m.Expiration)
			}
		}
		h.Count, h.Bytes, d.Copied = h.Count+1, h.Bytes+m.Size()+int64(size), d.Copied+1
		if role != record.RoleLog && (r.unsureSeqs[h.ID].has(seq) || r.unsureSeqs[id].has(at)) {
			r.unsureCopied++
		}
		key := keys.Expiry(nil, store.ExpiredRef{Expiration: m.Expiration, Dest: h.ID, Seq: seq})
		if m.Expiration == 0 || role == record.RoleLog || role == record.RolePrepared {
			return nil
		}
		if value, err := r.get(key); err != nil || value != nil {
			return err // a key is written only once
		}
		return r.put(key, nil)
	})
	return errors.Join(err, r.commit())
}

// reserve extends a header to a sequence that was reserved by a header that is lost. Calls are in
// ascending order.
func reserve(h *store.Header, seq store.Seq) {
	if seq.Band() == 0 {
		if seq >= h.Reserved {
			h.Reserved = seq + seqMargin
			h.DeliveredBelow = h.Reserved
		}
		return
	}
	i, found := slices.BinarySearchFunc(h.Bands, seq.Band(),
		func(b store.Band, n int) int { return cmp.Compare(b.Reserved.Band(), n) })
	if !found {
		h.Bands = slices.Insert(h.Bands, i, store.Band{Head: seq})
	}
	if b := &h.Bands[i]; seq >= b.Reserved {
		b.Reserved = seq + seqMargin
		b.DeliveredBelow = b.Reserved
	}
}

// remove deletes a message or reference with its records. dropOrphans finds any that remain.
func (r *repairer) remove(id store.DestID, seq store.Seq, expiration int64) error {
	var err error
	for _, kind := range []byte{keys.KindMessage, keys.KindBody, keys.KindPieceCount,
		keys.KindRedelivery} {
		err = errors.Join(err, r.b.Delete(keys.Seq(nil, kind, id, seq), nil))
	}
	err = errors.Join(err, r.b.DeleteRange(keys.Seq(nil, keys.KindPiece, id, seq),
		keys.Seq(nil, keys.KindPiece, id, seq+1), nil))
	if ref := (store.ExpiredRef{Expiration: expiration, Dest: id, Seq: seq}); expiration != 0 {
		err = errors.Join(err, r.b.Delete(keys.Expiry(nil, ref), nil))
	}
	return errors.Join(err, r.commitIfFull())
}

// hasBody reports whether the properties and content of a message are complete.
func (r *repairer) hasBody(id store.DestID, seq store.Seq, p *record.Prefix) (bool, error) {
	size := p.BodySize()
	switch p.Placement() {
	case record.Separate:
		body, err := r.store.Body(r.to, keys.Seq(nil, keys.KindBody, id, seq))
		return uint64(len(body)) == size, err
	case record.Pieces:
		value, err := r.get(keys.Seq(nil, keys.KindPieceCount, id, seq))
		if err != nil || value == nil {
			return false, err
		}
		n, _ := record.DecodePieceCount(value)
		for i := range n {
			piece, err := r.store.Body(r.to, keys.Piece(nil, id, seq, i))
			if err != nil || piece == nil {
				return false, err
			}
			size -= uint64(len(piece))
		}
		return size == 0, nil
	}
	return true, nil
}
