package upgrade

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"hopwire/internal/manage"
	"hopwire/internal/manage/control"
	"hopwire/internal/server"
	"hopwire/test/interop/broker"
	"hopwire/test/kit/proxy"
	"hopwire/test/kit/wait"
)

// pair is a released broker and one of this tree, with a duplex bridge that can be broken.
type pair struct {
	t    *testing.T
	link *proxy.Proxy

	dialer, acceptor  *broker.Broker
	released, current *broker.Broker // the same two brokers
}

// inBothRoles runs a test with the release at each end of the bridge.
func inBothRoles(t *testing.T, with settings, test func(*testing.T, *pair)) {
	t.Run("the release dials", func(t *testing.T) { test(t, startPair(t, with, true)) })
	t.Run("this tree dials", func(t *testing.T) { test(t, startPair(t, with, false)) })
}

func startPair(t *testing.T, with settings, releaseDials bool) *pair {
	p := &pair{t: t, acceptor: newBroker(t, with, "acceptor")}
	p.link = proxy.Start(t, p.acceptor.Addr())
	p.dialer = newBroker(t, with, "dialer", broker.Connector{Name: "link", Attributes: `duplex="true"`,
		URI: "static:(" + p.link.URL() + ")?initialReconnectDelay=50&maxReconnectDelay=200"})
	p.released = p.acceptor
	if releaseDials {
		p.released = p.dialer
	}
	p.current = p.peerOf(p.released)
	installThisTree(p.current)
	p.acceptor.Restart()
	p.dialer.Restart()
	p.awaitLink()
	p.await(p.released, "an earlier version", func(s *manage.Status) bool {
		return s.Version != server.Version
	})
	return p
}

// newBroker returns a broker of the release, which does not run yet.
func newBroker(t *testing.T, with settings, name string, links ...broker.Connector) *broker.Broker {
	o := broker.Options{Name: name, Persistent: true, Connectors: links, Attributes: with.attributes,
		Policy: with.policy, Protocols: []string{"mqtt"}}
	b := broker.New(t, broker.Hopwire, o)
	installRelease(t, b)
	return b
}

func (p *pair) both() []*broker.Broker { return []*broker.Broker{p.released, p.current} }

func (p *pair) peerOf(b *broker.Broker) *broker.Broker {
	if b == p.dialer {
		return p.acceptor
	}
	return p.dialer
}

// upgrade restarts the released broker as this tree's, on the same store.
func (p *pair) upgrade() {
	installThisTree(p.released)
	p.released.Restart()
}

// await waits until ok accepts a broker's status.
func (p *pair) await(b *broker.Broker, what string, ok func(*manage.Status) bool) {
	p.t.Helper()
	awaitStatus(p.t, b, what, ok)
}

func awaitStatus(t *testing.T, b *broker.Broker, what string, ok func(*manage.Status) bool) {
	t.Helper()
	ctx := deadline(t)
	wait.For(t, wait.Timeout, what+" on "+b.Name(), func() (string, bool) {
		status, err := statusOf(ctx, b)
		return fmt.Sprintf("%+v %v", status, err), err == nil && ok(status)
	})
}

func statusOf(ctx context.Context, b *broker.Broker) (*manage.Status, error) {
	found, err := control.InDirectory(ctx, b.Dir())
	if err != nil {
		return nil, err
	}
	if len(found) == 0 {
		return nil, errors.New("no broker runs in " + b.Dir())
	}
	return found[0].Status(ctx)
}

func linked(s *manage.Status) bool {
	return slices.ContainsFunc(s.Bridges, func(b manage.Bridge) bool {
		return b.State == "RUNNING" && b.Hopwire
	})
}

// awaitLink waits until each broker is linked with the other, and knows it for a Hopwire broker.
func (p *pair) awaitLink() {
	p.t.Helper()
	for _, b := range p.both() {
		p.await(b, "linked", linked)
	}
}

// cut breaks the link until heal, and waits until both brokers have noticed.
func (p *pair) cut() {
	p.t.Helper()
	p.link.Cut()
	for _, b := range p.both() {
		p.await(b, "cut off", func(s *manage.Status) bool { return !linked(s) })
	}
}

func (p *pair) heal() {
	p.t.Helper()
	p.link.Heal()
	p.awaitLink()
}

// awaitSubscription waits until a broker keeps a topic's messages for its peer.
func (p *pair) awaitSubscription(b *broker.Broker, topic string) {
	p.t.Helper()
	p.await(b, "subscribed to "+topic, func(s *manage.Status) bool {
		return slices.ContainsFunc(s.Subscriptions, func(sub manage.Subscription) bool {
			return sub.Peer != "" && strings.HasSuffix(sub.Destination, topic)
		})
	})
}
