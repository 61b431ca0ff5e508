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
	Store func(x *FaultContext, s broker.Storage) broker.Storage
	Local func(x *FaultContext, b *broker.Broker) bridge.Local
	Clock func(x *FaultContext, e loop.Env) loop.Env
	// Headers changes the store headers that the broker reads at its start.
	Headers func(h []store.Header) []store.Header
	// OneRun makes the broker send its peers the same run id after every start.
	OneRun bool
}

// FaultContext describes the process in which a planted fault runs.
type FaultContext struct {
	Node *Node
	Post func(func())
}

// wrap returns the core's storage, bridge interface and clock with the fault applied. f may be nil.
func (f *PlantedFault) wrap(p *process) (
	broker.Storage, func(*broker.Broker) bridge.Local, loop.Env) {
	var store broker.Storage = p.storage
	if p.node.cfg.Forgets {
		store = forgetful{store}
	}
	local := func(b *broker.Broker) bridge.Local { return b }
	var clock loop.Env = p.env
	if f == nil {
		return store, local, clock
	}
	x := &FaultContext{Node: p.node, Post: p.env.post}
	if f.Store != nil {
		store = f.Store(x, store)
	}
	if f.Local != nil {
		local = func(b *broker.Broker) bridge.Local { return f.Local(x, b) }
	}
	if f.Clock != nil {
		clock = f.Clock(x, clock)
	}
	return store, local, clock
}
