package failover

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"slices"
	"testing"

	"hopwire/client"
	"hopwire/test/interop/broker"
	"hopwire/test/interop/membership"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/proxy"
)

// newGroup starts the members of a replicated store, and waits until it is whole.
func newGroup(t *testing.T, size int, scheme string, o broker.Options) *site {
	s := &site{t: t, tick: 4 * tick, progress: 2 * burst} // each write costs all members CPU
	o.Name = "hub"
	o.Policy += browseAllPolicy
	g := membership.New(t, membership.Options{Size: size, Scheme: scheme, Proxies: true, Broker: o})
	for i, b := range g.Members {
		s.hubs = append(s.hubs, &hub{Broker: b, inbound: g.Inbound[i], front: proxy.Start(t, b.Addr())})
	}
	s.whole()
	return s
}

// address is the one by which the group knows a member.
func (h *hub) address() string { return h.inbound.Addr() }

// whole waits until each member says that all are voters with a copy, and returns the master. A
// further fault could otherwise cost the group its majority for good.
func (s *site) whole() *hub {
	s.t.Helper()
	for _, h := range s.hubs {
		s.until("a whole group", func() (string, bool) {
			return membership.SeesWhole(s.t.Context(), h.Broker, len(s.hubs))
		})
	}
	return s.master()
}

// command runs a subcommand of hopwire members at the master until it has had its effect. A master
// may be replaced at any time, which leaves the outcome open.
func (s *site) command(done func(master *hub) bool, args ...string) {
	s.t.Helper()
	s.until(fmt.Sprint("done with members ", args), func() (string, bool) {
		master := s.master()
		if done(master) {
			return "", true
		}
		out, err := master.Members(args...)
		return fmt.Sprint(out, err), false
	})
}

// promote makes a member the master.
func (s *site) promote(h *hub) {
	s.t.Helper()
	s.command(func(master *hub) bool { return master == h }, "transfer", h.address())
}

// wipe kills a member, and deletes its store.
func (s *site) wipe(h *hub) {
	s.t.Helper()
	h.Kill9()
	must.OK(s.t, os.RemoveAll(h.StoreDir()))
}

// noise returns bytes that do not compress, and are the same for each seed.
func noise(seed byte, size int) []byte {
	b := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{seed}).Read(b) // it never fails
	return b
}

// The stock is a message that stays in the store. It makes a copy take some time, and gives damage
// something to hit.
const (
	stockQueue = "stock"
	stockBytes = 4 << 20
)

// sendBytes sends a message with failover:, and returns a function that awaits the confirmation.
func (s *site) sendBytes(queue string, body []byte) (confirmed func()) {
	s.t.Helper()
	ctx, result := s.t.Context(), make(chan error, 1)
	conn, session, err := open(ctx, s.url())
	must.OK(s.t, err)
	p, err := session.Producer(ctx, client.Queue(queue))
	must.OK(s.t, err)
	go func() {
		defer conn.Close(ctx)
		result <- p.Send(ctx, client.NewBytes(body))
	}()
	return func() {
		s.t.Helper()
		s.until("confirmed to "+queue, func() (string, bool) { return "", len(result) > 0 })
		must.OK(s.t, <-result)
	}
}

// expectOnly checks that a queue has one message, with this body.
func (s *site) expectOnly(queue string, body []byte) {
	s.t.Helper()
	var found [][]byte
	s.until(queue+" browsed", func() (string, bool) {
		found = nil
		err := browseEach(s.t.Context(), s.master().URL(), queue, func(m *client.Message) {
			content, _ := m.Body() // one that cannot be read differs
			got, _ := content.([]byte)
			found = append(found, got)
		})
		return fmt.Sprint(err), err == nil
	})
	if len(found) != 1 || !bytes.Equal(found[0], body) {
		s.t.Fatalf("%s has %d messages, or not the one that was sent", queue, len(found))
	}
}

// discard consumes one message, unless a new master gets in the way.
func discard(ctx context.Context, url, queue string) {
	ctx, cancel := context.WithTimeout(ctx, attempt)
	defer cancel()
	conn, session, err := open(ctx, url)
	if err != nil {
		return
	}
	defer conn.Close(ctx)
	if consumer, err := session.Consumer(ctx, client.Queue(queue)); err == nil {
		_, _ = consumer.Receive(ctx)
	}
}

func testGroups(t *testing.T) {
	t.Parallel()
	t.Run("resends", testResends)
	chosen, rounds := choose(t, groupFaults), cmp.Or(*roundsFlag, 200)
	if !need.Soaks() && *faultFlag == "" {
		chosen = chosen[:plainGroupFaults]
	}
	for size, share := range map[int]int{3: rounds - rounds/5, 5: rounds / 5} {
		t.Run(fmt.Sprint(size), func(t *testing.T) {
			t.Parallel()
			if size > 3 {
				need.Soak(t)
			}
			s := newGroup(t, size, "tcp", broker.Options{})
			s.sendBytes(stockQueue, noise(0, stockBytes))()
			flows := append(s.clients("java", s.produceInJava, s.consumeInJava),
				s.transactions("go", s.produce, s.transact))
			flows = append(flows, s.edge(broker.Hopwire)...)
			if !need.FullSoak() {
				share = len(chosen)
			}
			if need.Soaks() && size == 3 {
				flows = append(flows, s.clients("go", s.produce, s.consume)...)
				flows = append(flows, s.transactions("java", s.produceInJava, s.transactInJava))
				flows = append(flows, s.edge(broker.ActiveMQ)...)
			}
			s.play(slices.Clone(chosen), share, flows)
			s.expectOnly(stockQueue, noise(0, stockBytes))
		})
	}
}

// A group cannot notice that all its disks were set back together, so this loses confirmed writes.
func TestTheLedgerNoticesAGroupThatHasForgotten(t *testing.T) {
	need.Soak(t)
	t.Parallel()
	s := newGroup(t, 3, "tcp", broker.Options{})
	kept, consumed := newFlow("kept"), newFlow("consumed")
	kept.kept = true
	s.produce(kept, s.url())
	s.produce(consumed, s.url())
	s.until("a backlog", func() (string, bool) {
		return "", consumed.Counts().Confirmed >= commitEach
	})
	s.killAll()
	for _, h := range s.hubs {
		must.OK(s.t, exec.Command("cp", "-a", h.StoreDir(), h.StoreDir()+".old").Run())
	}
	s.transact(consumed, "")
	s.advance([]*flow{kept, consumed})
	s.advance([]*flow{kept, consumed})
	s.killAll()
	for _, h := range s.hubs {
		s.wipe(h)
		must.OK(s.t, os.Rename(h.StoreDir()+".old", h.StoreDir()))
	}
	s.advance([]*flow{kept, consumed})
	s.advance([]*flow{kept, consumed})
	s.stop([]*flow{kept, consumed})
	s.browse(kept)
	lost := kept.Counts().Missing
	undone := len(consumed.undone())
	t.Logf("%d messages are lost, and %d acknowledgements undone", lost, undone)
	if lost == 0 || undone == 0 {
		t.Error("the ledger has missed it")
	}
}
