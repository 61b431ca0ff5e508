package verify

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"hopwire/client"
	"hopwire/internal/base/rungroup"
	"hopwire/internal/cli/verify/ledger"
)

// stop ends the applications, looks on each broker for their missing messages, and deletes their
// destinations. It returns what it could not do.
func (r *Run) stop(ctx context.Context) *cleanup {
	each(r.applications, (*application).stop)
	r.brokers.watchers.Stop()
	_ = r.brokers.watchers.Wait() // they return no error

	c := &cleanup{run: r, conns: r.brokers.connectAll(ctx), left: []string{}}
	each(r.applications, func(a *application) { c.clean(ctx, a) })
	each(slices.Collect(maps.Values(c.conns)), disconnect)
	c.unreachable = []string{}
	for _, name := range r.brokers.names() {
		if c.conns[name] == nil {
			c.unreachable = append(c.unreachable, name)
			c.leave("the destinations with "+r.prefix+" in their names", name,
				errors.New("it cannot be reached"))
		}
	}
	slices.Sort(c.left)
	return c
}

// cleanup removes what a run has created.
type cleanup struct {
	run   *Run
	conns map[string]*client.Conn // by broker

	unreachable []string
	unsearched  atomic.Bool // a broker may still have missing messages

	mu   sync.Mutex
	left []string
}

func (c *cleanup) leave(what, broker string, why error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.left = append(c.left, fmt.Sprintf("%s on broker %s: %v", what, broker, why))
}

func (c *cleanup) clean(ctx context.Context, a *application) {
	search := a.missesMessages() && a.name != Topic // a topic keeps nothing for a later subscriber
	destinations := map[client.Destination]bool{}
	for _, s := range a.sources {
		destinations[*s.sendTo] = true
		destinations[*s.receiveFrom] = true
	}
	each(a.sources, func(s *source) {
		searchOn := func(conn *client.Conn) {
			if search && c.search(ctx, conn, a, s) != nil {
				c.unsearched.Store(true)
			}
		}
		var missed []string
		if s.clientID == "" {
			each(slices.Collect(maps.Values(c.conns)), searchOn)
		} else {
			reachable := slices.Collect(maps.Keys(c.conns))
			missed = c.run.brokers.visitInTurn(ctx, s.clientID, reachable, func(conn *client.Conn) {
				searchOn(conn)
				c.unsubscribe(ctx, conn)
			})
		}
		if search && (len(missed) > 0 || len(c.conns) < len(c.run.brokers.names())) {
			c.unsearched.Store(true)
		}
	})
	each(slices.Collect(maps.Keys(destinations)), func(d client.Destination) { c.remove(ctx, a, &d) })
}

// searchTime is how long a broker may take to offer the next message that it has.
const searchTime = 5 * time.Second

// search consumes what a broker still has for a source, which tells stuck messages from lost ones.
func (c *cleanup) search(ctx context.Context, conn *client.Conn, a *application, s *source) error {
	opening, cancel := context.WithTimeout(ctx, c.run.o.ProbeWait)
	defer cancel()
	session, err := conn.Session(opening, client.AutoAck)
	if err != nil {
		return err
	}
	consumer, err := s.subscribe(opening, session)
	if err != nil {
		return err
	}
	for last := time.Now(); ; {
		m, err := consumer.ReceiveNoWait(ctx)
		switch {
		case err != nil:
			return err
		case m != nil:
			last = time.Now()
			if number := numberOf(m); number != unknownNumber {
				s.recorder.Recover(number, ledger.Delivery{ID: m.ID, Broker: conn.BrokerName()})
			}
		case !a.missesMessages(), time.Since(last) > searchTime, rungroup.Sleep(ctx, pollInterval) != nil:
			return consumer.Close()
		}
	}
}

// unsubscribe deletes the durable subscription on one broker.
func (c *cleanup) unsubscribe(ctx context.Context, conn *client.Conn) {
	ctx, cancel := context.WithTimeout(ctx, c.run.o.ProbeWait)
	defer cancel()
	// Not every broker has the subscription. One that stays goes with its topic, or keeps that from
	// being removed, which is reported.
	_ = conn.Unsubscribe(ctx, subscriptionName)
}

// remove deletes a destination on all brokers. A broker refuses that until it has learned that the
// consumers behind its bridges are gone, and what is still on a link can create the destination
// again. So remove goes on until two rounds in a row have succeeded.
func (c *cleanup) remove(ctx context.Context, a *application, d *client.Destination) {
	limit := c.run.o.ProbeWait
	if len(c.conns) < len(c.run.brokers.names()) {
		limit = closeTimeout // an absent broker's durable subscriber keeps the topic in any case
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	failures := map[string]error{}
	for clean := 0; clean < 2 && rungroup.Sleep(ctx, pollInterval) == nil; {
		clean++
		for broker, conn := range c.conns {
			err := conn.RemoveDestination(ctx, d)
			switch {
			case err == nil:
				delete(failures, broker)
			case isDenial(err) && a.skipped != "":
				// Without that permission, the application could not create the destination either.
			case isDenial(err):
				failures[broker] = err
			default:
				clean = 0
				if isRefusal(err) || len(failures) == 0 { // the timeout must not replace the reason
					failures[broker] = err
				}
			}
		}
	}
	for broker, err := range failures {
		c.leave(client.FormatDestination(d), broker, err)
	}
}

// isDenial reports whether a broker has refused something for lack of a permission.
func isDenial(err error) bool {
	refusal, is := errors.AsType[*client.BrokerError](err)
	return is && strings.Contains(refusal.Class, "Security")
}
