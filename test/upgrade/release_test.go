package upgrade

import (
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"

	"hopwire/test/interop/broker"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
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
	answersSlaves bool

	attributes string // of <broker>, for one test
}

// releases has the last release first.
var releases = []release{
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

// building keeps parallel tests from building the same release.
var building sync.Mutex

// binary returns the release's executable, and builds it if the cache lacks it.
func (r release) binary(t *testing.T) string {
	t.Helper()
	building.Lock()
	defer building.Unlock()
	dir := filepath.Join(need.Cache(), "releases", r.commit)
	binary := filepath.Join(dir, "hopwire")
	if _, err := os.Stat(binary); err == nil {
		return binary
	}
	clone := need.Commit(t, r.commit)

	// Another process may be building too, so the finished file is renamed into place.
	must.OK(t, os.MkdirAll(dir, 0o755))
	source, err := os.MkdirTemp(dir, "source")
	must.OK(t, err)
	defer os.RemoveAll(source)
	archive := filepath.Join(source, "source.tar")
	run(t, clone, "git", "archive", "--output", archive, r.commit)
	run(t, source, "tar", "-xf", archive)
	// With the flags of `make build`, every unchanged package comes from Go's build cache.
	run(t, source, "env", "CGO_ENABLED=0", "GOWORK=off", "go", "build", "-trimpath", "-buildvcs=false",
		"-ldflags=-X hopwire/internal/cli.releaseCommit="+r.commit, "-o", "bin/", "./cmd/hopwire")
	must.OK(t, os.Rename(filepath.Join(source, "bin", "hopwire"), binary))
	return binary
}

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
