// Package load drives a broker over raw sockets with as little work per message as possible, so
// that the broker is the bottleneck. It writes in batches, decodes in place and never polls. It
// uses OpenWire 12 with loose encoding and no cache, and acknowledges every message. Bodies are
// random, so that no store gains by compressing them.
//
// Compare the broker's CPU time per message, because rates depend on the machine's other load.
// Saturated runs (InFlight) measure rate and CPU, and their latencies are meaningless. Measure
// latency with a Rate, where timestamps are the scheduled send times, or with a Window of 1.
package load
