package upgrade

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"hopwire/client"
	"hopwire/internal/manage"
	"hopwire/internal/server"
	"hopwire/test/interop/broker"
	"hopwire/test/interop/membership"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

// group is three members of a replicated store.
type group struct {
	t        *testing.T
	members  []*broker.Broker
	versions map[string]string // that the members must report, by their addresses
}

func startGroup(t *testing.T, r release) *group {
	g := &group{t: t, versions: map[string]string{}}
	var addresses []string
	for range 3 {
		addresses = append(addresses, fmt.Sprint("tcp://127.0.0.1:", broker.FreePort(t)))
	}
	for _, address := range addresses {
		b := broker.New(t, broker.Hopwire, broker.Options{
			Member: &broker.Member{Bind: address, Advertise: address, Members: addresses,
				Token: "the-token-of-the-group"},
			Policy: `<policyEntry queue="&gt;" maxBrowsePageSize="0"/>`,
		})
		r.install(t, b)
		b.Launch()
		g.members = append(g.members, b)
		g.versions[b.Member()] = r.version
	}
	return g
}

func (g *group) url() string {
	var urls []string
	for _, b := range g.members {
		urls = append(urls, b.URL())
	}
	return "failover:(" + strings.Join(urls, ",") + ")?maxReconnectDelay=200"
}

// master waits until the group is whole and has the expected versions, and returns its master.
func (g *group) master() (master *broker.Broker) {
	g.t.Helper()
	wait.For(g.t, wait.Timeout, "a whole group", func() (string, bool) {
		for _, b := range g.members {
			if saw, whole := membership.SeesWhole(g.t.Context(), b, len(g.members)); !whole {
				return saw, false
			}
		}
		for _, master = range g.members {
			view, err := membership.View(g.t.Context(), master)
			if err == nil && view.Master == master.Member() {
				otherVersion := func(m manage.Member) bool { return m.Version != g.versions[m.Address] }
				return fmt.Sprintf("%+v", view), !slices.ContainsFunc(view.Members, otherVersion)
			}
		}
		return "no member is the master", false
	})
	return master
}

// promote makes a member the master.
func (g *group) promote(b *broker.Broker) {
	g.t.Helper()
	wait.For(g.t, wait.Timeout, "led by "+b.Member(), func() (string, bool) {
		master := g.master()
		if master == b {
			return "", true
		}
		out, err := master.Members("transfer", b.Member())
		return fmt.Sprint(out, err), false
	})
}

func (g *group) upgrade(b *broker.Broker) {
	g.t.Helper()
	installThisTree(b)
	b.Launch()
	g.versions[b.Member()] = server.Version
	g.master()
}

// load sends messages to a queue until stop is called.
func (s *stream) load(t *testing.T, url string) (stop func()) {
	session, _ := connect(t, url)
	producer, err := session.Producer(deadline(t), client.Queue(s.name))
	must.OK(t, err)
	send := func(body string) error { return producer.Send(t.Context(), client.NewText(body)) }
	var stopping, stopped atomic.Bool
	var sender sync.WaitGroup
	t.Cleanup(sender.Wait)
	sender.Go(func() {
		defer stopped.Store(true)
		// The pace leaves the CPU to other tests.
		for pace := time.Tick(10 * time.Millisecond); !stopping.Load(); <-pace {
			if err := s.sendNext(send); err != nil {
				t.Errorf("%s: %v", s.name, err)
				return
			}
		}
	})
	return func() {
		stopping.Store(true)
		wait.For(t, wait.Timeout, "done with the last send", func() (string, bool) {
			return s.name, stopped.Load()
		})
	}
}

// advance waits until another batch is confirmed.
func (s *stream) advance(t *testing.T) {
	t.Helper()
	before := s.Counts().Confirmed
	wait.For(t, wait.Timeout, "confirming "+s.name, func() (string, bool) {
		confirmed := s.Counts().Confirmed
		return fmt.Sprint(confirmed), confirmed >= before+batch
	})
}

func TestAGroupIsUpgradedMemberByMemberUnderLoad(t *testing.T) {
	eachRelease(t, func(t *testing.T, r release) {
		if !r.replication {
			need.NotApplicable(t, "the release has no replicated store")
		}
		g := startGroup(t, r)
		g.promote(g.members[2])
		kept := &stream{name: "kept"} // is read only at the end
		stopKept := kept.load(t, g.url())
		consumed := &stream{name: "consumed"}
		stopConsumed := consumed.load(t, g.url())
		consumed.receive(t, g.url(), client.Queue(consumed.name))

		for _, step := range []func(){
			func() { g.upgrade(g.members[0]) },
			func() { g.askOldMaster(g.members[0], r) },
			// A master can change at any time, so old members must be able to follow a new one,
			// and to take over what it has written.
			func() { g.promote(g.members[0]) },
			g.passLargeMessage,
			func() { g.upgrade(g.members[1]) },
			func() { g.upgrade(g.members[2]) },
		} {
			kept.advance(t)
			consumed.advance(t)
			step()
		}
		kept.advance(t)
		stopKept()
		stopConsumed()

		// A message whose acknowledgement was under way at a hand-over may come again.
		if lost, _ := consumed.audit(t); len(lost) > 0 {
			t.Errorf("the consumer never got %v", lost)
		}
		g.browse(kept)
		kept.expectEachOnce(t)
	})
}

// passLargeMessage has the master replicate a message in several steps, and then reads it from the
// last member.
func (g *group) passLargeMessage() {
	t, body := g.t, strings.Repeat("0123456", 1<<20)
	session, _ := connect(t, g.url())
	producer, err := session.Producer(deadline(t), client.Queue("large"))
	must.OK(t, err)
	must.OK(t, producer.Send(deadline(t), client.NewText(body)))
	g.promote(g.members[2])
	wait.For(t, wait.Timeout, "holding the large message", func() (string, bool) {
		bodies, err := browse(deadline(t), g.master().URL(), "large")
		return fmt.Sprint(len(bodies), err), slices.Equal(bodies, []string{body})
	})
}

// browse enters the content of a queue into its ledger. Unlike consuming, that can start again if
// a busy machine makes the group elect another master.
func (g *group) browse(s *stream) {
	g.t.Helper()
	wait.For(g.t, wait.Timeout, "through "+s.name, func() (string, bool) {
		bodies, err := browse(deadline(g.t), g.master().URL(), s.name)
		for _, body := range bodies {
			s.ArriveText(body)
		}
		return fmt.Sprint(err), err == nil
	})
}

func browse(ctx context.Context, url, queue string) (bodies []string, err error) {
	conn, err := client.Dial(ctx, url)
	if err != nil {
		return nil, err
	}
	defer conn.Close(ctx)
	session, err := conn.Session(ctx, client.AutoAck)
	if err != nil {
		return nil, err
	}
	browser, err := session.Browser(ctx, client.Queue(queue))
	if err != nil {
		return nil, err
	}
	for {
		m, err := browser.Next(ctx)
		if errors.Is(err, io.EOF) {
			return bodies, nil
		}
		if err != nil {
			return nil, err
		}
		body, _ := m.Text() // the ledger refuses an empty text
		bodies = append(bodies, body)
	}
}

// askOldMaster checks that an upgraded slave shows its master's findings, or says why it cannot.
func (g *group) askOldMaster(slave *broker.Broker, r release) {
	g.t.Helper()
	want := "which it cannot ask: it runs version " + r.version
	if r.answersSlaves {
		want = "queue://kept" // it has no consumer
	}
	wait.For(g.t, wait.Timeout, "an explanation with "+want, func() (string, bool) {
		g.promote(g.members[2])
		out, err := broker.Command(g.t, "explain", "--data-dir", slave.Dir()).CombinedOutput()
		text := strings.Join(strings.Fields(string(out)), " ")
		return text, err == nil && strings.Contains(text, want)
	})
}
