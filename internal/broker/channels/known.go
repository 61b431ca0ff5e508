package channels

import (
	"iter"
	"maps"
	"strings"

	"hopwire/internal/broker/core"
	"hopwire/internal/broker/journal"
	"hopwire/internal/domain/message"
	"hopwire/internal/store"
)

// The keys of the records.
const (
	// knownPrefix and a peer's id are the key of its name.
	knownPrefix = "neighbour/id/"
	// severalKey exists once the broker has had two peers at the same time.
	severalKey = "neighbour/several"
)

// maxKnown limits the peers that are remembered, because any user may claim to be one.
const maxKnown = 10_000

// known is what a broker remembers of its peers of network.DeviceLevel, also across restarts.
type known struct {
	rt      *core.Runtime
	journal *journal.Journal

	names      map[message.BrokerID]string
	lastByName map[string]message.BrokerID
	hadSeveral bool
}

// Restore reads the peers of earlier runs from a store's records.
func (n *Neighbours) Restore(records []store.Record) {
	for _, r := range records {
		if id, ok := strings.CutPrefix(r.Key, knownPrefix); ok {
			n.known.add(message.BrokerID(id), string(r.Value))
		} else if r.Key == severalKey {
			n.known.hadSeveral = true
		}
	}
}

func (k *known) add(peer message.BrokerID, name string) {
	k.names[peer] = name
	k.lastByName[name] = peer
}

// remember records a peer whose link opens.
func (n *Neighbours) remember(peer message.BrokerID, name string) {
	k := &n.known
	if n.IsKnown(peer) {
		return
	}
	// A broker without a store, or with a new one, returns under its name with another id.
	if earlier, ok := k.lastByName[name]; ok && !n.Has(earlier) {
		delete(k.names, earlier)
		if k.rt.Persistent {
			k.journal.DeleteRecord(knownPrefix + string(earlier))
		}
	}
	if len(k.names) < maxKnown {
		k.add(peer, name)
		k.put(knownPrefix+string(peer), name)
	}
}

func (k *known) put(key, value string) {
	if k.rt.Persistent {
		k.journal.PutRecord(key, []byte(value), nil)
	}
}

// Known iterates, in no particular order, over the peers that have had a link of
// network.DeviceLevel, in this run or an earlier one.
func (n *Neighbours) Known() iter.Seq[message.BrokerID] { return maps.Keys(n.known.names) }

// IsKnown reports whether a peer is among the Known.
func (n *Neighbours) IsKnown(peer message.BrokerID) bool {
	_, ok := n.known.names[peer]
	return ok
}

// AllLinked reports whether each of the Known peers has a link.
func (n *Neighbours) AllLinked() bool {
	for peer := range n.Known() {
		if !n.Has(peer) {
			return false
		}
	}
	return true
}

// HasKnown reports whether there are any Known peers.
func (n *Neighbours) HasKnown() bool { return len(n.known.names) > 0 }
