package compare

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"hopwire/internal/broker/network/channels"
	"hopwire/internal/domain/message"
	"hopwire/internal/sim/script"
	"hopwire/test/kit/must"
)

// started returns a network that a script has set up, and whose links are up.
func started(t *testing.T, setup string) *side {
	return must.Get(newSide(setup+"\nrun 2s", script.Options{}))(t)
}

func connected(t *testing.T, s *side, name, broker string) *connection {
	c := &connection{side: s, name: name, id: message.ConnectionID("ID:" + name), clientID: name}
	if answer := c.connect(broker); answer != confirmed {
		t.Fatalf("connect to %s: %s", broker, answer)
	}
	return c
}

// timeToOpen returns how long the confirmation of a consumer takes.
func timeToOpen(t *testing.T, c *connection, from string) time.Duration {
	to, _ := message.ParseDestination(from, message.Queue)
	start := c.side.w.Now()
	if _, answer := c.consume(message.ConsumerInfo{Destination: to, PrefetchSize: 1},
		manner{listens: true, handle: func(*message.MessageDispatch) {}}); answer != confirmed {
		t.Fatalf("consume %s: %s", from, answer)
	}
	return c.side.w.Now() - start
}

func TestOnlySubscriptionsWaitForASilentBrokerAndNotForLong(t *testing.T) {
	const atOnce = 10 * time.Millisecond
	for from, waits := range map[string]bool{
		"topic://T":                           true,
		"queue://Q,topic://T":                 true,
		"queue://Consumer.X.VirtualTopic.V":   true,
		"queue://Q":                           false,
		"topic://ActiveMQ.Advisory.TempQueue": false,
	} {
		s := started(t, "broker a roamingClients=true\nbroker b roamingClients=true\n"+
			"broker c roamingClients=true\nlink a=b\nlink b=c")
		c := connected(t, s, "A", "a")
		s.w.Clog("c", "b")
		took := timeToOpen(t, c, from)
		if took > channels.MaxSilence*11/10 || (took > atOnce) != waits {
			t.Errorf("a consumer of %s is confirmed after %v; want a wait: %v", from, took, waits)
		}
	}
}

func TestOnlyTheFirstConsumerWaitsForDemandThatOutlivesIt(t *testing.T) {
	const delay = 50 * time.Millisecond
	for _, x := range []struct {
		from, durable string
		waitsAgain    bool
	}{
		{"topic://T", "", true},
		{"topic://T", "d", false},
		{"queue://Consumer.X.VirtualTopic.V", "", false},
	} {
		s := started(t, "broker a roamingClients=true\nbroker b roamingClients=true\nlink a=b")
		s.w.Delay("a", "b", delay)
		c := connected(t, s, "A", "a")
		from, _ := message.ParseDestination(x.from, message.Queue)
		for _, waits := range []bool{true, x.waitsAgain} {
			start := s.w.Now()
			r, answer := c.consume(message.ConsumerInfo{Destination: from, SubscriptionName: x.durable},
				manner{})
			if answer != confirmed {
				t.Fatalf("consume %s: %s", x.from, answer)
			}
			if took := s.w.Now() - start; (took > delay) != waits {
				t.Errorf("%+v is confirmed after %v; want a wait: %v", x, took, waits)
			}
			r.close()
		}
	}
}

func TestASubscriptionDoesNotWaitForBrokersThatCannotAnswer(t *testing.T) {
	for _, peer := range []string{"broker b activemq", "broker b\ncrash b"} {
		s := started(t, "broker a roamingClients=true\n"+peer+"\nlink a=b")
		if took := timeToOpen(t, connected(t, s, "A", "a"), "topic://T"); took > 10*time.Millisecond {
			t.Errorf("beside %q, a subscription is confirmed after %v", peer, took)
		}
	}
}

func TestAHubSendsNoticesOnlyToSpokesThatHaveGotAdvisories(t *testing.T) {
	const spokes = 40
	setup := "broker hub roamingClients=true hubLinks=2\n"
	for i := range spokes {
		setup += fmt.Sprintf("broker s%d roamingClients=true\nlink s%[1]d=hub\n", i)
	}
	s := started(t, setup)
	notices := 0
	s.w.Tap(func(_, _ string, cmd any) {
		if c, ok := cmd.(*message.ControlCommand); ok && strings.Contains(c.Command, `"notice"`) {
			notices++
		}
	})
	for i := range spokes {
		name := fmt.Sprint("s", i)
		timeToOpen(t, connected(t, s, name, name), "topic://T")
	}
	// The hub advertises the first three routes, and then a summary.
	if most := 5 * spokes; notices < spokes || notices > most {
		t.Errorf("%d subscriptions cost %d notices, want %[1]d to %[3]d", spokes, notices, most)
	}
}

func TestByDefaultOnlyANewLastingSubscriptionWaitsAndASilentPeerDelaysItOnce(t *testing.T) {
	const delay = 50 * time.Millisecond
	timeToSubscribe := func(c *connection, name string) time.Duration {
		start := c.side.w.Now()
		info := message.ConsumerInfo{SubscriptionName: name,
			Destination: message.Destination{Kind: message.Topic, Name: "T." + name}}
		if _, answer := c.consume(info, manner{}); answer != confirmed {
			t.Fatalf("subscribe: %s", answer)
		}
		return c.side.w.Now() - start
	}
	for peer, waits := range map[string]bool{"": true, "activemq": false} {
		s := started(t, "broker a\nbroker b "+peer+"\nlink a=b ttl=1")
		s.w.Delay("a", "b", delay)
		c := connected(t, s, "A", "a")
		if took := timeToOpen(t, c, "topic://T"); took > delay {
			t.Errorf("beside %q, a subscription that is not durable takes %v", peer, took)
		}
		if took := timeToSubscribe(c, "first"); (took >= 2*delay) != waits {
			t.Errorf("beside %q, a durable subscription takes %v; want a wait: %v", peer, took, waits)
		}
		if got, _ := s.script.Play("networkDurables"); waits && got != "networkDurables: a=0 b=1\n" {
			t.Errorf("at the confirmation: %s", got)
		}
		s.w.Clog("b", "a")
		if took := timeToSubscribe(c, "second"); took > channels.MaxSilence*11/10 {
			t.Errorf("beside a silent %q, a subscription takes %v", peer, took)
		}
		if took := timeToSubscribe(c, "third"); took > delay {
			t.Errorf("beside a silent %q, the next subscription takes %v", peer, took)
		}
	}
}

func TestWithOneHopASpokesSubscriptionCostsTheOtherSpokesNothing(t *testing.T) {
	s := started(t, "broker hub\nbroker s1\nbroker s2\nlink s1=hub ttl=1\nlink s2=hub ttl=1")
	s.w.Tap(func(_, to string, cmd any) {
		c, ok := cmd.(*message.ControlCommand)
		if ok && to == "s2" && strings.HasPrefix(c.Command, "hopwire/4") {
			t.Errorf("s2 gets %s", c.Command)
		}
	})
	timeToOpen(t, connected(t, s, "A", "s1"), "queue://Consumer.X.VirtualTopic.V")
}
