package upgrade

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"hopwire/internal/manage"
	"hopwire/test/interop/broker"
	"hopwire/test/kit/mqttraw"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

func mqttAddress(b *broker.Broker) string { return fmt.Sprint("127.0.0.1:", b.PortOf("mqtt")) }

// subscribe begins a persistent session with a subscription of QoS 1.
func subscribe(t *testing.T, b *broker.Broker, clientID, filter string) *mqttraw.Client {
	t.Helper()
	c := mqttraw.Open(t, mqttAddress(b), mqttraw.Login{ID: clientID, Resume: true}, false)
	c.Subscribe(filter, 1)
	return c
}

// resume connects to a persistent session. It leaves Session Present unchecked, because a broker
// waits only 2 s for its peer. After that the subscriptions follow all the same.
func resume(t *testing.T, b *broker.Broker, clientID string) *mqttraw.Client {
	t.Helper()
	c := mqttraw.Dial(t, mqttAddress(b))
	c.Send(c.Connect(mqttraw.Login{ID: clientID, Resume: true}))
	if answer := c.ExpectStart(mqttraw.ConnAck, ""); answer[1] != 0 {
		t.Fatalf("%s refuses %s with code %d", b.Name(), clientID, answer[1])
	}
	return c
}

// publish sends the next batch to the topic of the stream's name, with QoS 1.
func (s *stream) publish(t *testing.T, b *broker.Broker) {
	t.Helper()
	c := mqttraw.Open(t, mqttAddress(b), mqttraw.Login{}, false)
	for range batch {
		must.OK(t, s.sendNext(func(body string) error {
			c.Publish(mqttraw.QoS1, s.name, body)
			return nil
		}))
	}
	c.Leave()
}

// listen acknowledges and records a client's messages. It returns a channel that is closed when the
// connection has ended.
func (s *stream) listen(c *mqttraw.Client) <-chan struct{} {
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		for {
			first, body, err := c.TryNext()
			if err != nil {
				return
			}
			rest, onTopic := strings.CutPrefix(body, mqttraw.Text(s.name))
			if first&^mqttraw.Dup != mqttraw.QoS1 || !onTopic {
				s.ArriveText(mqttraw.Packet(first, body)) // the ledger reports it
				return
			}
			const idBytes = 2
			_, _ = c.Write([]byte(mqttraw.Packet(mqttraw.PubAck, rest[:idBytes]))) // or the read fails
			s.ArriveText(rest[idBytes:])
		}
	}()
	return ended
}

// awaitAll waits until every confirmed message has arrived, in any order. QoS 1 allows duplicates.
func (s *stream) awaitAll(t *testing.T) {
	t.Helper()
	wait.For(t, wait.Timeout, "complete: "+s.name, func() (string, bool) {
		lost, _ := s.audit(t)
		return fmt.Sprint("it lacks ", lost), len(lost) == 0
	})
}

// collect receives until the ledger is complete, and then disconnects the client.
func (s *stream) collect(t *testing.T, c *mqttraw.Client) {
	t.Helper()
	ended := s.listen(c)
	s.awaitAll(t)
	c.Send(mqttraw.Packet(mqttraw.Disconnect))
	<-ended // the connection has a deadline
}

func TestAnOfflineSessionGetsWhatWasPublishedOnTheOtherVersion(t *testing.T) {
	t.Parallel()
	inBothRoles(t, settings{}, func(t *testing.T, p *pair) {
		for _, home := range p.both() {
			peer := p.peerOf(home)
			s := &stream{name: "to-" + home.Name()}
			subscribe(t, home, s.name, s.name).Leave()
			p.awaitSubscription(peer, s.name)
			s.publish(t, peer)
			p.cut()
			s.publish(t, peer)
			home.Restart()
			p.heal()
			s.collect(t, resume(t, home, s.name))
			s.expectEachOnce(t)
		}
	})
}

func TestASessionFollowsItsDeviceBetweenVersions(t *testing.T) {
	t.Parallel()
	inBothRoles(t, settings{}, moveBetweenVersions)
}

func TestASessionFollowsItsDeviceBetweenVersionsWithRoamingClients(t *testing.T) {
	t.Parallel()
	inBothRoles(t, roaming, moveBetweenVersions)
}

func moveBetweenVersions(t *testing.T, p *pair) {
	var streams []*stream
	for _, home := range p.both() {
		peer := p.peerOf(home)
		s := &stream{name: "from-" + home.Name()}
		streams = append(streams, s)

		t.Log("a device leaves an open connection behind on the", home.Name())
		stale := subscribe(t, home, s.name, s.name)
		p.awaitSubscription(peer, s.name)
		moved := resume(t, peer, s.name)
		stale.ExpectClose()
		s.publish(t, home)
		s.collect(t, moved)

		t.Log("it moves back, and its backlog follows")
		s.publish(t, peer)
		s.collect(t, resume(t, home, s.name))

		t.Log("it moves while the link is cut")
		p.cut()
		s.publish(t, home)
		moved = resume(t, peer, s.name)
		p.heal()
		s.collect(t, moved)
		s.publish(t, peer)
	}

	t.Log("both move back after the upgrade")
	p.cut()
	p.upgrade()
	p.heal()
	for i, home := range p.both() {
		streams[i].collect(t, resume(t, home, streams[i].name))
	}
}

func TestProvenTwinsStayApartThroughAnUpgradeAndItsRollback(t *testing.T) {
	need.Soak(t)
	p := startPair(t, settings{}, true)
	const id, common = "plc", "common"
	first := subscribe(t, p.current, id, "own")
	first.Subscribe(common, 1)
	first.Leave()
	second := subscribe(t, p.released, id, common)
	first = mqttraw.Dial(t, mqttAddress(p.current))
	first.Send(first.Connect(mqttraw.Login{ID: id, Resume: true}))
	second.Send(mqttraw.Packet(mqttraw.PubComp, second.ExpectStart(mqttraw.PubRel, "")))
	first.ExpectStart(mqttraw.ConnAck, "")
	first.Subscribe(common, 1)
	first.Leave()
	second.Leave()

	// Each twin gets a message, although the other twin connects while that message is waiting.
	twins := []*stream{{name: common}, {name: common}}
	checkTwins := func() {
		p.awaitLink()
		for _, b := range p.both() {
			p.awaitSubscription(b, common)
		}
		publisher := mqttraw.Open(t, mqttAddress(p.current), mqttraw.Login{}, false)
		for _, s := range twins {
			must.OK(t, s.sendNext(func(body string) error {
				if s == twins[0] { // both streams number their messages alike
					publisher.Publish(mqttraw.QoS1, common, body)
				}
				return nil
			}))
		}
		publisher.Leave()
		for i, b := range p.both() {
			twins[i].collect(t, resume(t, b, id))
		}
	}
	checkTwins()
	p.upgrade()
	checkTwins()
	for _, b := range p.both() {
		b.Stop()
		installRelease(t, b)
		b.Restart()
		checkTwins()
	}
}

// retain publishes a retained message. An empty payload clears the topic's.
func retain(t *testing.T, b *broker.Broker, topic, payload string) {
	t.Helper()
	c := mqttraw.Open(t, mqttAddress(b), mqttraw.Login{}, false)
	c.Publish(mqttraw.QoS1|mqttraw.Retain, topic, payload)
	c.Leave()
}

// awaitRetained waits until a new subscriber gets this retained message, or none for "".
func awaitRetained(t *testing.T, b *broker.Broker, topic, want string) {
	t.Helper()
	wait.For(t, wait.Timeout, fmt.Sprintf("%q on %s", want, b.Name()), func() (string, bool) {
		c := mqttraw.Open(t, mqttAddress(b), mqttraw.Login{}, false)
		defer c.Close()
		c.Subscribe(topic, 0)
		// The retained message comes before a live one.
		c.Send(c.Message(mqttraw.QoS0, 0, topic, "live"))
		first, body := c.Next()
		if first&mqttraw.Retain == 0 {
			return "none", want == ""
		}
		return body, body == mqttraw.Text(topic)+want
	})
}

func TestBothVersionsHaveTheSameRetainedMessages(t *testing.T) {
	t.Parallel()
	inBothRoles(t, settings{}, func(t *testing.T, p *pair) {
		for _, from := range p.both() {
			to := p.peerOf(from)
			topic := "state/" + from.Name()
			// Any bridge brings a retained message to the first subscriber, so that must be another.
			mqttraw.Open(t, mqttAddress(to), mqttraw.Login{}, false).Subscribe(topic, 0)
			retain(t, from, topic, "first")
			awaitRetained(t, to, topic, "first")

			p.cut()
			retain(t, from, topic, "during the cut")
			from.Restart()
			p.heal()
			awaitRetained(t, to, topic, "during the cut")

			retain(t, to, topic, "")
			awaitRetained(t, from, topic, "")
		}
	})
}

func TestASharedSubscriptionIsOneGroupAcrossVersions(t *testing.T) {
	t.Parallel()
	inBothRoles(t, settings{}, func(t *testing.T, p *pair) {
		for _, from := range p.both() {
			to := p.peerOf(from)
			s := &stream{name: "jobs-" + from.Name()}
			filter := "$share/workers/" + s.name
			subscribe(t, from, s.name+"-near", filter).Leave()
			subscribe(t, to, s.name+"-far", filter).Leave()

			t.Log("the member on the", to.Name(), "works off the other broker's backlog")
			p.cut()
			s.publish(t, from)
			from.Restart()
			p.heal()
			s.listen(resume(t, to, s.name+"-far"))
			s.awaitAll(t)
			// A separate group would keep its copy for the member that is away.
			p.await(from, "without a backlog", func(s *manage.Status) bool {
				return !slices.ContainsFunc(s.Subscriptions, func(sub manage.Subscription) bool {
					return sub.Size > 0
				})
			})

			t.Log("each broker has a member and a publisher")
			s.listen(resume(t, from, s.name+"-near"))
			s.publish(t, from)
			s.publish(t, to)
			s.awaitAll(t)
			if _, doubled := s.audit(t); len(doubled) > 0 {
				t.Errorf("the group got %v more than once", doubled)
			}
		}
	})
}
