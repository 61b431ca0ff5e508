package upgrade

import (
	"os/exec"
	"path/filepath"
	"testing"

	"hopwire/test/interop/broker"
	"hopwire/test/kit/released"
	"hopwire/test/kit/rundir"
)

// settings are what a test adds to the file of each broker.
type settings struct {
	attributes string // of <broker>
	policy     string // the policy entries
}

var roaming = settings{attributes: `roamingClients="true"`}

// installRelease makes a broker run the last release from its next start.
func installRelease(t *testing.T, b *broker.Broker) {
	t.Helper()
	binary := released.Binary(t)
	b.Become(broker.Hopwire, func() *exec.Cmd {
		cmd := exec.Command(binary, "start", filepath.Join(b.Dir(), "activemq.xml"))
		cmd.Dir = b.Dir()
		cmd.Env = rundir.Environ(t)
		return cmd
	})
}

// installThisTree stops a broker, and makes it run this tree from its next start.
func installThisTree(b *broker.Broker) {
	b.Stop()
	b.Become(broker.Hopwire, nil)
}

func run(t *testing.T, dir, program string, args ...string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %v\n%s", cmd, err, out)
	}
}
