package sim_test

import (
	"runtime/debug"
	"strings"
	"testing"
	"time"

	"hopwire/internal/sim"
	"hopwire/internal/sim/check"
	"hopwire/internal/sim/generate"
	"hopwire/internal/sim/script"
	"hopwire/internal/sim/shipped"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
)

func TestMain(m *testing.M) {
	debug.SetGCPercent(generate.GCPercent)
	m.Run()
}

// seeds returns the seeds to play. HOPWIRE_SEEDS selects others.
func seeds(t *testing.T) (first, count uint64) {
	usual := need.Seeds{From: 1, To: 1000}
	switch {
	case need.Soaks():
		usual = need.Seeds{From: 1001, To: 2000} // the seeds after those of CI
	case sim.Few():
		usual.To = 100
	}
	first, last := usual.Range(t)
	return first, last - first + 1
}

func TestGuaranteesHoldForEverySeed(t *testing.T) {
	var s generate.Search
	s.First, s.Seeds = seeds(t)
	search(t, s)
}

// share returns a part of the seeds to play, for runs that cost more. Adjacent ranges of seeds get
// adjacent parts.
func share(t *testing.T, oneIn uint64) (first, count uint64) {
	first, count = seeds(t)
	return (first-1)/oneIn + 1, max(1, count/oneIn)
}

func TestGuaranteesHoldWithReplicatedStores(t *testing.T) {
	s := generate.Search{Replicated: true}
	s.First, s.Seeds = share(t, 50)
	search(t, s)
}

func TestGuaranteesHoldWhereHubsSummarizeRoutes(t *testing.T) {
	s := generate.Search{Hubs: true}
	s.First, s.Seeds = share(t, 20)
	search(t, s)
}

func TestGuaranteesHoldThroughLongOutages(t *testing.T) {
	s := generate.Search{Outages: true}
	s.First, s.Seeds = share(t, 20)
	search(t, s)
}

func TestGuaranteesHoldWithinTheTTLsOfALoop(t *testing.T) {
	s := generate.Search{Loops: true}
	s.First, s.Seeds = share(t, 10)
	search(t, s)
}

func TestMessagesFollowTheirConsumersInHandwrittenNetworks(t *testing.T) {
	s := generate.Search{Handwritten: true}
	s.First, s.Seeds = share(t, 10)
	search(t, s)
}

func TestTransactionsHaveAllOfTheirEffectsOrNone(t *testing.T) {
	s := generate.Search{Relays: true}
	s.First, s.Seeds = share(t, 10)
	search(t, s)
}

func TestTransactionsStayWholeWhenAStoreFailsOver(t *testing.T) {
	s := generate.Search{Relays: true, Replicated: true}
	s.First, s.Seeds = share(t, 100)
	search(t, s)
}

func TestBrokersKeepExactlyWhatTheirClientsHaveConsumed(t *testing.T) {
	for _, x := range []struct {
		generate.Search
		share uint64
	}{{generate.Search{}, 10}, {generate.Search{Relays: true}, 20},
		{generate.Search{Relays: true, Replicated: true}, 100}} {
		x.Keeps = true
		x.First, x.Seeds = share(t, x.share)
		search(t, x.Search)
	}
}

func TestHealthyBrokersMakeProgressWhileAFaultLasts(t *testing.T) {
	s := generate.Search{Lasting: true}
	s.First, s.Seeds = share(t, 20)
	search(t, s)
}

func TestGuaranteesHoldWhileAMeshIsMaintained(t *testing.T) {
	mesh := &generate.Mesh{Events: generate.Events}
	for _, name := range shipped.Names {
		mesh.Files = append(mesh.Files, must.Get(shipped.Read(name))(t))
	}
	s := generate.Search{Mesh: mesh}
	s.First, s.Seeds = share(t, 10)
	search(t, s)
}

func TestGuaranteesHoldInLargeMeshes(t *testing.T) {
	s := generate.Search{Large: new(must.Get(shipped.Read("mesh"))(t))}
	s.First, s.Seeds = share(t, 50)
	search(t, s)
}

func TestOneLostLinkOfAMeshExcusesNoSubscription(t *testing.T) {
	s := generate.Search{Detours: true}
	s.First, s.Seeds = share(t, 25)
	search(t, s)
}

func TestASlowLinkExcusesNothing(t *testing.T) {
	s := generate.Search{Busy: true}
	s.First, s.Seeds = share(t, 10)
	search(t, s)
}

func search(t *testing.T, s generate.Search) {
	r := s.Run(t.Context())
	t.Logf("%d seeds, %d messages, %d spilled, %v simulated", r.Played, r.Messages, r.Spilled, r.Time)
	for _, line := range r.Allowed.Lines() {
		t.Log(line)
	}
	for _, f := range r.Findings {
		t.Errorf("%s in %d stories, of the seeds %v; seed %d, shrunk:\n%s----\n%s", f.Kind,
			len(f.Seeds), f.Seeds[:min(20, len(f.Seeds))], f.Seed, f.Script, f.Printed)
	}
	if r.Mistake != nil {
		t.Error(r.Mistake)
	}
	if r.Played >= 1000 && r.Spilled == 0 && !s.Busy && !s.Detours && s.Large == nil {
		t.Error("nothing was ever spilled")
	}
}

func TestAStoryIsTheSameWhenItIsPrintedAndPlayedAgain(t *testing.T) {
	trace := func(s generate.Script) (lines []string) {
		generate.Play(s, script.Options{Trace: func(l string) { lines = append(lines, l) }})
		return append(lines, "the end")
	}
	for seed := uint64(1); seed <= 20; seed++ {
		a, b := trace(generate.Draw(seed).Script()),
			trace(generate.Script{generate.Draw(seed).Script().String()})
		for i := range a {
			if a[i] != b[i] {
				t.Fatalf("seed %d differs at line %d:\n%s\n%s", seed, i, a[i], b[i])
			}
		}
	}
}

const (
	breaking = generate.Cuts | generate.Mutes | generate.Hop
	crashing = generate.Crashes | generate.SlowDisks
)

const keptLate = "a consumed message is kept after its acknowledgement"

// shown lists, for each planted fault, the violation that reveals it and the features that a story
// needs for that.
var shown = map[string]struct {
	as check.Kind
	by generate.Feature
}{
	"timers get lost": {check.Stuck, generate.Throttled},
	"a bridge's wake gets lost": {check.Stuck,
		generate.Selectors | generate.Hop},
	"messages in doubt are never listed":              {check.Stuck, breaking},
	"all messages in doubt count as taken":            {check.Lost, breaking},
	"a peer is answered before the message is stored": {check.Lost, crashing | generate.Duplex},
	"the disk lies about its sync":                    {check.Lost, crashing},
	"messages in doubt are offered to others":         {check.Twice, breaking},
	"every query is answered with unknown":            {check.Twice, breaking | generate.Duplex},
	"dedup records are forgotten at a restart":        {check.Twice, breaking | crashing},
	"a cancelled put drops its dedup record":          {check.Twice, breaking | crashing},
	"producer sequences are forgotten at a restart":   {check.Twice, crashing | generate.Resend},
	"acknowledgements by message id come late":        {check.Lost, generate.Replay | generate.Hop},
	"every third arrival is late":                     {check.Disorder, generate.Duplex},
	"a bridge does not look at the path":              {check.Circling, generate.Hop},
	"the delivered mark is lost in a crash":           {check.Unmarked, crashing},
	"a crash marks all stored messages":               {check.Overcounted, crashing},
	"a peer hides that it was killed":                 {check.Unmarked, crashing | generate.Duplex},
	"deletions are stored after the rest of a batch":  {check.Torn, crashing},
	"arrivals wait while a message is in doubt": {check.Stalled,
		generate.Routed | generate.Duplex},
	keptLate:                                 {check.Lost, crashing},
	"sequences are used again after a crash": {check.Misbehave, crashing},
}

// hideSeeds is the number of seeds within which a planted fault must show. It leaves a wide margin.
const hideSeeds = 5000

// find plays small stories until one shows a planted fault.
func find(t *testing.T, name string) (generate.Script, check.Violation) {
	for seed := uint64(1); seed <= hideSeeds; seed++ {
		p := generate.Draw(seed)
		p.Features, p.Brokers, p.Queues, p.Length = shown[name].by, 2, 1, 5*time.Second
		p.Relays = shown[name].as == check.Torn
		p.Keeps = name == keptLate
		if p.Lasting = shown[name].as == check.Stalled; p.Lasting {
			p.Brokers = 3
		}
		for _, v := range generate.Play(p.Script(), script.Options{Fault: sim.Planted[name]}).Violations {
			if v.Kind == shown[name].as {
				t.Logf("seed %d: %.100s", seed, v)
				return p.Script(), v
			}
		}
	}
	t.Fatalf("%d seeds do not show it as %s", hideSeeds, shown[name].as)
	return nil, check.Violation{}
}

func TestCheckersFindPlantedFaults(t *testing.T) {
	for name := range sim.Planted {
		if sim.Few() && shown[name].by != breaking { // these show soonest
			continue
		}
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			story, _ := find(t, name)
			if found := generate.Play(story, script.Options{}).Violations; len(found) > 0 {
				t.Errorf("without the fault: %s", found[0])
			}
		})
	}
}

func TestAFailureShrinksToAShortScriptThatShowsIt(t *testing.T) {
	const fault = "all messages in doubt count as taken"
	long, v := find(t, fault)
	faulty := script.Options{Fault: sim.Planted[fault]}
	short := generate.Shrink(t.Context(), long, v, faulty)
	t.Logf("of %d commands:\n%s", len(long), short)
	if len(short) > 20 {
		t.Errorf("%d commands are left", len(short))
	}
	for want, o := range map[string]script.Options{"lost at": faulty, "the guarantees hold": {}} {
		if got, err := script.New(o).Play(short.String()); err != nil || !strings.HasPrefix(got, want) {
			t.Errorf("it prints %q, %v; want %q", got, err, want)
		}
	}
}

func TestRandomRunsCrashBrokersTogetherAndAsTheyStart(t *testing.T) {
	const runs, atLeast = 100, 5
	together, atStart := map[uint64]bool{}, map[uint64]bool{}
	for seed := uint64(1); seed <= runs; seed++ {
		down, starting := map[string]bool{}, map[string]bool{}
		for _, command := range (generate.Search{Relays: true}).Script(seed) {
			switch words := strings.Fields(command); words[0] {
			case "run":
				clear(starting)
			case "start":
				starting[words[1]] = down[words[1]]
				delete(down, words[1])
			case "restart":
				delete(down, words[1])
				if starting[words[1]] {
					atStart[seed] = true
				}
			case "crash":
				down[words[1]] = true
				if len(down) > 1 {
					together[seed] = true
				}
			}
		}
	}
	t.Logf("of %d runs, %d have two brokers down, and %d a crash at a start", runs, len(together),
		len(atStart))
	if min(len(together), len(atStart)) < atLeast {
		t.Errorf("want at least %d of each", atLeast)
	}
}
