package postgres

import (
	"context"
	"os"
	"testing"

	"github.com/jackc/pgx/v5"

	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

// Synchronous are the settings with which a commit waits until a replica has it on disk.
var Synchronous = []string{"synchronous_standby_names=*", "wal_keep_size=512MB"}

// Replica starts a standby server with the same settings, which streams from s.
func (s *Server) Replica(t testing.TB) *Server {
	t.Helper()
	r := newServer(t, s.settings)
	r.Follow(t, s)
	return r
}

// Follow replaces the data of a stopped server with a copy of a primary's, and starts it as that
// primary's standby.
func (s *Server) Follow(t testing.TB, primary *Server) {
	t.Helper()
	must.OK(t, os.RemoveAll(s.Dir))
	if out, err := s.command("pg_basebackup", "-d", primary.URL(), "-D", s.Dir, "-R", "--no-sync",
		"--no-manifest", "--checkpoint=fast").CombinedOutput(); err != nil {
		t.Fatalf("pg_basebackup: %v\n%s", err, out)
	}
	s.Start(t)
	primary.WaitStreaming(t)
}

// WaitStreaming waits until a standby has caught up with s.
func (s *Server) WaitStreaming(t testing.TB) {
	t.Helper()
	s.waitTrue(t, "select count(*) > 0 from pg_stat_replication where state = 'streaming'")
}

// Promote makes a standby a primary.
func (s *Server) Promote(t testing.TB) {
	t.Helper()
	s.waitTrue(t, "select case when pg_is_in_recovery() then pg_promote() else true end")
}

func (s *Server) waitTrue(t testing.TB, query string) {
	t.Helper()
	wait.For(t, wait.Timeout, query, func() (saw string, done bool) {
		ctx := context.Background()
		conn, err := pgx.Connect(ctx, s.URL())
		if err == nil {
			defer conn.Close(ctx)
			err = conn.QueryRow(ctx, query).Scan(&done)
		}
		if err != nil {
			return err.Error(), false
		}
		return "false", done
	})
}
