package server

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
	"hopwire/test/kit/need"
)

var standingSeeds = flag.String("standing", "1-100", "the seeds of the runs with a standing fault")

// CheckSyntax is cli.CheckSyntax; see standing_parser_test.go.
var CheckSyntax func(args []string) error

// Each seed puts one fault into a random network with traffic, and judges what hopwire explain says
// before the fault, while it stands and after its repair. -v prints the findings.
func TestAStandingFaultIsOneFindingThatNamesIt(t *testing.T) {
	need.Long(t)
	t.Parallel()
	var usual need.Seeds
	if _, err := fmt.Sscanf(*standingSeeds, "%d-%d", &usual.From, &usual.To); err != nil {
		t.Fatalf("-standing takes a range such as 1-2000: %v", err)
	}
	first, last := usual.Range(t)
	for seed := int(first); seed <= int(last); seed++ {
		fault := standingFaults[seed%len(standingFaults)]
		t.Run(fmt.Sprint(seed, " ", fault.name), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { newStandingRun(t, seed).run(fault) })
		})
	}
}

// standingRun is the run of one seed.
type standingRun struct {
	*managedWorld
	rnd       *rand.Rand
	plan      *plan // the one in effect
	isInFiles bool  // see staged
	phase     int   // numbers the producers
	// beforeJudging, if not nil, runs between the traffic under the fault and the judgement.
	beforeJudging func()
}

func newStandingRun(t *testing.T, seed int) *standingRun {
	world := fmt.Sprintf("world seed=%d jitter=2ms diskJitter=2ms", seed)
	return &standingRun{managedWorld: newManagedWorld(t, world),
		rnd: rand.New(rand.NewPCG(uint64(seed), 0))}
}

func (r *standingRun) run(fault standingFault) {
	if fault.shapes == nil {
		fault.shapes = shapes
	}
	healthy := r.newPlan(r.rnd, pick(r.rnd, fault.shapes))
	r.apply(healthy)
	r.sendFor(healthy, 20*time.Second)
	r.expectNoWarning("before the fault")

	faulty := healthy.clone()
	s := fault.stage(faulty)
	r.t.Logf("%s %v: %q, about %v; flows %v", healthy.shape, healthy.names, s.begin, s.culprits,
		faulty.flows)
	r.isInFiles = s.isInFiles
	r.apply(faulty)
	r.play(s.begin)
	end := func() {}
	if s.act != nil {
		end = s.act(r)
	}
	isHarmed := r.sendAndFindHarm(&s)
	if r.beforeJudging != nil {
		r.beforeJudging()
	}
	r.followFix(r.judge(&s, isHarmed))

	end()
	r.play(s.end)
	r.apply(healthy)
	r.sendFor(healthy, standingTime)
	r.expectNoWarning("after the repair")
}

// apply restarts the brokers whose files differ in a plan, and replaces the consumers that do.
func (r *standingRun) apply(p *plan) {
	var before plan
	if r.plan != nil {
		before = *r.plan
	}
	for i := range before.flows {
		if f := &before.flows[i]; !slices.Contains(p.flows, *f) && !f.isAbsent {
			r.play("close C." + f.name())
			stays := func(x flow) bool { return x.destination == f.destination && x.to == f.to }
			// A subscription that is left behind would be a further fault.
			if strings.Contains(f.options, "durable=ledger") && !slices.ContainsFunc(p.flows, stays) {
				r.play(fmt.Sprintf("unsubscribe %s as C.%s durable=ledger", f.to, f.name()))
			}
		}
	}
	r.play("run 1s")
	for _, name := range p.names {
		if r.isInFiles {
			r.play("stop " + name + "\nrun 1s")
		}
	}
	for _, name := range p.names {
		old, exists := before.brokers[name]
		if b := p.brokers[name]; !exists || r.isInFiles || b.xml(name) != old.xml(name) {
			r.configure(name, b.xml(name), p.oneHop)
		}
	}
	r.play("run 10s")
	for i := range p.flows {
		if f := &p.flows[i]; !slices.Contains(before.flows, *f) && !f.isAbsent {
			r.subscribe(f)
		}
	}
	r.play("run 2s")
	r.plan = p
}

// sendAndFindHarm lets the fault stand. It reports whether a consumer has missed messages of a
// producer that runs, which the simulated applications know without asking any broker.
func (r *standingRun) sendAndFindHarm(s *staged) (isHarmed bool) {
	received := func(f *flow) (different int) {
		_, counts, _ := strings.Cut(r.play("count C."+f.name()), ", ")
		_, _ = fmt.Sscanf(counts, "%d", &different)
		return different
	}
	var before []int
	for i := range r.plan.flows {
		before = append(before, received(&r.plan.flows[i]))
	}
	sent := r.sendFor(r.plan, standingTime)
	for i := range r.plan.flows {
		f := &r.plan.flows[i]
		misses := slices.Contains(r.running(), f.from) && received(f)-before[i] < sent*3/4
		if f == s.victim && !misses {
			r.t.Errorf("the fault has not kept the messages of %s from their consumer", f.destination)
		}
		isHarmed = isHarmed || misses
	}
	return isHarmed
}

// views returns what hopwire explain prints if it asks each running broker alone, by the name of
// that broker, and if it asks them all.
func (r *standingRun) views() (alone map[string]*operate.ByCause, together *operate.ByCause) {
	alone = map[string]*operate.ByCause{}
	var answers []*operate.NetworkAttention
	for _, name := range r.running() {
		answers = append(answers, r.ask(name))
		alone[name] = answers[len(answers)-1].ByCause
	}
	return alone, operate.MergeByCause(operate.MergeAttention(answers), true)
}

func describeFindings(merged *operate.ByCause) string {
	var text strings.Builder
	for i := range merged.Findings {
		f := &merged.Findings[i]
		fmt.Fprintf(&text, "\n  %s %s %s on %v (%s): %s\n      fix: %s", f.Severity, f.Part, f.Subject,
			f.Brokers, f.Reason, f.Text, f.Fix)
	}
	return text.String()
}

func (r *standingRun) expectNoWarning(when string) {
	if a := r.ask(pick(r.rnd, r.running())).ByCause; a.Critical+a.Warnings > 0 {
		r.t.Errorf("%s there is a warning:%s", when, describeFindings(a))
	}
}

// judge returns the findings of all brokers together.
func (r *standingRun) judge(s *staged, isHarmed bool) *operate.ByCause {
	alone, together := r.views()
	r.t.Logf("all brokers together:%s", describeFindings(together))
	needsFinding := isHarmed || s.isUnseen
	for _, complaint := range s.complaints(together, needsFinding) {
		r.t.Errorf("asking all brokers: %s", complaint)
	}
	for name, merged := range alone {
		// A broker that is cut off, or from which a peer withholds names, may see no fault. The
		// broker of a producer whose messages do not arrive must see it.
		isWitness := s.victim != nil && s.victim.from == name && !s.mayBeHidden
		for _, complaint := range s.complaints(merged, isWitness) {
			r.t.Errorf("asking %s: %s:%s", name, complaint, describeFindings(merged))
		}
	}
	if f := s.victim; f != nil && f.isTopic() && !f.isAbsent {
		cause := r.locate(f.from, f.destination)
		if cause == nil || !strings.Contains(s.reasons, cause.Reason) {
			r.t.Errorf("hopwire explain %s has the cause %+v", f.destination, cause)
		}
	}
	return together
}

// complaints lists the rules that the merged findings break.
func (s *staged) complaints(merged *operate.ByCause, needsFinding bool) (all []string) {
	serious := merged.Critical + merged.Warnings
	isHarmless := s.isOnlyNotice || len(s.culprits) == 0
	if serious > 1 || (serious > 0 && isHarmless) {
		all = append(all, fmt.Sprint(serious, " findings are above a notice"))
	}
	isFound := false
	for i := range merged.Findings {
		f := &merged.Findings[i]
		isSerious := f.Severity != manage.Notice
		isRight := s.isNamedBy(f)
		isFound = isFound || (isRight && (isSerious || s.mayBeIntended || s.isOnlyNotice))
		if isSerious && !isRight && !isWithheld(f) {
			all = append(all, fmt.Sprintf("%q does not name %v %s", f.Text, s.culprits, s.reasons))
		}
		if isSerious && isRight && !strings.Contains(f.Fix, s.advises) {
			all = append(all, fmt.Sprintf("the fix %q does not mention %q", f.Fix, s.advises))
		}
		if isSerious && isRight && messagesIn(f.Text) < s.counts {
			all = append(all, fmt.Sprintf("%q counts less than %d messages", f.Text, s.counts))
		}
		if s.neverAdvises != "" && strings.Contains(f.Fix, s.neverAdvises) {
			all = append(all, fmt.Sprintf("the fix %q cannot help", f.Fix))
		}
		for _, command := range commandsIn(f.Fix) {
			if err := CheckSyntax(command); err != nil {
				all = append(all, fmt.Sprintf("the command %q does not run: %v", command, err))
			}
			if needsBroker(command) && len(f.Commands) == 0 {
				all = append(all, fmt.Sprintf("the command %q is not among the Commands", command))
			}
		}
	}
	if needsFinding && !isFound {
		all = append(all, "no finding names the fault")
	}
	return all
}

var countPattern = regexp.MustCompile(`(\d+) (?:more )?message`)

// messagesIn adds up the numbers of messages in a text.
func messagesIn(text string) (sum int64) {
	for _, match := range countPattern.FindAllStringSubmatch(text, -1) {
		n, _ := strconv.ParseInt(match[1], 10, 64)
		sum += n
	}
	return sum
}

// needsBroker reports whether a command acts on one broker, and does not say which.
func needsBroker(command []string) bool {
	verbs := []string{"retry", "purge", "resume", "pause", "move", "delete", "dead-letters",
		"remove-durable", "adopt-durable", "connector"}
	return slices.Contains(verbs, command[0]) && !slices.Contains(command, "--broker") &&
		!slices.Contains(command, "--all-brokers")
}

// isWithheld reports whether a peer has kept the details of a finding from the asking broker.
func isWithheld(f *operate.MergedFinding) bool {
	return f.Fix == "hopwire explain on that broker has the details"
}

func (s *staged) isNamedBy(f *operate.MergedFinding) bool {
	said := fmt.Sprint(f.Brokers, " ", f.Subject)
	// A finding about a destination must be about the right one, or name the bridge that holds it up.
	if f.Part != operate.DestinationPart || f.WaitsFor.For == operate.ForBridge {
		said += " " + f.Text
	}
	isNamed := slices.ContainsFunc(s.culprits,
		func(culprit string) bool { return strings.Contains(said, culprit) })
	return isNamed && (s.reasons == "" || slices.Contains(strings.Fields(s.reasons), f.Reason))
}

// A command in a fix goes on for as long as its words are actions, flags, placeholders or names.
var commandPattern = regexp.MustCompile(`hopwire( [a-z-]+(?: (?:start|stop|add|remove|recover|` +
	`transfer|queues|connections|jobs|ledger|` + strings.Join(cities, "|") +
	`|'[^']*'|[^ ,;)]*[-./:][^ ,;)]+|[A-Z]+\b))*)`)

// commandsIn returns the arguments of the commands in a fix, as a reader would find them.
func commandsIn(fix string) (all [][]string) {
	for _, match := range commandPattern.FindAllStringSubmatch(fix, -1) {
		all = append(all, strings.Fields(strings.ReplaceAll(match[1], "'", "")))
	}
	return all
}
