package sharing

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"hopwire/internal/broker/event"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/store"
)

const (
	recordPrefix = "share/"
	// borrowerPrefix is separate, because earlier releases take each record of a group for an offer.
	borrowerPrefix = "share-borrower/"
	recordVersion  = 1
)

// record is the stored form of an offer or of a borrower. That of dest.Durable.Remote has only the
// version.
type record struct {
	Version  int              `json:"version"`
	Peer     message.BrokerID `json:"peer,omitempty"`
	PeerName string           `json:"peerName,omitempty"`
	// Connector and Dialled distinguish the links to one peer.
	Connector string  `json:"connector,omitempty"`
	Dialled   bool    `json:"dialled,omitempty"`
	Routes    []route `json:"routes,omitempty"`
	// InDoubtTimeout is set for a borrower, in nanoseconds.
	InDoubtTimeout time.Duration `json:"inDoubtTimeout,omitempty"`
}

// offer is what a peer last offered for a group, as the link's terms admit it. It outlives the
// link, so that the group keeps its messages during an outage.
type offer struct {
	record
	link   *link // nil while it is down
	stored []byte
}

func (g *group) key() string { return recordPrefix + strconv.FormatUint(uint64(g.sub.Dest.ID), 10) }

func (g *group) keyOf(o *offer) string {
	return fmt.Sprintf("%s/%s %s %t", g.key(), o.Peer, o.Connector, o.Dialled)
}

func (g *group) keyOfBorrower(p *borrower) string {
	return fmt.Sprintf("%s%d/%s", borrowerPrefix, g.sub.Dest.ID, p.peer)
}

func (g *group) storeBorrower(p *borrower) {
	if g.t.Runtime.Persistent {
		r := record{Version: recordVersion, Peer: p.peer, PeerName: p.name, InDoubtTimeout: p.timeout}
		g.t.Journal.PutRecord(g.keyOfBorrower(p), encode(r), nil)
	}
}

func (g *group) eraseBorrower(p *borrower) {
	if g.t.Runtime.Persistent {
		g.t.Journal.DeleteRecord(g.keyOfBorrower(p))
	}
}

// setOffer replaces the offer of a link.
func (g *group) setOffer(l *link, routes []route) {
	now := &offer{link: l, record: record{Version: recordVersion, Peer: l.Peer, PeerName: l.PeerName,
		Connector: l.Terms.Connector, Dialled: l.Dialled, Routes: routes}}
	sameConnector := func(o *offer) bool {
		return o.Connector == now.Connector && o.Dialled == now.Dialled
	}
	same := func(o *offer) bool { return o.Peer == now.Peer && sameConnector(o) }
	g.dropOffers(func(o *offer) bool {
		if same(o) {
			return routes == nil
		}
		// The peer has a new id, or the connector a new name.
		return o.link == nil && o.PeerName == now.PeerName && (routes != nil || sameConnector(o))
	})
	if routes == nil {
		return
	}
	i := slices.IndexFunc(g.offers, same)
	if i < 0 {
		i = len(g.offers)
		g.offers = append(g.offers, &offer{})
	}
	if g.offers[i].link != l {
		l.offered++
	}
	now.stored = now.withoutWindows()
	if g.t.Runtime.Persistent && !bytes.Equal(now.stored, g.offers[i].stored) {
		g.t.Journal.PutRecord(g.keyOf(now), now.stored, nil)
	}
	g.offers[i] = now
}

func (r record) withoutWindows() []byte {
	r.Routes = slices.Clone(r.Routes)
	for i := range r.Routes {
		r.Routes[i].dropWindow()
	}
	return encode(r)
}

func (g *group) erase(o *offer) {
	if o.link != nil {
		o.link.offered--
	}
	if g.t.Runtime.Persistent {
		g.t.Journal.DeleteRecord(g.keyOf(o))
	}
}

// setRemote sets and stores dest.Durable.Remote.
func (g *group) setRemote(remote bool) {
	switch {
	case g.sub.Remote == remote || !g.t.Runtime.Persistent:
	case remote:
		g.t.Journal.PutRecord(g.key(), encode(record{Version: recordVersion}), nil)
	default:
		g.t.Journal.DeleteRecord(g.key())
	}
	g.sub.Remote = remote
}

// Restore finds the groups among the durable subscriptions, and their offers among a store's
// records. It removes the groups that have neither a session nor an offer, so the sessions must be
// restored first.
func (t *Table) Restore(records []store.Record) {
	t.restoreConsumed(records)
	byID := map[string]*group{}
	for _, s := range t.Dests.Durables() {
		if network.IsGroup(s.Key) {
			g := t.group(s.Key.Name)
			g.setSubscription(s)
			byID[strings.TrimPrefix(g.key(), recordPrefix)] = g
		}
	}
	for _, r := range records {
		rest, ok := strings.CutPrefix(r.Key, recordPrefix)
		if !ok {
			rest, ok = strings.CutPrefix(r.Key, borrowerPrefix)
		}
		id, _, _ := strings.Cut(rest, "/")
		if ok && (byID[id] == nil || !byID[id].restore(r)) {
			t.Journal.DeleteRecord(r.Key)
		}
	}
	for _, g := range slices.Clone(t.groups) {
		g.update()
	}
}

func (g *group) restore(r store.Record) bool {
	o := &offer{stored: r.Value}
	if json.Unmarshal(r.Value, &o.record) != nil || o.Version != recordVersion ||
		slices.ContainsFunc(o.Routes, func(r route) bool { return !r.valid(o.Peer) }) {
		g.t.Runtime.Emit(event.Event{Kind: event.StoreProblem, Reason: message.Unreadable,
			Dest: g.topic(), Text: "a record of shared subscription " + g.name + " cannot be read, so" +
				" members on other brokers are unknown until their links are up"})
		return false
	}
	switch {
	case r.Key == g.key():
		g.sub.Remote = true
	case strings.HasPrefix(r.Key, borrowerPrefix):
		p := g.addBorrower(o.Peer, o.PeerName)
		p.timeout = o.InDoubtTimeout
		p.restored = true
		p.absence.Timeout = p.timeout
		p.absence.Restart(g.t.Runtime.Mono())
		g.awaitPeer(p)
	default:
		g.offers = append(g.offers, o)
		g.t.notePeer(o.Peer)
	}
	return true
}
