package disk

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"syscall"
	"time"

	"hopwire/internal/base/platform"
	"hopwire/internal/domain/message"
	"hopwire/internal/store/disk/integrity"
	"hopwire/internal/store/disk/retryfs"
)

// fail stops the store after a disk failure. No write is confirmed from now on.
func (s *Store) fail(err error) {
	if errors.Is(err, retryfs.ErrHalted) { // the store is being closed, so OnFatal is not called
		s.stop(err, nil)
		return
	}
	s.stop(fmt.Errorf("%s, so nothing more can be stored: %w", failureCause(err), err), s.opts.OnFatal)
}

// stop records why as the store's failure and passes it to notify. Only the first call has an
// effect.
func (s *Store) stop(why error, notify func(error)) {
	s.failOnce.Do(func() {
		s.failure = message.Errorf(message.Unavailable, "%s: %w", s.opts.name(), why)
		close(s.failed)
		if s.scheduler != nil {
			s.scheduler.Hold(true)
		}
		if notify != nil {
			notify(s.failure)
		}
		s.abandonWrite()
	})
}

// failureCause names the cause of a fatal error: running out of file descriptors is not a disk
// failure. It matches text, because errors that come through pebble's logger have lost their type.
func failureCause(err error) string {
	for _, no := range []syscall.Errno{syscall.EMFILE, syscall.ENFILE} {
		if strings.Contains(err.Error(), no.Error()) {
			return "the limit of open files is reached (ulimit -n, LimitNOFILE)"
		}
	}
	return "the disk failed"
}

// Background work must fail at one block this often, and for this long, before the store stops.
// Pebble retries at once, so a count alone would stop the store for a brief disk error.
const (
	unreadableTries = 3
	unreadableTime  = 2 * time.Second
)

// readFailures is the history of one unreadable block.
type readFailures struct {
	count int
	first time.Time
}

// onUnreadable stops the store when background work keeps failing at an unreadable block. Pebble
// would retry the compaction forever, until tables pile up and every write blocks.
func (s *Store) onUnreadable(err error) {
	var bad *integrity.UnreadableError
	if !errors.As(err, &bad) {
		return
	}
	s.warned.Lock()
	if s.warned.unreadable == nil {
		s.warned.unreadable = map[string]readFailures{}
	}
	f := s.warned.unreadable[bad.Error()]
	if f.count++; f.count == 1 {
		f.first = time.Now()
	}
	s.warned.unreadable[bad.Error()] = f
	s.warned.Unlock()
	if f.count >= unreadableTries && time.Since(f.first) >= unreadableTime {
		s.stop(s.withRemedy(bad), s.opts.OnFatal)
	}
}

// withRemedy appends advice to an error that says that the disk cannot read a file.
func (s *Store) withRemedy(err error) error {
	switch {
	case !platform.IsUnreadable(err):
		return err
	case s.opts.Volatile:
		return fmt.Errorf("%w; check the disk, then restart the broker", err)
	case s.opts.Replica:
		return fmt.Errorf("%w; check the disk; if the other members are sound, start this one on an"+
			" empty directory", err)
	}
	return fmt.Errorf("%w; check the disk, then run hopwire repair FILE while the broker is stopped",
		err)
}

func (s *Store) warn(line string) {
	if s.opts.OnWarning != nil {
		s.opts.OnWarning(s.opts.name() + ": " + line)
	}
}

// warnInterval is how often warnThrottled repeats a warning.
const warnInterval = 30 * time.Second

// warnThrottled logs a condition that pebble reports again and again, such as damage. It logs each
// kind at most once per warnInterval, with the number of occurrences.
func (s *Store) warnThrottled(kind string, what fmt.Stringer) {
	s.warned.Lock()
	w := s.warned.byKind[kind]
	if w == nil {
		w = &lastWarning{}
		if s.warned.byKind == nil {
			s.warned.byKind = map[string]*lastWarning{}
		}
		s.warned.byKind[kind] = w
	}
	w.since++
	due := w.at.IsZero() || time.Since(w.at) >= warnInterval
	since := w.since
	if due {
		w.at, w.since = time.Now(), 0
	}
	s.warned.Unlock()
	switch {
	case due && since > 1:
		s.warn(fmt.Sprintf("%s: %s (%d times since this was last logged)", kind, toOneLine(what.String()),
			since))
	case due:
		s.warn(kind + ": " + toOneLine(what.String()))
	}
}

// warnings is the state of warnThrottled, by kind of warning.
type warnings struct {
	sync.Mutex
	byKind     map[string]*lastWarning
	unreadable map[string]readFailures // failures of background reads, by block
}

type lastWarning struct {
	at    time.Time
	since int
}
