package failover

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"hopwire/client"
	"hopwire/internal/cli/verify"
	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

const (
	// healthyLimit and sickLimit are how long a client may stand still, by the host that it began on.
	healthyLimit = 15 * time.Second
	sickLimit    = 30 * time.Second
	// explainLimit is how long one run of hopwire explain may take.
	explainLimit = 5 * time.Second
	// faultTime is how long a fault lasts in a soak run. It outlasts the limits, to show a relapse.
	// In other runs, a fault ends as soon as all clients work and hopwire explain names it.
	faultTime = 40 * time.Second
)

// The roles of the sick host.
const (
	sickMaster = "master"
	sickSlave  = "slave"
	sickBroker = "mesh"
)

type sickRow struct {
	role string
	sickness
	inCI bool
}

// A slave reads no messages, so its reads cannot fail. A master that is cut from one slave has the
// same effect as a dead slave.
var sickRows = []sickRow{
	{role: sickMaster, sickness: killed},
	{role: sickMaster, sickness: frozen, inCI: true},
	{role: sickMaster, sickness: failingReads},
	{role: sickMaster, sickness: hangingSyncs},
	{role: sickMaster, sickness: largePackets, inCI: true},
	{role: sickMaster, sickness: packetLoss},
	{role: sickMaster, sickness: fullDisk},
	{role: sickMaster, sickness: crashing},
	{role: sickMaster, sickness: pausing},
	{role: sickSlave, sickness: killed},
	{role: sickSlave, sickness: frozen},
	{role: sickSlave, sickness: hangingSyncs},
	{role: sickSlave, sickness: largePackets},
	{role: sickSlave, sickness: packetLoss},
	{role: sickSlave, sickness: fullDisk},
	{role: sickSlave, sickness: cutLink},
	{role: sickSlave, sickness: crashing},
	{role: sickBroker, sickness: killed},
	{role: sickBroker, sickness: frozen},
	{role: sickBroker, sickness: failingReads},
	{role: sickBroker, sickness: hangingSyncs, inCI: true},
	{role: sickBroker, sickness: largePackets},
	{role: sickBroker, sickness: fullDisk},
	{role: sickBroker, sickness: cutLink},
	{role: sickBroker, sickness: crashing},
	{role: sickBroker, sickness: pausing},
}

func TestASickMachineCostsNoMoreThanADeadOne(t *testing.T) {
	need.Idle(t)
	if !isolated(t) {
		return
	}
	for _, row := range sickRows {
		t.Run(row.role+"-"+row.name, func(t *testing.T) {
			if !row.inCI {
				need.Soak(t)
			}
			t.Parallel()
			newSickRun(t, row).play()
		})
	}
}

// sickRun is one row on a cluster of its own.
type sickRun struct {
	*cluster
	row     sickRow
	victim  *host
	probes  []*probe
	backlog *probe // nil unless the row needs one

	onset          time.Time        // when the test began to apply the fault
	began          time.Time        // when the fault was in effect at the latest
	finding        *operate.Finding // the first that has named the fault
	namedAfter     time.Duration
	latest         []operate.Finding
	slowestExplain time.Duration
}

func newSickRun(t *testing.T, row sickRow) *sickRun {
	r := &sickRun{cluster: newCluster(t, row.role == sickBroker), row: row}
	r.victim = r.awaitHealth()
	others := r.others(r.victim)
	r.partner = others[1]
	// A slave that has restarted and then takes over has no message in memory.
	if row.role == sickSlave || (row.role == sickMaster && row.needsBacklog) {
		r.victim = others[0]
	}
	if row.needsBacklog {
		r.backlog = r.storeBacklog(r.victim)
	}
	return r
}

func (r *sickRun) play() {
	finishVerify := r.startVerify()
	r.probes = r.startProbes(r.victim)
	r.awaitProbes("work before the fault", time.Now())
	r.checkRole()
	r.lookAtFindings()
	if r.finding != nil {
		r.t.Fatalf("before the fault, hopwire explain says %+v", r.finding)
	}

	heal := r.suffer()
	r.judge()
	heal()
	if !r.victim.process.Running() {
		r.victim.start()
	}
	r.awaitHealth()
	r.awaitProbes("work after the fault", time.Now())

	if r.backlog != nil && r.isMesh {
		r.probes = append(r.probes, r.backlog)
	}
	for _, p := range r.probes {
		p.stop()
	}
	r.awaitProbes("all messages", time.Now())
	if report := finishVerify(); report.Verdict != verify.Passed || report.Total.Lost > 0 {
		r.t.Errorf("hopwire verify: %s %s", report.Verdict, report.WhyIncomplete)
		report.Print(r.t.Output(), false)
	}
}

// checkRole fails if the master has changed before the fault, as it may on a busy machine.
func (r *sickRun) checkRole() {
	if r.isMesh {
		return
	}
	master := r.awaitHealth()
	if (master == r.victim) != (r.row.role == sickMaster) || (r.row.isOfLink && master == r.partner) {
		r.t.Fatalf("%s has become the master without a fault", master.name)
	}
}

func (r *sickRun) awaitProbes(what string, since time.Time) {
	r.t.Helper()
	for _, p := range r.probes {
		wait.For(r.t, wait.Timeout, what+" of "+p.name, func() (string, bool) {
			if err := p.failure(); err != nil {
				r.t.Fatalf("%s: %v", p.name, err)
			}
			return fmt.Sprint(p.count(isUnderWay), " messages are under way"), p.worksSince(since)
		})
	}
}

// suffer applies the fault, and watches the cluster until the fault is to end.
func (r *sickRun) suffer() (heal func()) {
	var reader *client.Session
	if r.backlog != nil {
		reader = r.connect(r.orderFrom(r.victim, r.victim))
	}
	r.onset = time.Now()
	heal = r.row.begin(r.cluster, r.victim)
	r.began = time.Now()
	if r.backlog != nil {
		r.consume(r.backlog, reader)
		if !r.isMesh { // a mesh has no other copy, so its backlog waits for the disk
			r.probes = append(r.probes, r.backlog)
		}
	}
	// A fault that repeats needs three occasions before it is a finding.
	duration := max(faultTime, 3*r.row.every)
	isStuck := func(p *probe) bool { return !p.worksSince(r.began) }
	ticks := time.Tick(2 * time.Second)
	for occasions := 1; time.Since(r.began) < duration; <-ticks {
		due := time.Duration(occasions) * r.row.every
		if r.row.every > 0 && time.Since(r.began) >= due && due < duration {
			heal = r.row.begin(r.cluster, r.victim)
			occasions++
		}
		r.lookAtFindings()
		if !need.Soaks() && r.finding != nil && !slices.ContainsFunc(r.probes, isStuck) {
			break
		}
	}
	return heal
}

func (r *sickRun) lookAtFindings() {
	var took time.Duration
	r.latest, took = r.explain()
	r.slowestExplain = max(r.slowestExplain, took)
	if i := slices.IndexFunc(r.latest, r.namesFault); i >= 0 && r.finding == nil {
		r.finding = &r.latest[i]
		r.namedAfter = time.Since(r.began)
	}
}

// namesFault accepts no finding about a destination or a client, because those blame no machine.
func (r *sickRun) namesFault(f operate.Finding) bool {
	text := f.Broker + " " + f.Subject + " " + f.Text
	blamesMachine := slices.Contains([]string{"broker", "store", "bridge"}, f.Part)
	return f.Severity != manage.Notice && blamesMachine &&
		strings.Contains(text, r.victim.name) && regexp.MustCompile(r.row.says).MatchString(text) &&
		(!r.row.isOfLink || strings.Contains(text, r.partner.name))
}

// judge checks the limits while the fault still lasts, and prints the row's figures.
func (r *sickRun) judge() {
	var waits []string
	for _, p := range r.probes {
		limit, whose := healthyLimit, "healthy"
		if p.isSick {
			limit, whose = sickLimit, "sick"
		}
		waited := p.longestWait(r.onset).Round(100 * time.Millisecond)
		waits = append(waits, fmt.Sprintf("%s (%s) %v", p.name, whose, waited))
		if waited > limit {
			r.t.Errorf("%s has stood still for %v, want at most %v", p.name, waited, limit)
		}
		// Some messages may flow while others go on being sent to the sick host.
		isStranded := func(m probeMessage) bool {
			return m.isConfirmed && isUnderWay(m) && m.sent.Sub(r.began) > limit &&
				time.Since(m.sent) > healthyLimit
		}
		if n := p.count(isStranded); n > 0 {
			r.t.Errorf("%s: %d messages still wait that were sent over %v after the fault", p.name, n, limit)
		}
	}
	r.t.Logf("%s is sick. Longest waits: %s", r.victim.name, strings.Join(waits, ", "))
	r.t.Logf("the slowest hopwire explain took %v", r.slowestExplain.Round(100*time.Millisecond))
	if r.slowestExplain > explainLimit {
		r.t.Errorf("hopwire explain has taken %v, want at most %v", r.slowestExplain, explainLimit)
	}
	if r.finding == nil {
		r.t.Errorf("hopwire explain has never named %s", r.victim.name)
	} else {
		r.t.Logf("named after %v: %s", r.namedAfter.Round(time.Second), r.finding.Text)
	}
	for _, f := range r.latest {
		r.t.Logf("at the end: %s, %s %s on %s: %s (%s)", f.Severity, f.Part, f.Subject, f.Broker, f.Text,
			f.Reason)
	}
}
