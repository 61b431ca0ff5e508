package cli

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"

	"hopwire/internal/base/rungroup"
)

// serviceManager notifies systemd (Type=notify). It does nothing if systemd did not start the
// process.
type serviceManager struct {
	log *slog.Logger

	mu         sync.Mutex
	up         []bool // by position of the brokers
	isStopping bool
}

// started records a broker's start, and reports readiness once all have started. A waiting slave
// counts as started, although its ports open only when the master stops.
func (m *serviceManager) started(position int, what string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.up[position] = true
	if slices.Contains(m.up, false) {
		return
	}
	line, _, _ := strings.Cut(what, "\n")
	m.notify(daemon.SdNotifyReady + "\nSTATUS=" + line)
}

const (
	// progressPeriod is how often a start or a stop is examined. It is well below the unit's timeouts.
	progressPeriod = 15 * time.Second
	// progressBytes is what a process that advances reads and writes in that period, at least. The
	// log lines, retries and health probes of a process that is stuck stay far below it.
	progressBytes = 256 << 10

	// The time that a start or a stop gets after its last progress. They are the unit's timeouts.
	startExtension = 10 * time.Minute
	stopExtension  = time.Minute
)

// extendTimeouts keeps systemd from ending a start or a stop that advances, until ctx has ended.
// An import from KahaDB may take longer than any TimeoutStartSec, and would begin again. A process
// that is stuck gets no more time, so that systemd can replace it.
func (m *serviceManager) extendTimeouts(ctx context.Context) {
	before := transferredBytes()
	for rungroup.Sleep(ctx, progressPeriod) == nil {
		now := transferredBytes()
		m.extendFor(now - before)
		before = now
	}
}

// extendFor asks for more time if the bytes of the last period show that a start or stop advances.
func (m *serviceManager) extendFor(bytes int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	switch {
	case bytes < progressBytes:
	case m.isStopping:
		m.notify(fmt.Sprintf("EXTEND_TIMEOUT_USEC=%d", stopExtension.Microseconds()))
	case slices.Contains(m.up, false):
		m.notify(fmt.Sprintf("EXTEND_TIMEOUT_USEC=%d", startExtension.Microseconds()))
	}
}

// transferredBytes returns how much this process has read and written, in files and on sockets. It
// returns 0 on a system without that count, where the unit's timeouts then apply unchanged.
func transferredBytes() int64 {
	var read, written int64
	text, _ := os.ReadFile("/proc/self/io")
	_, _ = fmt.Sscanf(string(text), "rchar: %d\nwchar: %d", &read, &written) // else they stay 0
	return read + written
}

func (m *serviceManager) stopping() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.isStopping = true
	m.notify(daemon.SdNotifyStopping)
}

func (m *serviceManager) notify(state string) {
	if _, err := daemon.SdNotify(false, state); err != nil {
		m.log.Warn("cannot notify the service manager", "state", state, "error", err)
	}
}
