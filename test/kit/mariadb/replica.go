package mariadb

import (
	"fmt"
	"testing"

	"hopwire/test/kit/wait"
)

// Synchronous are MariaDB's settings with which a commit waits until a replica has it, however long
// that takes.
var Synchronous = []string{"log-bin=binlog", "relay-log=relay", "log-slave-updates=1",
	"sync-binlog=1", "binlog-format=ROW", "rpl-semi-sync-master-enabled=1",
	"rpl-semi-sync-master-wait-point=AFTER_SYNC", "rpl-semi-sync-master-timeout=3600000"}

// Replica starts a read-only server with the same settings, which follows s.
func (s *Server) Replica(t testing.TB) *Server {
	t.Helper()
	r := newServer(t, s.settings)
	r.Follow(t, s)
	return r
}

// Follow empties a stopped server, and starts it as a replica. The binary log has all data.
func (s *Server) Follow(t testing.TB, primary *Server) {
	t.Helper()
	s.reset(t)
	s.replica = true
	s.Start(t)
	s.Exec(t, fmt.Sprintf(`
		SET GLOBAL rpl_semi_sync_master_enabled = 0, rpl_semi_sync_slave_enabled = 1;
		CHANGE MASTER TO MASTER_HOST = '127.0.0.1', MASTER_PORT = %d, MASTER_USER = '%s',
			MASTER_PASSWORD = '%s', MASTER_CONNECT_RETRY = 1, MASTER_USE_GTID = no;
		START SLAVE`, primary.Port, admin, Password))
	primary.WaitStreaming(t)
}

// WaitStreaming waits until a replica confirms the commits of s.
func (s *Server) WaitStreaming(t testing.TB) {
	t.Helper()
	s.waitTrue(t, `SELECT COUNT(*) = 2 FROM information_schema.global_status
		WHERE (variable_name, variable_value) IN
			(('rpl_semi_sync_master_clients', '1'), ('rpl_semi_sync_master_status', 'ON'))`)
}

// Promote makes a replica a primary, once it has applied all that it has received.
func (s *Server) Promote(t testing.TB) {
	t.Helper()
	s.Exec(t, `STOP SLAVE IO_THREAD`)
	s.waitTrue(t, `SELECT COUNT(*) = 1 FROM information_schema.processlist
		WHERE state LIKE 'Slave has read all relay log%'`)
	s.Exec(t, `STOP SLAVE; RESET SLAVE ALL;
		SET GLOBAL rpl_semi_sync_master_enabled = 1, read_only = 0`)
	s.replica = false
}

func (s *Server) waitTrue(t testing.TB, query string) {
	t.Helper()
	wait.For(t, wait.Timeout, query, func() (saw string, done bool) {
		err := s.Admin.QueryRow(query).Scan(&done)
		return fmt.Sprint(err, "\n", s.Log), done
	})
}
