package ldap

import (
	"slices"
	"sync"
	"time"
)

// failurePeriod is how long a server that has failed is tried only after all others.
const failurePeriod = time.Minute

// failures remembers which servers have failed, so that a dead server does not delay every login.
// The zero value knows none. It is safe for concurrent use.
type failures struct {
	mu sync.Mutex
	at map[string]time.Time // of the last failure or retry, by the server's address
}

func (f *failures) add(s server, now time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.at == nil {
		f.at = map[string]time.Time{}
	}
	f.at[s.address()] = now
}

func (f *failures) remove(s server) {
	f.mu.Lock()
	defer f.mu.Unlock()
	delete(f.at, s.address())
}

// order moves the servers that have failed to the end, where the oldest failure comes first.
//
// After failurePeriod, such a server keeps its place for one connection, so that logins return to a
// preferred server that has recovered. A connection retries only one server, because a login has
// no time to wait for several silent ones.
func (f *failures) order(servers []server, now time.Time) (ordered []server) {
	f.mu.Lock()
	defer f.mu.Unlock()
	var failed []server
	var due *server // the failed server before the first working one that has waited longest
	known := map[string]time.Time{}
	for _, s := range servers {
		at, hasFailed := f.at[s.address()]
		if !hasFailed {
			ordered = append(ordered, s)
			continue
		}
		known[s.address()] = at
		failed = append(failed, s)
		isDue := len(ordered) == 0 && now.Sub(at) >= failurePeriod
		if isDue && (due == nil || at.Before(known[due.address()])) {
			due = &s
		}
	}
	f.at = known // without the servers that DNS no longer names
	slices.SortStableFunc(failed,
		func(a, b server) int { return known[a.address()].Compare(known[b.address()]) })
	if due != nil {
		f.at[due.address()] = now
		failed = slices.DeleteFunc(failed, func(s server) bool { return s.address() == due.address() })
		ordered = slices.Insert(ordered, 0, *due)
	}
	return append(ordered, failed...)
}
