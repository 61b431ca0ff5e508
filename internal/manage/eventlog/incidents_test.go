package eventlog

import (
	"log/slog"
	"slices"
	"testing"

	"hopwire/internal/base/loop/looptest"
	"hopwire/internal/bridge"
	"hopwire/internal/bridge/session"
	"hopwire/internal/broker/event"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage/operate"
)

func TestIncidentsAreChangesAndNeedNoLog(t *testing.T) {
	l := New(slog.New(slog.DiscardHandler), &looptest.Clock{})
	var got []string
	l.OnIncident = func(x operate.Incident) {
		got = append(got, string(x.Kind)+" "+x.Bridge+x.Destination)
	}
	enter := func(peer string, states ...bridge.State) {
		for _, s := range states {
			l.Bridge(bridge.Event{Kind: session.StateChanged, Connector: "nc", URI: "tcp://b:1",
				PeerName: peer, State: s})
		}
	}
	enter("", bridge.Stopped, bridge.Connecting, bridge.Backoff, bridge.Connecting, bridge.Backoff)
	enter("b", bridge.RemoteInfo, bridge.Running)
	enter("", bridge.Backoff, bridge.Connecting, bridge.Backoff, bridge.Stopped)
	q := message.Destination{Kind: message.Queue, Name: "q"}
	l.Broker(event.Event{Kind: event.SendBlocked, Reason: message.MemoryFull, Dest: q})
	l.Broker(event.Event{Kind: event.SendBlocked, Reason: message.TempUnseen, Dest: q})
	l.Broker(event.Event{Kind: event.DestinationAdded, Dest: q})
	l.ConnectorChanged("nc", "stopped", "ann")
	want := []string{"bridgeDown nc", "bridgeUp b", "bridgeDown b", "producersBlocked queue://q",
		"operatorAction "}
	if !slices.Equal(got, want) || len(l.outbound) > 0 {
		t.Errorf("%q, and %d bridges are remembered", got, len(l.outbound))
	}
}

func TestANewCauseOfAnOutageIsAddedToItsIncident(t *testing.T) {
	l := New(slog.New(slog.DiscardHandler), &looptest.Clock{})
	var got []string
	l.OnIncident = func(x operate.Incident) { got = append(got, x.Bridge+": "+x.Text) }
	l.OnLaterCause = func(bridge, first, latest string) {
		got = append(got, bridge+": "+first+", then "+latest)
	}
	fail := func(peer, text string) {
		e := bridge.Event{Kind: session.StateChanged, Connector: "nc", URI: "tcp://b:1"}
		e.State = bridge.Connecting
		l.Bridge(e)
		e.State = bridge.Backoff
		e.PeerName = peer
		e.Text = text
		l.Bridge(e)
	}
	fail("", "refused")
	fail("", "refused")
	fail("b", "wrong password") // the peer's name is known only now
	fail("b", "wrong password")
	fail("", "refused")
	want := []string{"nc: refused", "nc: refused, then wrong password", "nc: refused, then refused"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
