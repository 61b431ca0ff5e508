package interop

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"hopwire/test/interop/broker"
	"hopwire/test/interop/jms"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

const (
	schedulerSupport = `schedulerSupport="true"`
	managementTopic  = "topic://ActiveMQ.Scheduler.Management"
	anHour           = "long:3600000"

	redeliveryPlugin = `<redeliveryPlugin><redeliveryPolicyMap><redeliveryPolicyMap>
		<redeliveryPolicyEntries><redeliveryPolicy queue="retried.>" maximumRedeliveries="2"
		initialRedeliveryDelay="1000" useExponentialBackOff="true" backOffMultiplier="1.5"/>
		</redeliveryPolicyEntries></redeliveryPolicyMap></redeliveryPolicyMap></redeliveryPlugin>`
)

// schedule returns the properties AMQ_SCHEDULED_NAME for pairs of a name and a typed value.
func schedule(pairs ...string) map[string]string {
	props := map[string]string{}
	for p := range slices.Chunk(pairs, 2) {
		props["AMQ_SCHEDULED_"+p[0]] = p[1]
	}
	return props
}

// wantFired checks that messages are the given number of distinct deliveries of a scheduler.
func wantFired(t *testing.T, got []jms.Msg, n int) {
	t.Helper()
	ids := map[string]bool{}
	for _, m := range got {
		ids[m.ID] = true
		if m.Prop("scheduledJobId") == "" || m.Prop("AMQ_SCHEDULED_DELAY") != "" {
			t.Errorf("%s has the properties %v", m.ID, m.Props)
		}
	}
	if len(got) != n || len(ids) != n {
		t.Errorf("%d messages with %d ids, want %d", len(got), len(ids), n)
	}
}

func TestSchedulerProgramsBehaveAsOnActiveMQ(t *testing.T) {
	mostKinds(t, oneBroker(func(t *testing.T, k broker.Kind) {
		b := broker.Start(t, k, broker.Options{Persistent: true, Attributes: schedulerSupport,
			Plugins: redeliveryPlugin})
		d := jms.Start(t, jms.V5)
		c := d.Connect(b.URL())
		delayAndRepeats(t, c)
		scheduledInTransactions(t, c)
		manageJobs(t, c)
		redeliveries(t, d.Connect(b.URL()+"?jms.redeliveryPolicy.maximumRedeliveries=0"))
	}))
}

func delayAndRepeats(t *testing.T, c *jms.Conn) {
	t.Helper()
	once, repeated := c.Consumer("queue://once"), c.Consumer("topic://repeated")
	virtual, sent := c.Consumer("queue://Consumer.A.VirtualTopic.T"), time.Now()
	ids := c.Put(jms.SendOptions{Dest: "queue://once,topic://VirtualTopic.T", TTL: time.Hour,
		Props: schedule("DELAY", "string:1500")})
	c.Put(jms.SendOptions{Dest: "topic://repeated", NonPersistent: true,
		Props: schedule("DELAY", "long:100", "PERIOD", "int:300", "REPEAT", "int:2")})
	m := once.Wait(1, wait.Timeout)[0]
	// ActiveMQ rounds the time of the send down to a second.
	if waited := m.Timestamp - sent.UnixMilli(); m.ID != ids[0] || waited < 500 ||
		m.Expires-m.Timestamp != time.Hour.Milliseconds() {
		t.Errorf("after %d ms came %+v, sent as %s", waited, m, ids[0])
	}
	wantFired(t, virtual.Wait(1, wait.Timeout), 1)
	got := repeated.Wait(3, wait.Timeout)
	wantFired(t, got, 3)
	if got[0].Persistent {
		t.Error("the message has become persistent")
	}
	_, err := c.Session(jms.Auto).TrySend(jms.SendOptions{Dest: "queue://once",
		Props: schedule("PERIOD", "long:1", "REPEAT", "int:1001")})
	if text := fmt.Sprint(err); !strings.Contains(text, "MessageFormatException") ||
		!strings.Contains(text, "repeat value is too large") {
		t.Errorf("too many repeats: %v", err)
	}
}

func scheduledInTransactions(t *testing.T, c *jms.Conn) {
	t.Helper()
	k, s := c.Consumer("queue://tx"), c.Session(jms.Transacted)
	s.Send(jms.SendOptions{Dest: "queue://tx", Body: "rolled back",
		Props: schedule("DELAY", "long:1")})
	must.OK(t, s.Rollback())
	s.Send(jms.SendOptions{Dest: "queue://tx", Body: "committed",
		Props: schedule("DELAY", "long:50")})
	must.OK(t, s.Commit())
	if got := k.Wait(1, wait.Timeout); got[0].Body != "committed" {
		t.Errorf("got %v", jms.Bodies(got))
	}
}

func manageJobs(t *testing.T, c *jms.Conn) {
	t.Helper()
	request := func(action string, props ...string) jms.SendOptions {
		o := jms.SendOptions{Dest: managementTopic, ReplyTo: "queue://jobs",
			Props: map[string]string{"AMQ_SCHEDULER_ACTION": "string:" + action}}
		for p := range slices.Chunk(props, 2) {
			o.Props[p[0]] = "string:" + p[1]
		}
		return o
	}
	replies := c.Session(jms.Auto).Consumer(jms.ConsumerOptions{Dest: "queue://jobs", Pull: true})
	browse := func(want string, props ...string) (jobs []jms.Msg) {
		t.Helper()
		c.Put(request("BROWSE", props...))
		c.Put(jms.SendOptions{Dest: "queue://jobs", Body: "end", NonPersistent: true})
		for m := replies.Receive(1, wait.Timeout)[0]; m.Body != "end"; m = replies.Receive(1,
			wait.Timeout)[0] {
			if m.Original == "queue://managed" { // ActiveMQ may still list a job that has just fired
				jobs = append(jobs, m)
			}
		}
		if got := strings.Join(jms.Bodies(jobs), " "); got != want {
			t.Fatalf("the jobs are %q, want %q", got, want)
		}
		return jobs
	}
	for hours := 1; hours <= 4; hours++ {
		c.Put(jms.SendOptions{Dest: "queue://managed", Body: fmt.Sprint(hours, "h"),
			Props: schedule("DELAY", fmt.Sprint("long:", hours*3_600_000))})
	}
	jobs := browse("1h 2h 3h 4h")
	if m := jobs[0]; m.Type != "Advisory" || m.Persistent || m.Props["AMQ_SCHEDULED_DELAY"] != anHour {
		t.Errorf("a job is listed as %+v", m)
	}
	in := func(d time.Duration) string { return fmt.Sprint(time.Now().Add(d).UnixMilli()) }
	between := []string{"ACTION_START_TIME", in(90 * time.Minute),
		"ACTION_END_TIME", in(210 * time.Minute)}
	browse("2h 3h", between...)
	c.Put(request("REMOVE", "scheduledJobId", jobs[0].Prop("scheduledJobId")))
	c.Put(request("REMOVEALL", between...))
	browse("4h")
	c.Put(request("REMOVEALL"))
	browse("")
}

func redeliveries(t *testing.T, c *jms.Conn) {
	t.Helper()
	dead, s := c.Consumer("queue://ActiveMQ.DLQ"), c.Session(jms.Transacted)
	k := s.Consumer(jms.ConsumerOptions{Dest: "queue://retried.a", Pull: true})
	id := c.Send("queue://retried.a", 1, "m")[0]
	var seen []string
	for range 3 {
		m := k.Receive(1, wait.Timeout)[0]
		seen = append(seen, fmt.Sprint(m.ID == id, m.Redelivered, " ", m.Props["redeliveryDelay"]))
		must.OK(t, s.Rollback())
	}
	want := []string{"true false ", "true true long:1000", "true true long:1500"}
	if !slices.Equal(seen, want) || dead.Wait(1, wait.Timeout)[0].ID != id {
		t.Errorf("deliveries: %q, want %q", seen, want)
	}
}

// A second scheduler would multiply the repeats. If ids were reused after the restart, the peer
// would drop those repeats as duplicates.
func TestADelayAppliesOnceAcrossABridgeAndRepeatsSurviveARestart(t *testing.T) {
	mostPairs(t, func(t *testing.T, p pair) {
		b := broker.Start(t, p.b, broker.Options{Name: "b", Persistent: true,
			Attributes: schedulerSupport})
		a := broker.Start(t, p.a, broker.Options{Name: "a", Persistent: true,
			Attributes: schedulerSupport,
			Connectors: []broker.Connector{{Name: "ab", URI: broker.Static(b)}}})
		d := jms.Start(t, jms.V5)
		k := d.Connect(b.URL()).Consumer("queue://Q")
		send := func() {
			c := d.Connect(a.URL())
			c.Put(jms.SendOptions{Dest: "queue://Q", Body: "late", Props: schedule("DELAY", "long:500")})
			c.Put(jms.SendOptions{Dest: "queue://Q", Body: "repeated",
				Props: schedule("DELAY", "long:1", "PERIOD", "long:100", "REPEAT", "int:2")})
			must.OK(t, c.Close())
		}
		send()
		wantFired(t, k.Wait(4, wait.Timeout), 4)
		if p.a.Real() { // the ids of its repeats are not Hopwire's concern
			return
		}
		a.WaitDrained("Q", 4, wait.Timeout)
		a.Kill9()
		a.Restart()
		send()
		wantFired(t, k.Wait(8, wait.Timeout), 8)
	})
}
