package frameworks

import (
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"hopwire/test/interop/broker"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

// startMesh starts three brokers with the files of an ActiveMQ mesh, and waits for their links.
func startMesh(t *testing.T, flags ...string) (mesh []*broker.Broker) {
	names := []string{"a", "b", "c"}
	ports := []int{broker.FreePort(t), broker.FreePort(t), broker.FreePort(t)}
	for i, name := range names {
		o := broker.Options{Name: name, Port: ports[i], Persistent: true, Flags: flags}
		for j, peer := range names {
			if j != i {
				o.Connectors = append(o.Connectors, broker.Connector{Name: "to-" + peer,
					URI: fmt.Sprintf("static:(tcp://127.0.0.1:%d)?maxReconnectDelay=200", ports[j])})
			}
		}
		mesh = append(mesh, broker.Start(t, broker.Hopwire, o))
	}
	for _, b := range mesh {
		for _, peer := range names {
			wait.For(t, wait.Timeout, "a link to "+peer, func() (string, bool) {
				return b.Log(2 << 10), peer == b.Name() || b.LogHas("bridge=to-"+peer, "state=RUNNING")
			})
		}
	}
	return mesh
}

// service is java/Deployments.java on a mesh. Its instances are numbered, and use the brokers in
// turn.
type service struct {
	*application
	mesh     []*broker.Broker
	commands int
	sent     ledger
}

// receipt is one message that an instance has handled.
type receipt struct {
	instance  int
	body      string
	isFlagged bool
}

// do enters a command, and waits until it is done.
func (s *service) do(format string, args ...any) {
	s.t.Helper()
	s.enter(fmt.Sprintf(format, args...))
	s.commands++
	s.await("done", s.commands)
}

func (s *service) urlOf(instance int) string { return failover(s.mesh[instance%len(s.mesh)]) }

// publish sends five orders to each broker.
func (s *service) publish() {
	for _, b := range s.mesh {
		s.do("send %s topic://orders %s", b.URL(), strings.Join(s.sent.add(5), " "))
	}
}

func (s *service) awaitEvent(word string, instance int) {
	s.t.Helper()
	wait.For(s.t, wait.Timeout, fmt.Sprint("instance ", instance, " ", word), func() (string, bool) {
		return fmt.Sprint(s.reported(word)), slices.Contains(s.reported(word), strconv.Itoa(instance))
	})
}

func (s *service) receipts() (all []receipt) {
	for _, line := range s.reported("got") {
		var r receipt
		must.Get(fmt.Sscan(line, &r.instance, &r.body, &r.isFlagged))(s.t)
		all = append(all, r)
	}
	return all
}

// expectNoLoss waits until each order has been handled.
func (s *service) expectNoLoss() {
	s.t.Helper()
	wait.For(s.t, wait.Timeout, "all orders", func() (string, bool) {
		handled := map[string]bool{}
		for _, r := range s.receipts() {
			handled[r.body] = true
		}
		missing := slices.DeleteFunc(slices.Clone(s.sent), func(m string) bool { return handled[m] })
		return fmt.Sprint("missing ", missing), len(missing) == 0
	})
}

// deploy replaces the previous instance, which has a backlog and is still connected when the new
// one starts. onOverlap is the event of the new instance that shows the overlap.
func (s *service) deploy(instance int, onOverlap string) {
	s.do("drain %d", instance-1)
	s.publish()
	s.do("start %d %s", instance, s.urlOf(instance))
	s.awaitEvent(onOverlap, instance)
	s.publish()
	s.do("stop %d", instance-1)
	s.awaitEvent("subscribed", instance)
	s.publish()
	s.expectNoLoss()
}

// deadLetters empties the dead letter queue of each broker, up to a message that marks its end.
func (s *service) deadLetters() []string {
	const end = "end"
	for _, b := range s.mesh {
		s.do("send %s queue://ActiveMQ.DLQ %s", b.URL(), end)
	}
	s.do("watch %s", s.mesh[0].URL())
	var letters []string
	wait.For(s.t, wait.Timeout, "the ends of the dead letter queues", func() (string, bool) {
		all := s.reported("dead")
		letters = slices.DeleteFunc(slices.Clone(all), func(body string) bool { return body == end })
		return fmt.Sprint(all), len(all)-len(letters) == len(s.mesh)
	})
	return letters
}

// tally is the outcome of all deployments.
type tally struct {
	repeats          int
	unflaggedRepeats int
	repeatsOnABroker int // the message had already been handled through the same broker
	flags            int
}

func (s *service) tally() (x tally) {
	brokersOf := map[string][]int{}
	for _, r := range s.receipts() {
		at, earlier := r.instance%len(s.mesh), brokersOf[r.body]
		brokersOf[r.body] = append(earlier, at)
		if r.isFlagged {
			x.flags++
		}
		if len(earlier) == 0 {
			continue
		}
		x.repeats++
		if !r.isFlagged {
			x.unflaggedRepeats++
		}
		if slices.Contains(earlier, at) {
			x.repeatsOnABroker++
		}
	}
	return x
}

func TestASpringListenerThatIsDeployedSixTimesWithAnOverlapLosesNothing(t *testing.T) {
	classpath := compile(t, filepath.Join("java", "Deployments.java"), jarsIn(need.Spring(t)),
		jarsIn(need.JMS6(t)))
	for name, c := range map[string]struct {
		flags     []string
		onOverlap string
		mayRepeat bool
	}{
		"any-broker": {[]string{"--one-hop", "--clients=any-broker"}, "refused", false},
		"no answer":  {[]string{"--one-hop"}, "subscribed", true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := &service{application: run(t, classpath, "Deployments"), mesh: startMesh(t, c.flags...)}
			s.do("start 0 %s", s.urlOf(0))
			s.awaitEvent("subscribed", 0)
			s.publish()
			s.expectNoLoss()
			for instance := 1; instance <= 6; instance++ {
				s.deploy(instance, c.onOverlap)
			}

			letters, x := s.deadLetters(), s.tally()
			t.Logf("%d orders, none lost, %d dead letters, %+v", len(s.sent), len(letters), x)
			if len(letters) > 0 {
				t.Errorf("dead letters = %v, want none", letters)
			}
			hasForbiddenRepeats := x.repeats > 0 && !c.mayRepeat
			if hasForbiddenRepeats || x.unflaggedRepeats > 0 || x.repeatsOnABroker > 0 {
				t.Errorf("%+v in %v", x, s.receipts())
			}
		})
	}
}
