package sqlstore_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"hopwire/internal/domain/message"
	"hopwire/internal/store"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

// refusal returns why a broker that does not wait cannot open the store.
func refusal(t *testing.T, o options) string {
	t.Helper()
	o.NoWait = true
	_, opened := begin(t, o)
	return fmt.Sprint(receive(t, opened))
}

func TestAPoolerInTransactionModeChangesNothing(t *testing.T) {
	t.Parallel()
	db := startPostgreSQL(t)
	db.exec(`CREATE SCHEMA amq; CREATE SCHEMA "It's"; ALTER ROLE hopwire SET synchronous_commit = off;
		ALTER ROLE hopwire SET default_transaction_isolation = serializable`)
	direct, pooled := db.options(), db.options()
	pooled.Config.Port = uint16(db.postgres.Pooler(t))
	direct.Schema, pooled.Schema = "amq", "amq"
	b := open(t, pooled)
	db.exec(`CREATE FUNCTION checked() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
		ASSERT current_setting('synchronous_commit') = 'on' AND current_setting('enable_seqscan') = 'off'
			AND current_setting('transaction_isolation') = 'read committed'; RETURN NULL; END $$;
		CREATE TRIGGER checked BEFORE INSERT ON amq.hopwire_message EXECUTE FUNCTION checked()`)
	b.apply(sample()...)
	if got := describe(b); got != sampleContent {
		t.Errorf("got\n%s\nwant\n%s", got, sampleContent)
	}
	snapshot, err := b.Snapshot()
	if err != nil {
		t.Fatal(err)
	}
	b.apply(remove(1, 1))
	page, err := snapshot.Page(store.PageRequest{Dest: 1, To: 9})
	if err := errors.Join(err, snapshot.Close()); err != nil || len(page) != 2 {
		t.Errorf("the snapshot has %d messages: %v", len(page), err)
	}
	if got := refusal(t, direct); !strings.Contains(got, "in use by a") {
		t.Errorf("a second master, which connects directly: %s", got)
	}
	db.exec("UPDATE amq.hopwire_state SET epoch = 7")
	if err := receive(t, b.start(put(1, 3, 10))); !errors.Is(err, store.ErrLeaseLost) {
		t.Errorf("a write with an old epoch: %v", err)
	}

	// An earlier version has put this broker's tables into the server's search path.
	direct.Schema, direct.Holder, pooled.Holder = "", "stray (pid 1)", "stray (pid 2)"
	old := open(t, direct)
	old.apply(header(1, message.Queue), put(1, 5, 10))
	_ = old.Close() // it never fails
	pooled.Schema = `none, "It's"`
	b = open(t, pooled)
	b.awaitLog("are in schema public")
	if !slices.Equal(b.seqs(1), []store.Seq{5}) {
		t.Errorf("the queue has %v", b.seqs(1))
	}
	pooled.Holder = "another"
	if got := refusal(t, pooled); !strings.Contains(got, `public has those of broker "stray"`) {
		t.Errorf("the other broker of that pair: %s", got)
	}
	pooled.TablePrefix = "own_"
	open(t, pooled).apply(header(1, message.Queue))
	if n := db.number(`SELECT commits FROM "It's".own_hopwire_state`); n != 1 {
		t.Errorf("another broker has %d commits in its own schema", n)
	}
}

func TestTablesOfAnyAgeWorkUnderLogicalReplication(t *testing.T) {
	t.Parallel()
	sql, err := os.ReadFile("testdata/format1.sql")
	if err != nil {
		t.Fatal(err)
	}
	db := startPostgreSQL(t)
	db.exec(string(sql) + `; CREATE PUBLICATION p FOR ALL TABLES;
		CREATE ROLE guest LOGIN PASSWORD 'p' IN ROLE pg_read_all_data, pg_write_all_data`)
	o := db.options()
	o.Config.User, o.Config.Password = "guest", "p"
	if got := refusal(t, o); !strings.Contains(got, "run ALTER TABLE public.hopwire_lease REPLICA") {
		t.Errorf("a role that does not own the tables: %s", got)
	}
	b := open(t, db.options())
	if got := describe(b); got != sampleContent {
		t.Errorf("got\n%s\nwant\n%s", got, sampleContent)
	}
	b.apply(remove(3, 5), store.Op{Kind: store.DropDestination, Dest: 1})
	if format := db.number("SELECT format FROM hopwire_state"); format != 1 {
		t.Errorf("a released broker cannot open format %d", format)
	}
	o = db.options()
	o.TablePrefix = "new_"
	open(t, o).apply(sample()...)
}

func TestOnlyTheLeaseOfAProcessThatHasEndedIsTakenAtOnce(t *testing.T) {
	need.Linux(t)
	t.Parallel()
	db := startPostgreSQL(t)
	o, copied := db.options(), db.options()
	o.LockFile, copied.LockFile = filepath.Join(t.TempDir(), "a/l"), filepath.Join(t.TempDir(), "l")
	first := open(t, o)
	content, err := os.ReadFile(o.LockFile)
	if err := errors.Join(err, os.WriteFile(copied.LockFile, content, 0o600)); err != nil {
		t.Fatal(err)
	}
	for name, second := range map[string]options{"the same file": o, "a copy": copied} {
		if got := refusal(t, second); !strings.Contains(got, "in use by a") {
			t.Errorf("%s, while the master runs: %s", name, got)
		}
	}
	first.Abandon()
	if got := refusal(t, db.options()); !strings.Contains(got, "in use by a") {
		t.Errorf("another machine, after the crash: %s", got)
	}
	o.NoWait = true
	open(t, o).apply(header(1, message.Queue))
}

func TestAReadFromALaggingStandbyIsRepeated(t *testing.T) {
	t.Parallel()
	db := startPostgreSQL(t)
	b := open(t, db.options())
	b.apply(header(1, message.Queue), put(1, 1, 10))
	standby := onPostgreSQL(t, db.postgres.Replica(t))
	standby.exec("SELECT pg_wal_replay_pause()")
	wait.For(t, wait.Timeout, "the pause", func() (string, bool) {
		return "", standby.number("SELECT (pg_get_wal_replay_pause_state() = 'paused')::int") == 1
	})
	b.apply(put(1, 2, 10))
	b.ReadFrom(standby.options().dialect())
	read := make(chan []store.Stored, 1)
	go func() {
		page, _ := b.Page(store.PageRequest{Dest: 1, From: 2, To: 9}) // an error gives no page
		read <- page
	}()
	b.awaitLog("a standby that lags behind")
	standby.exec("SELECT pg_wal_replay_resume()")
	if page := receive(t, read); len(page) != 1 {
		t.Errorf("the page has %d messages", len(page))
	}

	b.ReadFrom(db.options().dialect())
	db.exec("UPDATE hopwire_state SET commits = 1")
	_, err := b.Page(store.PageRequest{Dest: 1, To: 9})
	if !strings.Contains(fmt.Sprint(receive(t, b.fatal)), "lost the last 1 confirmed") || err == nil {
		t.Errorf("a read from a primary that has lost a write: %v", err)
	}
}
