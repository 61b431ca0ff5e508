package cli

import (
	"io"
	"strings"
	"testing"

	"hopwire/test/interop/broker"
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
	if err := cmd.Run(); cmd.ProcessState == nil {
		t.Errorf("%v: %v", args, err)
	}
	return cmd.ProcessState.ExitCode()
}
