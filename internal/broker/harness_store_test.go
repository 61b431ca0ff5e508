package broker

import (
	"slices"
	"testing"

	"hopwire/internal/domain/message"
	"hopwire/internal/store"
	"hopwire/internal/store/mem"
)

func (h *testBroker) Space() store.Space {
	if h.space != nil {
		return h.space()
	}
	return h.disk.Space()
}

func (h *testBroker) Commit(b *store.Batch, done func(error)) {
	if h.onCommit != nil {
		h.onCommit(b)
	}
	h.storeJobs = append(h.storeJobs, func() {
		err := h.disk.Apply([]*store.Batch{b})
		if !h.skipStoreCheck {
			if err := h.disk.Check(); err != nil {
				h.t.Error(err)
			}
		}
		if h.aroundAnswer != nil {
			h.aroundAnswer(func() { done(err) })
			return
		}
		done(err)
	})
}

func (h *testBroker) Page(r store.PageRequest, done func([]store.Stored, error)) {
	h.storeJobs = append(h.storeJobs, func() {
		if err := h.readError(); err != nil {
			done(nil, err)
			return
		}
		page, err := h.disk.Page(r)
		page = slices.DeleteFunc(page, func(s store.Stored) bool {
			return h.hiddenFrom > 0 && s.Seq >= h.hiddenFrom
		})
		for i, st := range page {
			if h.unreadableSeqs[st.Seq] {
				page[i] = store.Stored{Seq: st.Seq, Expiration: st.Message.Expiration,
					Damage: message.Errorf(message.Corrupt, "%d is damaged", st.Seq)}
			}
		}
		h.messagesRead += len(page)
		done(page, err)
	})
}

func (h *testBroker) Dedup(d store.DestID, done func(store.DedupState, error)) {
	h.storeJobs = append(h.storeJobs, func() {
		if err := h.readError(); err != nil {
			done(store.DedupState{}, err)
			return
		}
		if h.onDedupRead != nil {
			h.onDedupRead()
		}
		r, err := h.disk.Dedup(d)
		for i, p := range r.Producers {
			if p.Producer.Connection == h.damagedProducers {
				r.Producers[i] = store.ProducerWindow{Producer: p.Producer,
					Damage: message.Errorf(message.Corrupt, "the numbers of %v are damaged", p.Producer)}
			}
		}
		if h.dedupDamaged {
			r.Damage, r.From = message.Errorf(message.Corrupt, "receipts are damaged"), 1<<40
		}
		done(r, err)
	})
}

func (h *testBroker) Expired(after *store.ExpiredRef, before int64, n int,
	done func([]store.ExpiredRef, error)) {
	h.storeJobs = append(h.storeJobs, func() {
		if err := h.readError(); err != nil {
			done(nil, err)
			return
		}
		done(h.disk.Expired(after, before, n))
	})
}

func (h *testBroker) Jobs(r store.JobRequest, done func(store.JobPage, error)) {
	h.storeJobs = append(h.storeJobs, func() {
		if err := h.readError(); err != nil {
			done(store.JobPage{}, err)
			return
		}
		done(h.disk.Jobs(r))
	})
}

func (h *testBroker) Records(keys []string, done func([]store.Record, error)) {
	h.storeJobs = append(h.storeJobs, func() {
		if err := h.readError(); err != nil {
			done(nil, err)
			return
		}
		done(h.disk.Records(keys))
	})
}

func (h *testBroker) readError() error {
	if h.failingReads == 0 {
		return nil
	}
	h.failingReads--
	return message.Errorf(message.Unavailable, "the disk cannot be read")
}

// memoryTempStore in Options.TempStore asks for an in-memory temp store.
type memoryTempStore struct{ TempStorage }

// storage returns the broker's Storage, with a temp store if the options ask for one.
func (h *testBroker) storage(o *Options) Storage {
	if _, wanted := o.TempStore.(memoryTempStore); !wanted {
		return h
	}
	h.tempStore = mem.New()
	overlay := store.NewOverlay(h, testTempStore{h})
	o.TempStore = overlay.Temp()
	return overlay
}

// testTempStore is the temp store of a testBroker. It also answers only in run.
type testTempStore struct{ *testBroker }

func (s testTempStore) Space() store.Space { return s.tempStore.Space() }

func (s testTempStore) Commit(b *store.Batch, done func(error)) {
	s.storeJobs = append(s.storeJobs, func() {
		err := s.tempStore.Apply([]*store.Batch{b})
		if !s.skipStoreCheck {
			if err := s.tempStore.Check(); err != nil {
				s.t.Error(err)
			}
		}
		done(err)
	})
}

func (s testTempStore) Page(r store.PageRequest, done func([]store.Stored, error)) {
	s.storeJobs = append(s.storeJobs, func() {
		if err := s.readError(); err != nil {
			done(nil, err)
			return
		}
		done(s.tempStore.Page(r))
	})
}

func (s testTempStore) Expired(after *store.ExpiredRef, before int64, n int,
	done func([]store.ExpiredRef, error)) {
	s.storeJobs = append(s.storeJobs, func() { done(s.tempStore.Expired(after, before, n)) })
}

// smallDisk limits the disk's size. Like the real store, it refuses a batch that does not fit
// twice.
func (h *testBroker) smallDisk(bytes int64) {
	h.disk.SetCapacity(bytes, 1000)
	var free int64
	h.onCommit = func(*store.Batch) { free = h.disk.Space().FreeBytes }
	h.disk.SetFault(func(batches []*store.Batch) error {
		if 2*batches[0].Bytes > free {
			return message.Errorf(message.Limit, "no room")
		}
		return nil
	})
}

// stallStore suspends the pending store requests and returns a function that resumes them.
func (h *testBroker) stallStore() (goOn func()) {
	jobs := h.storeJobs
	h.storeJobs = nil
	return func() {
		h.storeJobs = append(h.storeJobs, jobs...)
		h.run()
		h.advance(2 * settleTick)
	}
}

// submitThenFillStore submits a command and fills the store while its batch is in flight.
func (g *testClient) submitThenFillStore(c message.Command) int32 {
	n := g.submit(c)
	g.h.b.EndIteration()
	g.h.disk.SetCapacity(1, 1000)
	g.h.run()
	return n
}

// durableHeaders returns the headers that would survive a crash.
func durableHeaders(t *testing.T, h *testBroker) []store.Header {
	t.Helper()
	headers, err := h.disk.CrashClone(0).Headers()
	if err != nil {
		t.Fatal(err)
	}
	return headers
}

// storedHeaders returns the stored headers of durable subscriptions, or all others.
func (h *testBroker) storedHeaders(subs bool) []store.Header {
	all, err := h.disk.Headers()
	if err != nil {
		h.t.Fatal(err)
	}
	return slices.DeleteFunc(all, func(x store.Header) bool { return (x.Subscription != nil) != subs })
}

func (h *testBroker) storedMessages(d message.Destination) []store.Stored {
	h.t.Helper()
	page, err := h.disk.Page(store.PageRequest{Dest: h.b.dests.Find(d).ID, To: 1 << 60})
	if err != nil {
		h.t.Fatal(err)
	}
	return page
}
