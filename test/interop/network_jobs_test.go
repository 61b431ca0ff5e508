package interop

import (
	"encoding/json"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"hopwire/internal/manage/operate"
	"hopwire/test/interop/broker"
	"hopwire/test/interop/jms"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

func TestAJobThatCallsReceiveNoWaitEmptiesTheQueueOfAllBrokers(t *testing.T) {
	t.Parallel()
	all, _ := broker.StartTriangle(t, broker.Options{Persistent: true, Protocols: []string{"amqp"}})
	d := jms.Start(t, jms.V5)
	for _, queue := range []string{"queue://openwire", "queue://amqp"} {
		d.Connect(all[0].URL()).Send(queue, 10, "m{}")
		d.Connect(all[1].URL()).Send(queue, 60, "n{}")
	}
	job := d.Connect(all[2].URL()).Session(jms.Auto).Consumer(
		jms.ConsumerOptions{Dest: "queue://openwire?consumer.prefetchSize=0", Pull: true})
	if got := job.Receive(100, 0); len(got) != 70 {
		t.Errorf("ActiveMQ's client has received %d messages, want 70", len(got))
	}
	out, err := exec.Command("java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp",
		filepath.Join(need.Qpid(t), "*"), filepath.Join("testdata", "Empties.java"),
		fmt.Sprint("amqp://127.0.0.1:", all[2].PortOf("amqp")), "amqp").CombinedOutput()
	if err != nil || !strings.Contains(string(out), "received 70\n") {
		t.Errorf("Qpid JMS: %v, want 70 messages\n%s", err, out)
	}
}

const retriesNextMonth = `<redeliveryPlugin><redeliveryPolicyMap><redeliveryPolicyMap>
	<defaultEntry><redeliveryPolicy maximumRedeliveries="2" initialRedeliveryDelay="2600000000"/>
	</defaultEntry></redeliveryPolicyMap></redeliveryPolicyMap></redeliveryPlugin>`

// jobsOn returns a broker's jobs, ordered by id.
func jobsOn(t *testing.T, b *broker.Broker) []operate.Job {
	t.Helper()
	out := must.Get(broker.Command(t, "list", "jobs", "--json", "--broker", b.Name()).Output())(t)
	var lists [1]struct{ Items []operate.Job }
	must.OK(t, json.Unmarshal(out, &lists))
	list := lists[0]
	slices.SortFunc(list.Items, func(a, b operate.Job) int { return strings.Compare(a.ID, b.ID) })
	return list.Items
}

func awaitJobs(t *testing.T, b *broker.Broker, n int) (jobs []operate.Job) {
	t.Helper()
	wait.For(t, wait.Timeout, fmt.Sprint(n, " jobs on ", b.Name()), func() (string, bool) {
		jobs = jobsOn(t, b)
		return fmt.Sprint(jobs), len(jobs) == n
	})
	return jobs
}

func handOver(t *testing.T, from, to *broker.Broker, flags ...string) (string, error) {
	cmd := broker.Command(t, slices.Concat([]string{"hand-over", "--peer-connector=openwire", "--to",
		to.Name()}, flags, []string{"activemq.xml"})...)
	cmd.Dir = from.Dir()
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func TestHandOverMovesScheduledMessagesAndRetriesWithTheirIDsAndTimes(t *testing.T) {
	t.Parallel()
	all, _ := broker.StartTriangle(t, broker.Options{Persistent: true, Attributes: schedulerSupport,
		Plugins: retriesNextMonth})
	peer, other, leaver := all[0], all[1], all[2]
	d := jms.Start(t, jms.V5)
	nextMonth := schedule("DELAY", "long:2600000000")

	conn := must.Get(d.Dial(jms.ConnectOptions{ClientID: "ledger",
		URL: leaver.URL() + "?jms.redeliveryPolicy.maximumRedeliveries=0"}))(t)
	s := conn.Session(jms.Auto)
	s.Send(jms.SendOptions{Dest: "queue://reminders", N: 120, Props: nextMonth})
	s.Send(jms.SendOptions{Dest: "topic://ticks", Props: schedule("CRON", "string:0 3 29 2 *")})
	s.Consumer(jms.ConsumerOptions{Dest: "queue://work", Fail: 1})
	s.Consumer(jms.ConsumerOptions{Dest: "topic://sales", Durable: "all", Fail: 1})
	sender := d.Connect(leaver.URL())
	sender.Send("queue://work", 1, "fails")
	sender.Send("topic://sales", 1, "fails too")
	before := awaitJobs(t, leaver, 123)
	must.OK(t, conn.Close())
	must.OK(t, sender.Close())
	leaver.Stop()

	// A client cancels one job while its broker is away.
	i := slices.IndexFunc(before, func(j operate.Job) bool { return !j.Redelivery && j.Cron == "" })
	cancel := func(j operate.Job) {
		d.Connect(other.URL()).Session(jms.Auto).Send(jms.SendOptions{
			Dest: "topic://ActiveMQ.Scheduler.Management", Props: map[string]string{
				"AMQ_SCHEDULER_ACTION": "string:REMOVE", "scheduledJobId": "string:" + j.ID}})
	}
	cancel(before[i])
	want := slices.DeleteFunc(slices.Delete(before, i, i+1),
		func(j operate.Job) bool { return j.Destination == "topic://sales" })

	out, err := handOver(t, leaver, peer)
	if err != nil || !strings.Contains(out, "it handed over 121 scheduled messages") {
		t.Fatalf("hopwire hand-over: %v\n%s", err, out)
	}
	peer.Kill9()
	peer.Restart()
	if got := jobsOn(t, peer); !slices.Equal(got, want) {
		t.Fatalf("the jobs after the hand-over:\n%v\nwant:\n%v", got, want)
	}
	cancel(want[0])
	awaitJobs(t, peer, len(want)-1)

	// The retry of the durable subscription has followed that subscription.
	subscriber := awaitLedger(t, d, other).Session(jms.Auto).Consumer(
		jms.ConsumerOptions{Dest: "topic://sales", Durable: "all"})
	if got := subscriber.Wait(1, wait.Timeout); got[0].Body != "fails too" {
		t.Errorf("the subscriber has got %q", jms.Bodies(got))
	}
}

func TestHandOverKeepsScheduledMessagesThatThePeerWouldDeliverAtOnce(t *testing.T) {
	t.Parallel()
	peer := broker.Start(t, broker.Hopwire, broker.Options{Name: "peer", Persistent: true,
		Attributes: `schedulerSupport="false"`})
	leaver := broker.Start(t, broker.Hopwire, broker.Options{Name: "leaver", Persistent: true,
		Attributes: schedulerSupport,
		Connectors: []broker.Connector{{Name: "up", URI: broker.Static(peer)}}})
	d := jms.Start(t, jms.V5)
	d.Connect(leaver.URL()).Session(jms.Auto).Send(jms.SendOptions{Dest: "queue://reminders",
		Props: schedule("DELAY", "long:2600000000")})
	leaver.Stop()
	out, err := handOver(t, leaver, peer, "--wait=3s")
	if want := "peer cannot take scheduled messages"; err == nil || !strings.Contains(out, want) {
		t.Fatalf("hopwire hand-over: %v, want an error and %q\n%s", err, want, out)
	}
	leaver.Restart()
	awaitJobs(t, leaver, 1)
}

func TestHandOverMovesScheduledMessagesToAPeerWithDefaultSettings(t *testing.T) {
	t.Parallel()
	peer := broker.Start(t, broker.Hopwire, broker.Options{Name: "peer", Persistent: true})
	leaver := broker.Start(t, broker.Hopwire, broker.Options{Name: "leaver", Persistent: true,
		Connectors: []broker.Connector{{Name: "up", URI: broker.Static(peer)}}})
	d := jms.Start(t, jms.V5)
	d.Connect(leaver.URL()).Session(jms.Auto).Send(jms.SendOptions{Dest: "queue://reminders",
		Props: schedule("DELAY", "long:2600000000")})
	leaver.Stop()
	if out, err := handOver(t, leaver, peer, "--wait=3s"); err != nil {
		t.Fatalf("hopwire hand-over: %v\n%s", err, out)
	}
	awaitJobs(t, peer, 1)
}
