//go:build unix

package process

import (
	"context"
	"os"
)

// Run calls main with the standard streams, and returns its exit code.
func Run(main Main) int { return main(context.Background(), os.Stdin, os.Stdout, os.Stderr) }
