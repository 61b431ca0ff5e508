package server

import (
	"cmp"
	"slices"

	"hopwire/internal/broker/inspect"
	"hopwire/internal/domain/message"
)

// maxBridgeQuestions limits the pairs of a destination and a bridge that one list of destinations
// examines. Without it, a hub with 1,000 bridges and a backlog for each would hold up its loop for
// seconds. An explanation of one destination always examines all bridges.
const maxBridgeQuestions = 50_000

// waitExplainer adds to the destinations of one list why bridges forward nothing from them. It is
// used on the loop.
type waitExplainer struct {
	*Broker
	asked int // pairs so far
}

// unconsumedBySize returns the indexes of the destinations that have no consumer, beginning with
// the one that has the most messages. It does not need the loop.
func unconsumedBySize(n int, at func(int) *inspect.DestinationStatus) (unconsumed []int) {
	for i := range n {
		if slices.Contains(at(i).Waits, message.NoConsumer) {
			unconsumed = append(unconsumed, i)
		}
	}
	slices.SortStableFunc(unconsumed, func(i, j int) int {
		return cmp.Compare(at(j).Size, at(i).Size)
	})
	return unconsumed
}

// reasonsOf returns reasons for some destinations of unconsumedBySize, by their index. It leaves
// out those that follow when maxBridgeQuestions is reached.
func (x *waitExplainer) reasonsOf(unconsumed []int, at func(int) *inspect.DestinationStatus,
) map[int][]message.Reason {
	if len(unconsumed) == 0 || x.asked >= maxBridgeQuestions {
		return nil
	}
	bridges, out := x.explainers(), map[int][]message.Reason{}
	for _, i := range unconsumed {
		if x.asked >= maxBridgeQuestions {
			break
		}
		x.asked += len(bridges)
		out[i] = distinctReasons(bridges, at(i).Name)
	}
	return out
}

// explainer returns why one bridge forwards nothing from a destination, or "".
type explainer func(message.Destination) message.Reason

// explainers has the same bridges and reasons as explainBridges, without the cost of their status.
func (mg *management) explainers() (out []explainer) {
	for _, w := range mg.b.explainDiscovery() {
		out = append(out, func(message.Destination) message.Reason { return message.Reason(w.Reason) })
	}
	for _, c := range mg.b.visibleBridges() {
		out = append(out, func(name message.Destination) message.Reason {
			reason, _ := refineByConfig(c.config.Network, name, c.Explain(name))
			return reason
		})
	}
	for _, a := range mg.b.bridgeManager.Accepted() {
		out = append(out, a.Explain)
	}
	for _, a := range mg.b.bridgeManager.Away() {
		out = append(out, a.Explain)
	}
	absent := map[string]message.Reason{}
	for _, s := range mg.b.absentBridges() {
		absent[s.LocalClientID] = message.BridgeDown
	}
	if len(absent) > 0 {
		out = append(out,
			func(name message.Destination) message.Reason { return absent[mg.b.core.LastBridge(name)] })
	}
	return out
}

// distinctReasons returns the temporary reasons first, then those that the configuration causes.
func distinctReasons(bridges []explainer, name message.Destination) []message.Reason {
	var passing, lasting []message.Reason
	for _, explain := range bridges {
		reason, to := explain(name), &passing
		switch reason {
		case message.Excluded, message.NotIncluded, message.SelfConnect, message.TTLConsumer:
			to = &lasting
		}
		if reason != "" && !slices.Contains(*to, reason) {
			*to = append(*to, reason)
		}
	}
	return append(passing, lasting...)
}
