package bench

import (
	"fmt"
	"strconv"
	"testing"

	"hopwire/test/bench/load"
	"hopwire/test/interop/broker"
	"hopwire/test/kit/must"
)

// TestMeasureJMX compares a scrape of 1,000 queues over JMX with one of ActiveMQ. Both brokers give
// the same twelve attributes of each queue.
func TestMeasureJMX(t *testing.T) {
	const (
		queues, attributes = 1000, 12
		warmUps, rounds    = 3, 5 // the JVMs compile during the warm-ups
	)
	l := measuring(t)
	l.heading()
	l.columns("scrape of 1,000 queues", "ActiveMQ", "Hopwire")
	var urls []string
	for _, k := range []broker.Kind{broker.ActiveMQ6, broker.Hopwire} {
		o, port := l.options(), broker.FreePort(t)
		o.JVM, o.Flags = broker.JMXOptions(port), []string{"--jmx", strconv.Itoa(port)}
		l.fill(l.aim(load.Options{Queues: queues, Size: 100}, broker.Start(t, k, o)), queues)
		urls = append(urls, broker.JMXURL(port))
	}
	c := l.startJMS(t.TempDir(), "java/Scrape.java")
	for _, style := range [][2]string{{"single", "as JMXFetch"}, {"bulk", "as jmx_exporter"}} {
		all := make([]samples, len(urls))
		for range warmUps + rounds {
			for i, url := range urls {
				var ms float64
				var values int
				fmt.Fprintln(c.orders, url, style[0])
				must.Get(fmt.Fscanln(c.counts, &ms, &values))(t)
				if values != queues*attributes {
					t.Fatalf("%s has given %d values", url, values)
				}
				all[i] = append(all[i], figures{answerTime: ms})
			}
		}
		l.cells(style[1], answerTime.show(all[0][warmUps:].median(answerTime)),
			answerTime.show(all[1][warmUps:].median(answerTime)))
	}
}
