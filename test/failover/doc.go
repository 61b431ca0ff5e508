// Package failover tests a master and a slave on PostgreSQL, as real processes under load.
//
// A hub of two brokers shares a primary server with a synchronous replica. Each hub reaches each
// server through a proxy. An edge broker has a masterslave: bridge to the hub, and failover:
// clients send and receive all the time. Each round applies one fault, and waits until every flow
// of messages moves again. At the end each confirmed message must have arrived, and none twice.
//
// A plain run has one round of each fault. `make failover` runs 100, and adds the Java client and
// an edge that is a real ActiveMQ.
package failover
