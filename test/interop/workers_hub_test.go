package interop

import (
	"fmt"
	"strings"
	"testing"

	"hopwire/test/interop/broker"
	"hopwire/test/kit/need"
)

// keepJobs sends a job for each further broker to the first. It then starts a worker on each of
// those, which keeps its job, and prints how many have one.
const keepJobs = `
import queue, sys, time, stomp
frames = queue.Queue()
class Listener(stomp.ConnectionListener):
    on_message = on_receipt = lambda self, frame: frames.put(frame)
def connect(port):
    c = stomp.Connection12([("127.0.0.1", int(port))])
    c.set_listener("", Listener())
    c.connect(wait=True)
    return c
sender, workers = connect(sys.argv[1]), [connect(port) for port in sys.argv[2:]]
for round in range(5):
    name = "/queue/jobs%d" % round
    for i in range(len(workers)):
        sender.send(name, str(i), headers={"persistent": "true", "receipt": "r"})
        frames.get(timeout=120)
    began = time.time()
    for c in workers:
        c.subscribe(name, id=name, ack="client", headers={"activemq.prefetchSize": "1"})
    jobs = {frames.get(timeout=120).body for c in workers}
    print(len(jobs), "workers have a job after %.1f s" % (time.time() - began))
`

// A hub summarizes its spokes from 17 on.
func TestEveryIdleWorkerBehindAHubGetsAJob(t *testing.T) {
	need.Soak(t)
	for _, count := range []int{16, 18} {
		t.Run(fmt.Sprint(count, " spokes"), func(t *testing.T) {
			hub := broker.Start(t, broker.Hopwire, broker.Options{Name: "hub", Persistent: true})
			var spokes []*broker.Broker
			for i := range count {
				spokes = append(spokes, broker.Start(t, broker.Hopwire, broker.Options{
					Name: fmt.Sprint("spoke", i), Persistent: true, Protocols: []string{"stomp"},
					Connectors: []broker.Connector{{Name: "hub", URI: broker.Static(hub),
						Attributes: `duplex="true"`}}}))
			}
			out := stompPy(t, []string{"-c", keepJobs}, spokes...)
			t.Log(out)
			if strings.Count(out, fmt.Sprint(count-1, " workers have a job")) != 5 {
				t.Error("a job went to two workers")
			}
		})
	}
}
