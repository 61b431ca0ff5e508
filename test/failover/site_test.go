package failover

import (
	"context"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"hopwire/client"
	"hopwire/test/interop/broker"
	"hopwire/test/kit/proxy"
	"hopwire/test/kit/wait"
)

const (
	// A busy machine can make a master miss this lease at any time. The tests allow for that.
	lease = 3 * time.Second
	// attempt limits one try of something that is repeated until it succeeds.
	attempt = 5 * time.Second
)

// hub is one of the brokers of which one is the master.
type hub struct {
	*broker.Broker
	toDatabase []*proxy.Proxy // one for each server
	inbound    *proxy.Proxy   // by which the other members of a group reach it
	front      *proxy.Proxy   // for witnesses
	down       bool           // it is not restarted for now
}

// site is a pair of brokers with its database servers, or the members of a replicated store.
type site struct {
	t                *testing.T
	primary, replica server // nil for a replicated store
	dialect          dialect
	hubs             []*hub
	tick             time.Duration // between the bursts of a flow
	progress         int           // messages by which each flow must move after a fault
}

// browseAllPolicy lets a browser read a whole queue.
const browseAllPolicy = `<policyEntry queue="&gt;" maxBrowsePageSize="0"/>`

func newSite(t *testing.T, d dialect) *site {
	s := &site{t: t, dialect: d, tick: tick, progress: 5 * burst}
	s.primary, s.replica = d.start(t)
	for range 2 {
		h := &hub{toDatabase: []*proxy.Proxy{proxy.Start(t, s.primary.Address()),
			proxy.Start(t, s.replica.Address())}}
		store := s.primary.Store(lease)
		store.URL = d.url(h.toDatabase[0].Addr() + "," + h.toDatabase[1].Addr())
		h.Broker = broker.New(t, broker.Hopwire, broker.Options{Name: "hub", Database: store,
			Policy: browseAllPolicy})
		h.front = proxy.Start(t, h.Addr())
		s.hubs = append(s.hubs, h)
	}
	s.master()
	return s
}

// addresses returns the hubs' URLs, for failover: and masterslave:.
func (s *site) addresses() string {
	var urls []string
	for _, h := range s.hubs {
		urls = append(urls, h.URL())
	}
	return "(" + strings.Join(urls, ",") + ")"
}

// url is what clients connect to.
func (s *site) url() string { return "failover:" + s.addresses() + "?maxReconnectDelay=200" }

// others returns all hubs but one, in a random order.
func (s *site) others(h *hub) []*hub {
	rest := slices.DeleteFunc(slices.Clone(s.hubs), func(other *hub) bool { return other == h })
	rand.Shuffle(len(rest), func(i, j int) { rest[i], rest[j] = rest[j], rest[i] })
	return rest
}

// until is wait.For, and meanwhile restarts hubs that have exited, as a service manager would.
func (s *site) until(what string, look func() (string, bool)) {
	s.t.Helper()
	wait.For(s.t, wait.Timeout, what, func() (string, bool) {
		for _, h := range s.hubs {
			if h.down || h.Running() {
				continue
			}
			if h.PID() != 0 && s.primary == nil {
				s.t.Fatalf("a member has exited unasked:\n%s", h.Log(16<<10))
			}
			h.Launch()
		}
		return look()
	})
}

// master waits until one of the hubs confirms a message, and returns it.
func (s *site) master() *hub {
	s.t.Helper()
	return s.serving(s.hubs...)
}

func (s *site) serving(candidates ...*hub) (master *hub) {
	s.t.Helper()
	s.until("a hub to confirm a message", func() (string, bool) {
		var refusals []string
		for _, master = range candidates {
			err := confirms(s.t.Context(), master.URL())
			if err == nil {
				return "", true
			}
			refusals = append(refusals, err.Error())
		}
		return strings.Join(refusals, "; "), false
	})
	return master
}

// confirms sends one persistent message.
func confirms(ctx context.Context, url string) error {
	ctx, cancel := context.WithTimeout(ctx, attempt)
	defer cancel()
	conn, session, err := open(ctx, url)
	if err != nil {
		return err
	}
	defer conn.Close(ctx)
	p, err := session.Producer(ctx, client.Queue("probe"))
	if err != nil {
		return err
	}
	return p.Send(ctx, client.NewEmpty())
}

func open(ctx context.Context, url string) (*client.Conn, *client.Session, error) {
	return openWith(ctx, url, client.AutoAck)
}

func openWith(ctx context.Context, url string, mode client.AckMode) (*client.Conn, *client.Session,
	error) {
	// Each lost link counts as a delivery of the prefetched messages.
	redelivery := client.DefaultRedelivery()
	redelivery.Maximum = -1
	conn, err := client.Dial(ctx, url, client.WithRedelivery(redelivery),
		client.WithErrorHandler(func(error) {}))
	if err != nil {
		return nil, nil, err
	}
	session, err := conn.Session(ctx, mode)
	if err != nil {
		_ = conn.Close(ctx) // err says why
		return nil, nil, err
	}
	return conn, session, nil
}

// session opens a connection that lasts until the end of the test.
func (s *site) session(url string) *client.Session {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.t.Context(), wait.Timeout)
	defer cancel()
	conn, session, err := open(ctx, url)
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { _ = conn.Close(s.t.Context()) }) // the context has ended, so it does not wait
	return session
}
