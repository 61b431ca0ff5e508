package openwire

import (
	"hash/maphash"
	"slices"
)

// recent interns the last few structures of one type, so that ids which a connection repeats are
// not allocated again.
type recent[T comparable] struct {
	last []*T // up to recentCount
	next uint8
}

const recentCount = 8

// share returns an equal structure that was seen before, or keeps and returns a copy of x.
func (r *recent[T]) share(x *T) *T {
	for _, p := range r.last {
		if *p == *x {
			return p
		}
	}
	p := new(T)
	*p = *x
	if len(r.last) < recentCount {
		r.last = append(r.last, p)
	} else {
		r.last[r.next%recentCount] = p
		r.next++
	}
	return p
}

// internBytes is the length of the longest string that is interned.
const internBytes = 128

// seed keeps peers from predicting the buckets of strings.
var seed = maphash.MakeSeed()

// stringTable interns ASCII strings. Each bucket holds eight, so that the dozen names of a message
// do not evict each other even if their hashes collide. The table begins with one bucket, which is
// enough for a connection that only logs in and subscribes.
type stringTable struct {
	first   [8]string
	buckets *[8][8]string // replaces first once that is full
}

func (t *stringTable) bucket(raw []byte) *[8]string {
	if t.buckets == nil {
		return &t.first
	}
	return &t.buckets[maphash.Bytes(seed, raw)%uint64(len(t.buckets))]
}

// find looks up a string, and moves it one place forward so that frequent ones stay.
func (t *stringTable) find(raw []byte) (s string, ok bool) {
	p := t.bucket(raw)
	for i := range p {
		if p[i] != string(raw) {
			continue
		}
		s = p[i]
		if i > 0 {
			p[i-1], p[i] = s, p[i-1]
		}
		return s, true
	}
	return "", false
}

// keep stores s, whose bytes are raw, and evicts the last string of its bucket.
func (t *stringTable) keep(raw []byte, s string) {
	if t.buckets == nil && t.first[len(t.first)-1] != "" {
		t.buckets = new([8][8]string)
		for _, old := range t.first {
			t.keep([]byte(old), old)
		}
	}
	p := t.bucket(raw)
	copy(p[1:], p[:])
	p[0] = s
}

// pathTable interns the last few broker paths.
type pathTable struct {
	last [4][]*BrokerId
	next uint8
}

func (t *pathTable) share(path []*BrokerId) []*BrokerId {
	for _, p := range t.last {
		if slices.Equal(p, path) {
			return p
		}
	}
	p := make([]*BrokerId, len(path)) // no spare capacity, so that a caller's append copies it
	copy(p, path)
	t.last[t.next&3] = p
	t.next++
	return p
}
