package failover

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"hopwire/client"
	"hopwire/test/interop/broker"
	"hopwire/test/interop/jms"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

func TestClientsAndBridgesSendAgainSoonAfterTheMasterGoesSilent(t *testing.T) {
	need.Idle(t)
	if !isolated(t) {
		return
	}
	const limit = 10 * time.Second
	l := newLAN(t)
	l.firstIsMaster()
	var flows []*flow
	add := func(name string, produce func(*flow, string), url string) {
		f := newFlow(name)
		l.consume(f, l.clientURL)
		produce(f, url)
		flows = append(flows, f)
	}
	plainURL, _, _ := strings.Cut(l.clientURL, "?")
	add("java", l.produceInJava, l.clientURL)
	// This one must be the master's own client, which tries the address that has failed last. The
	// client of a slave may dial the silent address next, and so needs the connectionTimeout.
	add("java-without-a-timeout", l.produceInJava, plainURL+"?randomize=false")
	add("go-in-order", l.produce, plainURL+"?randomize=false")
	add("hopwire-bridge", l.produce, l.bridgeFrom(broker.Hopwire).URL())
	if need.Soaks() {
		add("activemq-bridge", l.produce, l.bridgeFrom(broker.ActiveMQ).URL())
	}
	l.advance(flows)
	// This connection is new, and its write blocks, because the client's socket buffer has 64 KiB.
	large := jms.Start(t, jms.V6).Connect(l.clientURL + "&randomize=false").Session(jms.Auto)

	l.silence(1)
	began := time.Now()
	took := map[string]time.Duration{}
	sentLarge := make(chan error, 1)
	go func() {
		body := strings.Repeat("x", 512<<10)
		_, err := large.TrySend(jms.SendOptions{Dest: "queue://large", Body: body})
		sentLarge <- err
	}()
	goals := map[*flow]int{}
	for _, f := range flows {
		goals[f] = f.Counts().Confirmed + 2*burst // one burst may have been stored already
	}
	l.until("all sending again", func() (string, bool) {
		for f, goal := range goals {
			if f.Counts().Arrived >= goal && took[f.queue] == 0 {
				took[f.queue] = time.Since(began)
			}
		}
		if len(sentLarge) > 0 {
			must.OK(t, <-sentLarge)
			took["java-6-large"] = time.Since(began)
		}
		return fmt.Sprint(took), len(took) == len(flows)+1
	})
	began = time.Now()
	jms.Start(t, jms.V5).Connect(l.clientURL+"&randomize=false").Send("queue://late", 1, "m")
	took["java-that-starts-now"] = time.Since(began)

	t.Log(took)
	for name, d := range took {
		if d > limit {
			t.Errorf("%s has sent again after %v", name, d)
		}
	}
	l.advance(flows)
	for _, f := range flows {
		for number := range f.Counts().Arrived {
			if !f.HasArrived(number) {
				t.Errorf("%s has lost message %d", f.queue, number)
			}
		}
	}
}

// Each message takes far longer than a silent master is waited for, and fills the link's queues.
// The clients have no failover:, so a lost connection fails the test.
func TestASlowAndFullLinkIsNotTakenForASilentMaster(t *testing.T) {
	need.Soak(t)
	if !isolated(t) {
		return
	}
	l := newLAN(t)
	l.firstIsMaster()
	edge := l.bridgeFrom(broker.Hopwire)
	java := jms.Start(t, jms.V5).Connect(l.connectors[0])
	viaBridge := java.Consumer("queue://bridged")
	edge.WaitConsumers("bridged", 1, wait.Timeout)
	viaGo := must.Get(l.session(l.connectors[0]).Consumer(t.Context(), client.Queue("direct")))(t)
	l.throttle("256kbit")

	began, body := time.Now(), strings.Repeat("x", 300<<10)
	jms.Start(t, jms.V5).Connect(edge.URL()).Send("queue://bridged", 1, body)
	java.Send("queue://direct", 1, body)
	must.Get(viaGo.Receive(t.Context()))(t)
	viaBridge.Wait(1, wait.Timeout)
	t.Log("the messages took", time.Since(began))
	if faults := java.Faults(); len(faults) > 0 || edge.LogHas("no data received") {
		t.Errorf("a connection was given up: %v\n%s", faults, edge.Log(4<<10))
	}
}
