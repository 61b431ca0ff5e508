package server

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"hopwire/internal/base/advice"
	"hopwire/internal/bridge"
	"hopwire/internal/broker/network/peering"
	"hopwire/internal/config"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/manage"
)

// This file explains why bridges forward nothing, with the facts that only the configuration has.

// explainBridges explains each bridge that forwards nothing from a destination. It also returns the
// connectors that would have to be changed, for addApplySteps. It runs on the loop.
func (mg *management) explainBridges(name message.Destination,
) (out []manage.ExplanationOfWay, toChange map[string]networkConnector) {
	out, toChange = mg.b.explainDiscovery(), map[string]networkConnector{}
	last, lastAt := mg.b.core.LastBridge(name), 0
	add := func(which string, r message.Reason, detail advice.Advice, st bridge.Status) {
		if r == "" && name.IsTopic() && detail.Fix != "" {
			r = message.TTLConsumer // It forwards the topic, but only to the nearer subscribers.
		}
		if r == "" {
			return
		}
		if r == message.BridgeDown && st.Accepted &&
			mg.b.core.KnownPeer(st.LastPeer).Cause == network.Removed {
			return // the connector has gone with its broker
		}
		if r == message.BridgeDown && last != "" && st.LocalClientID == last {
			lastAt = len(out)
		}
		way := mg.wayOf(which, r, detail, st)
		// The demand of a bridge that has not been up since the start is unknown.
		way.Unused = r == message.BridgeDown && name.IsQueue() && last == "" && st.LocalClientID != ""
		out = append(out, way)
	}
	for _, c := range mg.b.visibleBridges() {
		s := c.Status()
		reason, cause := refineByConfig(c.config.Network, name, c.Explain(name))
		add(s.Name+" to "+s.URI, reason, c.Detail(name), s)
		if cause.Text != "" {
			describeWay(&out[len(out)-1], cause)
		}
		if reason == message.TTLConsumer {
			out[len(out)-1].ConsumerHops = c.NearestTooFar(name)
		}
		if isFixedInConnector(reason) {
			toChange[out[len(out)-1].Bridge] = *c.config
		}
	}
	for _, a := range mg.b.bridgeManager.Accepted() {
		s := a.Status()
		reason := a.Explain(name)
		add(s.Name+" of "+s.Peer.Name, reason, a.Detail(name), s)
		if reason == message.TTLConsumer {
			out[len(out)-1].ConsumerHops = a.NearestTooFar(name)
		}
	}
	for _, a := range mg.b.bridgeManager.Away() {
		s := a.Status()
		add(s.Name+" of "+s.Peer.Name, a.Explain(name), advice.Advice{}, s)
	}
	for _, s := range mg.b.absentBridges() {
		if s.LocalClientID == last {
			add(s.Name+" of "+s.Peer.Name, message.BridgeDown, advice.Advice{}, s)
		}
	}
	// Of the bridges that are down, the one that last took the queue's messages is the likely cause.
	if lastAt > 0 {
		w := out[lastAt]
		out = slices.Insert(slices.Delete(out, lastAt, lastAt+1), 0, w)
	}
	return out, toChange
}

func (mg *management) wayOf(which string, r message.Reason, detail advice.Advice, st bridge.Status,
) manage.ExplanationOfWay {
	w := manage.ExplanationOfWay{Bridge: which, Reason: string(r),
		Peer: cmp.Or(st.Peer.Name, st.LastPeerName)}
	switch r {
	case message.AccessDenied, message.RemoteDenied, message.DemandUnseen, message.TTLConsumer:
		describeWay(&w, detail)
	}
	// A connector that has failed is between two attempts, or in the next one.
	failing := st.State == bridge.Backoff || (st.Error != "" && st.State == bridge.Connecting)
	if r == message.BridgeDown || failing {
		x := manage.FromBridge(st, mg.b.loop.Mono())
		w.State, w.Error, w.Attempt, w.NextTryMs = x.State, x.Error, x.Attempt, x.NextTryMs
		w.SinceMs = x.SinceMs
		w.Connector = st.Name
		w.LoginRefused = x.LoginRefused
		w.RetiredPeer = mg.retiredPeerOf(&st)
	}
	if st.Accepted && isFixedInConnector(r) {
		w.Apply = "the connector is " + st.Name + " in the file of " + w.Peer + "; unless that broker" +
			" reloads its file, then " + manage.RestartAdvice(w.Peer)
	}
	return w
}

func describeWay(w *manage.ExplanationOfWay, a advice.Advice) {
	w.Text = a.String()
	if a.Fix != "" {
		w.Advice = new(manage.Advice(a))
	}
}

// maxListedPatterns is how much of a connector's list an explanation quotes.
const maxListedPatterns = 10

// refineByConfig returns the reason why a connector does not forward a destination. If one of its
// lists is the cause, it also returns advice that quotes the list and says where it is.
func refineByConfig(n *config.Network, name message.Destination,
	r message.Reason) (message.Reason, advice.Advice) {
	where := fmt.Sprintf("<networkConnector> at %s:%d", n.Pos.File, n.Pos.Line)
	unlisted := n.StaticBridge && !name.IsTemp() && !config.Patterns(n.Static).Matches(name)
	switch {
	case r == message.Excluded:
		return r, advice.Advice{Text: "excludedDestinations of the " + where + " has " +
			patternList(n.Excluded), Fix: "remove the entry that matches"}
	case unlisted && (r == message.NoDemand || r == message.NotIncluded):
		return message.NotIncluded, advice.Advice{
			Text: "the " + where + ` has staticBridge="true", so it ignores consumers and forwards only` +
				" its staticallyIncludedDestinations: " + patternList(n.Static),
			Fix: "add " + name.String()}
	case r == message.NotIncluded:
		return r, advice.Advice{
			Text: "the " + where + " includes only " + patternList(slices.Concat(n.Dynamic, n.Static)),
			Fix:  "add " + name.String() + " to dynamicallyIncludedDestinations"}
	}
	return r, advice.Advice{}
}

func patternList(list []config.NetworkDestination) string {
	var names []string
	for _, d := range list[:min(len(list), maxListedPatterns)] {
		names = append(names, d.String())
	}
	if more := len(list) - len(names); more > 0 {
		names = append(names, fmt.Sprintf("and %d more", more))
	}
	if len(names) == 0 {
		return "none"
	}
	return strings.Join(names, ", ")
}

// explainOneWay explains the peers that have a bridge to this broker, if none leads back to them.
// It runs on the loop.
func (mg *management) explainOneWay(incoming []peering.IncomingStatus) (
	out []manage.ExplanationOfWay) {
	reached := map[string]bool{}
	for _, x := range mg.bridges() {
		if x.Peer == "" && x.State != manage.Discovering {
			return nil // it has never connected, and may be the bridge that leads back
		}
		reached[x.Peer] = true
	}
	for _, x := range incoming {
		if name := x.Peer.Name; !x.Away && !reached[name] {
			reached[name] = true
			out = append(out, manage.ExplanationOfWay{Bridge: "from " + name, Peer: name,
				Reason: string(message.OneWay)})
		}
	}
	return out
}
