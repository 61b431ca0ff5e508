// Package mariadb runs MariaDB servers for tests, or MySQL servers if need.MariaDB names that.
package mariadb

import (
	"cmp"
	"crypto/sha256"
	"database/sql"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"

	"hopwire/test/interop/broker"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

// The database that every server has, and a user who has all privileges on it and no others.
const (
	User     = "hopwire"
	Password = "database-secret"
	Database = "mq"
)

// admin has all privileges, and the same password.
const admin = "admin"

// Server is a server on a loopback port. It is stopped at the end of the test.
type Server struct {
	Port int
	Dir  string       // the data directory
	Log  *wait.Output // of all its runs
	// Admin is a pool of an administrator's sessions. A call may have several statements.
	Admin *sql.DB

	program  string
	settings []string
	account  string // that it runs as when root starts it; "" for root
	id       int64  // new with each reset, because a replica skips the events of its own id
	replica  bool
	process  *exec.Cmd
	exited   chan struct{}
}

// Start starts a server with an empty database. Each setting has the form "name=value".
func Start(t testing.TB, settings ...string) *Server {
	t.Helper()
	s := newServer(t, settings)
	s.reset(t)
	s.Start(t)
	return s
}

func newServer(t testing.TB, settings []string) *Server {
	t.Helper()
	s := &Server{program: need.MariaDB(t), Dir: filepath.Join(t.TempDir(), "data"),
		Log: &wait.Output{}, settings: settings}
	s.Port = broker.FreePort(t) // no other socket takes it during a restart
	config := s.Config()
	config.User, config.MultiStatements, config.Logger = admin, true, &mysql.NopLogger{}
	connector, err := mysql.NewConnector(config)
	must.OK(t, err)
	s.Admin = sql.OpenDB(connector)
	t.Cleanup(func() {
		must.OK(t, s.Admin.Close())
		s.Kill9(t)
	})
	return s
}

// IsMySQL reports whether the server is MySQL instead of MariaDB.
func (s *Server) IsMySQL() bool { return filepath.Base(s.program) == "mysqld" }

// options keep the server's files small, and away from those of the machine's own server.
func (s *Server) options(dir string) []string {
	options := []string{"--no-defaults", "--datadir=" + dir, "--tmpdir=" + filepath.Dir(dir),
		"--innodb-log-file-size=32M", "--performance-schema=OFF", "--skip-name-resolve"}
	if s.IsMySQL() {
		options[3] = "--mysqlx=OFF"
	}
	if os.Geteuid() == 0 {
		options = append(options, "--user="+cmp.Or(s.account, "root"))
	}
	return options
}

// creating keeps parallel tests from each creating the template.
var creating sync.Mutex

var lastID int64 // guarded by creating

const setUp = `FLUSH PRIVILEGES;
CREATE DATABASE ` + Database + `;
CREATE USER ` + admin + ` IDENTIFIED BY '` + Password + `';
CREATE USER ` + User + ` IDENTIFIED BY '` + Password + `';
GRANT ALL ON *.* TO ` + admin + ` WITH GRANT OPTION;
GRANT ALL ON ` + Database + `.* TO ` + User + ";\n"

// reset gives the server the data of a new one. Creating that takes seconds, so it is kept in the
// cache, under a hash of the program and its arguments.
func (s *Server) reset(t testing.TB) {
	t.Helper()
	program, err := os.Stat(s.program)
	must.OK(t, err)
	key := sha256.Sum256(fmt.Append(nil, s.program, program.ModTime().Unix(), s.options(""), setUp))
	template := filepath.Join(need.Cache(), fmt.Sprintf("mariadb-%x", key[:8]))
	creating.Lock()
	defer creating.Unlock()
	if _, err := os.Stat(template); err != nil {
		s.install(t, template)
	}
	lastID++
	s.id = lastID
	must.OK(t, os.RemoveAll(s.Dir))
	must.OK(t, os.CopyFS(s.Dir, os.DirFS(template)))
}

func (s *Server) install(t testing.TB, template string) {
	t.Helper()
	must.OK(t, os.MkdirAll(need.Cache(), 0o755))
	work, err := os.MkdirTemp(need.Cache(), "install-db-")
	must.OK(t, err)
	defer os.RemoveAll(work)
	fresh, script := filepath.Join(work, "data"), filepath.Join(work, "setup.sql")
	must.OK(t, os.WriteFile(script, []byte(setUp), 0o600))
	install := exec.Command("mariadb-install-db",
		append(s.options(fresh), "--skip-test-db", "--extra-file="+script)...)
	if s.IsMySQL() {
		install = exec.Command(s.program,
			append(s.options(fresh), "--initialize-insecure", "--init-file="+script)...)
	}
	if out, err := install.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", install.Path, err, out)
	}
	if err := os.Rename(fresh, template); !os.IsExist(err) { // another process may have been faster
		must.OK(t, err)
	}
}

// Start starts a stopped server on the same port, and waits until it accepts connections.
func (s *Server) Start(t testing.TB) {
	t.Helper()
	args := append(s.options(s.Dir), "--bind-address=127.0.0.1", fmt.Sprint("--port=", s.Port),
		"--socket=", fmt.Sprint("--server-id=", s.id))
	if s.replica {
		args = append(args, "--read-only")
	}
	for _, setting := range s.settings {
		args = append(args, "--"+setting)
	}
	process, exited := exec.Command(s.program, args...), make(chan struct{})
	process.Stdout, process.Stderr = s.Log, s.Log
	must.OK(t, process.Start())
	s.process, s.exited = process, exited
	go func() {
		_ = process.Wait() // the log says why
		close(exited)
	}()
	wait.For(t, wait.Timeout, "the database to accept connections", func() (string, bool) {
		select {
		case <-exited:
			t.Fatalf("the database has exited:\n%s", s.Log)
		default:
		}
		err := s.Admin.Ping()
		return fmt.Sprint(err), err == nil
	})
}

// Stop ends the sessions and stops the server cleanly.
func (s *Server) Stop(t testing.TB) {
	t.Helper()
	s.signal(t, syscall.SIGTERM)
}

// Kill9 kills the server, like the loss of its machine.
func (s *Server) Kill9(t testing.TB) {
	t.Helper()
	s.signal(t, syscall.SIGKILL)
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
		t.Errorf("the database does not stop:\n%s", s.Log)
	}
}

// Address returns the host and port.
func (s *Server) Address() string { return "127.0.0.1:" + strconv.Itoa(s.Port) }

// Config returns the driver's settings for User.
func (s *Server) Config() *mysql.Config {
	c := mysql.NewConfig()
	c.Net, c.Addr, c.DBName, c.User, c.Passwd = "tcp", s.Address(), Database, User, Password
	return c
}

// Store returns the options of a broker that keeps its messages in this server.
func (s *Server) Store(lease time.Duration) *broker.Database {
	return &broker.Database{URL: "jdbc:mysql://" + s.Address() + "/" + Database, User: User,
		Password: Password, Lease: lease}
}

// Exec runs statements as the administrator.
func (s *Server) Exec(t testing.TB, statements string) {
	t.Helper()
	if _, err := s.Admin.Exec(statements); err != nil {
		t.Fatalf("%.200s: %v", statements, err)
	}
}
