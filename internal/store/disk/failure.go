package disk

import (
	"errors"
	"fmt"
	"strings"
	"syscall"
	"time"

	"hopwire/internal/message"
	"hopwire/internal/store/disk/files"
	"hopwire/internal/store/disk/patient"
)

// fail stops the store after a failure of the disk: from now on nothing is confirmed.
func (s *Store) fail(err error) {
	if errors.Is(err, patient.ErrHalted) { // it is being closed, so nobody has to be notified
		s.stop(err, nil)
		return
	}
	s.stop(fmt.Errorf("%s, so nothing more can be stored: %w", howFailed(err), err), s.opts.OnFatal)
}

// stop makes why the store's failure, unless it has one, and passes that to notify.
func (s *Store) stop(why error, notify func(error)) {
	s.failOnce.Do(func() {
		s.failure = message.Errorf(message.Unavailable, "%s: %w", s.opts.name(), why)
		close(s.failed)
		if s.schedule != nil {
			s.schedule.Hold(true)
		}
		if notify != nil {
			notify(s.failure)
		}
	})
}

// howFailed tells what an error is that ends a store: that no file can be opened is no failure of
// the disk. What comes by pebble's logger has lost its kind, and keeps its text.
func howFailed(err error) string {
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

// metUnreadable stops the store when background work keeps failing at an unreadable block. Pebble
// would retry the compaction for ever, until tables pile up and every write blocks.
func (s *Store) metUnreadable(err error) {
	var bad *files.UnreadableError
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

// withRemedy adds what to do to an error that says that the disk cannot read a file.
func (s *Store) withRemedy(err error) error {
	switch {
	case !files.IsUnreadable(err):
		return err
	case s.opts.Volatile:
		return fmt.Errorf("%w; check the disk, then restart the broker", err)
	}
	return fmt.Errorf("%w; check the disk, then run hopwire repair FILE while the broker is stopped",
		err)
}
