// Package throttle slows down password guessing.
//
// Each source has a budget of failed logins that refills over time. A login takes one from the
// budget before it is checked, and returns it if it succeeds. Without budget it waits in the
// source's queue. The wait comes before the check, because a guesser with many connections would
// otherwise take the lack of a quick answer for a failure.
//
// Three rules let other clients behind the same address in:
//
//   - A user who has logged in from an address has a budget of their own there.
//   - Logins with the same credentials share one check, so any number of clients with an outdated
//     password take one place in the queue.
//   - After a failure, the other logins of that user go to the end of the queue.
//
// Signed tokens are not slowed. They cannot be guessed, and clients with expired ones would keep
// out the others at their address.
package throttle

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"hopwire/internal/broker/access"
	"hopwire/internal/domain/message"
)

const (
	burst    = 10               // failures of a source that are not slowed
	interval = time.Second      // between its further failures
	maxWait  = 20 * time.Second // in the queue; below the 30 s in which a connection must log in

	// Limits for a source that has used up its budget. Past them, a login is refused unchecked.
	maxQueued        = 16   // different users
	maxQueuedPerUser = 4    // different passwords of one user
	maxSharing       = 1000 // logins of all such sources that wait for the check of another
	maxWaiting       = 4000 // logins of all such sources

	maxSources = 10_000 // idle sources, and pairs of source and user, that are remembered
)

// Authenticator wraps another one. It is safe for concurrent use.
type Authenticator struct {
	ctx  context.Context
	next access.Authenticator
	salt string

	mu      sync.Mutex
	sources map[digest]*source
	known   map[digest]bool // users, and the credentials of guests, that a source has used
	waiting int             // logins that arrived at a source without budget
}

// digest stands for a text that a client chose, so that its length costs no memory.
type digest [16]byte

type source struct {
	refilled time.Time // when the budget will be complete again, apart from running checks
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

// New wraps an authenticator. Waiting logins are refused when ctx ends.
func New(ctx context.Context, next access.Authenticator) *Authenticator {
	return &Authenticator{ctx: ctx, next: next, salt: rand.Text(), sources: map[digest]*source{},
		known: map[digest]bool{}}
}

var errBusy = message.Errorf(message.Unavailable,
	"the login was not checked, because too many from this address have failed or are waiting:"+
		" try again later")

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
	s := t.source(key)
	a := s.attempts[credentials]
	if s.delay(0) > 0 {
		if !t.hasRoom(s, user, a != nil) {
			return message.Principal{}, errBusy
		}
		t.waiting++
		defer func() { t.waiting-- }()
	}
	if a != nil {
		t.unlocked(func() { <-a.done })
		return a.principal, a.err
	}
	a = &attempt{user: user, wake: make(chan struct{}, 1), done: make(chan struct{}), err: errBusy}
	s.attempts[credentials] = a
	if t.awaitTurn(s, a) {
		s.running++
		s.wakeNext()
		t.unlocked(func() { a.principal, a.err = t.next.Authenticate(l) })
		s.running--
		t.record(s, a, credentials)
	}
	delete(s.attempts, credentials)
	close(a.done)
	s.wakeNext()
	if len(s.attempts) == 0 && !s.refilled.After(time.Now()) {
		delete(t.sources, key)
	}
	return a.principal, a.err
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
func (t *Authenticator) source(key digest) *source {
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
	t.sources[key] = &source{attempts: map[digest]*attempt{}}
	return t.sources[key]
}

func (t *Authenticator) hasRoom(s *source, user digest, shares bool) bool {
	if shares {
		return t.waiting < maxSharing
	}
	ofUser := 0
	for _, a := range s.queue {
		if a.user == user {
			ofUser++
		}
	}
	// One user's guesses from before the budget ran out must not fill the queue for other users.
	return t.waiting < maxWaiting && ofUser < maxQueuedPerUser && s.queuedUsers() < maxQueued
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

// delay returns how long it takes until the budget covers one more check beside the running ones.
func (s *source) delay(running int) time.Duration {
	return max(0, time.Until(s.refilled)) - time.Duration(burst-1-running)*interval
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
	switch {
	case a.err != nil:
	case !a.principal.Expires.IsZero(): // a token proves nothing about the user name
		return
	case !a.principal.Guest:
		t.remember(a.user)
		return
	case t.known[credentials]:
		return
	default:
		t.remember(credentials)
	}
	s.refilled = time.Now().Add(max(0, time.Until(s.refilled)) + interval)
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

// remember adds a key to the known ones. If there are too many, a random one is forgotten.
func (t *Authenticator) remember(key digest) {
	for k := range t.known {
		if len(t.known) < maxSources || t.known[key] {
			break
		}
		delete(t.known, k)
	}
	t.known[key] = true
}
