package machine

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"hopwire/internal/base/memlimit"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

// writeProc writes the files of a machine. The times are in ticks of 10 ms.
func writeProc(t *testing.T, root string, busy, idle, own int) {
	must.OK(t, os.MkdirAll(filepath.Join(root, "7"), 0o700))
	for name, text := range map[string]string{
		"stat":    fmt.Sprintf("cpu  %d 0 0 %d 0 0 0 0 0 0\n", busy, idle),
		"meminfo": "MemTotal: 4096 kB\nMemFree: 10 kB\nMemAvailable: 1024 kB\n",
		"7/stat": fmt.Sprintf("7 (hopwire) S 1 1 1 0 0 0 0 0 0 0 %d 0 0 0 20 0 1 0 1 1 3%s\n", own,
			strings.Repeat(" 0", 28))} {
		must.OK(t, os.WriteFile(filepath.Join(root, name), []byte(text), 0o600))
	}
}

func TestTheLoadIsThatSinceThePreviousReading(t *testing.T) {
	r := reader{root: t.TempDir(), memory: memlimit.Memory{Bytes: 4 << 20}}
	must.OK(t, os.Symlink("7", filepath.Join(r.root, "self")))
	writeProc(t, r.root, 9000, 1000, 500)
	resident := int64(3 * os.Getpagesize())
	if l := r.read(); l.CPUPercent != Unknown || l.MemoryUsedBytes != 3<<20 ||
		l.OwnMemoryBytes != resident {
		t.Errorf("first reading: %+v", l)
	}
	writeProc(t, r.root, 9250, 1750, 600)
	if l := r.read(); l.CPUPercent != 25 || l.OwnCPUPercent != 10 {
		t.Errorf("second reading: %+v", l)
	}
	r.memory = memlimit.Memory{Bytes: 1 << 20, Cgroup: true}
	if l := r.read(); l.MemoryBytes != 1<<20 || l.MemoryUsedBytes != resident {
		t.Errorf("in a container: %+v", l)
	}
}

func TestWithoutProcTheUseIsUnknownAndNotZero(t *testing.T) {
	r := reader{root: filepath.Join(t.TempDir(), "absent"), memory: memlimit.Memory{Bytes: 100}}
	if l := r.read(); l.CPUPercent != Unknown || l.MemoryUsedBytes != Unknown ||
		l.MemoryBytes != 100 || l.CPUs < 1 {
		t.Errorf("%+v", l)
	}
}

func TestADiskThatHangsHoldsUpNeitherAReaderNorClose(t *testing.T) {
	answer := make(chan struct{})
	m := Watch(func() (int64, int64) {
		<-answer
		return 100, 40
	})
	if l := m.Load(); l.DiskBytes != Unknown || l.DiskFreeBytes != Unknown {
		t.Errorf("%+v", l)
	}
	m.Close()
	close(answer)
	wait.For(t, wait.Timeout, "the disk's figures", func() (string, bool) {
		l := m.Load()
		return fmt.Sprintf("%+v", l), l.DiskBytes == 100 && l.DiskFreeBytes == 40
	})
}
