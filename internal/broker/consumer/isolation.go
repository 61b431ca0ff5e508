package consumer

import (
	"fmt"
	"time"

	"hopwire/internal/base/loop"
	"hopwire/internal/broker/deadletter"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
)

// This file implements maxDeliveryAttempts.
//
// When a connection is lost or a slow consumer is aborted, each unacknowledged message that it was
// sent has a failed delivery and becomes a suspect. To find the message that crashes or hangs the
// application, a consumer gets a suspect only into an empty window, and nothing else until it has
// settled the suspect: a probation. Only a failed probation makes a dead letter.
//
// A crash also ends the probations of the other consumers in the same process. So overlapping
// probations in one application prove nothing, and a message's last attempt runs while no other
// probation of that application does.
//
// An application may wait for more messages before it acknowledges. So a probation stops
// withholding messages after a timeout, which doubles with each failure to catch a slow crash.
const (
	minProgressWait = 10 * time.Second
	maxProgressWait = minProgressWait << maxDoublings

	maxDoublings = 6
)

// isolation is the state of a consumer that runs a probation, or waits to begin one.
type isolation struct {
	app      *application
	suspect  *queue.Entry // the message on probation; nil while the probation has not begun
	overlaps bool         // another probation in the same application has overlapped this one
	number   uint64       // app.begun just after this probation began
	counted  bool         // this probation is counted in app.running
	last     bool         // a last attempt, during which app begins no other probation
	// impatient means that the isolation has timed out, so the consumer takes messages as usual.
	impatient bool
	acked     int64 // Consumer.acked when impatient was set
	timer     loop.Timer
}

// appKey identifies the connections that may belong to one process.
type appKey struct{ host, user string }

// application tracks the running probations of the connections that may belong to one process.
type application struct {
	key       appKey
	running   int
	blocking  int  // the running probations that have not timed out
	exclusive bool // a last attempt is running, so no other probation may begin
	begun     uint64
	waiting   []*Consumer // consumers that wait to begin a probation; some may have given up
}

// deliveryLimit returns the maxDeliveryAttempts that applies to the consumer in a queue, or 0.
func (c *Consumer) deliveryLimit(d *dest.Destination) int {
	if d.Policy.MaxDeliveryAttempts <= 0 || c.conn.IsBridge || c.info.NetworkSubscription {
		return 0
	}
	return d.Policy.MaxDeliveryAttempts
}

// isolated reports whether the consumer takes no message because of a suspect.
func (c *Consumer) isolated() bool { return c.isolation != nil && !c.isolation.impatient }

// AdmitRedelivery implements queue.Isolator.
func (c *Consumer) AdmitRedelivery(e *queue.Entry) bool {
	d := c.queueOf(e)
	limit := c.deliveryLimit(d)
	if limit == 0 || c.durable != nil && !c.mayRead(e) {
		return true
	}
	failures, impatient := d.Failures(e), c.isolation != nil
	if failures == 0 || impatient && c.window.Len() > 0 {
		return true
	}
	c.endIsolation()
	x := &isolation{last: failures >= max(2, limit-1)}
	c.isolation = x
	c.awaitProgress(minProgressWait<<min(failures-1, maxDoublings), c.m.rt.Mono())
	if c.window.Len() > 0 {
		return false
	}
	app := c.application()
	x.app = app
	if !impatient && (app.exclusive || x.last && app.blocking > 0) {
		app.waiting = append(app.waiting, c)
		return false
	}
	app.begun++
	x.suspect, x.overlaps, x.number, x.counted = e, app.running > 0, app.begun, true
	x.last = x.last && app.blocking == 0
	app.running++
	app.blocking++
	app.exclusive = app.exclusive || x.last
	return true
}

func (c *Consumer) application() *application {
	m, key := c.m, appKey{c.conn.Remote.Host(), c.conn.Principal.User}
	if m.applications == nil {
		m.applications = map[appKey]*application{}
	}
	if m.applications[key] == nil {
		m.applications[key] = &application{key: key}
	}
	return m.applications[key]
}

// awaitProgress lets the isolated consumer take messages again once it has acknowledged nothing for
// timeout.
func (c *Consumer) awaitProgress(timeout, since time.Duration) {
	x, rt := c.isolation, c.m.rt
	x.timer = rt.After(since+timeout-rt.Mono(), func() {
		if c.slow.lastAck > since && c.slow.lastAck+timeout > rt.Mono() {
			c.awaitProgress(timeout, c.slow.lastAck)
			return
		}
		x.stopBlocking()
		x.impatient, x.acked = true, c.acked
		// A consumer that hangs must not invalidate the probations of its application for ever.
		x.timer = rt.After(maxProgressWait, func() { c.m.stopCounting(x) })
		c.resume()
	})
}

// stopBlocking resumes the consumers that wait for the end of this probation.
func (x *isolation) stopBlocking() {
	if x.suspect == nil || x.impatient {
		return
	}
	app := x.app
	app.blocking--
	app.exclusive = app.exclusive && !x.last
	if app.exclusive || app.blocking > 0 && !x.last {
		return
	}
	waiting := app.waiting
	app.waiting = nil
	for _, c := range waiting {
		if c.isolated() && c.isolation.app == app && c.isolation.suspect == nil {
			c.endIsolation()
			c.resume()
		}
	}
}

func (m *Manager) stopCounting(x *isolation) {
	if !x.counted {
		return
	}
	x.counted, x.overlaps = false, x.overlaps || x.number != x.app.begun
	x.app.running--
	if x.app.running == 0 {
		delete(m.applications, x.app.key)
	}
}

func (c *Consumer) endIsolation() {
	x := c.isolation
	if x == nil {
		return
	}
	c.isolation = nil
	x.timer.Stop()
	c.m.stopCounting(x)
	x.stopBlocking()
}

// reviewIsolation ends the isolation once the consumer has settled its suspect, has acknowledged a
// message after a timeout, or has emptied its window for a suspect.
func (c *Consumer) reviewIsolation() {
	var over bool
	switch x := c.isolation; {
	case x.suspect != nil:
		over = !x.suspect.Held() || x.suspect.Owner != any(c)
	case x.impatient:
		over = c.acked != x.acked
	case x.app == nil:
		over = c.window.Len() == 0
	}
	if over {
		c.endIsolation()
	}
}

// soleSuspect ends the isolation of a closing consumer. It returns the suspect of its probation if
// nothing else can have caused a crash, or nil.
func (c *Consumer) soleSuspect() *queue.Entry {
	x := c.isolation
	c.endIsolation()
	if x == nil || x.overlaps {
		return nil
	}
	// A consumer that hangs is often aborted only after its probation has timed out, and then holds
	// more messages. The suspect is still the cause if the consumer has acknowledged nothing since.
	hangs := c.slow.aborting && x.impatient && c.acked == x.acked
	if c.window.Len() > 1 && !hangs {
		return nil
	}
	return x.suspect
}

// countFailure counts a delivery to the closing consumer as failed if its connection was lost or it
// was aborted. It reports whether the entry has reached its limit.
func (c *Consumer) countFailure(d *dest.Destination, e *queue.Entry) bool {
	limit := c.deliveryLimit(d)
	failed := (c.conn.Lost || c.slow.aborting) && !c.m.rt.Stopping()
	if limit == 0 || !failed || deadletter.IsInItsQueue(c.m.dests, d, e.Message) {
		return false
	}
	return c.m.journal.CountFailure(&d.State, e) >= limit
}

// giveUp dead-letters an entry whose last probation has failed.
func giveUp(r dest.Ref) {
	r.Dest.CountReason(message.DeliveryLimit, 1)
	r.Dest.Poison(r.Entry, fmt.Sprintf("java.lang.Throwable: maxDeliveryAttempts (%d) reached: in %d"+
		" deliveries, the consumer lost its connection or was aborted before it acknowledged the"+
		" message",
		r.Dest.Policy.MaxDeliveryAttempts, r.Dest.Failures(r.Entry)))
}
