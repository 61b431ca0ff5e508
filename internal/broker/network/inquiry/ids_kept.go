package inquiry

import (
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"hopwire/internal/base/loop"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/ingress"
	"hopwire/internal/broker/network/channels"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/store"
)

// This file keeps the copy of a stopped neighbour's ids until that neighbour returns, or until the
// ids have left their window. With a complete copy, this broker need not ask the neighbour.

// keptPrefix, a peer's id and the number of a part are the key of a keptPart in JSON.
const keptPrefix = "ids1/part/" // 1 is its version

// keptPart is a stored part of a copy.
type keptPart struct {
	idsCommand
	Peer message.BrokerID `json:"peer"`
	At   int64            `json:"at"` // when it arrived, in ms since 1970
}

func (p *keptPart) key() string { return keptPrefix + string(p.Peer) + "/" + strconv.Itoa(p.Part) }

// keptIDs is the copy of one neighbour.
type keptIDs struct {
	ids      *ingress.IDCopy
	lastPart int
	keys     []string // of the records that have ids
	// lastKey is the record of the last part, or "" while the copy is incomplete. It outlasts the ids,
	// because it says that the neighbour has no others.
	lastKey string
	expires time.Duration // monotonic
	timer   loop.Timer
}

// hasAllIDsOf reports whether a neighbour has stopped, and has left all of its ids here.
func (x *Exchange) hasAllIDsOf(peer message.BrokerID) bool {
	return x.kept[peer] != nil && x.kept[peer].lastKey != ""
}

// Start is called when the table of peers has been restored.
func (x *Exchange) Start(records []store.Record) {
	x.restoreScopes(records)
	x.restoreKept(records)
	x.channels.Handle(forwardsKind, x.onForwards)
	x.startLastSends()
	if !x.rt.Roaming {
		return
	}
	x.channels.Handle(idsKind, x.onIDs)
	x.channels.Opened.Add(x.linkOpened)
	x.channels.Closed.Add(func(l *channels.Link) { delete(x.takers, l) })
	x.peers.Retired.Add(func(p network.KnownPeer) {
		x.forgetScope(p.ID)
		x.reviewKept(p.ID)
	})
}

func (x *Exchange) linkOpened(l *channels.Link) {
	x.noteScope(l)
	if CanUse(l) {
		if x.kept[l.Peer] != nil {
			x.dropKept(l.Peer) // it answers for itself again, and takes new ids
			x.ingress.AskAgainAboutIDs()
		}
		sendIDs(l, idsCommand{Takes: true})
	}
}

func (x *Exchange) onPart(from *channels.Link, c *idsCommand) {
	p := &keptPart{idsCommand: *c, Peer: from.Peer, At: x.rt.Wall()}
	k := x.keptOf(p.Peer)
	if dest.CheckName(p.Destination) != nil || !x.sharesTarget(scopeOf(from), p.Destination) {
		p.IDs = nil // this broker would not have asked about them
	}
	// After a gap, the copy must never count as complete.
	if p.Part != k.lastPart+1 || k.lastKey != "" {
		sendIDs(from, idsCommand{IsRefused: true})
		return
	}
	isNeeded, fits := x.keep(k, p)
	if !fits {
		sendIDs(from, idsCommand{IsRefused: true})
		return
	}
	k.lastPart++
	if isNeeded && x.rt.Persistent {
		value, _ := json.Marshal(p) // it cannot fail for these types
		x.journal.PutRecord(p.key(), value, nil)
	}
	x.journal.WhenAllDurable(func() { sendIDs(from, idsCommand{IsStored: true}) })
}

func (x *Exchange) keptOf(peer message.BrokerID) *keptIDs {
	if x.kept[peer] == nil {
		x.kept[peer] = &keptIDs{ids: x.ingress.NewIDCopy()}
	}
	return x.kept[peer]
}

// keep adds a part to a copy in memory. isNeeded says whether the part belongs in the store.
func (x *Exchange) keep(k *keptIDs, p *keptPart) (isNeeded, fits bool) {
	if p.IsLast {
		k.lastKey = p.key()
		return true, true
	}
	if len(p.IDs) == 0 {
		return false, true
	}
	ago := time.Duration(max(0, x.rt.Wall()-p.At)) * time.Millisecond
	neededFor, fits := k.ids.Add(p.Destination, p.IDs, ago)
	if neededFor == 0 {
		return false, fits
	}
	k.keys = append(k.keys, p.key())
	if peer := p.Peer; x.rt.Mono()+neededFor > k.expires {
		k.expires = x.rt.Mono() + neededFor
		loop.Stop(&k.timer)
		k.timer = x.rt.After(neededFor, func() {
			if !x.rt.Stopping() {
				x.dropIDs(k)
				x.reviewKept(peer)
			}
		})
	}
	return true, true
}

// reviewKept drops the copy of a peer that will not return. If the peer has handed over, its
// messages live on, so its ids last for their window. Otherwise its messages may be lost with its
// disk, and their repeats must pass.
func (x *Exchange) reviewKept(peer message.BrokerID) {
	k := x.kept[peer]
	if k != nil && !x.peers.Counts(peer) && (len(k.keys) == 0 || !x.peers.HasHandedOver(peer)) {
		x.dropKept(peer)
	}
}

func (x *Exchange) dropKept(peer message.BrokerID) {
	if k := x.kept[peer]; k != nil {
		x.markIncomplete(k)
		x.dropIDs(k)
		delete(x.kept, peer)
	}
}

func (x *Exchange) markIncomplete(k *keptIDs) {
	if k.lastKey != "" {
		x.deleteRecord(k.lastKey)
		k.lastKey = ""
	}
}

func (x *Exchange) dropIDs(k *keptIDs) {
	loop.Stop(&k.timer)
	k.ids.Drop()
	for _, key := range k.keys {
		x.deleteRecord(key)
	}
	k.keys = nil
}

func (x *Exchange) deleteRecord(key string) {
	if x.rt.Persistent {
		x.journal.DeleteRecord(key)
	}
}

func (x *Exchange) restoreKept(records []store.Record) {
	hasLostPart := false // by damage, or because maxDuplicateIds was lowered
	for _, r := range records {
		if !strings.HasPrefix(r.Key, keptPrefix) {
			continue
		}
		var p keptPart
		var isNeeded, fits bool
		if x.rt.Roaming && json.Unmarshal(r.Value, &p) == nil {
			isNeeded, fits = x.keep(x.keptOf(p.Peer), &p)
		}
		if !isNeeded {
			x.deleteRecord(r.Key)
		}
		hasLostPart = hasLostPart || !fits
	}
	for _, peer := range slices.Sorted(maps.Keys(x.kept)) {
		if hasLostPart {
			x.markIncomplete(x.kept[peer])
		}
		x.reviewKept(peer)
	}
}
