package mem

import (
	"bytes"
	"maps"
	"slices"
	"sync"

	"hopwire/internal/domain/message"
	"hopwire/internal/store"
)

// Store is a store in memory. All its methods may be called from any goroutine.
type Store struct {
	mu     sync.Mutex
	now    *state // everything that was applied
	closed bool

	// Only for NewUnsynced: the durable state, and the batches that were applied since.
	durable  *state
	unsynced []*store.Batch

	capacity int64 // bytes; 0 is no limit
	reserve  int64
	fault    func([]*store.Batch) error
	damage   map[store.DestID][]damage // sorted by from
}

// New returns an empty store in which every applied batch is durable at once.
func New() *Store { return &Store{now: newState()} }

// NewUnsynced returns an empty store in which batches are durable only after Sync. Until then they
// must not be modified.
func NewUnsynced() *Store { return &Store{now: newState(), durable: newState()} }

// Unsynced returns the number of batches that are applied but not durable.
func (s *Store) Unsynced() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.unsynced)
}

// Sync makes the first n unsynced batches durable.
func (s *Store) Sync(n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	n = min(n, len(s.unsynced))
	for _, b := range s.unsynced[:n] {
		_ = s.durable.applyAccepted(b) // it already succeeded on s.now
	}
	s.unsynced = slices.Delete(s.unsynced, 0, n)
}

// CrashClone returns the store that a crash would leave if the first keep unsynced batches happened
// to survive. It does not change s.
func (s *Store) CrashClone(keep int) *Store {
	s.mu.Lock()
	defer s.mu.Unlock()
	c := &Store{capacity: s.capacity, reserve: s.reserve, damage: maps.Clone(s.damage)}
	if s.durable == nil {
		c.now = s.now.clone()
		c.now.opened()
		return c
	}
	c.now = s.durable.clone()
	for _, b := range s.unsynced[:min(keep, len(s.unsynced))] {
		_ = c.now.applyAccepted(b)
	}
	c.now.opened()
	c.durable = c.now.clone()
	return c
}

// SetCapacity limits the total size of the messages; 0 is no limit. With less than reserve bytes
// free the store is Full, and with less than half of that it refuses puts.
func (s *Store) SetCapacity(capacity, reserve int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.capacity, s.reserve = capacity, reserve
}

// SetFault makes Apply call f first. If f returns an error, Apply returns it and changes nothing.
func (s *Store) SetFault(f func([]*store.Batch) error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.fault = f
}

// Apply implements store.Store.
func (s *Store) Apply(batches []*store.Batch) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.checkOpen(); err != nil {
		return err
	}
	if s.fault != nil {
		if err := s.fault(batches); err != nil {
			return err
		}
	}
	if s.capacity > 0 && s.capacity-s.now.used < s.reserve/2 {
		for _, b := range batches {
			if b.Puts() {
				return message.Errorf(message.Limit,
					"store: %d of %d bytes used: consume messages or raise the limit",
					s.now.used, s.capacity)
			}
		}
	}
	return s.write(batches, s.now.apply)
}

// ApplyCommitted writes batches that the master of a replicated store has accepted. They are not
// refused for lack of space, nor for a dedup number, whose check depends on when the store was
// opened.
func (s *Store) ApplyCommitted(batches []*store.Batch) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.checkOpen(); err != nil {
		return err
	}
	return s.write(batches, s.now.applyAccepted)
}

func (s *Store) write(batches []*store.Batch, apply func(*store.Batch) error) error {
	for _, b := range batches {
		if err := apply(b); err != nil {
			return err
		}
	}
	if s.durable != nil {
		s.unsynced = append(s.unsynced, batches...)
	}
	return nil
}

func (s *Store) checkOpen() error {
	if s.closed {
		return message.Errorf(message.Unavailable, "store: it is closed")
	}
	return nil
}

// Headers implements store.Store.
func (s *Store) Headers() ([]store.Header, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.now.headers(), s.checkOpen()
}

// Meta implements store.Store.
func (s *Store) Meta(name string) ([]byte, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return bytes.Clone(s.now.meta[name]), s.checkOpen()
}

// EachRecord implements store.Store.
func (s *Store) EachRecord(f func(store.Record) error) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.checkOpen(); err != nil {
		return err
	}
	for _, key := range slices.Sorted(maps.Keys(s.now.records)) {
		if err := f(s.now.records[key]); err != nil {
			return err
		}
	}
	return nil
}

// Records implements store.Store.
func (s *Store) Records(keys []string) (found []store.Record, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, key := range keys {
		if r, exists := s.now.records[key]; exists {
			found = append(found, r)
		}
	}
	return found, s.checkOpen()
}

// Page implements store.Store.
func (s *Store) Page(r store.PageRequest) ([]store.Stored, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.checkOpen(); err != nil {
		return nil, err
	}
	return s.page(r), nil
}

// Dedup implements store.Store.
func (s *Store) Dedup(id store.DestID) (out store.DedupState, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	d := s.now.dests[id]
	if d == nil {
		return out, s.checkOpen()
	}
	for _, peer := range slices.Sorted(maps.Keys(d.dedup)) {
		p := d.dedup[peer].PeerDedup
		p.List = slices.Clone(p.List)
		out.Peers = append(out.Peers, p)
	}
	for _, producer := range slices.SortedFunc(maps.Keys(d.windows), message.ProducerID.Compare) {
		out.Producers = append(out.Producers, store.ProducerWindow{Producer: producer,
			Window: d.windows[producer].Clone()})
	}
	return out, s.checkOpen()
}

// Expired implements store.Store.
func (s *Store) Expired(after *store.ExpiredRef, before int64,
	limit int) ([]store.ExpiredRef, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.now.expired(after, before, limit), s.checkOpen()
}

// Space implements store.Store.
func (s *Store) Space() store.Space {
	s.mu.Lock()
	defer s.mu.Unlock()
	sp := store.Space{UsedBytes: s.now.used, FreeBytes: -1, ReserveBytes: s.reserve}
	if s.capacity > 0 {
		sp.FreeBytes = max(0, s.capacity-s.now.used)
		sp.Full = sp.FreeBytes < s.reserve
	}
	return sp
}

// Check returns an error for the first destination whose header disagrees with its messages, or
// whose first reference is dangling. It takes O(destinations). The simulation calls it after each
// batch.
func (s *Store) Check() (err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	var first store.DestID
	for id, d := range s.now.dests {
		if wrong := s.now.check(d); wrong != nil && (err == nil || id < first) {
			first, err = id, wrong
		}
	}
	return err
}

func (s *state) check(d *dest) error {
	h, l := d.header, &d.msgs
	if h == nil {
		return nil
	}
	repaired := h.Prepared != nil && h.Prepared.Lost > 0 // its header still counts the lost messages
	if !h.IsLog() && !repaired && (int64(l.live) != h.Count || l.bytes != h.Bytes) {
		return message.Errorf(message.Internal,
			"store: header of %s says %d messages and %d bytes, stored are %d and %d",
			h.Destination, h.Count, h.Bytes, l.live, l.bytes)
	}
	for i := l.head; i < len(l.entries); i++ {
		e := &l.entries[i]
		if !e.live() {
			continue
		}
		if !h.Allows(e.seq) {
			return message.Errorf(message.Internal,
				"store: header of %s says head %d and bands %v, the first message is %d",
				h.Destination, h.Head, h.Bands, e.seq)
		}
		if e.ref != nil && s.logged(e.ref.source, e.seq.Position()) == nil {
			return d.dangling(h.ID, e)
		}
		// Only the first message of each band is examined.
		i = max(i, l.find(store.Seq(message.BandStart(e.seq.Band()+1)))-1)
	}
	return nil
}

// Close implements store.Store. To continue with the content, call CrashClone first.
func (s *Store) Close() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = true
	return nil
}
