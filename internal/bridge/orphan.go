package bridge

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"hopwire/internal/message"
	"hopwire/internal/network"
)

// Orphans are looked for so long after the broker's start and after each link's, when others had
// their time to come, and told of again and again while they are there.
const (
	orphanWait  = 5 * time.Second
	orphanEvery = time.Hour
)

// orphanAway is how long a peer that called, or was discovered, is expected back.
const orphanAway = time.Hour

// Orphan is a proxy that no bridge will forward as things are.
type Orphan struct {
	network.Proxy
	Why string
}

// Orphans gives them, the oldest first.
func (h *Home) Orphans() (all []Orphan) {
	for _, p := range h.local.Proxies() {
		if why := h.orphaned(&p); why != "" {
			all = append(all, Orphan{p, why})
		}
	}
	return all
}

// orphaned tells why a proxy is an orphan, "" when it may just wait for its link.
func (h *Home) orphaned(p *network.Proxy) string {
	if p.Linked || p.Peer == "" {
		return ""
	}
	if p.Name != proxyName(h.local.Info().Name, p.Topic) {
		return "this broker has been renamed"
	}
	for _, b := range h.bridges {
		if b.localClientID() != p.ClientID {
			continue
		}
		if _, why := b.table.rules.permit(p.Topic); why != "" {
			return "network connector " + p.Connector + " no longer includes its topic"
		}
		return ""
	}
	if p.Unlisted {
		i := slices.IndexFunc(h.bridges, func(b *Bridge) bool { return b.mayInherit(p, "") })
		switch {
		case i >= 0:
			return h.bridges[i].peer.Name + " is now connected by network connector " +
				h.bridges[i].opts.Name
		case h.env.Mono()-p.Since >= orphanAway:
			return p.PeerName + " has been disconnected for over an hour, and no network connector" +
				" names it"
		}
		return ""
	}
	why := "network connector " + p.Connector + " no longer exists"
	for _, c := range h.connectors {
		if c.opts.Name != p.Connector {
			continue
		}
		if c.bridge == nil || c.bridge.phase == awaitingInfo {
			return ""
		}
		why = "network connector " + p.Connector + " now connects to " + c.bridge.peer.Name
	}
	return why
}

// watchOrphans tells of the orphans after a while.
func (h *Home) watchOrphans(wait time.Duration) {
	if h.orphanWatch != nil {
		h.orphanWatch.Stop()
		h.orphanWatch = nil
	}
	if len(h.local.Proxies()) == 0 {
		return
	}
	h.orphanWatch = h.env.After(wait, func() {
		for _, o := range h.Orphans() {
			h.observe(Event{Kind: ProxyOrphaned, Reason: message.Orphaned, Connector: o.Connector,
				Peer: o.Peer, PeerName: o.PeerName, Destination: o.Topic, Count: int(o.Size),
				Text: fmt.Sprintf("%s has %d pending for %s, but %s; forward the messages with hopwire"+
					" adopt-durable, or delete them with hopwire remove-durable",
					o.DurableKey, o.Size, o.PeerName, o.Why)})
		}
		h.watchOrphans(orphanEvery)
	})
}

// mayInherit reports whether the link carries the topic of a proxy to the peer of that name; "" is
// the one that the proxy was for.
func (b *Bridge) mayInherit(p *network.Proxy, peer string) bool {
	_, why := b.table.rules.permit(p.Topic)
	same := peer == "" && (b.peer.ID == p.Peer || b.peer.Name == p.PeerName)
	return why == "" && (same || peer != "" && b.peer.Name == peer)
}

// Adopt has a link forward what an orphan keeps, which then ends, and stand for its subscribers.
// peer names the broker that it is for now, "" the same as before. It gives the orphan with the
// connector and peer that it has from now on.
func (h *Home) Adopt(k network.DurableKey, peer string) (network.Proxy, error) {
	p, _ := h.local.Proxy(k)
	if h.orphaned(&p) == "" {
		return p, message.Errorf(message.IllegalState,
			"durable subscription %s is not an orphaned network durable subscription; hopwire status"+
				" marks those that are", k)
	}
	i := slices.IndexFunc(h.bridges, func(b *Bridge) bool {
		return b.phase == running && !b.stopping && b.mayInherit(&p, peer)
	})
	if i < 0 {
		return p, message.Errorf(message.IllegalState, "no running bridge forwards %s to %s; wait"+
			" for one, or name another broker with --peer", p.Topic, cmp.Or(peer, p.PeerName))
	}
	b := h.bridges[i]
	if !p.Closed && !b.knowsAll(p.Topic) {
		b.subscribeAnyway(b.remember(&p))
	} else {
		b.takeWays(&p) // without a route, the peer's word makes none
		h.survey(p.Topic)
	}
	b.open(b.inherit(&p))
	return p, nil
}

// subscribeAnyway makes sure that the proxy of a demand is there and open, whoever is connected.
func (b *Bridge) subscribeAnyway(d *demand) {
	d.proxy.closed = false
	switch d.state {
	case waiting, suppressed:
		b.subscribe(d, b.home.env.Mono())
	case draining:
		b.revive(d)
	}
	b.tend(d)
}

// inherit makes the demand that empties another bridge's proxy.
func (b *Bridge) inherit(p *network.Proxy) *demand {
	p.Terms = b.linkTerms(p.Path)
	p.Closed, p.Heir = true, b.localClientID()
	d := &demand{dest: p.Topic, durable: true, alone: true,
		proxy: &proxy{key: p.DurableKey, adopted: &p.Terms}}
	b.table.enlist(d)
	b.closeProxy(d)
	b.standIn(d, p.Path)
	return d
}
