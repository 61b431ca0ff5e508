package ledger

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
)

// play runs steps such as "c0 a0": confirm, arrive, arrive marked, or recover a number.
func play(l *Ledger, steps string) {
	for step := range strings.FieldsSeq(steps) {
		number, _ := strconv.Atoi(step[1:])
		switch step[0] {
		case 'c':
			l.Confirm(number, Confirmation{})
		case 'a', 'm':
			l.Arrive(number, Delivery{Redelivered: step[0] == 'm'})
		case 'r':
			l.Recover(number, Delivery{})
		}
	}
}

func TestEachKindOfAnomalyIsFound(t *testing.T) {
	for steps, want := range map[string]string{
		"c0 a0 a1 c1":    "[]",
		"a0":             "[]", // an unconfirmed message may arrive
		"c0 m0":          "[]",
		"c0 c1 a1":       "[lost 0]",
		"c0 r0":          "[stuck 0]",
		"c0 a0 r0 r1":    "[]",
		"c0 a0 m0":       "[doubledMarked 0]",
		"c0 m0 a0":       "[doubledMarked 0]",
		"c0 a0 m0 a0":    "[doubledMarked 0 doubledUnmarked 0]",
		"c0 c1 a1 a0":    "[outOfOrder 0]",
		"c1 a1 a0":       "[]",
		"c0 c2 a2 a0":    "[]", // two sequences
		"c3 c4 a4 a3":    "[]", // no sequence
		"c0 c1 a0 a1 m0": "[doubledMarked 0]",
		"a5 a-1":         "[unexpected 5 unexpected -1]",
	} {
		var l Ledger
		for _, sequence := range []Sequence{1, 1, 2, Unordered, Unordered} {
			l.Send(sequence)
		}
		play(&l, steps)
		if got := fmt.Sprint(l.Anomalies()); got != want {
			t.Errorf("%s: anomalies = %s, want %s", steps, got, want)
		}
		if got, want := l.Counts().Missing, len(l.Anomalies(Lost)); got != want {
			t.Errorf("%s: missing = %d, want %d", steps, got, want)
		}
	}
}

func TestATransactionHasAllOfItsEffectsOrNone(t *testing.T) {
	for _, c := range []struct {
		outcome    Outcome
		arrived    int  // of its two outputs
		comesAgain bool // its input, for a second transaction that commits
		want       string
	}{
		{Committed, 2, false, "[] []"},
		{Committed, 1, false, "[torn 0] []"},
		{Committed, 0, false, "[torn 0] []"},
		{Committed, 2, true, "[] [doubledMarked 0]"},
		{RolledBack, 0, true, "[] []"},
		{RolledBack, 1, true, "[torn 0] []"},
		{RolledBack, 0, false, "[] [lost 0]"},
		{InDoubt, 2, false, "[] []"},
		{InDoubt, 0, true, "[] []"},
		{InDoubt, 1, false, "[torn 0] []"},
		{InDoubt, 0, false, "[torn 0] [lost 0]"},
		{InDoubt, 2, true, "[] [doubledMarked 0]"},
	} {
		var l Transactions
		input := l.In.Send(Unordered)
		l.In.Confirm(input, Confirmation{})
		attempt := func(outcome Outcome, arrived int, d Delivery) {
			tx := l.Begin([]Input{{Number: input, Delivery: d}}, 2)
			l.End(tx, outcome, make([]Confirmation, 2))
			for _, number := range tx.Outputs[:arrived] {
				l.Arrive(number, Delivery{})
			}
		}
		attempt(c.outcome, c.arrived, Delivery{})
		if c.comesAgain {
			attempt(Committed, 2, Delivery{Redelivered: true})
		}
		if got := fmt.Sprint(l.Torn(), l.In.Anomalies()); got != c.want {
			t.Errorf("%+v: anomalies = %s", c, got)
		}
		for _, a := range l.In.Anomalies(DoubledMarked) {
			if !a.AfterCommit {
				t.Errorf("%+v: the repeat does not count as one after a commit", c)
			}
		}
	}
}
