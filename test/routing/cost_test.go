package routing

import (
	"context"
	"fmt"
	"log/slog"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"hopwire"
	"hopwire/client"
	"hopwire/internal/bridge/options"
	"hopwire/internal/sim"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

func heapMB() float64 {
	runtime.GC()
	var s runtime.MemStats
	runtime.ReadMemStats(&s)
	return float64(s.HeapAlloc) / 1e6
}

// demandCosts links a broker to one that has five consumers on each of the given number of queues.
// It returns the memory that this takes, and the CPU time per further change of demand.
func demandCosts(t *testing.T, queues int) (sizeMB float64, change time.Duration) {
	m := &mesh{World: sim.New(1, sim.Options{}), t: t}
	a, b := m.Broker(sim.NodeConfig{Name: "a"}), m.Broker(sim.NodeConfig{Name: "b"})
	for range 5 {
		c := m.client(b)
		for i := range queues {
			c.Consume(sim.ConsumerSpec{From: numbered(i)})
		}
		m.Run(time.Second)
	}
	before := heapMB()
	connect(a, b, options.Default(5))
	m.Run(5 * time.Second)
	sizeMB = heapMB() - before

	const changes = 4000
	c, began := m.client(b), wait.CPU()
	for range changes / 2 {
		s := c.Consume(sim.ConsumerSpec{From: queue})
		m.Run(time.Millisecond)
		s.Close()
		m.Run(time.Millisecond)
	}
	change = (wait.CPU() - began) / changes
	m.Run(time.Second)
	members := 0
	for _, d := range a.Connectors()[0].Status().Demands {
		members += d.Members
	}
	if members != 5*queues {
		t.Fatalf("the bridge knows %d of %d consumers", members, 5*queues)
	}
	t.Logf("%d queues, %d consumers: %.1f MB, %v a change", queues, members, sizeMB, change)
	return sizeMB, change
}

func TestDemandIsSmallAndAChangeDoesNotGrowWithIt(t *testing.T) {
	_, few := demandCosts(t, 100)
	sizeMB, many := demandCosts(t, 10_000)
	if sizeMB > 100 || many > 10*max(few, 20*time.Microsecond) {
		t.Error("want less than 100 MB, and about the same cost of a change")
	}
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// start runs a real broker with the given number of connectors to an address.
func start(t *testing.T, name string, connectors int, to string) *hopwire.Broker {
	var list strings.Builder
	for i := range connectors {
		fmt.Fprintf(&list, `<networkConnector name="n%d" uri="static:(%s)"/>`, i, to)
	}
	b := must(must(hopwire.Parse("activemq.xml", `<broker brokerName="`+name+`" persistent="false"
		xmlns="http://activemq.apache.org/schema/core">
		<networkConnectors>`+list.String()+`</networkConnectors>
		<transportConnectors><transportConnector uri="tcp://127.0.0.1:0"/></transportConnectors>
	</broker>`, hopwire.Options{Log: slog.New(slog.DiscardHandler), NoControl: true})).
		Start(t.Context()))
	t.Cleanup(func() {
		b.Stop()
		if err := b.Wait(); err != nil {
			t.Error(err)
		}
	})
	return b
}

func session(t *testing.T, b *hopwire.Broker) *client.Session {
	conn := must(client.Dial(t.Context(), b.URL()))
	t.Cleanup(func() { _ = conn.Close(t.Context()) })
	return must(conn.Session(t.Context(), client.AutoAck))
}

func awaitDemand(t *testing.T, b *hopwire.Broker, want int) {
	wait.For(t, time.Minute, "all demand", func() (string, bool) {
		n := 0
		for _, x := range must(b.Status(t.Context())).Bridges {
			n += len(x.Demands)
		}
		return fmt.Sprint(n), n == want
	})
}

func TestAThousandDemandsAppearAtOnce(t *testing.T) {
	peer := start(t, "peer", 0, "")
	s := session(t, peer)
	for i := range 1000 {
		must(s.Consumer(t.Context(), client.Queue(numbered(i).Name)))
	}
	began := time.Now()
	awaitDemand(t, start(t, "home", 1, peer.URL()), 1000)
	t.Logf("1,000 subscriptions %v after the broker's start", time.Since(began))
}

func TestAHundredIdleBridgesCostLittle(t *testing.T) {
	need.Soak(t)
	peer := start(t, "peer", 0, "")
	must(session(t, peer).Consumer(t.Context(), client.Queue("Q")))
	awaitDemand(t, start(t, "home", 100, peer.URL()), 100)
	used := func() time.Duration { // includes system time, unlike wait.CPU
		var u syscall.Rusage
		must(0, syscall.Getrusage(syscall.RUSAGE_SELF, &u))
		return time.Duration(u.Utime.Nano() + u.Stime.Nano())
	}
	const idle = 30 * time.Second
	before := used()
	<-time.After(idle)
	percent := 100 * float64(used()-before) / float64(idle)
	t.Logf("100 idle bridges, both ends: %.2f %% of a core", percent)
	if percent > 1 {
		t.Error("want less than 1 %")
	}
}

func TestTargetsCrossRealSockets(t *testing.T) {
	end := start(t, "c", 0, "")
	begin := start(t, "a", 1, start(t, "b", 1, end.URL()).URL())
	from, to := session(t, begin), session(t, end)
	for i, d := range []*client.Destination{client.Queue("Q"), client.Topic("T")} {
		c := must(to.Consumer(t.Context(), d))
		awaitDemand(t, begin, i+1)
		must(0, must(from.Producer(t.Context(), d)).Send(t.Context(), client.NewText("far")))
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		if _, err := c.Receive(ctx); err != nil {
			t.Errorf("%v: %v", d, err)
		}
		cancel()
	}
}
