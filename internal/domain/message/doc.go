// Package message defines the values that the other packages exchange: messages, destinations, ids,
// broker paths, the commands of clients and brokers, dispatch decisions, reason codes and error
// kinds. It has no state of its own.
//
// Names and meanings follow OpenWire and ActiveMQ Classic, and bodies and properties keep their
// OpenWire encoding. The wire structures are in package openwire. A protocol front translates
// between its own frames and these commands.
package message
