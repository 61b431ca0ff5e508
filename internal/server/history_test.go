package server

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"hopwire/client"
	"hopwire/internal/broker/inspect"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
	"hopwire/internal/manage/history"
	"hopwire/internal/manage/operate"
	benchload "hopwire/test/bench/load"
	"hopwire/test/interop/broker"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

// awaitHistory waits until a reader sees a history that is as wanted.
func awaitHistory(t *testing.T, b *Broker, q operate.HistoryQuery, what string,
	wanted func(h *operate.History, last operate.Sample) bool) {
	t.Helper()
	wait.For(t, wait.Timeout, what, func() (string, bool) {
		h, err := b.History(manage.ReadOnly(t.Context()), q)
		return fmt.Sprintf("%+v, %v", h, err),
			err == nil && len(h.Samples) > 0 && wanted(h, h.Samples[len(h.Samples)-1])
	})
}

func kindsOf(h *operate.History) string {
	var kinds []string
	for _, x := range h.Incidents {
		kinds = append(kinds, string(x.Kind))
	}
	return strings.Join(kinds, " ")
}

func TestASlaveOnASharedDiskContinuesItsMastersHistory(t *testing.T) {
	t.Parallel()
	attributes, waits := `dataDirectory="`+t.TempDir()+`"`, make(chan string, 10)
	master := run(t, attributes, "", Options{NoControl: true})
	send(t, controlSubject{master}, operate.SendRequest{Destination: "q", Text: "x"})
	q := operate.HistoryQuery{Destination: "q"}
	awaitHistory(t, master, q, "the backlog",
		func(_ *operate.History, s operate.Sample) bool { return s.Messages == 1 })
	go func() {
		<-waits
		master.Stop()
	}()
	slave := run(t, attributes, "", Options{NoControl: true, OnWait: func(s string) { waits <- s }})
	awaitHistory(t, slave, q, "both runs", func(h *operate.History, s operate.Sample) bool {
		return kindsOf(h) == "brokerStarted operatorAction brokerStopped failover" &&
			h.FromMs <= h.Incidents[2].TimeMs && s.TimeMs > h.Incidents[3].TimeMs && s.Messages == 1 &&
			s.OldestMs > 0
	})
}

func TestAnOutageOfABridgeIsInTheHistoryOfBothEnds(t *testing.T) {
	t.Parallel()
	near, far := startLinked(t, "near", "", Options{}), startLinked(t, "far", "", Options{})
	near.bridgeTo(far, "", "")
	far.consume("q")
	near.send(operate.SendRequest{Destination: "q", Text: "forwarded"})
	awaitHistory(t, far.Broker, operate.HistoryQuery{Bridge: "near"}, "the arrival",
		func(h *operate.History, _ operate.Sample) bool {
			return slices.ContainsFunc(h.Samples, func(s operate.Sample) bool { return s.InPerSecond > 0 })
		})
	q := operate.HistoryQuery{Destination: "q"}
	awaitHistory(t, near.Broker, q, "the bridge's subscription",
		func(_ *operate.History, s operate.Sample) bool { return s.Consumers == 1 })
	end(t, far.Broker)
	awaitHistory(t, near.Broker, q, "the loss of the consumer",
		func(h *operate.History, _ operate.Sample) bool {
			return strings.Contains(kindsOf(h), "lastConsumerGone")
		})
	near.send(operate.SendRequest{Destination: "q", Text: "waits"})
	awaitHistory(t, near.Broker, operate.HistoryQuery{Bridge: "far"}, "the backlog",
		func(h *operate.History, s operate.Sample) bool {
			return s.Down && s.Messages == 1 && strings.HasSuffix(kindsOf(h), "bridgeUp bridgeDown")
		})
}

func TestTheMessagesForAStoppedSpokeAreInItsBridgesHistory(t *testing.T) {
	t.Parallel()
	hub := startFiled(t, "hub", "")
	spoke := startFiled(t, "spoke", connectorTo(hub.url(), `duplex="true"`, ""))
	hub.put("Q", "first")
	receive(t, spoke.consume("Q"))
	hub.shows(`{"how":"forwarded","to":"spoke","count":1,`, hub.locate("Q"))
	end(t, spoke.Broker)
	hub.shows(`"[hub] []"`, hub.outline)
	hub.put("Q", "second")
	awaitHistory(t, hub.Broker, operate.HistoryQuery{Bridge: "spoke"}, "the backlog",
		func(_ *operate.History, s operate.Sample) bool { return s.Down && s.Messages == 1 })
}

func TestAQueueWithoutTrafficRecordsTheLossOfItsConsumer(t *testing.T) {
	t.Parallel()
	b := startLinked(t, "b", "", Options{})
	ctx, q := t.Context(), operate.HistoryQuery{Destination: "idle"}
	conn, err := client.Dial(ctx, b.url())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close(ctx)
	s, err := conn.Session(ctx, client.AutoAck)
	if err == nil {
		_, err = s.Consumer(ctx, client.Queue("idle"))
	}
	if err != nil {
		t.Fatal(err)
	}
	awaitHistory(t, b.Broker, q, "the consumer",
		func(_ *operate.History, s operate.Sample) bool { return s.Consumers == 1 })
	_ = conn.Close(ctx)
	awaitHistory(t, b.Broker, q, "its loss", func(h *operate.History, _ operate.Sample) bool {
		return kindsOf(h) == "brokerStarted lastConsumerGone"
	})
}

func TestTheFirstElectionOfAGroupIsNoFailover(t *testing.T) {
	t.Parallel()
	address := fmt.Sprint("127.0.0.1:", broker.FreePort(t))
	b := run(t, "", fmt.Sprintf(`<persistenceAdapter><replicatedStore directory="%s" bind="%s"
		members="%[2]s"/></persistenceAdapter>`, t.TempDir(), address), Options{NoControl: true})
	awaitHistory(t, b, operate.HistoryQuery{}, "the start",
		func(h *operate.History, _ operate.Sample) bool { return kindsOf(h) == "brokerStarted" })
}

func TestAMessageThatAConsumerHoldsHasAnAge(t *testing.T) {
	t.Parallel()
	b := startLinked(t, "b", "", Options{})
	b.consume("q")
	ctx := t.Context()
	conn, err := client.Dial(ctx, b.url(), client.WithClientID("c"))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close(ctx)
	s, err := conn.Session(ctx, client.ClientAck)
	if err == nil {
		_, err = s.Consumer(ctx, client.Topic("t"), client.WithDurable("d"))
	}
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"q", "topic://t"} {
		b.send(operate.SendRequest{Destination: name, Text: "x"})
	}
	for _, name := range []string{"q", "topic://t"} {
		awaitHistory(t, b.Broker, operate.HistoryQuery{Destination: name}, name,
			func(_ *operate.History, s operate.Sample) bool {
				return s.Messages == 1 && s.InFlight == 1 && s.OldestMs > 0 && s.Consumers == 1
			})
	}
}

func TestABrokerRunsWithoutItsHistoryFile(t *testing.T) {
	data := t.TempDir()
	if err := os.MkdirAll(filepath.Join(data, "b", "KahaDB", history.FileName), 0o700); err != nil {
		t.Fatal(err)
	}
	var log wait.Output
	b := run(t, `dataDirectory="`+data+`"`, "",
		Options{NoControl: true, Log: slog.New(slog.NewTextHandler(&log, nil))})
	roundTrip(t.Context(), t, b)
	awaitHistory(t, b, operate.HistoryQuery{}, "a sample",
		func(_ *operate.History, s operate.Sample) bool { return s.Usage.MemoryLimitBytes > 0 })
	end(t, b)
	if strings.Count(log.String(), history.FileName) != 1 {
		t.Error(log.String())
	}
}

func TestNoHistoryWritesNoFile(t *testing.T) {
	b := run(t, `dataDirectory="`+t.TempDir()+`"`, "", Options{NoControl: true, NoHistory: true})
	_, err := b.History(t.Context(), operate.HistoryQuery{})
	end(t, b)
	_, absent := os.Stat(historyFile(&b.config.Persistence))
	if message.KindOf(err) != message.IllegalState || !os.IsNotExist(absent) {
		t.Errorf("%v; %v", err, absent)
	}
}

// withQueues starts a broker without a store or a history. Every so many of its queues have a
// message.
func withQueues(t testing.TB, queues, every int) *Broker {
	ctx := t.Context()
	b, err := Embed(context.WithoutCancel(ctx), "b",
		Options{NoHistory: true, Log: slog.New(slog.DiscardHandler)})
	must.OK(t, err)
	t.Cleanup(func() { b.Stop(); must.OK(t, b.Wait()) })
	conn, err := client.Dial(ctx, "tcp://inside", client.WithDialer(b.Dial))
	must.OK(t, err)
	s, err := conn.Session(ctx, client.AutoAck)
	must.OK(t, err)
	for i := range queues {
		name := fmt.Sprint("q", i)
		if i%every != 0 {
			must.OK(t, b.Create(ctx, name))
			continue
		}
		p, err := s.Producer(ctx, client.Queue(name))
		must.OK(t, err)
		must.OK(t, p.Send(ctx, client.NewText("x")))
		must.OK(t, p.Close(ctx))
	}
	must.OK(t, conn.Close(ctx))
	return b
}

func TestTheHistoryReadsInSlicesAndSkipsIdleQueues(t *testing.T) {
	b := withQueues(t, 2500, 100)
	var sizes []int
	_, err := b.historySource()(t.Context(), func(readings []inspect.Reading) {
		sizes = append(sizes, len(slices.DeleteFunc(readings,
			func(r inspect.Reading) bool { return r.Name.IsAdvisory() })))
	})
	if err != nil || len(sizes) != 3 || sizes[0]+sizes[1]+sizes[2] != 25 {
		t.Errorf("slices of %v queues, %v", sizes, err)
	}
}

// BenchmarkHistoryRound shows the CPU time of one round, on the loop and beside it, and that of its
// slices, for each of which the loop pauses. It is the time of the whole process, so other load on
// the machine does not count, but a garbage collection does.
func BenchmarkHistoryRound(b *testing.B) {
	for _, c := range []struct{ queues, every int }{{100, 1}, {100_000, 1000}, {100_000, 1}} {
		b.Run(fmt.Sprintf("queues=%d/backlogs=%d", c.queues, c.queues/c.every), func(b *testing.B) {
			source := withQueues(b, c.queues, c.every).historySource()
			var pauses []time.Duration
			timed := func(ctx context.Context, each func([]inspect.Reading)) (*history.Figures, error) {
				began := benchload.CPU(pid)
				return source(ctx, func(readings []inspect.Reading) {
					pauses = append(pauses, benchload.CPU(pid)-began)
					each(readings)
					began = benchload.CPU(pid)
				})
			}
			r := history.New(filepath.Join(b.TempDir(), history.FileName), slog.New(slog.DiscardHandler))
			heap, now, cpu := heapBytes(), time.Now(), benchload.CPU(pid)
			for b.Loop() {
				now = now.Add(2 * time.Second)
				if err := r.Round(b.Context(), timed, now, 2*time.Second); err != nil {
					b.Fatal(err)
				}
			}
			cpu = benchload.CPU(pid) - cpu
			b.ReportMetric(float64(cpu.Microseconds())/float64(b.N), "cpu-µs/round")
			slices.Sort(pauses)
			b.ReportMetric(float64(pauses[len(pauses)/2].Microseconds()), "median-µs/slice")
			b.ReportMetric(float64(pauses[len(pauses)-1].Microseconds()), "max-µs/slice")
			pauses = nil
			b.ReportMetric(float64(heapBytes()-heap)/1e6, "heap-MB")
			runtime.KeepAlive(r)
		})
	}
}

func heapBytes() int64 {
	runtime.GC()
	runtime.GC() // pools are emptied in two steps
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}
