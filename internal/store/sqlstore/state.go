package sqlstore

import (
	"fmt"
	"maps"

	"hopwire/internal/domain/message"
	"hopwire/internal/store"
	"hopwire/internal/store/record"
)

// state is what the master keeps in memory, so that a write needs no read.
type state struct {
	counters
	dests   map[store.DestID]destState
	peers   map[store.DestID]map[message.BrokerID]peerState
	jobs    map[message.Destination]store.JobTotal
	windows map[windowKey]*message.SequenceWindow // some of the recently written ones
	// bytes is the size of all jobs and messages, except those in topic logs.
	bytes int64
}

// counters are the columns of hopwire_state that change with each write.
type counters struct{ commits, logBytes int64 }

// destState is the part of a header that writes are checked against.
type destState struct {
	role       record.Role
	definition *record.Definition
	ranges     store.Header // only Head, Reserved and those of the Bands
	count      int64
	bytes      int64 // 0 for topic logs and subscriptions
}

func destStateOf(h *store.Header) destState {
	d := destState{role: record.RoleOf(h), definition: record.DefinitionOf(h), count: h.Count,
		ranges: store.Header{Head: h.Head, Reserved: h.Reserved}}
	for _, b := range h.Bands {
		d.ranges.Bands = append(d.ranges.Bands, store.Band{Head: b.Head, Reserved: b.Reserved})
	}
	if d.role == record.RoleQueue || d.role == record.RolePrepared {
		d.bytes = h.Bytes
	}
	return d
}

// load reads the state. Its time does not depend on the number of messages.
func (s *Store) load() error {
	st := &s.state
	st.dests, st.jobs = map[store.DestID]destState{}, map[message.Destination]store.JobTotal{}
	st.peers = map[store.DestID]map[message.BrokerID]peerState{}
	st.windows = map[windowKey]*message.SequenceWindow{}
	headers, err := s.Headers()
	if err != nil {
		return err
	}
	for i := range headers {
		d := destStateOf(&headers[i])
		st.dests[headers[i].ID] = d
		st.bytes += d.bytes
	}
	totals, err := s.JobTotals()
	if err != nil {
		return err
	}
	for _, t := range totals {
		st.jobs[t.Destination] = t
		st.bytes += t.Bytes
	}
	peers, err := s.entries(PeerEntry)
	if err != nil {
		return err
	}
	for _, e := range peers {
		p, err := parsePeer(e.Value)
		if err != nil {
			return corrupt(fmt.Sprintf("the duplicate detection of destination %d", e.Dest), err)
		}
		st.setPeer(store.DestID(e.Dest), message.BrokerID(e.Name), p)
	}
	s.usedBytes.Store(st.bytes + st.logBytes)
	return nil
}

func (st *state) setPeer(id store.DestID, name message.BrokerID, p peerState) {
	if st.peers[id] == nil {
		st.peers[id] = map[message.BrokerID]peerState{}
	}
	st.peers[id][name] = p
}

// maxWindows bounds state.windows, to about 5 MB with the default size of a window.
const maxWindows = 4096

// update brings the state up to date with a plan that was committed.
func (st *state) update(p *plan) {
	if len(st.windows) > maxWindows {
		clear(st.windows)
	}
	for id, d := range p.dests {
		st.bytes -= st.dests[id].bytes
		if d.dropped {
			delete(st.dests, id)
			delete(st.peers, id)
			maps.DeleteFunc(st.windows, func(key windowKey, _ *message.SequenceWindow) bool {
				return key.dest == id
			})
		}
		if d.hasHeader {
			st.dests[id] = d.destState
			st.bytes += d.bytes
		}
		for name, peer := range d.peers {
			st.setPeer(id, name, peer.peerState)
		}
		for producer, w := range d.windows {
			st.windows[windowKey{id, producer}] = w
		}
	}
	for to, t := range p.jobTotals {
		st.bytes += t.Bytes - st.jobs[to].Bytes
		st.jobs[to] = t
		if t.Count == 0 {
			delete(st.jobs, to)
		}
	}
}
