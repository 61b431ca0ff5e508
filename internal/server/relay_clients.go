package server

import (
	"context"

	"hopwire/internal/config"
	"hopwire/internal/netio/tlsconfig"
	"hopwire/internal/netio/transport"
	"hopwire/internal/server/clientrelay"
	"hopwire/internal/setup/configcheck"
	"hopwire/internal/store/replicated/member"
)

// clientRelay joins package clientrelay to a broker. It is nil without relayClients.
type clientRelay struct {
	slave  *clientrelay.Slave
	master *clientrelay.Master
	keys   map[*config.Transport]string // see configcheck.ConnectorKeys
}

func (b *Broker) newClientRelay(x *slave) *clientRelay {
	r := b.config.Persistence.Replication
	if r == nil || !r.RelayClients {
		return nil
	}
	keys := configcheck.ConnectorKeys(b.config)
	o := clientrelay.Options{Dial: x.dialForClient, ElectionTimeout: r.ElectionTimeout, Log: b.log}
	for _, t := range configcheck.Opened(b.config) {
		o.Connectors = append(o.Connectors, clientrelay.Connector{Key: keys[t], URI: t.URI.Text(),
			Addresses: t.Addresses, Essential: configcheck.Essential(t),
			Keys: func() (tlsconfig.Source, error) { return b.keys.Get(b.config.FilesFor(t)) }})
	}
	c := &clientRelay{slave: clientrelay.NewSlave(o), keys: keys}
	c.master = clientrelay.NewMaster(c.slave)
	if newer := b.reloader.lastValid.Load(); newer != nil { // read while this member was the master
		c.changeAddressLists(newer.config.Broker())
	}
	return c
}

func (x *slave) dialForClient(ctx context.Context, to string, secret bool,
) (*transport.Conn, error) {
	x.mu.Lock()
	dial := x.dial
	x.mu.Unlock()
	return dial.DialClient(ctx, to, secret)
}

// onClient returns persistence.Params.OnClient.
func (c *clientRelay) onClient() func(context.Context, string, *transport.Conn) {
	if c == nil {
		return nil
	}
	return c.master.Serve
}

func (c *clientRelay) follow(view *member.Status) {
	if c != nil {
		c.slave.Follow(view)
		c.master.Follow(view)
	}
}

func (c *clientRelay) hasClosedPort() bool { return c != nil && c.slave.HasClosedPort() }

// changeAddressLists gives a slave's ports the address lists of a newer file.
func (c *clientRelay) changeAddressLists(now *config.Broker) {
	if c == nil {
		return
	}
	for old, key := range c.keys {
		if t := successorOf(old, now); t != nil {
			c.slave.SetAddresses(key, t.Addresses)
		}
	}
}

// takeOver returns the ports that the member has opened as a slave.
func (c *clientRelay) takeOver() map[*config.Transport]*transport.Listener {
	if c == nil {
		return nil
	}
	byKey, open := c.slave.TakeOver(), map[*config.Transport]*transport.Listener{}
	for t, key := range c.keys {
		open[t] = byKey[key]
	}
	return open
}

// serve gives the broker's listeners the clients of those ports, and those of the other members.
func (c *clientRelay) serve(listeners []listener) {
	if c == nil {
		return
	}
	fronts := map[string]clientrelay.Front{}
	for _, l := range listeners {
		fronts[c.keys[l.config]] = l.Listener
	}
	c.slave.ServeLocally(fronts)
	c.master.Open(fronts)
}

// close takes no further clients. The sessions of the member's own broker continue.
func (c *clientRelay) close() {
	if c != nil {
		c.master.Close()
		c.slave.Close()
	}
}
