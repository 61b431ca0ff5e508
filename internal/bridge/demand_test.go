package bridge

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"hopwire/internal/bridge/options"
	"hopwire/internal/bridge/session"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

func (w *world) demands(want ...string) {
	w.t.Helper()
	slices.Sort(want)
	same(w.t, "subscriptions at home", w.local.list(), want)
}

func TestConduitMergesConsumersOfAQueue(t *testing.T) {
	w := newWorld(t, nil)
	w.connect(Hello{})
	w.consume(1, "Q")
	w.consume(2, "Q")
	w.consume(2, "Q") // advertised twice
	w.demands("queue://Q")
	w.unconsume(1)
	w.demands("queue://Q")
	w.unconsume(77) // unknown consumer
	w.unconsume(2)
	w.demands()
}

func TestWithoutConduitEachConsumerHasItsOwn(t *testing.T) {
	w := newWorld(t, func(o *options.Options) { o.ConduitSubscriptions = false })
	w.connect(Hello{})
	c := consumer(1, "Q")
	c.Selector = "color=red"
	w.advise("Consumer.Queue.Q", c)
	w.consume(2, "Q")
	w.demands("queue://Q", "queue://Q")
	var selectors []string
	for _, s := range w.local.subs {
		selectors = append(selectors, s.Info.Selector)
	}
	slices.Sort(selectors)
	same(t, "selectors", selectors, []string{"", "color=red"})
}

func TestTopicConsumersAreAlwaysMerged(t *testing.T) {
	w := newWorld(t, func(o *options.Options) { o.ConduitSubscriptions = false })
	w.connect(Hello{})
	w.consume(1, "topic://T")
	w.consume(2, "topic://T")
	w.demands("topic://T")
}

func TestBridgesOfThePeerStaySeparateOnQueues(t *testing.T) {
	for _, fold := range []bool{false, true} {
		w := newWorld(t, func(o *options.Options) {
			o.ConsumerTTL = 3
			o.ConduitNetworkQueueSubscriptions = fold
		})
		w.connect(Hello{})
		w.consume(1, "Q")
		c := consumer(2, "Q")
		c.NetworkSubscription, c.BrokerPath = true, []message.BrokerID{"ID:netC"}
		w.advise("Consumer.Queue.Q", c)
		if fold {
			w.demands("queue://Q")
		} else {
			w.demands("queue://Q", "queue://Q")
		}
	}
}

func TestWildcardConsumersMeetIncludes(t *testing.T) {
	w := newWorld(t, func(o *options.Options) {
		o.DynamicallyIncluded = []message.Destination{queue("wc.foo"), queue("x.*")}
	})
	w.connect(Hello{})
	w.consume(1, "wc.>")
	w.consume(2, "x.1")
	w.consume(3, "other")
	w.demands("queue://wc.foo", "queue://x.1")
	w.unconsume(1)
	w.demands("queue://x.1")
}

func TestCompositeConsumersAreSplit(t *testing.T) {
	w := newWorld(t, nil)
	w.connect(Hello{})
	w.consume(1, "a,b,topic://c")
	w.demands("queue://a", "queue://b", "topic://c")
	w.consume(2, "b")
	w.unconsume(1)
	w.demands("queue://b")
}

func TestStaticListIsOneMoreConsumer(t *testing.T) {
	w := newWorld(t, func(o *options.Options) {
		o.StaticallyIncluded = []message.Destination{queue("S"), queue("no")}
		o.Excluded = []message.Destination{queue("no")}
	})
	w.connect(Hello{})
	w.demands("queue://S")
	w.consume(1, "S")
	w.demands("queue://S")
	w.unconsume(1)
	w.demands("queue://S")
	if p := w.local.sub(t, "queue://S").Info.BrokerPath; !slices.Equal(p, []message.BrokerID{netB}) {
		t.Errorf("path %v", p)
	}
}

func TestStaticBridgeAsksForNoAdvisories(t *testing.T) {
	w := newWorld(t, func(o *options.Options) {
		o.StaticBridge = true
		o.StaticallyIncluded = []message.Destination{queue("S")}
	})
	w.connect(Hello{})
	for _, c := range w.link.take() {
		if x, ok := c.(*message.ConsumerInfo); ok {
			t.Errorf("consumer at the peer: %v", x.Destination)
		}
	}
	w.demands("queue://S")
	w.env.advance(time.Minute)
	w.state(Running)
}

func TestNetworkSubscriptionCarriesPathPriorityAndFilter(t *testing.T) {
	w := newWorld(t, func(o *options.Options) {
		o.DecreaseNetworkConsumerPriority, o.ConsumerTTL, o.MessageTTL = true, 4, 5
	})
	w.connect(Hello{})
	c := consumer(1, "topic://T")
	c.BrokerPath = []message.BrokerID{"ID:netC"}
	c.NetworkConsumerPath = []message.ConsumerID{{Connection: "origin"}}
	c.SubscriptionName, c.ClientID = "sub", "client"
	w.advise("Consumer.Topic.T", c)
	i := w.local.sub(t, "topic://T").Info
	got := fmt.Sprintf("%v %d %v %v %s %s %+v", i.BrokerPath, i.Priority, i.NetworkConsumerPath,
		i.NetworkSubscription, i.ClientID, i.SubscriptionName, *i.Filter)
	want := "[ID:netC ID:netB] -8 [origin:0:0 ID:client:1:1] true nc1_netB_inbound_netA " +
		"NC-DS_netA_T {Broker:ID:netB MessageTTL:5 ConsumerTTL:4}"
	if got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
	w.unconsume(1)
	w.demands("topic://T") // a durable outlives its connection
	w.advise("Consumer.Topic.T", &message.RemoveSubscriptionInfo{ClientID: "client",
		SubscriptionName: "sub"})
	w.demands()
}

func TestTopicMessageCrossesOnceForOverlappingDemand(t *testing.T) {
	w := newWorld(t, nil)
	w.connect(Hello{})
	w.consume(1, "topic://a.b")
	w.env.advance(time.Second)
	w.consume(2, "topic://a.>")
	verdicts := func(dest string, arrived time.Duration) string {
		c := candidate{m: text("topic://"+dest, 1), arrived: arrived}
		return string(w.local.sub(t, "topic://a.b").Filter.Decide(c).Reason) + "/" +
			string(w.local.sub(t, "topic://a.>").Filter.Decide(c).Reason)
	}
	if got := verdicts("a.b", 5*time.Second); got != "/DUPLICATE" {
		t.Errorf("both have it: %s", got)
	}
	w.unconsume(1)
	w.demands("topic://a.>")
	w.unconsume(2)
	w.demands()
}

func TestDrainingWaitsForAnswers(t *testing.T) {
	w := newWorld(t, nil)
	w.connect(Hello{})
	w.link.take()
	w.consume(1, "Q")
	w.deliver("queue://Q", 1, text("Q", 1))
	w.unconsume(1)
	w.demands("queue://Q")
	gate := w.local.sub(t, "queue://Q").Filter.Gate(w.env.Mono())
	if gate.Reason != message.NoDemand || gate.Wake != message.WakeEvent {
		t.Errorf("gate %+v", gate)
	}
	w.local.take()
	w.answerAll(nil)
	same(t, "local broker", w.local.take(), []string{"acked queue://Q 1", "unsubscribe queue://Q"})
}

func TestDrainingGivesUpOnASilentActiveMQ(t *testing.T) {
	for _, level := range []int{0, network.OldestLevel} {
		w := newWorld(t, nil)
		w.connect(Hello{HopwireLevel: level})
		w.consume(1, "Q")
		w.deliver("queue://Q", 1, text("Q", 1))
		w.unconsume(1)
		w.local.take()
		w.env.advance(31 * time.Second)
		want := []string{"redelivered queue://Q 1", "unsubscribe queue://Q"}
		if level > 0 {
			want = nil // a Hopwire peer responds, or is queried after the next connect
		}
		same(t, fmt.Sprint("level ", level), w.local.take(), want)
	}
}

func TestNewConsumerKeepsADrainingDemand(t *testing.T) {
	w := newWorld(t, nil)
	w.connect(Hello{})
	w.consume(1, "Q")
	w.deliver("queue://Q", 1, text("Q", 1))
	w.unconsume(1)
	w.local.take()
	w.consume(2, "Q")
	same(t, "local broker", w.local.take(), []string{"wake queue://Q"})
	w.answerAll(nil)
	w.demands("queue://Q")
}

func TestSuppressionOfDemandServedByAnotherBridge(t *testing.T) {
	w := newWorld(t, nil)
	w.connect(Hello{})
	o := w.c.opts
	o.Name = "nc2"
	second, _ := w.manager.Connector(o)
	first := w.c
	dial, link := w.dial, w.link
	w.consume(1, "topic://T")
	w.c = second
	w.connect(Hello{})
	w.consume(1, "topic://T")
	w.demands("topic://T")
	if got := second.Status().Demands[0].State; got != "suppressed" {
		t.Errorf("second demand is %s", got)
	}
	w.consume(2, "Q")
	w.c, w.dial, w.link = first, dial, link
	w.consume(2, "Q")
	w.demands("queue://Q", "queue://Q", "topic://T") // queues are not suppressed by default
	w.dial.down(nil)
	w.env.settle()
	w.demands("queue://Q", "topic://T")
	if got := second.Status().Demands[0].State; got != "active" {
		t.Errorf("after the first bridge ended the second demand is %s", got)
	}
}

// A conduit is suppressed only while all of its consumers are served elsewhere.
func TestSuppressionCountsEachConsumer(t *testing.T) {
	w := newWorld(t, func(o *options.Options) { o.ConsumerTTL = -1 })
	w.connect(Hello{})
	w.consume(1, "topic://T")
	o := w.c.opts
	o.Name = "nc2"
	w.c, _ = w.manager.Connector(o)
	w.connect(Hello{})
	via := consumer(50, "topic://T")
	via.NetworkSubscription, via.BrokerPath = true, []message.BrokerID{"ID:netC"}
	via.NetworkConsumerPath = []message.ConsumerID{consumer(1, "").ID}
	w.advise("Consumer.Topic.T", via)
	w.demands("topic://T")
	w.consume(2, "topic://T")
	w.demands("topic://T", "topic://T")
	w.unconsume(2)
	w.demands("topic://T")
	w.unconsume(50)
	w.demands("topic://T")
}

// In a ring without TTLs, subscriptions that kept the path of a departed consumer would keep each
// other alive for ever.
func TestASubscriptionAlwaysHasThePathOfACurrentConsumer(t *testing.T) {
	for _, kind := range []string{"queue://", "topic://"} {
		w := newWorld(t, func(o *options.Options) {
			o.ConsumerTTL, o.ConduitNetworkQueueSubscriptions = -1, true
		})
		w.connect(Hello{})
		paths := func() string {
			var out []string
			for _, d := range w.local.subs {
				out = append(out, fmt.Sprint(d.Info.BrokerPath))
			}
			slices.Sort(out)
			return strings.Join(out, " ")
		}
		via := func(n int64, path ...message.BrokerID) {
			c := consumer(n, kind+"T")
			c.NetworkSubscription, c.BrokerPath = len(path) > 0, path
			w.advise("Consumer.x.T", c)
		}
		via(1, "ID:netC", "ID:netD")
		if got := paths(); got != "[ID:netC ID:netD ID:netB]" {
			t.Errorf("one far consumer: %s", got)
		}
		via(2)
		via(3)
		if got := paths(); got != "[ID:netB]" {
			t.Errorf("a near one came: %s", got)
		}
		w.unconsume(2)
		if got := paths(); got != "[ID:netB]" {
			t.Errorf("one of two near ones left: %s", got)
		}
		w.deliver(kind+"T", 1, text(kind+"T", 1))
		w.unconsume(3)
		if got := paths(); got != "[ID:netB] [ID:netC ID:netD ID:netB]" {
			t.Errorf("all near ones left, one answer is outstanding: %s", got)
		}
		w.answerAll(nil)
		if got := paths(); got != "[ID:netC ID:netD ID:netB]" {
			t.Errorf("answered: %s", got)
		}
		if n := len(w.c.Status().Demands); n != 1 {
			t.Errorf("%d demands left", n)
		}
	}
}

// Topic messages that were waiting for the window when their last consumer left are still sent,
// because a wider demand may rely on this subscription to carry them.
func TestADrainingTopicSubscriptionSendsItsBacklog(t *testing.T) {
	w := newWorld(t, nil)
	w.connect(Hello{})
	w.consume(1, "topic://T")
	s := w.local.sub(t, "topic://T")
	w.deliver("topic://T", 1, text("topic://T", 1))
	w.unconsume(1)
	if got := s.Filter.Decide(candidate{m: text("topic://T", 3)}); got.Reason != message.NoDemand {
		t.Errorf("a new message: %+v", got)
	}
	w.deliver("topic://T", 2, text("topic://T", 2))
	w.local.take()
	w.answerAll(nil)
	same(t, "local broker", w.local.take(), []string{"acked topic://T 1 2", "unsubscribe topic://T"})
}

func TestAShorterPathReplacesALongerOneOfLowerPriority(t *testing.T) {
	w := newWorld(t, func(o *options.Options) {
		o.ConsumerTTL, o.DecreaseNetworkConsumerPriority = -1, true
	})
	w.connect(Hello{})
	via := consumer(50, "topic://T")
	via.NetworkSubscription, via.BrokerPath = true, []message.BrokerID{"ID:netC"}
	via.NetworkConsumerPath = []message.ConsumerID{consumer(1, "").ID}
	w.advise("Consumer.Topic.T", via)
	long := w.c
	o := w.c.opts
	o.Name = "nc2"
	w.c, _ = w.manager.Connector(o)
	w.connect(Hello{})
	w.consume(1, "topic://T")
	w.demands("topic://T")
	if got := long.Status().Demands[0].State; got != "suppressed" {
		t.Errorf("the longer path is %s", got)
	}
	w.unconsume(1)
	w.demands("topic://T")
	if got := long.Status().Demands[0].State; got != "active" {
		t.Errorf("without the shorter path the longer one is %s", got)
	}
}

func TestReconnectingDurableSubscriberTakesItsOwnPlace(t *testing.T) {
	w := newWorld(t, nil)
	w.connect(Hello{})
	back := func(n int64, dest, client string) {
		c := consumer(n, dest)
		c.SubscriptionName, c.ClientID = "sub", client
		w.advise("Consumer.Topic.x", c)
	}
	back(1, "topic://T", "other")
	for n := range int64(500) {
		back(n+2, "topic://T", "client")
		w.unconsume(n + 2)
	}
	row := w.c.Status().Demands[0]
	if row.Members != 2 || w.c.session.Status().Consumers != 2 {
		t.Errorf("two durables: %d members, %d remembered", row.Members,
			w.c.session.Status().Consumers)
	}
	back(900, "topic://U,topic://V", "client")
	w.demands("topic://T", "topic://U", "topic://V")
	back(901, "topic://V", "client")
	w.demands("topic://T", "topic://V")
	back(902, "topic://V", "other")
	w.demands("topic://V")
	w.advise("Consumer.Topic.x", &message.RemoveSubscriptionInfo{ClientID: "client",
		SubscriptionName: "sub"})
	w.advise("Consumer.Topic.x", &message.RemoveSubscriptionInfo{ClientID: "other",
		SubscriptionName: "sub"})
	w.demands()
}

func TestPeerCannotTakeStaticDemandOut(t *testing.T) {
	w := newWorld(t, func(o *options.Options) {
		o.StaticallyIncluded = []message.Destination{queue("S"), queue("T")}
	})
	w.connect(Hello{})
	for i := range int64(2) {
		id := message.ConsumerID{Session: -1, Value: i}
		w.advise("Consumer.Queue.x", &message.RemoveInfo{Object: id})
		w.advise("Consumer.Queue.S", &message.ConsumerInfo{ID: id, Destination: queue("S")})
		w.advise("Consumer.Queue.x", &message.RemoveInfo{Object: id})
	}
	w.demands("queue://S", "queue://T")
	for _, d := range w.c.Status().Demands {
		if d.Members != 1 || !d.Static {
			t.Errorf("%+v", d)
		}
	}
}

func TestDemandForManyTopicsComesAndGoesInNoTime(t *testing.T) {
	w := newWorld(t, nil)
	w.connect(Hello{})
	const many = 4000
	began := time.Now()
	w.consume(many, "topic://W.>")
	for n := range int64(many) {
		w.consume(n, fmt.Sprint("topic://T.", n))
	}
	for n := range int64(many) {
		w.unconsume(n)
	}
	// This takes about 0.1 s, and minutes if each change examines all pairs.
	if took := time.Since(began); took > 10*time.Second {
		t.Errorf("%d topics took %v", many, took)
	}
}

func TestRefusedSubscriptionIsTriedAgain(t *testing.T) {
	w := newWorld(t, nil)
	w.connect(Hello{})
	w.local.refuse = message.Errorf(message.Limit, "no")
	w.consume(1, "Q")
	w.demands()
	if got := w.c.Explain(queue("Q")); got != message.DemandRefused {
		t.Errorf("explained by %s", got)
	}
	want := []session.Count{{Reason: message.DemandRefused, N: 1}}
	if got := w.c.Status().Counts; !slices.Equal(got, want) {
		t.Errorf("counts %v, want %v", got, want)
	}
	if e := w.events[len(w.events)-1]; e.Kind != session.DemandRefused || e.Text != "no" ||
		e.Reason != message.DemandRefused {
		t.Errorf("event %+v", e)
	}
	if d := w.c.Status().Demands; len(d) != 1 || d[0].State != "refused" || d[0].Failed != "no" ||
		d[0].Reason != message.DemandRefused {
		t.Errorf("its status is %+v", d)
	}
	w.local.refuse = nil
	w.env.advance(3 * time.Second)
	w.demands("queue://Q")
	if d := w.c.Status().Demands; len(d) != 1 || d[0].State != "active" || d[0].Reason != "" {
		t.Errorf("once it is taken its status is %+v", d)
	}
}

func TestARetroactiveConsumerGetsSubscriptionRecoveryOnce(t *testing.T) {
	w := newWorld(t, func(o *options.Options) { o.ConsumerTTL = 5 })
	w.connect(Hello{})
	subs := func(when string, want ...string) {
		t.Helper()
		var got []string
		for _, s := range w.local.subs {
			got = append(got, fmt.Sprintf("retroactive %t, renewed %t", s.Info.Retroactive, s.Renewed))
		}
		same(t, when, got, want)
	}
	c := consumer(1, "topic://T")
	c.Retroactive, c.BrokerPath = true, []message.BrokerID{"ID:far", "ID:further"}
	w.advise("Consumer.Topic.T", c)
	subs("a retroactive consumer", "retroactive true, renewed false")
	d := consumer(2, "topic://T")
	d.Retroactive = true
	w.advise("Consumer.Topic.T", d) // nearer, so the subscription is renewed
	subs("a nearer one", "retroactive false, renewed true")
	w.unconsume(1)
	w.unconsume(2)
	subs("none")
	w.consume(3, "topic://T")
	subs("an ordinary one", "retroactive false, renewed false")
}
