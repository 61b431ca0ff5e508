package sqlstore_test

import (
	"os"
	"testing"

	"hopwire/internal/domain/message"
	"hopwire/internal/store"
	"hopwire/test/kit/must"
)

// The tables of this file hold a write in parts whose master has ended after the second part. The
// write adds the operations of sample, and deletes a queue. The file must never change.
func TestAWriteThatTheReleaseLeftInPartsIsFinished(t *testing.T) {
	t.Parallel()
	db := startMariaDB(t)
	db.exec(string(must.Get(os.ReadFile("testdata/mysql-parts1-0.10.0.sql"))(t)))
	checkPartsAreFinished(t, db)
}

func TestTheSampleOfPartsIsFinishedAsItWasWritten(t *testing.T) {
	t.Parallel()
	db := startMariaDB(t, "log-bin=log", "server-id=1", "binlog-format=ROW", "sync-binlog=0",
		"binlog-cache-size=4096", "max-binlog-cache-size=16384")
	b := open(t, db.options())
	const deleted store.DestID = 9 // its deletion exceeds the server's limit
	b.apply(header(deleted, message.Queue))
	for seq := range store.Seq(12) {
		b.apply(put(deleted, seq+1, 3000))
	}
	db.exec(`CREATE TRIGGER cut BEFORE INSERT ON hopwire_entry FOR EACH ROW
		IF NEW.value LIKE '{"next":3,%' THEN SIGNAL SQLSTATE '45000'; END IF`)
	drop := store.Op{Kind: store.DropDestination, Dest: deleted}
	if receive(t, b.start(append(sample(), drop)...)) == nil {
		t.Fatal("the write was not cut")
	}
	_ = b.Close() // it never fails
	db.exec("DROP TRIGGER cut")
	if *writeSample != "" {
		must.OK(t, os.WriteFile(*writeSample, db.dumpMySQL(), 0o644))
	}
	checkPartsAreFinished(t, db)
}

func checkPartsAreFinished(t *testing.T, db *database) {
	const countStaged = "SELECT COUNT(*) FROM hopwire_entry WHERE kind = 8"
	if db.number(countStaged) == 0 {
		t.Fatal("the tables have no staged part")
	}
	if got := describe(open(t, db.options())); got != sampleContent {
		t.Errorf("got\n%s\nwant\n%s", got, sampleContent)
	}
	staged := db.number(countStaged)
	deleted := db.number("SELECT COUNT(*) FROM hopwire_message WHERE dest = 9")
	if staged != 0 || deleted != 0 {
		t.Errorf("%d staged entries and %d messages of the deleted queue are left", staged, deleted)
	}
}
