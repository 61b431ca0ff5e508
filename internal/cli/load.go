package cli

import (
	"context"
	"fmt"
	"os"
	"time"

	"hopwire"
	"hopwire/internal/base/rungroup"
	"hopwire/internal/cli/command"
)

// readTime limits the reading of a configuration, which may be a pipe without a writer.
var readTime = 30 * time.Second

// load reads a broker's file.
func load(ctx context.Context, file string, options hopwire.Options) (*hopwire.Setup, error) {
	return readInTime(ctx, file, func() (*hopwire.Setup, error) { return hopwire.Load(file, options) })
}

// readInTime runs a function that reads a file. It gives up at a signal, or after readTime.
func readInTime[T any](ctx context.Context, file string, read func() (*T, error)) (*T, error) {
	type result struct {
		value *T
		err   error
	}
	done := make(chan result, 1)
	rungroup.New(context.Background()).Go("read "+file, func(context.Context) error {
		value, err := read()
		done <- result{value, err}
		return nil
	})
	select {
	case r := <-done:
		if r.err != nil {
			return nil, command.FileError{Err: r.err}
		}
		return r.value, nil
	case <-ctx.Done():
		return nil, fmt.Errorf("interrupted while reading %s: %w", file, context.Cause(ctx))
	case <-time.After(readTime):
		return nil, command.FileError{Err: fmt.Errorf("reading %s, or a file that it refers to, timed"+
			" out after %s%s",
			file, readTime, pipeHint(file))}
	}
}

// pipeHint suggests a cause for a timeout if the file is not a regular one.
func pipeHint(file string) string {
	if info, err := os.Stat(file); err == nil && info.Mode().IsRegular() {
		return ""
	}
	return "; is it a pipe without a writer?"
}
