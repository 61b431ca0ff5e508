// Package throttle slows down password guessing.
//
// Each source has a budget of failed logins that refills over time. A login takes one from the
// budget before it is checked, and returns it if it succeeds. Without budget it waits in the
// source's queue. The wait comes before the check, because a guesser with many connections would
// otherwise take the lack of a quick answer for a failure.
//
// Four rules let other clients behind the same address in:
//
//   - A user who has logged in from an address has a budget of their own there.
//   - Logins with the same credentials share one check, so any number of clients with an outdated
//     password take one place in the queue.
//   - After a failure, the other logins of that user go to the end of the queue.
//   - Credentials that have just failed are no new guess. They are checked again, because they may
//     have become valid, but in a queue and on a budget of their own.
//
// An outage costs no budget. If it may hide a wrong password (see access.Outage), the login is
// charged like a guess, and the charge is returned when the same credentials succeed.
//
// A login that finds no place in the queue gets no verdict, and the caller may ask again.
//
// Signed tokens are not slowed. They cannot be guessed, and clients with expired ones would keep
// out the others at their address.
package throttle

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"hopwire/internal/base/rungroup"
	"hopwire/internal/broker/access"
	"hopwire/internal/domain/message"
)

const (
	burst    = 10               // failures of a source that are not slowed
	interval = time.Second      // between its further failures
	maxWait  = 20 * time.Second // in the queue; below the 25 s for which a login is held

	// repeatInterval is the interval of all repeated failures of a source together. It only limits the
	// load on the directory.
	repeatInterval = 50 * time.Millisecond
	// failureMemory is how long credentials count as having just failed. It outlasts the usual
	// back-off of a client.
	failureMemory = 5 * time.Minute

	// Limits for a source that has used up its budget. Past them, a login is not checked.
	maxQueued        = 16   // different users
	maxQueuedPerUser = 4    // different passwords of one user
	maxSharing       = 1000 // logins of all such sources that wait for the check of another
	maxWaiting       = 4000 // logins of all such sources

	maxSources = 10_000 // entries in each of the Authenticator's tables
)

// Authenticator wraps another one. It is safe for concurrent use.
type Authenticator struct {
	ctx  context.Context
	next access.Authenticator
	salt string

	mu      sync.Mutex
	sources map[digest]*source
	known   map[digest]bool     // users, and the credentials of guests, that a source has used
	failed  map[digest]*failure // by credentials
	waiting int                 // logins that arrived at a source without budget
}

// digest stands for a text that a client chose, so that its length costs no memory.
type digest [16]byte

// budget allows burst failures at once, and then one in each interval.
type budget struct {
	interval time.Duration
	refilled time.Time // when the budget will be complete again, apart from running checks
}

// delay returns how long it takes until the budget covers one more check beside the running ones.
func (b *budget) delay(running int) time.Duration {
	return max(0, time.Until(b.refilled)) - time.Duration(burst-1-running)*b.interval
}

func (b *budget) charge() {
	b.refilled = time.Now().Add(max(0, time.Until(b.refilled)) + b.interval)
}

// failure is what is remembered of credentials that have failed.
type failure struct {
	budget         // for their repetitions
	refund *source // was charged for them during an outage; nil after a denial
}

type source struct {
	budget
	outage   error // of the latest check, if that had no verdict
	running  int
	queue    []*attempt
	attempts map[digest]*attempt // queued and running, by credentials
}

// attempt is one check, which all logins with its credentials wait for.
type attempt struct {
	user      digest
	wake      chan struct{} // the attempt may have become the next one
	done      chan struct{}
	principal message.Principal
	err       error
}

// New wraps an authenticator. Waiting logins get no verdict when ctx ends.
func New(ctx context.Context, next access.Authenticator) *Authenticator {
	return &Authenticator{ctx: ctx, next: next, salt: rand.Text(), sources: map[digest]*source{},
		known: map[digest]bool{}, failed: map[digest]*failure{}}
}

var errBusy = message.WithReason(message.LoginThrottled, message.Errorf(message.Unavailable,
	"the login was not checked, because too many from this address have failed or are waiting:"+
		" try again later"))

// Authenticate implements access.Authenticator.
func (t *Authenticator) Authenticate(l access.Login) (message.Principal, error) {
	if tokens, ok := t.next.(access.TokenAuthenticator); ok && tokens.IsToken(l) {
		return t.next.Authenticate(l)
	}
	origin := originOf(l)
	key, user := t.hash(origin), t.hash(origin, l.UserName)
	credentials := t.hash(origin, l.UserName, l.Password)
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.known[user] {
		key = user
	}
	s := t.source(key, interval)
	defer t.dropIfIdle(key, s)
	// This comes before any use of the password. Otherwise a guesser without a place could try any
	// number of passwords against those that wait or have failed.
	isSlowed := s.delay(0) > 0
	if isSlowed && !t.hasRoom(s, user) {
		return message.Principal{}, s.busy()
	}
	var pause time.Duration
	if f := t.recentFailure(credentials); f != nil {
		repeats := t.hash(origin, "", "", "repeats") // no other key has four parts
		s = t.source(repeats, repeatInterval)
		defer t.dropIfIdle(repeats, s)
		pause = f.delay(0)
		isSlowed = pause > 0 || s.delay(0) > 0
	}
	a := s.attempts[credentials]
	if isSlowed {
		if t.waiting >= maxWaiting || (a != nil && t.waiting >= maxSharing) {
			return message.Principal{}, s.busy()
		}
		t.waiting++
		defer func() { t.waiting-- }()
	}
	if a != nil {
		t.unlocked(func() { <-a.done })
		return a.principal, a.err
	}
	a = &attempt{user: user, wake: make(chan struct{}, 1), done: make(chan struct{})}
	s.attempts[credentials] = a
	if pause > 0 {
		t.unlocked(func() { _ = rungroup.Sleep(t.ctx, pause) }) // awaitTurn notices the end of ctx
	}
	if t.awaitTurn(s, a) {
		s.running++
		s.wakeNext()
		t.unlocked(func() { a.principal, a.err = t.next.Authenticate(l) })
		s.running--
		t.record(s, a, credentials)
	} else {
		a.err = s.busy()
	}
	delete(s.attempts, credentials)
	close(a.done)
	s.wakeNext()
	return a.principal, a.err
}

// busy returns the error of a login that has had no turn. It names an outage that is the cause.
func (s *source) busy() error { return cmp.Or(s.outage, errBusy) }

func (t *Authenticator) dropIfIdle(key digest, s *source) {
	if t.sources[key] == s && len(s.attempts) == 0 && !s.refilled.After(time.Now()) {
		delete(t.sources, key)
	}
}

// recentFailure returns nil unless the credentials have failed within failureMemory.
func (t *Authenticator) recentFailure(credentials digest) *failure {
	if f := t.failed[credentials]; f != nil && time.Since(f.refilled) < failureMemory {
		return f
	}
	return nil
}

// originOf returns the source of a login: its address, where IPv6 counts by /64 because one host
// has that many, together with its certificate. Plain and encrypted connections are kept apart,
// because the same credentials may get different results on them.
func originOf(l access.Login) string {
	host := l.Host
	if _, after, found := strings.Cut(host, "://"); found {
		host = after
	}
	if ip, err := netip.ParseAddr(strings.Trim(host, "[]")); err == nil {
		host = ip.Unmap().String()
		if ip.Unmap().Is6() {
			host = netip.PrefixFrom(ip, 64).Masked().String()
		}
	}
	if len(l.Certificates) > 0 {
		return host + " tls " + string(l.Certificates[0].RawSubject)
	}
	if l.TLS {
		return host + " tls"
	}
	return host
}

func (t *Authenticator) hash(parts ...string) digest {
	data := []byte(t.salt)
	for _, p := range parts {
		data = append(binary.AppendUvarint(data, uint64(len(p))), p...)
	}
	sum := sha256.Sum256(data)
	return digest(sum[:len(digest{})])
}

func (t *Authenticator) unlocked(f func()) {
	t.mu.Unlock()
	defer t.mu.Lock()
	f()
}

// source finds or adds a source. If the table is full it forgets a random idle one: a guesser who
// fills the table has that many budgets anyway.
func (t *Authenticator) source(key digest, interval time.Duration) *source {
	if s := t.sources[key]; s != nil {
		return s
	}
	for k, s := range t.sources {
		if len(t.sources) < maxSources {
			break
		}
		if len(s.attempts) == 0 {
			delete(t.sources, k)
		}
	}
	t.sources[key] = &source{interval: interval, attempts: map[digest]*attempt{}}
	return t.sources[key]
}

func (t *Authenticator) hasRoom(s *source, user digest) bool {
	ofUser := 0
	for _, a := range s.queue {
		if a.user == user {
			ofUser++
		}
	}
	// One user's guesses from before the budget ran out must not fill the queue for other users.
	hasPlace := ofUser > 0 || s.queuedUsers() < maxQueued
	return hasPlace && ofUser < maxQueuedPerUser && t.waiting < maxWaiting
}

func (s *source) queuedUsers() int {
	users := map[digest]bool{}
	for _, a := range s.queue {
		users[a.user] = true
	}
	return len(users)
}

// awaitTurn queues an attempt, and reports whether its turn came in time.
func (t *Authenticator) awaitTurn(s *source, a *attempt) bool {
	s.queue = append(s.queue, a)
	defer func() { s.queue = slices.DeleteFunc(s.queue, func(x *attempt) bool { return x == a }) }()
	for deadline := time.Now().Add(maxWait); ; {
		wait := time.Until(deadline)
		if wait <= 0 || t.ctx.Err() != nil {
			return false
		}
		if s.queue[0] == a && s.running < burst {
			if wait = min(wait, s.delay(s.running)); wait <= 0 {
				return true
			}
		}
		t.unlocked(func() {
			select {
			case <-a.wake:
			case <-time.After(wait):
			case <-t.ctx.Done():
			}
		})
	}
}

func (s *source) wakeNext() {
	if len(s.queue) > 0 {
		select {
		case s.queue[0].wake <- struct{}{}:
		default:
		}
	}
}

// record charges a failure to its source, or remembers the user of a success. A guest's first login
// with some credentials counts as a failure, because it has found out that they are no user's.
func (t *Authenticator) record(s *source, a *attempt, credentials digest) {
	s.outage = nil
	if a.err == nil {
		t.forgetFailure(credentials, a.principal)
	}
	switch outage, isOutage := errors.AsType[*access.Outage](a.err); {
	case isOutage:
		s.outage = a.err
		if !outage.MayHideGuess {
			return
		}
		t.rememberFailure(credentials, s)
	case a.err != nil:
		t.rememberFailure(credentials, nil)
	case !a.principal.Expires.IsZero(): // a token proves nothing about the user name
		return
	case !a.principal.Guest:
		remember(t.known, a.user, true)
		return
	case t.known[credentials]:
		return
	default:
		remember(t.known, credentials, true)
	}
	s.charge()
	var others, same []*attempt
	for _, x := range s.queue {
		if x.user == a.user {
			same = append(same, x)
		} else {
			others = append(others, x)
		}
	}
	s.queue = slices.Concat(others, same)
}

// rememberFailure counts a failure of some credentials. refund is the source that pays for it if it
// is an outage, and otherwise nil.
func (t *Authenticator) rememberFailure(credentials digest, refund *source) {
	f := t.recentFailure(credentials)
	if f == nil {
		f = &failure{interval: interval, refund: refund}
		remember(t.failed, credentials, f)
	}
	if refund == nil {
		f.refund = nil
	}
	f.charge()
}

// forgetFailure returns what an outage has cost credentials that have now proved right.
func (t *Authenticator) forgetFailure(credentials digest, as message.Principal) {
	if f := t.recentFailure(credentials); f != nil && f.refund != nil && !as.Guest {
		f.refund.refilled = f.refund.refilled.Add(-f.refund.interval)
		f.refund.wakeNext()
	}
	delete(t.failed, credentials)
}

// remember adds an entry to a table. If there are too many, a random one is forgotten.
func remember[V any](table map[digest]V, key digest, value V) {
	delete(table, key)
	for k := range table {
		if len(table) < maxSources {
			break
		}
		delete(table, k)
	}
	table[key] = value
}
