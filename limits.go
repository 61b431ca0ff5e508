package hopwire

import (
	"cmp"
	"fmt"
	"math"

	"hopwire/internal/broker"
	"hopwire/internal/config"
	"hopwire/internal/loop"
	"hopwire/internal/message"
	"hopwire/internal/session"
	"hopwire/internal/settings"
	"hopwire/internal/store/disk"
	"hopwire/internal/transport"
)

const (
	frameShare = 4
	// restBytes is what else a broker may take: 512 MiB of sends that wait, 64 MiB on their way to
	// the store, its tables and cache.
	restBytes = 768 << 20
)

// frameMemory is what large frames may take while they are read: a share of the memory limit.
func frameMemory(limitBytes int64) int64 {
	return cmp.Or(limitBytes, settings.NominalHeap()) / frameShare
}

// MemoryBytes is about what the broker takes of memory at its limits, garbage not counted:
// memoryUsage, frames that are read, and restBytes. It is 0 when memoryUsage has no limit.
func (s *Setup) MemoryBytes() int64 {
	n := settings.MemoryLimit(s.config.Broker().Usage.Memory, settings.NominalHeap())
	if n == 0 {
		return 0
	}
	return n + frameMemory(n) + restBytes
}

// newHub makes the hub of a broker, with its bound of large frames.
func newHub(l *loop.Loop, o broker.Options) *session.Hub {
	h := session.NewHub(l)
	h.LimitFrames(frameMemory(o.MemoryLimitBytes))
	return h
}

// edgeReasons are what befell large frames that were read, and connections that were too many.
func (b *Broker) edgeReasons(f session.FrameStats) map[message.Reason]int64 {
	refused := int64(0)
	for _, l := range b.listeners {
		refused += l.Refused()
	}
	return map[message.Reason]int64{message.FrameMemory: f.Waited, message.FrameSlow: f.Slow,
		message.ConnectionLimit: refused, message.DiscoveryFailed: b.unannounced.Load(),
		message.NotReloaded: b.unreloaded.Load()}
}

// tableFiles is how many tables a store may have open, and the spool as many, of what listeners
// leave of the limit of open files, which the brokers of a process share; 0 is the store's own
// default.
func (s *Setup) tableFiles() int {
	return tablesOf(transport.OpenFileLimit(), len(s.beside))
}

// tablesLeast is how many tables a store may have open whatever the limit is.
const tablesLeast = 16

func tablesOf(limit uint64, brokers int) int {
	files := transport.ReservedFiles(limit) * 3 / 8
	if files == 0 {
		return 0
	}
	return int(max(min(files/uint64(max(1, brokers)), 1000), tablesLeast))
}

// tooMany tells when more connections are allowed than the limit of open files leaves room for; ""
// when there are none, or the file does not say.
func tooMany(c *config.Broker, limit uint64) string {
	all := uint64(0)
	for _, t := range opened(c) {
		u, err := transport.ParseURI(t.URI.Text())
		if err != nil {
			return ""
		}
		o, err := transport.ParseOptions(u)
		if err != nil || o.MaximumConnections == 0 || o.MaximumConnections == math.MaxInt32 {
			return ""
		}
		all += uint64(o.MaximumConnections)
	}
	room := limit - transport.ReservedFiles(limit)
	if limit == 0 || all <= room {
		return ""
	}
	return fmt.Sprintf("the transport connectors allow %d connections in total (maximumConnections),"+
		" but the limit of open files (%d) is enough for only %d, because the store and bridges need"+
		" files too; further connections are refused: raise the limit (ulimit -n,"+
		" LimitNOFILE)", all, limit, room)
}

// Limits are what a broker's messages may take of memory and disks, in bytes; 0 is no limit.
type Limits struct {
	MemoryBytes int64
	OfHeap      int   // percent of HeapBytes that MemoryBytes is; 0 when the file says bytes
	HeapBytes   int64 // what stands for the Java heap here
	Stored      bool  // there are a store and a spool
	StoreBytes  int64
	TempBytes   int64
	// StoreFree and TempFree are what the disks have left, where that is less than the limit; else 0.
	// What the broker has there already comes to that.
	StoreFree, TempFree int64
}

// Limits are those that the broker will have, as systemUsage says.
func (s *Setup) Limits() Limits {
	c := s.config.Broker()
	l := Limits{MemoryBytes: settings.MemoryLimit(c.Usage.Memory, settings.NominalHeap()),
		OfHeap: c.Usage.Memory.Percent,
		Stored: !c.Persistence.Memory}
	if l.OfHeap > 0 {
		l.HeapBytes = settings.NominalHeap()
	}
	if l.Stored {
		l.StoreBytes, l.TempBytes = settings.StoreLimit(c), settings.TempLimit(c)
		l.StoreFree = less(disk.Free(c.Persistence.Directory), l.StoreBytes)
		l.TempFree = less(disk.Free(c.Persistence.SpoolDirectory), l.TempBytes)
	}
	return l
}

// less is n if that is less than a limit, and 0 if not.
func less(n, limit int64) int64 {
	if n < limit {
		return n
	}
	return 0
}
