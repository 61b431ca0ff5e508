package peers

import (
	"slices"
	"strings"

	"hopwire/internal/broker/event"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// Neighbours tell each other the news of retired brokers when a link opens, and then each change.
// The later news wins. A broker that is said to be retired, or that opens a link with such a one,
// answers with later news. So a broker that was away cannot retire a peer that has returned since.
//
// A peer that has a link stays linked, whatever the news: it may be handing over, or have died
// unnoticed. It is retired when that link ends, unless it has answered by then.

// maxNewsTime leaves room to count on from any peer's time.
const maxNewsTime = 1 << 53

// maxIDBytes limits the id in a peer's news, which becomes part of a record's key.
const maxIDBytes = 1000

// News says that a broker has left the network for good, or that it is back after all.
type News struct {
	ID message.BrokerID `json:"id,omitempty"`
	// Time is on the network clock, in ms. It is above the time of the news that it replaced.
	Time    int64 `json:"time"`
	Retired bool  `json:"retired,omitempty"`
	// HandedOver means that the broker has retired itself, with an empty store.
	HandedOver bool `json:"handedOver,omitempty"`
}

// IsValid reports whether a peer's news can be used.
func (n News) IsValid() bool {
	return n.ID != "" && len(n.ID) <= maxIDBytes && n.Time > 0 && n.Time <= maxNewsTime
}

// replaces reports whether n is later than other news. Of two at one time, the broker is back.
func (n News) replaces(other News) bool {
	if n.Time != other.Time {
		return n.Time > other.Time
	}
	return other.Retired && !n.Retired
}

// isStale reports whether news is so old that a broker which has missed it has retired the peer
// by itself.
func (d *Directory) isStale(n News) bool { return d.rt.Wall()-n.Time > retentionMs }

// AllNews returns the news for a neighbour whose link opens.
func (d *Directory) AllNews() (all []News) {
	for _, r := range d.rows {
		if r.Latest.Time != 0 && !d.isStale(r.Latest) {
			all = append(all, r.news())
		}
	}
	slices.SortFunc(all, func(x, y News) int { return strings.Compare(string(x.ID), string(y.ID)) })
	return all
}

func (r *row) news() News {
	n := r.Latest
	n.ID = r.id
	return n
}

// IsRetired reports whether a broker is retired. Unlike State, it also knows of the brokers that
// have never had a link with this one.
func (d *Directory) IsRetired(broker message.BrokerID) bool {
	r := d.rows[broker]
	if r != nil && !r.IsPeer {
		return r.Latest.Retired && broker != d.rt.ID
	}
	return r.state() == network.PeerRetired
}

// HasHandedOver reports whether the latest news of a peer is that it has retired itself.
func (d *Directory) HasHandedOver(peer message.BrokerID) bool {
	r := d.rows[peer]
	return r != nil && r.Latest.Retired && r.Latest.HandedOver
}

// Hear takes a trusted neighbour's news.
func (d *Directory) Hear(n News) {
	r := d.rowOf(n.ID)
	if r == nil || !n.replaces(r.Latest) {
		return
	}
	r.Latest = News{Time: n.Time, Retired: n.Retired, HandedOver: n.HandedOver}
	if n.ID == d.rt.ID && n.Retired != d.isLeaving {
		d.announce(r, d.isLeaving)
		return
	}
	d.spread(r)
}

// announce makes news that begins on this broker.
func (d *Directory) announce(r *row, isRetired bool) {
	r.Latest = News{Time: max(d.now(), r.Latest.Time+1), Retired: isRetired,
		HandedOver: isRetired && (r.id == d.rt.ID || r.Latest.HandedOver)}
	d.spread(r)
}

// spread applies the latest news of a row, and passes it on.
func (d *Directory) spread(r *row) {
	hasNoLink := r.IsPeer && r.links == 0
	switch {
	case r.id == d.rt.ID: // a broker that starts is not leaving, so this row is never stored
	case r.Latest.Retired && hasNoLink && r.Cause != network.Removed:
		d.retire(r, network.Removed)
	default:
		d.store(r)
	}
	d.Announced.Notify(r.news())
}

// Leave tells the network that this broker is retired as soon as its links end.
func (d *Directory) Leave() {
	d.isLeaving = true
	if d.rows[d.rt.ID] == nil {
		d.rows[d.rt.ID] = &row{id: d.rt.ID}
	}
	d.announce(d.rows[d.rt.ID], true)
}

// Find returns the peer that an operator means by a name or an id. Of several with one name it
// prefers those that are away, and then the one that is linked.
func (d *Directory) Find(nameOrID string) (network.KnownPeer, error) {
	if p := d.Peer(message.BrokerID(nameOrID)); p.State != network.PeerUnknown {
		return p, nil
	}
	for _, state := range []network.PeerState{network.PeerAway, network.PeerLinked,
		network.PeerRetired} {
		found := slices.DeleteFunc(d.Peers(state), func(p network.KnownPeer) bool {
			return p.Name != nameOrID
		})
		if len(found) > 1 && state == network.PeerAway {
			return found[0], message.Errorf(message.IllegalState, "several peers of broker %s are called"+
				" %s; name one by its id, such as %s", d.rt.Name, nameOrID, found[0].ID)
		}
		if len(found) > 0 {
			return found[0], nil
		}
	}
	return network.KnownPeer{}, message.Errorf(message.NotFound, "broker %s has had no Hopwire peer"+
		" %.80q; hopwire peers lists its peers", d.rt.Name, nameOrID)
}

// CheckRetire returns the peer that Retire would retire, or why it would refuse.
func (d *Directory) CheckRetire(nameOrID string) (network.KnownPeer, error) {
	p, err := d.Find(nameOrID)
	if err == nil && p.State == network.PeerLinked {
		err = message.Errorf(message.IllegalState, "broker %s is linked with %s; to remove a broker"+
			" that works, stop it and run hopwire hand-over on it", p.Name, d.rt.Name)
	}
	return p, err
}

// Retire retires a peer that has no link, on all brokers. Repeating it does no harm.
func (d *Directory) Retire(nameOrID string) (network.KnownPeer, error) {
	p, err := d.CheckRetire(nameOrID)
	if err != nil {
		return p, err
	}
	d.announce(d.rows[p.ID], true)
	return d.Peer(p.ID), nil
}

// retire retires a peer that has no link on this broker.
func (d *Directory) retire(r *row, cause network.RetireCause) {
	isCurrent := r.Cause != network.Replaced
	d.markRetired(r, cause)
	d.notifyRetired(r)
	if cause == network.Removed && isCurrent && d.rt.Roaming {
		d.retirePredecessor(r)
	}
}

// retirePredecessor spreads the end of the id that a retired broker had before its disk was
// replaced. A broker that has missed the replacement can no longer learn of it by a link.
func (d *Directory) retirePredecessor(of *row) {
	for _, r := range d.sortedRows() {
		if r.Name == of.Name && r.Cause == network.Replaced && !r.Latest.Retired {
			d.announce(r, true)
		}
	}
}

func (d *Directory) markRetired(r *row, cause network.RetireCause) {
	d.change(r, func() { r.Cause = cause })
	if cause != network.LongAway {
		d.deleteRecord(namePrefix + string(r.id))
	}
	d.store(r)
	d.rt.Emit(event.Event{Kind: event.PeerRetired, Peer: r.Name, Of: string(r.id),
		Text: "nothing waits for " + d.Label(r.id) + " any more: " + cause.Text()})
}

// notifyRetired waits for a later event, so that a bridge which is ending has settled its messages.
func (d *Directory) notifyRetired(r *row) {
	d.rt.Soon(func() {
		if r.state() == network.PeerRetired && !d.rt.Stopping() {
			d.Retired.Notify(r.snapshot())
		}
	})
}
