package membership

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"

	"hopwire/test/interop/broker"
	"hopwire/test/kit/proxy"
	"hopwire/test/kit/wait"
)

// Token is the securityToken of every Group.
const Token = "the-token-of-the-group"

// Options describe a replicated group. The zero value is three members with the default options.
type Options struct {
	Size       int    // 3 by default
	Scheme     string // of the members' addresses; tcp by default
	Attributes string // more attributes of <replicatedStore>, such as `relayClients="true"`
	// Proxies makes the members reach each other through Group.Inbound.
	Proxies bool
	// Broker has the options of each member, apart from Member.
	Broker broker.Options
	// Adapt, which may be nil, changes the options of member i.
	Adapt func(i int, o *broker.Options)
}

// Group is the members of a replicated store. Each runs this tree's binary.
type Group struct {
	Members []*broker.Broker
	// Inbound has the proxy through which the others reach each member, with Options.Proxies.
	Inbound []*proxy.Proxy

	t testing.TB
}

// New writes the files of a group's members, and starts none of them.
func New(t testing.TB, o Options) *Group {
	t.Helper()
	g := &Group{t: t}
	scheme := cmp.Or(o.Scheme, "tcp") + "://"
	var binds, advertised []string
	for range cmp.Or(o.Size, 3) {
		address := fmt.Sprint("127.0.0.1:", broker.FreePort(t))
		binds = append(binds, scheme+address)
		if o.Proxies {
			inbound := proxy.Start(t, address)
			g.Inbound = append(g.Inbound, inbound)
			address = inbound.Addr()
		}
		advertised = append(advertised, scheme+address)
	}
	for i, bind := range binds {
		own := o.Broker
		own.Member = &broker.Member{Bind: bind, Advertise: advertised[i], Members: advertised,
			Token: Token, Attributes: o.Attributes}
		if o.Adapt != nil {
			o.Adapt(i, &own)
		}
		g.Members = append(g.Members, broker.New(t, broker.Hopwire, own))
	}
	return g
}

// Start launches the members of a new group. It does not wait for their election.
func Start(t testing.TB, o Options) *Group {
	t.Helper()
	g := New(t, o)
	for _, b := range g.Members {
		b.Launch()
	}
	return g
}

// URL returns a failover: URL of all members.
func (g *Group) URL() string {
	var urls []string
	for _, b := range g.Members {
		urls = append(urls, b.URL())
	}
	return "failover:(" + strings.Join(urls, ",") + ")?maxReconnectDelay=200"
}

// Master waits until each member sees the group whole, and returns the master.
func (g *Group) Master() *broker.Broker {
	g.t.Helper()
	ctx := g.t.Context()
	at := -1
	wait.For(g.t, wait.Timeout, "a whole group", func() (string, bool) {
		for _, b := range g.Members {
			if saw, whole := SeesWhole(ctx, b, len(g.Members)); !whole {
				return saw, false
			}
		}
		at = slices.IndexFunc(g.Members, func(b *broker.Broker) bool {
			view, err := View(ctx, b)
			return err == nil && view.Master == b.Member()
		})
		return "no member is the master", at >= 0
	})
	return g.Members[at]
}

// Promote waits until the group is whole, and makes a member its master. A master may be replaced
// at any time, so Promote repeats the transfer until it has had its effect.
func (g *Group) Promote(b *broker.Broker) {
	g.t.Helper()
	wait.For(g.t, wait.Timeout, "led by "+b.Member(), func() (string, bool) {
		master := g.Master()
		if master == b {
			return "", true
		}
		out, err := master.Members("transfer", b.Member())
		return fmt.Sprint(out, err), false
	})
}
