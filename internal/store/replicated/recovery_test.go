package replicated_test

import (
	"errors"
	"fmt"
	"testing"

	"hopwire/internal/broker/journal"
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
		old := must.Get(replicated.OpenOffline(t.Context(), g.options(address)))(t)
		wantMessages(t, old, 20)
		must.OK(t, old.Close())
	}

	// The way back, if the recovery was a mistake.
	must.OK(t, errors.Join(g.stopAll(), g.fs.RemoveAll("a"), g.fs.RemoveAll("b")))
	must.Get(replicated.Recover(t.Context(), g.options("c"), false))(t)
	g.start(addresses...)
	wantMessages(t, g.master(), 20)
}
