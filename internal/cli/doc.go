// Package cli implements the hopwire command. Each subcommand is a struct that kong fills from the
// arguments, with a Run method. It is in a file named after it, or in the package for its job, such
// as lists or change. Main parses, runs and maps errors to exit codes.
//
// There are three kinds of command. start runs brokers in this process, through the root package.
// status, explain, stop and the other management commands find the brokers of this machine
// (package target) and use their control sockets. producer, consumer, browse and drain connect to a
// URL as OpenWire clients (package messaging).
//
// All output goes through package terminal, because names and messages may contain control
// characters.
package cli
