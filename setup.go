package hopwire

import (
	"context"

	"hopwire/internal/server"
	"hopwire/internal/store/disk/repair"
)

// Setup is the validated configuration of one broker, ready to start. Load and Parse return it.
type Setup struct{ impl *server.Setup }

func wrapSetup(s *server.Setup, err error) (*Setup, error) {
	if err != nil {
		return nil, err
	}
	return &Setup{s}, nil
}

// Start starts the broker with its bridges. It is Open followed by Broker.StartBridges.
func (s *Setup) Start(ctx context.Context) (*Broker, error) {
	return wrapBroker(s.impl.Start(ctx))
}

// Open starts the broker without its bridges, so that several brokers can open their ports before
// any of them dials. When it succeeds, the ports are open. The broker stops when ctx ends or Stop
// is called.
func (s *Setup) Open(ctx context.Context) (*Broker, error) { return wrapBroker(s.impl.Open(ctx)) }

// Name returns the broker's name.
func (s *Setup) Name() string { return s.impl.Name() }

// File returns the path of the configuration file.
func (s *Setup) File() string { return s.impl.File() }

// Folder returns the absolute path of the store's directory, or "" if the broker has no store.
func (s *Setup) Folder() string { return s.impl.StoreDirectory() }

// Replicated reports whether the broker is a member of a replicatedStore.
func (s *Setup) Replicated() bool { return s.impl.Replicated() }

// HasScheduler reports whether the broker holds delayed and repeated messages until they are due.
func (s *Setup) HasScheduler() bool { return s.impl.HasScheduler() }

// Database names the store's database without its login, or returns "" if the store has none.
func (s *Setup) Database() string { return s.impl.Database() }

// Relative returns the store's directory as configured if that is a relative path, and otherwise
// "". A relative path depends on the working directory.
func (s *Setup) Relative() string { return s.impl.Relative() }

// InUse reports whether another broker, ActiveMQ or Hopwire, holds the lock of the store's
// directory.
func (s *Setup) InUse() bool { return s.impl.InUse() }

// Content says with which messages the broker would start, in words that begin with "imports",
// "starts empty", "opens its existing store" or "cannot import". To count the messages of an import
// it reads all of ActiveMQ's data, and meanwhile passes lines to progress, which may be nil. It
// fails only if ctx ends.
func (s *Setup) Content(ctx context.Context, progress func(line string)) (string, error) {
	return s.impl.Content(ctx, progress)
}

// Connectors returns the transport connectors that the broker will open. Port 0 stands for any free
// port.
func (s *Setup) Connectors() []Connector { return s.impl.Connectors() }

// HTTPURLs returns the addresses at which the broker will serve HTTP.
func (s *Setup) HTTPURLs() []string { return s.impl.HTTPURLs() }

// JMXURL returns the service URL at which the broker will serve JMX, or "".
func (s *Setup) JMXURL() string { return s.impl.JMXURL() }

// Bridges returns the bridges that the broker will have at its start. State is "" for a bridge that
// will connect, and otherwise says why it will not. If a bridge has several addresses, URI is the
// first in the file.
func (s *Setup) Bridges() []Bridge { return s.impl.Bridges() }

// Routing returns the names of the network connectors that reach consumers at any distance between
// Hopwire brokers. These are the connectors without a TTL, unless Options.OneHop is set.
func (s *Setup) Routing() (names []string) { return s.impl.Routing() }

// Check returns the warnings that a start would log, one line each. They cover ports that are open
// to the network without authentication, connectors that never connect or have no permissions, and
// messages in the store's directory that a start would delete or not see. Check reads the disk and
// writes nothing. If it returns an error, Start would fail with the same error.
func (s *Setup) Check() (warnings []string, err error) { return s.impl.Check() }

// Notices returns one line for each setting that has no effect or deserves attention.
func (s *Setup) Notices() []string { return s.impl.Notices() }

// Remark is one of the Notices, with its severity.
type Remark struct {
	Ignored bool   // the setting has no effect
	Text    string // one line: position, finding, consequence and fix
	// Level is the level that hopwire check gives it: "not served", "differs", "risk" or "harmless".
	Level string
}

// Remarks returns the Notices with their severity, except those that Check also returns.
func (s *Setup) Remarks() []Remark {
	var out []Remark
	for _, r := range s.impl.Remarks() {
		out = append(out, Remark(r))
	}
	return out
}

// Unused returns the names in Options.Defines that no placeholder uses, sorted.
func (s *Setup) Unused() []string { return s.impl.Unused() }

// GuessedBase says which directory is assumed for ${activemq.base} and how to set another. It
// returns "" unless the file uses that value and it was guessed from the file's location.
func (s *Setup) GuessedBase() string { return s.impl.GuessedBase() }

// Compatibility says which ActiveMQ version's defaults apply, and lists the affected defaults.
func (s *Setup) Compatibility() []string { return s.impl.Compatibility() }

// Meets describes a port that the brokers of both setups need, or returns "". s.Meets(s) finds a
// port that one broker needs twice.
func (s *Setup) Meets(o *Setup) string { return s.impl.PortConflict(o.impl) }

// Beside declares the brokers that run in the same process. Check then does not take their stores
// for abandoned ones.
func (s *Setup) Beside(others []*Setup) {
	for _, o := range others {
		s.impl.ShareProcessWith(o.impl)
	}
}

// Limits are the memory and disk space that a broker's messages may take, in bytes; 0 is no limit.
type Limits struct {
	MemoryBytes int64
	OfHeap      int   // MemoryBytes as a percentage of HeapBytes; 0 if configured in bytes
	HeapBytes   int64 // the amount that stands in for the Java heap
	Stored      bool  // the broker has a store and a temp store
	StoreBytes  int64
	TempBytes   int64
	// StoreFree and TempFree are the free space of the disks if that is less than the limit, and
	// otherwise 0. Space that the broker already uses is not included.
	StoreFree, TempFree int64
}

// Limits returns the limits that result from <systemUsage>.
func (s *Setup) Limits() Limits { return Limits(s.impl.Limits()) }

// MemoryBytes estimates the memory that the broker needs at its limits, without garbage. It adds
// memoryUsage, the frames being read, blocked sends and the store's buffers. It returns 0 if
// memoryUsage has no limit.
func (s *Setup) MemoryBytes() int64 { return s.impl.MemoryBytes() }

// Repaired is the result of Setup.Repair.
type Repaired = repair.Report

// Repair replaces a damaged store by a new one with everything that is still readable. The damaged
// store is kept in a directory that Repaired names. An undamaged store is left unchanged. The
// broker must not be running.
func (s *Setup) Repair(ctx context.Context) (*Repaired, error) { return s.impl.Repair(ctx) }
