// Package interop runs scenarios over real sockets, with unmodified javax and jakarta JMS clients,
// real ActiveMQ brokers and Hopwire in every combination. Package broker runs the brokers, and
// package jms the clients. A test is named after the rule that it protects and the number of its
// scenario.
package interop
