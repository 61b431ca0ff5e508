package platform

import (
	"fmt"
	"time"
)

// The wait for a file that is in use has a limit, because Windows reports a lack of permissions
// with the same error.
const (
	inUseLimit = time.Minute
	inUsePause = 20 * time.Millisecond
)

// AwaitFile runs op, and repeats it for up to a minute while it fails because another program has
// its file open. On Windows even a reader, such as a virus scanner or a backup, keeps a file from
// being renamed or deleted.
func AwaitFile(op func() error) error {
	err := op()
	for waited := time.Duration(0); IsInUse(err); waited += inUsePause {
		if waited >= inUseLimit {
			return fmt.Errorf("%w (for %v; does another program have it open?)", err, inUseLimit)
		}
		time.Sleep(inUsePause)
		err = op()
	}
	return err
}
