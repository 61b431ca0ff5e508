// Package front accepts client and peer connections for a broker, whatever their protocol.
//
// A [Listener] serves one transport connector. For each connection it asks the connector's
// [Protocol] for a codec and a handler, and runs them in a guarded session.Session. [Conn] is the
// default handler: it joins the session to a broker.Connection, lifts the limits after the login
// and logs why connections end. So a protocol has to supply only its codec, and embeds Conn if it
// needs to intercept commands. Package front/openwire is the example, and package registry maps URI
// schemes to protocols.
//
// The core's commands follow OpenWire's model. Another protocol translates into them: a
// message.ConnectionInfo to log in, a SessionInfo, ProducerInfo or ConsumerInfo before the first
// use, and a command id on every command that needs a response.
package front
