// Package hopwire runs message brokers inside a Go program. The brokers read ActiveMQ's
// activemq.xml and speak OpenWire. The hopwire command is a thin shell around this package.
//
// [Embed] starts a broker in memory, without a file, port or socket. That takes about a
// millisecond, so every test can have its own. [Broker.Dial] connects to it from the same process.
//
// [Load] and [Parse] read a configuration into a [Setup]. [Setup.Check] and [Setup.Notices] report
// problems in it, and [Setup.Start] starts the broker.
//
// [Broker.Status] reports the state of a running broker, and [Broker.Explain] says why messages
// wait.
// They return the values that hopwire status and hopwire explain print.
package hopwire
