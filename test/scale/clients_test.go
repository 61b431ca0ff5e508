package scale

import (
	"flag"
	"fmt"
	"sync"
	"testing"
	"time"

	"hopwire/client"
	"hopwire/test/interop/broker"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

var clients = flag.Int("clients", need.Shorten(15_000, 500), "the number of JMS clients")

// TestMeasureRoamingClients prints what it costs a triangle with roamingClients when clients with
// ids connect.
func TestMeasureRoamingClients(t *testing.T) {
	need.Soak(t)
	var tenth, all time.Duration
	t.Run("tenth", func(t *testing.T) { tenth = connectClients(t, max(1, *clients/10)) })
	t.Run("all", func(t *testing.T) { all = connectClients(t, *clients) })
	if t.Failed() || tenth == 0 || all == 0 {
		return
	}
	overTenth := all.Seconds() / tenth.Seconds()
	verdict := map[bool]string{true: "met", false: "MISSED"}
	fmt.Printf("%d clients with ids connect for %v of CPU, %.1f times a tenth (%s)\n", *clients,
		all.Round(time.Millisecond), overTenth, verdict[overTenth <= maxOverTenth])
}

// connectClients spreads n clients over a new triangle, and returns the CPU time of its brokers.
func connectClients(t *testing.T, n int) time.Duration {
	var brokers []*broker.Broker
	for _, name := range []string{"a", "b", "c"} {
		var connectors []broker.Connector
		for _, peer := range brokers {
			connectors = append(connectors, broker.Connector{Name: peer.Name(), URI: broker.Static(peer),
				Attributes: `duplex="true"`})
		}
		b := broker.Start(t, broker.Hopwire, broker.Options{Name: name, Persistent: true, Bench: true,
			Attributes: `roamingClients="true"`, Connectors: connectors})
		for _, peer := range brokers {
			wait.For(t, wait.Timeout, name+" linked to "+peer.Name(), func() (string, bool) {
				return b.Log(2 << 10), b.LogHas("peer="+peer.Name(), "state=RUNNING")
			})
		}
		brokers = append(brokers, b)
	}
	cpu := func() (sum time.Duration) {
		for _, b := range brokers {
			sum += usageOf(t, b.PID()).cpu
		}
		return sum
	}
	before := cpu()
	const atOnce = 32
	var workers sync.WaitGroup
	for first := range atOnce {
		workers.Go(func() {
			for i := first; i < n; i += atOnce {
				url := brokers[i%len(brokers)].URL()
				conn, err := client.Dial(t.Context(), url, client.WithClientID(fmt.Sprint("app-", i)))
				if err != nil {
					t.Errorf("client %d: %v", i, err)
					return
				}
				t.Cleanup(func() { _ = conn.Close(t.Context()) }) // that context has ended, so it is quick
			}
		})
	}
	workers.Wait()
	return cpu() - before
}
