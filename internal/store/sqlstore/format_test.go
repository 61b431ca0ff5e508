package sqlstore_test

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"hopwire/internal/domain/message"
	"hopwire/internal/store"
)

var writeSample = flag.String("write-sample", "", "write a sample of the tables to this file;"+
	" select one dialect with -run")

// sample returns operations that use every table and every kind of entry.
func sample() []store.Op {
	text := func(op store.Op, content string) store.Op {
		op.Message.Content = []byte(content)
		return op
	}
	queue, expiring := header(1, message.Queue), text(put(1, 2, 0), "second")
	queue.Header.Count, queue.Header.Bytes, expiring.Message.Expiration = 2, 2059, 77
	branch := store.Op{Kind: store.PutHeader, Header: &store.Header{ID: 4, Head: 1, Reserved: 2,
		Count: 1, Bytes: 1032,
		Prepared: &store.Prepared{ID: message.TransactionID{XA: true, Global: "g", Branch: "b"}}}}
	producer := message.ProducerID{Connection: "ID:p", Session: 1, Value: 2}
	return []store.Op{queue, text(put(1, 1, 0), "first"), expiring,
		{Kind: store.SetRedelivery, Dest: 1, Seq: 1, Count: 3},
		header(2, message.Topic), subscription(3), text(put(2, 5, 0), "news"), reference(3, 5, 2),
		branch, text(put(4, 1, 0), "prepared"),
		{Kind: store.PutDedup, Dest: 1, Peer: "peer", Dedup: store.DedupRecord{N: 1, Key: store.Key{1}}},
		{Kind: store.PutDedup, Dest: 1, Peer: "peer", Dedup: store.DedupRecord{N: 2, Key: store.Key{2}}},
		{Kind: store.DropDedup, Dest: 1, Peer: "peer", Dedup: store.DedupRecord{N: 2}},
		{Kind: store.PutProducerSeq, Dest: 1, Count: 64,
			ID: &message.MessageID{Producer: producer, Sequence: 8}},
		{Kind: store.PutMeta, Name: "brokerId", Value: []byte("ID:sample")},
		text(store.Op{Kind: store.PutRecord, Name: "retained/t", Message: &message.Message{}}, "kept"),
		{Kind: store.PutJob, Job: &store.Job{Due: 99, ID: 6,
			Message: &message.Message{Destination: queue.Header.Destination, Content: []byte("later")}}}}
}

const sampleContent = `1 d1: 1 first 3, 2 second 0,
2 d2: 5 news 0,
3 d3: 5 news 0,
4 : 1 prepared 0,
subscription 3, branch g, expired [{1 2 77}], peer 3 2 2, ID:p true, ID:sample, retained/t kept
job 6 at 99: later, 1 in all`

// describe reads everything that sample has put.
func describe(b *broker) string {
	var text strings.Builder
	headers, err := b.Headers()
	for _, h := range headers {
		page, pageErr := b.Page(store.PageRequest{Dest: h.ID, To: h.Reserved})
		err = errors.Join(err, pageErr)
		fmt.Fprintf(&text, "%d %s:", h.ID, h.Destination.Name)
		for _, st := range page {
			fmt.Fprintf(&text, " %d %s %d,", st.Seq, st.Message.Content, st.Redelivery)
		}
		text.WriteString("\n")
	}
	expired, err1 := b.Expired(nil, 100, 10)
	dedup, err2 := b.Dedup(1)
	id, err3 := b.Meta("brokerId")
	records, err4 := store.AllRecords(b)
	jobs, err5 := b.Jobs(store.JobRequest{Destination: headers[0].Destination, Until: 99})
	totals, err6 := b.JobTotals()
	if err := errors.Join(err, err1, err2, err3, err4, err5, err6); err != nil {
		b.t.Fatal(err)
	}
	peer, window, job := dedup.Peers[0], dedup.Producers[0], jobs.Jobs[0]
	fmt.Fprintf(&text, "subscription %s, branch %s, expired %v, %s %d %d %d, %s %v, %s, %s %s\n",
		headers[2].Subscription.Name, headers[3].Prepared.ID.Global, expired, peer.Peer, peer.Next,
		peer.List[0].N, peer.List[0].Key[0], window.Producer.Connection, window.Window.Has(8), id,
		records[0].Key, records[0].Message.Content)
	fmt.Fprintf(&text, "job %d at %d: %s, %d in all", job.ID, job.Due, job.Message.Content,
		totals[0].Count)
	return text.String()
}

// Each file was written by the commit that introduced its format, and must never change.
func TestTablesOfFormat1OpenWhole(t *testing.T) {
	t.Parallel()
	checkSample(t, "format1.sql")
}

func TestTablesThatTheReleaseWroteOpenWhole(t *testing.T) {
	t.Parallel()
	checkSample(t, "format1-0.3.0.sql")
}

func checkSample(t *testing.T, file string) {
	onEach(t, func(t *testing.T, db *database) {
		sql, err := os.ReadFile(db.either("testdata/"+file, "testdata/mysql-"+file))
		if err != nil {
			t.Fatal(err)
		}
		db.exec(string(sql))
		b := open(t, db.options())
		if got := describe(b); got != sampleContent {
			t.Errorf("got\n%s\nwant\n%s", got, sampleContent)
		}
		b.apply(remove(3, 5), put(1, 3, 10))
		if len(b.seqs(2)) != 0 || len(b.seqs(1)) != 3 {
			t.Errorf("after a write the log has %v and the queue %v", b.seqs(2), b.seqs(1))
		}
	})
}

func TestTheSampleIsReadAsItWasWritten(t *testing.T) {
	t.Parallel()
	onEach(t, func(t *testing.T, db *database) {
		b := open(t, db.options())
		b.apply(sample()...)
		if got := describe(b); got != sampleContent {
			t.Fatalf("got\n%s\nwant\n%s", got, sampleContent)
		}
		if *writeSample == "" {
			return
		}
		_ = b.Close() // it never fails
		dump := db.dumpPostgreSQL
		if db.maria != nil {
			dump = db.dumpMySQL
		}
		if err := os.WriteFile(*writeSample, dump(), 0o644); err != nil {
			t.Fatal(err)
		}
	})
}

// dumpPostgreSQL returns statements that create and fill the tables.
func (db *database) dumpPostgreSQL() []byte {
	sql, err := os.ReadFile("../postgres/schema.sql")
	if err != nil {
		db.t.Fatal(err)
	}
	sql = append(sql, "\nDELETE FROM hopwire_state;\nDELETE FROM hopwire_lease;\n"...)
	for _, table := range tables {
		rows, _ := db.admin.Query(db.t.Context(), fmt.Sprintf(`SELECT format(
			E'INSERT INTO %[1]s SELECT (%%L::%[1]s).*;\n', r) FROM %[1]s r`, "hopwire_"+table))
		lines, err := pgx.CollectRows(rows, pgx.RowTo[string])
		if err != nil {
			db.t.Fatal(err)
		}
		sql = append(sql, strings.Join(lines, "")...)
	}
	return sql
}
