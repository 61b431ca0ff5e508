package peering

import (
	"encoding/json"
	"slices"
	"strings"

	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/ingress"
	"hopwire/internal/broker/journal"
	"hopwire/internal/broker/lists"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// Until hopwire drain has emptied an ActiveMQ queue, a message may be on both brokers. If it went
// back to ActiveMQ by any path, ActiveMQ would drop it as a duplicate of the one that the drain is
// about to acknowledge. No bridge takes such messages until the drain has finished, even across
// interruptions and restarts. There is no timeout, because no time shows that ActiveMQ has let go.

// metaDrains is the metadata record that holds Drains as JSON.
const metaDrains = "drains"

// Drains lists the unfinished drains by queue name.
type Drains map[string][]message.BrokerID

func readDrains(st journal.MetaReader) (all Drains, err error) {
	text, err := st.Meta(metaDrains)
	if err == nil && text != nil && json.Unmarshal(text, &all) != nil {
		err = message.Errorf(message.Corrupt, "the store's %s record has the invalid value %.80q",
			metaDrains, text)
	}
	return all, err
}

// holds reports whether a message must not cross a bridge yet.
func (all Drains) holds(d *dest.Destination, m *message.Message) bool {
	return len(all) > 0 && all[d.Name.Name] != nil &&
		strings.HasPrefix(string(m.Producer.Connection), network.DrainPrefix)
}

func isDrain(x *ingress.Producer) bool {
	return x.Dest != nil && x.Dest.IsPlainQueue() &&
		strings.HasPrefix(string(x.Conn.Peer.ID), network.DrainPrefix)
}

func (p *Peering) beginDrain(x *ingress.Producer) {
	if isDrain(x) {
		p.setDrains(x.Dest, lists.AppendOnce(p.drains[x.Dest.Name.Name], x.Conn.Peer.ID))
	}
}

// finishDrain ends the producer's drain. A drain whose id is the bare prefix ends all of them.
func (p *Peering) finishDrain(x *ingress.Producer) {
	if by := x.Conn.Peer.ID; isDrain(x) && !x.Dest.Gone {
		p.setDrains(x.Dest, slices.DeleteFunc(p.drains[x.Dest.Name.Name],
			func(id message.BrokerID) bool { return id == by || by == network.DrainPrefix }))
		x.Dest.Queue.ConsumersChanged()
	}
}

func (p *Peering) forgetDrains(d *dest.Destination) {
	if d.IsPlainQueue() && p.drains[d.Name.Name] != nil {
		p.setDrains(d, nil)
	}
}

func (p *Peering) setDrains(d *dest.Destination, open []message.BrokerID) {
	if p.drains == nil {
		p.drains = Drains{}
	}
	p.drains[d.Name.Name] = open
	if len(open) == 0 {
		delete(p.drains, d.Name.Name)
	}
	text, _ := json.Marshal(p.drains) // strings cannot fail
	p.journal.PutMeta(metaDrains, text)
	p.journal.Hurry()
}
