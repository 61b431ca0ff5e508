package jolokia

import (
	"math"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync"
	"time"

	"github.com/prometheus/procfs"
)

// started is close to the start of the process.
var started = time.Now()

// process is the state of the java.lang MBeans, which describe Go's runtime in the JVM's terms. As
// in Java, a figure that the system does not provide is -1.
type process struct {
	mu sync.Mutex
	// The time and the CPU time of the previous reading of ProcessCpuLoad.
	at  time.Time
	cpu time.Duration
}

func processBeans(p *process) []bean {
	name := objectName{domain: "java.lang"}.with
	return []bean{
		{name("type", "Memory"), memoryClass, p},
		{name("type", "Runtime"), runtimeClass, p},
		{name("type", "Threading"), threadingClass, p},
		{name("type", "OperatingSystem"), systemClass, p},
		{name("type", "GarbageCollector", "name", "Go"), collectorClass, p},
	}
}

// sum adds up metrics of the runtime.
func sum(names ...string) (total int64) {
	samples := make([]metrics.Sample, len(names))
	for i, name := range names {
		samples[i].Name = name
	}
	metrics.Read(samples)
	for _, s := range samples {
		total += int64(s.Value.Uint64())
	}
	return total
}

var memoryClass = &class{name: "sun.management.MemoryImpl", description: "The process's memory",
	attributes: []attribute{
		attr("HeapMemoryUsage", func(*process) composite {
			const heap = "/memory/classes/heap/"
			used, limit := sum(heap+"objects:bytes"), sum("/gc/gomemlimit:bytes")
			if limit == math.MaxInt64 {
				limit = -1
			}
			return composite{"init": 0, "used": used, "max": limit,
				"committed": used + sum(heap+"unused:bytes", heap+"free:bytes")}
		}),
		attr("NonHeapMemoryUsage", func(*process) composite {
			const classes = "/memory/classes/"
			used := sum(classes+"heap/stacks:bytes", classes+"os-stacks:bytes", classes+"other:bytes",
				classes+"metadata/other:bytes", classes+"metadata/mspan/inuse:bytes")
			return composite{"init": 0, "used": used, "committed": used, "max": -1}
		}),
		attr("ObjectPendingFinalizationCount", func(*process) int {
			return int(max(0, sum("/gc/finalizers/queued:finalizers")-
				sum("/gc/finalizers/executed:finalizers")))
		}),
	},
}

var runtimeClass = &class{name: "sun.management.RuntimeImpl", description: "The process",
	attributes: []attribute{
		attr("Uptime", func(*process) int64 { return time.Since(started).Milliseconds() }),
		attr("StartTime", func(*process) int64 { return started.UnixMilli() }),
		attr("Pid", func(*process) int64 { return int64(os.Getpid()) }),
		attr("VmName", func(*process) string { return "Go" }),
		attr("VmVersion", func(*process) string { return runtime.Version() }),
	},
}

var threadingClass = &class{name: "sun.management.ThreadImpl",
	description: "The threads of the process",
	attributes: []attribute{
		attr("ThreadCount", func(*process) int { return int(sum("/sched/threads/total:threads")) }),
	},
}

func collections() (stats debug.GCStats) {
	debug.ReadGCStats(&stats)
	return stats
}

var collectorClass = &class{name: "sun.management.GarbageCollectorImpl",
	description: "The garbage collector; its time is that of its pauses",
	attributes: []attribute{
		attr("Name", func(*process) string { return "Go" }),
		attr("CollectionCount", func(*process) int64 { return collections().NumGC }),
		attr("CollectionTime", func(*process) int64 { return collections().PauseTotal.Milliseconds() }),
	},
}

// fromProc reads a figure of this process from /proc.
func fromProc(read func(procfs.Proc) (int64, error)) int64 {
	self, err := procfs.Self()
	if err != nil {
		return -1
	}
	n, err := read(self)
	if err != nil {
		return -1
	}
	return n
}

func cpuNanoseconds(*process) int64 {
	return fromProc(func(self procfs.Proc) (int64, error) {
		stat, err := self.Stat()
		return int64(stat.CPUTime() * float64(time.Second)), err
	})
}

// cpuLoad returns the share of all processors that the process has used since the last call.
func (p *process) cpuLoad() float64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	now, cpu := time.Now(), time.Duration(cpuNanoseconds(p))
	if cpu < 0 {
		return -1
	}
	if p.at.IsZero() {
		p.at = started
	}
	load := float64(cpu-p.cpu) / float64(max(1, now.Sub(p.at))) / float64(runtime.NumCPU())
	p.at, p.cpu = now, cpu
	return min(1, load)
}

func loadAverage(*process) float64 {
	if fs, err := procfs.NewDefaultFS(); err == nil {
		if load, err := fs.LoadAvg(); err == nil {
			return load.Load1
		}
	}
	return -1
}

var systemClass = &class{name: "com.sun.management.internal.OperatingSystemImpl",
	description: "The operating system",
	attributes: []attribute{
		attr("AvailableProcessors", func(*process) int { return runtime.NumCPU() }),
		attr("SystemLoadAverage", loadAverage),
		attr("ProcessCpuTime", cpuNanoseconds),
		attr("ProcessCpuLoad", (*process).cpuLoad),
		attr("OpenFileDescriptorCount", func(*process) int64 {
			return fromProc(func(self procfs.Proc) (int64, error) {
				n, err := self.FileDescriptorsLen()
				return int64(n), err
			})
		}),
		attr("MaxFileDescriptorCount", func(*process) int64 {
			return fromProc(func(self procfs.Proc) (int64, error) {
				limits, err := self.Limits()
				return int64(limits.OpenFiles), err
			})
		}),
	},
	omitted: []string{"SystemCpuLoad"},
}
