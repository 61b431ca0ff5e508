package sim_test

import (
	"strings"
	"testing"

	"hopwire/internal/domain/message"
	"hopwire/internal/sim/check"
	"hopwire/internal/sim/script"
	"hopwire/test/kit/must"
)

// These faults change a command as it arrives; see World.Tap.

func marksForwards(from, _ string, cmd any) {
	if m, ok := cmd.(*message.Message); ok && from == "a" {
		m.RedeliveryCounter = 1
	}
}

func dropsMarks(_, _ string, cmd any) {
	if d, ok := cmd.(*message.MessageDispatch); ok {
		d.RedeliveryCounter = 0
	}
}

func dropsExemptions(_, _ string, cmd any) {
	if d, ok := cmd.(*message.MessageDispatch); ok && d.Message != nil {
		d.Message = d.Message.Clone()
		d.Message.RemoveExemption()
	}
}

func forgetsAcksOfF(from, _ string, cmd any) {
	if ack, ok := cmd.(*message.MessageAck); ok && from == "client F" {
		ack.Type = message.DeliveredAck
	}
}

func confirmsNoProbe(_, to string, cmd any) {
	if r, ok := cmd.(*message.Response); ok && strings.HasPrefix(to, "client probe-") {
		r.Correlation = 0
	}
}

// marksRepeats makes the client S get its messages again on b, with the redelivered flag.
func marksRepeats(from, to string, cmd any) {
	ignoresNotes("consumed")(from, to, cmd)
	if d, ok := cmd.(*message.MessageDispatch); ok && from == "b" && to == "client S" {
		d.RedeliveryCounter = 1
	}
}

// ignoresNotes returns a fault that renames one kind of note between brokers.
func ignoresNotes(kind string) func(from, to string, cmd any) {
	return func(_, _ string, cmd any) {
		if c, ok := cmd.(*message.ControlCommand); ok {
			c.Command = strings.Replace(c.Command, `"`+kind+`":`, `"unknown":`, 1)
		}
	}
}

// nearMisses has scripts that meet a part of an allowance's condition, each with a planted fault.
var nearMisses = map[string]struct {
	fault  func(from, to string, cmd any)
	want   check.Kind
	script string
}{
	"a link that stays up excuses no mark": {marksForwards, check.Overcounted, `
		broker a
		broker b
		link a=b
		guarantees
		sub b Q as C
		send a Q
		settle`},
	"a broker's crash excuses no dead letter": {dropsExemptions, check.Rejectable, `
		broker a
		guarantees
		sub a Q as C ack=manual
		send a Q
		run 1s
		restart a
		settle`},
	"one expired copy excuses no second dead letter": {forgetsAcksOfF, check.Twice, `
		broker a
		guarantees
		sub a ActiveMQ.DLQ as F
		send a Q expires=1s
		run 1m
		settle`},
	"a lost disk excuses no repeat without a resend": {forgetsAcksOfF, check.Twice, `
		broker a
		broker b
		link a=b
		guarantees
		sub b Q as F
		send a Q
		run 5s
		crash a
		start a empty
		settle`},
	"a resend excuses no missing mark without a restart": {dropsMarks, check.Unmarked, `
		broker a
		guarantees
		send a Q as P failover
		lose P after=2ms
		run 1s
		send a Q as P n=0 failover
		sub a Q as C ack=manual
		settle`},
	"a fault long after a move excuses no repeat": {forgetsAcksOfF, check.Twice, `
		broker a roamingClients=true
		broker b roamingClients=true
		link a=b
		sub a topic://T as F durable=s
		run 20s
		guarantees roaming
		sub b topic://T as F durable=s
		run 20s
		send b topic://T
		run 20s
		reset a-b
		run 20s
		sub b topic://T as F durable=s
		run 1s`},
	"a move ahead of a backlog excuses no repeat without a restart": {marksRepeats, check.Twice, `
		broker a roamingClients=true
		broker b roamingClients=true
		link a=b prefetch=1
		sub a topic://T as S durable=s
		sub b topic://T as W durable=s
		run 20s
		delay a-b by=1.2s
		guarantees roaming
		send a topic://T n=9
		run 5s
		sub b topic://T as S durable=s
		settle`},
	"a setting off the route excuses no copy": {ignoresNotes("pull"), check.Stuck, `
		broker a roamingClients=true
		broker b roamingClients=true
		broker c
		link a=b
		link b=c
		sub a topic://T as S durable=s
		run 20s
		guarantees roaming
		close S
		send a topic://T
		run 1s
		sub b topic://T as S durable=s
		settle`},
	"a lost disk off the route excuses no orphan": {ignoresNotes("holds"), check.Stuck, `
		broker a roamingClients=true
		broker b roamingClients=true
		broker c roamingClients=true
		link a=b
		link a=c
		sub b topic://T as S durable=s
		run 20s
		guarantees roaming
		crash c
		start c empty
		run 20s
		discard b
		run 1s
		send a topic://T
		settle`},
	"a full queue off the route excuses no blocked send": {confirmsNoProbe, check.Stalled, `
		broker a
		broker b policy.storeLimit=10000
		broker c
		link a=b inDoubtTimeout=never
		link b=c
		sub a Q as C
		run 2s
		guarantees
		clog a->b
		send b Q n=5 body=4000
		run 1s
		crash a forever noticed=1s
		settle at=c`},
}

func TestAnAllowanceExcusesOnlyItsOwnCause(t *testing.T) {
	for name, x := range nearMisses {
		t.Run(name, func(t *testing.T) {
			play := func(fault func(from, to string, cmd any)) []check.Violation {
				s := script.New(script.Options{})
				s.World().Tap(fault)
				must.Get(s.Play(x.script))(t)
				return s.Violations()
			}
			if found := play(nil); len(found) > 0 {
				t.Errorf("without the fault: %s", found[0])
			}
			if found := play(x.fault); len(found) == 0 || found[0].Kind != x.want {
				t.Errorf("the checkers find %v, want %s", found, x.want)
			}
		})
	}
}
