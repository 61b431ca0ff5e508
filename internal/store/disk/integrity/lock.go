package integrity

import (
	"errors"
	"fmt"
	"io"
	"os"
)

// LockName is the file whose lock owns the directory. KahaDB uses the same name, so that ActiveMQ
// and Hopwire exclude each other.
const LockName = "lock"

// ErrInUse means that the lock is already held.
var ErrInUse = errors.New("in use")

// Held is the lock of a store's directory.
type Held struct {
	io.Closer
	path string
	file os.FileInfo  // of the lock file when it was locked
	same func() error // checks that nobody has written to the file since; may be nil
}

// Check returns an error if another process can have taken the lock.
func (h *Held) Check() error {
	now, err := os.Stat(h.path)
	switch {
	case Missing(err):
		return fmt.Errorf("%s was deleted", h.path)
	case err != nil:
		return err
	case !os.SameFile(h.file, now):
		return fmt.Errorf("%s was replaced", h.path)
	case h.same != nil:
		return h.same()
	}
	return nil
}
