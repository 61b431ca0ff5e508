package sqlstore_test

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"testing"

	"hopwire/internal/store"
	"hopwire/internal/store/sqlstore"
	"hopwire/internal/store/storetest"
	"hopwire/test/kit/need"
)

var tables = []string{"state", "lease", "message", "entry", "dedup", "job"}

// world is a set of tables with its own prefix.
type world struct {
	db     *database
	prefix string
	store  *sqlstore.Store
	watch  func()
}

func (db *database) newWorld() *world {
	db.worlds++
	return &world{db: db, prefix: fmt.Sprintf("w%d_", db.worlds)}
}

func (w *world) Open() (_ store.Store, err error) {
	o := w.db.options()
	o.TablePrefix, o.NoWait = w.prefix, true
	w.store, err = sqlstore.Open(context.Background(), o.dialect(), o.Options)
	return watched{w.store, w}, err
}

// watched offers the two points at which a crash can differ, because an Apply is one transaction.
// TestALostAnswerIsResolved cuts the connection within one.
type watched struct {
	*sqlstore.Store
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
		sql += fmt.Sprintf(w.db.either("CREATE TABLE %[1]s (LIKE %[2]s INCLUDING ALL);",
			"CREATE TABLE %[1]s LIKE %[2]s;")+" INSERT INTO %[1]s SELECT * FROM %[2]s;",
			crashed.prefix+"hopwire_"+table, w.prefix+"hopwire_"+table)
	}
	if w.db.maria != nil {
		sql += fmt.Sprintf("CREATE TABLE %shopwire_freed LIKE %shopwire_freed;", crashed.prefix, w.prefix)
	}
	w.db.exec(sql + "UPDATE " + crashed.prefix + "hopwire_lease SET expires = '2000-01-01'")
	return crashed
}

func (w *world) SetFull(full bool) { w.store.SetFull(full) }

func TestStoreKeepsTheContract(t *testing.T) {
	need.Slow(t)
	checks := flag.Lookup("rapid.checks")
	if checks.Value.String() == checks.DefValue && !need.FullSoak() {
		_ = checks.Value.Set("10") // each creates tables and sessions
	}
	t.Run("postgresql", func(t *testing.T) {
		db := startPostgreSQL(t)
		storetest.Run(t, func() storetest.World { return db.newWorld() })
	})
	t.Run("mysql", func(t *testing.T) {
		db := startMariaDB(t, "innodb-file-per-table=0") // which creates tables faster
		storetest.Run(t, func() storetest.World { return db.newWorld() })
	})
}
