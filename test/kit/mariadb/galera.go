package mariadb

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"hopwire/test/interop/broker"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

// galeraLibrary comes with Debian's mariadb-server, as does rsync, which fills the second node.
const galeraLibrary = "/usr/lib/galera/libgalera_smm.so"

// Galera starts a cluster of two nodes, in which the second has the quorum by itself.
func Galera(t testing.TB) (minor, major *Server) {
	t.Helper()
	node := func(port int, peer string, weight int) *Server {
		s := newServer(t, []string{"wsrep-on=ON", "wsrep-provider=" + galeraLibrary,
			"binlog-format=ROW", "innodb-autoinc-lock-mode=2",
			"wsrep-node-address=127.0.0.1",
			"wsrep-cluster-address=gcomm://" + peer,
			fmt.Sprint("wsrep-sst-receive-address=127.0.0.1:", broker.FreePort(t)),
			fmt.Sprintf("wsrep-provider-options=gmcast.listen_addr=tcp://127.0.0.1:%d;"+
				"ist.recv_addr=127.0.0.1:%d;gcache.size=8M;pc.weight=%d", port, broker.FreePort(t), weight)})
		s.reset(t)
		if os.Geteuid() == 0 {
			s.runAs(t, "mysql") // a daemon of rsync gives up root, and could then not write the files
		}
		s.Start(t)
		s.WaitQuorum(t, true)
		return s
	}
	port := broker.FreePort(t)
	major = node(port, "", 2)
	return node(broker.FreePort(t), fmt.Sprint("127.0.0.1:", port), 1), major
}

// runAs gives a stopped server's files to an account, and lets it run as that.
func (s *Server) runAs(t testing.TB, account string) {
	t.Helper()
	home := filepath.Dir(s.Dir)
	must.OK(t, os.Chmod(filepath.Dir(home), 0o711))
	must.OK(t, exec.Command("chown", "-R", account, home).Run())
	s.account = account
}

// WaitQuorum waits until a node of a cluster accepts statements, or until it refuses them.
func (s *Server) WaitQuorum(t testing.TB, want bool) {
	t.Helper()
	wait.For(t, wait.Timeout, fmt.Sprint("wsrep_ready to be ", want), func() (string, bool) {
		var name, ready string
		err := s.Admin.QueryRow(`SHOW STATUS LIKE 'wsrep_ready'`).Scan(&name, &ready)
		return fmt.Sprint(err, "\n", s.Log), err == nil && (ready == "ON") == want
	})
}
