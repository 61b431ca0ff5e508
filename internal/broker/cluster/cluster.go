// Package cluster maintains the list of brokers that one transport connector advertises to its
// failover clients (updateClusterClients). The broker reports links as they come and go, and asks
// for the ConnectionControl to send to each client.
package cluster

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
)

// These limits keep the list within one OpenWire string, whose length has 16 bits.
const (
	maxPeers    = 100
	maxURLBytes = 500
)

// urlForm matches network URLs without commas. It excludes schemes such as vm, which would act
// inside the client's process.
var urlForm = regexp.MustCompile(`^(tcp|nio|ssl|auto)[a-z+]*://[!-+\--~]+$`)

// Peer is a broker at the other end of a link.
type Peer struct {
	Link      message.ConnectionID
	Name, URL string
}

// List is the broker list of one transport connector.
type List struct {
	policy     policy.Cluster
	linked     []Peer
	advertised []Peer // linked, as of the last Settle
	known      []Peer // every peer ever advertised, newest first; empty with OnRemove
	turn       int
}

// New returns a list without peers.
func New(p policy.Cluster) *List { return &List{policy: p} }

// Link adds a peer if its name passes the filter and its URL is usable. Clients that came over TLS
// are never sent to an address without it.
func (l *List) Link(p Peer) {
	passes := len(l.policy.Filter) == 0 || slices.ContainsFunc(l.policy.Filter,
		func(r *regexp.Regexp) bool { return r.MatchString(p.Name) })
	passes = passes && (encrypted(p.URL) || !encrypted(l.policy.URL))
	if passes && len(p.URL) <= maxURLBytes && urlForm.MatchString(p.URL) {
		l.linked = append(l.linked, p)
	}
}

func encrypted(url string) bool {
	scheme, _, _ := strings.Cut(url, ":")
	return strings.HasSuffix(scheme, "ssl")
}

// Unlink removes the peer of a link, and reports whether clients must be updated at once. Clients
// move to a returning broker only if they saw it leave.
func (l *List) Unlink(link message.ConnectionID) (changed bool) {
	before := len(appendURLs(nil, l.linked))
	l.linked = slices.DeleteFunc(l.linked, func(p Peer) bool { return p.Link == link })
	return l.policy.OnRemove && len(appendURLs(nil, l.linked)) < before
}

// Settle reports whether a link was added since the last call and is still up.
func (l *List) Settle() (changed bool) {
	for _, p := range l.linked {
		if slices.Contains(l.advertised, p) {
			continue
		}
		changed = true
		if !l.policy.OnRemove {
			others := slices.DeleteFunc(l.known, func(k Peer) bool { return k.Name == p.Name })
			l.known = slices.Insert(others[:min(len(others), maxPeers-1)], 0, p)
		}
	}
	l.advertised = slices.Clone(l.linked)
	return changed
}

// Stay returns the list for a client that should remain on this broker, whose address is self.
func (l *List) Stay(self string) *message.ConnectionControl { return l.from(self, 0) }

// Next returns the list for a client that may be moved. With Rebalance, successive calls put each
// broker first in turn.
func (l *List) Next(self string) *message.ConnectionControl {
	if !l.policy.Rebalance {
		return l.Stay(self)
	}
	c := l.from(self, l.turn)
	c.RebalanceConnection = true
	l.turn++
	return c
}

// from lists the connected brokers, rotated by turn, followed by those that were connected earlier.
func (l *List) from(self string, turn int) *message.ConnectionControl {
	urls := appendURLs([]string{cmp.Or(l.policy.URL, self)}, l.linked)
	turn %= len(urls)
	urls = appendURLs(slices.Concat(urls[turn:], urls[:turn]), l.known)
	return &message.ConnectionControl{ConnectedBrokers: strings.Join(urls, ",")}
}

func appendURLs(urls []string, peers []Peer) []string {
	for _, p := range peers {
		if len(urls) <= maxPeers && !slices.Contains(urls, p.URL) {
			urls = append(urls, p.URL)
		}
	}
	return urls
}
