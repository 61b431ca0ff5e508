package interop

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"hopwire/test/interop/broker"
	"hopwire/test/interop/jms"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

// replayPolicy gives replay to the queues whose names begin with "replay.".
const replayPolicy = `<policyEntry queue="replay.>" enableAudit="false"><networkBridgeFilterFactory>
<conditionalNetworkBridgeFilterFactory replayWhenNoConsumers="true"/>
</networkBridgeFilterFactory></policyEntry>`

const stuckMessages = 90

// stuckQueue has messages that were sent to one broker, and that a worker has left on another.
type stuckQueue struct {
	name   string
	holder *broker.Broker
	target *broker.Broker // where the worker waits now
	worker *jms.Consumer
}

func isEmptyQueue(s broker.Stats) bool { return s.Size == 0 }

// startMesh links some ActiveMQ brokers with each other, by duplex connectors without a TTL.
func startMesh(t *testing.T, names ...string) (brokers []*broker.Broker) {
	for _, name := range names {
		o := broker.Options{Name: name, Persistent: true, Attributes: schedulerSupport,
			Policy: replayPolicy}
		for _, peer := range brokers {
			o.Connectors = append(o.Connectors, broker.Connector{Name: "to-" + peer.Name(),
				URI: broker.Static(peer) + quick, Attributes: `duplex="true"`})
		}
		brokers = append(brokers, broker.Start(t, broker.ActiveMQ6, o))
	}
	return brokers
}

// draw lets a worker draw a queue's messages from one broker to another, and leave them there. It
// first sends them if they are new.
func (m *migration) draw(queue string, from, to *broker.Broker, areNew bool) {
	conn := m.d.Connect(to.URL())
	worker := conn.Session(jms.Client).Consumer(jms.ConsumerOptions{Dest: "queue://" + queue})
	if areNew {
		producer := m.d.Connect(from.URL())
		producer.Send("queue://"+queue, stuckMessages, "m{}")
		must.OK(m.t, producer.Close())
	}
	worker.Wait(stuckMessages, wait.Timeout)
	from.WaitQueue(queue, wait.Timeout, "it is empty", isEmptyQueue)
	must.OK(m.t, conn.Close())
	from.WaitConsumers(queue, 0, wait.Timeout)
}

// strand leaves messages on each of the first two brokers that were sent to the other, with and
// without replay. One order of replacement thus covers the origin before the holder, and after it.
func (m *migration) strand(brokers []*broker.Broker) (queues []*stuckQueue) {
	for i, origin := range brokers[:2] {
		for _, policy := range []string{"plain", "replay"} {
			q := &stuckQueue{name: policy + ".from-" + origin.Name(), holder: brokers[1-i], target: origin}
			if len(brokers) > 2 {
				q.target = brokers[2]
			}
			m.draw(q.name, origin, q.holder, true)
			queues = append(queues, q)
		}
	}
	return queues
}

// await opens the worker, which follows its broker through the migration.
func (q *stuckQueue) await(m *migration) {
	url := "failover:(" + q.target.URL() + ")?maxReconnectDelay=200"
	q.worker = m.d.Connect(url).Consumer("queue://" + q.name)
	q.holder.WaitConsumers(q.name, 1, wait.Timeout)
}

// replaceAll follows the guide for one broker after the other, after it has seen that the messages
// are stuck.
func (m *migration) replaceAll(brokers []*broker.Broker, queues []*stuckQueue) {
	for _, q := range queues {
		q.await(m)
	}
	queues[0].worker.Silent(2 * time.Second) // ActiveMQ replays within a second if it does at all.
	for _, q := range queues {
		if n := q.worker.Count(); n > 0 {
			m.t.Fatalf("ActiveMQ has delivered %d messages of %s", n, q.name)
		}
	}
	for _, b := range brokers {
		b.Stop()
		held := 0
		for _, q := range queues {
			if q.holder == b {
				held += stuckMessages
			}
		}
		if held > 0 {
			m.run(broker.Command(m.t, "import", "--dry-run", filepath.Join(b.Dir(), "data", "kahadb"),
				"--scheduler", "none"), fmt.Sprintf(`has forwarded %d of the messages.*hopwire move`, held))
		}
		m.replace(b)
	}
}

// wantAllOnce waits for the messages, and for their brokers to be empty.
func (m *migration) wantAllOnce(brokers []*broker.Broker, queues []*stuckQueue) {
	for _, q := range queues {
		q.worker.Wait(stuckMessages, wait.Timeout)
		for _, b := range brokers {
			b.WaitQueue(q.name, wait.Timeout, "it is empty", isEmptyQueue)
		}
		bodies := jms.Bodies(q.worker.Received())
		different := slices.Compact(slices.Sorted(slices.Values(bodies)))
		if len(bodies) != stuckMessages || len(different) != stuckMessages {
			m.t.Errorf("%s: got %d messages, %d different", q.name, len(bodies), len(different))
		}
	}
}

func TestMessagesThatWereStuckInAPairArriveAfterTheMigration(t *testing.T) {
	t.Parallel()
	m := &migration{t: t, d: jms.Start(t, jms.V5)}
	brokers := startMesh(t, "mq-a", "mq-b")
	queues := m.strand(brokers)
	for _, b := range brokers { // With a new id, even replay does not bring the messages back.
		b.Stop()
		b.Restart()
	}
	m.replaceAll(brokers, queues)
	m.wantAllOnce(brokers, queues)
}

func TestMessagesThatWereStuckInAMeshArriveAfterTheMigration(t *testing.T) {
	t.Parallel()
	m := &migration{t: t, d: jms.Start(t, jms.V5)}
	brokers := startMesh(t, "a", "b", "c")
	a, b, c := brokers[0], brokers[1], brokers[2]
	// These messages have come from b, so they do not show that a is their origin.
	unproven := &stuckQueue{name: "replay.unproven", holder: a, target: c}
	m.draw(unproven.name, a, b, true)
	m.draw(unproven.name, b, a, false)
	a.Stop() // The other messages get a's new id, and so do not reveal the earlier one.
	a.Restart()
	queues := m.strand(brokers)
	m.replaceAll(brokers, append(queues, unproven))
	m.wantAllOnce(brokers, queues)

	var command []string
	wait.Sparingly(t, wait.Timeout, "explain names the command", func() (string, bool) {
		out, _ := m.hopwire(a, "explain", unproven.name, "--pid", fmt.Sprint(a.PID())).CombinedOutput()
		command = strings.Fields(string(regexp.MustCompile(`hopwire move \S+ [^ ,]+`).Find(out)))
		return string(out), len(command) > 0
	})
	m.run(m.hopwire(a, append(command[1:], "--pid", fmt.Sprint(a.PID()))...), `90 messages moved`)
	m.wantAllOnce(brokers, []*stuckQueue{unproven})
}
