// Package process connects a command line to the process that it runs in. On Windows that is either
// a console, which has to be switched to escape sequences, or the service manager.
package process

import (
	"context"
	"io"
)

// Main runs a command line and returns its exit code. It stops cleanly when ctx ends.
type Main func(ctx context.Context, in io.Reader, out, errOut io.Writer) int
