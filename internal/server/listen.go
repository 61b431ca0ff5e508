package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"

	"hopwire/internal/base/platform"
	"hopwire/internal/config"
	"hopwire/internal/front"
	"hopwire/internal/link"
	"hopwire/internal/manage"
	"hopwire/internal/netio/transport"
	"hopwire/internal/setup/configcheck"
	"hopwire/internal/setup/registry"
)

// listener is the open port of a transportConnector.
type listener struct {
	*front.Listener
	config *config.Transport
}

// address returns the configured address, with the actual port if that was 0.
func (l *listener) address() string { return addressOf(l.config.URI, l.port()) }

func (l *listener) port() string {
	_, port, err := net.SplitHostPort(l.Addr())
	if err != nil {
		return l.config.URI.Port
	}
	return port
}

// addressOf returns a connector's address without options.
func addressOf(u *config.URI, port string) string {
	return u.Scheme + "://" + net.JoinHostPort(u.Host, cmp.Or(port, transport.DefaultPort))
}

// dialAddress is addressOf with the scheme for clients.
func dialAddress(u *config.URI, port string) string {
	return u.DialScheme() + strings.TrimPrefix(addressOf(u, port), u.Scheme)
}

// frontOptions returns the options that all ports have in common.
func (b *Broker) frontOptions() front.Options {
	return front.Options{Broker: b.core, Hub: b.hub, Group: b.group, Version: Version,
		Peers: link.NewPeers(b.bridgeManager), Log: b.log}
}

// listen opens the ports, and returns the listener for connections from within the process.
func (b *Broker) listen() (inProcess *front.Listener, err error) {
	o := b.frontOptions()
	all := configcheck.Opened(b.config)
	accepting := b.relay.takeOver()
	for _, essential := range []bool{true, false} { // the essential ones get their ports first
		for _, t := range all {
			if configcheck.Essential(t) != essential {
				continue
			}
			l, err := b.openConnector(t, accepting[t], o)
			switch {
			case err == nil:
				b.listeners = append(b.listeners, listener{l, t})
			case essential:
				return nil, err
			case b.options.OptionalConnectors && errors.Is(err, platform.AddressInUse):
				b.log.Warn("the broker runs without "+t.Name+", because its port is taken",
					"error", errors.Unwrap(err)) // without the position in the file
			default:
				b.log.Error("the broker runs without a transport connector", "error", err)
				b.unopened = append(b.unopened, err.Error())
			}
		}
	}
	o.Name, o.URI, o.LinkStealing, o.Quota = "vm", "", false, nil
	b.inProcess = transport.NewInProcess(b.config.Name)
	o.InProcess, o.Protocol = b.inProcess, registry.InProcess()
	return front.Listen(o)
}

// openConnector opens a connector's port, unless accepting is that port from the time as a slave.
func (b *Broker) openConnector(t *config.Transport, accepting *transport.Listener, o front.Options,
) (l *front.Listener, err error) {
	o.Accepting = accepting
	o.Name, o.URI, o.LinkStealing, o.Quota = t.Name, t.URI.Text(), t.LinkStealing, t.Quota
	if o.Protocol, err = registry.Protocol(t.URI.Scheme); err == nil && t.URI.Encrypted() {
		o.Keys, err = b.keys.Get(b.config.FilesFor(t))
	}
	if err == nil {
		l, err = front.Listen(o)
		if err != nil && t.Name == t.URI.String() { // unnamed; the error begins with its address
			return nil, fmt.Errorf("%s: connector %w", t.Pos, err)
		}
	}
	if err != nil {
		return nil, fmt.Errorf("%s: connector %s: %w", t.Pos, t.Name, err)
	}
	if accepting == nil { // the slave has kept its lists up to date
		l.SetAddresses(t.Addresses)
	}
	return l, nil
}

// configuredURL returns the URI of the first OpenWire connector, before any port is open.
func (b *Broker) configuredURL() string {
	all := configcheck.Opened(b.config)
	if i := slices.IndexFunc(all, configcheck.Essential); i >= 0 {
		return all[i].URI.String()
	}
	for _, t := range all {
		if t.URI.IsOpenWire() {
			return dialAddress(t.URI, t.URI.Port)
		}
	}
	return "vm://" + b.config.Name
}

// Connectors returns the open transport connectors: those for OpenWire and then the others, each in
// the order of the configuration.
func (b *Broker) Connectors() []manage.Connector {
	var out []manage.Connector
	for _, l := range b.allListeners() {
		out = append(out, manage.Connector{Name: l.config.Name, Address: l.address()})
	}
	return out
}

// URL returns the address of the broker's first OpenWire connector, or "" if it has none.
func (b *Broker) URL() string {
	for _, l := range b.listeners {
		if l.config.URI.IsOpenWire() {
			return dialAddress(l.config.URI, l.port())
		}
	}
	return ""
}

// Dial connects to the broker from within its process, without a port.
func (b *Broker) Dial(ctx context.Context, addr string) (net.Conn, error) {
	c, err := b.inProcess.Dial(ctx)
	if errors.Is(err, net.ErrClosed) {
		return nil, stoppedError{b.config.Name}
	}
	if err != nil {
		return nil, fmt.Errorf("broker %s: %w", b.config.Name, err)
	}
	return c, nil
}

// stoppedError is Dial's error for a broker that has stopped. It wraps net.ErrClosed.
type stoppedError struct{ name string }

func (e stoppedError) Error() string { return "broker " + e.name + " has stopped" }

func (e stoppedError) Unwrap() error { return net.ErrClosed }
