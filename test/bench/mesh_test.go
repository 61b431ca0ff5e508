package bench

import (
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"hopwire/test/bench/load"
	"hopwire/test/interop/broker"
	"hopwire/test/kit/must"
)

// Every broker of a full mesh gets the same load, and so do as many brokers without links. If the
// links double the CPU time of a message, then n linked machines carry the load of n/2.

var docsFlag = flag.String("docs", "", "the manual, to renew the figures of its benchmarks page")

// mostActiveMQs is the largest mesh of JVMs that is measured.
const mostActiveMQs = 6

var (
	machines    = quantity{"capacity", "machines"}
	unlinkedCPU = quantity{"CPU unlinked", "µs"}
)

// mesh is a number of equal brokers.
type mesh struct {
	linked  bool
	brokers []*broker.Broker
	pids    []int
	app     *mixApp
}

// meshLoad is a row of the tables. key selects it in ROWS.
type meshLoad struct {
	key, title string
	run        func(*lab, *mesh) figures
}

// stepsKey selects the steps of the mix, each measured alone and only on Hopwire.
const stepsKey = "steps"

func meshLoads() []meshLoad {
	all := []meshLoad{{"stream", "stream", onEachBroker(100)},
		{"waiting", "waiting senders", onEachBroker(1)},
		{"mix", "mix", func(l *lab, m *mesh) figures { return l.playMix(m, mixSteps...) }}}
	for _, s := range mixSteps {
		all = append(all, meshLoad{stepsKey, fmt.Sprintf("%s (%d)", s.name, s.share),
			func(l *lab, m *mesh) figures { return l.playMix(m, s) }})
	}
	return all
}

// onEachBroker returns a load with a producer and a consumer of one queue on each broker.
func onEachBroker(window int) func(*lab, *mesh) figures {
	return func(l *lab, m *mesh) figures {
		n := len(m.brokers)
		o := load.Options{Persistent: true, Window: window, Producers: n, Consumers: n,
			InFlight: n * windowed.InFlight}
		for _, b := range m.brokers {
			o.Mesh = append(o.Mesh, b.Addr())
		}
		return l.run(o, m.brokers...)
	}
}

// startMesh gives Hopwire the network settings of "hopwire init --mesh", without TLS and logins.
// ActiveMQ gets those with which it forwards least.
func (l *lab) startMesh(k broker.Kind, n int, linked bool) *mesh {
	const policy = `<policyEntry queue="%s" %s><networkBridgeFilterFactory>` +
		`<conditionalNetworkBridgeFilterFactory replayWhenNoConsumers="true" selectorAware="true"/>` +
		`</networkBridgeFilterFactory></policyEntry>`
	const settings = `storeLimit="2 gb" preferLocalConsumers="true" networkGroupStopWait="600000"`
	m := &mesh{linked: linked}
	for range n {
		o := l.options()
		o.Protocols = []string{"mqtt"}
		link := `duplex="true" networkTTL="1" decreaseNetworkConsumerPriority="true"`
		o.Policy = fmt.Sprintf(policy, "&gt;", "")
		if !k.Real() {
			link = `duplex="true" routing="true"`
			o.Attributes = `roamingClients="true"`
			o.Policy = fmt.Sprintf(policy, "&gt;", settings) +
				fmt.Sprintf(policy, "identified", settings+` duplicateWindow="600000"`)
		}
		if linked && len(m.brokers) > 0 {
			o.Connectors = []broker.Connector{
				{Name: o.Name, URI: broker.Static(m.brokers...), Attributes: link}}
		}
		b := broker.Start(l.t, k, o)
		m.brokers = append(m.brokers, b)
		m.pids = append(m.pids, b.PID())
	}
	m.app = l.startMix(m)
	return m
}

// meshResult holds the rounds of one load on one mesh.
type meshResult struct {
	meshLoad
	brokers string // as in "3 × Hopwire"
	rounds  samples
}

// measureMesh alternates between the linked and the unlinked brokers. The time of a JVM's compilers
// is not counted, because a dozen JVMs on one machine hardly ever finish compiling.
func (l *lab) measureMesh(k broker.Kind, n int, loads []meshLoad) (all []meshResult) {
	linked, unlinked := l.startMesh(k, n, true), l.startMesh(k, n, false)
	l.pids = slices.Concat(linked.pids, unlinked.pids)
	name := fmt.Sprint(n, " × Hopwire")
	if k.Real() {
		name = fmt.Sprint(n, " × ActiveMQ")
	}
	for _, x := range loads {
		if x.key == stepsKey && k.Real() {
			continue
		}
		run := func(m *mesh) figures {
			f := watchJIT(m.pids, func() figures { return x.run(l, m) })
			f[cpu] *= 1 - f[jit]/100
			return f
		}
		l.warmUp(k.Real(), func() figures { return run(linked) })
		l.warmUp(k.Real(), func() figures { return run(unlinked) })
		r := meshResult{meshLoad: x, brokers: name}
		for round := range l.rounds {
			f := run(linked)
			f[unlinkedCPU] = run(unlinked)[cpu]
			f[machines] = float64(n) * f[unlinkedCPU] / f[cpu]
			fmt.Fprintf(l.log, "round %d, %s, %s  %v\n", round+1, name, x.title, f)
			r.rounds = append(r.rounds, f)
		}
		all = append(all, r)
	}
	for _, b := range slices.Concat(linked.brokers, unlinked.brokers) {
		discard(b)
	}
	return all
}

// meshTables prints the capacities and the costs of the steps, and returns the chart's panels.
func (l *lab) meshTables(all []meshResult) (panels []panel) {
	l.columns("load", "brokers", "capacity", "CPU linked", "CPU unlinked")
	var stepColumns []string
	var stepRows [][]string
	for _, x := range meshLoads() {
		p := panel{title: "Capacity: " + x.title}
		row, columns := []string{x.title}, []string{"step (of 100): CPU linked / unlinked"}
		for _, r := range all {
			if r.title != x.title {
				continue
			}
			with, without := r.rounds.median(cpu), r.rounds.median(unlinkedCPU)
			if x.key == stepsKey {
				row = append(row, digits(with)+" / "+cpu.show(without))
				columns = append(columns, r.brokers)
				continue
			}
			capacity := r.rounds.show(machines)
			if r.rounds.cold() {
				capacity += " (still compiling)"
			}
			l.cells(x.title, r.brokers, capacity, cpu.show(with), cpu.show(without))
			p.add(r.brokers, capacity)
		}
		if len(p.bars) > 0 {
			panels = append(panels, p)
		}
		if len(row) > 1 {
			stepRows = append(stepRows, row)
			stepColumns = columns
		}
	}
	if stepRows != nil {
		fmt.Fprintln(l.out)
		l.columns(stepColumns...)
	}
	for _, row := range stepRows {
		l.cells(row...)
	}
	return panels
}

// chooseMeshes reads ROWS. Without a size or without a load, it returns all of them.
func chooseMeshes(t *testing.T, rows string) (sizes []int, loads []meshLoad) {
	for word := range strings.FieldsSeq(strings.ReplaceAll(rows, ",", " ")) {
		if n, err := strconv.Atoi(word); err == nil && n > 1 {
			sizes = append(sizes, n)
			continue
		}
		named := slices.DeleteFunc(meshLoads(), func(x meshLoad) bool { return x.key != word })
		if len(named) == 0 {
			t.Fatalf("ROWS has %q; give numbers of brokers, stream, waiting, mix or steps", word)
		}
		loads = append(loads, named...)
	}
	if sizes == nil {
		sizes = []int{3, 6, 12}
	}
	if loads == nil {
		loads = meshLoads()
	}
	return sizes, loads
}

func TestMeasureMesh(t *testing.T) {
	l := measuring(t)
	sizes, loads := chooseMeshes(t, *rowsFlag)
	ours, theirs := broker.Hopwire, broker.ActiveMQ
	if os.Getenv("HOPWIRE_BASE") != "" {
		ours = broker.Base
	}
	if os.Getenv("ACTIVEMQ") == "6" {
		theirs = broker.ActiveMQ6
	}
	l.heading()
	var all []meshResult
	for _, n := range sizes {
		all = append(all, l.measureMesh(ours, n, loads)...)
		if n <= mostActiveMQs && *peersFlag != "none" {
			all = append(all, l.measureMesh(theirs, n, loads)...)
		}
	}
	svg := []byte(chart("Capacity of a mesh in machines; longer is better", l.meshTables(all)))
	must.OK(t, os.WriteFile(strings.TrimSuffix(*outFlag, ".md")+".svg", svg, 0o644))
	if *docsFlag != "" {
		must.OK(t, os.WriteFile(filepath.Join(*docsFlag, "images", "mesh.svg"), svg, 0o644))
		renewBenchmarksPage(t, string(must.Get(os.ReadFile(*outFlag))(t)))
	}
}

// renewBenchmarksPage replaces the tables between the page's two markers.
func renewBenchmarksPage(t *testing.T, tables string) {
	const begin, end = "<!-- make bench-mesh DOCS=1 writes from here -->\n\n", "\n<!-- to here -->"
	path := filepath.Join(*docsFlag, "reference", "benchmarks.md")
	before, rest, _ := strings.Cut(string(must.Get(os.ReadFile(path))(t)), begin)
	_, after, found := strings.Cut(rest, end)
	if !found {
		t.Fatalf("%s lacks %q or %q", path, begin, end)
	}
	must.OK(t, os.WriteFile(path, []byte(before+begin+tables+end+after), 0o644))
}

func TestEveryLoadOfAMeshCanBeMeasured(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	l := newLab(t, brief, &out, io.Discard)
	panels := l.meshTables(l.measureMesh(broker.Hopwire, 2, meshLoads()))
	if len(panels) != 3 || len(tableRows(out.String())) != 2+len(meshLoads()) {
		t.Errorf("%d panels, from\n%s", len(panels), &out)
	}
}
