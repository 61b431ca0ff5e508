package need

import (
	"os"
	"path/filepath"
	"testing"
)

// postgreSQL looks for the directory of PostgreSQL's server programs.
func postgreSQL() probe {
	if dir := os.Getenv("HOPWIRE_POSTGRESQL"); dir != "" {
		return probe{path: dir}
	}
	found, _ := filepath.Glob("/usr/lib/postgresql/*/bin/initdb") // the pattern is valid
	if len(found) == 0 {
		return probe{why: "/usr/lib/postgresql has no server"}
	}
	return probe{path: filepath.Dir(found[len(found)-1])}
}

// PostgreSQL requires a PostgreSQL server, and returns the directory of its programs:
// $HOPWIRE_POSTGRESQL if set, and otherwise Debian's.
func PostgreSQL(t testing.TB) string {
	t.Helper()
	return require(t, "PostgreSQL", postgreSQL())
}
