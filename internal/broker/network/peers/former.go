package peers

import (
	"cmp"
	"slices"
	"strings"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// A message's path names its origin by an id. ActiveMQ has a new id after each start, and so has
// the Hopwire broker that replaces it. The broker's name stays, so this file finds the name of such
// a former id. It never guesses from the peers that happen to be linked.

// maxFormerIDs limits the ids whose names are remembered.
const maxFormerIDs = 10_000

// NoteFormer records the name that a broker had under an id.
func (d *Directory) NoteFormer(id message.BrokerID, name string) {
	if len(d.former) >= maxFormerIDs {
		clear(d.former)
	}
	d.former[id] = name
}

// FormerOrigin returns the name of a forwarded message's origin, if that broker is gone and the
// name is certain. Otherwise it returns "".
func (d *Directory) FormerOrigin(m *message.Message) string {
	id := m.BrokerPath[0]
	if id == d.rt.ID || d.Counts(id) {
		return ""
	}
	name, isKnown := d.former[id]
	if !isKnown {
		if name = cmp.Or(d.Name(id), senderName(m, d.rt.Name)); name != "" {
			d.NoteFormer(id, name)
		}
	}
	if name == "" || name == network.DefaultBrokerName {
		return ""
	}
	var namesake message.BrokerID
	if name == d.rt.Name {
		namesake = d.rt.ID
	}
	for i := range d.links {
		peer := &d.links[i].Peer
		switch {
		case peer.ID == id: // It is an ActiveMQ broker that still runs.
			return ""
		case peer.Name != name:
		case namesake != "" && namesake != peer.ID:
			return ""
		default:
			namesake = peer.ID
		}
	}
	return name
}

// HasUnknownOrigin reports whether a forwarded message's origin is neither this broker nor a peer,
// and has no successor among them.
func (d *Directory) HasUnknownOrigin(m *message.Message) bool {
	id, name := m.BrokerPath[0], d.FormerOrigin(m)
	isLinked := slices.ContainsFunc(d.links, func(l Link) bool { return l.Peer.ID == id })
	namesake := d.lastByName[name]
	hasSuccessor := name != "" && (name == d.rt.Name || (namesake != nil && d.Counts(namesake.id)))
	return id != d.rt.ID && !d.Counts(id) && !isLinked && !hasSuccessor
}

// senderName returns the name of a message's origin if the message has come from there directly,
// and otherwise "". A bridge of ActiveMQ or Hopwire gives each message its own producer, whose id
// begins with the names of both brokers: "a->b-PORT-TIME-NUMBER". Either name may be the first.
func senderName(m *message.Message, receiver string) string {
	const numbers = 3
	path := m.BrokerPath
	if path[0] != path[len(path)-1] || len(path) > message.PathFold {
		return ""
	}
	parts := strings.Split(string(m.Producer.Connection), "-")
	if len(parts) <= numbers {
		return ""
	}
	names := strings.Split(strings.Join(parts[:len(parts)-numbers], "-"), "->")
	i := slices.Index(names, receiver)
	if len(names) != 2 || i < 0 || names[0] == names[1] {
		return ""
	}
	return names[1-i]
}
