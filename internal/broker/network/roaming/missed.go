package roaming

import (
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"strings"

	"hopwire/internal/broker/event"
	"hopwire/internal/broker/journal"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/store"
)

// A request with a Time, which removes scheduled jobs, must also reach the brokers that are away.
// Each broker stores the broadcast for its own absent peers, and continues the flood when such a
// peer is linked again. A broker that has restarted may therefore get a request twice. That is
// harmless, because a late request removes only the jobs that are older than its Time.

const (
	// A missedRequest is stored as JSON, under missedPrefix followed by the Key of its broadcast.
	missedPrefix = "request1/" // 1 is the version of the format
	// maxMissedBytes limits the stored requests, which are also in memory, to about 100,000.
	maxMissedBytes = 32 << 20
	// missedBatch is how many missed requests are sent to a peer before its confirmation is awaited.
	missedBatch = 256
)

// missedRequest is a broadcast, as this broker would have passed it on, and the peers that lack it.
type missedRequest struct {
	Command command            `json:"command"`
	Peers   []message.BrokerID `json:"peers"`
	bytes   int                // the size of the stored record
}

// missedRequests are the requests that wait for absent peers.
type missedRequests struct {
	journal *journal.Journal // nil if the broker is not persistent
	byKey   map[string]*missedRequest
	bytes   int
	// senders are the neighbours that are still sending the requests which this broker has missed.
	senders []*neighbour
}

// RestoreRequests reads the requests that wait for absent peers. Restore the table of peers first.
func (w *Network) RestoreRequests(j *journal.Journal, records []store.Record) {
	m := &w.missed
	m.byKey = map[string]*missedRequest{}
	if w.rt.Persistent {
		m.journal = j
	}
	isGone := func(peer message.BrokerID) bool { return w.scope != Clients || !w.IsKnown(peer) }
	for _, stored := range records {
		if !strings.HasPrefix(stored.Key, missedPrefix) {
			continue
		}
		r := &missedRequest{}
		if json.Unmarshal(stored.Value, r) != nil || r.Command.Broadcast == nil {
			r.Peers = nil
		}
		r.Peers = slices.DeleteFunc(r.Peers, isGone)
		m.save(stored.Key, r)
	}
	w.Directory().Retired.Add(func(p network.KnownPeer) { m.forgetPeer(p.ID) })
}

func (b *broadcast) missedKey() string { return missedPrefix + strconv.FormatUint(b.Key, 10) }

func (m *missedRequests) save(key string, r *missedRequest) {
	m.bytes -= r.bytes
	if len(r.Peers) == 0 {
		delete(m.byKey, key)
		if m.journal != nil {
			m.journal.DeleteRecord(key)
		}
		return
	}
	value, _ := json.Marshal(r) // the request is valid JSON, and the rest cannot fail
	r.bytes = len(value)
	m.bytes += r.bytes
	m.byKey[key] = r
	if m.journal != nil {
		m.journal.PutRecord(key, value, nil)
	}
}

// keysFor returns the keys of the requests that a peer lacks.
func (m *missedRequests) keysFor(peer message.BrokerID) []string {
	keys := slices.DeleteFunc(slices.Collect(maps.Keys(m.byKey)), func(key string) bool {
		return !slices.Contains(m.byKey[key].Peers, peer)
	})
	slices.Sort(keys)
	return keys
}

// settle records that a request no longer waits for a peer.
func (m *missedRequests) settle(key string, peer message.BrokerID) {
	if r := m.byKey[key]; r != nil {
		r.Peers = slices.DeleteFunc(r.Peers, func(p message.BrokerID) bool { return p == peer })
		m.save(key, r)
	}
}

func (m *missedRequests) forgetPeer(peer message.BrokerID) {
	for _, key := range m.keysFor(peer) {
		m.settle(key, peer)
	}
}

// keepForAbsent stores a broadcast's request for the peers that are away, and then calls done.
func (w *Network) keepForAbsent(x *command, done func(failed bool)) {
	m := &w.missed
	key := x.Broadcast.missedKey()
	absent := w.absentFor(x)
	if len(absent) == 0 || m.byKey[key] != nil {
		done(false)
		return
	}
	if m.bytes >= maxMissedBytes {
		name := w.Directory().Label(absent[0])
		w.rt.Report(event.Event{Kind: event.PeerWarning, Reason: message.BridgeDown, Of: name,
			Text: "a removal of scheduled messages will not reach " + name + ", because too many wait" +
				" for absent peers; start that broker and repeat the removal, or retire it"})
		done(true)
		return
	}
	late := broadcast{Key: x.Broadcast.Key, Late: x.Broadcast.text(), Users: x.Broadcast.Users,
		Time: x.Broadcast.Time}
	m.save(key, &missedRequest{Peers: absent,
		Command: command{Broadcast: &late, Echo: true, Path: x.Path, Hops: x.Hops}})
	if m.journal == nil {
		done(false)
		return
	}
	m.journal.WhenDurable(func() { done(false) })
}

// absentFor returns the peers for which a broadcast must be kept.
func (w *Network) absentFor(x *command) (absent []message.BrokerID) {
	if w.scope != Clients || x.Broadcast.Time == 0 || len(x.Path) >= x.Hops {
		return nil
	}
	for _, p := range w.Directory().Peers(network.PeerAway) {
		if !w.outside[p.ID] && !slices.Contains(x.Path, p.ID) {
			absent = append(absent, p.ID)
		}
	}
	return absent
}

// sendMissed sends a peer the requests that it has missed, when its link opens. They do not wait
// for the advisories, because a starting peer fires its jobs once it has those. A request that is
// not confirmed waits for the next link.
func (w *Network) sendMissed(n *neighbour) {
	var unsent []command
	for _, key := range w.missed.keysFor(n.Peer) {
		if x := w.missed.byKey[key].Command; n.mayCross(&x) {
			unsent = append(unsent, x)
		} else {
			w.missed.settle(key, n.Peer)
		}
	}
	w.sendBatches(n, unsent)
}

// sendBatches sends missed requests, missedBatch at a time. It also sends requests that a parallel
// link has delivered meanwhile, because the peer waits for as many as command.Missed announced.
func (w *Network) sendBatches(n *neighbour, unsent []command) {
	if len(unsent) == 0 || w.byLink[n.Link] != n {
		return
	}
	batch := unsent[:min(len(unsent), missedBatch)]
	confirm, unanswered := collect(func(bool) { w.sendBatches(n, unsent[len(batch):]) })
	for i, x := range batch {
		x.Missed = len(unsent) - i
		x.ID = w.newID()
		w.setClock(x.Broadcast)
		*unanswered++
		w.await(&x, []*neighbour{n}, nil, func(incomplete bool) {
			if !incomplete {
				w.missed.settle(x.Broadcast.missedKey(), n.Peer)
			}
			confirm(incomplete)
		})
		n.send(&x)
	}
	confirm(false)
}

// noteSender records whether a neighbour will send more missed requests after x. It then clears
// x.Missed, which must not be passed on to other links.
func (m *missedRequests) noteSender(from *neighbour, x *command) {
	if x.Missed == 0 {
		return
	}
	m.senders = without(m.senders, from)
	if x.Missed > 1 {
		m.senders = append(m.senders, from)
	}
	x.Missed = 0
}

// AwaitsRequests reports whether a neighbour is still sending requests that this broker has missed.
func (w *Network) AwaitsRequests() bool { return len(w.missed.senders) > 0 }

// maxOutside limits Network.outside. A peer without a store has a new id at each start.
const maxOutside = 10_000

// noteOutside records that no link to a peer takes part in the scope. No request is stored for it.
func (w *Network) noteOutside(peer message.BrokerID) {
	if len(w.outside) >= maxOutside {
		clear(w.outside)
	}
	if !w.IsNeighbour(peer) {
		w.outside[peer] = true
		w.missed.forgetPeer(peer)
	}
}
