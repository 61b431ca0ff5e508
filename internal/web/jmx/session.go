package jmx

import (
	"context"
	"fmt"
	"net/netip"
	"sync"
	"time"

	"hopwire/internal/java/rmi"
	"hopwire/internal/java/serial"
	"hopwire/internal/manage"
)

// The limits of sessions. Beyond a limit, the session that has been unused for longest ends. If its
// client is still there, Java logs in again by itself.
const (
	MaxSessionsPerUser = 256
	maxSessions        = 4096
	// leaseTime is how long a session lasts without a call or a renewal. It is Java's default.
	leaseTime = 10 * time.Minute
)

// session is what JMX calls a connection: one login of a client.
type session struct {
	Operator
	id        rmi.ObjectID
	name      string        // JMX's connection id
	ended     chan struct{} // closed at its end
	used      time.Time     // guarded by sessions.mu
	listeners listeners
}

// asOperator returns the context in which the model logs the session's changes, or refuses them.
func (s *session) asOperator(ctx context.Context, from netip.AddrPort) context.Context {
	name := "JMX client " + from.Addr().String()
	if s.User != "" {
		name = "user " + s.User + ", " + name
	}
	if s.Limits != nil {
		ctx = manage.WithLimits(ctx, s.Limits)
	}
	return manage.WithOperator(ctx, name)
}

// sessions are the sessions of a server. The zero value has none.
type sessions struct {
	mu     sync.Mutex
	byID   map[rmi.ObjectID]*session
	opened int64
}

func (t *sessions) open(o Operator, from netip.Addr) *session {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.makeRoom(o.User)
	t.opened++
	host := from.String()
	if from.Is6() {
		host = "[" + host + "]"
	}
	s := &session{Operator: o, id: rmi.NewObjectID(), ended: make(chan struct{}), used: time.Now(),
		name: fmt.Sprintf("rmi://%s %s %d", host, o.User, t.opened)}
	if t.byID == nil {
		t.byID = map[rmi.ObjectID]*session{}
	}
	t.byID[s.id] = s
	return s
}

// makeRoom ends the expired sessions, and one more if a user could not open another.
func (t *sessions) makeRoom(user string) {
	var oldest, oldestOfUser *session
	ofUser := 0
	for _, s := range t.byID {
		if time.Since(s.used) > leaseTime {
			t.remove(s)
			continue
		}
		if oldest == nil || s.used.Before(oldest.used) {
			oldest = s
		}
		if s.User == user {
			ofUser++
			if oldestOfUser == nil || s.used.Before(oldestOfUser.used) {
				oldestOfUser = s
			}
		}
	}
	if ofUser >= MaxSessionsPerUser {
		t.remove(oldestOfUser)
	} else if len(t.byID) >= maxSessions {
		t.remove(oldest)
	}
}

// remove ends a session unless it has ended. The caller holds mu.
func (t *sessions) remove(s *session) {
	if t.byID[s.id] == s {
		delete(t.byID, s.id)
		close(s.ended)
	}
}

func (t *sessions) end(s *session) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.remove(s)
}

// renew extends the lease of a session and returns it, or returns nil if it has ended.
func (t *sessions) renew(id rmi.ObjectID) *session {
	t.mu.Lock()
	defer t.mu.Unlock()
	s := t.byID[id]
	if s == nil {
		return nil
	}
	if time.Since(s.used) > leaseTime {
		t.remove(s)
		return nil
	}
	s.used = time.Now()
	return s
}

// find is like renew, but also ends a session whose user has lost the password or a role.
func (t *sessions) find(id rmi.ObjectID) *session {
	s := t.renew(id)
	if s != nil && s.Valid != nil && !s.Valid() {
		t.end(s)
		return nil
	}
	return s
}

// errSessionEnded is the exception after which Java logs in again.
func errSessionEnded() *exception {
	return throw(rmi.NoSuchObjectException, "the JMX connection has ended; connect again")
}

func logIn(c *call) (serial.Value, error) {
	var user, password string
	if credentials, _ := serial.Elements(c.args[0]); len(credentials) == 2 {
		user, _ = credentials[0].(string)
		password, _ = credentials[1].(string)
	}
	operator, err := c.server.options.Login(user, password, c.remote)
	if err != nil {
		return nil, throw(securityException, "Authentication failed: %v", err)
	}
	return c.stub(sessionStub, c.server.sessions.open(operator, c.remote.Addr()).id), nil
}
