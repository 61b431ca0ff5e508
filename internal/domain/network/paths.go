package network

import (
	"encoding/json"
	"math"
	"slices"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
)

// pathsProperty is the property of a consumer advisory that carries Paths.
const pathsProperty = "hopwirePaths"

// The limits of one subscription's Paths. Comparing the paths to one broker takes quadratic time.
const (
	maxPathsBytes    = 1 << 20
	maxPathsToBroker = 64
)

// AnyHops is the MaxHops of a path on which no connector has a messageTTL.
const AnyHops = math.MaxInt32

// DemandPath is a path to a broker with consumers, over links that use a TTL instead of routing.
type DemandPath struct {
	// Brokers begins with the consumers' broker, and ends with the next broker. It is empty for this
	// broker's own consumers.
	Brokers []message.BrokerID `json:"path"`
	// MaxHops is how many hops a message may have made so far, and still pass every messageTTL on the
	// path. It is -1 if not even a new message passes.
	MaxHops int32 `json:"maxHops"`
	// Excluded lists, sorted, the names and patterns that the path's connectors exclude.
	Excluded []string `json:"excluded,omitempty"`
}

// Over returns the path as seen by a broker whose link to peer has the given messageTTL and
// exclusions.
func (p DemandPath) Over(peer message.BrokerID, messageTTL int32, excluded []string) DemandPath {
	hops := p.MaxHops
	if hops != AnyHops {
		hops = max(-1, hops-1)
	}
	return DemandPath{Brokers: message.AppendPath(p.Brokers, peer),
		MaxHops:  min(hops, MaxHopsOf(messageTTL)),
		Excluded: slices.Compact(slices.Sorted(slices.Values(slices.Concat(p.Excluded, excluded))))}
}

// MaxHopsOf returns the MaxHops of a single link.
func MaxHopsOf(messageTTL int32) int32 {
	if messageTTL < 0 {
		return AnyHops
	}
	return messageTTL - 1
}

// Replaces reports whether p makes other redundant: p leads to the same broker and passes every
// message and advisory that other passes, even if both are extended. Neither path may be empty.
func (p DemandPath) Replaces(other DemandPath) bool {
	excludesMore := func(name string) bool {
		_, found := slices.BinarySearch(other.Excluded, name)
		return !found
	}
	return p.Brokers[0] == other.Brokers[0] && len(p.Brokers) <= len(other.Brokers) &&
		p.MaxHops >= other.MaxHops && !slices.ContainsFunc(p.Excluded, excludesMore)
}

// Excludes reports whether a connector on the path keeps a destination's messages back.
func (p DemandPath) Excludes(d message.Destination) bool {
	return slices.ContainsFunc(p.Excluded, func(name string) bool {
		return policy.Matches(message.Destination{Kind: d.Kind, Name: name}, d)
	})
}

// Equal reports whether two paths are the same.
func (p DemandPath) Equal(other DemandPath) bool {
	return p.MaxHops == other.MaxHops && slices.Equal(p.Brokers, other.Brokers) &&
		slices.Equal(p.Excluded, other.Excluded)
}

// Paths is the encoded list of a subscription's DemandPaths. The empty text stands for the
// subscription's own broker path, limited only by its own messageTTL.
type Paths string

// JoinPaths encodes paths, of which there may be none.
func JoinPaths(paths []DemandPath) Paths {
	if len(paths) == 0 {
		return "[]"
	}
	text, _ := json.Marshal(paths) // It cannot fail for these types.
	return Paths(text)
}

// Split returns the paths of a subscription that has the given broker path and messageTTL. A text
// that is invalid or exceeds the limits counts as empty, as if ActiveMQ had sent the advisory.
func (p Paths) Split(own []message.BrokerID, messageTTL int32) (paths []DemandPath) {
	if p != "" && len(p) <= maxPathsBytes && json.Unmarshal([]byte(p), &paths) == nil {
		paths = slices.DeleteFunc(paths, func(x DemandPath) bool {
			return len(x.Brokers) == 0 || x.MaxHops < -1
		})
		if !hasTooManyToOneBroker(paths) {
			return paths
		}
	}
	return []DemandPath{{Brokers: own, MaxHops: MaxHopsOf(messageTTL)}}
}

func hasTooManyToOneBroker(paths []DemandPath) bool {
	if len(paths) <= maxPathsToBroker {
		return false
	}
	counts := map[message.BrokerID]int{}
	for _, p := range paths {
		counts[p.Brokers[0]]++
		if counts[p.Brokers[0]] > maxPathsToBroker {
			return true
		}
	}
	return false
}

func (p Paths) property() message.Property {
	return message.Property{Name: pathsProperty, Value: []byte(p)}
}
