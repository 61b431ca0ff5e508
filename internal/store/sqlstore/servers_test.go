package sqlstore_test

import (
	"context"
	"fmt"
	"slices"
	"testing"

	client "github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5"

	"hopwire/internal/store/mysql"
	"hopwire/internal/store/postgres"
	"hopwire/internal/store/sqlstore"
	"hopwire/test/kit/mariadb"
	"hopwire/test/kit/need"
	dbserver "hopwire/test/kit/postgres"
	"hopwire/test/kit/proxy"
	"hopwire/test/kit/wait"
)

// server is what the servers of both dialects can do.
type server interface {
	Start(testing.TB)
	Stop(testing.TB)
	Kill9(testing.TB)
	Address() string
}

// database is a server with a session for the test itself. Either postgres or maria is set.
type database struct {
	server
	postgres *dbserver.Server
	admin    *pgx.Conn
	maria    *mariadb.Server

	t      testing.TB
	worlds int
}

// startPostgreSQL starts a server that does not sync, which only matters in a power failure.
func startPostgreSQL(t testing.TB) *database {
	t.Helper()
	return onPostgreSQL(t, dbserver.Start(t, "fsync=off"))
}

func onPostgreSQL(t testing.TB, s *dbserver.Server) *database {
	return &database{server: s, postgres: s, t: t, admin: s.Connect(t)}
}

// unhelpful are settings that would change what the statements do, if the store kept them.
var unhelpful = []string{"max-allowed-packet=1M", "sql-mode=NO_BACKSLASH_ESCAPES", "autocommit=0",
	"transaction-isolation=READ-UNCOMMITTED", "default-storage-engine=MyISAM",
	"character-set-server=gbk"}

// unsynced are settings that only matter in a power failure. Most of the syncs that they save are
// for creating tables. MySQL ignores the loose ones.
var unsynced = []string{"innodb-flush-log-at-trx-commit=2", "innodb-flush-method=nosync",
	"innodb-doublewrite=OFF", "loose-debug-no-sync=ON", "loose-innodb-log-file-buffering=ON"}

// startMariaDB starts a server that does not sync.
func startMariaDB(t testing.TB, settings ...string) *database {
	t.Helper()
	need.Long(t) // the detector sees the shared code in the tests on PostgreSQL
	s := mariadb.Start(t, slices.Concat(settings, unsynced)...)
	return &database{server: s, maria: s, t: t}
}

// onEach runs a test on a new server of each dialect.
func onEach(t *testing.T, test func(t *testing.T, db *database)) {
	t.Run("postgresql", func(t *testing.T) {
		t.Parallel()
		test(t, startPostgreSQL(t))
	})
	t.Run("mysql", func(t *testing.T) {
		t.Parallel()
		test(t, startMariaDB(t))
	})
}

// either returns the text for the server's dialect.
func (db *database) either(forPostgreSQL, forMySQL string) string {
	if db.maria != nil {
		return forMySQL
	}
	return forPostgreSQL
}

func (db *database) exec(sql string) {
	db.t.Helper()
	if db.maria != nil {
		db.maria.Exec(db.t, sql)
	} else if _, err := db.admin.Exec(context.Background(), sql); err != nil {
		db.t.Fatalf("%s: %v", sql, err)
	}
}

func (db *database) number(sql string) (n int64) {
	db.t.Helper()
	var row pgx.Row
	if db.maria != nil {
		row = db.maria.Admin.QueryRow(sql)
	} else {
		row = db.admin.QueryRow(context.Background(), sql)
	}
	if err := row.Scan(&n); err != nil {
		db.t.Fatalf("%s: %v", sql, err)
	}
	return n
}

// options are the input of Open. Either Config or MySQL is set.
type options struct {
	sqlstore.Options
	Config *pgx.ConnConfig
	Schema string
	MySQL  []*client.Config
}

func (db *database) options() options {
	o := options{CreateTables: true, Holder: "a", Lease: wait.Timeout}
	if db.maria != nil {
		o.MySQL = []*client.Config{db.maria.Config()}
		return o
	}
	var err error
	if o.Config, err = pgx.ParseConfig(db.postgres.URL()); err != nil {
		db.t.Fatal(err)
	}
	return o
}

func (o options) dialect() sqlstore.Database {
	if o.MySQL != nil {
		return &mysql.Database{Servers: o.MySQL}
	}
	return &postgres.Database{Config: o.Config, Schema: o.Schema}
}

// through returns options that reach the database through a new proxy.
func (db *database) through(t testing.TB, o options) (options, *proxy.Proxy) {
	p := proxy.Start(t, db.Address())
	if o.MySQL != nil {
		o.MySQL = []*client.Config{o.MySQL[0].Clone()}
		o.MySQL[0].Addr = p.Addr()
		return o, p
	}
	o.Config = o.Config.Copy()
	if _, err := fmt.Sscanf(p.Addr(), "127.0.0.1:%d", &o.Config.Port); err != nil {
		t.Fatal(err)
	}
	return o, p
}
