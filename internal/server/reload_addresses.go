package server

import (
	"fmt"
	"reflect"

	"hopwire/internal/config"
)

// changeAddressLists gives the open connectors the address lists of a newer file. A list's own file
// may have changed although the configuration has not.
func (b *Broker) changeAddressLists(now *config.Broker) {
	for _, l := range b.listeners {
		t := successorOf(l.config, now)
		if t == nil || reflect.DeepEqual(t.Addresses, l.Addresses()) {
			continue
		}
		closed := l.SetAddresses(t.Addresses)
		b.log.Info("address lists reloaded", "connector", l.config.Name, "closed", closed)
	}
}

// checkAllowFiles returns an error if the file of an allowList has become empty. That would admit
// everybody, and is what a reader sees while a program rewrites the file.
func (b *Broker) checkAllowFiles(now *config.Broker) error {
	for _, l := range b.listeners {
		t, current := successorOf(l.config, now), l.Addresses()
		isEmpty := t != nil && t.AllowFile != "" && t.Addresses.Allow == nil
		if isEmpty && current != nil && current.Allow != nil {
			return fmt.Errorf("%s: the allowList of connector %s has become empty, which would admit"+
				" every address; if you mean that, list 0.0.0.0/0 and ::/0", t.AllowFile, t.Name)
		}
	}
	return nil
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
