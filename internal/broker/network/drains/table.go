package drains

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

// MetaName is the metadata record that holds Stored as JSON.
const MetaName = "drains"

// Stored lists the unfinished drains by queue name.
type Stored map[string][]message.BrokerID

// ReadStored reads the unfinished drains from a store.
func ReadStored(st journal.MetaReader) (all Stored, err error) {
	text, err := st.Meta(MetaName)
	if err == nil && text != nil && json.Unmarshal(text, &all) != nil {
		err = message.Errorf(message.Corrupt, "the store's %s record has the invalid value %.80q",
			MetaName, text)
	}
	return all, err
}

// Table has the unfinished drains of one broker.
type Table struct {
	journal *journal.Journal
	open    Stored
}

// New returns a Table that continues from the previous run, and listens for drains' producers.
func New(j *journal.Journal, dests *dest.Registry, in *ingress.Ingress, s Stored) *Table {
	t := &Table{journal: j, open: s}
	dests.Events.Removed.Add(t.forgetDrains)
	in.Events.ProducerOpened.Add(t.beginDrain)
	in.Events.ProducerFinished.Add(t.finishDrain)
	return t
}

// Holds reports whether a message must not cross a bridge yet.
func (t *Table) Holds(d *dest.Destination, m *message.Message) bool {
	return len(t.open) > 0 && t.open[d.Name.Name] != nil &&
		strings.HasPrefix(string(m.Producer.Connection), network.DrainPrefix)
}

func isDrain(x *ingress.Producer) bool {
	return x.Dest != nil && x.Dest.IsPlainQueue() &&
		strings.HasPrefix(string(x.Conn.Peer.ID), network.DrainPrefix)
}

func (t *Table) beginDrain(x *ingress.Producer) {
	if isDrain(x) {
		t.setDrains(x.Dest, lists.AppendOnce(t.open[x.Dest.Name.Name], x.Conn.Peer.ID))
	}
}

// finishDrain ends the producer's drain. A drain whose id is the bare prefix ends all of them.
func (t *Table) finishDrain(x *ingress.Producer) {
	if by := x.Conn.Peer.ID; isDrain(x) && !x.Dest.Gone {
		t.setDrains(x.Dest, slices.DeleteFunc(t.open[x.Dest.Name.Name],
			func(id message.BrokerID) bool { return id == by || by == network.DrainPrefix }))
		x.Dest.Queue.ConsumersChanged()
	}
}

func (t *Table) forgetDrains(d *dest.Destination) {
	if d.IsPlainQueue() && t.open[d.Name.Name] != nil {
		t.setDrains(d, nil)
	}
}

func (t *Table) setDrains(d *dest.Destination, open []message.BrokerID) {
	if t.open == nil {
		t.open = Stored{}
	}
	t.open[d.Name.Name] = open
	if len(open) == 0 {
		delete(t.open, d.Name.Name)
	}
	text, _ := json.Marshal(t.open) // strings cannot fail
	t.journal.PutMeta(MetaName, text)
	t.journal.Hurry()
}
