// Package failover tests masters and slaves as real processes under load.
//
// A hub is two brokers on PostgreSQL or MariaDB, or the members of a replicated store. An edge
// broker has a masterslave: bridge to the hub, and failover: clients send and receive all the time.
// Each round applies one fault, and waits until every flow of messages moves again. At the end each
// confirmed message must have arrived, none twice, and none after its consumer's commit.
//
// On a database, the brokers share a primary server with a synchronous replica, and reach each
// server through a proxy. A plain run has one round of each fault. `make failover` runs 100, and
// adds the Java client and an edge that is a real ActiveMQ.
//
// The members of a replicated store reach each other through proxies too. A plain run has a few
// rounds with three members. `make failover` runs 200 of all faults, a fifth of them with five
// members, and adds the real ActiveMQ.
//
// In a further group, stomp.py and Proton repeat their unconfirmed sends, which duplicateWindow
// must recognise. A plain run has three failovers, and `make failover` has 100.
//
// A machine that goes silent needs lost packets, which a proxy cannot give. For that, the group of
// hopwire init runs in network namespaces, which are joined by a switch. So do the tests of two
// sites, of a recovery, and of members that are not ready to take over.
//
// The files named sick_* apply faults that are less than a crash, such as a disk that hangs, to the
// hosts of a replicated group and of a mesh. A plain run has a few of these rows, and a soak run
// has all. With -v, each row prints how long the clients have waited, and what explain has said.
package failover
