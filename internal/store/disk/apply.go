package disk

import (
	"cmp"
	"encoding/binary"
	"math"
	"math/bits"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"hopwire/internal/base/stepwise"
	"hopwire/internal/domain/message"
	"hopwire/internal/store"
	"hopwire/internal/store/disk/keys"
	"hopwire/internal/store/record"
)

const (
	minTime = math.MinInt64
	maxTime = math.MaxInt64
)

// applier translates the batches of one Apply into one pebble batch. It lives as long as the store,
// so that its buffers are reused.
type applier struct {
	s      *Store
	b      *pebble.Batch
	writes map[store.DestID]*destWrite
	order  []*destWrite // the values of writes, in order of first use
	putTo  []*destWrite // destinations to which the current batch put messages or references
	puts   []*store.Op  // see sortedPuts
	refs   bool         // the current batch put references
	format int          // the lowest store format that can hold these writes

	committed bool // see writeMode

	removed      int64 // estimated bytes of the deleted messages
	keptGarbage  keptGarbage
	sweptOrphans []store.ExpiredRef
	ranges       []deletedRange

	released []span // references to these sequences are deleted

	windowCache windowCache
	jobs        jobWrites
	key         []byte
	stop        []byte
	value       []byte
	head        []byte
}

// destWrite collects the changes that one Apply makes to one destination.
type destWrite struct {
	id         store.DestID
	d          *destState
	head       store.Seq // starts as d.head and follows the headers that are put
	reserved   store.Seq
	bands      []span
	header     bool
	role       record.Role
	definition *record.Definition
	dropped    bool
	deleted    []store.Seq
	logged     []store.Seq          // for a topic log: the messages that this Apply put
	pieces     map[store.Seq]uint64 // piece counts of the large bodies that this Apply put
	putLo      store.Seq            // the current batch put sequences in [putLo, putHi)
	putHi      store.Seq
	drops      []message.BrokerID                             // peers whose dedup records were dropped
	windows    map[message.ProducerID]*message.SequenceWindow // nil deletes the window
	producers  []message.ProducerID                           // the keys of windows, in order
}

// maxBatchBytes keeps a batch well below the 4 GiB at which pebble panics.
const maxBatchBytes int64 = 3 << 30

// Apply implements store.Store.
func (s *Store) Apply(batches []*store.Batch) error {
	return s.write(batches, writeMode{sync: !s.opts.Volatile, format: formatQueues})
}

// Direct is a Store that is also a store.DirectApplier. Store itself is none, because a type that
// embeds it and replaces Apply, as a replicated store must, would then be bypassed.
type Direct struct{ *Store }

// ApplyDirectly implements store.DirectApplier.
func (s Direct) ApplyDirectly(batches []*store.Batch, abandon func(error)) error {
	return s.write(batches, writeMode{sync: !s.opts.Volatile, format: formatQueues, abandon: abandon})
}

// writeMode is what differs between Apply and the writes of a replica.
type writeMode struct {
	sync   bool
	format int // the lowest store format afterwards
	// committed means that another replica has accepted the batches. They are not refused for lack of
	// space, nor for a dedup number, whose check depends on when the store was opened.
	committed bool
	agree     func() (*store.Batch, error) // see ApplyAgreed; may be nil
	abandon   func(error)                  // see ApplyDirectly; may be nil
}

func (s *Store) write(batches []*store.Batch, mode writeMode) error {
	if err := s.acquireDB(); err != nil {
		return err
	}
	s.applyMu.Lock()
	abandoned := false
	defer func() {
		if !abandoned {
			s.endWrite()
		}
	}()
	if !mode.committed {
		if err := s.checkSpace(batches); err != nil {
			return err
		}
	}
	a := &s.apply
	b := s.db.NewBatchWithSize(s.batchSize(batches),
		pebble.WithMaxRetainedSizeBytes(s.maxReusedBatchBytes()))
	a.b, a.writes = b, map[store.DestID]*destWrite{}
	a.order, a.putTo, a.sweptOrphans = a.order[:0], a.putTo[:0], a.sweptOrphans[:0]
	a.ranges, a.released = a.ranges[:0], a.released[:0]
	a.removed, a.format, a.committed = 0, mode.format, mode.committed
	a.keptGarbage = keptGarbage{}
	err := a.add(batches)
	if err == nil && mode.agree != nil {
		err = a.addAgreed(mode.agree)
	}
	if err == nil {
		s.splitter.updateBorders()
		s.space.Wrote(int64(b.Len()))
		s.applying.Store(true)
		commit := func() error {
			if err := s.raiseFormat(a.format); err != nil {
				return err
			}
			if mode.sync {
				return s.db.Apply(b, pebble.Sync)
			}
			return s.db.Apply(b, pebble.NoSync)
		}
		if mode.abandon == nil {
			err = s.onWriter(commit)
		} else {
			abandoned, err = s.onCaller(commit, mode.abandon)
		}
		if s.hasFailed() {
			return s.failure // pebble may still be using the batch, so it is not closed
		}
		s.applying.Store(false)
	}
	if err == nil {
		a.publish()
		a.cacheWindows()
	}
	_ = b.Close() // only frees memory
	return err
}

// endWrite releases the locks of a write.
func (s *Store) endWrite() {
	s.applyMu.Unlock()
	s.releaseDB()
}

// checkSpace returns a Limit error for batches that are too large, or for the disk too full.
func (s *Store) checkSpace(batches []*store.Batch) error {
	size, puts := int64(0), slices.ContainsFunc(batches, (*store.Batch).Puts)
	for _, b := range batches {
		size += b.Bytes
	}
	if size > maxBatchBytes {
		return message.Errorf(message.Limit, "store %s: one write holds %d bytes of messages, but the"+
			" limit is %d; restart the broker to discard it", s.opts.Dir, size, maxBatchBytes)
	}
	if puts && s.opts.Volatile {
		if err := s.onWriter(func() error { return s.throttle(size) }); err != nil {
			return err
		}
	}
	if puts && s.space.Refuses(size) {
		return message.Errorf(message.Limit,
			"store %s: %d bytes are free and %d must stay free, which leaves no space for %d more (they"+
				" are written twice); consume messages or free disk space",
			s.opts.Dir, s.space.Free(), s.space.Needs(), size)
	}
	return nil
}

// throttle delays puts to a volatile store while the disk is behind. Pebble itself would not,
// because it is allowed a long queue of memtables so that deletes still work on a full disk.
func (s *Store) throttle(size int64) error {
	limit := memTables * uint64(s.opts.MemTableBytes)
	for s.db.Metrics().MemTable.Size >= limit && !s.space.Refuses(size) {
		select {
		case <-s.failed:
			return s.failure
		case <-time.After(throttlePoll):
		}
	}
	return nil
}

// throttlePoll is how often throttle checks whether the disk has caught up.
const throttlePoll = 5 * time.Millisecond

// batchSize estimates the size of the pebble batch, so that large messages are not copied
// repeatedly while it grows. A batch whose memory is reused is rounded up, so that the next ones
// fit.
func (s *Store) batchSize(batches []*store.Batch) int {
	size := int64(opOverheadBytes) // even an empty batch has a header
	for _, b := range batches {
		for i := range b.Ops {
			size += opOverheadBytes
			if m := b.Ops[i].Message; m != nil {
				size += int64(len(m.Properties) + len(m.Content))
			} else if b.Ops[i].Kind == store.PutJob {
				size += b.Ops[i].Job.Bytes()
			}
		}
	}
	size = min(size+size>>pieceKeyShift, maxPreallocBytes)
	return max(int(size), min(1<<bits.Len64(uint64(size)), s.maxReusedBatchBytes()))
}

// maxReusedBatchBytes is the size of the largest batch whose memory can be reused. Pebble keeps a
// larger batch as a memtable of its own.
func (s *Store) maxReusedBatchBytes() int { return int(s.opts.MemTableBytes / 2) }

// Constants of the estimate in batchSize. An operation's keys and small values take about
// opOverheadBytes, and the keys of body pieces take 1/2^pieceKeyShift of the bodies.
const (
	opOverheadBytes  = 200
	pieceKeyShift    = 12
	maxPreallocBytes = 1 << 30
)

// add fills the pebble batch.
func (a *applier) add(batches []*store.Batch) error {
	a.sweepOrphans()
	for _, b := range batches {
		a.setRoles(b)
		if err := a.addOps(b.Ops); err != nil {
			return err
		}
		if err := a.checkPuts(b); err != nil {
			return err
		}
	}
	a.writeJobTotals()
	if err := a.deleteRangeExpirations(); err != nil {
		return err
	}
	for _, w := range a.order {
		if w.dropped {
			continue
		}
		if err := a.remove(w); err != nil {
			return err
		}
		a.writeDedupLows(w)
		a.writeWindows(w)
	}
	return nil
}

// addOps adds the operations of one batch. Its messages go first, in the order of their keys: a
// memtable takes a key that follows the previous one several times faster, and the messages of
// different priorities or queues arrive mixed.
func (a *applier) addOps(ops []store.Op) error {
	first := a.sortedPuts(ops)
	defer clear(first)
	for _, op := range first {
		if err := a.op(op); err != nil {
			return err
		}
	}
	for i := range ops {
		if ops[i].Kind == store.PutMessage && len(first) > 0 {
			continue
		}
		if err := a.op(&ops[i]); err != nil {
			return err
		}
	}
	return nil
}

// sortedPuts returns all PutMessage operations in the order of their keys, or none if they must
// keep their places.
func (a *applier) sortedPuts(ops []store.Op) []*store.Op {
	a.puts = a.puts[:0]
	for i := range ops {
		switch ops[i].Kind {
		case store.PutMessage:
			a.puts = append(a.puts, &ops[i])
		case store.DropDestination, store.DeleteRange: // it would delete a later put
			clear(a.puts)
			return nil
		}
	}
	slices.SortFunc(a.puts, func(x, y *store.Op) int {
		return cmp.Or(cmp.Compare(x.Dest, y.Dest), cmp.Compare(x.Seq, y.Seq))
	})
	return a.puts
}

// setRoles finds the roles of the destinations that a batch creates. It runs first, because a
// header may follow the destination's messages in the batch.
func (a *applier) setRoles(b *store.Batch) {
	for i := range b.Ops {
		op := &b.Ops[i]
		if op.Kind != store.PutHeader {
			continue
		}
		if w := a.writeFor(op.Header.ID); !w.header {
			w.role = record.RoleOf(op.Header)
		}
	}
}

// writeFor returns the pending changes of a destination. A new destination is registered at once,
// because a reader that finds its records must also find its state.
func (a *applier) writeFor(id store.DestID) *destWrite {
	w := a.writes[id]
	if w == nil {
		a.s.mu.Lock()
		d := a.s.dests[id]
		if d == nil {
			d = &destState{loaded: true}
			a.s.dests[id] = d
		}
		a.s.mu.Unlock()
		w = &destWrite{id: id, d: d, head: d.head, reserved: d.reserved, bands: d.bands,
			header: d.header, role: d.role, definition: d.definition}
		a.writes[id] = w
		a.order = append(a.order, w)
	}
	return w
}

func (a *applier) op(op *store.Op) error {
	switch op.Kind {
	case store.Nothing:
	case store.PutHeader:
		return a.putHeader(op.Header)
	case store.DropDestination:
		return a.drop(op.Dest)
	case store.PutMessage:
		a.putMessage(op)
		return a.checkNew(op)
	case store.PutReference:
		a.putReference(op)
		return a.checkNew(op)
	case store.DeleteMessage:
		return a.deleteMessage(op)
	case store.SetRedelivery:
		w := a.writeFor(op.Dest)
		a.s.notePut(op.Dest, op.Seq)
		a.s.mu.Lock()
		w.d.redeliveries.add(op.Seq)
		a.s.mu.Unlock()
		a.key = keys.Seq(a.key[:0], keys.KindRedelivery, op.Dest, op.Seq)
		a.value = binary.AppendUvarint(a.value[:0], uint64(uint32(op.Count)))
		a.set(a.key, a.value)
	case store.PutDedup:
		return a.putDedup(op)
	case store.DropDedup:
		return a.raiseDedupLow(op)
	case store.PutProducerSeq:
		return a.putProducerSeq(op)
	case store.DropProducerWindow:
		a.dropWindow(op)
	case store.DeleteRange:
		return a.deleteRange(op)
	case store.PutJob:
		a.putJob(op.Job)
	case store.DeleteJob:
		a.deleteJob(op.Job)
	case store.PutRecord:
		a.putRecord(op)
	case store.DeleteRecord:
		a.deleteRecord(op.Name)
	case store.PutMeta:
		if op.Value == nil {
			a.delete(keys.Meta(op.Name))
		} else {
			a.set(keys.Meta(op.Name), op.Value)
		}
	default:
		return message.Errorf(message.Internal, "store: unknown operation %d", op.Kind)
	}
	return nil
}

// set, delete and rangeDelete ignore errors: a batch that is not indexed returns none.
func (a *applier) set(key, value []byte)         { _ = a.b.Set(key, value, nil) }
func (a *applier) delete(key []byte)             { _ = a.b.Delete(key, nil) }
func (a *applier) rangeDelete(start, end []byte) { _ = a.b.DeleteRange(start, end, nil) }

// setWithBody sets a.key to a.value followed by the properties and content of m, which may be nil.
// It returns the size of the record.
func (a *applier) setWithBody(m *message.Message) (size int) {
	var properties, content []byte
	if m != nil {
		properties, content = m.Properties, m.Content
	}
	rec := a.b.SetDeferred(len(a.key), len(a.value)+len(properties)+len(content))
	copy(rec.Key, a.key)
	size = copy(rec.Value, a.value)
	size += stepwise.Copy(rec.Value[size:], properties)
	size += stepwise.Copy(rec.Value[size:], content)
	_ = rec.Finish()
	return size
}

// requireFormat records that the batch needs at least this store format.
func (a *applier) requireFormat(format int) { a.format = joinFormats(a.format, format) }

func (a *applier) putHeader(h *store.Header) error {
	w := a.writeFor(h.ID)
	if err := a.putDefinition(w, h); err != nil {
		return err
	}
	if w.header && (w.role == record.RolePrepared || h.Prepared != nil) {
		return message.Errorf(message.Internal,
			"store: destination %d is a prepared transaction and cannot get a second header", h.ID)
	}
	w.header, w.head, w.reserved, w.bands = true, h.Head, h.Reserved, bandSpans(h)
	growth := w.d.updateSize(h)
	a.s.compactor.live.Add(growth)
	if _, isKept := h.KeptOf(); isKept && growth < 0 {
		a.keptGarbage.add(h.ID, h.Head, -growth)
	}
	switch {
	case len(h.Bands) > 0:
		a.requireFormat(formatBands)
	case h.Prepared != nil && !h.Prepared.ID.XA:
		a.requireFormat(formatLargeTx)
	case w.role == record.RolePrepared:
		a.requireFormat(formatPrepared)
	case w.role == record.RoleSubscription || h.DeliveredBelow > 0:
		a.requireFormat(formatTopics)
	}
	a.key = keys.Dest(a.key[:0], keys.KindHeader, h.ID)
	a.value = record.AppendHeader(a.value[:0], h)
	a.set(a.key, a.value)
	return nil
}

func (a *applier) putMessage(op *store.Op) {
	w, m := a.writeFor(op.Dest), op.Message
	a.notePut(w, op.Seq)
	if w.role == record.RoleLog {
		a.requireFormat(formatTopics)
		w.logged = append(w.logged, op.Seq)
	}
	size := len(m.Properties) + len(m.Content)
	inline, where, band := 0, record.Inline, a.s.splitter.bandOf(op.Seq, w.d.bytes)
	switch {
	case size > a.s.opts.PieceBytes:
		where = record.Pieces
		a.putPieces(w, op, size)
	case size > a.s.opts.InlineBytes:
		where = record.Separate
		w.d.bodies.add(op.Seq)
		a.key = keys.Seq(a.key[:0], keys.KindBody, op.Dest, op.Seq)
		a.setBlobValue(m.Properties, m.Content)
	default:
		inline = size
	}
	a.value, a.head = record.AppendMessage(a.value[:0], a.head, m, where)
	rec := a.b.SetDeferred(keys.SeqSize, len(a.value)+inline)
	keys.Seq(rec.Key[:0], keys.KindMessage, op.Dest, op.Seq)
	n := copy(rec.Value, a.value)
	if where == record.Inline {
		n += copy(rec.Value[n:], m.Properties)
		copy(rec.Value[n:], m.Content)
	}
	_ = rec.Finish()
	a.s.splitter.add(keyPrefix{keys.KindMessage, op.Dest, band}, len(a.value)+inline)
	if w.role != record.RoleLog && w.role != record.RolePrepared && !op.NoExpiry {
		a.putExpiration(op, m.Expiration)
	}
}

func (a *applier) putReference(op *store.Op) {
	a.notePut(a.writeFor(op.Dest), op.Seq)
	a.refs = true
	a.requireFormat(formatTopics)
	a.key = keys.Seq(a.key[:0], keys.KindMessage, op.Dest, op.Seq)
	a.value = record.AppendReference(a.value[:0], op.Source)
	a.set(a.key, a.value)
	a.putExpiration(op, op.Expiration)
}

func (a *applier) notePut(w *destWrite, seq store.Seq) {
	a.s.notePut(w.id, seq)
	if w.putLo == w.putHi {
		w.putLo, w.putHi = seq, seq+1
		a.putTo = append(a.putTo, w)
	}
	w.putLo, w.putHi = min(w.putLo, seq), max(w.putHi, seq+1)
}

func (a *applier) putExpiration(op *store.Op, t int64) {
	if t == 0 {
		return
	}
	a.s.mu.Lock()
	a.s.expLow = min(a.s.expLow, t)
	a.s.putLow = min(a.s.putLow, t)
	a.s.mu.Unlock()
	a.key = keys.Expiry(a.key[:0], store.ExpiredRef{Dest: op.Dest, Seq: op.Seq, Expiration: t})
	a.set(a.key, nil)
}

func (a *applier) deleteMessage(op *store.Op) error {
	w := a.writeFor(op.Dest)
	if w.role == record.RoleLog || w.role == record.RolePrepared {
		return message.Errorf(message.Internal,
			"store: message %d of topic log or prepared transaction %d cannot be deleted"+
				" individually", op.Seq, op.Dest)
	}
	w.deleted = append(w.deleted, op.Seq)
	a.noteReleased(w, op.Seq, op.Seq+1)
	a.removed += max(1, w.d.meanBytes)
	if op.Expiration != 0 {
		a.key = keys.Expiry(a.key[:0],
			store.ExpiredRef{Dest: op.Dest, Seq: op.Seq, Expiration: op.Expiration})
		a.delete(a.key)
	}
	return nil
}

// publish makes the committed changes visible to readers.
func (a *applier) publish() {
	s := a.s
	s.compactor.deleted(a.removed) // any flush that starts from now on includes these deletes
	s.compactor.kept.add(a.keptGarbage)
	s.reclaimer.release(a.released)
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, w := range a.order {
		w.d.head, w.d.reserved, w.d.header, w.d.role = w.head, w.reserved, w.header, w.role
		w.d.definition, w.d.bands = w.definition, w.bands
		if w.dropped {
			delete(s.dests, w.id)
		}
	}
	for _, r := range a.sweptOrphans {
		delete(s.orphans, r)
	}
}

// checkNew asserts that no earlier Apply wrote the key of this message or reference.
func (a *applier) checkNew(op *store.Op) error {
	if assertions == "" {
		return nil
	}
	old, err := a.s.get(a.s.db, keys.Seq(nil, keys.KindMessage, op.Dest, op.Seq))
	if err == nil && old != nil {
		err = message.Errorf(message.Internal,
			"store: message %d of destination %d was put twice", op.Seq, op.Dest)
	}
	return err
}

// checkPuts validates the puts of a batch against the headers as they stand at the end of the
// batch.
func (a *applier) checkPuts(b *store.Batch) error {
	fits := !a.refs
	for _, w := range a.putTo {
		fits = fits && w.header && w.putLo >= w.head && w.putHi <= w.reserved &&
			w.role != record.RoleSubscription
		w.putLo, w.putHi = 0, 0
	}
	a.putTo, a.refs = a.putTo[:0], false
	if fits {
		return nil
	}
	for i := range b.Ops {
		op := &b.Ops[i]
		if !op.Puts() || op.Kind == store.PutJob {
			continue
		}
		if err := a.checkPut(op); err != nil && !slices.ContainsFunc(b.Ops[i:], removes(op)) {
			return err
		}
	}
	return nil
}

// removes returns a predicate for the operations that delete the message of put.
func removes(put *store.Op) func(store.Op) bool {
	return func(op store.Op) bool {
		return op.Dest == put.Dest && (op.Kind == store.DropDestination ||
			op.Kind == store.DeleteMessage && op.Seq == put.Seq ||
			op.Kind == store.DeleteRange && op.Seq <= put.Seq && put.Seq < op.To)
	}
}

// allows is store.Header.Allows for the last header.
func (w *destWrite) allows(seq store.Seq) bool {
	return span{w.head, w.reserved}.has(seq) ||
		slices.ContainsFunc(w.bands, func(p span) bool { return p.has(seq) })
}

func (a *applier) checkPut(op *store.Op) error {
	w := a.writes[op.Dest]
	if !w.header || !w.allows(op.Seq) {
		return message.Errorf(message.Internal,
			"store: message %d put to destination %d outside of head %d and reserved %d",
			op.Seq, op.Dest, w.head, w.reserved)
	}
	if (w.role == record.RoleSubscription) != (op.Kind == store.PutReference) {
		return message.Errorf(message.Internal,
			"store: %d put to destination %d: messages go to queues and logs, references to"+
				" subscriptions", op.Seq, op.Dest)
	}
	if op.Kind == store.PutReference && !a.hasLogged(op.Source, op.Seq.Position()) {
		return message.Errorf(message.Internal,
			"store: reference %d put to destination %d: destination %d is not a topic log with that message",
			op.Seq, op.Dest, op.Source)
	}
	return nil
}

// hasLogged reports whether seq is in the range of the topic log id. With assertions it
// also checks that the message exists.
func (a *applier) hasLogged(id store.DestID, seq store.Seq) bool {
	w := a.writes[id]
	if w == nil {
		d := a.s.dests[id] // no lock: only Apply changes the map
		if d == nil {
			return false
		}
		w = &destWrite{head: d.head, reserved: d.reserved, header: d.header, role: d.role}
	}
	if !w.header || w.role != record.RoleLog || seq < w.head || seq >= w.reserved {
		return false
	}
	if assertions == "" || slices.Contains(w.logged, seq) {
		return true
	}
	rec, err := a.s.get(a.s.db, keys.Seq(nil, keys.KindMessage, id, seq))
	return err == nil && rec != nil
}
