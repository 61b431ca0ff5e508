package history

import (
	"cmp"
	"context"
	"time"

	"hopwire/internal/bridge"
	"hopwire/internal/broker/inspect"
	"hopwire/internal/broker/network/peering"
)

// Source reads a broker. It passes the readings of its destinations to each, in slices and by
// rising ID, and then returns the other figures. It fails only if the broker is stopping.
type Source func(ctx context.Context, each func([]inspect.Reading)) (*Figures, error)

// Figures are the readings that belong to no destination.
type Figures struct {
	Status  inspect.Status
	Bridges []Bridge
}

// Bridge is the reading of a bridge. Those with the same name are added up.
type Bridge struct {
	Name                string // see operate.HistoryQuery
	Down                bool
	Backlog             int64
	Lag                 time.Duration
	Forwarded, Received int64 // since the start
}

// ExitsOf returns the bridges whose backlogs a walk is to count.
func ExitsOf(bridges []bridge.Summary) []peering.Exit {
	exits := make([]peering.Exit, len(bridges))
	for i := range bridges {
		s := &bridges[i]
		exits[i] = peering.Exit{ClientID: s.LocalClientID, Peer: s.LastPeer, Connector: s.Name,
			Static: s.Static, Down: s.State != bridge.Running && s.State != bridge.Degraded}
	}
	return exits
}

// FiguresOf ends a walk.
func FiguresOf(walk *inspect.Walk, bridges []bridge.Summary) *Figures {
	status, backlogs := walk.End()
	f := &Figures{Status: status}
	for i := range bridges {
		s := &bridges[i]
		f.Bridges = append(f.Bridges, Bridge{Name: cmp.Or(s.LastPeerName, s.Name),
			Down:    s.State != bridge.Running && s.State != bridge.Degraded,
			Backlog: backlogs[i].Count, Lag: backlogs[i].Lag, Forwarded: s.Forwarded,
			Received: s.Received})
	}
	for i := range status.Incoming {
		x := &status.Incoming[i]
		f.Bridges = append(f.Bridges, Bridge{Name: x.Peer.Name, Down: x.Away,
			Received: x.Received})
	}
	return f
}
