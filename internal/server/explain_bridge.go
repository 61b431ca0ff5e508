package server

import (
	"fmt"
	"slices"
	"strings"

	"hopwire/internal/base/advice"
	"hopwire/internal/broker/peering"
	"hopwire/internal/config"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
)

// This file adds the facts that only the configuration has to the explanation of a bridge.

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
func (b *Broker) explainOneWay(incoming []peering.IncomingStatus) (out []manage.ExplanationOfWay) {
	reached := map[string]bool{}
	for _, x := range b.bridges() {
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
