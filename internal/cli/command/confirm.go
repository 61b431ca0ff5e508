package command

import (
	"bufio"
	"context"
	"errors"
	"io"
	"os"
	"strings"

	"hopwire/internal/base/rungroup"
	"hopwire/internal/base/terminal"
)

// ForceFlag is the option of destructive commands that skips the confirmation.
type ForceFlag struct {
	Force bool `short:"f" help:"Do not ask for confirmation. Required without a terminal."`
}

// Confirm asks for confirmation unless --force is given. Without a terminal it fails.
func (f ForceFlag) Confirm(ctx context.Context, s *Streams, what string) error {
	switch {
	case f.Force:
		return nil
	case !IsInteractive(s.In):
		return UsageError(what + ": nothing was changed, because there is no terminal to" +
			" confirm on; --force goes on without asking")
	}
	return Ask(ctx, s, what)
}

// Ask prompts for a yes. A signal counts as no.
func Ask(ctx context.Context, s *Streams, what string) error {
	terminal.Fprintf(s.Err, "%s? This cannot be undone. [y/N] ", what)
	answer := make(chan string, 1)
	rungroup.New(context.Background()).Go("answer", func(context.Context) error {
		// an error leaves the answer empty, which means no
		line, _ := bufio.NewReader(s.In).ReadString('\n')
		answer <- line
		return nil
	})
	no := InterruptedError("nothing was changed")
	select {
	case <-ctx.Done():
		terminal.Fprintln(s.Err)
		return no
	case line := <-answer:
		switch strings.ToLower(strings.TrimSpace(line)) {
		case "y", "yes":
			return nil
		}
		if !strings.HasSuffix(line, "\n") {
			terminal.Fprintln(s.Err)
		}
		return errors.New(string(no))
	}
}

// IsInteractive reports whether the input is a terminal.
func IsInteractive(in io.Reader) bool {
	f, ok := in.(*os.File)
	if !ok {
		return false
	}
	info, err := f.Stat()
	null, no := os.Stat(os.DevNull)
	return err == nil && info.Mode()&os.ModeCharDevice != 0 && (no != nil || !os.SameFile(info, null))
}
