package compare

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"testing"

	"hopwire/internal/sim/generate"
	"hopwire/internal/sim/script"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
)

var (
	featuresFlag = flag.String("features", "", "the features of the programs, with commas, or all")
	programFlag  = flag.String("program", "", "a file with a program to play in place of the seeds")
	traceFlag    = flag.Bool("trace", false, "with -program, print the network's events")
)

func TestMain(m *testing.M) {
	debug.SetGCPercent(generate.GCPercent)
	m.Run()
}

func features(t *testing.T) []Feature {
	if *featuresFlag == "" || *featuresFlag == "all" {
		return Features
	}
	var chosen []Feature
	for name := range strings.SplitSeq(*featuresFlag, ",") {
		if !slices.Contains(Features, Feature(name)) {
			t.Fatalf("%q is none of the features %v", name, Features)
		}
		chosen = append(chosen, Feature(name))
	}
	return chosen
}

// seeds returns the seeds to play. HOPWIRE_SEEDS selects others.
func seeds(t *testing.T) (first, count uint64) {
	usual := need.Seeds{From: 1, To: 500}
	switch {
	case need.Soaks():
		usual = need.Seeds{From: 501, To: 2500} // the seeds after those of CI
	case testing.Short() || need.Quick():
		usual.To = 100
	}
	first, last := usual.Range(t)
	return first, last - first + 1
}

func TestANetworkDoesWhatOneBrokerDoes(t *testing.T) {
	if *programFlag != "" {
		playFile(t, *programFlag)
		return
	}
	s := Search{Features: features(t)}
	s.First, s.Seeds = seeds(t)
	r := s.Run(t.Context())
	t.Logf("%d programs, %d steps, %d messages delivered", r.Played, r.Steps, r.Delivered)
	for _, f := range r.Findings {
		t.Errorf("%s in %d programs, of the seeds %v; the first, shrunk:\n%s", f.Kind, len(f.Seeds),
			f.Seeds[:min(8, len(f.Seeds))], f.Transcript)
	}
}

func playFile(t *testing.T, path string) {
	var o script.Options
	if *traceFlag {
		o.Trace = func(line string) { fmt.Println(line) }
	}
	out := Play(Parse(string(must.Get(os.ReadFile(path))(t))), o)
	t.Log("\n" + out.Transcript)
	if out.Difference != nil {
		t.Fail()
	}
}

func TestVirtualTopicsNeedNoRoamingClients(t *testing.T) {
	s := Search{NoRoaming: true, Features: []Feature{Virtual, Transactions, TTLs, Lists, Hubs, Resets,
		Restarts, Distances}}
	s.First, s.Seeds = seeds(t)
	for _, f := range s.Run(t.Context()).Findings {
		t.Errorf("%s in the seeds %v; the first, shrunk:\n%s", f.Kind, f.Seeds, f.Transcript)
	}
}

// orderOfSends is the difference in message groups that only roamingClients removes.
const orderOfSends = "order across connections in a queue"

func TestAGroupHasOneConsumerWithoutRoamingClients(t *testing.T) {
	s := Search{NoRoaming: true, Features: []Feature{Groups, Closing, Transactions, Hubs, Distances}}
	s.First, s.Seeds = seeds(t)
	for _, f := range s.Run(t.Context()).Findings {
		if f.Kind != orderOfSends {
			t.Errorf("%s in the seeds %v; the first, shrunk:\n%s", f.Kind, f.Seeds, f.Transcript)
		}
	}
}

// These clients never fail over, so each change of the broker makes a copy. A copy is mixed with
// new messages, and may repeat a message once on each broker. The flag is not judged: a message
// that is still on its way to the subscriber's new broker is repeated there without it.
func TestADurableSubscriberMissesNothingWithoutRoamingClients(t *testing.T) {
	s := Search{NoRoaming: true, AllowsCopies: true,
		Features: []Feature{Durables, Transactions, Hubs, Distances}}
	s.First, s.Seeds = seeds(t)
	for _, f := range s.Run(t.Context()).Findings {
		t.Errorf("%s in the seeds %v; the first, shrunk:\n%s", f.Kind, f.Seeds, f.Transcript)
	}
}

func TestTheComparisonFindsWhatDiffersWithoutRoamingClients(t *testing.T) {
	for kind, features := range map[string][]Feature{
		"answer to connect":                {ClientIDs},
		"answer to jobs":                   {Scheduled},
		"answer to unsubscribe":            {Durables, Unsubscribe},
		"missing in a subscription":        {Topics},
		"repeat in a durable subscription": {Durables},
		orderOfSends:                       {Groups},
	} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			const seeds, shortProgram = 200, 14
			for seed := range uint64(seeds) {
				p := Search{Features: features, NoRoaming: true}.Program(seed)
				if d := Play(p, script.Options{}).Difference; d == nil || d.Kind != kind {
					continue
				}
				short := Shrink(t.Context(), p)
				if len(short.Played) > shortProgram {
					t.Errorf("seed %d shrinks only to\n%s", seed, short.Transcript)
				}
				if again := Play(Parse(short.Transcript), script.Options{}); again.Transcript !=
					short.Transcript {
					t.Errorf("the transcript\n%splays as\n%s", short.Transcript, again.Transcript)
				}
				return
			}
			t.Errorf("%d seeds do not show it", seeds)
		})
	}
}

// The rules for groups are not derived from the single broker's deliveries, so they could ask for
// more than it does.
func TestOneBrokerKeepsTheRulesForGroups(t *testing.T) {
	first, count := seeds(t)
	for seed := first; seed < first+count/2; seed++ {
		p := Generate(seed, []Feature{Groups, Exclusive, Shares, Virtual, Pools, Clocks, Closing,
			Polling, Transactions, Failover, Silence})
		p[0] = "network single roaming=false jitter=2ms"
		if Play(p, script.Options{}).Difference != nil {
			t.Fatalf("seed %d differs:\n%s", seed, Shrink(t.Context(), p).Transcript)
		}
	}
}

func TestTheManualShowsTheKnownDifferences(t *testing.T) {
	const page = "../../../docs/networks/simulation.md"
	table := "| name | difference |\n|---|---|\n"
	for _, d := range KnownDifferences {
		table += fmt.Sprintf("| %s | %s |\n", d.Name, d.Text)
	}
	if !strings.Contains(string(must.Get(os.ReadFile(page))(t)), table) {
		t.Errorf("%s lacks this table:\n%s", page, table)
	}
}

// TestKeptProgramsAgree plays the programs that have once differed.
func TestKeptProgramsAgree(t *testing.T) {
	files, _ := filepath.Glob("testdata/*.txt")
	if len(files) == 0 {
		t.Fatal("there are no programs")
	}
	for _, file := range files {
		p := Parse(string(must.Get(os.ReadFile(file))(t)))
		if out := Play(p, script.Options{}); out.Difference != nil || len(out.Played) < len(p) {
			t.Errorf("%s differs, or has a step that is skipped:\n%s", file, out.Transcript)
		}
	}
}
