package postgres

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/jackc/pgx/v5"

	"hopwire/test/interop/broker"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

// Pooler starts PgBouncer in transaction mode before s, and returns its port. It wipes a session
// after each transaction, so that a client which relies on one fails at once.
func (s *Server) Pooler(t testing.TB) int {
	t.Helper()
	dir, pooler := t.TempDir(), Server{Port: broker.FreePort(t)}
	file, users := filepath.Join(dir, "pgbouncer.ini"), filepath.Join(dir, "users")
	for path, text := range map[string]string{users: fmt.Sprintf("%q %q\n", User, Password),
		file: fmt.Sprintf(`[databases]
* = host=127.0.0.1 port=%d
[pgbouncer]
listen_addr = 127.0.0.1
listen_port = %d
unix_socket_dir =
auth_type = plain
auth_file = %s
pool_mode = transaction
server_reset_query_always = 1
ignore_startup_parameters = search_path
`, s.Port, pooler.Port, users)} {
		must.OK(t, os.WriteFile(path, []byte(text), 0o600))
	}
	var log wait.Output
	process := unprivileged(need.PgBouncer(t), file)
	process.Stdout, process.Stderr = &log, &log
	must.OK(t, process.Start())
	t.Cleanup(func() {
		_ = process.Process.Kill() // it may have exited
		_ = process.Wait()         // it was killed
	})
	wait.For(t, wait.Timeout, "PgBouncer to accept connections", func() (string, bool) {
		conn, err := pgx.Connect(context.Background(), pooler.URL())
		return log.String(), err == nil && conn.Close(context.Background()) == nil
	})
	return pooler.Port
}
