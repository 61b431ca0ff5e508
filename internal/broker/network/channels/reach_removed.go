package channels

import (
	"maps"
	"slices"
	"strconv"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// A link that has closed still counts for the queries of reach.go, because its sender may only be
// down. This file ends that when the link's connector may have been removed.
//
// On each link that does not route, the sender says since when it has had all its connectors: since
// its start, or since it last removed one. A query carries that time of the message's origin. A
// closed link from the origin with an earlier time would have opened again if it still existed.

// sinceCommand has that time, in milliseconds on the network clock.
const sinceCommand = "connectors-since"

// removals is the part of Distances that belongs to this file.
type removals struct {
	since      int64 // 0 until a link needs it
	sinceOfAll map[message.BrokerID]int64
}

func (d *Distances) handleRemovals() {
	d.sinceOfAll = map[message.BrokerID]int64{}
	d.t.Handle(sinceCommand, d.onSince)
	d.t.Opened.Add(d.sendSince)
	d.t.directory.Retired.Add(func(network.KnownPeer) {
		maps.DeleteFunc(d.sinceOfAll, func(id message.BrokerID, _ int64) bool {
			return !d.t.directory.Counts(id)
		})
	})
}

func (d *Distances) sendSince(l *Link) {
	if !l.Forwards || l.Terms.Routed {
		return
	}
	if d.since == 0 {
		d.since = d.t.Clock.Millis()
	}
	l.Send(sinceCommand, strconv.FormatInt(d.since, 10))
}

func (d *Distances) onSince(l *Link, body string) (valid bool) {
	since, err := strconv.ParseInt(body, 10, 64)
	if err != nil {
		return false
	}
	l.reach.peerSince = since
	if d.t.directory.Counts(l.Peer) {
		d.sinceOfAll[l.Peer] = since
	}
	return true
}

// NoteRemoval is called when a network connector of this broker has been removed, and its links
// have closed.
func (d *Distances) NoteRemoval(connector string) {
	d.sources = slices.DeleteFunc(d.sources, func(l *Link) bool {
		return l.Closed && l.Dialled && l.Terms.Connector == connector
	})
	d.since = max(d.since+1, d.t.Clock.Millis())
	for _, l := range d.t.all {
		d.sendSince(l)
	}
	d.Review()
}

// mayBeRemoved reports whether a link from an origin has closed before the origin's last start, or
// before it last removed a connector.
func (l *Link) mayBeRemoved(origin Origin) bool {
	return l.Closed && l.reach.peerSince != 0 && l.reach.peerSince < origin.Since
}
