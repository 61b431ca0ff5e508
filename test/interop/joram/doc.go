// Package joram runs the Joram project's JMS 1.1 conformance tests, unmodified, with ActiveMQ's
// client and over AMQP with Qpid JMS, against a real ActiveMQ and against Hopwire. Hopwire must
// pass every test that ActiveMQ passes. A network behind a load balancer must pass them too.
package joram
