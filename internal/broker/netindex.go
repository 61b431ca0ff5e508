package broker

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"hopwire/internal/message"
)

// netIndex finds network subscriptions, so that one comes or goes without a look at all others.
// Its lists are in the order of their making.
type netIndex struct {
	subs      map[message.ConsumerID]*netSub
	made      uint64
	naming    map[message.Destination][]*netSub // by what they name that is no pattern
	wild      []*netSub                         // that have a pattern
	listening []*netSub                         // to advisories
	patient   map[toldPatience]int              // how many have each
}

// toldPatience is the patience that a peer told with a subscription.
type toldPatience struct {
	peer message.BrokerID
	time time.Duration
}

func newNetIndex() netIndex {
	return netIndex{subs: map[message.ConsumerID]*netSub{},
		naming: map[message.Destination][]*netSub{}, patient: map[toldPatience]int{}}
}

func (x *netIndex) enter(n *netSub) {
	x.made++
	n.number = x.made
	x.subs[n.sub.Info.ID] = n
	x.patient[toldPatience{n.sub.Peer, n.sub.InDoubtTimeout}]++
	if n.sub.Info.Destination.IsAdvisory() {
		x.listening = append(x.listening, n)
	}
	for _, m := range n.members {
		if m.IsPattern() {
			x.wild = appendOnce(x.wild, n)
		} else {
			x.naming[m] = append(x.naming[m], n)
		}
	}
}

func (x *netIndex) leave(n *netSub) {
	delete(x.subs, n.sub.Info.ID)
	told := toldPatience{n.sub.Peer, n.sub.InDoubtTimeout}
	if x.patient[told]--; x.patient[told] == 0 {
		delete(x.patient, told)
	}
	drop(&x.listening, n)
	for _, m := range n.members {
		if m.IsPattern() {
			drop(&x.wild, n)
		} else if x.naming[m] = without(x.naming[m], n); len(x.naming[m]) == 0 {
			delete(x.naming, m)
		}
	}
}

// all gives the subscriptions in the order of their making.
func (x *netIndex) all() []*netSub { return slices.SortedFunc(maps.Values(x.subs), olderNetSub) }

// mayTake gives those that name a destination or have a pattern, in the order of their making.
func (x *netIndex) mayTake(name message.Destination) []*netSub {
	list := slices.Concat(x.naming[name], x.wild)
	slices.SortFunc(list, olderNetSub)
	return list
}

func olderNetSub(a, b *netSub) int { return cmp.Compare(a.number, b.number) }
