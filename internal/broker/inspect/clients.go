package inspect

import (
	"time"

	"hopwire/internal/broker/conn"
	"hopwire/internal/broker/consumer"
	"hopwire/internal/domain/message"
)

// Client is a snapshot of a connection with its consumers and producers.
type Client struct {
	ID       message.ConnectionID
	ClientID string
	User     string
	Remote   conn.Remote
	Peer     string // the other broker's name, if the connection is its bridge
	Failover bool
	Since    time.Duration // since the login
	// Sent and Delivered count the messages from and to the client.
	Sent, Delivered int64
	Flow
	Consumers []ClientConsumer
	Producers []ClientProducer
}

// ClientConsumer is a snapshot of a consumer.
type ClientConsumer struct {
	Info     message.ConsumerInfo
	Prefetch int
	consumer.Stats
}

// isListed is false for the consumer with which a JMS client library watches temporary
// destinations.
func isListed(k *message.ConsumerInfo) bool {
	return k.ID.Session != conn.DefaultSession || !k.Destination.IsAdvisory()
}

// ClientProducer is a snapshot of a producer.
type ClientProducer struct {
	message.ProducerInfo
	Sent int64
}

// Clients returns the connections in login order.
func (in *Inspector) Clients() []Client {
	out := make([]Client, 0, len(in.Conns.All()))
	for _, c := range in.Conns.All() {
		x := in.client(c)
		for _, k := range in.Consumers.Of(c) {
			if info := k.Info(); isListed(info) {
				x.Consumers = append(x.Consumers, ClientConsumer{*info, k.Prefetch(), k.Stats()})
			}
		}
		for _, p := range in.Ingress.Producers(c) {
			x.Producers = append(x.Producers, ClientProducer{*p.Info, p.Sent})
		}
		out = append(out, x)
	}
	return out
}

func (in *Inspector) client(c *conn.Conn) Client {
	now := in.Runtime.Mono()
	return Client{ID: c.ID, ClientID: c.ClientID, User: c.Principal.User, Remote: c.Remote,
		Peer: c.Peer.Name, Failover: c.FailsOver(), Since: now - c.Since,
		Sent: c.Sends.Total(), Delivered: c.Deliveries.Total(),
		Flow: Flow{c.Sends.ArrivalRate(now), c.Deliveries.ArrivalRate(now)}}
}

// ConsumersOf returns the first limit consumers of a destination, each as a Client of its own.
func (in *Inspector) ConsumersOf(name message.Destination, limit int) (out []Client) {
	d := in.Dests.Find(name)
	if d == nil {
		return nil
	}
	for _, c := range d.Consumers[:min(limit, len(d.Consumers))] {
		k, x := c.(*consumer.Consumer), in.client(c.Conn())
		x.Consumers = []ClientConsumer{{*k.Info(), k.Prefetch(), k.Stats()}}
		out = append(out, x)
	}
	return out
}

// Watcher is a snapshot of a watcher.
type Watcher struct {
	ID            string
	Client        Client // an operator has only a User
	Destination   message.Destination
	Selector      string
	Shown, Unread int64
}

// Watchers returns the watchers, oldest first.
func (in *Inspector) Watchers() (out []Watcher) {
	for _, w := range in.Consumers.Watchers() {
		x := Watcher{ID: w.ID(), Client: Client{User: w.Operator}, Destination: w.Destination,
			Selector: w.Selector}
		if w.Conn != nil {
			x.Client = in.client(w.Conn)
		}
		x.Shown, x.Unread = w.Counts()
		out = append(out, x)
	}
	return out
}
