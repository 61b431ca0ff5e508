package sim

import (
	"hopwire/internal/base/loop"
	"hopwire/internal/bridge"
	"hopwire/internal/broker"
	"hopwire/internal/store"
)

// PlantedFault makes a broker misbehave, to prove that the checkers notice. Each function that is
// set wraps one of the core's interfaces.
type PlantedFault struct {
	Store func(l *FaultContext, s broker.Storage) broker.Storage
	Local func(l *FaultContext, b *broker.Broker) bridge.Local
	Clock func(l *FaultContext, e loop.Env) loop.Env
	// Headers changes the store headers that the broker reads at its start.
	Headers func(h []store.Header) []store.Header
	// OneRun makes the broker send its peers the same run id after every start.
	OneRun bool
}

// FaultContext describes the process in which a planted fault runs.
type FaultContext struct {
	Node   *Node
	Number int // counts the broker's starts, from 1
	Post   func(func())
}

// wrap returns the core's storage, bridge interface and clock with the fault applied. p may be nil.
func (p *PlantedFault) wrap(l *process) (
	broker.Storage, func(*broker.Broker) bridge.Local, loop.Env) {
	var store broker.Storage = l.storage
	if l.node.cfg.Forgets {
		store = forgetful{store}
	}
	local := func(b *broker.Broker) bridge.Local { return b }
	var clock loop.Env = l.env
	if p == nil {
		return store, local, clock
	}
	x := &FaultContext{Node: l.node, Number: l.number, Post: l.env.post}
	if p.Store != nil {
		store = p.Store(x, store)
	}
	if p.Local != nil {
		local = func(b *broker.Broker) bridge.Local { return p.Local(x, b) }
	}
	if p.Clock != nil {
		clock = p.Clock(x, clock)
	}
	return store, local, clock
}
