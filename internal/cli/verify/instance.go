package verify

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"hopwire/client"
	"hopwire/internal/base/rungroup"
	"hopwire/internal/broker/failure"
	"hopwire/internal/cli/verify/ledger"
)

// maxDowntime is the longest pause between two instances of a role. It lets a backlog build up.
const maxDowntime = 500 * time.Millisecond

// role is one process of an application.
type role struct {
	name     string
	clientID string // "" gives each instance its own
	mode     client.AckMode
	// endsWithLink ends an instance when its connection breaks, like a client without failover.
	endsWithLink bool
	// home, if not "", is the address that the role tries first. Such a role is never redeployed.
	home string
	// open creates the instance's producers and consumers.
	open func(ctx context.Context, in *instance) (work, error)
}

// work sends or receives until life ends. It finishes what it has begun, unless the context of open
// ends too.
type work func(life context.Context) error

// instance is one connection of a role.
type instance struct {
	run     *Run
	conn    *client.Conn
	session *client.Session
	link    atomic.Pointer[link]
}

// link is a connection's time on one broker. A failover replaces it.
type link struct {
	// aliveAt is the start of the last send that was confirmed on this link, or nil.
	aliveAt atomic.Pointer[time.Time]
}

// outlived reports whether the broker is known to have served the link after some time.
func (l *link) outlived(t time.Time) bool {
	at := l.aliveAt.Load()
	return at != nil && at.After(t)
}

// deploy runs one instance of a role after another, until ctx ends. It sends the result of the
// first opening to opened.
func (a *application) deploy(ctx context.Context, ro role, opened chan<- error) {
	report := func(err error) {
		if opened != nil {
			opened <- err
			opened = nil
		}
	}
	var lastError time.Time
	for again := true; again; again = rungroup.Sleep(ctx, rand.N(maxDowntime)) == nil {
		err := a.runInstance(ctx, ro, func() { report(nil) })
		if err == nil || ctx.Err() != nil {
			continue
		}
		report(err)
		if !isClosed(a.run.started) {
			continue
		}
		a.run.brokers.noteOutage() // the instance may have left messages unacknowledged
		if !isClosed(a.run.draining) {
			a.setDoubt("sent nothing after this error: " + err.Error())
		}
		if time.Since(lastError) > time.Minute {
			lastError = time.Now()
			a.run.brokers.event("%s: the %s starts again after an error: %v", a.name, ro.name, err)
		}
	}
}

func (a *application) runInstance(ctx context.Context, ro role, opened func()) (err error) {
	r := a.run
	in := &instance{run: r}
	in.link.Store(new(link))
	life, end := context.WithCancel(ctx)
	defer end()
	onState := client.WithStateHandler(func(s client.State, _ error) {
		if s != client.Resumed {
			in.link.Store(new(link))
			r.brokers.noteOutage()
			if ro.endsWithLink {
				end()
			}
		}
	})
	// Each broken connection counts as a delivery, which must not make a dead letter.
	redelivery := client.WithRedelivery(client.Redelivery{Maximum: -1})
	clientID := cmp.Or(ro.clientID,
		fmt.Sprintf("%s.%s.%s-%d%s", r.prefix, a.name, ro.name, r.instances.Add(1),
			failure.VerifySuffix))
	in.conn, err = r.o.Dial(ctx, r.brokers.urlFrom(ro.home), clientID, onState, redelivery)
	if err != nil {
		return err
	}
	defer func() {
		a.setOpen(in, false)
		if !closeInOrder(in.conn) {
			r.brokers.noteOutage()
		}
	}()
	if in.session, err = in.conn.Session(ctx, ro.mode); err != nil {
		return err
	}
	do, err := ro.open(ctx, in)
	if err != nil {
		return err
	}
	in.broker() // it now has something to clean up
	a.setOpen(in, true)
	opened()

	a.group.Go("redeploy", func(context.Context) error {
		if ro.home == "" && r.awaitRedeployment(life) {
			end()
		}
		return nil
	})
	if err = do(life); life.Err() != nil && !isRefusal(err) {
		err = nil // the work has only noticed its end
	}
	return err
}

// awaitRedeployment reports whether an instance's time is up before ctx ends. Nothing is redeployed
// during the drain, because a consumer that visits each broker would hide stuck messages.
func (r *Run) awaitRedeployment(ctx context.Context) bool {
	if r.o.Redeploy == 0 {
		return false
	}
	select {
	case <-r.started:
		life := r.o.Redeploy/2 + rand.N(r.o.Redeploy)
		return rungroup.Sleep(ctx, life) == nil && !isClosed(r.draining)
	case <-ctx.Done():
		return false
	}
}

// pace returns a function that waits for a producer's next turn, and returns false when ctx ends.
// The producers of an application share its rate. There are no turns before the start or during the
// drain.
func (r *Run) pace(producers int) func(ctx context.Context) bool {
	turns := time.Tick(time.Duration(producers) * time.Second / time.Duration(r.o.Rate))
	return func(ctx context.Context) bool {
		for ctx.Err() == nil {
			select {
			case <-turns:
				if isClosed(r.started) && !isClosed(r.draining) {
					return true
				}
			case <-ctx.Done():
			}
		}
		return false
	}
}

func (in *instance) broker() string { return in.run.brokers.nameOf(in.conn) }

// send sends a message, and waits for the broker's answer.
func (in *instance) send(ctx context.Context, p *client.Producer, m *client.Message,
	o ...client.SendOption) (ledger.Confirmation, error) {
	in.run.unanswered.Add(1)
	defer in.run.unanswered.Add(-1)
	began := time.Now()
	before := in.link.Load()
	answer := make(chan error, 1)
	// Unlike the return of Send, this callback comes after the state handler of an earlier failover.
	err := p.SendAsync(ctx, m, func(err error) { answer <- err }, o...)
	if err == nil {
		select {
		case err = <-answer:
		case <-ctx.Done():
			err = ctx.Err()
		}
	}
	resent := in.link.Load() != before
	if err == nil && !resent {
		before.aliveAt.Store(&began)
	}
	return ledger.Confirmation{ID: m.ID, Broker: in.broker(), Resent: resent}, err
}

// delivery describes a message that the instance has just received.
func (in *instance) delivery(m *client.Message) ledger.Delivery {
	return ledger.Delivery{ID: m.ID, Broker: in.broker(), Redelivered: m.Redelivered()}
}
