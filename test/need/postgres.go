package need

import (
	"os"
	"path/filepath"
	"testing"
)

// postgreSQL returns the directory of PostgreSQL's server programs, or why there is none.
func postgreSQL() (dir, why string) {
	if dir := os.Getenv("HOPWIRE_POSTGRESQL"); dir != "" {
		return dir, ""
	}
	found, _ := filepath.Glob("/usr/lib/postgresql/*/bin/initdb") // the pattern is valid
	if len(found) == 0 {
		return "", "/usr/lib/postgresql has no server"
	}
	return filepath.Dir(found[len(found)-1]), ""
}

// PostgreSQL requires a PostgreSQL server, and returns the directory of its programs:
// $HOPWIRE_POSTGRESQL if set, and otherwise Debian's.
func PostgreSQL(t testing.TB) string {
	t.Helper()
	dir, why := postgreSQL()
	require(t, "PostgreSQL", why)
	return dir
}
