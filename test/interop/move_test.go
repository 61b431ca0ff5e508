package interop

import (
	"testing"

	"hopwire/internal/manage/control"
	"hopwire/internal/manage/operate"
	"hopwire/test/interop/broker"
	"hopwire/test/interop/jms"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

// The peer and the consumer's connection have both seen the message's id, and would drop the
// message as a duplicate if the move had kept its producer and sequence.
func TestAMovedMessageReachesAPeerAndAClientThatHaveSeenIt(t *testing.T) {
	t.Parallel()
	mostKinds(t, func(t *testing.T, k broker.Kind) {
		b := broker.Start(t, k, broker.Options{Name: "b", Persistent: true})
		a := broker.Start(t, broker.Hopwire, broker.Options{Name: "a", Persistent: true,
			Connectors: []broker.Connector{{Name: "ab", URI: broker.Static(b)}}})
		brokers, err := control.InDirectory(t.Context(), a.Dir())
		must.OK(t, err)
		d := jms.Start(t, jms.V5)
		id := d.Connect(a.URL()).Send("queue://SPARE", 1, "m")[0]
		remote := d.Connect("failover:(" + b.URL() + ")").Consumer("queue://Q")
		local := d.Connect("failover:(" + a.URL() + ")").Consumer("queue://LOCAL")
		for n := 1; n <= 3; n++ {
			for to, c := range map[string]*jms.Consumer{"Q": remote, "LOCAL": local} {
				_, err := brokers[0].Apply(t.Context(),
					operate.MessageRequest{Action: operate.Copy, Queue: "SPARE", To: to}, nil)
				must.OK(t, err)
				if m := c.Wait(n, wait.Timeout)[n-1]; m.ID != id || m.Body != "m" {
					t.Errorf("%s got %+v, want the id %s", to, m, id)
				}
			}
		}
		a.WaitDrained("LOCAL", 3, wait.Timeout)
		b.WaitDrained("Q", 3, wait.Timeout)
	})
}
