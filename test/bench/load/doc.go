// Package load drives a broker over raw sockets with as little work for each message as possible,
// so that the broker is what is measured: it writes in batches, decodes in place, and waits only
// for events. OpenWire is spoken in version 12, loose and without cache, with an acknowledgement
// for each message. Bodies are random, so that no store gains by compressing them.
//
// Judge by the broker's CPU per message: rates move with what else the machine does. Saturated runs
// (InFlight) give rates and CPU, their latencies mean nothing; latency comes from runs with a Rate,
// whose stamps are the scheduled times of sending, or with a Window of 1.
package load
