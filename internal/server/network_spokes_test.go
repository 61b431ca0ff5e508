package server

import (
	"context"
	"testing"

	"hopwire/internal/cli/drain"
	"hopwire/internal/server/spokes"
	"hopwire/test/kit/must"
)

func TestASpokeThatHasStoppedStaysOnTheMapWhileMessagesWaitForIt(t *testing.T) {
	t.Parallel()
	hub := startFiled(t, "hub", "")
	spoke := startFiled(t, "spoke", connectorTo(hub.url(), `name="up" duplex="true"`, ""))
	idle := startFiled(t, "idle", connectorTo(hub.url(), `duplex="true"`, ""))
	hub.put("Q", "first")
	receive(t, spoke.consume("Q"))
	spoke.shows(`{"how":"consumed","count":1,`, spoke.locate("Q"))
	hub.shows(`{"how":"forwarded","to":"spoke","count":1,`, hub.locate("Q"))
	hub.shows(`"[hub idle spoke idle=hub spoke=hub] []"`, hub.outline)
	end(t, spoke.Broker)
	end(t, idle.Broker)
	hub.shows(`"[hub] []"`, hub.outline)

	hub.put("Q", "second")
	for _, why := range []string{"the bridge was stopped", "since this broker started"} {
		hub.shows(`"[hub spoke=hub] []"`, hub.outline)
		hub.shows(`"backlog":1,`, hub.network)
		hub.shows(`"reason":"BRIDGE_DOWN","text":"the bridge from hub to spoke is down`, hub.locate("Q"))
		hub.shows(why, hub.locate("Q"))
		old := hub.url()
		hub.restart()
		spoke.edit(old, hub.url())
	}

	spoke.restart()
	if text, _ := receive(t, spoke.consume("Q")).Text(); text != "second" {
		t.Errorf("the spoke gets %q", text)
	}
	hub.shows(`"[hub spoke spoke=hub] []"`, hub.outline)
}

func TestAFinishedDrainIsNoMissingPeer(t *testing.T) {
	t.Parallel()
	old, b := startLinked(t, "old", "", Options{}), startLinked(t, "b", "", Options{})
	d, err := drain.Open(t.Context(), drain.Login{URL: old.url()}, drain.Login{URL: b.url()}, nil)
	must.OK(t, err)
	d.Close()
	b.shows(`"connections":0,`, func(ctx context.Context) (any, error) { return b.Status(ctx) })
	b.consume("Q")
	lacks(t, b.shows(`"broker":"b"`, b.locate("Q")), "drain")
}

func TestTheRecordOfSpokesIsReadAsItWasReleasedAndIsOtherwiseEmpty(t *testing.T) {
	const sample = `{"version":1,"spokes":[{"name":"shop","id":"ID:shop","hopwire":true,` +
		`"connector":"up","clientId":"NC_shop","leftMs":1000,"queues":["orders"]}]}`
	r := spokes.Decode([]byte(sample))
	text, err := r.Encode(2000, map[string][]string{"NC_shop": {"orders"}})
	if err != nil || string(text) != sample {
		t.Errorf("it is written again as %s, %v", text, err)
	}
	if all := r.All(40 * 24 * 3600 * 1000); len(all) > 0 {
		t.Errorf("after 40 days it has %v", all)
	}
	for _, text := range []string{"", sample[:50], `{"version":2,"spokes":[{"name":"x"}]}`} {
		if r := spokes.Decode([]byte(text)); r.Len() > 0 {
			t.Errorf("%q has spokes", text)
		}
	}
}
