package bench

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"regexp"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"hopwire/test/bench/load"
	"hopwire/test/interop/broker"
)

// patience is what a step may take beyond its time, for each 100,000 messages of the backlog.
const patience = 2 * time.Minute

// plan is how much is measured.
type plan struct {
	rounds  int
	measure time.Duration // of one load, after a quarter of it that is not measured
	backlog int           // messages
	shrink  int           // numbers of connections, queues and messages in flight are divided by it
	tested  bool          // the brokers are those of other tests: quick to build and start, but slow
}

// lab has the processes of a run.
type lab struct {
	plan
	t      *testing.T
	out    io.Writer // for tables
	log    io.Writer // for each single measurement
	chains map[string][]*broker.Broker
	pids   []int      // of the processes that stay
	jms    *jmsClient // nil until it is needed
	names  int
}

func newLab(t *testing.T, p plan, out, log io.Writer) *lab {
	return &lab{plan: p, t: t, out: out, log: log, chains: map[string][]*broker.Broker{}}
}

func (l *lab) check(err error) {
	l.t.Helper()
	if err != nil {
		l.t.Fatal(err)
	}
}

// step is the context of one step of a trial.
func (l *lab) step() context.Context {
	ctx, cancel := context.WithTimeout(l.t.Context(),
		2*l.measure+patience*time.Duration(max(1, l.backlog/100_000)))
	l.t.Cleanup(cancel)
	return ctx
}

// name is one that no broker or destination has had.
func (l *lab) name() string {
	l.names++
	return fmt.Sprintf("bench-%04d", l.names)
}

// options are like ActiveMQ's shipped configuration.
func (l *lab) options() broker.Options {
	return broker.Options{Name: l.name(), Persistent: true, Bench: !l.tested,
		Policy: `<policyEntry topic="&gt;"><pendingMessageLimitStrategy>` +
			`<constantPendingMessageLimitStrategy limit="1000"/>` +
			`</pendingMessageLimitStrategy></policyEntry>`}
}

// chain is brokers of some kinds, each with a bridge to the next. They stay, and chains that end
// alike share that end, so that few JVMs have to get warm.
func (l *lab) chain(kinds ...broker.Kind) []*broker.Broker {
	key := fmt.Sprint(kinds)
	if len(kinds) == 0 || l.chains[key] != nil {
		return l.chains[key]
	}
	o, rest := l.options(), l.chain(kinds[1:]...)
	if len(rest) > 0 {
		o.Connectors = []broker.Connector{
			{Name: "hop", URI: broker.Static(rest[0]), Attributes: `networkTTL="4"`}}
	}
	first := broker.Start(l.t, kinds[0], o)
	l.pids = append(l.pids, first.PID())
	l.chains[key] = append([]*broker.Broker{first}, rest...)
	return l.chains[key]
}

// fresh starts a broker on an empty store, and says how long it took. The caller discards it.
func (l *lab) fresh(k broker.Kind) (*broker.Broker, time.Duration) {
	b := broker.New(l.t, k, l.options())
	return b, l.start(b)
}

// start starts a broker, after a clean stop if it runs, and gives the time from exec to the
// response to a ConnectionInfo.
func (l *lab) start(b *broker.Broker) time.Duration {
	l.settle(l.pids...)
	began := b.Launch()
	at, err := load.Greeted(l.step(), l.aim(load.Options{}, b))
	l.check(err)
	return at.Sub(began)
}

func discard(b *broker.Broker) {
	b.Kill9()
	os.RemoveAll(b.Dir())
}

func (l *lab) settle(pids ...int) { load.Settle(l.measure/2, pids...) }

// aim leads a load through some brokers, to a new destination. Its Dest is a scheme alone, or empty
// for a queue.
func (l *lab) aim(o load.Options, way ...*broker.Broker) load.Options {
	o.Dest = cmp.Or(o.Dest, "queue://") + l.name()
	for _, b := range way {
		o.ProducerAddr, o.ConsumerAddr = way[0].Addr(), b.Addr()
		o.PIDs = append(o.PIDs, b.PID())
	}
	return o
}

// run measures a load through some brokers.
func (l *lab) run(o load.Options, way ...*broker.Broker) figures {
	o.Warm, o.Measure = l.measure/4, l.measure
	o.InFlight = (o.InFlight + l.shrink - 1) / l.shrink
	l.settle(l.pids...)
	r, err := load.Run(l.step(), l.aim(o, way...))
	l.check(err)
	return figures{cpu: micros(r.BrokerCPU), rate: r.Rate / 1e3, clientCPU: micros(r.ClientCPU),
		p50: micros(r.P50), p99: micros(r.P99)}
}

// unread does something with loads that take d in all, not the time of the plan.
func (l *lab) unread(d time.Duration, do func()) {
	defer func(planned time.Duration) { l.measure = planned }(l.measure)
	l.measure = d * 4 / 5
	do()
}

// heading prints when, where and how a table is measured.
func (l *lab) heading() {
	var system syscall.Sysinfo_t
	l.check(syscall.Sysinfo(&system))
	info, err := os.ReadFile("/proc/cpuinfo")
	l.check(err)
	model := runtime.GOARCH
	if m := regexp.MustCompile(`model name\s*: (.*)`).FindSubmatch(info); m != nil {
		model = string(m[1])
	}
	fmt.Fprintf(l.out, "%s; %d CPUs (%s), %.0f GiB, load average %.1f at the start; %s.\n"+
		"Medians, ROUNDS=%d MEASURE=%v. Bodies are 1 KiB unless said; CPU is that of all brokers "+
		"on the way, per message received.\n\n",
		time.Now().UTC().Format("2006-01-02 15:04 MST"), runtime.NumCPU(), model,
		float64(system.Totalram)*float64(system.Unit)/(1<<30), float64(system.Loads[0])/(1<<16),
		runtime.Version(), l.rounds, l.measure)
}

// columns begins a table.
func (l *lab) columns(names ...string) {
	l.cells(names...)
	fmt.Fprintln(l.out, strings.Repeat("|---", len(names))+"|")
}

func (l *lab) cells(texts ...string) { fmt.Fprintln(l.out, "|", strings.Join(texts, " | "), "|") }
