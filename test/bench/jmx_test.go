package bench

import (
	"fmt"
	"strconv"
	"testing"

	"hopwire/client"
	"hopwire/test/bench/load"
	"hopwire/test/interop/broker"
	"hopwire/test/kit/must"
)

var scrapeCPU = quantity{"CPU", "ms"}

// TestMeasureJMX compares the broker's CPU time for a scrape over JMX with ActiveMQ's. The scrape
// reads all attributes of all queues, or of their consumers. Each queue has one consumer, which
// holds one message.
func TestMeasureJMX(t *testing.T) {
	l := measuring(t)
	l.heading()
	l.columns("CPU for a scrape of all attributes", "ActiveMQ", "Hopwire")
	var brokers []*broker.Broker
	var urls []string
	for _, k := range []broker.Kind{broker.ActiveMQ6, broker.Hopwire} {
		o, port := l.options(), broker.FreePort(t)
		o.JVM, o.Flags = broker.JMXOptions(port), []string{"--jmx", strconv.Itoa(port)}
		brokers, urls = append(brokers, broker.Start(t, k, o)), append(urls, broker.JMXURL(port))
	}
	c := l.startJMS(t.TempDir(), "java/Scrape.java")
	queues := 0
	for _, size := range []int{500, 5000} {
		for _, b := range brokers {
			addHeldQueues(t, b, queues, size)
		}
		queues = size
		for _, kind := range [][2]string{{"queues", "destinationType=Queue,destinationName=*"},
			{"consumers", "destinationType=Queue,endpoint=Consumer,*"}} {
			warmUps, rounds := 2, 3                   // the JVMs compile during the warm-ups
			if size > 500 && kind[0] == "consumers" { // ActiveMQ takes over a minute for one round
				warmUps, rounds = 0, 1
			}
			all := make([]samples, len(brokers))
			for range warmUps + rounds {
				for i, b := range brokers {
					l.settle(b.PID())
					before, beans := load.CPU(b.PID()), 0
					fmt.Fprintln(c.orders, urls[i], "*:type=Broker,brokerName=*,"+kind[1])
					must.Get(fmt.Fscanln(c.counts, &beans))(t)
					if beans != queues {
						t.Fatalf("%s has %d %s", urls[i], beans, kind[0])
					}
					used := load.CPU(b.PID()) - before
					all[i] = append(all[i], figures{scrapeCPU: used.Seconds() * 1e3})
				}
			}
			l.cells(fmt.Sprint(queues, " ", kind[0]),
				scrapeCPU.show(all[0][warmUps:].median(scrapeCPU)),
				scrapeCPU.show(all[1][warmUps:].median(scrapeCPU)))
		}
	}
}

// addHeldQueues creates the queues with the numbers from first to below end. A hundred of their
// consumers share a connection.
func addHeldQueues(t *testing.T, b *broker.Broker, first, end int) {
	var session *client.Session
	var producer *client.Producer
	for n := first; n < end; n++ {
		if session == nil || n%100 == 0 {
			conn := must.Get(client.Dial(t.Context(), b.URL()))(t)
			t.Cleanup(func() { _ = conn.Close(t.Context()) })
			session = must.Get(conn.Session(t.Context(), client.ClientAck))(t)
			producer = must.Get(session.Producer(t.Context(), nil))(t)
		}
		queue := client.Queue(fmt.Sprint("held.", n))
		must.Get(session.Consumer(t.Context(), queue))(t)
		must.OK(t, producer.Send(t.Context(), client.NewText("m"), client.To(queue),
			client.NonPersistent()))
	}
}
