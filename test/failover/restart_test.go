package failover

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"hopwire/test/interop/broker"
	"hopwire/test/interop/jms"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

func TestAChangeOfMasterIsNoDeliveryAndEndsNoPause(t *testing.T) {
	t.Parallel()
	t.Run("replicated", func(t *testing.T) {
		need.NoRepeat(t)
		t.Parallel()
		s := newGroup(t, 3, "tcp", broker.Options{})
		handOver := func() { s.promote(s.others(s.whole())[0]) }
		s.consumeAcross(handOver, handOver, s.replaceMaster((*broker.Broker).Kill9),
			s.replaceMaster((*broker.Broker).Stop))
	})
	for _, d := range dialects {
		t.Run(d.name, func(t *testing.T) {
			need.Soak(t)
			t.Parallel()
			s := newSite(t, d)
			stop := s.replaceMaster((*broker.Broker).Stop)
			s.consumeAcross(stop, stop, s.replaceMaster((*broker.Broker).Kill9), stop)
		})
	}
}

// replaceMaster returns a function that ends the master, and starts it again as a slave.
func (s *site) replaceMaster(end func(*broker.Broker)) func() {
	return func() {
		master := s.master()
		master.down = true // if it were restarted now, it could become the master again
		end(master.Broker)
		s.serving(s.others(master)...)
		master.Launch()
		master.down = false
	}
}

// consumeAcross changes the master while a JMS client has a backlog in its prefetch, a selector has
// left messages behind, and a queue is paused.
func (s *site) consumeAcross(changes ...func()) {
	t := s.t
	const sent = 10
	conn := must.Get(jms.Start(t, jms.V5).Dial(jms.ConnectOptions{ClientID: "c",
		URL: s.url() + "&jms.redeliveryPolicy.maximumRedeliveries=1"}))(t)
	session := conn.Session(jms.Individual)
	open := func(o jms.ConsumerOptions) *jms.Consumer {
		o.Pull = true
		return session.Consumer(o)
	}
	consumers := map[string]*jms.Consumer{
		"queue://Q":      open(jms.ConsumerOptions{Dest: "queue://Q"}),
		"topic://T":      open(jms.ConsumerOptions{Dest: "topic://T", Durable: "s"}),
		"queue://PAUSED": open(jms.ConsumerOptions{Dest: "queue://PAUSED"}),
	}
	open(jms.ConsumerOptions{Dest: "queue://LEFT", Selector: "n = 9"})
	operate := func(verb string) {
		pid := strconv.Itoa(s.master().PID())
		out, err := broker.Command(t, verb, "PAUSED", "--pid", pid).CombinedOutput()
		if err != nil {
			t.Fatalf("hopwire %s: %v\n%s", verb, err, out)
		}
	}
	operate("pause")
	for _, dest := range []string{"queue://LEFT", "queue://PAUSED", "queue://Q", "topic://T"} {
		session.Send(jms.SendOptions{Dest: dest, N: sent, Body: "{}",
			Props: map[string]string{"n": "int:{}"}})
	}
	for _, change := range changes {
		if got := consumers["queue://PAUSED"].Receive(1, time.Second); len(got) > 0 {
			t.Fatalf("a paused queue delivers %+v", got)
		}
		change()
		conn.Send("queue://SYNC", 1, "{}") // the client has reached the new master
	}
	if got := consumers["queue://PAUSED"].Receive(1, time.Second); len(got) > 0 {
		t.Errorf("a paused queue delivers %+v", got)
	}
	operate("resume")
	consumers["queue://LEFT"] = open(jms.ConsumerOptions{Dest: "queue://LEFT"})
	for dest, want := range map[string]string{"queue://Q": strings.Repeat("2", sent),
		"topic://T": strings.Repeat("2", sent), "queue://PAUSED": strings.Repeat("1", sent),
		"queue://LEFT": strings.Repeat("1", sent-1)} {
		got := ""
		for _, m := range consumers[dest].Receive(len(want), wait.Timeout) {
			got += m.DeliveryCount()
		}
		if got != want {
			t.Errorf("%s: the delivery counts are %s, want %s", dest, got, want)
		}
	}
}
