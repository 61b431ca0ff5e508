package classic

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"net/http"
	"sync"
	"time"

	"hopwire/client"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage/operate"
)

// The limits of the consumers that are kept between requests, for a clientId or a session.
const (
	MaxKept     = 256
	keptTimeout = 5 * time.Minute // without a request
)

// owner is a clientId or a session, with the credentials that have used it. Another user with the
// same clientId gets other consumers.
type owner struct {
	clientID, session string
	login             [sha256.Size]byte
}

// lasts reports whether the owner's consumers outlast their requests.
func (o owner) lasts() bool { return o.clientID != "" || o.session != "" }

func ownerOf(r *http.Request) owner {
	return owner{clientID: r.Form.Get("clientId"),
		login: sha256.Sum256([]byte(r.Header.Get("Authorization")))}
}

const sessionCookie = "hopwire-messages"

// sessionOf returns the session in a request's cookie, or else begins one. The cookie is no login.
func sessionOf(w http.ResponseWriter, r *http.Request) (id string, resumed bool) {
	if c, err := r.Cookie(sessionCookie); err == nil && c.Value != "" {
		return c.Value, true
	}
	id = rand.Text()
	http.SetCookie(w, &http.Cookie{Name: sessionCookie, Value: id, Path: "/", HttpOnly: true,
		SameSite: http.SameSiteStrictMode, Secure: r.TLS != nil})
	return id, false
}

type subscription struct {
	owner
	destination, selector string
}

// receiver is a consumer with a connection of its own.
type receiver struct {
	subscription
	// offered is when a new session got it, or zero once a request has come back for it. It belongs to
	// receivers.mu.
	offered time.Time

	turn chan struct{} // has an element while somebody uses the fields below

	conn       *client.Conn // nil until it is opened
	consumer   *client.Consumer
	idle       *time.Timer
	expendable bool // see setExpendable
}

// receivers keeps the consumers of topics for requests with a clientId or a session, so that the
// messages between two requests are not lost.
type receivers struct {
	mu   sync.Mutex
	kept map[subscription]*receiver
}

// acquire returns the receiver for a subscription, after the request that is using it has ended.
// resumed is false for the first request of a session.
func (l *receivers) acquire(ctx context.Context, s subscription, resumed bool) (*receiver, error) {
	for {
		x, err := l.lookup(s, resumed)
		if err != nil && l.dropOldestOffer() {
			continue
		}
		if err != nil {
			return nil, err
		}
		select {
		case x.turn <- struct{}{}:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
		if !s.lasts() || l.has(x) {
			return x, nil
		}
		<-x.turn // it was closed meanwhile
	}
}

func (l *receivers) lookup(s subscription, resumed bool) (*receiver, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if x := l.kept[s]; x != nil {
		x.offered = time.Time{}
		return x, nil
	}
	x := &receiver{subscription: s, turn: make(chan struct{}, 1)}
	if !resumed {
		x.offered = time.Now()
	}
	switch {
	case !s.lasts():
		return x, nil
	case len(l.kept) >= MaxKept:
		return nil, message.Errorf(message.Limit, "%d consumers are kept between requests, which is the"+
			" limit; close some with action=unsubscribe or oneShot=true", MaxKept)
	case l.kept == nil:
		l.kept = map[subscription]*receiver{}
	}
	l.kept[s] = x
	x.idle = time.AfterFunc(keptTimeout, func() {
		select {
		case x.turn <- struct{}{}:
			l.release(x, false)
		default: // the request that has it sets the timer again
		}
	})
	return x, nil
}

// dropOldestOffer closes the oldest consumer whose cookie has never come back, and reports whether
// there was one. A client without cookies leaves one with each request, and must not lock the
// others out.
func (l *receivers) dropOldestOffer() bool {
	l.mu.Lock()
	var oldest *receiver
	for _, x := range l.kept {
		unclaimed := !x.offered.IsZero() && len(x.turn) == 0
		if unclaimed && (oldest == nil || x.offered.Before(oldest.offered)) {
			oldest = x
		}
	}
	l.mu.Unlock()
	if oldest == nil {
		return false
	}
	select {
	case oldest.turn <- struct{}{}:
		l.release(oldest, false)
	default: // a request has taken it meanwhile, so the caller looks again
	}
	return true
}

func (l *receivers) has(x *receiver) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.kept[x.subscription] == x
}

// release ends the use of a receiver, and closes it unless it is to be kept.
func (l *receivers) release(x *receiver, keep bool) {
	defer func() { <-x.turn }()
	l.mu.Lock()
	listed := l.kept[x.subscription] == x
	switch {
	case listed && keep:
		x.idle.Reset(keptTimeout)
	case listed:
		x.idle.Stop()
		delete(l.kept, x.subscription)
	}
	l.mu.Unlock()
	if (!listed || !keep) && x.conn != nil {
		disconnect(x.conn)
	}
}

// unsubscribe closes the consumers of an owner.
func (l *receivers) unsubscribe(ctx context.Context, o owner) error {
	var owned []*receiver
	l.mu.Lock()
	for s, x := range l.kept {
		if s.owner == o {
			owned = append(owned, x)
		}
	}
	l.mu.Unlock()
	for _, x := range owned {
		select {
		case x.turn <- struct{}{}:
			l.release(x, false)
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

// setExpendable says whether the broker may close the consumer when it needs the memory. It may
// between a session's first two requests, because a client without cookies never makes the second.
func (x *receiver) setExpendable(r *http.Request, ops operate.Operations, on bool) {
	if x.expendable == on {
		return
	}
	isOpen, err := ops.SetExpendable(context.WithoutCancel(r.Context()), x.conn.ClientID(), on)
	x.expendable = on && isOpen
	if err != nil || !isOpen {
		disconnect(x.conn)
		x.conn = nil
	}
}

// open creates the consumer unless it is open. It pulls each message, so that the others stay with
// the broker.
func (x *receiver) open(r *http.Request, ops operate.Operations, d *client.Destination) error {
	x.setExpendable(r, ops, false)
	if x.conn != nil && x.conn.Err() == nil {
		return nil
	}
	conn, session, err := connect(r, ops, client.IndividualAck)
	if err != nil {
		return err
	}
	x.conn = conn
	x.consumer, err = session.Consumer(r.Context(), d, client.WithSelector(x.selector),
		client.WithPrefetchSize(0))
	return err
}
