package need

import (
	"cmp"
	"os"
	"testing"
)

func mariaDB() probe { return file(cmp.Or(os.Getenv("HOPWIRE_MYSQLD"), "/usr/sbin/mariadbd")) }

// MariaDB requires Debian's MariaDB server, and returns its path. $HOPWIRE_MYSQLD may name another
// server, also MySQL's mysqld.
func MariaDB(t testing.TB) string {
	t.Helper()
	return require(t, "MariaDB", mariaDB())
}
