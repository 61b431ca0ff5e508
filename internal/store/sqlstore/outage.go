package sqlstore

import (
	"cmp"
	"sync"
	"sync/atomic"
)

// part is a session that can find the database unavailable.
type part int

const (
	writing part = iota
	reading
	leasing
	parts
)

// outage knows why the database is unavailable. It lasts until all parts work, and the lease is
// valid.
type outage struct {
	// changed is called with the reason when an outage begins, when the lease runs out or is renewed
	// during it, and with "" when it ends.
	changed func(why string)

	why atomic.Pointer[string]

	mu      sync.Mutex
	byPart  [parts]string
	expired bool
}

// report records a part's error, or with nil that it works.
func (o *outage) report(p part, err error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.byPart[p] = ""
	if err != nil {
		o.byPart[p] = err.Error()
	}
	o.update(false)
}

// setExpired records whether the lease has run out.
func (o *outage) setExpired(expired bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.expired != expired {
		o.expired = expired
		o.update(true)
	}
}

func (o *outage) update(announce bool) {
	before, now := o.reason(), cmp.Or(o.byPart[:]...)
	if o.expired {
		now = cmp.Or(now, "it does not answer") + "; the lease has run out, so clients get no messages" +
			" and no responses"
	}
	o.why.Store(&now)
	if announce || (before == "") != (now == "") {
		o.changed(now)
	}
}

// reason returns why the database is unavailable, or "".
func (o *outage) reason() string {
	if why := o.why.Load(); why != nil {
		return *why
	}
	return ""
}
