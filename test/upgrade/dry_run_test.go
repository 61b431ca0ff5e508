package upgrade

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"hopwire/test/interop/broker"
	"hopwire/test/kit/must"
	"hopwire/test/kit/released"
	"hopwire/test/kit/rundir"
	"hopwire/test/kit/wait"
)

// After a package upgrade, the commands are newer than the broker until that is restarted.
func TestADryRunChangesNothingOnTheRelease(t *testing.T) {
	t.Parallel()
	b := broker.New(t, broker.Hopwire, broker.Options{Persistent: true})
	binary, address := released.Binary(t), fmt.Sprint("127.0.0.1:", broker.FreePort(t))
	b.Become(broker.Hopwire, func() *exec.Cmd {
		cmd := exec.Command(binary, "start", "--http", address, "activemq.xml")
		cmd.Dir = b.Dir()
		cmd.Env = rundir.Environ(t)
		return cmd
	})
	b.Launch()
	b.AwaitGreeting()
	consumeOrders(t, b.URL(), 0)
	byName, byURL := "--broker="+b.Name(), "--url=http://"+address
	wait.For(t, wait.Timeout, "the HTTP port", func() (string, bool) {
		out, err := hopwire(t, b, "list", "queues", byURL)
		return out, err == nil
	})

	for _, command := range []string{"purge orders --dry-run", "move orders other --dry-run"} {
		for _, where := range []string{byName, byURL, byURL + " --all-brokers"} {
			out, err := hopwire(t, b, strings.Fields(command+" "+where)...)
			if err != nil || !strings.Contains(out, "1 message") {
				t.Errorf("%s %s: %v\n%s", command, where, err, out)
			}
		}
	}
	out := must.Get(hopwire(t, b, "browse", "orders", "--count", byName))(t)
	if !strings.Contains(out, "queue://orders: 1 message") {
		t.Errorf("the queue has changed: %s", out)
	}

	// The release has no steps, so the commands ask it for the whole action.
	for _, where := range []string{byName, byURL, byURL + " --all-brokers"} {
		out, err := hopwire(t, b, strings.Fields("copy orders other "+where)...)
		if err != nil || !strings.Contains(out, "1 message copied") {
			t.Errorf("copy %s: %v\n%s", where, err, out)
		}
	}
}
