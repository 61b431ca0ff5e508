package network

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"hopwire/internal/sim"
	"hopwire/test/kit/need"
)

// This file judges the runs of an estate by the rules of docs/networks/clients.md.

// copyWindow is how long after the start of a subscription a message may still be part of its copy.
const copyWindow = 30 * time.Second

func TestDeploymentsDoNoHarmWithAnyAnswer(t *testing.T) {
	from, to := need.Seeds{From: 1, To: 40}.Range(t)
	for _, answer := range answers {
		for seed := from; seed <= to; seed++ {
			t.Run(fmt.Sprint(cmp.Or(answer, "none"), "/seed ", seed), func(t *testing.T) {
				t.Parallel()
				e := newEstate(t, seed, answer).run()
				if harm := e.harm(); len(harm) > 0 {
					t.Errorf("%s\nin this script:\n%s", strings.Join(harm, "\n"), strings.Join(e.lines, "\n"))
				}
			})
		}
	}
}

// The ledger must find each kind of harm: on brokers that behave like ActiveMQ, with an answer that
// the brokers have not been given, and with a subscriber that rejects each flagged message.
func TestTheLedgerOfDeploymentsFindsEachKindOfHarm(t *testing.T) {
	t.Parallel()
	spoilers := []struct{ answer, old, new, harm string }{
		{noAnswer, "\n", " activemq\n", "has never received"},
		{noAnswer, "\n", " activemq\n", "is repeated without the flag"},
		{anyBroker, " clients=any-broker", "", "is repeated more often than the rules allow"},
		{ownBroker, " clients=own-broker", "", "has the flag because of a namesake"},
		{noAnswer, "rejectsMarked", "rejectsFlagged", "has dead letters"},
	}
	for _, x := range spoilers {
		spoil := func(line string) string {
			if x.old == "\n" && !strings.HasPrefix(line, "broker ") {
				return line
			}
			return strings.Replace(line+"\n", x.old, x.new, 1)
		}
		isFound := false
		for seed := uint64(1); seed <= 20 && !isFound; seed++ {
			e := newEstate(t, seed, x.answer)
			e.spoil = spoil
			isFound = strings.Contains(strings.Join(e.run().harm(), "\n"), x.harm)
		}
		if !isFound {
			t.Errorf("no run says %q", x.harm)
		}
	}
}

// harm returns what the brokers have done to the subscribers.
func (e *estate) harm() (all []string) {
	got := map[string][]int{}
	for n, h := range e.played.World().Ledger().Order {
		bySubscriber := map[string][]*sim.Delivery{}
		for _, d := range h.Deliveries {
			name := strings.TrimRight(d.Application, "0123456789")
			if harm := e.judge(d, bySubscriber[name]); harm != "" {
				all = append(all, fmt.Sprintf("%s: m%d %s\n  %v", name, n, harm, h))
			}
			bySubscriber[name] = append(bySubscriber[name], d)
			got[name] = append(got[name], n)
		}
	}
	for name, wanted := range e.wanted {
		if missing := onlyIn(wanted, got[name]); len(missing) > 0 {
			all = append(all, fmt.Sprintf("%s: has never received %v", name, missing))
		}
	}
	for _, at := range e.brokers {
		if state := e.do("state %s ActiveMQ.DLQ", at); state != "no such destination\n" {
			all = append(all, fmt.Sprintf("%s has dead letters, though nobody has failed: %s", at, state))
		}
	}
	return all
}

// judge returns the harm of a delivery, or "". earlier has the subscriber's other deliveries of the
// same message.
func (e *estate) judge(d *sim.Delivery, earlier []*sim.Delivery) (harm string) {
	isTill := strings.HasPrefix(d.Application, "till")
	if len(earlier) == 0 {
		isSpared := isTill && e.answer == ownBroker && !e.hadOutageSince(d.History.Sent)
		if isSpared && d.Redelivery > 0 {
			return "has the flag because of a namesake"
		}
		return ""
	}
	for _, before := range earlier {
		if d.Redelivery == 0 && !e.wereConnectedAtOnce(before, d) && !e.isExcusedByTTL(before, d) {
			return "is repeated without the flag"
		}
		if before.Final && !e.mayRepeat(before, d) {
			return "is repeated more often than the rules allow"
		}
	}
	return ""
}

// isExcusedByTTL reports whether own-broker has made two clients of a subscriber whose claim cannot
// reach its old broker.
func (e *estate) isExcusedByTTL(first, second *sim.Delivery) bool {
	return e.answer == ownBroker && e.isOneHopHub && first.Node != second.Node
}

// wereConnectedAtOnce reports whether two instances of app have both got a message as a new one.
func (e *estate) wereConnectedAtOnce(first, second *sim.Delivery) bool {
	x, y := e.instanceOf(first), e.instanceOf(second)
	if e.answer != noAnswer || x == nil || x.at == y.at {
		return false
	}
	isOpenAt := func(i *instance, t time.Duration) bool { return i.closed == 0 || t <= i.closed }
	return y.opened <= first.History.Sent+time.Millisecond && isOpenAt(y, x.opened) &&
		isOpenAt(x, y.opened)
}

func (e *estate) instanceOf(d *sim.Delivery) *instance {
	i := slices.IndexFunc(e.instances, func(x *instance) bool { return x.name == d.Application })
	if i < 0 {
		return nil
	}
	return e.instances[i]
}

// mayRepeat reports whether a message may come again although its acknowledgement is stored.
func (e *estate) mayRepeat(first, second *sim.Delivery) bool {
	sent := first.History.Sent
	if sent < e.began && e.answer == anyBroker {
		return first.Redelivery == 0 // the imported subscriptions are merged, which repeats once
	}
	if first.Node != second.Node {
		// Without proof, each broker has a subscription of its own.
		hasNoProof := (e.answer == noAnswer && e.instanceOf(first) != nil) || e.isOneHopHub
		return hasNoProof || e.hadOutageSince(sent)
	}
	if !e.hadOutageSince(sent) {
		return false
	}
	// An outage may repeat a part of a copy or of a move, but not what the subscriber has got
	// directly.
	return sent < e.arrivalOf(second)+copyWindow
}

// arrivalOf returns when a delivery's subscriber has come to its broker: for the first time if it
// has left a subscription there, and otherwise for the last time.
func (e *estate) arrivalOf(d *sim.Delivery) time.Duration {
	switch x := e.instanceOf(d); {
	case x != nil && e.answer == noAnswer:
		i := slices.IndexFunc(e.instances, func(y *instance) bool { return y.at == x.at })
		return e.instances[i].opened
	case x != nil:
		return x.opened
	case d.Application == "steady":
		return d.At
	}
	return e.began
}

// hadOutageSince reports whether a broker has been down or cut off at or after a time.
func (e *estate) hadOutageSince(t time.Duration) bool { return t < e.lastOutage }
