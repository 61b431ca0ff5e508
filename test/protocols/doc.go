// Package protocols sends messages from each protocol to each other, with unmodified clients: on
// one broker, and over bridges to Hopwire and to ActiveMQ. The brokers are killed in between.
package protocols
