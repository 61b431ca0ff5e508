package server

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"hopwire/internal/base/advice"
	"hopwire/internal/bridge"
	"hopwire/internal/config"
	"hopwire/internal/domain/network"
	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
	"hopwire/internal/manage/survey"
	"hopwire/internal/server/spokes"
)

// BrokerID implements operate.Network.
func (mg *management) BrokerID() string { return string(mg.surveyor.Self().ID) }

// Identity implements operate.Queries.
func (mg *management) Identity() operate.RosterEntry {
	return operate.RosterEntry{ID: mg.BrokerID(), Name: mg.b.config.Name}
}

// Roster implements operate.Network. Callers may share the result, and must not modify it.
func (mg *management) Roster(ctx context.Context, onlyLocal bool) (*operate.Roster, error) {
	switch {
	case onlyLocal:
		own, err := mg.reportSelf(ctx)
		if err != nil {
			return nil, err
		}
		return &operate.Roster{Brokers: []operate.RosterEntry{{ID: mg.BrokerID(),
			Name: mg.b.config.Name, Presentation: own.Self.Presentation}}}, nil
	case operate.PeerTimeout(ctx) > 0: // a shared survey would wait for longer
		return mg.surveyRoster(ctx)
	}
	return mg.rosters.get(ctx, mg.b, mg.surveyRoster)
}

func (mg *management) surveyRoster(ctx context.Context) (*operate.Roster, error) {
	result, err := mg.surveyor.Ask(ctx, survey.Question{Kind: survey.Roster})
	if err != nil {
		return nil, err
	}
	return result.Roster(), nil
}

func (mg *management) reportSelf(ctx context.Context) (survey.Report, error) {
	var away []survey.Peer
	var absent []spokes.Spoke
	var status manage.Status
	presentation, err := readLoop(ctx, mg.b, func() operate.Presentation {
		away = mg.awayPeers()
		absent = mg.b.absentSpokes()
		core, sums := mg.b.core.Summary()
		status.Bridges = mg.bridges()
		status.FromBroker(core, nil)
		return operate.Presentation{Connections: core.Connections, Counts: operate.FromSums(sums)}
	})
	if err != nil {
		return survey.Report{}, err
	}
	self := &survey.Self{Presentation: presentation}
	self.Console = mg.b.consoleURL()
	for _, s := range absent {
		if mg.isLink(s.Connector) {
			self.Linked = append(self.Linked, s.Name)
		}
	}
	own := mg.b.config.Name
	unreached := len(away)
	for _, e := range operate.ViewOf(&status).Ends {
		isLink := mg.isLink(e.Connector)
		if isLink && e.Kind != operate.NeverReached {
			self.Linked = append(self.Linked, e.Peer)
		}
		switch {
		case strings.HasPrefix(e.PeerID, network.DrainPrefix), e.Kind == "hopwire":
		case e.Kind != operate.NeverReached:
			self.Foreign = append(self.Foreign, operate.RosterEntry{Name: e.Peer,
				Silent: "it is ActiveMQ, which Hopwire cannot manage; use its own console"})
		case e.State == bridge.Stopped.String():
		case unreached > 0:
			// After a restart, nothing says whose address this is. A peer that is away is named already.
			unreached--
		default:
			// The address is a part of the configuration, which a peer may not learn.
			self.Foreign = append(self.Foreign, operate.RosterEntry{
				Name: "(a peer of " + own + ")", Linked: isLink,
				Silent: "connector " + cmp.Or(e.Connector, "NC") + " has never reached it; see hopwire" +
					" status on " + own})
		}
	}
	return survey.Report{Self: self, Peers: away}, nil
}

// isLink reports whether hopwire init --link has written a connector, on this broker or its peer.
// The name alone is one that anybody might choose, but that command also adds a user to both files.
func (mg *management) isLink(connector string) bool {
	isLinkUser := func(u config.User) bool { return strings.HasPrefix(u.Name, "link-") }
	auth := mg.b.config.Auth
	return strings.HasPrefix(connector, operate.LinkPrefix) && auth != nil &&
		slices.ContainsFunc(auth.Users, isLinkUser)
}

// awayPeers returns the Hopwire peers that have no link, and may still have messages. It runs on
// the loop.
func (mg *management) awayPeers() []survey.Peer {
	peers := mg.missingPeers()
	for _, p := range mg.b.core.KnownPeers() {
		if p.State == network.PeerAway && !strings.HasPrefix(string(p.ID), network.DrainPrefix) {
			peers = append(peers, mg.lostPeer(p.ID, p.Name, true))
		}
	}
	slices.SortFunc(peers, func(x, y survey.Peer) int { return cmp.Compare(x.ID, y.ID) })
	peers = slices.CompactFunc(peers, func(x, y survey.Peer) bool { return x.ID == y.ID })
	peers = slices.DeleteFunc(peers,
		func(p survey.Peer) bool { return mg.b.core.KnownPeer(p.ID).State == network.PeerRetired })
	for i := range peers {
		peers[i].FeedDown = true
		peers[i].NotAsked += "; " + mg.fixForAway(&peers[i])
	}
	return peers
}

// fixForAway advises no retirement of a peer that is away only because a connector was stopped. It
// runs on the loop.
func (mg *management) fixForAway(p *survey.Peer) string {
	start := func(broker, connector string) string {
		return "its network connector was stopped, so run hopwire connector start --broker " +
			advice.Argument(broker) + " " + advice.Argument(connector)
	}
	if f, has := mg.farewells[p.Name]; has && f.Cause == operate.ConnectorStopped {
		return start(p.Name, f.Connector)
	}
	for _, c := range mg.b.connectors {
		if !c.config.started && c.History().LastPeer == p.ID {
			return start(mg.b.config.Name, c.config.Name)
		}
	}
	return "start it, or if it is gone for good, run hopwire retire " + p.Name
}
