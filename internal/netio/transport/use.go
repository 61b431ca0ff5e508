package transport

import (
	"sync"
	"time"
)

// Use is what a listener's connections take of its limits.
type Use struct {
	Open, Maximum int // Maximum is 0 for no limit
	// Host has the most connections, OfHost. Behind a balancer it is the balancer.
	Host   string
	OfHost int
	// AtMaximum are the refusals by maximumConnections, and OutOfFiles those by the limit of open
	// files.
	AtMaximum, OutOfFiles Refusals
}

// Refusals counts the connections that one limit has refused.
type Refusals struct {
	Count int64
	Last  time.Time
}

// useCounts has the parts of a Use that change.
type useCounts struct {
	mu                    sync.Mutex
	byHost                map[string]int
	atMaximum, outOfFiles Refusals
}

func (u *useCounts) addToHost(host string, n int) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.byHost[host] += n
	if u.byHost[host] == 0 {
		delete(u.byHost, host)
	}
}

// countRefusal takes one of u's own fields.
func (u *useCounts) countRefusal(r *Refusals) {
	u.mu.Lock()
	defer u.mu.Unlock()
	r.Count++
	r.Last = time.Now()
}

// Use returns the present use. It includes the connections that have not logged in.
func (l *Listener) Use() Use {
	l.use.mu.Lock()
	defer l.use.mu.Unlock()
	u := Use{Maximum: l.opt.MaximumConnections, AtMaximum: l.use.atMaximum,
		OutOfFiles: l.use.outOfFiles}
	for host, n := range l.use.byHost {
		u.Open += n
		if n > u.OfHost || (n == u.OfHost && host < u.Host) {
			u.Host = host
			u.OfHost = n
		}
	}
	return u
}

// Places returns how many connections the connection's listener has, and its maximumConnections.
// most is 0 if there is no limit.
func (c *Conn) Places() (used, most int) {
	l := c.socket().listener
	if l == nil {
		return 0, 0
	}
	return int(l.open.Load()), l.opt.MaximumConnections
}
