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
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

// plan sets the size and duration of the measurements.
type plan struct {
	rounds  int
	measure time.Duration // per load, after a warm-up of a quarter of this time
	backlog int           // messages
	shrink  int           // divides the numbers of connections, queues and messages in flight
	roaming bool          // Hopwire has roamingClients
	tested  bool          // use the test builds of the brokers: quick to build and start, but slow
}

// lab owns the processes of a benchmark run.
type lab struct {
	mosquitto *rival              // nil until a trial needs it
	databases map[string]database // by name; the same

	plan
	t      *testing.T
	out    io.Writer // for tables
	log    io.Writer // for each single measurement
	chains map[string][]*broker.Broker
	pids   []int      // of the long-lived processes
	jms    *jmsClient // nil until it is needed
	player *jmsClient // of patterns; the same
	names  int
}

func newLab(t *testing.T, p plan, out, log io.Writer) *lab {
	return &lab{plan: p, t: t, out: out, log: log, chains: map[string][]*broker.Broker{}}
}

// step returns a context with the timeout for one step of a trial.
func (l *lab) step() context.Context {
	ctx, cancel := context.WithTimeout(l.t.Context(),
		2*l.measure+wait.Timeout*time.Duration(max(1, l.backlog/100_000)))
	l.t.Cleanup(cancel)
	return ctx
}

// name returns a new, unique name for a broker or destination.
func (l *lab) name() string {
	l.names++
	return fmt.Sprintf("bench-%04d", l.names)
}

const prioritizedPolicy = `<policyEntry queue="prioritized.&gt;" prioritizedMessages="true"/>`

// options returns broker options that resemble ActiveMQ's default configuration.
func (l *lab) options() broker.Options {
	return broker.Options{Name: l.name(), Persistent: true, Bench: !l.tested,
		Policy: `<policyEntry topic="&gt;"><pendingMessageLimitStrategy>` +
			`<constantPendingMessageLimitStrategy limit="1000"/>` +
			`</pendingMessageLimitStrategy></policyEntry>` + prioritizedPolicy}
}

// optionsOf is options with the settings that only some kinds of broker have.
func (l *lab) optionsOf(k broker.Kind) broker.Options {
	o := l.options()
	if l.roaming && k == broker.Hopwire {
		o.Attributes = `roamingClients="true"`
	}
	return o
}

// chain returns brokers of the given kinds, each with a bridge to the next. They run until the test
// ends. Chains with a common suffix share those brokers, so that fewer JVMs need warming up.
func (l *lab) chain(kinds ...broker.Kind) []*broker.Broker {
	key := fmt.Sprint(kinds)
	if len(kinds) == 0 || l.chains[key] != nil {
		return l.chains[key]
	}
	o, rest := l.optionsOf(kinds[0]), l.chain(kinds[1:]...)
	if len(rest) > 0 {
		o.Connectors = []broker.Connector{
			{Name: "hop", URI: broker.Static(rest[0]), Attributes: `networkTTL="4"`}}
	}
	first := broker.Start(l.t, kinds[0], o)
	l.pids = append(l.pids, first.PID())
	l.chains[key] = append([]*broker.Broker{first}, rest...)
	return l.chains[key]
}

// fresh starts a broker on an empty store and returns it with its start-up time. The caller must
// discard it.
func (l *lab) fresh(k broker.Kind) (*broker.Broker, time.Duration) {
	b := broker.New(l.t, k, l.optionsOf(k))
	return b, l.start(b)
}

// start starts a broker, after stopping it cleanly if it is running. It returns the time from exec
// to the response to a ConnectionInfo.
func (l *lab) start(b *broker.Broker) time.Duration {
	l.settle(l.pids...)
	began := b.Launch()
	at, err := load.Greeted(l.step(), l.aim(load.Options{}, b))
	must.OK(l.t, err)
	return at.Sub(began)
}

func discard(b *broker.Broker) {
	b.Kill9()
	os.RemoveAll(b.Dir())
}

func (l *lab) settle(pids ...int) { load.Settle(l.measure/2, pids...) }

// aim directs a load at a new destination, with producers on the first broker and consumers on the
// last. o.Dest must be a scheme with an optional prefix, or empty for a queue.
func (l *lab) aim(o load.Options, way ...*broker.Broker) load.Options {
	o.Dest = cmp.Or(o.Dest, "queue://") + l.name()
	for _, b := range way {
		o.ProducerAddr, o.ConsumerAddr = way[0].Addr(), b.Addr()
		o.PIDs = append(o.PIDs, b.PID())
	}
	return o
}

// run measures a load from the first of the brokers to the last.
func (l *lab) run(o load.Options, way ...*broker.Broker) figures {
	return l.runAimed(l.aim(o, way...))
}

// runAimed measures a load that has its destination and its addresses.
func (l *lab) runAimed(o load.Options) figures {
	o.Warm, o.Measure = l.measure/4, l.measure
	o.InFlight = (o.InFlight + l.shrink - 1) / l.shrink
	l.settle(l.pids...)
	r, err := load.Run(l.step(), o)
	must.OK(l.t, err)
	f := figures{cpu: micros(r.BrokerCPU), rate: r.Rate / 1e3, clientCPU: micros(r.ClientCPU),
		p50: micros(r.P50), p99: micros(r.P99)}
	if o.Rate > 0 {
		f[ofOffered] = 100 * r.Rate / o.Rate
	}
	return f
}

// unread calls do for a warm-up, with each load lasting d in total instead of the planned time.
func (l *lab) unread(d time.Duration, do func()) {
	defer func(planned time.Duration) { l.measure = planned }(l.measure)
	l.measure = d * 4 / 5
	do()
}

// heading prints when, where and how a table is measured.
func (l *lab) heading() {
	var system syscall.Sysinfo_t
	must.OK(l.t, syscall.Sysinfo(&system))
	info, err := os.ReadFile("/proc/cpuinfo")
	must.OK(l.t, err)
	model := runtime.GOARCH
	if m := regexp.MustCompile(`model name\s*: (.*)`).FindSubmatch(info); m != nil {
		model = string(m[1])
	}
	fmt.Fprintf(l.out, "%s; %d CPUs (%s), %.0f GiB, load average %.1f at the start; %s.\n"+
		"Medians, and with ± half the range of the rounds; ROUNDS=%d MEASURE=%v. Bodies are 1 KiB "+
		"unless said; CPU is that of all brokers on the way, per message received.\n\n",
		time.Now().UTC().Format("2006-01-02 15:04 MST"), runtime.NumCPU(), model,
		float64(system.Totalram)*float64(system.Unit)/(1<<30), float64(system.Loads[0])/(1<<16),
		runtime.Version(), l.rounds, l.measure)
	if l.roaming {
		fmt.Fprint(l.out, "Hopwire has roamingClients.\n\n")
	}
}

// columns prints the header of a table.
func (l *lab) columns(names ...string) {
	l.cells(names...)
	fmt.Fprintln(l.out, strings.Repeat("|---", len(names))+"|")
}

func (l *lab) cells(texts ...string) { fmt.Fprintln(l.out, "|", strings.Join(texts, " | "), "|") }
