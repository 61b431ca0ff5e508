package failover

import (
	"fmt"
	"testing"
	"time"

	"hopwire/test/interop/jms"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

// The URL is exactly the generated one, so each client chooses its next host at random.
func TestTheGeneratedURLKeepsAnIdleConnectionAndLeavesAFrozenMaster(t *testing.T) {
	need.Soak(t)
	need.Idle(t)
	if !isolated(t) {
		return
	}
	c := newCluster(t, false)
	master := c.awaitHealth()
	var conns []*jms.Conn
	for i := range 12 {
		conns = append(conns, c.connectInJava([]jms.Version{jms.V5, jms.V6}[i%2], c.generatedURL()))
	}
	<-time.After(20 * time.Second) // well above the soTimeout
	receiver := c.connect(c.others(master))
	var probes []*probe
	for i, conn := range conns {
		if n := conn.Interrupted(); n > 0 {
			t.Errorf("an idle connection was interrupted %d times", n)
		}
		p := &probe{name: fmt.Sprint("java.", i)}
		c.consume(p, receiver)
		go p.run(t.Context(), senderInJava(p, conn))
		probes = append(probes, p)
	}

	defer freeze(c, master)()
	began := time.Now()
	c.expect(c.hopwire(c.own, "applications", "send", "orders", "m", "--brokerUrl",
		c.url(c.orderFrom(master, master))), 0)
	t.Logf("hopwire send, which tries the frozen host first, took %v", time.Since(began))
	for _, p := range probes {
		wait.For(t, wait.Timeout, p.name+" sending again", func() (string, bool) {
			return fmt.Sprint(p.failure()), p.worksSince(began)
		})
		waited := p.longestWait(began)
		t.Logf("%s has waited for %v", p.name, waited)
		if waited > sickLimit {
			t.Errorf("%s has waited for %v, want at most %v", p.name, waited, sickLimit)
		}
	}
}
