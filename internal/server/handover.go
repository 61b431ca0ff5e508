package server

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"hopwire/internal/bridge"
	"hopwire/internal/config"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/netio/transport"
	"hopwire/internal/setup/settings"
)

// InProcessURI is the address at which Broker.Connect reaches the broker itself.
const InProcessURI = "vm://localhost"

// handOverFollowTimeout replaces a longer followDurableTimeout during a hand-over. It leaves the
// peers time to reconnect, and to forward what they have kept for the subscription.
const handOverFollowTimeout = 10 * time.Second

// PrepareHandOver changes the configuration for a last run, in which the broker's queues are moved
// to a peer. Only the transport connectors with the given names are opened. Bridges carry no
// queues, because a message that the peer has not confirmed yet must not take a second route.
func (s *Setup) PrepareHandOver(connectors []string) error {
	c := s.config.Broker()
	switch {
	case c.Persistence.Memory:
		return fmt.Errorf("%w: %s: broker %s has no store, so it has nothing to hand over", ErrRefused,
			c.Pos, c.Name)
	case c.DeleteAllMessagesOnStartup:
		return fmt.Errorf("%w: %s: deleteAllMessagesOnStartup would delete the messages; remove it",
			ErrRefused, c.Pos)
	case len(c.Networks) == 0:
		return fmt.Errorf("%w: %s: broker %s dials no peer; put a peer's address into host.peers (or"+
			" add a networkConnector), and run this again", ErrRefused, c.Pos, c.Name)
	}
	c.Transports = slices.DeleteFunc(c.Transports, func(t *config.Transport) bool {
		return !slices.Contains(connectors, t.Name)
	})
	for _, name := range connectors {
		if !slices.ContainsFunc(c.Transports, func(t *config.Transport) bool { return t.Name == name }) {
			return fmt.Errorf("%w: %s: broker %s has no transport connector named %q", ErrRefused, c.Pos,
				c.Name, name)
		}
	}
	for _, n := range c.Networks {
		if c.RoamingClients && n.FollowsDevices() {
			n.FollowDevices = "true" // with "auto", the exclusions would hold back sessions with queues
		} else if !c.RoamingClients && n.FollowDevices == "auto" {
			n.FollowDevices = "false" // this run ends too soon to forward what a moved session gets
		}
		for _, d := range network.HandOverExclusions() {
			n.Excluded = append(n.Excluded, config.NetworkDestination{Destination: d})
		}
	}
	c.FollowDurable = min(c.FollowDurable, handOverFollowTimeout)
	c.CheckPeriod = 0
	c.LastRun = true
	if c.Scheduler != nil {
		c.Scheduler.IsLeaving = true
	}
	return nil
}

// Peer is a Hopwire broker to which a bridge is running, with that bridge's logins.
type Peer struct {
	Name            string
	ID              message.BrokerID
	URI             string // for Connect; its options may hold secrets
	User, LocalUser string // at the peer, and at this broker
	Passwords       settings.BridgeLogin
}

// Peers lists the Hopwire brokers to which this broker's network connectors have a link.
func (b *Broker) Peers(ctx context.Context) ([]Peer, error) {
	return askLoop(ctx, b, func(done func([]Peer, error)) {
		var out []Peer
		for _, c := range b.connectors {
			s, n := c.Connector.Status(), c.config
			if s.State != bridge.Running || !s.Hopwire {
				continue
			}
			out = append(out, Peer{Name: s.Peer.Name, ID: s.Peer.ID, URI: s.URI,
				User: cmp.Or(n.RemoteUserName, n.UserName), LocalUser: n.UserName, Passwords: n.login})
		}
		done(out, nil)
	})
}

// Connect dials a Peer as its bridge does, or the broker itself at InProcessURI.
func (b *Broker) Connect(ctx context.Context, uri string) (*transport.Conn, error) {
	if uri != InProcessURI {
		return b.keys.Dial(ctx, uri)
	}
	c, err := b.Dial(ctx, uri)
	if err != nil {
		return nil, err
	}
	return transport.Wrap(c, transport.DefaultOptions()), nil
}
