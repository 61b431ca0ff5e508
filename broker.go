package hopwire

import (
	"context"
	"net"

	"hopwire/internal/server"
)

// Broker is a running broker. Its methods may be called from any goroutine.
type Broker struct{ impl *server.Broker }

func wrapBroker(b *server.Broker, err error) (*Broker, error) {
	if err != nil {
		return nil, err
	}
	return &Broker{b}, nil
}

// Name returns the broker's name.
func (b *Broker) Name() string { return b.impl.Name() }

// URL returns the address of the broker's first transport connector, or "" if it has none. Port 0
// is replaced by the actual port.
func (b *Broker) URL() string { return b.impl.URL() }

// Connectors returns the open transport connectors, in the order of the configuration.
func (b *Broker) Connectors() []Connector { return b.impl.Connectors() }

// HTTPURLs returns the addresses of the console, such as http://127.0.0.1:8161/. The API and the
// metrics are below them. There are none unless Options.HTTP asks for them.
func (b *Broker) HTTPURLs() []string { return b.impl.HTTPURLs() }

// JMXURL returns the service URL of the JMX port, or "" unless Options.JMX asks for one.
func (b *Broker) JMXURL() string { return b.impl.JMXURL() }

// DataFolder returns the store's directory, or "" if the broker has no store.
func (b *Broker) DataFolder() string { return b.impl.DataFolder() }

// Dial connects to the broker from within its process, without a port. addr is ignored, so a client
// with client.WithDialer(b.Dial) reaches this broker whatever its URI says. Authentication applies
// as on any other connection.
func (b *Broker) Dial(ctx context.Context, addr string) (net.Conn, error) {
	return b.impl.Dial(ctx, addr)
}

// StartBridges starts the broker's network connectors, except those with autoStart=false.
func (b *Broker) StartBridges() { b.impl.StartBridges() }

// Stop begins a clean stop and returns at once. The broker drains its bridges, closes its clients
// and then its store. Use Wait to wait for the end.
func (b *Broker) Stop() { b.impl.Stop() }

// Wait blocks until the broker has stopped. It returns nil after a clean stop, and otherwise the
// failure.
func (b *Broker) Wait() error { return b.impl.Wait() }

// Status returns a snapshot of the broker. An overloaded broker answers late. It fails if the
// broker has stopped or ctx has ended.
func (b *Broker) Status(ctx context.Context) (*Status, error) { return b.impl.Status(ctx) }

// Bridges returns the state of the bridges. It returns nil if the broker has stopped, or is too
// busy to answer within 10 s.
func (b *Broker) Bridges() []Bridge { return b.impl.Bridges() }

// Explain says why the messages of a queue wait. If id is not "", it explains only that message.
// For topic://NAME it explains the topic's durable subscriptions.
func (b *Broker) Explain(ctx context.Context, queue, id string) (*Explanation, error) {
	return b.impl.Explain(ctx, queue, id)
}

// Purge durably deletes the waiting messages of a queue. Messages that are in flight, in a
// transaction or in doubt stay.
func (b *Broker) Purge(ctx context.Context, queue string) (*Purged, error) {
	return b.impl.Purge(ctx, queue, "")
}

// Remove durably deletes a queue, or a topic given as topic://NAME, with its messages. If the
// destination is in use, the error names the user.
func (b *Broker) Remove(ctx context.Context, destination string) (*Removed, error) {
	return b.impl.Remove(ctx, destination, "")
}

// RemoveDurable durably deletes a durable subscription with its messages. It fails while the
// subscriber is connected.
func (b *Broker) RemoveDurable(ctx context.Context, clientID, name string) (*Removed, error) {
	return b.impl.RemoveDurable(ctx, clientID, name)
}

// AdoptDurable makes a running bridge forward the messages of an orphaned network durable
// subscription. The subscription is removed once it is empty. peer names the broker to forward to;
// "" is the subscription's original peer.
func (b *Broker) AdoptDurable(ctx context.Context, clientID, name, peer string) (*Adopted, error) {
	return b.impl.AdoptDurable(ctx, clientID, name, peer)
}

// Decide commits or rolls back a prepared XA transaction without its transaction manager. xid is
// its id as Status reports it. The outcome is durable when Decide returns.
func (b *Broker) Decide(ctx context.Context, xid string, commit bool) error {
	return b.impl.Decide(ctx, xid, commit)
}

// StartConnector starts the stopped network connectors of that name. It does not wait for their
// peers.
func (b *Broker) StartConnector(ctx context.Context, name string) error {
	return b.impl.StartConnector(ctx, name)
}

// StopConnector stops the network connectors of that name. It waits up to 5 s for their peers to
// confirm messages in flight. Queued messages wait until the connectors are started again.
func (b *Broker) StopConnector(ctx context.Context, name string) error {
	return b.impl.StopConnector(ctx, name)
}

// AddConnector adds a network connector that lasts until the broker stops. element is one
// <networkConnector> as in a configuration file, with a name that is not in use. The notices are
// those that such a file would get.
func (b *Broker) AddConnector(ctx context.Context, element string) (notices []string, err error) {
	return b.impl.AddConnector(ctx, element)
}

// RemoveConnector stops and removes the network connectors of that name. The configuration file is
// not changed.
func (b *Broker) RemoveConnector(ctx context.Context, name string) error {
	return b.impl.RemoveConnector(ctx, name)
}
