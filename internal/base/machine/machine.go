package machine

import (
	"context"
	"math"
	"os"
	"runtime"
	"sync"
	"time"

	"github.com/prometheus/procfs"

	"hopwire/internal/base/memlimit"
	"hopwire/internal/base/rungroup"
)

// period is the time between two readings. The second reading comes after firstPeriod, because the
// use of the processors is unknown until then.
const (
	period      = 5 * time.Second
	firstPeriod = time.Second
)

// Unknown is the value of a figure that the system does not provide.
const Unknown = -1

// Load is a reading of a machine. Any number but CPUs may be Unknown.
type Load struct {
	Host string
	CPUs int
	// CPUPercent is the share of all processors that has worked since the previous reading.
	// OwnCPUPercent is this process's part of it.
	CPUPercent, OwnCPUPercent int
	// MemoryBytes is the machine's memory, or the lower limit of the process's container or service.
	// Under such a limit, MemoryUsedBytes is OwnMemoryBytes, the resident memory of this process.
	MemoryBytes, MemoryUsedBytes, OwnMemoryBytes int64
	DiskBytes, DiskFreeBytes                     int64
}

// Disk returns the size and the free space of a file system. A size of 0 is unknown.
type Disk func() (sizeBytes, freeBytes int64)

// Meter has the latest reading. Any goroutine may call its methods.
type Meter struct {
	group *rungroup.Group

	mu                       sync.Mutex
	load                     Load // without the disk
	diskBytes, diskFreeBytes int64
}

// Watch takes readings until Close. disk may be nil.
func Watch(disk Disk) *Meter {
	m := &Meter{group: rungroup.New(context.Background()), diskBytes: Unknown, diskFreeBytes: Unknown}
	r := reader{root: procfs.DefaultMountPoint, memory: memlimit.Available()}
	m.load = r.read()
	m.group.Go("load of the machine", func(ctx context.Context) error {
		for pause := firstPeriod; rungroup.Sleep(ctx, pause) == nil; pause = period {
			load := r.read()
			m.mu.Lock()
			m.load = load
			m.mu.Unlock()
		}
		return nil
	})
	if disk != nil {
		m.group.Go("free space of the machine", func(ctx context.Context) error {
			m.readDisk(disk)
			rungroup.Every(ctx, period, func() { m.readDisk(disk) })
			return nil
		})
	}
	return m
}

func (m *Meter) readDisk(disk Disk) {
	size, free := disk()
	if size == 0 {
		size = Unknown
		free = Unknown
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.diskBytes = size
	m.diskFreeBytes = free
}

// Load returns the latest reading.
func (m *Meter) Load() Load {
	m.mu.Lock()
	defer m.mu.Unlock()
	load := m.load
	load.DiskBytes = m.diskBytes
	load.DiskFreeBytes = m.diskFreeBytes
	return load
}

// Close ends the readings. It does not wait for them, because the disk may hang.
func (m *Meter) Close() { m.group.Stop() }

// cpuTimes are seconds since the machine has started, summed over its processors.
type cpuTimes struct{ total, busy, own float64 }

// reader reads the processors and the memory.
type reader struct {
	root     string // of the proc file system
	memory   memlimit.Memory
	previous cpuTimes
}

func (r *reader) read() Load {
	load := Load{CPUs: runtime.NumCPU(), CPUPercent: Unknown, OwnCPUPercent: Unknown,
		MemoryBytes: Unknown, MemoryUsedBytes: Unknown, OwnMemoryBytes: Unknown}
	load.Host, _ = os.Hostname() // the name is only shown
	if r.memory.Bytes > 0 {
		load.MemoryBytes = r.memory.Bytes
	}
	fs, err := procfs.NewFS(r.root)
	if err != nil {
		return load
	}
	self, err := fs.Self()
	if err != nil {
		return load
	}
	process, err := self.Stat()
	if err != nil {
		return load
	}
	load.OwnMemoryBytes = int64(process.ResidentMemory())
	if r.memory.Cgroup {
		load.MemoryUsedBytes = load.OwnMemoryBytes
	} else if info, err := fs.Meminfo(); err == nil && info.MemAvailableBytes != nil {
		// The available memory includes the file cache, which the system gives up when it is needed.
		load.MemoryUsedBytes = max(0, r.memory.Bytes-int64(*info.MemAvailableBytes))
	}
	if stat, err := fs.Stat(); err == nil {
		r.addCPU(&load, &stat, process.CPUTime())
	}
	return load
}

func (r *reader) addCPU(load *Load, stat *procfs.Stat, ownSeconds float64) {
	c := stat.CPUTotal
	// The time that a hypervisor has taken away was not available, so it counts as busy.
	busy := c.User + c.Nice + c.System + c.IRQ + c.SoftIRQ + c.Steal
	now := cpuTimes{total: busy + c.Idle + c.Iowait, busy: busy, own: ownSeconds}
	before := r.previous
	r.previous = now
	// The shares are of all processors, even if the process may run on only some of them.
	load.CPUs = max(load.CPUs, len(stat.CPU))
	elapsed := now.total - before.total
	if before.total == 0 || elapsed <= 0 {
		return
	}
	percent := func(seconds float64) int {
		return min(max(int(math.Round(100*seconds/elapsed)), 0), 100)
	}
	load.OwnCPUPercent = percent(now.own - before.own)
	load.CPUPercent = max(percent(now.busy-before.busy), load.OwnCPUPercent)
}
