// Package inproc runs brokers inside the test's process. It links the whole server, so it is apart
// from the other helpers. Package test/interop/broker runs them as processes.
package inproc

import (
	"context"
	"io"
	"log/slog"
	"path/filepath"
	"testing"

	"hopwire/internal/server"
	"hopwire/test/kit/must"
)

// Broker is a running broker of package server or of package hopwire.
type Broker interface {
	Stop()
	Wait() error
}

// Setup is the configuration of such a broker.
type Setup[B Broker] interface {
	Start(context.Context) (B, error)
}

// Start runs the broker that xml describes until the test ends. See Parse for its options.
func Start(t testing.TB, xml string, o server.Options) *server.Broker {
	t.Helper()
	return Run(t, Parse(t, xml, o))
}

// Parse reads a configuration as if it were a file in a new directory. The broker has no control
// socket, so it is in no registry, and it logs nothing unless o has a log.
func Parse(t testing.TB, xml string, o server.Options) *server.Setup {
	t.Helper()
	o.NoControl = true
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	return must.Get(server.Parse(filepath.Join(t.TempDir(), "activemq.xml"), xml, o))(t)
}

// Run starts a broker, and stops it when the test ends.
func Run[B Broker](t testing.TB, s Setup[B]) B {
	t.Helper()
	// The test's context ends before its clean-ups run, and those may still need the broker.
	b := must.Get(s.Start(context.Background()))(t)
	t.Cleanup(func() { Stop(t, b) })
	return b
}

// Stop stops a broker, which must end without an error. It may be called more than once.
func Stop(t testing.TB, b Broker) {
	t.Helper()
	b.Stop()
	if err := b.Wait(); err != nil {
		t.Error(err)
	}
}

// Log returns a log that writes lines of text to w, such as a wait.Output.
func Log(w io.Writer) *slog.Logger { return slog.New(slog.NewTextHandler(w, nil)) }
