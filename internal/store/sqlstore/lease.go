package sqlstore

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"hopwire/internal/base/rungroup"
	"hopwire/internal/domain/message"
	"hopwire/internal/store"
)

const (
	// slavePoll is how often a slave looks at the lease.
	slavePoll = 200 * time.Millisecond
	// maxRenewal is the longest time between two renewals.
	maxRenewal = time.Second
	// releaseTimeout bounds the release of the lease. After a failure it simply expires.
	releaseTimeout = time.Second
)

// errReplaced is the failure of a master that finds another broker's epoch in the database.
var errReplaced = fmt.Errorf("%w: another broker has taken over", store.ErrLeaseLost)

// lease is the master's knowledge of its lease.
type lease struct {
	epoch int64
	// predecessor is the epoch of a broker that is known to have ended, or 0.
	predecessor int64
	unlock      func()                    // see findPredecessor
	until       atomic.Pointer[time.Time] // until when it may be trusted
	slaveSeen   atomic.Bool               // a slave has waited within the last day

	interrupted atomic.Bool // an outage was reported, so OnWait must be called again
}

// Leased implements store.Leased.
func (s *Store) Leased(now time.Time) bool {
	until := *s.lease.until.Load()
	// The monotonic clock stands still while the machine is suspended, so the wall clock counts too.
	return now.Before(until) && now.Round(0).Before(until.Round(0)) && s.ctx.Err() == nil
}

// extend takes the lease or renews it. It returns false if another broker has it. If mayTake is
// not set, it also returns false if another broker has had it meanwhile.
func (s *Store) extend(ctx context.Context, conn Conn, mayTake bool) (bool, error) {
	sent := time.Now()
	held, slaveSeen, err := conn.Extend(ctx,
		Claim{Epoch: s.lease.epoch, Predecessor: s.lease.predecessor, MayTake: mayTake})
	if err != nil || !held {
		return false, err
	}
	until := sent.Add(s.opts.Lease - s.opts.Lease/10) // the clocks may run at different rates
	s.lease.slaveSeen.Store(slaveSeen)
	s.lease.until.Store(&until)
	return true, nil
}

// acquire waits until this broker has the lease.
//
// It counts as a slave only when it has seen a renewal, because a single broker may also wait, for
// its own lease, after a crash. It calls OnWait after the next renewal, by which the master knows
// of this slave.
func (s *Store) acquire(ctx context.Context) error {
	var last Holder
	began, renewals := time.Now(), -1
	for reported := ""; ; _ = rungroup.Sleep(ctx, slavePoll) {
		var taken bool
		var h Holder
		err := s.leasing.run(ctx, 0, func(ctx context.Context, conn Conn) (err error) {
			if taken, err = s.extend(ctx, conn, true); err == nil && !taken {
				h, err = conn.Observe(ctx, renewals > 0)
			}
			return err
		})
		if err != nil || taken {
			return err
		}
		if s.opts.NoWait {
			return message.Errorf(message.Unavailable, "it is in use by %s; if that broker has"+
				" crashed, its lease ends within %v", h.Name, s.opts.Lease)
		}
		if h != last {
			last, renewals = h, renewals+1
		}
		if s.lease.interrupted.Swap(false) {
			reported = ""
		}
		if reported != h.Name && (renewals > 1 || time.Since(began) > 3*maxRenewal) {
			reported = h.Name
			s.opts.OnWait(fmt.Sprintf("%s is in use by %s; waiting as slave", s.name, h.Name))
		}
	}
}

// renew renews the lease until the store is closed or has failed.
func (s *Store) renew(context.Context) error {
	period := min(s.opts.Lease/5, maxRenewal)
	if s.opts.Renewal > 0 {
		period = min(period, s.opts.Renewal)
	}
	for rungroup.Sleep(s.ctx, period) == nil {
		var held bool
		err := s.leasing.run(s.ctx, 0, func(ctx context.Context, conn Conn) (err error) {
			held, err = s.extend(ctx, conn, false)
			return err
		})
		switch {
		case err != nil:
			s.fail(fmt.Errorf("cannot renew the lease: %w", err))
		case !held:
			s.fail(errReplaced)
		default:
			s.outage.setExpired(false)
			s.opts.OnLease()
		}
	}
	return nil
}

// watchLease acts when the lease runs out, whatever renew is waiting for.
func (s *Store) watchLease(context.Context) error {
	for s.ctx.Err() == nil {
		left := time.Until(*s.lease.until.Load())
		switch {
		case left > 0:
		case s.lease.slaveSeen.Load():
			s.fail(fmt.Errorf("%w: it was not renewed within %v", store.ErrLeaseLost, s.opts.Lease))
		default:
			s.outage.setExpired(true)
			left = slavePoll
		}
		_ = rungroup.Sleep(s.ctx, left)
	}
	return nil
}

// release lets a slave take over at once.
func (s *Store) release() {
	ctx, cancel := context.WithTimeout(context.Background(), releaseTimeout)
	defer cancel()
	_ = s.leasing.run(ctx, 0, func(ctx context.Context, conn Conn) error {
		return conn.Release(ctx, s.lease.epoch)
	})
}
