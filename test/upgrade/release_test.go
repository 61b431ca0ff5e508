package upgrade

import (
	"os/exec"
	"path/filepath"
	"testing"

	"hopwire/test/interop/broker"
	"hopwire/test/kit/need"
	"hopwire/test/kit/released"
)

// release is a released version, with the features in which the releases differ.
type release struct {
	version string
	commit  string

	mqtt        bool
	devices     bool // MQTT sessions, retained messages and shared subscriptions span brokers
	replication bool
	roaming     bool // it has roamingClients
	// answersSlaves means that its master answers the requests that a slave passes on.
	answersSlaves   bool
	duplicateWindow bool
	fingerprints    bool // it stores a fingerprint of the message with each id

	attributes string // of <broker>, for one test
	policy     string // the policy entries, for one test
}

// releases has the last release first.
var releases = []release{
	{version: released.LastVersion, commit: released.LastCommit, duplicateWindow: true,
		fingerprints: true, mqtt: true, devices: true, replication: true, roaming: true,
		answersSlaves: true},
	{version: released.PreviousVersion, commit: released.PreviousCommit, duplicateWindow: true,
		fingerprints: true, mqtt: true, devices: true, replication: true, roaming: true,
		answersSlaves: true},
	{version: "0.6.0", commit: released.Commit060, duplicateWindow: true,
		mqtt: true, devices: true, replication: true, roaming: true, answersSlaves: true},
	{version: "0.5.0", commit: "44652532006dd80956cc796fcc83e17b17fc91ec",
		mqtt: true, devices: true, replication: true, roaming: true, answersSlaves: true},
	{version: "0.4.0", commit: "5bbdd2ec3223355efa00d82c886e1adc0cf144a9",
		mqtt: true, devices: true, replication: true},
	{version: "0.3.0", commit: "559ae769c4b68408b7245220119f5bc91c555cf5",
		mqtt: true, devices: true, replication: true},
	{version: "0.2.0", commit: "425b178a5e257f9b19e128d0514e37f779bc32ba", mqtt: true},
	{version: "0.1.0", commit: "509c11bdab9d29b3fd171e6fa1f771e4e1c4b28c"},
}

// eachRelease runs a test with the last release, and in a soak run with the older ones too.
func eachRelease(t *testing.T, test func(*testing.T, release)) {
	t.Parallel()
	for i, r := range releases {
		t.Run(r.version, func(t *testing.T) {
			if i > 0 {
				need.Soak(t)
			}
			need.NoRepeat(t)
			test(t, r)
		})
	}
}

func (r release) binary(t *testing.T) string { return released.Binary(t, r.commit) }

// install makes a broker run the release from its next start.
func (r release) install(t *testing.T, b *broker.Broker) {
	t.Helper()
	binary := r.binary(t)
	b.Become(broker.Hopwire, func() *exec.Cmd {
		cmd := exec.Command(binary, "start", filepath.Join(b.Dir(), "activemq.xml"))
		cmd.Dir = b.Dir()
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
