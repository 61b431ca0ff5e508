package postgres

import (
	"cmp"
	"sync"
	"sync/atomic"
)

// part is something that can find the database unavailable.
type part int

const (
	writing part = iota
	reading
	leasing
	leaseExpiry
	parts
)

// outage knows why the database is unavailable. It lasts until all parts work again.
type outage struct {
	// changed is called with the reason when an outage begins, and with "" when it ends.
	changed func(why string)

	why atomic.Pointer[string] // nil if there is no outage

	mu     sync.Mutex
	byPart [parts]string
}

// report records a part's error, or with nil that it works.
func (o *outage) report(p part, err error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.byPart[p] = ""; err != nil {
		o.byPart[p] = oneLine(err)
	}
	before, now := o.reason(), cmp.Or(o.byPart[:]...)
	o.why.Store(&now)
	if (before == "") != (now == "") {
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
