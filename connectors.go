package hopwire

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"hopwire/internal/bridge"
	"hopwire/internal/config"
	"hopwire/internal/manage"
	"hopwire/internal/message"
	"hopwire/internal/settings"
)

// networkConnector is one of the file, or one that was added. All of it is the loop's.
type networkConnector struct {
	*config.Network
	as      *message.Principal
	byHand  bool // it is not of the file
	started bool
	search  search // of one with an Agent
}

// connector is one bridge of a networkConnector.
type connector struct {
	*bridge.Connector
	config    *networkConnector
	options   bridge.Options
	addresses map[string]string // by URI, without its options
}

// Status is the bridge's, with an address that shows no options.
func (c *connector) Status() bridge.Status {
	s := c.Connector.Status()
	s.URI = cmp.Or(c.addresses[s.URI], s.URI)
	return s
}

// makeConnectors makes the network connectors of the file.
func (b *Broker) makeConnectors() error {
	for _, n := range b.config.Networks {
		if _, err := b.makeNetwork(n); err != nil {
			return err
		}
	}
	return nil
}

// makeNetwork makes a network connector with a bridge for each peer that it names.
func (b *Broker) makeNetwork(c *config.Network) (*networkConnector, error) {
	n := &networkConnector{Network: c, as: b.localUser(c)}
	for _, l := range n.Links {
		if _, err := b.makeBridge(n, l); err != nil {
			return nil, err
		}
	}
	b.networks = append(b.networks, n)
	return n, nil
}

func (b *Broker) makeBridge(n *networkConnector, l config.Link) (*connector, error) {
	c := &connector{config: n, options: settings.Connector(n.Network, l, b.compat),
		addresses: map[string]string{}}
	for _, p := range l.Peers {
		c.addresses[p.URI.Text()] = p.URI.String()
	}
	c.options.As = n.as
	c.options.URIs = settings.InTurn(l, c.options.URIs)
	var err error
	if c.Connector, err = b.home.Connector(c.options); err != nil {
		return nil, fmt.Errorf("%s: networkConnector %s: %w", n.Pos, n.Name, err)
	}
	b.connectors = append(b.connectors, c)
	return c, nil
}

func (b *Broker) bridgesOf(n *networkConnector) []*connector {
	return slices.DeleteFunc(slices.Clone(b.connectors),
		func(c *connector) bool { return c.config != n })
}

// needed are the bridges that people are told of.
func (b *Broker) needed() []*connector {
	return slices.DeleteFunc(slices.Clone(b.connectors), (*connector).Needless)
}

func (b *Broker) forget(c *connector) {
	b.connectors = slices.DeleteFunc(b.connectors, func(x *connector) bool { return x == c })
}

// autoStart starts or stops a new network connector, as it says.
func (b *Broker) autoStart(n *networkConnector) {
	if n.AutoStart {
		b.startNetwork(n, func() {})
	} else {
		b.stopNetwork(n, func() {})
	}
}

func (b *Broker) startNetwork(n *networkConnector, done func()) {
	for _, c := range b.bridgesOf(n) {
		if n.Agent == nil || c.Status().State == bridge.Stopped { // it gave up
			c.Start()
		}
	}
	if n.Agent != nil && !n.started {
		b.discover(n)
	}
	n.started = true
	done()
}

// stopNetwork ends the bridges when their peers have answered. What was discovered is forgotten.
func (b *Broker) stopNetwork(n *networkConnector, done func()) {
	n.started = false
	if n.Agent == nil {
		together(b.bridgesOf(n), (*connector).Stop, done)
		return
	}
	n.search.end()
	together(b.bridgesOf(n), b.removeBridge, done)
}

func (b *Broker) removeNetwork(n *networkConnector, done func()) {
	b.networks = slices.DeleteFunc(b.networks, func(x *networkConnector) bool { return x == n })
	b.stopNetwork(n, func() { together(b.bridgesOf(n), b.removeBridge, done) })
}

func (b *Broker) removeBridge(c *connector, done func()) {
	c.Remove(func() {
		b.forget(c)
		done()
	})
}

// together begins something with each of a list, and calls done when all have called theirs.
func together[T any](list []T, begin func(T, func()), done func()) {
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

// StartConnector starts the network connectors of a name that are stopped. It does not wait for
// their peers.
func (b *Broker) StartConnector(ctx context.Context, name string) error {
	return b.steer(ctx, name, "started", b.startNetwork)
}

// StopConnector stops the network connectors of a name, after at most 5 s of waiting for their
// peers' answers. Messages of queues wait until they are started again.
func (b *Broker) StopConnector(ctx context.Context, name string) error {
	return b.steer(ctx, name, "stopped", b.stopNetwork)
}

// RemoveConnector stops the network connectors of a name and forgets them. The file is not changed.
func (b *Broker) RemoveConnector(ctx context.Context, name string) error {
	return b.steer(ctx, name, "removed", b.removeNetwork)
}

func (b *Broker) steer(ctx context.Context, name, how string, do func(*networkConnector, func()),
) error {
	_, err := byHand(ctx, b, func(by string, done func(struct{}, error)) {
		switch named := b.networksNamed(name); {
		case b.ending.Load():
			done(struct{}{}, b.errEnded())
		case len(named) == 0:
			done(struct{}{}, b.errNoConnector(name))
		default:
			b.events.steered(name, how, by)
			together(named, do, func() { done(struct{}{}, nil) })
		}
	})
	return err
}

// errNoConnector tells where a connector is that status lists here, and that is a peer's.
func (b *Broker) errNoConnector(name string) error {
	var listed []bridge.Status
	for _, a := range b.home.Accepted() {
		listed = append(listed, a.Status())
	}
	for _, a := range b.home.Away() {
		listed = append(listed, a.Status())
	}
	cure := "hopwire status lists the connectors"
	if i := slices.IndexFunc(listed, func(s bridge.Status) bool { return s.Name == name }); i >= 0 {
		cure = "the duplex bridge of that name belongs to " + listed[i].Peer.Name +
			", so run the command on that broker"
	}
	return message.Errorf(message.NotFound, "broker %s has no network connector %s; %s",
		b.config.Name, name, cure)
}

func (b *Broker) networksNamed(name string) []*networkConnector {
	return slices.DeleteFunc(slices.Clone(b.networks),
		func(n *networkConnector) bool { return n.Name != name })
}

// AddConnector adds a network connector until the broker ends. element is one <networkConnector>,
// as a file has it, with a name that no other has. The notices are those that a file would get.
func (b *Broker) AddConnector(ctx context.Context, element string) (notices []string, err error) {
	s, err := Parse("connector", `<broker xmlns="http://activemq.apache.org/schema/core">`+
		"<networkConnectors>"+element+"</networkConnectors></broker>",
		Options{Compat: b.compat, OneHop: b.options.OneHop})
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
	return byHand(ctx, b, func(by string, done func([]string, error)) {
		done(s.Notices(), b.addByHand(c.Networks[0], by))
	})
}

func (b *Broker) addByHand(c *config.Network, by string) error {
	if len(b.networksNamed(c.Name)) > 0 {
		return message.Errorf(message.IllegalState, "broker %s already has a network connector %s;"+
			" choose another name, or remove the existing one first", b.config.Name, c.Name)
	}
	n, err := b.addNetwork(c, by)
	if err == nil {
		n.byHand = true
	}
	return err
}

func (b *Broker) addNetwork(c *config.Network, by string) (*networkConnector, error) {
	if b.ending.Load() {
		return nil, b.errEnded()
	}
	n, err := b.makeNetwork(c)
	if err == nil {
		b.events.steered(c.Name, "added", by)
		b.autoStart(n)
	}
	return n, err
}

// Steer implements manage.Subject.
func (m managed) Steer(ctx context.Context, action, what string) ([]string, error) {
	switch action {
	case manage.StartConnector:
		return nil, m.b.StartConnector(ctx, what)
	case manage.StopConnector:
		return nil, m.b.StopConnector(ctx, what)
	case manage.RemoveConnector:
		return nil, m.b.RemoveConnector(ctx, what)
	case manage.AddConnector:
		if !m.b.options.AllowNewConnectors {
			return nil, message.Errorf(message.Denied, "adding a connector requires a broker started with"+
				" --allow-new-connectors, because it sends messages to a peer that is not configured")
		}
		return m.b.AddConnector(ctx, what)
	}
	return nil, message.Errorf(message.IllegalState, "unknown connector action %q", action)
}
