package broker

import (
	"encoding/json"
	"slices"
	"strings"

	"hopwire/internal/message"
	"hopwire/internal/network"
	"hopwire/internal/store"
)

// Until a drain has emptied a queue of ActiveMQ, a message may be both here and there. If it went
// back, by whatever way, ActiveMQ would drop it as a duplicate of the one that the drain will
// acknowledge. So no bridge takes it meanwhile, over interruptions and restarts.

// metaDrains is the name under which the store keeps Drains, as JSON.
const metaDrains = "drains"

// Drains are those that have not finished, by the names of their queues.
type Drains map[string][]message.BrokerID

func openDrains(st Facts) (all Drains, err error) {
	text, err := st.Meta(metaDrains)
	if err == nil && text != nil && json.Unmarshal(text, &all) != nil {
		err = message.Errorf(message.Corrupt, "the store's %s record has the invalid value %.80q",
			metaDrains, text)
	}
	return all, err
}

// keeps reports whether a message of a queue must not cross a bridge yet.
func (all Drains) keeps(d *destination, m *message.Message) bool {
	return len(all) > 0 && all[d.name.Name] != nil &&
		strings.HasPrefix(string(m.Producer.Connection), network.DrainPrefix)
}

func (p *producer) drains() bool {
	return p.dest != nil && p.dest.name.Kind == message.Queue &&
		strings.HasPrefix(string(p.conn.peer.ID), network.DrainPrefix)
}

// beginDrain is for a producer that is opened.
func (b *Broker) beginDrain(p *producer) {
	if p.drains() {
		b.setDrains(p.dest, appendOnce(b.opt.Drains[p.dest.name.Name], p.conn.peer.ID))
	}
}

// finishDrain is for one that its client closes.
func (b *Broker) finishDrain(p *producer) {
	if by := p.conn.peer.ID; p.drains() && !p.dest.gone {
		b.setDrains(p.dest, slices.DeleteFunc(b.opt.Drains[p.dest.name.Name],
			func(id message.BrokerID) bool { return id == by || by == network.DrainPrefix }))
		p.dest.queue.ConsumersChanged()
	}
}

// forgetDrains is for a destination that goes.
func (b *Broker) forgetDrains(d *destination) {
	if d.name.Kind == message.Queue && b.opt.Drains[d.name.Name] != nil {
		b.setDrains(d, nil)
	}
}

func (b *Broker) setDrains(d *destination, open []message.BrokerID) {
	if b.opt.Drains == nil {
		b.opt.Drains = Drains{}
	}
	if b.opt.Drains[d.name.Name] = open; len(open) == 0 {
		delete(b.opt.Drains, d.name.Name)
	}
	text, _ := json.Marshal(b.opt.Drains) // texts: it cannot fail
	b.journal.add(store.Op{Kind: store.PutMeta, Name: metaDrains, Value: text})
	b.journal.hurry()
}
