// Package messaging has the commands that connect to a broker as OpenWire clients: producer,
// consumer, browse, drain and verify. They work with ActiveMQ too. Package cli parses their options
// and calls their Run methods.
package messaging
