// Package interop runs scenarios over real sockets, with unmodified javax and jakarta JMS clients,
// real ActiveMQ brokers and Hopwire in every combination. Package broker runs the brokers, and
// package jms the clients. A test is named after the rule that it protects and the number of its
// scenario.
//
// A test calls t.Parallel unless it checks when something happens or plays many scenarios at once.
// The flag -parallel, by default the number of cores, thus limits the number of JVMs.
package interop
