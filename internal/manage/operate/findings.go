package operate

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"hopwire/internal/base/advice"
	"hopwire/internal/base/plural"
	"hopwire/internal/bridge"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
)

// This file has the findings that are not about one destination's state.

const (
	// slowBridgeMs is the lag from which a running bridge needs attention.
	slowBridgeMs = 60_000
	// undecidedMs is how long an XA branch may stay prepared.
	undecidedMs = 60_000
	// A refusal at a limit is of interest for recentMs. Refusals go on if there have been
	// repeatedEvents of them, the last within ongoingMs.
	recentMs       = 10 * 60_000
	ongoingMs      = 2 * 60_000
	repeatedEvents = 3
)

// FindingsOf returns what needs attention in a broker's own parts, its limits and its bridges.
func FindingsOf(s *manage.Status) (all []Finding) {
	if s.Waits != "" && s.WaitKind == manage.WaitsForMaster && s.Group == nil {
		return nil // a slave does what it should
	}
	all = slices.DeleteFunc(check(s), func(f Finding) bool { return f.Severity == "" })
	for i := range all {
		all[i].Broker = s.Broker
	}
	return all
}

// clockFindings has one notice for all peers whose clocks differ. The bridges correct for that.
func clockFindings(s *manage.Status) []Finding {
	var worst *manage.Bridge
	skewed := 0
	gap := func(b *manage.Bridge) int64 { return max(b.ClockAheadMs, -b.ClockAheadMs) }
	for i := range s.Bridges {
		if b := &s.Bridges[i]; b.ClockAheadMs != 0 {
			skewed++
			if worst == nil || gap(b) > gap(worst) {
				worst = b
			}
		}
	}
	if worst == nil {
		return nil
	}
	way := " ahead"
	if worst.ClockAheadMs < 0 {
		way = " behind"
	}
	f := Finding{Severity: manage.Notice, Part: "broker", Reason: string(message.ClockSkew),
		Text: "the clock of " + cmp.Or(worst.Peer, worst.LastPeer, worst.Name) + " is " +
			roughly(gap(worst)) + way,
		Fix: message.ClockSkew.Releases()}
	if skewed > 1 {
		f.Text += ", and the clocks differ on " + plural.Of(skewed-1, "other bridge") + " too"
	}
	return []Finding{f}
}

func bridgeFindings(s *manage.Status) (all []Finding) {
	for i := range s.Bridges {
		if b := &s.Bridges[i]; b.StandbyFor != "" {
			all = append(all, standbyFinding(b, s.Bridges))
		} else if f := bridgeFinding(s.Broker, b); f.Severity != "" {
			all = append(all, f)
		}
	}
	for _, x := range s.Incoming {
		if x.Away {
			f := Finding{Severity: manage.Warning, Part: "bridge", Subject: x.Peer,
				Reason: string(message.BridgeDown), Text: "the bridge from " + x.Peer + " is down",
				Fix: restoreBridge(x.Peer, ""), WaitsFor: Wait{For: ForPeer, Subject: x.Peer}}
			if x.Hopwire {
				f.Absent = x.Peer
				f.AwayMs = x.SinceMs
			}
			all = append(all, f)
		}
	}
	return all
}

// standbyFinding names two addresses of a connector that lead to one broker. The wrong address may
// be the one that has connected first.
func standbyFinding(b *manage.Bridge, all []manage.Bridge) Finding {
	suspect, other := b.URI, "another address"
	for i := range all {
		switch x := &all[i]; {
		case x.Name != b.Name || x.Peer != b.StandbyFor || x.Accepted:
		case strings.Contains(b.URI, x.Peer) && !strings.Contains(x.URI, x.Peer):
			suspect, other = x.URI, b.URI
		default:
			suspect, other = b.URI, x.URI
		}
	}
	return Finding{Severity: manage.Warning, Part: "bridge", Subject: cmp.Or(b.LastPeer, b.Name),
		Reason: string(message.SamePeer), Fix: message.SamePeer.Releases(),
		Text: suspect + " leads to broker " + b.StandbyFor + ", as " + other + " of network connector " +
			b.Name + " does, so one of the two bridges is on standby"}
}

// StoppedBridge returns the finding for a stopped bridge to another member of a broker's mesh.
func StoppedBridge(broker string, b *manage.Bridge) Finding {
	return Finding{Severity: manage.Warning, Broker: broker, Part: "bridge",
		Subject: cmp.Or(b.Peer, b.LastPeer), Reason: string(message.BridgeDown),
		Text: "network connector " + b.Name + " is stopped, so " + broker + " lacks links of its mesh",
		Fix:  "run " + startCommand(broker, b.Name), Stopped: b.Name}
}

// bridgeFinding has no Severity if the bridge is fine.
func bridgeFinding(broker string, b *manage.Bridge) Finding {
	peer := cmp.Or(b.Peer, b.LastPeer)
	flow := flowOf(b)
	f := Finding{Severity: manage.Warning, Part: "bridge", Subject: cmp.Or(peer, b.Name),
		Reason: flow.Blocked, Count: b.Backlog, LoginRefused: b.LoginRefused}
	awaitsPeer := flow.Blocked == "" || flow.Blocked == string(message.BridgeDown) ||
		flow.Blocked == string(message.RemoteSilent)
	if awaitsPeer && peer != "" {
		f.WaitsFor = Wait{For: ForPeer, Subject: peer}
	}
	switch {
	case b.State == manage.Discovering:
		return Finding{}
	case flow.Blocked == string(message.BridgeDown):
		way := &manage.ExplanationOfWay{Bridge: b.Name, Connector: b.Name, Peer: peer,
			Reason: flow.Blocked, State: b.State, Error: b.Error, LoginRefused: b.LoginRefused,
			RetiredPeer: b.RetiredPeer}
		text, why, fix := describeWay(broker, way)
		f.Summary = bridgeName(broker, way) + " is down"
		if b.LoginRefused {
			f.Summary += ", because the peer refuses its login"
		}
		f.Text = joinClauses(text, ": ", why)
		f.Fix = fix
		f.Expired = expiredIn(b.Error)
		if b.State == bridge.Stopped.String() && !b.Accepted {
			f.Stopped = b.Name
		}
		// Only a Hopwire peer that is not retired is known to be away.
		mayBeDead := b.PeerIsAway && !b.LoginRefused && b.State != bridge.Stopped.String()
		if mayBeDead {
			f.Absent = peer
			f.Fix += "; if " + peer + " is gone for good, run hopwire retire " + advice.Argument(peer)
		}
		if b.Backlog > 0 {
			f.Severity = manage.Critical
		}
	case flow.Blocked != "":
		reason := message.Reason(flow.Blocked)
		f.Text = joinClauses(reason.Words(), ": ", flow.BlockedText)
		f.Fix = reason.Releases()
		f.Commands = reason.Commands()
		if reason == message.RemoteSilent && b.Hopwire {
			f.Absent = peer
			f.AwayMs = b.SilentMs
		}
	case b.LagMs >= slowBridgeMs:
		f.Severity = manage.Notice
		f.Text = "the oldest message for this bridge has waited for " + roughly(b.LagMs)
		f.Fix = "check the consumers behind the bridge, and the speed of the link"
	default:
		return Finding{}
	}
	if b.Backlog > 0 {
		f.addClause(messagesWait(b.Backlog) + " for it")
	}
	return f
}

func messagesWait(n int64) string {
	return plural.Of(n, "message") + plural.Form(n, " waits", " wait")
}

// addClause appends a clause to the text and the summary, unless it is empty.
func (f *Finding) addClause(clause string) {
	f.Text = joinClauses(f.Text, "; ", clause)
	if f.Summary != "" {
		f.Summary = joinClauses(f.Summary, "; ", clause)
	}
}

func joinClauses(first, separator, second string) string {
	if second == "" {
		return first
	}
	return first + separator + second
}

func roughly(ms int64) string { return (time.Duration(ms/1000) * time.Second).String() }

// branchFindings has one finding for all XA branches that have been prepared for long.
func branchFindings(s *manage.Status) []Finding {
	f := Finding{Severity: manage.Warning, Part: "broker", Reason: string(message.InTransaction),
		Fix: "start their transaction manager, which completes them; hopwire transactions lists them"}
	branches := 0
	oldestMs := int64(0)
	used := "" // by the oldest branch of which that is known
	for _, x := range s.Transactions {
		if x.SinceMs >= undecidedMs {
			branches++
			f.Count += x.Sends + int64(x.Acks)
			oldestMs = max(oldestMs, x.SinceMs)
			used = cmp.Or(used, x.Destinations)
		}
	}
	if branches == 0 {
		return nil
	}
	f.Text = plural.Of(branches, "prepared XA transaction") + plural.Form(branches, " has", " have") +
		" had no outcome for up to " + roughly(oldestMs)
	if used != "" {
		f.Text += plural.Form(branches, "; it", "; one") + " withholds messages of " + used
	}
	if len(s.Bridges)+len(s.Incoming) > 0 {
		f.Text += ". A client that has moved to another broker cannot complete " +
			plural.Form(branches, "it", "them") + " there"
		f.Fix = "connect the transaction manager to this broker, and give XA clients a fixed broker;" +
			" hopwire transactions lists the branches"
	}
	return []Finding{f}
}
