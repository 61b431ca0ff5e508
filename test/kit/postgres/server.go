// Package postgres runs PostgreSQL servers for tests.
package postgres

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"hopwire/test/interop/broker"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

// The superuser, and the database that every server has.
const (
	User     = "hopwire"
	Password = "database-secret"
	Database = "postgres"
)

// Server is a PostgreSQL server on a loopback port. It is stopped at the end of the test.
type Server struct {
	Port int
	Dir  string       // the data directory
	Log  *wait.Output // of all its runs

	bin      string
	settings []string
	process  *exec.Cmd
	exited   chan struct{}
}

// Start creates a database cluster and starts its server. Each setting has the form "name=value".
func Start(t testing.TB, settings ...string) *Server {
	t.Helper()
	s := newServer(t, settings)
	must.OK(t, os.CopyFS(s.Dir, os.DirFS(s.template(t))))
	must.OK(t, os.Chmod(s.Dir, 0o700)) // PostgreSQL insists
	s.Start(t)
	return s
}

func newServer(t testing.TB, settings []string) *Server {
	t.Helper()
	s := &Server{bin: need.PostgreSQL(t), Dir: filepath.Join(t.TempDir(), "data"),
		Log: &wait.Output{}, settings: settings}
	s.Port = broker.FreePort(t) // no other socket takes it during a restart
	t.Cleanup(func() { s.Crash(t) })
	return s
}

// command returns one of PostgreSQL's programs. They refuse to run as root, so root runs them in a
// user namespace.
func (s *Server) command(program string, args ...string) *exec.Cmd {
	return unprivileged(filepath.Join(s.bin, program), args...)
}

func unprivileged(path string, args ...string) *exec.Cmd {
	if os.Geteuid() != 0 {
		return exec.Command(path, args...)
	}
	return exec.Command("unshare",
		append([]string{"--user", "--map-user=65534", "--map-group=65534", path}, args...)...)
}

// Start starts a stopped server on the same port, and waits until it accepts connections.
func (s *Server) Start(t testing.TB) {
	t.Helper()
	args := []string{"-D", s.Dir, "-p", strconv.Itoa(s.Port), "-h", "127.0.0.1", "-k", ""}
	for _, setting := range s.settings {
		args = append(args, "-c", setting)
	}
	process, exited := s.command("postgres", args...), make(chan struct{})
	process.Stdout, process.Stderr = s.Log, s.Log
	must.OK(t, process.Start())
	s.process, s.exited = process, exited
	go func() {
		_ = process.Wait() // the log says why
		close(exited)
	}()
	wait.For(t, wait.Timeout, "PostgreSQL to accept connections", func() (string, bool) {
		select {
		case <-exited:
			t.Fatalf("PostgreSQL has exited:\n%s", s.Log)
		default:
		}
		conn, err := pgx.Connect(context.Background(), s.URL())
		if err != nil {
			return err.Error(), false
		}
		return "", conn.Close(context.Background()) == nil
	})
}

// Stop ends the sessions and stops the server cleanly.
func (s *Server) Stop(t testing.TB) {
	t.Helper()
	s.signal(t, syscall.SIGINT)
}

// Crash stops the server at once, so that its next start has to recover.
func (s *Server) Crash(t testing.TB) {
	t.Helper()
	s.signal(t, syscall.SIGQUIT)
}

func (s *Server) signal(t testing.TB, signal os.Signal) {
	t.Helper()
	if s.process == nil {
		return
	}
	_ = s.process.Process.Signal(signal) // it may have exited
	select {
	case <-s.exited:
		s.process = nil
	case <-time.After(wait.Timeout):
		t.Errorf("PostgreSQL does not stop:\n%s", s.Log)
	}
}

// Address returns the host and port.
func (s *Server) Address() string { return "127.0.0.1:" + strconv.Itoa(s.Port) }

// URL returns the connection string for pgx, with the login.
func (s *Server) URL() string {
	return fmt.Sprintf("postgres://%s:%s@%s/%s?sslmode=disable", User, Password, s.Address(), Database)
}

// JDBCURL returns the URL for a data source, without the login.
func (s *Server) JDBCURL() string { return "jdbc:postgresql://" + s.Address() + "/" + Database }

// Store returns the options of a broker that keeps its messages in this server.
func (s *Server) Store(lease time.Duration) *broker.Database {
	return &broker.Database{URL: s.JDBCURL(), User: User, Password: Password, Lease: lease}
}

// Connect opens a session, which is closed at the end of the test.
func (s *Server) Connect(t testing.TB) *pgx.Conn {
	t.Helper()
	conn, err := pgx.Connect(context.Background(), s.URL())
	must.OK(t, err)
	t.Cleanup(func() { _ = conn.Close(context.Background()) })
	return conn
}
