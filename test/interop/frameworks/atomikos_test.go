package frameworks

import (
	"slices"
	"strings"
	"testing"

	"hopwire/test/interop/broker"
	"hopwire/test/interop/jms"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

// withPrepared counts the brokers that have a prepared branch.
func withPrepared(t *testing.T, brokers ...*broker.Broker) (n int) {
	t.Helper()
	for _, b := range brokers {
		out := must.Get(broker.Command(t, "transactions", "-b", b.Name()).CombinedOutput())(t)
		if strings.Contains(string(out), "XID:") {
			n++
		}
	}
	return n
}

func TestAtomikosLosesAndDoublesNothingAtAKillInEachStepOfItsCommit(t *testing.T) {
	need.Soak(t)
	classpath := compile(t, "java/Mover.java", jarsIn(need.Frameworks(t)), jarsIn(need.JMS6(t)))
	from := broker.Start(t, broker.Hopwire, broker.Options{Name: "from", Persistent: true})
	to := broker.Start(t, broker.Hopwire, broker.Options{Name: "to", Persistent: true})
	args := []string{"Mover", failover(from), failover(to), t.TempDir()}
	mover := run(t, classpath, args...)

	var sent ledger
	send := func(bodies ...string) {
		conn := jms.Start(t, jms.V5).Connect(from.URL())
		for _, body := range bodies {
			conn.Send("queue://in", 1, body)
		}
		must.OK(t, conn.Close())
	}
	for _, stop := range []struct {
		step     string
		prepared int
	}{
		{"after-prepare-1", 1}, {"after-prepare-2", 2}, // recovery rolls these back
		{"before-commit-1", 2}, {"before-commit-2", 1}, // Atomikos has logged its decision
	} {
		for _, victims := range [][]string{{"application"}, {"application", "brokers"}, {"brokers"}} {
			t.Logf("%s: killing the %v", stop.step, victims)
			stops := len(mover.reported("stopped"))
			// The first word of a body says where its transaction stops.
			stopping := sent.add(1)
			stopping[0] = stop.step + " " + stopping[0]
			send(slices.Concat(stopping, sent.add(2))...)
			mover.await("stopped", stops+1)

			if slices.Contains(victims, "application") {
				mover.Kill()
			}
			if slices.Contains(victims, "brokers") {
				from.Kill9()
				to.Kill9()
				from.Restart()
				to.Restart()
			}
			if n := withPrepared(t, from, to); n != stop.prepared {
				t.Fatalf("%d brokers have a prepared branch, want %d", n, stop.prepared)
			}
			if mover.Running() {
				mover.enter("go on")
			} else {
				mover = run(t, classpath, args...)
			}

			awaitSize(t, to, "out", len(sent))
			wait.For(t, wait.Timeout, "the end of all prepared branches", func() (string, bool) {
				return "", withPrepared(t, from, to) == 0
			})
			awaitSize(t, from, "in", 0)
		}
	}
	moved := jms.Start(t, jms.V5).Connect(to.URL()).Browse("queue://out", "")
	sent.check(t, "moved", jms.Bodies(moved))
}
