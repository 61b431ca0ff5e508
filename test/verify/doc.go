// Package verify turns hopwire verify on Hopwire: on one broker, on a triangle with 5 ms on each
// link, and on a replicated group. The brokers are real processes, each with a file system of its
// own whose power can be cut. A plain run applies each fault once, and make soak goes on with
// random ones.
//
// Other tests upgrade a mesh and a replicated group from the last release, plant each kind of
// anomaly, and run the command on ActiveMQ and with permissions.
package verify
