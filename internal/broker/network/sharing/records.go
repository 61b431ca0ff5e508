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
	// borrowerPrefix differs from recordPrefix, because every record under recordPrefix has member
	// routes.
	borrowerPrefix = "share-borrower/"
	recordVersion  = 1
)

// record is the stored form of memberRoutes or of a borrower. The record that marks a group as
// REMOTE has only the version.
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

// memberRoutes are the routes that a peer last advertised for a group, restricted to what the link
// may carry. They outlive the link, so that the group keeps its messages during an outage.
type memberRoutes struct {
	record
	link   *link // nil while the link to the peer is down
	stored []byte
}

func (g *group) key() string { return recordPrefix + strconv.FormatUint(uint64(g.sub.Dest.ID), 10) }

func (g *group) keyOf(mr *memberRoutes) string {
	return fmt.Sprintf("%s/%s %s %t", g.key(), mr.Peer, mr.Connector, mr.Dialled)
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

// setRoutes replaces the member routes of a link.
func (g *group) setRoutes(l *link, routes []route) {
	now := &memberRoutes{link: l, Version: recordVersion, Peer: l.Peer,
		PeerName: l.PeerName, Connector: l.Terms.Connector, Dialled: l.Dialled, Routes: routes}
	sameConnector := func(mr *memberRoutes) bool {
		return mr.Connector == now.Connector && mr.Dialled == now.Dialled
	}
	same := func(mr *memberRoutes) bool { return mr.Peer == now.Peer && sameConnector(mr) }
	g.dropRoutes(func(mr *memberRoutes) bool {
		if same(mr) {
			return routes == nil
		}
		// These routes are outdated, because the peer has a new id or the connector a new name.
		return mr.link == nil && mr.PeerName == now.PeerName && (routes != nil || sameConnector(mr))
	})
	if routes == nil {
		return
	}
	i := slices.IndexFunc(g.advertised, same)
	if i < 0 {
		i = len(g.advertised)
		g.advertised = append(g.advertised, &memberRoutes{})
	}
	if g.advertised[i].link != l {
		l.groups++
	}
	now.stored = now.withoutWindows()
	if g.t.Runtime.Persistent && !bytes.Equal(now.stored, g.advertised[i].stored) {
		g.t.Journal.PutRecord(g.keyOf(now), now.stored, nil)
	}
	g.advertised[i] = now
}

func (r record) withoutWindows() []byte {
	r.Routes = slices.Clone(r.Routes)
	for i := range r.Routes {
		r.Routes[i].dropWindow()
	}
	return encode(r)
}

func (g *group) erase(mr *memberRoutes) {
	if mr.link != nil {
		mr.link.groups--
	}
	if g.t.Runtime.Persistent {
		g.t.Journal.DeleteRecord(g.keyOf(mr))
	}
}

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

// Restore finds the groups among the durable subscriptions, and their member routes among a store's
// records. It removes the groups that have neither a session nor member routes, so the sessions
// must be restored first.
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
	mr := &memberRoutes{stored: r.Value}
	if json.Unmarshal(r.Value, &mr.record) != nil || mr.Version != recordVersion ||
		slices.ContainsFunc(mr.Routes, func(r route) bool { return !r.valid(mr.Peer) }) {
		g.t.Runtime.Emit(event.Event{Kind: event.StoreProblem, Reason: message.Unreadable,
			Dest: g.topic(), Text: "a record of shared subscription " + g.name + " cannot be read, so" +
				" members on other brokers are unknown until their links are up"})
		return false
	}
	switch {
	case r.Key == g.key():
		g.sub.Remote = true
	case strings.HasPrefix(r.Key, borrowerPrefix):
		p := g.addBorrower(mr.Peer, mr.PeerName)
		p.timeout = mr.InDoubtTimeout
		p.restored = true
		p.absence.Timeout = p.timeout
		p.absence.Restart(g.t.Runtime.Mono())
		g.awaitPeer(p)
	default:
		g.advertised = append(g.advertised, mr)
		g.t.notePeer(mr.Peer)
	}
	return true
}
