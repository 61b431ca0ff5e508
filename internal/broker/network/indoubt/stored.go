package indoubt

import (
	"bytes"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"hopwire/internal/broker/journal"
	"hopwire/internal/broker/network/peers"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// Names of metadata records. Each is a peers.Record.
const (
	metaTimeouts = "inDoubtTimeout" // in nanoseconds
	metaRuns     = "peerRuns"
)

// Stored is this package's metadata from the previous run.
type Stored struct {
	// Timeouts has the timeouts that peers have asked for.
	Timeouts map[message.BrokerID]time.Duration
	// PeerRuns identifies, for each peer, the run of its process to which messages were forwarded.
	PeerRuns map[message.BrokerID]int64
}

// MetaNames returns the names of the metadata records that ReadStored reads.
func MetaNames() []string { return []string{metaTimeouts, metaRuns} }

// ReadStored reads the package's metadata from a store.
func ReadStored(st journal.MetaReader) (s Stored, err error) {
	if s.Timeouts, err = readByPeer[time.Duration](st, metaTimeouts); err != nil {
		return s, err
	}
	s.PeerRuns, err = readByPeer[int64](st, metaRuns)
	return s, err
}

// Timeout returns the in-doubt timeout that a peer last asked for, or 0.
func (t *Table) Timeout(peer message.BrokerID) time.Duration {
	return t.timeouts[peer]
}

// SaveTimeout stores the longest in-doubt timeout of a peer's subscriptions, before the first mark
// for that peer. It forgets the peers that have neither subscriptions nor marks.
func (t *Table) SaveTimeout(s *network.Subscription) {
	timeouts, longest := t.timeouts, s.InDoubtTimeout
	for timeout := range t.bridges.InDoubtTimeouts(s.Peer) {
		longest = network.LongerTimeout(longest, timeout)
	}
	if s.InDoubtTimeout == 0 || !s.Hopwire || timeouts[s.Peer] == longest {
		return
	}
	var marked map[message.BrokerID]bool
	gone := func(peer message.BrokerID) bool {
		if t.bridges.InDoubtTimeouts(peer) != nil {
			return false
		}
		if marked == nil {
			marked = t.markedPeers()
		}
		return !marked[peer]
	}
	timeouts[s.Peer] = longest
	writeByPeer(t.journal, metaTimeouts, &t.timeoutsRecord, timeouts, s.Peer, gone)
}

// saveRun stores which run of a peer's process is being forwarded to. If that run ends, its clients
// may have seen messages that it never stored. Nothing waits for this write, because a stale value
// only marks more messages as redelivered.
func (t *Table) saveRun(s *network.Subscription) {
	runs := t.runs
	if runs[s.Peer] == s.Run {
		return
	}
	gone := func(peer message.BrokerID) bool { return !t.peers.Has(peer) }
	runs[s.Peer] = s.Run
	writeByPeer(t.journal, metaRuns, &t.runsRecord, runs, s.Peer, gone)
}

// writeByPeer stores the value of a peer that has changed. When the record is rewritten, it first
// forgets the other peers that are gone.
func writeByPeer[T ~int64](j *journal.Journal, name string, r *peers.Record,
	values map[message.BrokerID]T, changed message.BrokerID, gone func(message.BrokerID) bool) {
	if !r.Append(changed, int64(values[changed])) {
		maps.DeleteFunc(values, func(peer message.BrokerID, _ T) bool {
			return peer != changed && gone(peer)
		})
		r.Rewrite(slices.Sorted(maps.Keys(values)), func(peer message.BrokerID) int64 {
			return int64(values[peer])
		})
	}
	j.PutMeta(name, r.Text)
}

func readByPeer[T ~int64](st journal.MetaReader, name string) (map[message.BrokerID]T, error) {
	text, err := st.Meta(name)
	if err != nil {
		return nil, err
	}
	values := map[message.BrokerID]T{}
	for line := range bytes.Lines(text) {
		number, id, _ := strings.Cut(strings.TrimSpace(string(line)), " ")
		n, err := strconv.ParseInt(number, 10, 64)
		if err == nil {
			id, err = strconv.Unquote(id)
		}
		if err != nil {
			return nil, message.Errorf(message.Corrupt, "the store's %s record has the invalid line"+
				" %q: %w", name, line, err)
		}
		values[message.BrokerID(id)] = T(n)
	}
	return values, nil
}
