package bench

import (
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"hopwire/test/bench/load"
	"hopwire/test/interop/broker"
	"hopwire/test/kit/certs"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

// budget is the most that a message may cost all brokers on its way from socket to socket. Lower it
// after an improvement.
type budget struct {
	scheme string // of a further listener; "" for OpenWire without TLS
	hops   int    // bridges on the way

	streamed float64 // allocations for a non-persistent message in a stream
	stored   float64 // allocations for a persistent one, with 100 sends in flight
	calls    float64 // reads, writes and socket options for a non-persistent one that travels alone
	syncs    float64 // for a persistent one that travels alone, to a queue without a consumer
}

// STOMP and AMQP need one call more than OpenWire: their clients may not set TCP_NODELAY, so the
// broker acknowledges the packet of a consumer's acknowledgement at once.
var budgets = []budget{
	{"", 0, 3.9, 7, 5.5, 1.2},
	{"", 1, 9.2, 18, 12, 3.2},
	{"ssl", 0, 4.6, 8, 5.5, 1.2},
	{"stomp", 0, 10, 20, 6.5, 1.2},
	{"mqtt", 0, 3.9, 20, 3.5, 1.2},
	{"amqp", 0, 8, 13, 6.5, 1.2},
}

// Messages in a stream share their system calls and syncs. How many share one depends on the
// machine, so these budgets for each broker only fail if the sharing is lost.
const sharedCalls, sharedSyncs = 0.5, 0.25

// waitingBudget has the system calls for one confirmed send, or for one commit of a send, to a
// queue without a consumer. The floor is one read, one write and one sync of the log, and one write
// of the response.
var waitingBudget = []struct {
	what, call string
	most       float64
}{
	{"reads of the socket", `read\(\d+<socket`, 2.2}, // the second finds it empty
	{"writes to the log", `write\(\d+<[^>]*\.log>`, 1.2},
	{"syncs", `f(data)?sync\(`, 1.2},
	{"writes to the ledger", `pwrite64\(\d+<[^>]*known>`, 1.2}, // by it, a start notices a cut log
	{"writes of zeros", `pwrite64\(\d+<[^>]*\.log>`, 0.5},      // each page of a new log, once
	{"writes to the socket", `write\(\d+<socket`, 1.2},
}

// waitingSwitches is the most goroutine switches for the same. There are five: to the reader, which
// runs the loop, to the committer, to pebble's log writer, back to the committer, and to the loop,
// which answers. The floor is one, at which the reader would wait for the disk.
const waitingSwitches = 5.9

// writesOfABody is the most bytes that are written for each byte of a backlog of large bodies.
const writesOfABody = 2.3

// cost holds counts of the brokers' work.
type cost struct {
	allocations float64
	calls       float64 // system calls that read or write; the others depend on the scheduler
}

var protocols = map[string]load.Protocol{"stomp": load.STOMP, "mqtt": load.MQTT, "amqp": load.AMQP}

func (b budget) String() string {
	if b.scheme != "" {
		return b.scheme
	}
	return fmt.Sprintf("openwire over %d bridges", b.hops)
}

// observed is a Hopwire broker that serves HTTP.
type observed struct {
	*broker.Broker
	url string
}

// observe starts a broker with these options.
func (l *lab) observe(o broker.Options) observed {
	address := fmt.Sprint("127.0.0.1:", broker.FreePort(l.t))
	o.Flags = []string{"--http", address}
	return observed{broker.Start(l.t, broker.Hopwire, o), "http://" + address}
}

func (l *lab) metricsOf(b observed) []byte {
	request, err := http.NewRequestWithContext(l.step(), http.MethodGet, b.url+"/metrics", nil)
	must.OK(l.t, err)
	answer, err := http.DefaultClient.Do(request)
	must.OK(l.t, err)
	defer answer.Body.Close()
	return must.Get(io.ReadAll(answer.Body))(l.t)
}

// counted is a chain of brokers whose work is counted.
type counted struct {
	budget
	l   *lab
	way []observed
	tls *tls.Config // nil without TLS
}

// startCounted starts the brokers of a budget, as they are built for a release. The bridges also
// forward to a queue that has no consumer.
func startCounted(t *testing.T, b budget) counted {
	c := counted{budget: b,
		l: newLab(t, plan{rounds: 1, backlog: 1, shrink: 1}, io.Discard, io.Discard)}
	for range b.hops + 1 {
		o := c.l.options()
		if b.scheme != "" {
			o.Protocols = []string{b.scheme}
		}
		if b.scheme == "ssl" {
			ca := certs.NewCA(t, "bench")
			o.Elements = certs.SSLContext(t, ca.Issue("CN=broker", certs.Loopback), ca)
			c.tls = ca.ClientConfig()
			c.tls.ServerName = "localhost"
		}
		if len(c.way) > 0 {
			o.Connectors = []broker.Connector{{Name: "hop", URI: broker.Static(c.way[0].Broker),
				Elements: `<staticallyIncludedDestinations><queue physicalName="unread"/>` +
					`</staticallyIncludedDestinations>`}}
		}
		c.way = append([]observed{c.l.observe(o)}, c.way...)
	}
	return c
}

// aim directs a load at a new destination.
func (c counted) aim(o load.Options) load.Options {
	if c.scheme == "mqtt" {
		o.Dest = "topic://"
	}
	for _, b := range c.way {
		o.PIDs = append(o.PIDs, b.PID())
	}
	o = c.l.aim(o)
	o.ProducerAddr, o.ConsumerAddr = c.way[0].Addr(), c.way[c.hops].Addr()
	if c.scheme != "" {
		o.Protocol = protocols[c.scheme] // OpenWire for ssl
		o.TLS = c.tls
		o.ProducerAddr = fmt.Sprint("127.0.0.1:", c.way[0].PortOf(c.scheme))
		o.ConsumerAddr = o.ProducerAddr
	}
	return o
}

// sum adds up the numbers that follow a name at the start of a line.
func (l *lab) sum(text []byte, name string) (sum float64) {
	matches := regexp.MustCompile(`(?m)^`+name+` (\S+)$`).FindAllSubmatch(text, -1)
	if len(matches) == 0 {
		l.t.Fatalf("no %s in:\n%s", name, text)
	}
	for _, m := range matches {
		n, err := strconv.ParseFloat(string(m[1]), 64)
		must.OK(l.t, err)
		sum += n
	}
	return sum
}

// ioCounter adds up the kernel's I/O counters of some processes whose names match a pattern.
func (l *lab) ioCounter(name string, pids []int) (sum float64) {
	for _, pid := range pids {
		counters, err := os.ReadFile(fmt.Sprintf("/proc/%d/io", pid))
		must.OK(l.t, err)
		sum += l.sum(counters, name+":")
	}
	return sum
}

// total returns the brokers' counts since their start.
func (c counted) total() (t cost) {
	for _, b := range c.way {
		t.allocations += c.l.sum(c.l.metricsOf(b), "go_memstats_mallocs_total")
		t.calls += c.l.ioCounter("sysc[rw]", []int{b.PID()})
	}
	return t
}

// perMessage returns the cost of a message of a load, without that of asking for the counts.
func (c counted) perMessage(o load.Options, count int) cost {
	var totals []cost
	must.OK(c.l.t, load.Pass(c.l.step(), c.aim(o), count, func() {
		totals = append(totals, c.total(), c.total())
	}))
	before, after, again := totals[1], totals[2], totals[3]
	return cost{
		allocations: (2*after.allocations - before.allocations - again.allocations) / float64(count),
		calls:       (2*after.calls - before.calls - again.calls) / float64(count),
	}
}

// callsAlone returns the system calls for a message that travels alone. It leaves out those by
// which Go's scheduler wakes its threads, because their number depends on the machine's load.
func (c counted) callsAlone(count int) float64 {
	o := c.aim(load.Options{InFlight: 1})
	calls, err := c.l.trace(o.PIDs, "read,write,readv,writev,pread64,pwrite64,setsockopt", func() {
		must.OK(c.l.t, load.Pass(c.l.step(), o, count, func() {}))
	})
	need.Feature(c.l.t, err == nil, fmt.Sprint("strace, and the right to use it: ", err))
	all := regexp.MustCompile(`(?m)^\d+ +\w+\(\d+<`).FindAllString(calls, -1)
	return float64(len(all)-strings.Count(calls, "[eventfd]>")) / float64(2*count)
}

// syncsPerMessage returns the syncs for a persistent message that stays in the last broker's store.
func (c counted) syncsPerMessage(window, count int) float64 {
	o := c.aim(load.Options{Persistent: true, Window: window})
	if o.Protocol == load.MQTT { // it has no queues, so an offline session keeps the messages
		must.OK(c.l.t, load.Hold(c.l.step(), o, func() {}))
	} else {
		o.Dest = "queue://unread"
	}
	n, err := c.l.syncsDuring(o.PIDs, func() { c.l.fill(o, count) })
	need.Feature(c.l.t, err == nil, fmt.Sprint("strace, and the right to use it: ", err))
	return float64(n) / float64(count)
}

func (c counted) within(what string, got, most float64) {
	c.l.t.Helper()
	c.l.t.Logf("%s: %.2f of %.2f", what, got, most)
	if got <= 0 || got > most {
		c.l.t.Errorf("%s: %.2f for each message, and the budget is %.2f", what, got, most)
	}
}

func TestAMessageStaysWithinItsBudget(t *testing.T) {
	need.Linux(t)
	for _, b := range budgets {
		t.Run(b.String(), func(t *testing.T) {
			c, brokers := startCounted(t, b), float64(b.hops+1)
			stream := c.perMessage(load.Options{InFlight: 500}, 20_000)
			stored := c.perMessage(load.Options{InFlight: 500, Persistent: true, Window: 100}, 5000)
			c.within("allocations in a stream", stream.allocations, b.streamed)
			c.within("allocations with the store", stored.allocations, b.stored)
			c.within("calls in a stream", stream.calls, brokers*sharedCalls)
			c.within("calls alone", c.callsAlone(500), b.calls)
			alone := c.syncsPerMessage(1, 200)
			c.within("syncs alone", alone, b.syncs)
			if alone < 1 {
				t.Errorf("sends are confirmed without a sync: %.2f for each", alone)
			}
			c.within("syncs in a stream", c.syncsPerMessage(100, 2000), brokers*sharedSyncs)
		})
	}
}

// A body is written to the write-ahead log and to a blob file, and compactions leave it there.
func TestABacklogStaysWithinItsBudgetOfWrites(t *testing.T) {
	need.Linux(t)
	const queues, each, size = 50, 50, 64 << 10
	c := startCounted(t, budget{})
	o := c.aim(load.Options{Persistent: true, Lanes: queues, Size: size})
	before := c.l.ioCounter("wchar", o.PIDs) // unlike write_bytes, it counts on any file system
	c.l.fill(o, each)
	load.Settle(wait.Timeout, o.PIDs...)
	written := c.l.ioCounter("wchar", o.PIDs) - before
	c.within("bytes written, as a multiple of the body", written/(queues*each*size), writesOfABody)
}
