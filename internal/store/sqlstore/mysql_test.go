package sqlstore_test

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	client "github.com/go-sql-driver/mysql"

	"hopwire/internal/domain/message"
	"hopwire/internal/store"
	"hopwire/internal/store/mysql"
	"hopwire/internal/store/sqlstore"
	"hopwire/test/kit/mariadb"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

func TestWrongSettingsForMySQLFailTheOpenWithOneLine(t *testing.T) {
	t.Parallel()
	db := startMariaDB(t)
	db.exec(`CREATE TABLE newer_hopwire_state AS SELECT 2 AS format; GRANT ALL ON shop.* TO hopwire;
		CREATE USER guest IDENTIFIED BY '` + mariadb.Password + `'; GRANT SELECT ON mq.* TO guest`)
	for want, change := range map[string]func(*options){
		"Access denied":            func(o *options) { o.MySQL[0].Passwd += "!" },
		"Unknown database 'shop'":  func(o *options) { o.MySQL[0].DBName = "shop" },
		"cannot create the tables": func(o *options) { o.MySQL[0].User = "guest" },
		"createTablesOnStartup":    func(o *options) { o.CreateTables = false },
		"its tables have format 2": func(o *options) { o.TablePrefix = "newer_" },
	} {
		o := db.options()
		change(&o)
		_, opened := begin(t, o)
		if got := fmt.Sprint(receive(t, opened)); !strings.Contains(got, want) ||
			strings.Contains(got, "\n") || strings.Contains(got, mariadb.Password) {
			t.Errorf("got %q, want %q", got, want)
		}
	}

	o := db.options()
	o.MySQL[0].DBName = "shop"
	st, err := sqlstore.Open(t.Context(), &mysql.Database{Servers: o.MySQL, Create: true}, o.Options)
	if err != nil {
		t.Fatalf("with createDatabaseIfNotExist: %v", err)
	}
	_ = st.Close() // it never fails
	db.exec("ALTER TABLE shop.hopwire_entry ENGINE = MyISAM")
	if got := refusal(t, o); !strings.Contains(got, "ALTER TABLE hopwire_entry ENGINE = InnoDB") {
		t.Errorf("with a table that has no transactions: %s", got)
	}
	db.exec("SET GLOBAL max_allowed_packet = 65536")
	if got := refusal(t, o); !strings.Contains(got, "max_allowed_packet is 65536") {
		t.Errorf("with small packets: %s", got)
	}
}

// Each value is larger than a packet, and most of its bytes must be escaped.
func TestLargeValuesArriveWholeWhateverTheServersSettings(t *testing.T) {
	t.Parallel()
	db := startMariaDB(t, unhelpful...)
	large, random := make([]byte, 1_200_000), rand.New(rand.NewPCG(1, 2))
	for i := range large {
		large[i] = "''\\\x00\xbf"[random.IntN(5)]
	}
	body := func(op store.Op) store.Op {
		op.Message = &message.Message{Content: large, Expiration: 5}
		return op
	}
	job := &store.Job{ID: 1, Message: &message.Message{Content: large}}
	ops := []store.Op{header(1, message.Queue), body(put(1, 1, 0)), put(1, 2, 10),
		{Kind: store.SetRedelivery, Dest: 1, Seq: 1, Count: 2},
		header(2, message.Topic), subscription(3), body(put(2, 1, 0)), reference(3, 1, 2),
		{Kind: store.PutMeta, Name: "m", Value: large},
		body(store.Op{Kind: store.PutRecord, Name: string(large)}), {Kind: store.PutJob, Job: job}}
	const records = 50_000
	for n := range uint64(records) {
		ops = append(ops,
			store.Op{Kind: store.PutDedup, Dest: 1, Peer: "p", Dedup: store.DedupRecord{N: n + 1}})
	}
	b := open(t, db.options())
	b.apply(ops...)
	queue, err1 := b.Page(store.PageRequest{Dest: 1, To: 9, Count: 2})
	topic, err2 := b.Page(store.PageRequest{Dest: 3, To: 9, Bytes: 1})
	meta, err3 := b.Meta("m")
	kept, err4 := store.AllRecords(b)
	jobs, err5 := b.Jobs(store.JobRequest{})
	one, err6 := b.Jobs(store.JobRequest{ID: 1})
	dedup, err7 := b.Dedup(1)
	expired, err8 := b.Expired(nil, 9, 9)
	if err := errors.Join(err1, err2, err3, err4, err5, err6, err7, err8); err != nil {
		t.Fatal(err)
	}
	for i, got := range [][]byte{queue[0].Message.Content, topic[0].Message.Content, meta,
		[]byte(kept[0].Key), kept[0].Message.Content, jobs.Jobs[0].Message.Content,
		one.Jobs[0].Message.Content} {
		if !bytes.Equal(got, large) {
			t.Errorf("value %d has changed, and has %d bytes", i, len(got))
		}
	}
	if len(queue) != 2 || queue[0].Redelivery != 2 || len(dedup.Peers[0].List) != records ||
		len(expired) != 1 {
		t.Errorf("%d messages, %d records, expired %v", len(queue), len(dedup.Peers[0].List), expired)
	}

	b.apply(store.Op{Kind: store.PutMeta, Name: "m", Value: []byte("short")}, remove(1, 1),
		remove(3, 1), store.Op{Kind: store.DeleteRecord, Name: string(large)},
		store.Op{Kind: store.DeleteJob, Job: job})
	meta, err := b.Meta("m")
	left := db.number(`SELECT COUNT(*) FROM (SELECT part FROM hopwire_message UNION ALL
		SELECT part FROM hopwire_entry UNION ALL SELECT part FROM hopwire_job) p WHERE part > 0`)
	if string(meta) != "short" || err != nil || left != 0 || b.Space().UsedBytes != 0 {
		t.Errorf("the value has %d bytes (%v); %d parts and %d bytes are left", len(meta), err, left,
			b.Space().UsedBytes)
	}
}

func TestAReadOnlyServerIsPassedOverAndItsReadsAreNotTrusted(t *testing.T) {
	t.Parallel()
	primary, other := startMariaDB(t), startMariaDB(t)
	_ = open(t, other.options()).Close() // it never fails
	o := primary.options()
	o.MySQL = []*client.Config{other.maria.Config(), primary.maria.Config()}
	other.exec("SET GLOBAL read_only = 1")
	b := open(t, o)
	b.apply(header(1, message.Queue), put(1, 1, 10))
	if n := primary.number("SELECT COUNT(*) FROM hopwire_message"); n != 1 {
		t.Errorf("the primary has %d messages", n)
	}

	// The reads stay with a server that has become a replica, and lags.
	other.exec("SET GLOBAL read_only = 0")
	b.ReadFrom(o.dialect())
	other.exec("SET GLOBAL read_only = 1")
	if got := b.seqs(1); !slices.Equal(got, []store.Seq{1}) {
		t.Errorf("the queue has %v", got)
	}

	primary.exec("UPDATE hopwire_state SET commits = 0")
	_, err := b.Page(store.PageRequest{Dest: 1, To: 9})
	if !strings.Contains(fmt.Sprint(receive(t, b.fatal)), "lost the last 1 confirmed") || err == nil {
		t.Errorf("a read from a primary that has lost a write: %v", err)
	}
}

// The first server accepts each connection, and then fails each write as a Galera node would.
func TestAServerThatHasFailedIsTriedLast(t *testing.T) {
	t.Parallel()
	db := startMariaDB(t)
	db.exec(`CREATE USER cut IDENTIFIED BY '` + mariadb.Password + `'; GRANT ALL ON mq.* TO cut`)
	o := db.options()
	o.MySQL = []*client.Config{db.maria.Config(), db.maria.Config()}
	o.MySQL[0].User = "cut"
	b := open(t, o)
	b.apply(header(1, message.Queue))
	db.exec(`CREATE TRIGGER no_quorum BEFORE UPDATE ON hopwire_state FOR EACH ROW
		IF USER() LIKE 'cut@%' THEN SIGNAL SQLSTATE '08S01' SET MYSQL_ERRNO = 1047; END IF`)
	b.apply(put(1, 1, 10))
	if got := b.seqs(1); !slices.Equal(got, []store.Seq{1}) {
		t.Errorf("the queue has %v", got)
	}
}

func TestAGaleraNodeWithoutAQuorumIsLeft(t *testing.T) {
	need.Soak(t)
	t.Parallel()
	minor, major := mariadb.Galera(t)
	o := (&database{server: minor, maria: minor, t: t}).options()
	o.MySQL = append(o.MySQL, major.Config())
	b := open(t, o)
	b.apply(header(1, message.Queue), put(1, 1, 10))

	// A read on a node that lags must wait, and must not take the write for a lost one.
	lagging, err := major.Admin.Conn(t.Context())
	must.OK(t, err)
	defer lagging.Close()
	b.ReadFrom(&mysql.Database{Servers: o.MySQL[1:]})
	b.seqs(1)
	_, err = lagging.ExecContext(t.Context(), "FLUSH TABLES WITH READ LOCK")
	must.OK(t, err)
	b.apply(put(1, 2, 10))
	read := make(chan error, 1)
	go func() {
		_, err := b.Page(store.PageRequest{Dest: 1, To: 9})
		read <- err
	}()
	wait.For(t, wait.Timeout, "a read that waits for the cluster", func() (string, bool) {
		var waiting int
		err := major.Admin.QueryRow(`SELECT COUNT(*) FROM information_schema.processlist
			WHERE user = 'hopwire' AND command = 'Query' AND time > 1`).Scan(&waiting)
		return fmt.Sprint(err), waiting > 0 || len(read) > 0
	})
	_, err = lagging.ExecContext(t.Context(), "UNLOCK TABLES")
	must.OK(t, err)
	must.OK(t, receive(t, read))

	minor.Exec(t, "SET GLOBAL wsrep_provider_options = 'gmcast.isolate=1'")
	b.apply(put(1, 3, 10))
	minor.WaitQuorum(t, false)
	_ = b.Close() // it never fails
	o.NoWait = true
	if got := open(t, o).seqs(1); !slices.Equal(got, []store.Seq{1, 2, 3}) {
		t.Errorf("the next broker finds %v", got)
	}
}

// A switchover makes the old primary read_only, which does not stop a login such as root.
func TestAnAdministratorsSessionsLeaveAServerThatBecomesReadOnly(t *testing.T) {
	t.Parallel()
	db := startMariaDB(t)
	db.exec("GRANT ALL ON *.* TO " + mariadb.User)
	o := db.options()
	o.Lease, o.Renewal = time.Hour, time.Hour
	b := open(t, o)
	b.apply(header(1, message.Queue))
	lease, err := o.dialect().Connect(t.Context(), &o.Options)
	if err != nil {
		t.Fatal(err)
	}
	defer lease.Discard()
	epoch := db.number("SELECT epoch FROM hopwire_lease")

	db.exec("SET GLOBAL read_only = 1")
	done := b.start(put(1, 1, 10))
	_, _, renewed := lease.Extend(t.Context(), sqlstore.Claim{Epoch: epoch})
	_, touched := lease.Touch(t.Context(), epoch)
	for _, err := range []error{renewed, touched, lease.Release(t.Context(), epoch)} {
		if !strings.Contains(fmt.Sprint(err), "read-only") || !lease.Transient(err) {
			t.Fatalf("a change on a read-only server: %v", err)
		}
	}
	b.awaitLog("the server is read-only")
	if n := db.number("SELECT COUNT(*) FROM hopwire_message"); n != 0 {
		t.Errorf("the read-only server has %d messages", n)
	}
	db.exec("SET GLOBAL read_only = 0")
	err = receive(t, done)
	if got := b.seqs(1); err != nil || !slices.Equal(got, []store.Seq{1}) {
		t.Errorf("afterwards the queue has %v (%v)", got, err)
	}
}

// handlerReads returns the number of rows and index entries that the server has read so far.
func (db *database) handlerReads() (sum int64) {
	rows, err := db.maria.Admin.Query("SHOW GLOBAL STATUS LIKE 'Handler_read%'")
	if err != nil {
		db.t.Fatal(err)
	}
	defer rows.Close()
	for rows.Next() {
		var name string
		var n int64
		if err := rows.Scan(&name, &n); err != nil {
			db.t.Fatal(err)
		}
		sum += n
	}
	return sum
}

// dumpMySQL returns statements that create and fill the tables.
func (db *database) dumpMySQL() []byte {
	sql, err := os.ReadFile("../mysql/schema.sql")
	if err != nil {
		db.t.Fatal(err)
	}
	sql = append(sql, "\nDELETE FROM hopwire_state;\nDELETE FROM hopwire_lease;\n"...)
	for _, table := range tables {
		var columns, lines string
		err := db.maria.Admin.QueryRow(`SELECT GROUP_CONCAT(IF(data_type LIKE '%int', column_name,
			CONCAT('CONCAT("x''", HEX(', column_name, '), "''")')) ORDER BY ordinal_position)
			FROM information_schema.columns WHERE table_name = ?`, "hopwire_"+table).Scan(&columns)
		if err == nil {
			err = db.maria.Admin.QueryRow(fmt.Sprintf(`SELECT COALESCE(GROUP_CONCAT(
				'INSERT INTO %[1]s VALUES (', CONCAT_WS(', ', %[2]s), ');\n' SEPARATOR ''), '') FROM %[1]s`,
				"hopwire_"+table, columns)).Scan(&lines)
		}
		if err != nil {
			db.t.Fatal(err)
		}
		sql = append(sql, lines...)
	}
	return sql
}
