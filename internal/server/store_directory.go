package server

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"slices"
	"sync/atomic"
	"time"

	"hopwire/internal/base/rungroup"
	"hopwire/internal/domain/message"
	"hopwire/internal/store"
	"hopwire/internal/store/disk"
)

const (
	// directoryCheck is the least time between two looks at the directory, so that a busy broker does
	// not pay a system call for each write.
	directoryCheck = 100 * time.Millisecond
	// directoryPoll is how often a directory that is gone is looked for.
	directoryPoll = time.Second
)

// storeDirectory notices that the directory of an open store has been deleted or moved. Writes to
// its open files still succeed then, but the next start would not find them. The broker is not
// stopped, because consumers can save its messages until the store fails to create a file.
//
// Its methods may be called for a nil value.
type storeDirectory struct {
	path    string      // absolute
	opened  fs.FileInfo // the directory when the store was opened
	gone    atomic.Bool
	onGone  chan struct{}
	checked time.Time // belongs to the committing goroutine
}

// newStoreDirectory returns nil unless the store is the embedded one. A replicated store has other
// copies.
func newStoreDirectory(st store.Store, path string) *storeDirectory {
	info, err := os.Stat(path)
	if _, isEmbedded := st.(*disk.Store); !isEmbedded || err != nil {
		return nil
	}
	return &storeDirectory{path: absolute(path), opened: info, onGone: make(chan struct{}, 1)}
}

func (d *storeDirectory) isGone() bool { return d != nil && d.gone.Load() }

func (d *storeDirectory) problem() string {
	return "its directory " + d.path + " has been deleted or moved"
}

// admit returns a Limit error for batches with messages while the directory is gone. Other batches
// pass, so that consumers can acknowledge.
func (d *storeDirectory) admit(batches []*store.Batch) error {
	if d == nil {
		return nil
	}
	if now := time.Now(); !d.isGone() && now.Sub(d.checked) >= directoryCheck {
		d.checked = now
		// Any other error says nothing about the directory. The lock file is no evidence either,
		// because operators remove it as if it were stale.
		if _, err := os.Stat(disk.FormatFile(d.path)); errors.Is(err, fs.ErrNotExist) {
			d.gone.Store(true)
			d.onGone <- struct{}{} // watch has taken the last signal before it cleared gone
		}
	}
	if d.isGone() && slices.ContainsFunc(batches, (*store.Batch).Puts) {
		return message.Errorf(message.Limit, "store: %s", d.problem())
	}
	return nil
}

// watchStoreDirectory logs that the store's directory is gone, and waits for its return. A new
// store in the same place is not that directory.
func (b *Broker) watchStoreDirectory(ctx context.Context) error {
	d := b.timedStore.directory
	isBack := func() bool {
		info, err := os.Stat(d.path)
		return err == nil && os.SameFile(info, d.opened) && disk.Exists(d.path)
	}
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-d.onGone:
		}
		b.log.Error("the store takes no persistent message, because "+d.problem()+"; move it back, or"+
			" consume the messages before the broker stops", "reason", message.StoreUnavailable)
		for !isBack() {
			if rungroup.Sleep(ctx, directoryPoll) != nil {
				return nil //nolint:nilerr // the end of ctx is no failure
			}
		}
		d.gone.Store(false)
		b.log.Info("the store's directory is back")
	}
}
