package cli

import (
	"log/slog"
	"slices"
	"strings"
	"sync"

	"github.com/coreos/go-systemd/v22/daemon"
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

func (m *serviceManager) stopping() { m.notify(daemon.SdNotifyStopping) }

func (m *serviceManager) notify(state string) {
	if _, err := daemon.SdNotify(false, state); err != nil {
		m.log.Warn("cannot notify the service manager", "state", state, "error", err)
	}
}
