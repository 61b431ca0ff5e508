package cli

import (
	"io"
	"strings"
	"testing"

	"hopwire/test/interop/broker"
	"hopwire/test/kit/child"
)

// runMain replaces the function of that name in the clone of a release. It runs the binary.
func runMain(t *testing.T, args []string, in io.Reader, out, errOut io.Writer) int {
	cmd := broker.Command(t, args...)
	// Some commands warn of a pipe that they ignore, which an empty text does not stand for.
	if text, isText := in.(*strings.Reader); !isText || text.Len() > 0 {
		cmd.Stdin = in
	}
	cmd.Stdout = out
	cmd.Stderr = errOut
	// A test can be skipped while its command waits for a broker, so the command must die with the
	// test's process.
	_ = child.Start(t, cmd).Err() // the exit code tells the result
	return cmd.ProcessState.ExitCode()
}
