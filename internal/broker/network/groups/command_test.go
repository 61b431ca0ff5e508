package groups

import (
	"testing"
	"time"

	"hopwire/internal/base/loop"
	"hopwire/internal/broker/core"
	"hopwire/internal/broker/network/channels"
	"hopwire/internal/broker/network/peers"
	"hopwire/test/kit/golden"
)

func TestKeysForPartsAndGrantsKeepTheirBytes(t *testing.T) {
	golden.JSON[command](t, `{"clock":1, "relinked":true, "markers":[7], "same":true}`)
	golden.JSON[command](t, `{"clock":1, "id":2, "queue":"Q", "question":{"asker":"a", "groups":[3],
		"asked":["a"], "narrow":true, "stalls":[{"group":3, "stamp":4}], "sends":[3], "recall":true,
		"claims":[0, 3], "kept":[{"group":3, "stamp":4}]}}`)
	golden.JSON[command](t, `{"clock":1, "id":2, "answer":{"reports":[{"broker":"b",
		"sightings":[{"group":3, "via":"c", "stopped":"d", "crossing":true, "unread":true}],
		"full":true, "limit":true, "stopping":true, "idle":true, "refused":[0],
		"unannounced":[{"group":0, "stamp":4}]}]}}`)
}

// stoppedTime is a loop whose clocks stand still.
type stoppedTime struct{ loop.Env }

func (stoppedTime) Wall() int64         { return 1 }
func (stoppedTime) Mono() time.Duration { return 0 }

func TestNewsOfAChangedLinkCountsOnlyFromAPeerThatWasAsked(t *testing.T) {
	for _, wasAsked := range []bool{false, true} {
		rt := &core.Runtime{Env: stoppedTime{}, ID: "a"}
		links := channels.New(rt, nil, peers.New(rt, nil, nil), channels.Config{})
		table := &Table{clock: newClock(links.Clock, rt.ID), flood: newFlood()}
		link := &channels.Link{}
		table.byLink[link] = &neighbour{Link: link, takesPart: true, wasAsked: wasAsked}
		if !table.onCommand(link, `.{"relinked":true}`) {
			t.Fatal("the command was refused")
		}
		if hasEnded := table.relinkedAt != 0; hasEnded != wasAsked {
			t.Errorf("the peer was asked: %t; the send grants have ended: %t", wasAsked, hasEnded)
		}
	}
}
