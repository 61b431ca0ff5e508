package interop

import (
	"regexp"
	"testing"

	"hopwire/test/interop/broker"
	"hopwire/test/interop/jms"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/proxy"
	"hopwire/test/kit/wait"
)

// furnish creates state on the old broker that a drain does not move.
func furnish(t *testing.T, d *jms.Driver, old *broker.Broker) {
	must.OK(t, durableOf(subscriberAt(t, d, old), "prices").Close())
	xa, err := d.Dial(jms.ConnectOptions{URL: old.URL(), XA: true})
	must.OK(t, err)
	s := xa.Session(jms.XA)
	for _, op := range []jms.XAOp{jms.XAStart, jms.XAEnd, jms.XAPrepare} {
		_, err := s.Branch(op, "x")
		must.OK(t, err)
		if op == jms.XAStart {
			s.Send(jms.SendOptions{Dest: "queue://empty"})
		}
	}
	d.Connect(old.URL()).Put(jms.SendOptions{Dest: "queue://empty", N: 2,
		Props: schedule("DELAY", anHour)})
}

func TestADrainThatIsBrokenOffMovesEachMessageOnceAndTellsWhatStays(t *testing.T) {
	t.Parallel()
	mostKinds(t, func(t *testing.T, k broker.Kind) {
		old := broker.Start(t, k, broker.Options{Name: "old", Persistent: true,
			Attributes: schedulerSupport})
		fresh := broker.Start(t, broker.Hopwire, broker.Options{Name: "new", Persistent: true})
		drain := func(code int, want string, args ...string) {
			t.Helper()
			cmd := broker.Command(t, append([]string{"drain", old.URL()}, args...)...)
			out, _ := cmd.CombinedOutput()
			if cmd.ProcessState.ExitCode() != code || !regexp.MustCompile(want).Match(out) {
				t.Fatalf("%v: %v, want %d and %s:\n%s", args, cmd.ProcessState, code, want, out)
			}
		}
		d := jms.Start(t, jms.V5)
		furnish(t, d, old)
		conn := d.Connect(old.URL())
		s := conn.Session(jms.Transacted)
		ids := s.Send(jms.SendOptions{Dest: "queue://A,B", N: 300, Body: "m{}"})
		must.OK(t, s.Commit())
		conn.Send("queue://held", 1, "m")
		holder := conn.Session(jms.Individual).Consumer(jms.ConsumerOptions{Dest: "queue://held",
			Pull: true})
		holder.Receive(1, wait.Timeout)

		to := "--to=" + fresh.URL()
		drain(1, `both URLs lead to broker old`, "--to", old.URL())
		drain(0, `queue://A has messages\n(?s:.*)queue://empty has no messages\n`, to, "--check")
		drain(1, `queue://held: 0 moved; the rest is held`, to, "--wait=1ms", "held")
		must.OK(t, holder.Close())
		link := proxy.Start(t, fresh.Addr())
		link.CutAfterBytes(proxy.Down, 2000) // in the middle of the responses
		drain(3, `queue://A: .*run the same command again`, "--to", link.URL())
		fresh.Kill9()
		fresh.Restart()
		drain(0, `queue://B: 300 moved\nqueue://empty: 0 moved\nqueue://held: 1 moved\n.*\n`+
			`prepared transactions left on the old broker: 1\n.*\n`+
			`scheduled messages left on the old broker: 2\n`+
			`durable subscriptions left on the old broker: 1\n  prices of till on topic://prices\n$`, to)

		if was, is := old.Queue("A").Size, fresh.Queue("A").Size; was != 0 || is != len(ids) {
			t.Errorf("the old broker has %d, the new one %d of %d", was, is, len(ids))
		}
		for i, m := range d.Connect(fresh.URL()).Consumer("queue://A").Wait(len(ids), wait.Timeout) {
			if m.ID != ids[i] {
				t.Fatalf("message %d is %s, want %s", i, m.ID, ids[i])
			}
		}
	})
}

// drainedInPart returns two brokers after an interrupted drain of 200 messages in Q, so that some
// messages are on both. The new broker has a bridge back to the old one.
func drainedInPart(t *testing.T, k broker.Kind) (old, fresh *broker.Broker) {
	old = broker.Start(t, k, broker.Options{Name: "old", Persistent: true})
	fresh = broker.Start(t, broker.Hopwire, broker.Options{Name: "new", Persistent: true,
		Connectors: []broker.Connector{{Name: "back", URI: broker.Static(old) + quick,
			Elements: `<staticallyIncludedDestinations><queue physicalName="Q"/>` +
				`</staticallyIncludedDestinations>`}}})
	s := jms.Start(t, jms.V5).Connect(old.URL()).Session(jms.Transacted)
	s.Send(jms.SendOptions{Dest: "queue://Q", N: 200})
	must.OK(t, s.Commit())
	link := proxy.Start(t, fresh.Addr())
	link.CutAfterBytes(proxy.Down, 2000) // in the middle of the responses
	if broker.Command(t, "drain", old.URL(), "--to", link.URL(), "Q").Run() == nil {
		t.Fatal("the drain was not broken off")
	}
	fresh.Kill9()
	fresh.Restart()
	fresh.WaitConsumers("Q", 1, wait.Timeout)
	if s := fresh.Queue("Q"); s.Size == 0 || s.Dequeued > 0 {
		t.Fatalf("the new broker did not keep what came: %+v", s)
	}
	if k.Real() {
		explain := []string{"explain", "Q", "--data-dir", fresh.Dir()}
		tells(t, explain, "Cause:", "(DRAINING)")
		tells(t, explain, "To fix: run hopwire drain URL until the old queue is empty", "--release")
	}
	return old, fresh
}

func TestADrainLosesNothingToABridgeBack(t *testing.T) {
	t.Parallel()
	mostKinds(t, func(t *testing.T, k broker.Kind) {
		old, fresh := drainedInPart(t, k)
		for round := 1; round <= 2; round++ {
			must.OK(t, broker.Command(t, "drain", old.URL(), "--to", fresh.URL(), "Q").Run())
			has, empty := fresh, old // without replay nothing returns to a Hopwire broker
			if k.Real() {
				fresh.WaitDrained("Q", round*200, wait.Timeout)
				has, empty = old, fresh
			}
			if n, none := has.Queue("Q").Size, empty.Queue("Q").Size; n != 200 || none != 0 {
				t.Fatalf("round %d: %s has %d of 200, %s has %d", round, has.Name(), n, empty.Name(), none)
			}
		}
	})
}

func TestADrainThatIsGivenUpLetsItsMessagesCross(t *testing.T) {
	need.Soak(t)
	t.Parallel()
	_, fresh := drainedInPart(t, broker.ActiveMQ)
	kept := fresh.Queue("Q").Size
	must.OK(t, broker.Command(t, "drain", "--release", fresh.URL()).Run())
	fresh.WaitDrained("Q", kept, wait.Timeout)
}

func TestMessagesThatAreDrainedBackAreNoDuplicates(t *testing.T) {
	t.Parallel()
	a := broker.Start(t, broker.Hopwire, broker.Options{Name: "a"})
	b := broker.Start(t, broker.Hopwire, broker.Options{Name: "b"})
	must.OK(t, broker.Command(t, "producer", "Q", "--messageCount=5", "--brokerUrl", a.URL()).Run())
	for move := range 3 {
		must.OK(t, broker.Command(t, "drain", a.URL(), "--to", b.URL()).Run())
		if n := b.Queue("Q").Size; n != 5 {
			t.Fatalf("move %d brought %d of 5 messages", move+1, n)
		}
		a, b = b, a
	}
}
