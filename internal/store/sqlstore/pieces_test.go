package sqlstore_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"hopwire/internal/domain/message"
	"hopwire/internal/store"
	"hopwire/test/kit/mariadb"
	"hopwire/test/kit/must"
)

// max_allowed_packet and lowLimit are the lowest that the manual allows. largeBody is above both.
var (
	loggedRows = []string{"log-bin=log", "server-id=1", "binlog-format=ROW", "sync-binlog=0",
		"max-allowed-packet=1048576"}
	largeBody = func() []byte {
		body := make([]byte, 1_300_000)
		_, _ = rand.NewChaCha8([32]byte{}).Read(body) // it never fails
		return body
	}()
)

const lowLimit, highLimit = 1 << 20, 1 << 30

// setLimit sets max_binlog_cache_size. A session keeps the limit that it has begun with, so the
// broker's sessions are ended.
func (db *database) setLimit(bytes int) {
	db.exec(fmt.Sprint("SET GLOBAL max_binlog_cache_size = ", bytes))
	for id := int64(0); ; {
		id = db.number(fmt.Sprintf(`SELECT COALESCE(MIN(id), 0) FROM information_schema.processlist
			WHERE user = '%s' AND id > %d`, mariadb.User, id))
		if id == 0 {
			return
		}
		_, _ = db.maria.Admin.Exec(fmt.Sprint("KILL ", id)) // it may have ended by itself
	}
}

func withLargeBody(op store.Op) store.Op {
	op.Message = &message.Message{Content: largeBody}
	return op
}

func (b *broker) wantLargeBody(id store.DestID) {
	b.t.Helper()
	page := must.Get(b.Page(store.PageRequest{Dest: id, To: ^store.Seq(0)}))(b.t)
	if len(page) != 1 || page[0].Message == nil || !bytes.Equal(page[0].Message.Content, largeBody) {
		b.t.Fatalf("destination %d does not have the one large message, whole, in %d rows", id, len(page))
	}
}

// leftovers counts the staged entries, and the rows that continue a value.
func (db *database) leftovers(prefix string) int64 {
	return db.number(fmt.Sprintf(`SELECT COUNT(*) FROM (SELECT part FROM %[1]shopwire_message
		UNION ALL SELECT part + (kind = 8) FROM %[1]shopwire_entry
		UNION ALL SELECT part FROM %[1]shopwire_job) p WHERE part > 0`, prefix))
}

func TestValuesAboveALoweredLimitAreWrittenAndDeleted(t *testing.T) {
	t.Parallel()
	const second, deadLetters store.DestID = 4, 5
	db := startMariaDB(t, loggedRows...)
	job := &store.Job{ID: 1, Message: &message.Message{Content: largeBody}}
	retained := store.Op{Kind: store.PutRecord, Name: "retained/t"}
	b := open(t, db.options())
	b.apply(header(queueID, message.Queue), header(deadLetters, message.Queue),
		header(logID, message.Topic), subscription(subscriptionID), subscription(second),
		withLargeBody(put(queueID, 1, 0)), withLargeBody(put(logID, 1, 0)),
		reference(subscriptionID, 1, logID), reference(second, 1, logID), withLargeBody(retained))
	db.setLimit(lowLimit)

	// The running broker has admitted this job, and learns of the limit only by writing it.
	b.apply(store.Op{Kind: store.PutJob, Job: job})
	if limit := b.Space().MaxMessageBytes; limit == 0 || limit >= int64(len(largeBody)) {
		t.Errorf("the broker goes on admitting messages of %d bytes", limit)
	}
	_ = b.Close() // it never fails

	b = open(t, db.options())
	jobs := must.Get(b.Jobs(store.JobRequest{ID: 1}))(t).Jobs
	if len(jobs) != 1 || !bytes.Equal(jobs[0].Message.Content, largeBody) {
		t.Errorf("the job is not whole")
	}
	b.apply(remove(queueID, 1), withLargeBody(put(deadLetters, 1, 0)), remove(subscriptionID, 1))
	b.wantLargeBody(deadLetters)
	b.wantLargeBody(second) // the first subscription has not taken any of its rows along

	b.apply(withLargeBody(retained), remove(second, 1), store.Op{Kind: store.DeleteJob, Job: job})
	records := must.Get(store.AllRecords(b))(t)
	if len(records) != 1 || !bytes.Equal(records[0].Message.Content, largeBody) {
		t.Errorf("the replaced record is not whole")
	}
	b.apply(store.Op{Kind: store.DeleteRecord, Name: retained.Name},
		store.Op{Kind: store.DropDestination, Dest: deadLetters})
	db.wantRows("emptied", 0)
	if left, used := db.leftovers(""), b.Space().UsedBytes; left != 0 || used != 0 {
		t.Errorf("%d rows and %d bytes are left", left, used)
	}
}

// The write makes a dead letter of a large message. A trigger makes one of its transactions fail
// for good, which ends the master.
func TestAWriteInPiecesIsWholeOrAbsentWhereverItsMasterEnds(t *testing.T) {
	t.Parallel()
	const deadLetters store.DestID = 5
	db := startMariaDB(t, loggedRows...)
	var outcomes []bool
	for failAt, isCut := int64(2), true; isCut; failAt += 3 {
		o := db.options()
		o.TablePrefix = fmt.Sprintf("w%d_", failAt)
		db.setLimit(highLimit)
		b := open(t, o)
		b.apply(header(queueID, message.Queue), header(deadLetters, message.Queue),
			withLargeBody(put(queueID, 1, 0)))
		db.setLimit(lowLimit)
		db.exec(fmt.Sprintf(`CREATE TRIGGER cut BEFORE UPDATE ON %shopwire_state FOR EACH ROW
			IF NEW.commits = %d THEN SIGNAL SQLSTATE '45000'; END IF`, o.TablePrefix, failAt))
		isCut = receive(t, b.start(remove(queueID, 1), withLargeBody(put(deadLetters, 1, 0)))) != nil
		_ = b.Close() // it never fails
		db.exec("DROP TRIGGER cut")

		b = open(t, o)
		hasMoved := len(b.seqs(queueID)) == 0
		holder, other := queueID, deadLetters
		if hasMoved {
			holder, other = deadLetters, queueID
		}
		b.wantLargeBody(holder)
		b.apply(remove(holder, 1))
		if left := db.leftovers(o.TablePrefix); left != 0 || len(b.seqs(other)) != 0 {
			t.Fatalf("cut at transaction %d: %d rows are left, and messages %v", failAt, left,
				b.seqs(other))
		}
		outcomes = append(outcomes, hasMoved)
		_ = b.Close() // it never fails
	}
	if first := slices.Index(outcomes, true); first < 1 || len(outcomes)-first < 4 {
		t.Errorf("too few cuts on either side of the moment at which it takes effect: %v", outcomes)
	}
}
