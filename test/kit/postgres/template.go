package postgres

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
)

// creating keeps parallel tests from each creating the template.
var creating sync.Mutex

// template returns the data directory of an empty cluster, for servers to copy. initdb takes
// seconds, so its result is kept in the cache, under a hash of the program and its arguments.
func (s *Server) template(t testing.TB) string {
	t.Helper()
	args := []string{"-U", User, "--no-sync", "-A", "password", "-E", "UTF8", "--locale", "C"}
	program, err := os.Stat(filepath.Join(s.bin, "initdb"))
	must.OK(t, err)
	key := sha256.Sum256(fmt.Appendln(nil, s.bin, program.ModTime().Unix(), args, Password))
	dir := filepath.Join(need.Cache(), fmt.Sprintf("postgresql-%x", key[:8]))

	creating.Lock()
	defer creating.Unlock()
	if _, err := os.Stat(dir); err == nil {
		return dir
	}
	must.OK(t, os.MkdirAll(need.Cache(), 0o755))
	work, err := os.MkdirTemp(need.Cache(), "initdb-")
	must.OK(t, err)
	defer os.RemoveAll(work)
	fresh, passwordFile := filepath.Join(work, "data"), filepath.Join(work, "password")
	must.OK(t, os.WriteFile(passwordFile, []byte(Password), 0o600))
	initdb := s.command("initdb", append(args, "-D", fresh, "--pwfile", passwordFile)...)
	if out, err := initdb.CombinedOutput(); err != nil {
		t.Fatalf("initdb: %v\n%s", err, out)
	}
	if err := os.Rename(fresh, dir); !os.IsExist(err) { // another test process may have been faster
		must.OK(t, err)
	}
	return dir
}
