package network

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"hopwire/internal/sim/script"
)

const outboxRows = 150

// outboxRun is a script in which an outbox sends through faults.
type outboxRun struct {
	churn
	// isExact means that no row may be doubled even with a mark: the brokers can always ask each
	// other, and no transaction is left open on one while its rows are repeated on another.
	isExact bool
}

func newOutboxRun(seed uint64, window string) *outboxRun {
	r := &outboxRun{random: rand.New(rand.NewPCG(seed, 1))}
	r.brokers = []string{"a", "b", "c"}[:1+r.random.IntN(3)]
	isAlone := len(r.brokers) == 1
	hitsBrokers := isAlone || r.random.IntN(2) == 0
	commit := r.pick("", "", " commit")
	r.isExact = isAlone || (!hitsBrokers && commit == "")
	r.addBrokers(seed, window)
	r.add("sub %s Q as C stays", r.pick(r.brokers...))
	r.add("run 5s")
	r.add("outbox %s Q as O n=%d every=%s batch=%s%s", strings.Join(r.brokers, ","), outboxRows,
		r.pick("3ms", "20ms"), r.pick("1", "5", "20"), commit)
	for range 8 {
		r.add("run %dus", 1+r.random.IntN(120_000))
		r.addFault(hitsBrokers)
	}
	r.add("run 300s")
	r.add("outboxed O")
	return r
}

func (r *outboxRun) addBrokers(seed uint64, window string) {
	r.add("world seed=%d diskJitter=%s", seed, r.pick("1ms", "20ms"))
	options := " roamingClients=true"
	if len(r.brokers) == 1 {
		options = r.pick("", " members=3")
	}
	for _, name := range r.brokers {
		r.add("broker %s policy.duplicateWindow=%s%s", name, window, options)
	}
	for j, to := range r.brokers {
		for _, from := range r.brokers[:j] {
			r.addLink(from, to, " inDoubtTimeout=never")
		}
	}
}

func (r *outboxRun) addFault(hitsBrokers bool) {
	name := r.pick(r.brokers...)
	switch fault := r.random.IntN(5); {
	case fault < 2 || !hitsBrokers:
		r.add("lose O noticed=%s", r.pick("0s", "30ms", "5s"))
	case fault == 2:
		r.add("disk %s full", name)
		r.add("run %s", r.pick("50ms", "500ms"))
		r.add("lose O noticed=%s", r.pick("0s", "5s"))
		r.add("run %s", r.pick("50ms", "3s"))
		r.add("disk %s free", name)
	default:
		r.add("crash %s noticed=%s", name, r.pick("1ms", "1s"))
		r.add("run %s", r.pick("10ms", "3s"))
		r.add("start %s", name)
		r.add("run %s", r.pick("100ms", "2s"))
	}
}

// holds plays the script, and reports whether each row has arrived as often as it should.
func (r *outboxRun) holds(t *testing.T) (result string, ok bool) {
	result, err := script.New(script.Options{}).Play(strings.Join(r.lines, "\n"))
	if err != nil {
		t.Fatalf("%v, in this script:\n%s", err, strings.Join(r.lines, "\n"))
	}
	want := fmt.Sprint(outboxRows, " confirmed, 0 missing, 0 duplicated without the flag, ")
	if r.isExact {
		want += "0 with it"
	}
	return result, strings.HasPrefix(result, want)
}

func TestAnOutboxMayRepeatAnySend(t *testing.T) {
	from, to := churnSeedRange(t)
	for seed := from; seed <= to; seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			r := newOutboxRun(seed, "600000")
			if result, ok := r.holds(t); !ok {
				t.Errorf("%s in this script:\n%s", result, strings.Join(r.lines, "\n"))
			}
		})
	}
}

// restartRun returns a script in which the brokers are stopped cleanly, one at a time, while an
// outbox sends. Its consumer is on a broker that stays.
func restartRun(seed uint64) *outboxRun {
	r := &outboxRun{random: rand.New(rand.NewPCG(seed, 3)), isExact: true}
	r.brokers = []string{"a", "b", "c", "d"}[:3+r.random.IntN(2)]
	r.addBrokers(seed, "600000")
	r.add("sub a Q as C stays rejectsFlagged")
	r.add("run 5s")
	r.add("outbox %s Q as O n=%d every=%s batch=%s", strings.Join(r.brokers[1:], ","), outboxRows,
		r.pick("200ms", "400ms"), r.pick("1", "5", "20"))
	for range 4 {
		name := r.pick(r.brokers[1:]...)
		r.add("run %dms", 1+r.random.IntN(1000))
		r.add("stop %s", name)
		r.add("run 8s")
		r.add("lose O")
		r.add("run 1s")
		r.add("start %s", name)
		r.add("run 5s")
	}
	r.add("run 300s")
	r.add("outboxed O")
	return r
}

func TestARollingRestartDoublesAndMarksNoRow(t *testing.T) {
	from, to := churnSeedRange(t)
	for seed := from; seed <= to; seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			r := restartRun(seed)
			if result, ok := r.holds(t); !ok {
				t.Errorf("%s in this script:\n%s", result, strings.Join(r.lines, "\n"))
			}
		})
	}
}

func TestAnOutboxDoublesRowsWithoutADuplicateWindow(t *testing.T) {
	for seed := range uint64(10) {
		if _, ok := newOutboxRun(seed, "0").holds(t); !ok {
			return
		}
	}
	t.Error("no row is doubled in 10 runs, so the check of the outbox would notice nothing")
}

// splitterRun returns a script in which a consumer splits each row of an outbox into three parts,
// while its connection or its only broker fails.
func splitterRun(seed uint64, window string) string {
	r := &outboxRun{random: rand.New(rand.NewPCG(seed, 2))}
	r.brokers = []string{"a", "b", "c"}[:1+r.random.IntN(3)]
	r.addBrokers(seed, window)
	r.add("sub %s PARTS as C stays", r.pick(r.brokers...))
	r.add("run 5s")
	r.add("outbox a Q as O n=%d every=1ms", outboxRows)
	for range 8 {
		r.add("sub %s Q as S prefetch=1 ack=manual splits=PARTS", r.pick(r.brokers...))
		r.add("run %dus", 1+r.random.IntN(120_000))
		if len(r.brokers) == 1 && r.random.IntN(2) == 0 {
			r.add("crash a")
			r.add("start a")
		} else {
			r.add("kill S noticed=%s", r.pick("0s", "30ms"))
		}
		r.add("run 10s")
	}
	r.add("sub a Q as S prefetch=1 ack=manual splits=PARTS")
	r.add("run 300s")
	r.add("count C")
	return strings.Join(r.lines, "\n")
}

func TestASplitterMayCrashAtAnyTime(t *testing.T) {
	want := fmt.Sprintf(", %d different", 3*outboxRows)
	from, to := churnSeedRange(t)
	for seed := from; seed <= to; seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			lines := splitterRun(seed, "600000")
			got, err := script.New(script.Options{}).Play(lines)
			if err != nil || !strings.Contains(got, want) {
				t.Errorf("got %q, %v, want %q, in this script:\n%s", got, err, want, lines)
			}
		})
	}
	for seed := range uint64(10) {
		got, err := script.New(script.Options{}).Play(splitterRun(seed, "0"))
		if err == nil && !strings.Contains(got, want) {
			return
		}
	}
	t.Error("without a window no part is doubled in 10 runs, so the faults cause no repeat")
}
