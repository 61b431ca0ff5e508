// Package target finds the brokers that a command acts on, and asks them in parallel.
//
// A command embeds [Flags], which select brokers on this machine by their control sockets, and
// remote ones by their HTTP ports. A slave of a replicated group stands for its master (slaves.go).
//
// With --all-brokers, one selected broker asks the rest of its network (network.go). Without that
// flag, a command ends with a line about what it has left on other brokers (elsewhere.go).
package target
