package broker

import (
	"hopwire/test/interop/jms"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

// AwaitBridgeEnd waits until ActiveMQ has released the client ids of a connector's bridge with a
// peer. Call it between the end of a link and the start of the next. If the new link comes earlier,
// ActiveMQ ends the new bridge half started, and may then keep its client id until a restart.
func (b *Broker) AwaitBridgeEnd(connector string, peer *Broker) {
	b.t.Helper()
	version := jms.V5
	if b.kind == ActiveMQ6 {
		version = jms.V6 // the older client cannot decode the newer broker's exceptions
	}
	d := jms.Start(b.t, version)
	for _, role := range []string{"outbound", "inbound_" + b.Name(), "inbound_duplex_" + b.Name()} {
		id := connector + "_" + peer.Name() + "_" + role
		wait.For(b.t, wait.Timeout, "free: the client id "+id, func() (string, bool) {
			conn, err := d.Dial(jms.ConnectOptions{URL: b.URL(), ClientID: id})
			if err != nil {
				return err.Error(), false
			}
			must.OK(b.t, conn.Close())
			return "", true
		})
	}
}
