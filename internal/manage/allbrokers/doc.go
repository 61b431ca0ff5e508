// Package allbrokers lets an operator list and change all brokers of a network through one of them.
// Package api serves it below /api/v1/all and /api/v1/at, and the commands with --all-brokers are
// clients of those routes.
//
// # How a request runs
//
// The broker that the operator has reached surveys the network for its brokers (find.go). It then
// sends each broker, itself included, ordinary requests of the JSON API, and merges the answers.
// Every result has a [Coverage], which names the brokers whose part is missing.
//
// # Trust
//
// No request for a change and no message crosses a bridge, so a bridge's login gains nothing. Each
// request carries the operator's own login, which the other broker checks and logs like any other.
//
// Peers announce their HTTP addresses, but an announcement proves nothing. The login goes only to
// an address in this broker's own file of peers (ports.go), and never from TLS to plain HTTP. Each
// request names the id of the broker that it is meant for, so a peer that announces another
// broker's address cannot make that broker act twice.
//
// # Messages that cross a bridge
//
// The brokers do not read their queues at the same instant. A message that leaves one broker before
// it is read there, and reaches another too late, would be missed. Each broker counts the messages
// that it receives over bridges, so the counts from before and after a request show whether that
// can have happened (queue.go). The result is then not complete.
//
// # Actions in steps
//
// The caller of a move, a copy or a retry can hold a position for each broker, and request one step
// after another (steps.go). The broker that it has reached keeps nothing between two steps.
package allbrokers
