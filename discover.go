package hopwire

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"hopwire/internal/bridge"
	"hopwire/internal/broker"
	"hopwire/internal/config"
	"hopwire/internal/discovery"
	"hopwire/internal/manage"
	"hopwire/internal/message"
	"hopwire/internal/policy"
)

// foundMost bounds the bridges of one agent, with those whose links outlive their announcements.
const foundMost = 2 * discovery.MaxPeers

// search is what the agent of a network connector has found since that was started.
type search struct {
	cancel   context.CancelFunc
	since    time.Duration
	view     discovery.View
	found    map[string]*connector // by address
	failures int64
	surplus  int64 // addresses beyond foundMost
}

func (s *search) end() {
	if s.cancel != nil {
		s.cancel()
	}
}

// discover sets a connector's agent going.
func (b *Broker) discover(n *networkConnector) {
	ctx, cancel := context.WithCancel(b.group.Context())
	n.search = search{cancel: cancel, since: b.loop.Mono(), found: map[string]*connector{}}
	b.group.Go("discover "+n.Name, func(context.Context) error {
		n.Agent.Watch(ctx, func(v discovery.View) {
			b.loop.Call(ctx, func() {
				if ctx.Err() == nil && !b.ending.Load() {
					b.follow(n, v)
				}
			})
		})
		return nil
	})
}

// follow makes the bridges of a connector those that its agent sees.
func (b *Broker) follow(n *networkConnector, v discovery.View) {
	s := &n.search
	if v.Trouble != "" && v.Trouble != s.view.Trouble {
		s.failures++
		b.events.discovery(n.Name, message.DiscoveryFailed, v.Trouble)
	}
	if v.Refused > s.view.Refused {
		b.events.discovery(n.Name, message.DiscoveryRefused, v.Why)
	}
	s.view = v
	for address, c := range s.found {
		if slices.Contains(v.Peers, address) {
			c.Keep()
			continue
		}
		c.Retire(func() {
			delete(s.found, address)
			b.forget(c)
		})
	}
	for _, address := range v.Peers {
		if s.found[address] != nil {
			continue
		}
		if err := b.bridgeTo(n, address); err != nil {
			s.surplus++
			b.events.discovery(n.Name, message.DiscoveryRefused, err.Error())
		}
	}
}

func (b *Broker) bridgeTo(n *networkConnector, address string) error {
	if len(n.search.found) >= foundMost {
		return fmt.Errorf("%s is ignored: the network connector has reached its limit of %d bridges",
			address, foundMost)
	}
	u, err := config.ParseURI(address)
	if err != nil {
		return err
	}
	c, err := b.makeBridge(n, n.LinkTo(*u))
	if err == nil {
		n.search.found[address] = c
		c.Start()
	}
	return err
}

// searches tells of the connectors that have an agent, beside their bridges.
func (b *Broker) searches() (out []manage.Bridge) {
	for _, n := range b.networks {
		if n.Agent == nil {
			continue
		}
		s := &n.search
		row := manage.Bridge{Name: n.Name, URI: n.URI.String(), State: bridge.Stopped.String(),
			Duplex: n.Duplex}
		if n.started {
			row.State, row.Error = manage.Discovering, cmp.Or(s.view.Trouble, s.view.Why)
			row.Found = len(slices.DeleteFunc(b.bridgesOf(n), (*connector).Needless))
			row.SinceMs = (b.loop.Mono() - s.since).Milliseconds()
		}
		row.Reasons = slices.DeleteFunc([]ReasonCount{
			{Reason: string(message.DiscoveryFailed), Count: s.failures},
			{Reason: string(message.DiscoveryRefused), Count: s.view.Refused + s.surplus},
		}, func(r ReasonCount) bool { return r.Count == 0 })
		out = append(out, row)
	}
	return out
}

// unfound explains the connectors whose agents have found nobody.
func (b *Broker) unfound() (out []manage.ExplanationOfWay) {
	for _, s := range b.searches() {
		if s.Found == 0 {
			out = append(out, manage.ExplanationOfWay{Bridge: s.Name + " to " + s.URI,
				Reason: string(message.BridgeDown), State: s.State, SinceMs: s.SinceMs,
				Error: cmp.Or(s.Error, "discovery has found no other broker")})
		}
	}
	return out
}

// publish makes the open ports known: the first to peers and clients, each to its group.
func (b *Broker) publish() {
	ctx, cancel := context.WithCancel(b.group.Context())
	b.withdraw = cancel
	first, updating := "", map[string]policy.Cluster{}
	for _, l := range b.listeners {
		t := l.config
		uri, err := t.Published.URI(ctx, nil, t.URI.Scheme, t.URI.Host, l.port())
		if err != nil {
			b.log.Warn("publishedHostStrategy failed; publishing the configured address",
				"connector", t.Name, "published", uri,
				"error", err)
		}
		first = cmp.Or(first, uri)
		if t.Cluster != nil {
			updating[t.Name] = *t.Cluster
		}
		if t.Announce != nil {
			b.announce(ctx, t, uri)
		}
	}
	b.loop.Post(func() { b.core.Publish(cmp.Or(first, b.url()), updating) })
}

func (b *Broker) announce(ctx context.Context, t *config.Transport, uri string) {
	b.log.Info("announcing", "connector", t.Name, "address", uri, "to", t.Announce.Address,
		"group", t.Announce.Group)
	b.group.Go("announce "+t.Name, func(context.Context) error {
		t.Announce.Announce(ctx, uri, func(err error) {
			b.unannounced.Add(1)
			b.loop.Post(func() {
				b.events.discovery(t.Name, message.DiscoveryFailed, "this broker cannot be announced by"+
					" multicast: "+err.Error())
			})
		})
		return nil
	})
}

// discovery logs what keeps brokers from finding each other.
func (l *eventLog) discovery(connector string, r message.Reason, what string) {
	l.say(eventKey{bridge: "*" + connector, reason: r}, line{level: slog.LevelWarn, text: "discovery",
		attrs: []any{"connector", connector, "reason", string(r), "what", what}})
}

// steered logs what somebody does to a network connector.
func (l *eventLog) steered(name, how, by string) {
	l.core(broker.Event{Kind: broker.ByHand, Text: "network connector " + name + " was " + how,
		By: by})
}
