package front

import (
	"cmp"
	"maps"
	"sync"
	"time"
)

const (
	// A host's failures are a series from leastFailures on, until it pauses for failurePause.
	leastFailures = 10
	failurePause  = 2 * time.Minute
)

// FailingHost is a host whose connections keep ending before or in their handshake, such as an
// application that speaks another protocol or does not trust the certificate.
type FailingHost struct {
	Host   string
	Reason string // of the last failure; it may quote the host's bytes
	Count  int64
	Last   time.Time
}

// handshakeFailures counts the failures of each host. It is safe for concurrent use.
type handshakeFailures struct {
	mu     sync.Mutex
	byHost map[string]FailingHost
}

func (f *handshakeFailures) note(host, reason string, now time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.byHost == nil {
		f.byHost = map[string]FailingHost{}
	}
	old, isKnown := f.byHost[host]
	if !isKnown && len(f.byHost) >= maxSources {
		clear(f.byHost) // a host that keeps failing is soon back
	}
	if now.Sub(old.Last) > failurePause {
		old.Count = 0
	}
	f.byHost[host] = FailingHost{Host: host, Reason: reason, Count: old.Count + 1, Last: now}
}

// worst returns the host with the longest series, if there is one.
func (f *handshakeFailures) worst(now time.Time) (worst FailingHost, found bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for h := range maps.Values(f.byHost) {
		isWorse := cmp.Or(cmp.Compare(h.Count, worst.Count), cmp.Compare(worst.Host, h.Host)) > 0
		if isWorse && now.Sub(h.Last) <= failurePause {
			worst = h
		}
	}
	return worst, worst.Count >= leastFailures
}

// FailingHost returns the host whose handshakes have failed most often, if they keep failing.
func (l *Listener) FailingHost() (h FailingHost, found bool) {
	return l.closeLog.failures.worst(time.Now())
}
