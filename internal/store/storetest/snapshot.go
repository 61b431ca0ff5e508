package storetest

import (
	"maps"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"hopwire/internal/store"
)

// content is what a store and its snapshots have in common.
type content interface {
	Headers() ([]store.Header, error)
	Meta(name string) ([]byte, error)
	store.RecordScanner
	Page(r store.PageRequest) ([]store.Stored, error)
	Dedup(dest store.DestID) (store.DedupState, error)
}

func takeSnapshot(t fataler, s store.Store) store.Snapshot {
	t.Helper()
	v, err := s.Snapshot()
	if err != nil {
		t.Fatal("snapshot:", err)
	}
	return v
}

// snapshotsStayTheSame reads a snapshot for the first time after the store has changed.
func snapshotsStayTheSame(t *rapid.T, w World) {
	k, s := draw(t), open(t, w)
	jobs := &jobModel{r: k.r}
	change := func(label string) {
		for range rapid.IntRange(1, 2).Draw(t, label) {
			apply(t, s, k.batch(), k.batch(), k.batch(), k.batch(), jobs.batch())
		}
	}
	change("applies before")
	v, then, jobsThen := takeSnapshot(t, s), k.modelAfter(len(k.made)), *jobs
	jobsThen.jobs = slices.Clone(jobs.jobs)
	change("applies after")

	if err := then.verifyContent(v, k.r); err != nil {
		t.Fatal("snapshot:", err)
	}
	jobsThen.verify(t, v)
	want := slices.Sorted(maps.Keys(then.meta))
	if got, err := v.MetaNames(); err != nil || !slices.Equal(got, want) {
		t.Fatalf("MetaNames() = %q, %v; want %q", got, err, want)
	}
	if err := v.Close(); err != nil {
		t.Fatal("close the snapshot:", err)
	}
	verify(t, k.m, s, k.r)
	closeStore(t, s)
}

// storeClosesBesideSnapshot is the case of a broker that stops during a backup.
func storeClosesBesideSnapshot(t *testing.T, s store.Store) {
	v := takeSnapshot(t, s)
	closeStore(t, s)
	if _, err := s.Snapshot(); err == nil {
		t.Error("a closed store has made a snapshot")
	}
	_ = v.Close() // a store may have closed it already
	if _, err := v.Headers(); err == nil {
		t.Error("a closed snapshot was read")
	}
}
