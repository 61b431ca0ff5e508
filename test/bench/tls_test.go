package bench

import (
	"hopwire/test/interop/broker"
	"hopwire/test/kit/certs"
)

// overTLS measures persistent messages across a bridge with TLS and client certificates. The
// producer and the consumer use plain TCP.
func overTLS(l *lab, k broker.Kind) figures {
	key := "TLS " + k.String()
	if l.chains[key] == nil {
		ca := certs.NewCA(l.t, "bench")
		near, far := l.options(), l.options()
		near.Elements = certs.SSLContext(l.t, ca.Issue("CN=near"), ca)
		far.Elements = certs.SSLContext(l.t, ca.Issue("CN=far", certs.Loopback), ca)
		far.TLS = "ssl?needClientAuth=true"
		to := broker.Start(l.t, k, far)
		near.Connectors = []broker.Connector{{Name: "hop", Attributes: `networkTTL="4"`,
			URI: "static:(" + to.TLSURL("127.0.0.1") + ")"}}
		from := broker.Start(l.t, k, near)
		l.pids = append(l.pids, from.PID(), to.PID())
		l.chains[key] = []*broker.Broker{from, to}
	}
	return l.run(persistent, l.chains[key]...)
}
