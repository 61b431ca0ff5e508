// Package server assembles a running broker from its configuration. It is the implementation of the
// public package hopwire, whose types and methods have the same names and the full documentation.
//
// The core (packages broker and bridge) does no I/O. This package connects it to the world: it
// opens the store and the temp store, runs the loop, and owns the listeners, the network
// connectors, discovery, the control socket, the history and the reloading of the file. Package
// registry chooses the protocols and the store.
//
// Exported methods may be called from any goroutine; they post their work to the loop. The core,
// the bridge manager, the network connectors and the event log may be used only on the loop.
//
// # Start
//
//  1. [Load] or [Parse] validates the configuration and returns a [Setup].
//  2. [Setup.Open] opens the HTTP port and the store, waiting as a slave if another broker has it.
//     With relayClients, a slave opens the other ports too; see package clientrelay.
//  3. It creates the core and the bridge manager, starts the loop and opens the ports.
//  4. [Broker.StartBridges] starts the network connectors. It is a separate step, so that all
//     brokers of a process listen before any of them dials.
//
// A bridge then runs until an operator stops it, its maxReconnectAttempts are used up, or its
// connector is removed from a file that is reloaded.
//
// # Clean stop
//
// Each phase has its own timeout. The master of a group first spends its stopGracePeriod in full
// service.
//
//  1. The listeners close.
//  2. If there are links, the core finishes its client connections, and the bridges forward what is
//     left. The bridges then stop, after their peers have confirmed the messages in flight.
//  3. The core finishes its remaining connections and makes the last writes durable.
//  4. The sessions send their remaining output, and the sockets close.
//  5. The HTTP port closes, the temp store is deleted, and the store closes.
//  6. The control socket closes. It is last because hopwire stop takes that for the broker's end.
//
// After a failure of the store or the temp store, phases 2 to 4 are not awaited.
//
// The master of a group hands over when its store closes. An operator's transfer is a clean stop
// that ends with [ErrLeaseLost], as does the loss of the majority, so that the caller opens the
// Setup again.
package server
