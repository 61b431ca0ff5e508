package deploy

import (
	"strings"
	"testing"

	"hopwire/internal/manage"
)

func TestAMigratedHostHasJoinedWhenItsEarlierBridgesRun(t *testing.T) {
	type bridges = manage.List[manage.Bridge]
	toB := manage.Bridge{Peer: "b", State: "RUNNING"}
	toC := manage.Bridge{Peer: "c", State: "RUNNING"}
	duplex := manage.Bridge{Peer: "d", State: "RUNNING", Accepted: true}
	down := manage.Bridge{State: "BACKOFF"}
	fromB := manage.List[manage.Incoming]{{Peer: "b"}}
	slave := manage.Status{Waits: "it waits", WaitKind: manage.WaitsForMaster}
	opening := manage.Status{Waits: "it opens the store", WaitKind: manage.WaitsForStore}
	dials := func(all ...manage.Bridge) manage.Status { return manage.Status{Bridges: bridges(all)} }
	for name, c := range map[string]struct {
		before, now, partner manage.Status
		want                 string
	}{
		"all are back":        {dials(toB, toC), dials(toC, toB), slave, ""},
		"one is down":         {dials(toB, toC), dials(toB, down), slave, "to c"},
		"it was down before":  {dials(toB, down), dials(toB, down), slave, ""},
		"one was removed":     {dials(toB, toC), dials(toB), slave, ""},
		"two have one name":   {dials(toB, toB), dials(toB, down), slave, "to b"},
		"a peer stays away":   {manage.Status{Incoming: fromB}, dials(toB), slave, "from b"},
		"a duplex peer does":  {dials(duplex), dials(), slave, "from d"},
		"a slave waits again": {slave, slave, dials(down), ""},
		"it still opens":      {slave, opening, slave, "it opens the store"},
		"its slave has them":  {dials(toB), slave, dials(toB), ""},
		"its slave lacks one": {dials(toB), slave, dials(down), "to b"},
		"its slave opens":     {dials(toB), slave, opening, "it opens the store"},
		"one is not found": {dials(toB), dials(manage.Bridge{State: manage.Discovering}), slave,
			"to b"},
	} {
		h := &host{migrated: &layout{}, status: &status{Status: c.before}}
		h.noteLinks()
		h.status = &status{Status: c.now}
		got := h.notJoined([]*host{h, {status: &status{Status: c.partner}}})
		if (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%s: it has not joined because %q, want %q", name, got, c.want)
		}
	}
}

func TestOnlyTheSlavesOfAFailedMasterAreRestoredWithIt(t *testing.T) {
	migrated := func(s manage.Status) *host {
		return &host{migrated: &layout{}, status: &status{Status: s}}
	}
	slaveOf := func(broker string) *host {
		return migrated(manage.Status{Broker: broker, Waits: "it waits",
			WaitKind: manage.WaitsForMaster})
	}
	master, slave := migrated(manage.Status{Broker: "pair"}), slaveOf("pair")
	earlier := []*host{slaveOf("other"), slave, migrated(manage.Status{Broker: "third"}), {}}
	if got := master.slavesAmong(earlier); len(got) != 1 || got[0] != slave {
		t.Errorf("%d hosts are restored with the master, want only its slave", len(got))
	}
	if got := (&host{}).slavesAmong(earlier); len(got) != 0 {
		t.Errorf("%d hosts are restored with a broker that does not answer", len(got))
	}
}
