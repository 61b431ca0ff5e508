// Package cluster keeps the list of brokers that the failover clients of one transport connector
// are told of.
package cluster

import (
	"regexp"
	"slices"
	"strings"

	"hopwire/internal/message"
	"hopwire/internal/policy"
)

// A list is one string of OpenWire, whose length has 16 bits.
const (
	peersMost = 100
	urlBytes  = 500
)

// urlForm is an address that can stand in a list, and that leads out of the client's process.
var urlForm = regexp.MustCompile(`^(tcp|nio|ssl|auto)[a-z+]*://[!-+\--~]+$`)

// Peer is a broker that a link leads to.
type Peer struct {
	Link      message.ConnectionID
	Name, URL string
}

// List is the brokers of one connector's clients.
type List struct {
	policy policy.Cluster
	linked []Peer
	told   []Peer // linked, at the last Settle
	known  []Peer // ever told, the last first, each name once; none with OnRemove
	turn   int
}

// New makes a list without peers.
func New(p policy.Cluster) *List { return &List{policy: p} }

// Link notes that a link leads to a peer.
func (l *List) Link(p Peer) {
	passes := len(l.policy.Filter) == 0 || slices.ContainsFunc(l.policy.Filter,
		func(r *regexp.Regexp) bool { return r.MatchString(p.Name) })
	if passes && len(p.URL) <= urlBytes && urlForm.MatchString(p.URL) {
		l.linked = append(l.linked, p)
	}
}

// Unlink notes the end of a link, and reports whether clients are to be told at once: they move to
// a broker that returns only if they have known it gone.
func (l *List) Unlink(link message.ConnectionID) (news bool) {
	before := len(with(nil, l.linked))
	l.linked = slices.DeleteFunc(l.linked, func(p Peer) bool { return p.Link == link })
	return l.policy.OnRemove && len(with(nil, l.linked)) < before
}

// Settle reports whether a link has come since it was called last, and is still there.
func (l *List) Settle() (news bool) {
	for _, p := range l.linked {
		if slices.Contains(l.told, p) {
			continue
		}
		news = true
		if !l.policy.OnRemove {
			others := slices.DeleteFunc(l.known, func(k Peer) bool { return k.Name == p.Name })
			l.known = slices.Insert(others[:min(len(others), peersMost-1)], 0, p)
		}
	}
	l.told = slices.Clone(l.linked)
	return news
}

// Stay is for a client that is to stay where it is; self is this broker's address.
func (l *List) Stay(self string) *message.ConnectionControl { return l.from(self, 0) }

// Next is for a client that may be moved: with Rebalance each broker is first in its turn.
func (l *List) Next(self string) *message.ConnectionControl {
	if !l.policy.Rebalance {
		return l.Stay(self)
	}
	c := l.from(self, l.turn)
	c.RebalanceConnection = true
	l.turn++
	return c
}

// from lists who is there, beginning with the one whose turn it is, and then who was there.
func (l *List) from(self string, turn int) *message.ConnectionControl {
	urls := with([]string{self}, l.linked)
	turn %= len(urls)
	urls = with(slices.Concat(urls[turn:], urls[:turn]), l.known)
	return &message.ConnectionControl{ConnectedBrokers: strings.Join(urls, ",")}
}

func with(urls []string, peers []Peer) []string {
	for _, p := range peers {
		if len(urls) <= peersMost && !slices.Contains(urls, p.URL) {
			urls = append(urls, p.URL)
		}
	}
	return urls
}
