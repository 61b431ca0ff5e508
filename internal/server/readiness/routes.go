package readiness

import (
	"context"
	"maps"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"hopwire/internal/base/rungroup"
)

// A member tests its route to the peer of a bridge by opening a TCP connection, which it closes
// without sending anything.
const (
	// soundPeriod is the time between two attempts while nobody doubts the route. A peer may log each.
	soundPeriod = 30 * time.Second
	// A route is in doubt if the last attempt has failed, here or on the master. It is then tried in
	// each period, and after quickDoubt in each doubtPeriod.
	quickDoubt  = 30 * time.Second
	doubtPeriod = 5 * time.Second
	dialTimeout = 2 * time.Second
	// confirmations is how many attempts in a row must succeed before a member claims a route that the
	// master lacks. If the peer has only been down, the master has reached it too by then.
	confirmations = 5

	maxAttempts = 32 // at once
	maxReported = 16 // peers, which keeps a member's reports small
)

// Route is the addresses of one bridge's peer, as host:port. One that answers is enough.
type Route []string

// name identifies the peer among the members, and for the operator.
func (r Route) name() string { return strings.Join(slices.Sorted(slices.Values(r)), ",") }

// routeState is what the attempts on one route have shown.
type routeState struct {
	route      Route
	tried      time.Time
	hasFailed  bool      // at the last attempt
	doubtSince time.Time // zero unless the route is in doubt
	successes  int       // in a row, while the master has lacked the route
}

func (s *routeState) due() time.Time {
	switch {
	case s.doubtSince.IsZero():
		return s.tried.Add(soundPeriod)
	case s.tried.Sub(s.doubtSince) < quickDoubt:
		return s.tried
	}
	return s.tried.Add(doubtPeriod)
}

// routes finds out which peers a member reaches. One goroutine calls its methods.
type routes struct {
	connect func(context.Context, Route) bool
	states  map[string]*routeState // by name
}

// update makes the attempts that are due, and returns the fields of member.Readiness that have
// the same names. mastersUnreached is the first of those fields in the master's report.
func (r *routes) update(ctx context.Context, now time.Time, list []Route, mastersUnreached []string,
) (unreached, reached []string) {
	r.follow(now, list, mastersUnreached)
	r.attempt(ctx, now)
	for _, name := range slices.Sorted(maps.Keys(r.states)) {
		switch s := r.states[name]; {
		case s.hasFailed && len(unreached) < maxReported:
			unreached = append(unreached, name)
		case s.successes >= confirmations && slices.Contains(mastersUnreached, name):
			reached = append(reached, name)
		}
	}
	return unreached, reached
}

// follow keeps a state for exactly the listed routes, and notes which are in doubt.
func (r *routes) follow(now time.Time, list []Route, mastersUnreached []string) {
	states := map[string]*routeState{}
	for _, route := range list {
		name := route.name()
		s := r.states[name]
		if s == nil {
			s = &routeState{route: route}
		}
		states[name] = s
		masterLacksIt := slices.Contains(mastersUnreached, name)
		if !masterLacksIt {
			s.successes = 0
		}
		switch {
		case !masterLacksIt && !s.hasFailed:
			s.doubtSince = time.Time{}
		case s.doubtSince.IsZero():
			s.doubtSince = now
		}
	}
	r.states = states
}

// attempt tries the routes that have been due for longest, and waits for the results.
func (r *routes) attempt(ctx context.Context, now time.Time) {
	all := slices.SortedFunc(maps.Values(r.states),
		func(a, b *routeState) int { return a.due().Compare(b.due()) })
	attempts := rungroup.New(ctx)
	defer attempts.Stop()
	for _, s := range all[:min(len(all), maxAttempts)] {
		if s.due().After(now) {
			break
		}
		attempts.Go("route to a peer", func(ctx context.Context) error {
			s.tried = now
			s.hasFailed = !r.connect(ctx, s.route)
			s.successes++
			if s.hasFailed {
				s.successes = 0
			}
			return nil
		})
	}
	_ = attempts.Wait() // they return no error
}

// connect reports whether any address of a route accepts a connection.
func connect(ctx context.Context, route Route) bool {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	var accepted atomic.Bool
	dials := rungroup.New(ctx)
	defer dials.Stop()
	for _, address := range route {
		dials.Go("address of a peer", func(ctx context.Context) error {
			if c, err := new(net.Dialer).DialContext(ctx, "tcp", address); err == nil {
				_ = c.Close() // nothing was written
				accepted.Store(true)
				cancel()
			}
			return nil
		})
	}
	_ = dials.Wait() // they return no error
	return accepted.Load()
}
