package bench

import (
	"flag"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"testing"

	"hopwire/test/bench/load"
	"hopwire/test/interop/broker"
	"hopwire/test/kit/must"
)

var peersFlag = flag.String("peers", "", "names of the brokers beside Hopwire, with commas")

// peerLoads are the loads of rows 1, 2 and so on.
var peerLoads = []load.Options{
	transient, small, large, crowd, fanOut, persistent, synced, syncedCrowd, windowed,
}

// peerCase is a row that runs on a single broker of any kind.
type peerCase struct {
	row
	load load.Options
}

// choosePeerCases returns the cases among the rows that a list selects; see choose.
func choosePeerCases(list string) (cases []peerCase, err error) {
	chosen, err := choose(list)
	if err != nil {
		return nil, err
	}
	for _, g := range chosen {
		for _, r := range g.rows {
			if r.number <= len(peerLoads) {
				cases = append(cases, peerCase{r, peerLoads[r.number-1]})
			}
		}
	}
	if len(cases) == 0 {
		return nil, fmt.Errorf("ROWS=%s: only rows 1 to %d run on the peers, or else only those of"+
			" replicated", list, len(peerLoads))
	}
	return cases, nil
}

// choosePeers returns the keys in a list with commas. An empty list selects all, and "none" none.
func choosePeers(list string) ([]string, error) {
	known := []string{broker.ActiveMQ.String()}
	for _, p := range peers {
		known = append(known, p.key)
	}
	switch list {
	case "":
		return known, nil
	case "none":
		return nil, nil
	}
	keys := strings.Split(list, ",")
	for _, key := range keys {
		if !slices.Contains(known, key) {
			return nil, fmt.Errorf("no peer %q; there are %s", key, strings.Join(known, ", "))
		}
	}
	return keys, nil
}

// rivals starts Hopwire, the base binary if there is one, and those of the named peers that are
// installed and run one of the cases.
func (l *lab) rivals(keys []string, cases []peerCase) (all []rival) {
	kinds := []broker.Kind{broker.Hopwire}
	if os.Getenv("HOPWIRE_BASE") != "" {
		kinds = append(kinds, broker.Base)
	}
	if slices.Contains(keys, broker.ActiveMQ.String()) {
		kinds = append(kinds, broker.ActiveMQ)
	}
	for _, k := range kinds {
		b := l.chain(k)[0]
		p := peer{name: l.title(k), transient: true, persistent: true, jvm: k.Real(),
			terms: openWireTerms}
		all = append(all, rival{p, b.Addr(), b.PID()})
	}
	for _, p := range peers {
		runs := slices.ContainsFunc(cases, func(c peerCase) bool { return p.takes(c.load) })
		if !runs || !slices.Contains(keys, p.key) {
			continue
		}
		program, err := p.find()
		if err != nil {
			fmt.Fprintf(l.out, "Skipped: %s is not installed; run: %s\n\n", p.name, p.install)
			continue
		}
		all = append(all, l.startPeer(p, program))
	}
	return all
}

// compare warms up the rivals that run a case, and measures it on them in alternating rounds.
func (l *lab) compare(c peerCase, rivals []rival) []samples {
	run := func(r rival) figures {
		if r.jvm {
			return watchJIT([]int{r.pid}, func() figures { return l.run(r.load(c.load)) })
		}
		return l.run(r.load(c.load))
	}
	for _, r := range rivals {
		if r.takes(c.load) {
			l.warmUp(r.jvm, func() figures { return run(r) })
		}
	}
	all := make([]samples, len(rivals))
	for round := range l.rounds {
		for i, r := range rivals {
			if r.takes(c.load) {
				all[i] = append(all[i], run(r))
				fmt.Fprintf(l.log, "round %d, row %d, %-18s  %v\n", round+1, c.number, r.name, all[i][round])
			}
		}
	}
	return all
}

// factorLegend explains the cells of printCase.
const factorLegend = "× is the factor by which Hopwire is better: below 1 it is worse. " +
	"JIT marks a JVM that was still compiling."

// printCase prints a line for each quantity. The first samples are Hopwire's.
func (l *lab) printCase(number, title string, all []samples, quantities ...quantity) {
	for _, q := range quantities {
		ours := all[0].median(q)
		cells := []string{number, title, q.name, all[0].show(q)}
		for _, s := range all[1:] {
			text := ""
			if s != nil {
				text = s.show(q) + " ×" + digits(q.ratio(s.median(q), ours))
				if q == cpu && s.cold() {
					text += " (" + jit.name + " " + jit.show(s.median(jit)) + ")"
				}
			}
			cells = append(cells, text)
		}
		l.cells(cells...)
		number, title = "", ""
	}
}

// comparison measures some cases on Hopwire and the named peers, and prints them with the terms of
// each column.
func (l *lab) comparison(keys []string, cases []peerCase) {
	l.heading()
	rivals, columns := l.rivals(keys, cases), []string{"#", "case", "measure"}
	for _, r := range rivals {
		columns = append(columns, r.name)
	}
	l.columns(columns...)
	for _, c := range cases {
		l.printCase(fmt.Sprint(c.number), c.title, l.compare(c, rivals), cpu, rate)
	}
	fmt.Fprint(l.out, "\n", factorLegend, "\n\n")
	stored := slices.ContainsFunc(cases, func(c peerCase) bool { return c.load.Persistent })
	for _, r := range rivals {
		fmt.Fprintf(l.out, "* %s: %s.", r.name, r.terms)
		if stored && r.persistent {
			fmt.Fprint(l.out, " ", l.verifySyncs(r.name, l.aim(r.load(synced))))
		}
		fmt.Fprintln(l.out)
	}
}

func TestMeasurePeers(t *testing.T) {
	l := measuring(t)
	keys, err := choosePeers(*peersFlag)
	must.OK(l.t, err)
	if chosen := chooseReplicated(*rowsFlag); chosen != nil {
		l.replicatedTable(keys, chosen)
		return
	}
	if *rowsFlag == "protocols" {
		l.protocolTable()
		return
	}
	cases, err := choosePeerCases(*rowsFlag)
	must.OK(l.t, err)
	l.comparison(keys, cases)
}

func TestPeersAndTheirCasesAreChosenByName(t *testing.T) {
	if keys, err := choosePeers("nats,activemq"); err != nil || len(keys) != 2 {
		t.Errorf("%v, %v", keys, err)
	}
	if _, err := choosePeers("nats,kafka"); err == nil {
		t.Error("there is a peer kafka")
	}
	cases, err := choosePeerCases("9,network")
	if err != nil || len(cases) != 1 || cases[0].load.Window != 100 {
		t.Errorf("%v, %v", cases, err)
	}
	if _, err := choosePeerCases("network"); err == nil {
		t.Error("the peers have bridges")
	}
}

func TestAPeersCellHasTheFactorByWhichHopwireIsBetter(t *testing.T) {
	var out strings.Builder
	newLab(t, brief, &out, io.Discard).printCase("1", "a", []samples{
		{{cpu: 4, rate: 200}}, {{cpu: 2, rate: 400}}, nil, {{cpu: 20, rate: 50, jit: 30}}},
		cpu, rate)
	const want = `| 1 | a | CPU | 4.00 µs | 2.00 µs ×0.50 |  | 20.0 µs ×5.00 (JIT 30.0 %) |
|  |  | rate | 200 k/s | 400 k/s ×0.50 |  | 50.0 k/s ×4.00 |
`
	if out.String() != want {
		t.Errorf("got\n%swant\n%s", &out, want)
	}
}
