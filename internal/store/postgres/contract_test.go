package postgres_test

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"hopwire/internal/store"
	"hopwire/internal/store/postgres"
	"hopwire/internal/store/storetest"
	"hopwire/test/need"
	dbserver "hopwire/test/postgres"
)

// maxWait bounds every wait of these tests.
const maxWait = time.Minute

// database is a server with a session for the test itself.
type database struct {
	*dbserver.Server
	t      testing.TB
	admin  *pgx.Conn
	worlds int
}

// startDatabase starts a server that does not sync, which only matters in a power failure.
func startDatabase(t testing.TB) *database {
	t.Helper()
	server := dbserver.Start(t, "fsync=off")
	return &database{Server: server, t: t, admin: server.Connect(t)}
}

func (db *database) exec(sql string) {
	db.t.Helper()
	if _, err := db.admin.Exec(context.Background(), sql); err != nil {
		db.t.Fatalf("%s: %v", sql, err)
	}
}

func (db *database) number(sql string) (n int64) {
	db.t.Helper()
	if err := db.admin.QueryRow(context.Background(), sql).Scan(&n); err != nil {
		db.t.Fatalf("%s: %v", sql, err)
	}
	return n
}

func (db *database) options() postgres.Options {
	config, err := pgx.ParseConfig(db.URL())
	if err != nil {
		db.t.Fatal(err)
	}
	return postgres.Options{Config: config, CreateTables: true, Holder: "a", Lease: maxWait}
}

var tables = []string{"state", "lease", "message", "entry", "dedup", "job"}

// world is a set of tables with its own prefix.
type world struct {
	db     *database
	prefix string
	store  *postgres.Store
	watch  func()
}

func (db *database) newWorld() *world {
	db.worlds++
	return &world{db: db, prefix: fmt.Sprintf("w%d_", db.worlds)}
}

func (w *world) Open() (_ store.Store, err error) {
	o := w.db.options()
	o.TablePrefix, o.NoWait = w.prefix, true
	w.store, err = postgres.Open(context.Background(), o)
	return watched{w.store, w}, err
}

// watched offers the two points at which a crash can differ, because an Apply is one transaction.
// TestALostAnswerIsResolved cuts the connection within one.
type watched struct {
	*postgres.Store
	w *world
}

func (s watched) Apply(batches []*store.Batch) error {
	if s.w.watch != nil {
		s.w.watch()
		defer s.w.watch()
	}
	return s.Store.Apply(batches)
}

func (w *world) Watch(f func()) { w.watch = f }

// Crash copies the tables, with a lease that has run out.
func (w *world) Crash(*rand.Rand) storetest.World {
	crashed, sql := w.db.newWorld(), ""
	for _, table := range tables {
		sql += fmt.Sprintf("CREATE TABLE %[1]s (LIKE %[2]s INCLUDING ALL);"+
			" INSERT INTO %[1]s TABLE %[2]s;", crashed.prefix+"hopwire_"+table, w.prefix+"hopwire_"+table)
	}
	w.db.exec(sql + "UPDATE " + crashed.prefix + "hopwire_lease SET expires = now()")
	return crashed
}

func (w *world) SetFull(full bool) { w.store.SetFull(full) }

func TestStoreKeepsTheContract(t *testing.T) {
	need.Slow(t)
	checks := flag.Lookup("rapid.checks")
	if checks.Value.String() == checks.DefValue && !need.Soaks() {
		_ = checks.Value.Set("10") // each creates tables and sessions
	}
	db := startDatabase(t)
	storetest.Run(t, func() storetest.World { return db.newWorld() })
}
