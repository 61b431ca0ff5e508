package server

import (
	"reflect"

	"hopwire/internal/config"
)

// changeAddressLists gives the open connectors the address lists of a newer file. A list's own file
// may have changed although the configuration has not.
func (b *Broker) changeAddressLists(now *config.Broker) {
	for _, l := range b.allListeners() {
		b.changeAddressList(l, now)
	}
}

func (b *Broker) changeAddressList(l listener, now *config.Broker) {
	t := successorOf(l.config, now)
	if t == nil || reflect.DeepEqual(t.Addresses, l.Addresses()) {
		return
	}
	closed := l.SetAddresses(t.Addresses)
	b.log.Info("address lists reloaded", "connector", l.config.Name, "closed", closed)
}

// successorOf returns a connector as a newer file has it, or nil. Its name or its address may have
// changed, which waits for a restart, and two connectors may have the same name.
func successorOf(old *config.Transport, now *config.Broker) (found *config.Transport) {
	for _, t := range now.Transports {
		sameName, sameAddress := t.Name == old.Name, t.URI.String() == old.URI.String()
		switch {
		case sameName && sameAddress:
			return t
		case sameAddress && old.URI.Port != "0", sameName && found == nil:
			found = t
		}
	}
	return found
}
