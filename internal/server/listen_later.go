package server

import (
	"slices"
	"sync"

	"hopwire/internal/config"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
	"hopwire/internal/server/diskwatch"
)

// lateListeners are the ports of the transport connectors with autoStart="false" that an operator
// has started. They are not advertised to peers, and the slaves of a group do not relay to them.
type lateListeners struct {
	mu     sync.Mutex
	opened []listener
}

// allListeners returns the ports that were opened at the start, and then those opened since.
func (b *Broker) allListeners() []listener {
	b.late.mu.Lock()
	defer b.late.mu.Unlock()
	if len(b.late.opened) == 0 {
		return b.listeners
	}
	return slices.Concat(b.listeners, b.late.opened)
}

// unstarted returns the connectors with autoStart="false" that have no port. late.mu must be held.
func (b *Broker) unstarted() []*config.Transport {
	return slices.DeleteFunc(slices.Clone(b.config.Transports), func(t *config.Transport) bool {
		return t.AutoStart ||
			slices.ContainsFunc(b.late.opened, func(l listener) bool { return l.config == t })
	})
}

// UnstartedTransportConnectors implements operate.MBeans.
func (m controlSubject) UnstartedTransportConnectors() (all []manage.Connector) {
	m.late.mu.Lock()
	defer m.late.mu.Unlock()
	for _, t := range m.unstarted() {
		all = append(all, manage.Connector{Name: t.Name, Address: addressOf(t.URI, t.URI.Port)})
	}
	return all
}

// openLate opens the port of an unstarted connector. It reports false if none has that name.
func (b *Broker) openLate(name string) (isOpened bool, err error) {
	b.late.mu.Lock()
	defer b.late.mu.Unlock()
	unstarted := b.unstarted()
	i := slices.IndexFunc(unstarted, func(t *config.Transport) bool { return t.Name == name })
	switch {
	case i < 0:
		return false, nil
	case b.stopBegun.Load(): // the stop has closed the ports, or is about to list them
		return false, b.errStopped()
	case b.diskWatch.State() == diskwatch.Withdrawn:
		return false, message.Errorf(message.Unavailable, "%s", whyWithdrawn)
	}
	port, err := b.openConnector(unstarted[i], nil, b.frontOptions())
	if err != nil {
		return false, message.Errorf(message.Unavailable, "%w", err)
	}
	l := listener{port, unstarted[i]}
	if reloaded := b.reloader.lastValid.Load(); reloaded != nil {
		b.changeAddressList(l, reloaded.config.Broker())
	}
	b.late.opened = append(b.late.opened, l)
	l.Start()
	return true, nil
}
