// Package plugin is the host for optional broker features. A plugin gets a Host when the broker
// starts and registers what it needs:
//
//	Ingress.AddInterceptor      inspect, change or refuse each arriving message
//	AddCommandInterceptor       the same for the other commands of connections
//	Dests.AddMessageHandler     take messages away from their destination
//	Dests.AddDeadLetterHandler  decide what becomes of dead letters
//	Conns, Dests.Events, Consumers.Events, Ingress.Events  listen to what happens
//	Every                       run periodic work
//
// It can send messages with Ingress.SendInternal, keep state for each destination with
// dest.NewAttachment, and store small records with Journal.PutMeta. Everything runs on the broker's
// loop: a plugin must not block, start goroutines, or use any clock but the Runtime's.
//
// The packages below this one are the built-in plugins. Package broker lists them in plugins.go,
// and docs/contributing/extending.md shows how to add one.
package plugin

import (
	"time"

	"hopwire/internal/broker/access"
	"hopwire/internal/broker/conn"
	"hopwire/internal/broker/consumer"
	"hopwire/internal/broker/core"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/ingress"
	"hopwire/internal/broker/journal"
	"hopwire/internal/broker/network/peering"
	"hopwire/internal/broker/network/peers"
	"hopwire/internal/broker/network/roaming"
	"hopwire/internal/domain/message"
)

// Plugin is an optional feature of one broker.
type Plugin interface {
	// Start is called once, after the store has been restored and before the first connection.
	Start(h *Host)
}

// Host gives a plugin access to the parts of its broker.
type Host struct {
	*core.Runtime
	Journal   *journal.Journal
	Access    *access.Control
	Conns     *conn.Table
	Peers     *peers.Directory
	Dests     *dest.Registry
	Consumers *consumer.Manager
	Ingress   *ingress.Ingress
	Peering   *peering.Peering
	Network   *roaming.Network
	// PeerGroups are the groups whose users may log in as a bridge. nil allows all users.
	PeerGroups []string
	// Reloads says that the policies may change; see dest.Events.PoliciesChanged. A plugin that a
	// policy switches on must then register itself in any case.
	Reloads bool

	commands []CommandInterceptor
}

// CommandInterceptor sees each command of a connection that has logged in, except messages, before
// the command is executed.
type CommandInterceptor interface {
	// InterceptCommand may modify the command. An error refuses it and goes to the client.
	InterceptCommand(c *conn.Conn, cmd message.Command) error
}

// AddCommandInterceptor registers an interceptor behind the existing ones. Call it in Plugin.Start.
func (h *Host) AddCommandInterceptor(i CommandInterceptor) { h.commands = append(h.commands, i) }

// CommandInterceptors returns the registered interceptors.
func (h *Host) CommandInterceptors() []CommandInterceptor { return h.commands }

// Every calls f once per period until the broker stops.
func (h *Host) Every(period time.Duration, f func()) {
	h.After(period, func() {
		if !h.Stopping() {
			f()
			h.Every(period, f)
		}
	})
}
