// Package survey asks all Hopwire brokers of a network one question, over their bridges. It is how
// one broker can show the map, locate a destination's messages, trace a message and list the
// brokers. A survey changes nothing, and there is no traffic while nobody asks.
//
// # Protocol
//
// The commands are ControlCommands on links between Hopwire brokers, in either direction
// whether or not the bridge is duplex. ID is a random number that the first broker chooses.
//
//	hopwire/2 ask ID\n{Question}
//	hopwire/2 part ID\n...         a piece of a report that continues in the next command
//	hopwire/2 report ID\n{Report}  or its last piece
//	hopwire/2 done ID\n
//
// A broker that is asked passes the question to its other peers, sends its own report, passes back
// their reports as they arrive, and sends done when they are all done. If it has seen the ID before
// it sends done at once. So each broker reports once, and each link carries the question at most
// once in each direction. A report lists the broker's peers, from which the first broker knows
// whose reports are missing when its time is up.
//
// # Permissions
//
// Each broker applies the permissions of the link's user to what it sends over that link, including
// the reports of other brokers (permissions.go). A peer's commands are untrusted: their number and
// size are limited, and nothing in a report is used except as text for an operator.
//
// # Threads
//
// The state of links and of open surveys belongs to the broker's loop, which only reads the first
// line of a command and applies the limits (exchange.go). Each survey has a goroutine, which
// encodes and decodes (survey.go).
package survey
