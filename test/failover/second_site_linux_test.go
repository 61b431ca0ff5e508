package failover

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"hopwire/internal/cli/verify"
	"hopwire/internal/manage"
	"hopwire/test/kit/child"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

// The steps are those of docs/storage/second-site.md. With -v, the test prints the pauses.
func TestASecondSiteTakesOverByPlanAndAfterADisaster(t *testing.T) {
	need.Idle(t)
	if !isolated(t) {
		return
	}
	w := newWAN(t, true)
	w.switchUnderVerify()
	w.loseFirstSite()
	w.bringFirstSiteBack()
}

func (w *wan) switchTo(site []*host) {
	w.t.Helper()
	w.expect(w.hopwire(w.own, "admin", "members", "switch", site[0].address()),
		0, "the voters are "+site[0].address())
}

func (w *wan) switchUnderVerify() {
	var out wait.Output
	cmd := w.hopwire(w.own, "applications", "verify", "--json", "--duration", "5m")
	cmd.Stdout = &out
	running := child.Start(w.t, cmd)
	w.t.Cleanup(running.Kill)
	awaitTraffic := func() {
		master := w.first[0].awaitWhole()
		master.poll("traffic", func() (string, bool) {
			text, _ := master.local("status", "--json").Output() // it fails while the master starts
			var all []manage.Status
			return string(text), json.Unmarshal(text, &all) == nil && all[0].Totals.Enqueued > 400
		})
	}
	awaitTraffic()
	for _, site := range [][]*host{w.second, w.first} {
		w.switchTo(site)
		awaitTraffic()
		w.switchTo(site) // a repeated command changes nothing
	}
	must.OK(w.t, running.Signal(syscall.SIGINT))
	running.Wait(w.t)
	var report verify.Report
	must.OK(w.t, json.Unmarshal([]byte(out.String()), &report))
	w.t.Logf("two switches: %+v", report.Applications)
	if report.Verdict != verify.Passed || report.Total.LongestWaitMs >= 5000 {
		w.t.Errorf("verdict = %s with %+v, want a pass without a wait of 5 s", report.Verdict,
			report.Total)
	}
}

func (w *wan) loseFirstSite() {
	near, far := w.first[0], w.second[1]
	w.expect(near.client("send", "orders", "copied"), 0)
	w.expect(far.local("members", "recover", "--accept-loss"), 1, "nothing to recover")
	w.cut()
	w.expect(near.client("send", "orders", "stranded"), 0)
	stranded := time.Now()
	isBehind := func(g *manage.Group) bool {
		ms := g.Members[4].BehindMs
		return ms != nil && *ms > 3000 && *ms < 60_000
	}
	near.awaitView("the far site behind", isBehind)
	far.process.Stop(w.t)
	far.start()
	far.awaitView("its own age, after a restart", isBehind)
	for _, h := range w.first {
		h.process.Kill()
	}

	lost := time.Now()
	w.t.Log(w.expect(far.local("members", "recover"), 1, "s ago", "nothing was changed"))
	out := w.expect(w.hopwire(w.own, "admin", "members", "recover", "--accept-loss"), 0, "recovered")
	_, until, _ := strings.Cut(out, "confirmed until ")
	complete, err := time.ParseInLocation(time.DateTime, until[:len(time.DateTime)], time.Local)
	if err != nil || complete.After(stranded) {
		w.t.Errorf("the copy is complete until %v (%v), but lacks a send of %v", complete, err, stranded)
	}
	w.expect(w.hopwire(w.own, "applications", "send", "orders", "recovered"), 0)
	took := time.Since(lost)
	w.t.Logf("a client with all six addresses has sent %v after the disaster", took)
	if took > 30*time.Second {
		w.t.Errorf("the far site served after %v, want 30 s at most", took)
	}
	far.awaitView("three voters", func(g *manage.Group) bool { return g.SpareVoters == 1 })
	aside := must.Get(filepath.Glob(w.dir + "/*/data/store/set-aside"))(w.t)
	if len(aside) != 2 {
		w.t.Fatalf("old stores = %q, want those of two learners", aside)
	}
	data := w.t.TempDir()
	must.OK(w.t, os.Rename(aside[0], filepath.Join(data, "store")))
	w.expect(w.hopwire(w.own, "", "recover", "-D", "activemq.data="+data,
		filepath.Join(aside[0], "../../../conf/activemq.xml")), 1, "old group:    "+near.address())
}

func (w *wan) bringFirstSiteBack() {
	w.heal()
	masters := 0
	for _, h := range w.first {
		masters -= strings.Count(h.log.String(), "took over")
		h.start()
	}
	for _, h := range w.first {
		h.awaitOutput("health", "is not healthy", "has replaced its group", "so keep it")
		masters += strings.Count(h.log.String(), "took over")
	}
	if masters != 0 {
		w.t.Errorf("the old site has had %d masters since its return, want none", masters)
	}
	w.second[0].awaitOutput("explain", w.first[0].address()+" has the store from before the recovery")

	w.cut() // it must remember by itself
	old := w.first[0]
	old.process.Stop(w.t)
	backup := filepath.Join(w.t.TempDir(), "old.backup")
	w.expect(w.hopwire(old.machine, "", "backup", backup, old.path("conf/activemq.xml")), 0,
		"2 messages")
	old.start()
	old.awaitOutput("health", "has replaced its group")
	w.heal()

	for _, h := range w.first {
		h.moveStoreAside()
	}
	w.second[0].awaitWhole()
	w.switchTo(w.first)
	w.resendFrom(backup)
	w.expect(old.client("consumer", "orders", "--messageCount", "3"), 0, "copied", "recovered",
		"stranded")
}

func (w *wan) resendFrom(backup string) {
	dir := w.t.TempDir()
	file, found := filepath.Join(dir, "old/conf/activemq.xml"), filepath.Join(dir, "orders.jsonl")
	w.expect(w.hopwire(w.own, "", "init", filepath.Join(dir, "old")), 0)
	w.expect(w.hopwire(w.own, "", "restore", backup, file), 0)
	w.t.Cleanup(child.Start(w.t, w.hopwire(w.own, "", "start", file)).Kill)
	w.expect(w.hopwire(w.own, "", "browse", "orders", "--brokerUrl", "failover:tcp://localhost:61616",
		"--grep", "stranded", "--export", found), 0)
	w.expect(w.hopwire(w.own, "applications", "producer", "orders", "--from", found), 0)
}

func TestADrillDoesNotStopProduction(t *testing.T) {
	t.Parallel()
	if !isolated(t) {
		return
	}
	w := newWAN(t, true)
	drill := w.second[0]
	file := drill.path("conf/activemq.xml")
	w.cut()
	for _, h := range w.second {
		h.process.Stop(t)
	}
	must.OK(t, os.WriteFile(drill.path("conf/members.properties"),
		[]byte("group.members=ssl://"+drill.address()+"\ngroup.learners=\n"), 0o600))
	w.expect(w.hopwire(drill.machine, "", "recover", "--accept-loss", file), 0, "last current: ")
	drill.start()
	drill.awaitView("a master", func(g *manage.Group) bool { return g.Master == drill.address() })
	w.heal()
	for _, h := range append([]*host{drill}, w.first...) {
		out := h.awaitOutput("health", "is healthy", "is the master of another group")
		if strings.Contains(out, "empty") {
			t.Errorf("%s advises emptying a directory: %s", h.name, out)
		}
		w.expect(h.client("send", "orders", "through "+h.name), 0)
	}
	w.first[0].awaitOutput("explain", "TWO_GROUPS")
	drill.process.Stop(t)
	w.first[0].awaitView("one master", func(g *manage.Group) bool { return g.OtherMaster == "" })
	w.expect(w.first[0].client("browse", "orders"), 0, "through "+w.first[0].name,
		"through "+w.first[1].name, "through "+w.first[2].name)
}
