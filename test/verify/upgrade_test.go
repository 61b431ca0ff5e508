package verify

import (
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"testing"

	"hopwire/internal/cli/verify"
	"hopwire/internal/server"
	"hopwire/test/interop/broker"
	"hopwire/test/kit/released"
	"hopwire/test/kit/rundir"
	"hopwire/test/kit/wait"
)

// installRelease makes a broker run the last release from its next start.
func (n *node) installRelease(t *testing.T) {
	binary := released.Binary(t)
	n.Become(broker.Hopwire, func() *exec.Cmd {
		cmd := exec.Command(binary, "start", filepath.Join(n.Dir(), "activemq.xml"))
		cmd.Dir = n.Dir()
		cmd.Env = rundir.Environ(t)
		return cmd
	})
}

// installThisTree stops a broker, and makes it run this tree from its next start.
func (n *node) installThisTree() {
	n.Stop()
	n.Become(broker.Hopwire, nil)
}

// awaitVersion waits until a broker's own process reports a version.
func (n *node) awaitVersion(t *testing.T, want string) {
	t.Helper()
	wait.For(t, wait.Timeout, "version "+want+" on "+n.Addr(), func() (string, bool) {
		out, err := broker.Command(t, "status", "--json", "--data-dir", n.Dir()).Output()
		var brokers []struct{ Version string }
		err = errors.Join(err, json.Unmarshal(out, &brokers))
		return fmt.Sprint(brokers, err), len(brokers) == 1 && brokers[0].Version == want
	})
}

func TestAMeshLosesNothingInARollingUpgradeAndItsRollback(t *testing.T) {
	t.Parallel()
	m := newLargeMesh(t, 3)
	m.awaitLinks(m.nodes...)
	m.start()
	for _, n := range m.nodes {
		n.awaitVersion(t, released.Version)
		n.installThisTree()
		m.awaitLinks(m.nodes...)
		n.awaitVersion(t, server.Version)
		m.advance()
	}
	for _, n := range m.nodes {
		n.Stop()
		n.installRelease(t)
		m.awaitLinks(m.nodes...)
		n.awaitVersion(t, released.Version)
		m.advance()
	}
	expectVerdict(t, m.finish(), verify.Passed)
}

// The manual's rolling upgrade takes the slaves first, and the master last.
func TestAReplicatedGroupLosesNothingInARollingUpgrade(t *testing.T) {
	t.Parallel()
	s := group(t)
	for _, n := range s.nodes {
		n.installRelease(t)
	}
	s.start()
	upgrade := func(n *node) {
		n.awaitVersion(t, released.Version)
		n.installThisTree()
		s.recover()
		n.awaitVersion(t, server.Version)
		s.advance()
	}
	master := s.master()
	for _, n := range s.nodes {
		if n != master {
			upgrade(n)
		}
	}
	upgrade(master)
	expectVerdict(t, s.finish(), verify.Passed)
}
