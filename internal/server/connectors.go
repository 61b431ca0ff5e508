package server

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"hopwire/internal/bridge"
	"hopwire/internal/bridge/options"
	"hopwire/internal/config"
	"hopwire/internal/domain/message"
	"hopwire/internal/server/spokes"
	"hopwire/internal/setup/settings"
)

// connectorTable is the part of a Broker that owns its network connectors, with their discovery and
// their bridges. Its lists belong to the loop.
type connectorTable struct {
	b          *Broker
	networks   []*networkConnector
	connectors []*bridgeConnector // the bridges of networks
}

// networkConnector is a <networkConnector> at run time. It belongs to the loop.
type networkConnector struct {
	*config.Network
	login           settings.BridgeLogin
	addedByOperator bool // added by an operator, not by the file
	started         bool
	discovery       discoveryState // only for a connector with a discovery Agent
}

// bridgeConnector is one outbound bridge of a networkConnector.
type bridgeConnector struct {
	*bridge.Connector
	config    *networkConnector
	options   options.Options
	key       string            // of its last peer in the record of package spokes
	addresses map[string]string // maps each URI to its form without options
}

// Status returns the bridge's status with the URI's options removed, because they may hold secrets.
func (c *bridgeConnector) Status() bridge.Status {
	s := c.Connector.Status()
	s.URI = cmp.Or(c.addresses[s.URI], s.URI)
	return s
}

// makeConnectors creates the network connectors of the configuration.
func (ct *connectorTable) makeConnectors() error {
	for _, n := range ct.b.config.Networks {
		if _, err := ct.makeNetwork(n); err != nil {
			return err
		}
	}
	return nil
}

// makeNetwork creates a network connector, with a bridge for each peer that it lists.
func (ct *connectorTable) makeNetwork(c *config.Network) (*networkConnector, error) {
	n := &networkConnector{Network: c, login: settings.NewBridgeLogin(c, ct.b.log)}
	for _, l := range n.Links {
		if _, err := ct.makeBridge(n, l); err != nil {
			return nil, err
		}
	}
	ct.networks = append(ct.networks, n)
	return n, nil
}

func (ct *connectorTable) makeBridge(n *networkConnector, l config.Link) (*bridgeConnector, error) {
	l = ct.b.keys.Mark(n.Network, l)
	c := &bridgeConnector{config: n, options: settings.Connector(n.Network, l, ct.b.compat),
		addresses: map[string]string{}}
	for _, p := range l.Peers {
		c.addresses[p.URI.Text()] = p.URI.String()
	}
	c.key = spokes.KeyOfAddresses(n.Name, c.options.URIs)
	c.options.URIs = settings.DialOrder(l, c.options.URIs)
	var err error
	if c.Connector, err = ct.b.bridgeManager.Connector(c.options); err != nil {
		return nil, fmt.Errorf("%s: networkConnector %s: %w", n.Pos, n.Name, err)
	}
	ct.b.recallPeer(c)
	n.login.SupplyTokens(ct.b.group.Context(), c.Connector, ct.b.background)
	if login := ct.b.localLogin(n); login != nil {
		c.SetLocalLogin(login)
	}
	ct.connectors = append(ct.connectors, c)
	return c, nil
}

func (ct *connectorTable) bridgesOf(n *networkConnector) []*bridgeConnector {
	return slices.DeleteFunc(slices.Clone(ct.connectors),
		func(c *bridgeConnector) bool { return c.config != n })
}

// visibleBridges returns the outbound bridges that status and explain show.
func (ct *connectorTable) visibleBridges() []*bridgeConnector {
	return slices.DeleteFunc(slices.Clone(ct.connectors), (*bridgeConnector).Redundant)
}

func (ct *connectorTable) forget(c *bridgeConnector) {
	ct.connectors = slices.DeleteFunc(ct.connectors, func(x *bridgeConnector) bool { return x == c })
}

// autoStart starts or stops a new network connector, according to its autoStart attribute.
func (ct *connectorTable) autoStart(n *networkConnector) {
	if n.AutoStart {
		ct.startNetwork(n, func() {})
	} else {
		ct.stopNetwork(n, func() {})
	}
}

func (ct *connectorTable) startNetwork(n *networkConnector, done func()) {
	for _, c := range ct.bridgesOf(n) {
		if n.Agent == nil || c.Status().State == bridge.Stopped { // a discovered bridge that gave up
			c.Start()
		}
	}
	if n.Agent != nil && !n.started {
		ct.discover(n)
	}
	n.started = true
	done()
}

// stopNetwork stops a connector's bridges, and calls done when their peers have answered.
// Discovered bridges are removed.
func (ct *connectorTable) stopNetwork(n *networkConnector, done func()) {
	n.started = false
	if n.Agent == nil {
		forAll(ct.bridgesOf(n), (*bridgeConnector).Stop, done)
		return
	}
	n.discovery.stop()
	forAll(ct.bridgesOf(n), ct.removeBridge, done)
}

func (ct *connectorTable) removeNetwork(n *networkConnector, done func()) {
	ct.networks = slices.DeleteFunc(ct.networks, func(x *networkConnector) bool { return x == n })
	var others []*config.Network
	for _, other := range ct.networks {
		others = append(others, other.Network)
	}
	ct.b.keys.Forget(n.Network, others)
	ct.stopNetwork(n, func() {
		forAll(ct.bridgesOf(n), ct.removeBridge, func() {
			ct.b.core.ConnectorRemoved(n.Name)
			done()
		})
	})
}

func (ct *connectorTable) removeBridge(c *bridgeConnector, done func()) {
	c.Remove(func() {
		ct.forget(c)
		done()
	})
}

// forAll starts an asynchronous operation on each element, and calls done when all have finished.
func forAll[T any](list []T, begin func(T, func()), done func()) {
	left := len(list) + 1
	one := func() {
		if left--; left == 0 {
			done()
		}
	}
	for _, x := range list {
		begin(x, one)
	}
	one()
}

// StartConnector starts the stopped network connectors of that name.
func (ct *connectorTable) StartConnector(ctx context.Context, name string) error {
	return ct.changeConnectors(ctx, name, "started", ct.startNetwork)
}

// StopConnector stops the network connectors of that name.
func (ct *connectorTable) StopConnector(ctx context.Context, name string) error {
	return ct.changeConnectors(ctx, name, "stopped", func(n *networkConnector, done func()) {
		ct.b.tellConnectorStop(n)
		ct.stopNetwork(n, done)
	})
}

// RemoveConnector stops and removes the network connectors of that name.
func (ct *connectorTable) RemoveConnector(ctx context.Context, name string) error {
	return ct.changeConnectors(ctx, name, "removed", ct.removeNetwork)
}

func (ct *connectorTable) changeConnectors(ctx context.Context, name, how string,
	do func(*networkConnector,
		func()),
) error {
	return ct.b.changeLater(ctx, func(by string, done func(error)) {
		switch named := ct.networksNamed(name); {
		case ct.b.stopBegun.Load():
			done(ct.b.errStopped())
		case len(named) == 0:
			done(ct.errNoConnector(name))
		default:
			ct.b.events.ConnectorChanged(name, how, by)
			forAll(named, do, func() { done(nil) })
		}
	})
}

// errNoConnector is the error for an unknown connector name. Status also lists the duplex bridges
// of peers, so for those it names the broker to ask.
func (ct *connectorTable) errNoConnector(name string) error {
	var listed []bridge.Status
	for _, a := range ct.b.bridgeManager.Accepted() {
		listed = append(listed, a.Status())
	}
	for _, a := range ct.b.bridgeManager.Away() {
		listed = append(listed, a.Status())
	}
	fix := "hopwire status lists the connectors"
	if i := slices.IndexFunc(listed, func(s bridge.Status) bool { return s.Name == name }); i >= 0 {
		fix = "the duplex bridge of that name belongs to " + listed[i].Peer.Name +
			", so run the command on that broker"
	}
	return message.Errorf(message.NotFound, "broker %s has no network connector %s; %s",
		ct.b.config.Name, name, fix)
}

func (ct *connectorTable) networksNamed(name string) []*networkConnector {
	return slices.DeleteFunc(slices.Clone(ct.networks),
		func(n *networkConnector) bool { return n.Name != name })
}

// AddConnector adds a network connector that lasts until the broker stops.
func (ct *connectorTable) AddConnector(ctx context.Context,
	element string) (notices []string, err error) {
	// Without a name, the broker would have Amazon MQ's form, and get a notice about its listeners.
	head := fmt.Sprintf(`<broker xmlns="http://activemq.apache.org/schema/core" brokerName="added"`+
		` roamingClients="%t">`, ct.b.config.RoamingClients)
	s, err := Parse("connector", head+"<networkConnectors>"+element+"</networkConnectors></broker>",
		Options{Compat: ct.b.compat, OneHop: ct.b.options.OneHop})
	if err != nil {
		return nil, err
	}
	c := s.config.Broker()
	if len(c.Unserved) > 0 {
		return nil, message.Errorf(message.IllegalState, "%s", c.Unserved[0].Why)
	}
	if len(c.Networks) != 1 {
		return nil, message.Errorf(message.IllegalState, "expected exactly one <networkConnector>,"+
			" found %d", len(c.Networks))
	}
	return changeOnLoop(ctx, ct.b, func(by string, done func([]string, error)) {
		done(s.Notices(), ct.addByOperator(c.Networks[0], by))
	})
}

func (ct *connectorTable) addByOperator(c *config.Network, by string) error {
	if len(ct.networksNamed(c.Name)) > 0 {
		return message.Errorf(message.IllegalState, "broker %s already has a network connector %s;"+
			" choose another name, or remove the existing one first", ct.b.config.Name, c.Name)
	}
	n, err := ct.addNetwork(c, by)
	if err == nil {
		n.addedByOperator = true
	}
	return err
}

func (ct *connectorTable) addNetwork(c *config.Network, by string) (*networkConnector, error) {
	if ct.b.stopBegun.Load() {
		return nil, ct.b.errStopped()
	}
	n, err := ct.makeNetwork(c)
	if err == nil {
		ct.b.events.ConnectorChanged(c.Name, "added", by)
		ct.autoStart(n)
	}
	return n, err
}
