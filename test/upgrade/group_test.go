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
	"hopwire/test/kit/released"
	"hopwire/test/kit/wait"
)

// group is three members of a replicated store.
type group struct {
	*membership.Group
	t        *testing.T
	versions map[string]string // that the members must report, by their addresses
}

func startGroup(t *testing.T) *group {
	g := &group{t: t, versions: map[string]string{}}
	g.Group = membership.New(t, membership.Options{
		Broker: broker.Options{Policy: `<policyEntry queue="&gt;" maxBrowsePageSize="0"/>`}})
	for _, b := range g.Members {
		installRelease(t, b)
		b.Launch()
		g.versions[b.Member()] = released.Version
	}
	return g
}

// master waits until the group is whole and has the expected versions, and returns its master.
func (g *group) master() (master *broker.Broker) {
	g.t.Helper()
	wait.For(g.t, wait.Timeout, "the expected versions", func() (string, bool) {
		master = g.Master()
		view, err := membership.View(g.t.Context(), master)
		otherVersion := func(m manage.Member) bool { return m.Version != g.versions[m.Address] }
		isMaster := err == nil && view.Master == master.Member()
		return fmt.Sprintf("%+v %v", view, err),
			isMaster && !slices.ContainsFunc(view.Members, otherVersion)
	})
	return master
}

// promote makes a member the master, which must then see the expected versions.
func (g *group) promote(b *broker.Broker) {
	g.t.Helper()
	g.Promote(b)
	g.master()
}

func (g *group) downgrade(b *broker.Broker) {
	g.t.Helper()
	b.Stop()
	installRelease(g.t, b)
	b.Launch()
	g.versions[b.Member()] = released.Version
	g.master()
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

func TestAGroupIsUpgradedMemberByMemberUnderLoadAndCanGoBack(t *testing.T) {
	t.Parallel()
	g := startGroup(t)
	g.promote(g.Members[2])
	kept := &stream{name: "kept"} // is read only at the end
	stopKept := kept.load(t, g.URL())
	consumed := &stream{name: "consumed"}
	stopConsumed := consumed.load(t, g.URL())
	consumed.receive(t, g.URL(), client.Queue(consumed.name))

	for _, step := range []func(){
		func() { g.upgrade(g.Members[0]) },
		func() { g.askOldMaster(g.Members[0]) },
		// A master can change at any time, so old members must be able to follow a new one,
		// and to take over what it has written.
		func() { g.promote(g.Members[0]) },
		g.passLargeMessage,
		func() { g.upgrade(g.Members[1]) },
		func() { g.upgrade(g.Members[2]) },
		func() { g.downgrade(g.Members[1]) },
		func() { g.promote(g.Members[1]) },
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
}

// passLargeMessage has the master replicate a message in several steps, and then reads it from the
// last member.
func (g *group) passLargeMessage() {
	t, body := g.t, strings.Repeat("0123456", 1<<20)
	session, _ := connect(t, g.URL())
	producer, err := session.Producer(deadline(t), client.Queue("large"))
	must.OK(t, err)
	must.OK(t, producer.Send(deadline(t), client.NewText(body)))
	g.promote(g.Members[2])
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

// askOldMaster checks that an upgraded slave shows its master's findings.
func (g *group) askOldMaster(slave *broker.Broker) {
	g.t.Helper()
	const want = "queue://kept" // it has no consumer
	wait.For(g.t, wait.Timeout, "an explanation with "+want, func() (string, bool) {
		g.promote(g.Members[2])
		out, err := broker.Command(g.t, "explain", "--data-dir", slave.Dir()).CombinedOutput()
		text := strings.Join(strings.Fields(string(out)), " ")
		return text, err == nil && strings.Contains(text, want)
	})
}
