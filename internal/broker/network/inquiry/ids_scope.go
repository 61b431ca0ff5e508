package inquiry

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"

	"hopwire/internal/broker/access"
	"hopwire/internal/broker/network/channels"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/store"
)

// A neighbour that is away casts doubt only on the ids about which it would have been asked. This
// file remembers the terms and the user of its last link for that purpose.

// scope says about which destinations' ids a neighbour is asked.
type scope struct {
	terms *network.LinkTerms
	perms *access.Permissions
}

// scopeOf returns the scope of an open link. During a hand-over no queue crosses the link, but the
// two brokers still share the ids of those queues.
func scopeOf(l *channels.Link) scope {
	return scope{terms: l.Terms.BeforeHandOver(), perms: l.Permissions}
}

// sharesTarget reports whether a link carries a destination, or one that gets its messages.
// Otherwise the peer's destination of that name is another one, with ids of its own.
func (x *Exchange) sharesTarget(s scope, name message.Destination) bool {
	carries := func(d message.Destination) bool {
		return s.terms.Permits(d) && s.perms.Has(access.Read, d)
	}
	return slices.ContainsFunc(name.Split(), carries) ||
		slices.ContainsFunc(x.dests.Expand(name), carries)
}

// lastLinkPrefix and a peer's id are the key of a lastLink in JSON.
const lastLinkPrefix = "ids1/link/" // 1 is its version

// lastLink describes a neighbour's latest link that has carried inquiries.
type lastLink struct {
	// IsNeverAsked means that the neighbour has had no such link, for example for lack of trust.
	IsNeverAsked bool              `json:"neverAsked,omitempty"`
	Terms        network.LinkTerms `json:"terms,omitzero"`
	User         *linkUser         `json:"user,omitempty"` // nil for all permissions

	stored []byte
}

// linkUser is the part of a message.Principal on which permissions depend.
type linkUser struct {
	User   string   `json:"user"`
	Groups []string `json:"groups,omitempty"`
	Names  []string `json:"names,omitempty"`
}

// idNeighbours returns those of the neighbours that may be asked about ids.
func (x *Exchange) idNeighbours() []message.BrokerID {
	return slices.DeleteFunc(x.neighbours(), func(peer message.BrokerID) bool {
		return x.lastLinks[peer].IsNeverAsked
	})
}

// scopeOfAbsent returns the scope of a neighbour's last link. If that link is unknown, the scope
// has all destinations.
func (x *Exchange) scopeOfAbsent(peer message.BrokerID) scope {
	last := x.lastLinks[peer]
	s := scope{terms: &last.Terms}
	if u := last.User; u != nil {
		as := &message.Principal{User: u.User, Groups: u.Groups, Names: u.Names}
		s.perms = x.ingress.BridgePermissions(as, peer)
	}
	return s
}

func (x *Exchange) noteScope(l *channels.Link) {
	before, isKnown := x.lastLinks[l.Peer]
	// Any user may claim the id of a trusted neighbour, and must not change what is known of it.
	if (isKnown && !CanUse(l)) || !x.peers.Counts(l.Peer) {
		return
	}
	last := lastLink{IsNeverAsked: !CanUse(l)}
	if CanUse(l) {
		last.Terms = *scopeOf(l).terms
		if as := l.Permissions.Principal(); as != nil {
			last.User = &linkUser{User: as.User, Groups: as.Groups, Names: as.Names}
		}
	}
	if x.rt.Persistent && (x.ingress.HasWindows() || before.stored != nil) {
		last.stored, _ = json.Marshal(last) // it cannot fail for these types
	}
	if !bytes.Equal(last.stored, before.stored) {
		x.journal.PutRecord(lastLinkPrefix+string(l.Peer), last.stored, nil)
	}
	x.lastLinks[l.Peer] = last
}

func (x *Exchange) forgetScope(peer message.BrokerID) {
	if x.lastLinks[peer].stored != nil {
		x.deleteRecord(lastLinkPrefix + string(peer))
	}
	delete(x.lastLinks, peer)
}

func (x *Exchange) restoreScopes(records []store.Record) {
	for _, r := range records {
		id, ok := strings.CutPrefix(r.Key, lastLinkPrefix)
		if !ok {
			continue
		}
		peer := message.BrokerID(id)
		last := lastLink{stored: r.Value}
		if x.rt.Roaming && x.peers.Counts(peer) && json.Unmarshal(r.Value, &last) == nil {
			x.lastLinks[peer] = last
		} else {
			x.deleteRecord(r.Key)
		}
	}
}
