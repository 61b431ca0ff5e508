package replicated_test

import (
	"errors"
	"fmt"
	"testing"

	"hopwire/internal/broker/journal"
	"hopwire/internal/store/disk"
	"hopwire/internal/store/replicated"
	"hopwire/internal/store/replicated/member"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

func TestARecoveryOfRunningMembersLeavesEachOldStoreUsable(t *testing.T) {
	t.Parallel()
	g := newGroup(t, roomyFS())
	g.start(addresses...)
	master := g.handOver(g.master(), "a")
	put(t, master, 1, 10)
	g.waitWhole(master)
	must.OK(t, g.stopAll())

	// Only a and c have the next ten, and the slave may not know that the last is committed.
	g.start("a", "c")
	master = g.master()
	put(t, master, 11, 20)
	must.OK(t, g.stopAll())

	started := make(chan replicated.Recoverer, 10)
	survivor := g.options("b")
	survivor.Member.Tuning.ElectionTimeout = 0 // the least
	survivor.OnStart = func(r replicated.Recoverer) { started <- r }
	g.startWith(survivor)
	running := <-started
	wait.For(t, wait.Timeout, "a recovery", func() (string, bool) {
		err := running.Recover(t.Context(), "b")
		return fmt.Sprint(err), err == nil
	})
	master = g.master()
	wantMessages(t, master, 10)
	if next, err := journal.ReadNextSequence(master); err != nil || next < 1<<40 {
		t.Errorf("broker sequence = %d, %v, want a raised one", next, err)
	}

	for _, address := range []string{"a", "c"} {
		g.start(address)
		g.waitProblem(address, member.Superseded)
		must.OK(t, g.stop(address))
		g.wantLogFormat(address, 2)
		old := must.Get(replicated.OpenOffline(t.Context(), g.options(address)))(t)
		wantMessages(t, old, 20)
		must.OK(t, old.Close())
	}

	// The way back, if the recovery was a mistake.
	must.OK(t, errors.Join(g.stopAll(), g.fs.RemoveAll("a"), g.fs.RemoveAll("b")))
	must.Get(replicated.Recover(t.Context(), g.options("c"), false))(t)
	g.start(addresses...)
	wantMessages(t, g.master(), 20)
	must.OK(t, g.stopAll())
	g.wantLogFormat("c", 1)
}

// Each sample is the directory of member a in the test above, just after it was superseded.
func TestAStoredSupersededMemberKeepsItsMessagesAndShutsOutOlderReleases(t *testing.T) {
	t.Parallel()
	for name, format := range map[string]byte{
		"log1-superseded-0.6.0.zip": 1,
		"log2-superseded.zip":       2,
	} {
		t.Run(name, func(t *testing.T) {
			g := newGroup(t, readSample(t, "testdata/"+name))
			g.wantLogFormat("a", format)
			g.start("a")
			g.waitProblem("a", member.Superseded)
			must.OK(t, g.stop("a"))
			g.wantLogFormat("a", 2)
			old := must.Get(replicated.OpenOffline(t.Context(), g.options("a")))(t)
			wantMessages(t, old, 20)
			must.OK(t, old.Close())
		})
	}
}

// wantLogFormat checks the log of a stopped member. Releases before 0.7.0 open only format 1.
func (g *group) wantLogFormat(address string, want byte) {
	t := g.t
	t.Helper()
	log, err := disk.Open(t.Context(), disk.Options{Dir: address + "/raft", FS: g.fs, Replica: true})
	must.OK(t, err)
	if got := must.Get(log.Meta("log"))(t)[0]; got != want {
		t.Errorf("the log of %s has format %d, want %d", address, got, want)
	}
	must.OK(t, log.Close())
}
