package sqlstore_test

import (
	"crypto/tls"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
	"go.uber.org/goleak"

	"hopwire/internal/domain/message"
	"hopwire/internal/store"
	dbserver "hopwire/test/kit/postgres"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func TestWrongSettingsForPostgreSQLFailTheOpenWithOneLine(t *testing.T) {
	t.Parallel()
	db := startPostgreSQL(t)
	db.exec("CREATE TABLE newer_hopwire_state AS SELECT 2 AS format")
	db.exec("CREATE ROLE guest LOGIN PASSWORD '" + dbserver.Password + "'")
	for want, change := range map[string]func(*options){
		"password authentication failed": func(o *options) { o.Config.Password += "!" },
		`database "none" does not exist`: func(o *options) { o.Config.Database = "none" },
		"cannot create the tables":       func(o *options) { o.Config.User = "guest" },
		"createTablesOnStartup":          func(o *options) { o.CreateTables = false },
		"its tables have format 2":       func(o *options) { o.TablePrefix = "newer_" },
		"is not valid":                   func(o *options) { o.TablePrefix = "a; DROP " },
	} {
		o := db.options()
		plain := &pgconn.FallbackConfig{Host: o.Config.Host, Port: o.Config.Port} // as sslmode=prefer
		o.Config.TLSConfig, o.Config.Fallbacks = &tls.Config{}, []*pgconn.FallbackConfig{plain}
		change(&o)
		_, opened := begin(t, o)
		if got := fmt.Sprint(receive(t, opened)); !strings.Contains(got, want) ||
			strings.Contains(got, "\n") || strings.Contains(got, "TLS") ||
			strings.Contains(got, dbserver.Password) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestMessagesInActiveMQsTableAreReported(t *testing.T) {
	t.Parallel()
	onEach(t, func(t *testing.T, db *database) {
		db.exec("CREATE TABLE ACTIVEMQ_MSGS AS SELECT 1 AS id UNION SELECT 2 UNION SELECT 3")
		b := open(t, db.options())
		b.awaitLog("activemq_msgs has messages (3)")
		b.awaitLog("hopwire drain")
		b.awaitLog(db.either("fsync=off", "innodb_flush_log_at_trx_commit=2"))
	})
}

func TestAFullDatabaseRefusesPutsAndTakesDeletes(t *testing.T) {
	t.Parallel()
	onEach(t, func(t *testing.T, db *database) {
		b := open(t, db.options())
		b.apply(header(1, message.Queue), put(1, 1, 10))
		db.exec(db.either(`
			CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RAISE disk_full; END';
			CREATE TRIGGER refuse BEFORE INSERT ON hopwire_message EXECUTE FUNCTION refuse()`, `
			CREATE TRIGGER refuse BEFORE INSERT ON hopwire_message FOR EACH ROW
				SIGNAL SQLSTATE 'HY000' SET MYSQL_ERRNO = 1114`))
		err := receive(t, b.start(remove(1, 1), put(1, 2, 10)))
		if message.KindOf(err) != message.Limit || !slices.Equal(b.seqs(1), []store.Seq{1}) {
			t.Fatalf("Apply: %v; the queue has %v", err, b.seqs(1))
		}
		b.apply(remove(1, 1))
		db.exec("DROP TRIGGER refuse" + db.either(" ON hopwire_message", ""))
		b.SetFull(false)
		b.apply(put(1, 2, 10))
		if !slices.Equal(b.seqs(1), []store.Seq{2}) {
			t.Errorf("the queue has %v", b.seqs(1))
		}
	})
}

func TestATopicsMessageIsDeletedWithItsLastReference(t *testing.T) {
	t.Parallel()
	onEach(t, func(t *testing.T, db *database) {
		b := open(t, db.options())
		ops := []store.Op{header(1, message.Topic), subscription(2), subscription(3), subscription(4),
			put(1, 9, 1000)} // it never has a reference
		for seq := store.Seq(1); seq <= 5; seq++ {
			ops = append(ops, put(1, seq, 1000), reference(2, seq, 1), reference(3, seq, 1))
		}
		size := ops[4].Message.Size()
		for i, step := range []struct {
			ops  []store.Op
			want []store.Seq
		}{
			{ops, []store.Seq{1, 2, 3, 4, 5}},
			{[]store.Op{remove(2, 2), remove(2, 3), remove(3, 3)}, []store.Seq{1, 2, 4, 5}},
			{[]store.Op{remove(3, 2), reference(4, 2, 1)}, []store.Seq{1, 2, 4, 5}},
			{[]store.Op{{Kind: store.DropDestination, Dest: 2}, remove(3, 5)}, []store.Seq{1, 2, 4}},
			{[]store.Op{{Kind: store.DeleteRange, Dest: 3, Seq: 2, To: 100}}, []store.Seq{1, 2}},
			{[]store.Op{{Kind: store.DropDestination, Dest: 1}, {Kind: store.DropDestination, Dest: 3},
				{Kind: store.DropDestination, Dest: 4}}, nil},
		} {
			b.apply(step.ops...)
			used := b.Space().UsedBytes
			if err := b.Close(); err != nil {
				t.Fatal(err)
			}
			b = open(t, db.options())
			if want := size * int64(len(step.want)); !slices.Equal(b.seqs(1), step.want) || used != want ||
				b.Space().UsedBytes != want {
				t.Errorf("step %d: the log has %v, want %v; %d bytes and %d after a restart, want %d", i,
					b.seqs(1), step.want, used, b.Space().UsedBytes, want)
			}
		}
		n := db.number("SELECT (SELECT count(*) FROM hopwire_message) + count(*) FROM hopwire_entry")
		if n != 0 {
			t.Errorf("%d rows are left", n)
		}
	})
}

// An index entry has at most 2,704 bytes, and text cannot hold every byte.
func TestNamesMayBeLongAndBinary(t *testing.T) {
	t.Parallel()
	onEach(t, func(t *testing.T, db *database) {
		noise := make([]byte, 60_000)
		_, _ = rand.NewChaCha8([32]byte{}).Read(noise) // it never fails
		name := "\x00'" + string(noise)
		to := message.Destination{Kind: message.Queue, Name: name}
		queue := header(1, message.Queue)
		queue.Header.Destination = to
		producer := message.ProducerID{Connection: message.ConnectionID(name)}
		b := open(t, db.options())
		b.apply(queue, store.Op{Kind: store.PutRecord, Name: name},
			store.Op{Kind: store.PutDedup, Dest: 1, Peer: message.BrokerID(name),
				Dedup: store.DedupRecord{N: 1}},
			store.Op{Kind: store.PutProducerSeq, Dest: 1, Count: 64,
				ID: &message.MessageID{Producer: producer}},
			store.Op{Kind: store.PutJob, Job: &store.Job{ID: 1,
				Message: &message.Message{Destination: to}}})
		records, err1 := store.AllRecords(b)
		dedup, err2 := b.Dedup(1)
		jobs, err3 := b.Jobs(store.JobRequest{Destination: to})
		if err := errors.Join(err1, err2, err3); err != nil {
			t.Fatal(err)
		}
		if records[0].Key != name || string(dedup.Peers[0].Peer) != name ||
			dedup.Producers[0].Producer != producer || len(jobs.Jobs) != 1 {
			t.Error("a name has changed")
		}
	})
}

func TestADamagedRowAffectsNoOther(t *testing.T) {
	t.Parallel()
	onEach(t, func(t *testing.T, db *database) {
		b := open(t, db.options())
		b.apply(header(1, message.Queue), put(1, 1, 10), put(1, 2, 10))
		db.exec("UPDATE hopwire_message SET record = 'x' WHERE seq = 1")
		page, err := b.Page(store.PageRequest{Dest: 1, To: 9})
		if err != nil || len(page) != 2 || message.KindOf(page[0].Damage) != message.Corrupt ||
			page[1].Message == nil {
			t.Errorf("%+v, %v", page, err)
		}
	})
}

// The statements are planned while the tables are empty. They must not read the backlog later.
func TestWorkOnTheHeadOfABacklogReadsOnlyTheHead(t *testing.T) {
	t.Parallel()
	onEach(t, func(t *testing.T, db *database) {
		const backlog = 5000
		b := open(t, db.options())
		b.apply(header(1, message.Queue), header(2, message.Topic), subscription(3))
		db.exec(db.either("ANALYZE", "ANALYZE TABLE hopwire_message, hopwire_freed, hopwire_job"))
		fill := func(from, to store.Seq) {
			var ops []store.Op
			for seq := from; seq < to; seq++ {
				ops = append(ops, put(1, seq, 0), put(2, seq, 0), reference(3, seq, 2),
					store.Op{Kind: store.PutJob, Job: &store.Job{
						ID: store.JobID(seq), Due: 1, Message: &message.Message{}}})
			}
			b.apply(ops...)
		}
		consume := func(seq store.Seq) {
			log := header(2, message.Topic)
			log.Header.Head = seq + 1
			b.apply(store.Op{Kind: store.SetRedelivery, Dest: 1, Seq: seq + 1, Count: 1}, remove(1, seq),
				remove(3, seq), log, store.Op{Kind: store.DeleteJob, Job: &store.Job{
					ID: store.JobID(seq), Due: 1, Message: &message.Message{}}})
			_, err1 := b.Page(store.PageRequest{Dest: 1, From: seq, To: 1 << 40, Count: 10})
			_, err2 := b.Page(store.PageRequest{Dest: 3, From: seq, To: 1 << 40, Bytes: 10_000})
			_, err3 := b.Expired(nil, 1<<60, 10)
			_, err4 := b.Jobs(store.JobRequest{Until: 5, Count: 10})
			if err := errors.Join(err1, err2, err3, err4); err != nil {
				t.Fatal(err)
			}
		}
		fill(1, 3)
		consume(1)
		fill(3, backlog)
		if n := db.rowsRead(b, func() { consume(2) }); n == 0 || n > backlog/5 {
			t.Errorf("%d rows and index entries were read", n)
		}
	})
}

// rowsRead returns at least the number of rows that the server reads during work.
func (db *database) rowsRead(b *broker, work func()) int64 {
	if db.maria != nil {
		first, second := db.handlerReads(), db.handlerReads() // MySQL also counts these queries
		work()
		return db.handlerReads() - second - (second - first)
	}
	work()
	_ = b.Close() // it never fails
	db.Stop(db.t) // sessions report their statistics when they end
	db.Start(db.t)
	db.admin = db.postgres.Connect(db.t)
	return db.number(`SELECT sum(seq_tup_read) + (SELECT sum(idx_tup_read) FROM pg_stat_user_indexes)
		FROM pg_stat_user_tables`)
}

func TestASnapshotDoesNotSeeLaterWrites(t *testing.T) {
	t.Parallel()
	onEach(t, func(t *testing.T, db *database) {
		b := open(t, db.options())
		b.apply(header(1, message.Queue), put(1, 1, 10),
			store.Op{Kind: store.PutMeta, Name: "a", Value: []byte("1")})
		snap, err := b.Snapshot()
		if err != nil {
			t.Fatal(err)
		}
		defer snap.Close()
		b.apply(remove(1, 1), put(1, 2, 10), store.Op{Kind: store.PutMeta, Name: "b", Value: []byte("2")})
		page, err1 := snap.Page(store.PageRequest{Dest: 1, To: 9})
		names, err2 := snap.MetaNames()
		if errors.Join(err1, err2) != nil || len(page) != 1 || page[0].Seq != 1 ||
			!slices.Equal(names, []string{"a"}) {
			t.Errorf("%+v, %v; %v, %v", page, err1, names, err2)
		}
	})
}
