package sqlstore_test

import (
	"encoding/hex"
	"fmt"
	"slices"
	"testing"

	"hopwire/internal/domain/message"
	"hopwire/internal/store"
	"hopwire/test/kit/must"
)

// smallTransactions makes a server refuse a transaction above 256 KiB, including deleted rows.
var smallTransactions = []string{"log-bin=log", "server-id=1", "binlog-format=ROW",
	"sync-binlog=0", "max-binlog-cache-size=262144"}

const (
	queueID, logID, subscriptionID store.DestID = 1, 2, 3
	// bodies messages of bodyBytes are four times the limit of smallTransactions.
	bodies    = 50
	bodyBytes = 20_000
)

// fill returns a write that gives a queue and a durable subscription many messages.
func fill() []store.Op {
	ops := []store.Op{header(queueID, message.Queue), header(logID, message.Topic),
		subscription(subscriptionID)}
	for seq := store.Seq(1); seq <= bodies; seq++ {
		ops = append(ops, put(queueID, seq, bodyBytes), put(logID, seq, bodyBytes),
			reference(subscriptionID, seq, logID))
	}
	return ops
}

func (db *database) wantRows(when string, messages int64) {
	db.t.Helper()
	got := db.number("SELECT COUNT(*) FROM hopwire_message WHERE part = 0")
	staged := db.number("SELECT COUNT(*) FROM hopwire_entry WHERE kind = 8")
	if got != messages || staged != 0 {
		db.t.Errorf("%s: %d messages and references, and %d staged entries; want %d and 0", when, got,
			staged, messages)
	}
}

func TestWritesAboveTheServersLimitTakeEffect(t *testing.T) {
	t.Parallel()
	db := startMariaDB(t, smallTransactions...)
	b := open(t, db.options())
	if limit := b.Space().MaxMessageBytes; limit < 3*bodyBytes || limit >= 262144 {
		t.Errorf("the largest message has %d bytes", limit)
	}
	b.apply(fill()...)
	db.wantRows("filled", 3*bodies)

	// One write acknowledges most of the queue, and gives the log's messages another subscription.
	const second store.DestID = 4
	ops := []store.Op{subscription(second), {Kind: store.DropDestination, Dest: subscriptionID}}
	for seq := store.Seq(1); seq < bodies; seq++ {
		ops = append(ops, remove(queueID, seq), reference(second, seq, logID))
	}
	b.apply(ops...)
	page := must.Get(b.Page(store.PageRequest{Dest: second, To: ^store.Seq(0)}))(t)
	isDangling := func(s store.Stored) bool { return s.Message == nil }
	if left := b.seqs(queueID); len(page) != bodies-1 || slices.ContainsFunc(page, isDangling) ||
		!slices.Equal(left, []store.Seq{bodies}) {
		t.Errorf("the queue has %v, and the subscription %d references", left, len(page))
	}

	b.apply(put(queueID, bodies+1, int(b.Space().MaxMessageBytes)))
	b.apply(store.Op{Kind: store.DropDestination, Dest: queueID},
		store.Op{Kind: store.DropDestination, Dest: second})
	db.wantRows("dropped", 0)
	if used := db.number("SELECT log_bytes FROM hopwire_state"); used != 0 {
		t.Errorf("the logs count %d bytes", used)
	}
}

// A trigger makes one transaction of the write fail for good, which ends the master.
func TestAWriteInPartsIsWholeOrAbsentWhereverItsMasterEnds(t *testing.T) {
	t.Parallel()
	db := startMariaDB(t, smallTransactions...)
	outcomes := map[int]int{}
	for failAt, isCut := int64(1), true; isCut; failAt += 23 {
		o := db.options()
		o.TablePrefix = fmt.Sprintf("w%d_", failAt)
		b := open(t, o)
		state := o.TablePrefix + "hopwire_state"
		db.exec(fmt.Sprintf(`CREATE TRIGGER cut BEFORE UPDATE ON %s FOR EACH ROW
			IF NEW.commits = %d THEN SIGNAL SQLSTATE '45000'; END IF`, state, failAt))
		isCut = receive(t, b.start(fill()...)) != nil
		_ = b.Close() // it never fails
		db.exec("DROP TRIGGER cut")

		b = open(t, o)
		headers := len(must.Get(b.Headers())(t))
		rows := db.number("SELECT COUNT(*) FROM " + o.TablePrefix + "hopwire_message")
		staged := db.number("SELECT COUNT(*) FROM " + o.TablePrefix + "hopwire_entry WHERE kind = 8")
		if rows != int64(headers*bodies) || (headers != 0 && headers != 3) || staged != 0 {
			t.Fatalf("cut at transaction %d: %d headers, %d rows, %d staged", failAt, headers, rows, staged)
		}
		outcomes[headers]++
		_ = b.Close() // it never fails
	}
	if outcomes[0] == 0 || outcomes[3] < 3 {
		t.Errorf("the write was absent %d times, and whole %d times", outcomes[0], outcomes[3])
	}
}

// stagedDeletion is version 1 of a part, which deletes the messages 1 and 2 of destination 1.
const stagedDeletion = "" +
	"3a7f0301010953746174656d656e7401ff8000010301064368616e676501040001074e756d6265727301ff8400" +
	"010656616c75657301ff8800000018ff83020101095b5d5b5d696e74363401ff840001ff8200000cff81020102" +
	"ff8200010400001aff870201010b5b5d5b5d5b5d75696e743801ff880001ff8600000cff85020102ff8600010a" +
	"00000bff80020301020102010600"

func TestAStagedPartOfVersion1IsRun(t *testing.T) {
	t.Parallel()
	db := startMariaDB(t)
	b := open(t, db.options())
	b.apply(header(queueID, message.Queue), put(queueID, 1, 9), put(queueID, 2, 9), put(queueID, 3, 9))
	_ = b.Close() // it never fails
	for _, e := range []struct {
		kind        int
		name, value string
	}{
		{8, "1/0", stagedDeletion},
		{8, "1/progress", hex.EncodeToString([]byte(`{"next":0,"parts":1}`))},
		{3, "unfinished write", hex.EncodeToString([]byte("start Hopwire 0.10.0 or later"))},
	} {
		db.exec(fmt.Sprintf("INSERT INTO hopwire_entry VALUES"+
			" (0, %d, UNHEX(SHA2('%[2]s', 256)), '%[2]s', UNHEX('%[3]s'), 0)", e.kind, e.name, e.value))
	}
	if got := open(t, db.options()).seqs(queueID); !slices.Equal(got, []store.Seq{3}) {
		t.Errorf("the queue has %v, want only message 3", got)
	}
}
