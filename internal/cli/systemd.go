package cli

import (
	"context"
	"fmt"
	"log/slog"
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

	mu sync.Mutex
	up []bool // by position of the brokers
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

// extendPeriod is how often a start asks for more time. It asks for four periods.
const extendPeriod = 30 * time.Second

// extendStart keeps systemd from ending the process until all brokers have started, or ctx has
// ended. An import from KahaDB may take longer than any TimeoutStartSec, and would begin again.
func (m *serviceManager) extendStart(ctx context.Context, period time.Duration) {
	for rungroup.Sleep(ctx, period) == nil {
		m.mu.Lock()
		isStarting := slices.Contains(m.up, false)
		if isStarting {
			m.notify(fmt.Sprintf("EXTEND_TIMEOUT_USEC=%d", (4 * period).Microseconds()))
		}
		m.mu.Unlock()
		if !isStarting {
			return
		}
	}
}

func (m *serviceManager) stopping() { m.notify(daemon.SdNotifyStopping) }

func (m *serviceManager) notify(state string) {
	if _, err := daemon.SdNotify(false, state); err != nil {
		m.log.Warn("cannot notify the service manager", "state", state, "error", err)
	}
}
