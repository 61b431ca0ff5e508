package broker

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"hopwire/internal/message"
	"hopwire/internal/network"
	"hopwire/internal/store"
)

// metaPatience is the name under which the store keeps how long copies may be in doubt toward peers
// that told it themselves, and that may have some: a line for each, nanoseconds and the quoted id.
const metaPatience = "inDoubtTimeout"

// DoubtPatience reads from a store what Options.DoubtPatience wants.
func DoubtPatience(st Facts) (map[message.BrokerID]time.Duration, error) {
	return readByPeer[time.Duration](st, metaPatience)
}

// readByPeer reads a fact that is a number for each of some peers.
func readByPeer[T ~int64](st Facts, name string) (map[message.BrokerID]T, error) {
	text, err := st.Meta(name)
	if err != nil {
		return nil, err
	}
	out := map[message.BrokerID]T{}
	for line := range bytes.Lines(text) {
		n, id, _ := strings.Cut(strings.TrimSpace(string(line)), " ")
		d, err := strconv.ParseInt(n, 10, 64)
		if err == nil {
			id, err = strconv.Unquote(id)
		}
		if err != nil {
			return nil, message.Errorf(message.Corrupt, "the store's %s record has the invalid line"+
				" %q: %w",
				name, line, err)
		}
		out[message.BrokerID(id)] = T(d)
	}
	return out, nil
}

// InDoubtTimeout gives how long copies may be in doubt toward a peer, as it told the last time; 0
// when it did not.
func (b *Broker) InDoubtTimeout(peer message.BrokerID) time.Duration {
	return b.networks.patience[peer]
}

// keepPatience notes for the next start what the peer of a subscription told, the longest of all
// that are open. It is written before the first mark of a copy that goes to it. Peers that nothing
// is marked for are left out.
func (b *Broker) keepPatience(s *network.Subscription) {
	known, told := b.networks.patience, s.InDoubtTimeout
	for p := range b.networks.patient {
		if p.peer == s.Peer {
			told = network.LongerTimeout(told, p.time)
		}
	}
	if s.InDoubtTimeout == 0 || !s.Hopwire || known[s.Peer] == told {
		return
	}
	marked := map[message.BrokerID]bool{}
	for _, d := range b.order {
		for peer := range d.marks {
			marked[peer] = true
		}
	}
	maps.DeleteFunc(known, func(p message.BrokerID, _ time.Duration) bool { return !marked[p] })
	known[s.Peer] = told
	writeByPeer(b, metaPatience, known)
}

func writeByPeer[T ~int64](b *Broker, name string, known map[message.BrokerID]T) {
	var text []byte
	for _, peer := range slices.Sorted(maps.Keys(known)) {
		text = fmt.Appendf(text, "%d %q\n", known[peer], peer)
	}
	defer b.journal.leave(b.journal.enter())
	b.journal.add(store.Op{Kind: store.PutMeta, Name: name, Value: text})
}

// metaRuns is the name under which the store keeps, in the same form, which run of each peer was
// forwarded to. What a run that has ended did not store, its clients may have seen all the same.
const metaRuns = "peerRuns"

// keepRun notes that for the next start. A peer's first run goes with its first mark. A later one
// goes behind the redelivery counts that the end of the last one caused; nothing waits for it, as a
// start that finds the older run only marks more.
func (b *Broker) keepRun(s *network.Subscription) {
	runs := b.networks.runs
	if runs[s.Peer] == s.Run {
		return
	}
	maps.DeleteFunc(runs, func(p message.BrokerID, _ int64) bool { return b.networks.seen[p] == nil })
	runs[s.Peer] = s.Run
	writeByPeer(b, metaRuns, runs)
}
