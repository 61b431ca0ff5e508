package broker

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"hopwire/internal/base/loop/looptest"
	"hopwire/internal/broker/access"
	"hopwire/internal/broker/admin"
	"hopwire/internal/broker/event"
	"hopwire/internal/broker/inspect"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
	"hopwire/internal/store"
	"hopwire/internal/store/mem"
)

// testBroker is a broker with a manual clock and in-memory stores, which answer only when the test
// calls run. It implements loop.Env and Storage.
type testBroker struct {
	looptest.Clock
	t         *testing.T
	b         *Broker
	soon      []func()
	disk      *mem.Store
	tempStore *mem.Store // nil if the broker has none
	storeJobs []func()   // requests that the stores have not answered
	events    []event.Event
	rnd       uint64

	messagesRead int // from the store

	// Faults.
	failingReads     int                  // this many of the next reads fail
	unreadableSeqs   map[store.Seq]bool   // damaged messages
	hiddenFrom       store.Seq            // reads do not find the messages from here on; 0 for none
	dedupDamaged     bool                 // some duplicate-detection records are damaged
	damagedProducers message.ConnectionID // the sequence windows of its producers are damaged

	// Optional replacements and observers.
	space          func() store.Space
	mono           func() time.Duration
	onDedupRead    func()
	onCommit       func(*store.Batch)
	aroundAnswer   func(answer func()) // must call answer, which completes a batch
	skipStoreCheck bool                // do not check the store's invariants after each batch
}

func (h *testBroker) Wall() int64 { return int64(h.Now/time.Millisecond) + 1_000_000 }

func (h *testBroker) Mono() time.Duration {
	if h.mono != nil {
		return h.mono()
	}
	return h.Now
}

func (h *testBroker) Look() time.Duration { return h.Mono() }

func (h *testBroker) Soon(f func()) { h.soon = append(h.soon, f) }

func (h *testBroker) Rand() uint64 { h.rnd++; return h.rnd }

// startBroker starts a broker on disk, or on an empty store if disk is nil. change may be nil.
func startBroker(t *testing.T, disk *mem.Store, change func(*Options)) *testBroker {
	t.Helper()
	return startBrokerAt(t, 0, disk, change)
}

// startBrokerAt is startBroker with the clock set to now.
func startBrokerAt(t *testing.T, now time.Duration, disk *mem.Store,
	change func(*Options)) *testBroker {
	t.Helper()
	if disk == nil {
		disk = mem.New()
	}
	h := &testBroker{t: t, Now: now, disk: disk}
	headers, err := disk.Headers()
	if err != nil {
		t.Fatal(err)
	}
	o := Options{Name: "b", ID: "ID:b", Persistent: true, Advisories: true,
		Observe: func(e event.Event) { h.events = append(h.events, e) }}
	if change != nil {
		change(&o)
	}
	if o.Stored, err = ReadStored(disk, headers, o.MemoryLimitBytes); err != nil {
		t.Fatal(err)
	}
	h.b = New(h, h.storage(&o), headers, o)
	return h
}

// startUnchecked starts a broker whose store is not checked after each batch, which is faster.
func startUnchecked(t *testing.T, change func(*Options)) *testBroker {
	h := startBroker(t, nil, change)
	h.skipStoreCheck = true
	return h
}

// crashAndRestart starts a new broker on the data that is durable now, as after kill -9.
func (h *testBroker) crashAndRestart() *testBroker {
	h.t.Helper()
	return startBroker(h.t, h.disk.CrashClone(0), nil)
}

// run runs loop iterations and store requests until the broker is idle.
func (h *testBroker) run() {
	for n := 0; ; n++ {
		if n == 10_000 {
			h.t.Fatal("the broker does not become idle")
		}
		if !h.runOne() {
			return
		}
	}
}

// runOne ends the loop iteration and runs one pending task. It returns false if there is none.
func (h *testBroker) runOne() bool {
	h.b.EndIteration()
	var list *[]func()
	switch {
	case len(h.soon) > 0:
		list = &h.soon
	case len(h.storeJobs) > 0:
		list = &h.storeJobs
	default:
		return false
	}
	f := (*list)[0]
	*list = (*list)[1:]
	f()
	return true
}

// advance moves the clock and fires the timers that become due.
func (h *testBroker) advance(d time.Duration) { h.AdvanceWith(d, h.run) }

// unfiredTimers counts the timers that have not run, including those that were stopped.
func (h *testBroker) unfiredTimers() int { return h.Pending() + h.Stopped() }

// stop stops the broker cleanly while its clients stay silent.
func (h *testBroker) stop() {
	h.t.Helper()
	ended := 0
	h.b.Stop(func() {}, func() { ended++ })
	h.advance(settleSilence + settleTick)
	if ended != 1 {
		h.t.Fatalf("the broker stopped %d times", ended)
	}
}

// purge purges a queue and returns the result, which is then durable.
func (h *testBroker) purge(d message.Destination) (out admin.Purged) {
	h.t.Helper()
	answers := 0
	h.b.Purge(d, "root", func(p admin.Purged, err error) {
		out = p
		answers++
		if err != nil {
			h.t.Error(err)
		}
	})
	h.run()
	if answers != 1 {
		h.t.Errorf("the purge of %s is answered %d times", d, answers)
	}
	return out
}

// pause pauses or resumes a queue, and waits for the answer.
func (h *testBroker) pause(q message.Destination, paused bool) {
	h.t.Helper()
	result := errors.New("the pause is not answered")
	h.b.Pause(q, paused, "", func(err error) { result = err })
	h.run()
	if result != nil {
		h.t.Fatal(result)
	}
}

func (h *testBroker) explain(q message.Destination) (e *inspect.Explanation) {
	h.b.Explain(q, nil, func(x *inspect.Explanation) { e = x })
	h.run()
	return e
}

// waitsOf returns the wait reasons in the status of a destination.
func (h *testBroker) waitsOf(d message.Destination) []message.Reason {
	for _, s := range h.b.Status().Destinations {
		if s.Name == d {
			return s.Waits
		}
	}
	return nil
}

func withSmallMemory(o *Options) { o.MemoryLimitBytes = 1 << 20 }

// withSmallAudit makes destinations remember only three producers.
func withSmallAudit(o *Options) {
	e := policy.NewEntry()
	e.MaxProducersToAudit = 3
	o.Policies = &policy.Map{Default: e}
}

// withPendingLimit gives every destination a constant pending message limit.
func withPendingLimit(most int, kind policy.EvictionKind) func(*Options) {
	return func(o *Options) {
		e := policy.NewEntry()
		e.PendingLimit = policy.PendingLimit{Kind: policy.PendingConstant, Limit: most}
		e.Eviction = policy.NewEviction(kind)
		e.Eviction.Property = "k"
		o.Policies = &policy.Map{Default: e}
	}
}

// withRecovery gives every topic a subscription recovery policy.
func withRecovery(r policy.Recovery, change func(*Options, *policy.Entry)) func(*Options) {
	return func(o *Options) {
		e := policy.NewEntry()
		e.Recovery = r
		o.Policies = &policy.Map{Default: e}
		if change != nil {
			change(o, e)
		}
	}
}

func lastMessages(n int) policy.Recovery {
	return policy.Recovery{Kind: policy.RecoverFixedCount, MaxMessages: n}
}

// withInactiveGC checks every second for destinations that have been inactive for three.
func withInactiveGC(change func(*Options, *policy.Entry)) func(*Options) {
	return func(o *Options) {
		e := policy.NewEntry()
		e.GC = policy.GC{Inactive: true, After: 3 * time.Second}
		o.Policies, o.PurgePeriod = &policy.Map{Default: e}, time.Second
		if change != nil {
			change(o, e)
		}
	}
}

// testAuthorizer grants the permissions in rules, each "user permission destination". The
// permission "pattern" allows a consumer of exactly that wildcard.
type testAuthorizer struct {
	rules []string
	calls int
}

func (l *testAuthorizer) May(p *message.Principal, r access.Permission,
	d message.Destination) bool {
	l.calls++
	perm := [...]string{access.Read: "read", access.Write: "write", access.Admin: "admin"}[r]
	return slices.ContainsFunc(l.rules, func(s string) bool {
		f := strings.Fields(s)
		to, _ := message.ParseDestination(f[2], message.Queue)
		if d.IsPattern() && f[1] == "pattern" {
			return f[0] == p.User && d == to
		}
		return f[0] == p.User && (f[1] == perm || f[1] == "all") && policy.Matches(to, d)
	})
}

// Groups treats each user as a group of the same name.
func (l *testAuthorizer) Groups(r access.Permission, d message.Destination) (out []string) {
	for _, s := range l.rules {
		user := strings.Fields(s)[0]
		if l.May(&message.Principal{User: user}, r, d) && !slices.Contains(out, user) {
			out = append(out, user)
		}
	}
	return out
}

func (l *testAuthorizer) Readable(p *message.Principal) (out []message.Destination) {
	for _, s := range l.rules {
		if f := strings.Fields(s); f[0] == p.User && (f[1] == "read" || f[1] == "all") {
			to, _ := message.ParseDestination(f[2], message.Queue)
			out = append(out, to)
		}
	}
	return out
}

// acceptAll authenticates every user name.
type acceptAll struct{}

func (acceptAll) Authenticate(l access.Login) (message.Principal, error) {
	return message.Principal{User: l.UserName}, nil
}

func withRules(lists ...string) (*testAuthorizer, func(*Options)) {
	l := &testAuthorizer{rules: lists}
	return l, func(o *Options) { o.Authorizer, o.Authenticator = l, acceptAll{} }
}
