package peers

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"time"

	"hopwire/internal/broker/event"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/store"
)

// The keys of the records are these prefixes and a peer's id.
const (
	// namePrefix has the name of a peer that may return. A store before 0.6.0 has only this record.
	namePrefix = "neighbour/id/"
	// rowPrefix has a rowRecord in JSON.
	rowPrefix  = "neighbour/state/"
	rowVersion = 1
)

// aloneKey is that of a record which says that no broker has linked with this one after its start.
const aloneKey = "neighbour/none"

const (
	// maxRows limits the table, because any user may claim to be a peer.
	maxRows = 10_000
	// reviewEvery is the interval at which the peers that are away are looked at. The first look is
	// that long after the start, so a network that was shut down for a month retires nobody.
	reviewEvery = time.Hour
	retentionMs = RetentionDays * 24 * 60 * 60 * 1000
)

// row is what the table knows of one broker.
type row struct {
	rowRecord
	id       message.BrokerID
	links    int
	isStored bool // it has a rowRecord in the store
	// isFirstSeen is false for a peer that has returned after its retirement.
	isFirstSeen bool
	emptiedAt   time.Time // see network.KnownPeer
}

// rowRecord is the stored part of a row. A peer that comes and goes within reviewEvery has none.
type rowRecord struct {
	Version int `json:"version"`
	// IsPeer is false for a broker of which this one has only heard that it is retired.
	IsPeer bool   `json:"peer,omitempty"`
	Name   string `json:"name,omitempty"`
	// AwaySince is in milliseconds since the epoch, and 0 while it has a link.
	AwaySince int64               `json:"awaySince,omitempty"`
	Cause     network.RetireCause `json:"cause,omitempty"` // "" unless it is retired
	// Latest is the latest news of it. Its ID is not stored.
	Latest News `json:"latest,omitzero"`
}

// state may be called on nil.
func (r *row) state() network.PeerState {
	switch {
	case r == nil || !r.IsPeer:
		return network.PeerUnknown
	case r.links > 0:
		return network.PeerLinked
	case r.Cause != "":
		return network.PeerRetired
	}
	return network.PeerAway
}

func (r *row) snapshot() network.KnownPeer {
	p := network.KnownPeer{ID: r.id, Name: r.Name, State: r.state(), Cause: r.Cause}
	if p.State == network.PeerAway {
		p.AwaySince = time.UnixMilli(r.AwaySince)
	}
	if r.Cause == network.Replaced {
		p.EmptiedAt = r.emptiedAt
	}
	return p
}

// State returns the state of a peer.
func (d *Directory) State(peer message.BrokerID) network.PeerState { return d.rows[peer].state() }

// Peer returns the row of a peer. It has only the id if the state is network.PeerUnknown.
func (d *Directory) Peer(id message.BrokerID) network.KnownPeer {
	if r := d.rows[id]; r != nil {
		return r.snapshot()
	}
	return network.KnownPeer{ID: id}
}

// Counts reports whether a peer is linked or away.
func (d *Directory) Counts(peer message.BrokerID) bool {
	state := d.State(peer)
	return state == network.PeerLinked || state == network.PeerAway
}

// Peers returns the peers in any of the given states, sorted by name.
func (d *Directory) Peers(states ...network.PeerState) (all []network.KnownPeer) {
	for _, r := range d.rows {
		if slices.Contains(states, r.state()) {
			all = append(all, r.snapshot())
		}
	}
	slices.SortFunc(all, func(x, y network.KnownPeer) int {
		return cmp.Or(cmp.Compare(x.Name, y.Name), cmp.Compare(x.ID, y.ID))
	})
	return all
}

// AnyAway reports whether a peer is away.
func (d *Directory) AnyAway() bool { return d.inState[network.PeerAway] > 0 }

// Counted returns the number of peers that are linked or away.
func (d *Directory) Counted() int {
	return d.inState[network.PeerLinked] + d.inState[network.PeerAway]
}

// AnyCounts reports whether a peer is linked or away.
func (d *Directory) AnyCounts() bool { return d.AnyAway() || d.inState[network.PeerLinked] > 0 }

// MayHaveUnknownPeers reports whether the broker has no record of a peer, nor of running alone. It
// may be a single broker, or a member of a network that has lost its disk.
func (d *Directory) MayHaveUnknownPeers() bool {
	return !d.wasAlone && !d.AnyCounts() && d.inState[network.PeerRetired] == 0
}

// NoteIfAlone is called when the peers have had time to link after the start.
func (d *Directory) NoteIfAlone() {
	if d.MayHaveUnknownPeers() && !d.rt.Stopping() {
		d.wasAlone = true
		d.putRecord(aloneKey, []byte("true"))
	}
}

// HasSeveralNames reports whether the peers that are linked or away have more than one name.
func (d *Directory) HasSeveralNames() bool {
	names := 0
	for _, r := range d.lastByName {
		if d.Counts(r.id) {
			names++
		}
		if names > 1 {
			return true
		}
	}
	return false
}

// change applies a change to a row, and keeps the counts.
func (d *Directory) change(r *row, apply func()) {
	d.inState[r.state()]--
	apply()
	d.inState[r.state()]++
}

// rowOf returns the row of a broker, and adds one if necessary. It returns nil if there is no room.
func (d *Directory) rowOf(id message.BrokerID) *row {
	if d.rows[id] == nil && (len(d.rows) < maxRows || d.forgetOneRetired()) {
		d.rows[id] = &row{id: id}
	}
	return d.rows[id]
}

// forgetOneRetired removes the row that has not counted for the longest time, if there is one.
func (d *Directory) forgetOneRetired() bool {
	if d.inState[network.PeerLinked]+d.inState[network.PeerAway] == len(d.rows) {
		return false
	}
	gone := slices.DeleteFunc(d.sortedRows(), func(r *row) bool { return d.Counts(r.id) })
	d.forget(slices.MinFunc(gone, func(x, y *row) int {
		return cmp.Compare(x.AwaySince, y.AwaySince)
	}))
	return true
}

func (d *Directory) sortedRows() []*row {
	return slices.SortedFunc(maps.Values(d.rows), func(x, y *row) int {
		return cmp.Compare(x.id, y.id)
	})
}

func (d *Directory) forget(r *row) {
	d.inState[r.state()]--
	delete(d.rows, r.id)
	if d.lastByName[r.Name] == r {
		delete(d.lastByName, r.Name)
	}
	d.deleteRecord(namePrefix + string(r.id))
	if r.isStored {
		d.deleteRecord(rowPrefix + string(r.id))
	}
}

// ChannelOpened records a link to a Hopwire peer. isTrusted is channels.Link.Trusted.
func (d *Directory) ChannelOpened(peer message.BrokerID, name string, isTrusted bool) {
	if d.rt.Roaming && isTrusted && d.State(peer) != network.PeerLinked {
		defer d.replaceAwayNamesakes(peer, name)
	}
	isNew := !d.Counts(peer)
	if isNew {
		defer d.replaceNamesake(d.lastByName[name], peer, isTrusted)
	}
	r := d.rowOf(peer)
	if r == nil {
		return
	}
	if isNew {
		r.isFirstSeen = !r.IsPeer
	}
	if isNew || r.Name != name {
		d.setName(r, name)
		d.putRecord(namePrefix+string(peer), []byte(name))
	}
	d.change(r, func() {
		r.links++
		r.IsPeer = true
		r.AwaySince = 0
		r.Cause = ""
	})
	if r.Latest.Retired && (isTrusted || !d.rt.Roaming) {
		d.announce(r, false)
	} else if r.isStored {
		d.store(r)
	}
}

func (d *Directory) setName(r *row, name string) {
	if d.lastByName[r.Name] == r {
		delete(d.lastByName, r.Name)
	}
	r.Name = name
	d.lastByName[name] = r
}

// successor is a broker that has linked under the name of another peer.
type successor struct {
	id        message.BrokerID
	isTrusted bool
}

// replaceNamesake ends the peer that had a new peer's name. A broker without a store, or with a new
// one, returns under its name with another id.
func (d *Directory) replaceNamesake(earlier *row, peer message.BrokerID, isTrusted bool) {
	switch {
	case earlier == nil, earlier.id == peer, d.rows[earlier.id] != earlier:
	case earlier.state() == network.PeerLinked:
		// Its host may have died unnoticed, or two brokers have one name. The end of its link decides.
		d.successors[earlier.id] = successor{peer, isTrusted}
		d.NameReused.Notify(earlier.id)
	case earlier.Cause == network.Removed:
	case isTrusted:
		d.replace(earlier, peer)
		// At once, so that what was kept for it is settled before its successor says anything.
		d.Retired.Notify(earlier.snapshot())
	case d.rt.Roaming: // the other's subscriptions would be adopted, and no start would wait for it
	default:
		d.forgetForUntrusted(earlier)
	}
}

// replaceAwayNamesakes ends the peers that are away and have the name of a trusted peer that has
// linked. With roamingClients, brokers have different names. Such a peer is left over if its
// successor came while its link seemed alive, and this broker ended before that link did.
func (d *Directory) replaceAwayNamesakes(peer message.BrokerID, name string) {
	var away []message.BrokerID
	for id, r := range d.rows {
		if r.Name == name && r.state() == network.PeerAway {
			away = append(away, id)
		}
	}
	slices.Sort(away)
	for _, id := range away {
		d.replaceNamesake(d.rows[id], peer, true)
	}
}

// forgetForUntrusted forgets a peer whose name an untrusted broker has taken. That broker could
// have chosen the name to harm the peer, so the listeners of Retired do not run.
func (d *Directory) forgetForUntrusted(r *row) {
	d.forget(r)
	d.rt.Soon(func() { // a bridge that is ending has settled its messages by then
		if d.rows[r.id] == nil && !d.rt.Stopping() {
			d.Forgotten.Notify(network.KnownPeer{ID: r.id})
		}
	})
}

// replace retires a peer that has a successor, and forgets its own predecessors: a broker without a
// store has a new id at each start.
func (d *Directory) replace(old *row, by message.BrokerID) {
	for _, r := range d.sortedRows() {
		if r != old && r.Name == old.Name && r.Cause == network.Replaced {
			d.forget(r)
		}
	}
	d.markRetired(old, network.Replaced)
	old.emptiedAt = time.Time{}
	if r := d.rows[by]; r != nil && r.isFirstSeen && old.Name != network.DefaultBrokerName {
		old.emptiedAt = time.UnixMilli(d.rt.Wall())
		d.rt.Emit(event.Event{Kind: event.PeerEmptied, Peer: old.Name, Of: old.Name,
			Text: old.Name + " has returned with an empty store; if its volume is not mounted, stop it" +
				" and mount the volume"})
	}
}

// ChannelClosed records the end of a link that ChannelOpened has reported. wasDead means that the
// link has brought nothing since NameReused was notified of its peer.
func (d *Directory) ChannelClosed(peer message.BrokerID, wasDead bool) {
	r := d.rows[peer]
	if r.state() != network.PeerLinked { // the table was full
		return
	}
	d.change(r, func() { r.links-- })
	if r.links > 0 {
		return
	}
	r.AwaySince = d.rt.Wall()
	next, hasNext := d.successors[peer]
	delete(d.successors, peer)
	// With roamingClients, brokers have different names. Elsewhere several may share one, so the peer
	// counts as replaced only if it had died before its name was reused.
	isSucceeded := (hasNext && wasDead) || (d.rt.Roaming && d.State(next.id) == network.PeerLinked)
	switch {
	case r.Latest.Retired:
		d.retire(r, network.Removed)
	case isSucceeded && next.isTrusted:
		d.replace(r, next.id)
		d.notifyRetired(r)
	case isSucceeded && !d.rt.Roaming:
		d.forgetForUntrusted(r)
	default:
		d.reviewLater()
	}
}

func (d *Directory) reviewLater() {
	if d.review == nil && d.AnyAway() {
		d.review = d.rt.After(reviewEvery, d.reviewAway)
	}
}

// reviewAway stores since when peers have been away, and retires them after RetentionDays.
func (d *Directory) reviewAway() {
	d.review = nil
	if d.rt.Stopping() {
		return
	}
	for _, r := range d.sortedRows() {
		switch {
		case r.state() != network.PeerAway:
		case d.rt.Wall()-r.AwaySince > retentionMs:
			d.retire(r, network.LongAway)
		default:
			d.store(r)
		}
	}
	d.reviewLater()
}

// store writes the rowRecord of a row, or deletes it if the record of the name says as much.
func (d *Directory) store(r *row) {
	key := rowPrefix + string(r.id)
	r.isStored = r.AwaySince != 0 || r.Latest.Time != 0
	if !r.isStored {
		d.deleteRecord(key)
		return
	}
	r.Version = rowVersion
	value, _ := json.Marshal(r.rowRecord) // it cannot fail for these types
	d.putRecord(key, value)
}

func (d *Directory) putRecord(key string, value []byte) {
	if d.rt.Persistent {
		d.journal.PutRecord(key, value, nil)
	}
}

func (d *Directory) deleteRecord(key string) {
	if d.rt.Persistent {
		d.journal.DeleteRecord(key)
	}
}

// Restore reads the table from a store's records. In a later event it notifies Retired of each peer
// that is retired, because a crash may have undone what the listeners did.
func (d *Directory) Restore(records []store.Record) {
	names := map[message.BrokerID]string{}
	for _, stored := range records {
		if id, ok := strings.CutPrefix(stored.Key, namePrefix); ok {
			names[message.BrokerID(id)] = string(stored.Value)
		} else if id, ok := strings.CutPrefix(stored.Key, rowPrefix); ok {
			d.restoreRow(message.BrokerID(id), stored.Value)
		} else if stored.Key == aloneKey {
			d.wasAlone = true
		}
	}
	for id, name := range names {
		r := cmp.Or(d.rows[id], &row{id: id})
		d.rows[id] = r
		r.IsPeer = true
		r.Name = name
		if r.Cause != "" && r.Cause != network.LongAway { // an older release has linked it since
			r.rowRecord = rowRecord{IsPeer: true, Name: name}
		}
	}
	for _, r := range d.sortedRows() {
		d.resume(r)
	}
	for _, r := range d.sortedRows() {
		if r.state() == network.PeerAway && r.Latest.Retired {
			d.retire(r, network.Removed) // this broker ended before the peer's link did
		}
	}
	d.reviewLater()
}

func (d *Directory) restoreRow(id message.BrokerID, value []byte) {
	r := &row{id: id, isStored: true}
	isReadable := json.Unmarshal(value, &r.rowRecord) == nil && r.Version == rowVersion
	if !isReadable || (!r.IsPeer && d.isStale(r.Latest)) {
		d.deleteRecord(rowPrefix + string(id))
		return
	}
	// The record of its name says whether a peer that is not retired still counts.
	r.IsPeer = r.Cause != ""
	d.rows[id] = r
}

// resume puts a restored row into effect.
func (d *Directory) resume(r *row) {
	if !r.IsPeer {
		return
	}
	d.inState[r.state()]++
	r.AwaySince = cmp.Or(r.AwaySince, d.rt.Wall())
	if d.lastByName[r.Name] == nil || r.Cause == "" {
		d.lastByName[r.Name] = r
	}
	if r.Cause != "" {
		d.notifyRetired(r)
	}
}
