package server

import (
	"cmp"
	"fmt"
	"math"

	"hopwire/internal/base/loop"
	"hopwire/internal/base/memlimit"
	"hopwire/internal/broker"
	"hopwire/internal/broker/ingress"
	"hopwire/internal/broker/trace"
	"hopwire/internal/config"
	"hopwire/internal/netio/session"
	"hopwire/internal/netio/transport"
	"hopwire/internal/setup/configcheck"
	"hopwire/internal/setup/settings"
	"hopwire/internal/store/disk"
)

const (
	// frameShare is the fraction, 1/frameShare, of the memory limit that large frames may take.
	frameShare = 4
	// overheadBytes is the memory that a broker may need besides: 512 MiB of blocked sends, 64 MiB of
	// pending writes, and the store's tables and cache.
	overheadBytes = 768 << 20
)

// frameMemory returns the budget for large frames that are being read.
func frameMemory(limitBytes int64) int64 {
	return cmp.Or(limitBytes, settings.NominalHeap()) / frameShare
}

// MemoryBytes estimates the memory that the broker needs at its limits, without garbage.
func (s *Setup) MemoryBytes() int64 {
	c := s.config.Broker()
	n := settings.MemoryLimit(c.Usage.Memory, settings.NominalHeap())
	if n == 0 {
		return 0
	}
	n += frameMemory(n) + overheadBytes
	if c.Policy.HasDuplicateWindow() {
		n += ingress.IDMemoryBytes(c.MaxDuplicateIDs, memlimit.Available().Shrink())
	}
	return n
}

// newHub returns the broker's session hub, with its budget for large frames.
func newHub(l *loop.Loop, o broker.Options) *session.Hub {
	h := session.NewHub(l)
	h.LimitFrames(frameMemory(o.MemoryLimitBytes))
	if o.Spans != nil {
		h.OnDecoded(trace.Mark)
	}
	return h
}

// tableFiles returns how many table files the store, and the temp store too, may keep open. The
// brokers of a process share the file descriptors that listeners leave free. 0 selects the store's
// default.
func (s *Setup) tableFiles() int {
	return tablesOf(transport.OpenFileLimit(), len(s.beside))
}

// minTables is how many table files a store may keep open whatever the limit is.
const minTables = 16

func tablesOf(limit uint64, brokers int) int {
	files := transport.ReservedFiles(limit) * 3 / 8
	if files == 0 {
		return 0
	}
	return int(max(min(files/uint64(max(1, brokers)), 1000), minTables))
}

// openFilesWarning returns a warning if the connectors allow more connections than the limit of
// open files does. It returns "" if they do not, or if a connector sets no maximumConnections.
func openFilesWarning(c *config.Broker, limit uint64) string {
	all := uint64(0)
	for _, t := range configcheck.Opened(c) {
		u, err := transport.ParseListenURI(t.URI.Text())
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

// Limits has the fields of hopwire.Limits, which documents them. The compiler keeps the two in
// step, because package hopwire converts between them.
type Limits struct {
	MemoryBytes         int64
	OfHeap              int
	HeapBytes           int64
	Stored              bool
	StoreBytes          int64
	TempBytes           int64
	StoreFree, TempFree int64
}

// Limits returns the limits that result from <systemUsage>.
func (s *Setup) Limits() Limits {
	c := s.config.Broker()
	l := Limits{MemoryBytes: settings.MemoryLimit(c.Usage.Memory, settings.NominalHeap()),
		OfHeap: c.Usage.Memory.Percent,
		Stored: !c.Persistence.Memory}
	if l.OfHeap > 0 {
		l.HeapBytes = settings.Heap(c.Usage.Memory, settings.NominalHeap())
	}
	if l.Stored {
		l.StoreBytes = settings.StoreLimit(c, disk.Capacity)
		l.TempBytes = settings.TempLimit(c, disk.Capacity)
		if s.Database() == "" {
			l.StoreFree = ifBelow(disk.Free(c.Persistence.Directory), l.StoreBytes)
		}
		l.TempFree = ifBelow(disk.Free(c.Persistence.TempDirectory), l.TempBytes)
	}
	return l
}

// ifBelow returns n if it is less than limit, and otherwise 0.
func ifBelow(n, limit int64) int64 {
	if n < limit {
		return n
	}
	return 0
}
