package server

import (
	"testing"

	"hopwire/internal/bridge"
	"hopwire/internal/bridge/session"
	"hopwire/internal/config"
)

func TestOneHopIsAdvisedOnlyIfRoutingWasNotAskedFor(t *testing.T) {
	routed := &config.Broker{Networks: []*config.Network{{Name: "mesh", AlwaysRouted: true}}}
	for _, c := range []struct {
		broker          *config.Broker
		connector, want string
	}{
		{routed, "mesh", ""},
		{routed, "other", session.RoutingAdvice},
		{&config.Broker{RoamingClients: true}, "roaming", ""},
	} {
		e := bridge.Event{Kind: session.StateChanged, Connector: c.connector, Text: session.RoutingAdvice}
		if got, ok := withoutNeedlessAdvice(c.broker, e); !ok || got.Text != c.want {
			t.Errorf("%s: text = %q, logged = %v; want %q in the log", c.connector, got.Text, ok, c.want)
		}
	}
}

func TestAHandOverLogsNoDuplexMirror(t *testing.T) {
	e := bridge.Event{Kind: session.DuplexMirror}
	for _, lastRun := range []bool{false, true} {
		if _, got := withoutNeedlessAdvice(&config.Broker{LastRun: lastRun}, e); got == lastRun {
			t.Errorf("with LastRun %v, logged = %v, want %v", lastRun, got, !lastRun)
		}
	}
}
