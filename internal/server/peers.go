package server

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"hopwire/internal/base/advice"
	"hopwire/internal/bridge"
	"hopwire/internal/broker/network/peering"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
)

// longAbsence is when a peer for which no message waits becomes a finding.
const longAbsence = time.Hour

// maxNamedPeers limits the absent peers that the explanation of one destination names.
const maxNamedPeers = 3

// KnownPeers implements operate.Network.
func (mg *management) KnownPeers(ctx context.Context) (manage.List[manage.KnownPeer], error) {
	return readLoop(ctx, mg.b, func() manage.List[manage.KnownPeer] {
		return mg.knownPeers(message.Destination{})
	})
}

// knownPeers counts the messages of one destination, or with the zero value of all. It runs on the
// loop.
func (mg *management) knownPeers(of message.Destination) (all []manage.KnownPeer) {
	waits := mg.b.core.WaitsByPeer(of)
	for _, p := range mg.b.core.KnownPeers() {
		all = append(all, mg.describePeer(p, waits[p.ID]))
	}
	return all
}

func (mg *management) describePeer(p network.KnownPeer, waits peering.PeerWaits) manage.KnownPeer {
	out := manage.KnownPeer{Name: p.Name, ID: string(p.ID), State: string(p.State),
		Cause: string(p.Cause), InDoubt: waits.InDoubt, Kept: waits.Kept}
	if p.State == network.PeerAway {
		out.AwayMs = max(0, mg.b.loop.Wall()-p.AwaySince.UnixMilli())
	}
	return out
}

// RetirePeer implements operate.Network.
func (mg *management) RetirePeer(ctx context.Context, name string) (*manage.RetiredPeer, error) {
	core := mg.b.core
	return changeOnLoop(ctx, mg.b, func(by string, done func(*manage.RetiredPeer, error)) {
		waits := core.WaitsByPeer(message.Destination{})
		p, err := core.RetirePeer(name)
		if err != nil {
			done(nil, err)
			return
		}
		result := &manage.RetiredPeer{KnownPeer: mg.describePeer(p, waits[p.ID]), Follow: core.Roaming()}
		core.Retired(p, by, func() { done(result, nil) })
	})
}

func retireAdvice(p *manage.KnownPeer) string {
	return "if it is gone for good, run hopwire retire " + p.Name
}

// retiredPeerOf names the retired broker that a failing connector may be dialling, or returns "".
// It runs on the loop.
func (mg *management) retiredPeerOf(s *bridge.Status) string {
	isFailing := s.Error != "" && (s.State == bridge.Backoff || s.State == bridge.Connecting)
	if !isFailing || s.LoginRefused {
		return ""
	}
	if s.LastPeer != "" {
		if p := mg.b.core.KnownPeer(s.LastPeer); p.Cause == network.Removed {
			return p.Name
		}
		return ""
	}
	// After a restart, nothing says whose address it is. A peer that is away is the likelier one.
	var names []string
	for _, p := range mg.b.core.KnownPeers() {
		if p.State == network.PeerAway {
			return ""
		}
		if p.Cause == network.Removed && !slices.Contains(names, p.Name) {
			names = append(names, p.Name)
		}
	}
	return strings.Join(names[:min(len(names), maxNamedPeers)], " or ")
}

// absentPeersOf says which messages of a destination wait for peers that are away, or returns "".
// It runs on the loop.
func (mg *management) absentPeersOf(name message.Destination) string {
	var texts []string
	for _, p := range mg.knownPeers(name) {
		if p.State == string(network.PeerAway) && p.Waiting() != "" && len(texts) < maxNamedPeers {
			texts = append(texts, "broker "+p.Name+" is away, with "+p.Waiting()+" here; "+
				retireAdvice(&p))
		}
	}
	return strings.Join(texts, "; ")
}

// awayKnownPeers runs on the loop.
func (mg *management) awayKnownPeers() []manage.KnownPeer {
	isHere := func(p network.KnownPeer) bool { return p.State != network.PeerAway }
	if len(slices.DeleteFunc(slices.Clone(mg.b.core.KnownPeers()), isHere)) == 0 {
		return nil // Counting the messages that wait would cost more.
	}
	return slices.DeleteFunc(mg.knownPeers(message.Destination{}),
		func(p manage.KnownPeer) bool { return p.State != string(network.PeerAway) })
}

// newStoreTime is how long a peer's return with another store is a finding.
const newStoreTime = 6 * time.Hour

// newStoreFindings has a finding for each linked peer that has lately lost its store. It runs on
// the loop.
func (mg *management) newStoreFindings() (all []operate.Finding) {
	peers := mg.b.core.KnownPeers()
	for _, p := range peers {
		isRecent := time.UnixMilli(mg.b.loop.Wall()).Sub(p.EmptiedAt) < newStoreTime
		isSuccessor := func(other network.KnownPeer) bool {
			return other.Name == p.Name && other.State == network.PeerLinked
		}
		if isRecent && slices.ContainsFunc(peers, isSuccessor) {
			all = append(all, mg.newStoreFinding(p))
		}
	}
	return all
}

// newStoreFinding is a warning in a mesh. Elsewhere the peer may have no store; see weighNewStores.
func (mg *management) newStoreFinding(p network.KnownPeer) operate.Finding {
	f := operate.Finding{Severity: manage.Notice, Broker: mg.b.config.Name, Part: "broker",
		Subject: p.Name,
		Text:    p.Name + " has returned with an empty store, and so without the messages that it had",
		Fix: "if its volume is not mounted, stop " + p.Name + ", mount the volume and start it again;" +
			" if the old store is gone for good, run hopwire retire --broker " +
			advice.Argument(mg.b.config.Name) + " " + advice.Argument(string(p.ID))}
	if mg.b.core.Roaming() {
		f.Severity = manage.Warning
	}
	return f
}

// weighNewStores makes a warning of each newStoreFinding whose peer is known to have a store.
func weighNewStores(a *operate.Attention, m *operate.Map) {
	for i := range a.Findings {
		f := &a.Findings[i]
		hasStore := func(b operate.MapBroker) bool {
			return b.Name == f.Subject && b.Report != nil && !b.Report.Volatile
		}
		if f.Part == "broker" && f.Severity == manage.Notice && slices.ContainsFunc(m.Brokers, hasStore) {
			f.Severity = manage.Warning
			a.Notices--
			a.Warnings++
		}
	}
}

// addAwayTimes adds to the findings about bridges how long their peers have been away.
func addAwayTimes(findings []operate.Finding, away []manage.KnownPeer) {
	awayMs := map[string]int64{}
	for _, p := range away {
		awayMs[p.Name] = p.AwayMs
	}
	for i := range findings {
		f := &findings[i]
		f.AwayMs = max(f.AwayMs, awayMs[f.Absent])
	}
}

// absentPeerFindings has a notice for each peer that a mesh waits for. Without roamingClients,
// peers such as the spokes of a hub may come and go.
func (mg *management) absentPeerFindings(away []manage.KnownPeer) (all []operate.Finding) {
	if !mg.b.core.Roaming() { // it never changes, so it may be read outside the loop
		return nil
	}
	for _, p := range away {
		if p.Waiting() == "" && p.AwayMs < longAbsence.Milliseconds() {
			continue
		}
		all = append(all, operate.Finding{Severity: manage.Notice, Broker: mg.b.config.Name,
			Part: "bridge", Subject: p.Name, Reason: string(message.BridgeDown),
			Count: p.InDoubt + p.Kept, Absent: p.Name, AwayMs: p.AwayMs,
			Text: "broker " + p.Name + " is away; waiting for it: " +
				cmp.Or(p.Waiting(), "publishers, for some seconds after each start"),
			Fix: "start " + p.Name + ", or, " + retireAdvice(&p)})
	}
	return all
}

// stoppedMeshFindings has a warning for each stopped connector of a mesh. Elsewhere a connector may
// be meant to stay stopped, and is a finding only when messages wait for it.
func (mg *management) stoppedMeshFindings(s *manage.Status) (all []operate.Finding) {
	if s.DiskFault != nil && s.DiskFault.Withdrawn {
		return nil // the broker has stopped its bridges itself, and will start them again
	}
	for i := range s.Bridges {
		b := &s.Bridges[i]
		isOfMesh := mg.b.core.Roaming() && b.PeerIsAway && !b.Accepted && !mg.isLink(b.Name)
		if isOfMesh && operate.IsStoppedAndIdle(b) {
			all = append(all, operate.StoppedBridge(mg.b.config.Name, b))
		}
	}
	return all
}

// Leave makes the other brokers retire this one when it stops. It reports whether it has a link
// over which to tell them.
func (b *Broker) Leave(ctx context.Context) (isTold bool, err error) {
	return readLoop(ctx, b, func() bool {
		b.core.LeaveNetwork()
		isLinked := func(p network.KnownPeer) bool { return p.State == network.PeerLinked }
		return slices.ContainsFunc(b.core.KnownPeers(), isLinked)
	})
}
