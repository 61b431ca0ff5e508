package scale

import (
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"runtime"
	"runtime/pprof"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"hopwire/internal/cli"
	"hopwire/test/interop/broker"
	"hopwire/test/kit/wait"
)

// usage is what a process has used, as Linux reports it.
type usage struct {
	at       time.Time
	cpu      time.Duration
	rssBytes int64
	files    int
}

func usageOf(t *testing.T, pid int) usage {
	t.Helper()
	u, dir := usage{at: time.Now()}, fmt.Sprint("/proc/", pid)
	u.cpu = cpuOf(t, pid)
	u.rssBytes = numberIn(t, dir+"/statm", 1) * int64(os.Getpagesize())
	files, err := os.ReadDir(dir + "/fd")
	ok(t, err)
	u.files = len(files)
	return u
}

// numberIn returns a field of a file that has one line of numbers.
func numberIn(t *testing.T, file string, field int) int64 {
	t.Helper()
	text, err := os.ReadFile(file)
	ok(t, err)
	n, err := strconv.ParseInt(strings.Fields(string(text))[field], 10, 64)
	ok(t, err)
	return n
}

// profileVariable makes the test binary a hopwire command that writes profiles into a directory.
const profileVariable = "HOPWIRE_SCALE_PROFILES"

func TestMain(m *testing.M) {
	if dir := os.Getenv(profileVariable); dir != "" {
		go writeProfiles(dir)
		os.Exit(cli.Process())
	}
	os.Exit(m.Run())
}

// writeProfiles profiles the process. At each SIGUSR1 it leaves the CPU profile since the last one
// in dir/last.cpu, and a heap profile in dir/last.heap.
func writeProfiles(dir string) {
	must := func(err error) {
		if err != nil {
			panic(err)
		}
	}
	asked := make(chan os.Signal, 1)
	signal.Notify(asked, syscall.SIGUSR1)
	for {
		cpu, err := os.Create(filepath.Join(dir, "running.cpu"))
		must(err)
		must(pprof.StartCPUProfile(cpu))
		<-asked
		pprof.StopCPUProfile()
		must(cpu.Close())
		runtime.GC()
		heap, err := os.Create(filepath.Join(dir, "last.heap"))
		must(err)
		must(pprof.WriteHeapProfile(heap))
		must(heap.Close())
		must(os.Rename(cpu.Name(), filepath.Join(dir, "last.cpu")))
	}
}

// profiled returns the kind of broker that writes profiles into dir.
func profiled(t *testing.T, dir string) broker.Kind {
	t.Helper()
	ok(t, os.MkdirAll(dir, 0o755))
	self, err := os.Executable()
	ok(t, err)
	t.Setenv("HOPWIRE_BASE", self)
	t.Setenv(profileVariable, dir)
	return broker.Base
}

// saveProfile keeps a profiled broker's profiles since the last call as NAME.cpu and NAME.heap.
func saveProfile(t *testing.T, b *broker.Broker, dir, name string) {
	t.Helper()
	ok(t, syscall.Kill(b.PID(), syscall.SIGUSR1))
	wait.For(t, maxWait, "a profile written", func() (string, bool) {
		err := os.Rename(filepath.Join(dir, "last.cpu"), filepath.Join(dir, name+".cpu"))
		return fmt.Sprint(err), err == nil
	})
	ok(t, os.Rename(filepath.Join(dir, "last.heap"), filepath.Join(dir, name+".heap")))
}
