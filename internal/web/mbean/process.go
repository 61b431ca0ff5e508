package mbean

import (
	"fmt"
	"math"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync"
	"time"

	"github.com/prometheus/procfs"
)

// JolokiaVersion is the version of Jolokia's agent whose answers the MBeans are compared with.
const JolokiaVersion = "2.6.0"

// Delegate is the name of the MBean that describes the server.
const Delegate = "JMImplementation:type=MBeanServerDelegate"

// platform begins the names of the interfaces of the MBeans in java.lang.
const platform = "java.lang.management."

// started is close to the start of the process.
var started = time.Now()

// process is the state of the java.lang MBeans, which describe Go's runtime in the JVM's terms. As
// in Java, a figure that the system does not provide is -1.
type process struct {
	mu sync.Mutex
	// The time and the CPU time of the previous reading of ProcessCpuLoad.
	at  time.Time
	cpu time.Duration
	// The seconds that all processors had worked, and had run, at the previous reading of CpuLoad.
	busy, total float64
	load        float64 // its result
}

// processBeans has no ClassLoading. With that MBean, jconsole would fill its VM Summary, and drop
// the connection at the first attribute that is missing.
func processBeans(p *process) []Bean {
	name := ObjectName{domain: "java.lang"}.with
	return []Bean{
		{name("type", "Memory"), memoryClass, p},
		{name("type", "Runtime"), runtimeClass, p},
		{name("type", "Threading"), threadingClass, p},
		{name("type", "OperatingSystem"), systemClass, p},
		{name("type", "GarbageCollector", "name", "Go"), collectorClass, p},
		{name("type", "MemoryPool", "name", heapPool), heapPoolClass, p},
		{name("type", "MemoryPool", "name", nonHeapPool), nonHeapPoolClass, p},
		{ObjectName{domain: "JMImplementation"}.with("type", "MBeanServerDelegate"), delegateClass, p},
	}
}

// delegateClass describes the MBean server. Every JVM has it, and JMX clients read it to test a
// connection or to notice a restart.
var delegateClass = &Class{Name: "javax.management.MBeanServerDelegate",
	Description: "The MBean server",
	Interfaces: []string{"javax.management.MBeanServerDelegateMBean",
		"javax.management.NotificationBroadcaster", "javax.management.NotificationEmitter"},
	Attributes: []Attribute{
		attr("MBeanServerId", func(*process) string {
			host, _ := os.Hostname() // the time alone also tells two runs apart
			return fmt.Sprint(host, "_", started.UnixMilli())
		}),
		attr("ImplementationName", func(*process) string { return "Hopwire" }),
		attr("ImplementationVendor", func(*process) string { return "Hopwire" }),
		attr("ImplementationVersion", func(*process) string { return JolokiaVersion }),
		attr("SpecificationName", func(*process) string { return "Java Management Extensions" }),
		attr("SpecificationVendor", func(*process) string { return "Oracle Corporation" }),
		attr("SpecificationVersion", func(*process) string { return "1.4" }),
	},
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

// heapUsage returns a MemoryUsage of the heap with that many bytes in use.
func heapUsage(used int64) *Composite {
	const heap = "/memory/classes/heap/"
	limit := sum("/gc/gomemlimit:bytes")
	if limit == math.MaxInt64 {
		limit = -1
	}
	// Java refuses a MemoryUsage unless used <= committed <= max. Go's limit is soft, and the figures
	// are not of one instant.
	committed := max(used, sum(heap+"objects:bytes", heap+"unused:bytes", heap+"free:bytes"))
	if limit >= 0 {
		limit = max(limit, committed)
	}
	return memoryUsage(used, committed, limit)
}

func memoryUsage(used, committed, limit int64) *Composite {
	return &Composite{"java.lang.management.MemoryUsage",
		object{"init": int64(0), "used": used, "committed": committed, "max": limit}}
}

func heapNow(*process) *Composite { return heapUsage(sum("/memory/classes/heap/objects:bytes")) }

func nonHeapNow(*process) *Composite {
	const classes = "/memory/classes/"
	used := sum(classes+"heap/stacks:bytes", classes+"os-stacks:bytes", classes+"other:bytes",
		classes+"metadata/other:bytes", classes+"metadata/mspan/inuse:bytes")
	return memoryUsage(used, used, -1)
}

// Go has no generations, so the heap is one pool, and the runtime's other memory a second.
const (
	heapPool    = "Go heap"
	nonHeapPool = "Go runtime"
)

var heapPoolClass = &Class{Name: "sun.management.MemoryPoolImpl", Description: "The heap",
	Interfaces: []string{platform + "MemoryPoolMXBean"},
	Attributes: []Attribute{
		attr("Name", func(*process) string { return heapPool }),
		attr("Type", func(*process) string { return "HEAP" }),
		attr("Usage", heapNow),
		attr("CollectionUsage", func(*process) *Composite {
			return heapUsage(sum("/gc/heap/live:bytes"))
		}),
	},
	Omitted: []string{"PeakUsage"},
}

var nonHeapPoolClass = &Class{Name: "sun.management.MemoryPoolImpl",
	Description: "Stacks and the runtime's own memory",
	Interfaces:  []string{platform + "MemoryPoolMXBean"},
	Attributes: []Attribute{
		attr("Name", func(*process) string { return nonHeapPool }),
		attr("Type", func(*process) string { return "NON_HEAP" }),
		attr("Usage", nonHeapNow),
	},
	Omitted: []string{"CollectionUsage", "PeakUsage"},
}

var memoryClass = &Class{Name: "sun.management.MemoryImpl", Description: "The process's memory",
	Interfaces: []string{platform + "MemoryMXBean"},
	Attributes: []Attribute{
		attr("HeapMemoryUsage", heapNow),
		attr("NonHeapMemoryUsage", nonHeapNow),
		attr("ObjectPendingFinalizationCount", func(*process) int {
			return int(max(0, sum("/gc/finalizers/queued:finalizers")-
				sum("/gc/finalizers/executed:finalizers")))
		}),
	},
}

var runtimeClass = &Class{Name: "sun.management.RuntimeImpl", Description: "The process",
	Interfaces: []string{platform + "RuntimeMXBean"},
	Attributes: []Attribute{
		attr("Uptime", func(*process) int64 { return time.Since(started).Milliseconds() }),
		attr("StartTime", func(*process) int64 { return started.UnixMilli() }),
		attr("Pid", func(*process) int64 { return int64(os.Getpid()) }),
		attr("VmName", func(*process) string { return "Go" }),
		attr("VmVersion", func(*process) string { return runtime.Version() }),
	},
}

var threadingClass = &Class{Name: "sun.management.ThreadImpl",
	Description: "The threads of the process",
	Interfaces:  []string{platform + "ThreadMXBean"},
	Attributes: []Attribute{
		attr("ThreadCount", func(*process) int { return int(sum("/sched/threads/total:threads")) }),
	},
	Omitted: []string{"DaemonThreadCount", "PeakThreadCount", "TotalStartedThreadCount"},
}

func collections() (stats debug.GCStats) {
	debug.ReadGCStats(&stats)
	return stats
}

var collectorClass = &Class{Name: "sun.management.GarbageCollectorImpl",
	Description: "The garbage collector; its time is that of its pauses",
	Interfaces:  []string{platform + "GarbageCollectorMXBean"},
	Attributes: []Attribute{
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

// systemLoad returns the share of their time that the machine's processors have worked since the
// last call.
func (p *process) systemLoad() float64 {
	fs, err := procfs.NewDefaultFS()
	if err != nil {
		return -1
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	stat, err := fs.Stat()
	if err != nil {
		return -1
	}
	c := stat.CPUTotal
	busy := c.User + c.Nice + c.System + c.IRQ + c.SoftIRQ + c.Steal
	total := busy + c.Idle + c.Iowait
	// The kernel counts in ticks of 10 ms, and one request may read this under both of its names.
	const shortest = 0.5
	if total-p.total >= shortest {
		p.load = min(1, max(0, (busy-p.busy)/(total-p.total)))
		p.busy = busy
		p.total = total
	}
	return p.load
}

func loadAverage(*process) float64 {
	if fs, err := procfs.NewDefaultFS(); err == nil {
		if load, err := fs.LoadAvg(); err == nil {
			return load.Load1
		}
	}
	return -1
}

var systemClass = &Class{Name: "com.sun.management.internal.OperatingSystemImpl",
	Description: "The operating system",
	Interfaces:  []string{platform + "OperatingSystemMXBean"},
	Attributes: []Attribute{
		attr("AvailableProcessors", func(*process) int { return runtime.NumCPU() }),
		attr("SystemLoadAverage", loadAverage),
		attr("ProcessCpuTime", cpuNanoseconds),
		attr("ProcessCpuLoad", (*process).cpuLoad),
		attr("SystemCpuLoad", (*process).systemLoad),
		attr("CpuLoad", (*process).systemLoad), // its name since Java 14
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
}
