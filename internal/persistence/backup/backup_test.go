package backup

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"hopwire/internal/broker/journal"
	"hopwire/internal/domain/message"
	"hopwire/internal/store"
	"hopwire/internal/store/disk"
	"hopwire/internal/store/mem"
	"hopwire/internal/store/postgres"
	"hopwire/internal/store/record"
	"hopwire/internal/store/sqlstore"
	"hopwire/internal/store/storetest"
	"hopwire/test/kit/must"
	dbserver "hopwire/test/kit/postgres"
)

var update = flag.Bool("update", false, "write the sample of the current format")

var (
	made   = time.Date(2026, time.March, 1, 12, 0, 0, 0, time.UTC)
	orders = message.Destination{Kind: message.Queue, Name: "ORDERS"}
	prices = message.Destination{Kind: message.Topic, Name: "PRICES"}
	news   = message.Destination{Kind: message.Topic, Name: "NEWS"}
)

func openDisk(t testing.TB) store.Store {
	t.Helper()
	st, err := disk.Open(t.Context(), disk.Options{Dir: t.TempDir(), ReserveBytes: -1})
	must.OK(t, err)
	t.Cleanup(func() { must.OK(t, st.Close()) })
	return st
}

func backUp(t testing.TB, st store.Store) []byte {
	t.Helper()
	var out bytes.Buffer
	must.OK(t, Write(t.Context(), &out, st, Info{Broker: "b", Version: "1.0", Time: made}))
	return out.Bytes()
}

func restore(t testing.TB, data []byte, st store.Store) (*Summary, error) {
	return Restore(t.Context(), bytes.NewReader(data), st, RestoreOptions{Now: made})
}

func text(to message.Destination, n int64) *message.Message {
	producer := message.ProducerID{Connection: "ID:client", Session: 1, Value: 1}
	return &message.Message{ID: message.MessageID{Producer: producer, Sequence: n}, Producer: producer,
		Destination: to, Persistent: true, Expiration: n % 2 * 4_000_000_000_000,
		Content: slices.Clip(fmt.Appendf(nil, "message %d", n))}
}

// The ids of the sample's destinations.
const (
	queueID store.DestID = iota + 1
	pricesID
	newsID
	firstID
	patternID
	branchID
)

// sample returns a store with one of everything. The stored samples depend on it.
func sample(t testing.TB) *mem.Store {
	urgent := store.Seq(message.BandStart(message.PriorityBand(9)))
	bands := []store.Band{{Head: urgent + 1, Reserved: urgent + 100}}
	size := text(orders, 1).Size()
	header := func(h store.Header) store.Op {
		h.Head = 1
		if h.Reserved == 0 {
			h.Reserved = 100
		}
		h.Bytes = h.Count * size
		return store.Op{Kind: store.PutHeader, Header: &h}
	}
	put := func(id store.DestID, seq store.Seq, to message.Destination, n int64) store.Op {
		return store.Op{Kind: store.PutMessage, Dest: id, Seq: seq, Message: text(to, n)}
	}
	refer := func(id store.DestID, seq store.Seq, log store.DestID, n int64) store.Op {
		return store.Op{Kind: store.PutReference, Dest: id, Seq: seq, Source: log,
			Expiration: text(prices, n).Expiration}
	}
	dedup := func(kind store.OpKind, peer message.BrokerID, n uint64) store.Op {
		return store.Op{Kind: kind, Dest: queueID, Peer: peer,
			Dedup: store.DedupRecord{N: n, Key: store.Key{byte(n)}}}
	}
	st := mem.New()
	must.OK(t, st.Apply([]*store.Batch{{Ops: []store.Op{
		{Kind: store.PutMeta, Name: MetaBrokerID, Value: []byte("ID:b-1")},
		{Kind: store.PutMeta, Name: journal.MetaNextSequence, Value: []byte("100000")},
		header(store.Header{ID: queueID, Destination: orders, Count: 3, Bands: bands, DeliveredBelow: 2,
			ForwardedBelow: map[message.BrokerID]store.Seq{"ID:peer": 3}}),
		put(queueID, 1, orders, 1), put(queueID, 2, orders, 2), put(queueID, urgent+3, orders, 3),
		{Kind: store.SetRedelivery, Dest: queueID, Seq: 1, Count: 2},
		header(store.Header{ID: pricesID, Destination: prices}),
		header(store.Header{ID: newsID, Destination: news}),
		header(store.Header{ID: firstID, Destination: prices, Count: 1,
			Subscription: &store.Subscription{ClientID: "c", Name: "first", Selector: "a > 1"}}),
		header(store.Header{ID: patternID, Count: 2, Bands: bands,
			Destination:  message.Destination{Kind: message.Topic, Name: ">"},
			Subscription: &store.Subscription{ClientID: "c", Name: "all", NoLocal: true}}),
		put(pricesID, 7, prices, 4), refer(firstID, 7, pricesID, 4),
		refer(patternID, urgent+7, pricesID, 4),
		put(newsID, 7, news, 5), refer(patternID, 7, newsID, 5), // the same position in another log
		{Kind: store.SetRedelivery, Dest: patternID, Seq: urgent + 7, Count: 1},
		header(store.Header{ID: branchID, Count: 1, Reserved: 2, Prepared: &store.Prepared{Time: 5,
			ID:   message.TransactionID{XA: true, FormatID: 1, Global: "global", Branch: "branch"},
			Acks: []store.AckRef{{Dest: queueID, Seq: 2, Size: size}}}}),
		put(branchID, 1, orders, 6),
		dedup(store.PutDedup, "ID:peer", 4), dedup(store.PutDedup, "ID:peer", 6),
		dedup(store.PutDedup, "ID:gone", 1), dedup(store.DropDedup, "ID:gone", 2),
		{Kind: store.PutProducerSeq, Dest: queueID, ID: &text(orders, 1).ID, Count: 64},
		{Kind: store.PutProducerSeq, Dest: queueID, ID: &text(orders, 3).ID, Count: 64},
		{Kind: store.PutJob, Job: &store.Job{Due: 9000, ID: 8, Fired: 2,
			Kind: store.JobSeries, Message: text(orders, 7)}},
		{Kind: store.PutRecord, Name: "retained/PRICES", Message: text(prices, 8)},
		{Kind: store.PutRecord, Name: "mqtt/session", Value: []byte("state")},
	}}}))
	return st
}

const sampleTotals = "6 messages, 1 queue, 2 durable subscriptions, 1 prepared transaction," +
	" 1 scheduled message, 2 retained or MQTT records, 3 duplicate-detection records"

// dump lists what a broker can read of a store, except the broker sequence. The messages of topic
// logs appear in their subscriptions.
func dump(t testing.TB, st store.Store) (lines []string) {
	t.Helper()
	add := func(format string, args ...any) { lines = append(lines, fmt.Sprintf(format, args...)) }
	whole := func(m *message.Message) string {
		if m == nil {
			return "no message"
		}
		rec, _ := record.AppendMessage(nil, nil, m, record.Inline)
		return string(slices.Concat(rec, m.Properties, m.Content))
	}
	v, err := st.Snapshot()
	must.OK(t, err)
	names, err := v.MetaNames()
	must.OK(t, errors.Join(err, v.Close()))
	for _, name := range names {
		value, err := st.Meta(name)
		must.OK(t, err)
		if name != journal.MetaNextSequence {
			add("meta %s %q", name, value)
		}
	}
	headers, err := st.Headers()
	must.OK(t, err)
	for _, h := range headers {
		add("header %d %x %v", h.ID, record.AppendHeader(nil, &h), record.DefinitionOf(&h))
		page, err := st.Page(store.PageRequest{Dest: h.ID, To: math.MaxUint64})
		must.OK(t, err)
		for i := 0; i < len(page) && !h.IsLog(); i++ {
			add("%d %d %v %s", page[i].Seq, page[i].Redelivery, page[i].Damage, whole(page[i].Message))
		}
		state, err := st.Dedup(h.ID)
		must.OK(t, err)
		add("peers %v", state.Peers)
		for _, p := range state.Producers {
			add("producer %v %x", p.Producer, p.Window.Append(nil))
		}
	}
	totals, err := st.JobTotals()
	must.OK(t, err)
	for _, total := range totals {
		page, err := st.Jobs(store.JobRequest{Destination: total.Destination, Until: math.MaxInt64})
		must.OK(t, err)
		for _, j := range page.Jobs {
			add("job %v %d %d %d %s", j.JobKey, j.Kind, j.Fired, j.Subscription, whole(j.Message))
		}
	}
	records, err := store.AllRecords(st)
	must.OK(t, err)
	for _, r := range records {
		add("record %q %q %s", r.Key, r.Value, whole(r.Message))
	}
	expired, err := st.Expired(nil, math.MaxInt64, 1<<20)
	must.OK(t, err)
	add("expiring %v", expired)
	return lines
}

func same(t testing.TB, got, want store.Store) {
	t.Helper()
	a, b := dump(t, got), dump(t, want)
	for i := range min(len(a), len(b)) {
		if a[i] != b[i] {
			t.Fatalf("line %d is %.400q, want %.400q", i, a[i], b[i])
		}
	}
	if len(a) != len(b) {
		t.Fatalf("there are %d lines, want %d", len(a), len(b))
	}
}

// moveThrough restores a backup of each store into the next, and compares all with the first.
func moveThrough(t *testing.T, stores ...store.Store) {
	t.Helper()
	for i, to := range stores[1:] {
		s, err := restore(t, backUp(t, stores[i]), to)
		if err != nil || s.LossCount > 0 {
			t.Fatalf("restore %d: %+v, %v", i, s, err)
		}
		same(t, to, stores[0])
	}
}

func TestRandomContentSurvivesAMoveBetweenKindsOfStores(t *testing.T) {
	t.Parallel()
	for seed := range uint64(3) {
		from := mem.New()
		must.OK(t, from.Apply(storetest.Batches(seed, 150)))
		moveThrough(t, from, openDisk(t), mem.New())
	}
}

// A sample is never written again once its format is released.
func TestTheSampleOfFormat1IsRestored(t *testing.T) {
	t.Parallel()
	if *update {
		must.OK(t, os.WriteFile(fmt.Sprintf("testdata/format%d.backup", Format), backUp(t, sample(t)),
			0o644))
	}
	data, err := os.ReadFile("testdata/format1.backup")
	must.OK(t, err)
	to := openDisk(t)
	s, err := restore(t, data, to)
	must.OK(t, err)
	same(t, to, sample(t))
	if s.String() != sampleTotals || s.Broker != "b" || s.BrokerID != "ID:b-1" ||
		!s.Time.Equal(made) || s.Bytes != int64(len(data)) {
		t.Errorf("the summary is %s: %+v", s, *s)
	}
}

// Topics of many pages, of which some have messages too large for a cursor to keep.
func TestLongTopicsAreWrittenOnceForAllSubscriptions(t *testing.T) {
	t.Parallel()
	const logs, messages = 40, 3 * pageCount
	var ops []store.Op
	for id := range store.DestID(logs) {
		ops = append(ops, store.Op{Kind: store.PutHeader, Header: &store.Header{ID: 10 + id, Head: 1,
			Reserved: messages + 1, Destination: message.Destination{Kind: message.Topic,
				Name: fmt.Sprint(id)}}})
	}
	for id := range store.DestID(2) {
		ops = append(ops, store.Op{Kind: store.PutHeader, Header: &store.Header{ID: 1 + id, Head: 1,
			Reserved: messages + 1, Count: messages, Destination: prices,
			Subscription: &store.Subscription{Name: fmt.Sprint(id)}}})
	}
	r := rand.New(rand.NewPCG(1, 2))
	for seq := store.Seq(1); seq <= messages; seq++ {
		log, m := 10+store.DestID(r.IntN(logs)*r.IntN(2)), text(prices, 2*int64(seq))
		if seq%pageCount == 0 {
			m.Content = make([]byte, topicBytes/logs+1)
		}
		ops = append(ops, store.Op{Kind: store.PutMessage, Dest: log, Seq: seq, Message: m},
			store.Op{Kind: store.PutReference, Dest: 1, Seq: seq, Source: log},
			store.Op{Kind: store.PutReference, Dest: 2, Seq: seq, Source: log})
	}
	from := mem.New()
	must.OK(t, from.Apply([]*store.Batch{{Ops: ops}}))
	moveThrough(t, from, openDisk(t), mem.New())
	if s, err := Verify(t.Context(), bytes.NewReader(backUp(t, from)), nil); err != nil ||
		s.Messages != messages {
		t.Errorf("the backup has %v, %v; want %d messages", s, err, messages)
	}
}

func TestEveryTruncatedOrChangedBackupIsRefusedAndLeavesNoUsableStore(t *testing.T) {
	t.Parallel()
	good := backUp(t, sample(t))
	refuse := func(what string, data []byte) {
		st := mem.New()
		_, err := restore(t, data, st)
		if err == nil || strings.Contains(err.Error(), "\n") || CheckComplete(st) == nil {
			t.Fatalf("%s: the error is %v, and the store's %v", what, err, CheckComplete(st))
		}
	}
	for i := range good {
		refuse(fmt.Sprint("cut at ", i), good[:i])
		changed := bytes.Clone(good)
		changed[i] ^= 1 << (i % 8)
		refuse(fmt.Sprint("changed at ", i), changed)
	}
	refuse("twice", slices.Concat(good, good))
	in, err := newFrameReader(bytes.NewReader(good))
	for must.OK(t, err); in.offset < int64(len(good)); {
		_, err := in.next()
		must.OK(t, err)
		refuse(fmt.Sprint("no frame at ", in.start), slices.Concat(good[:in.start], good[in.offset:]))
	}
}

func TestARefusalSaysWhatIsWrong(t *testing.T) {
	t.Parallel()
	good := backUp(t, sample(t))
	for data, want := range map[string]string{
		"":                             "the backup is empty",
		"<beans>":                      "this is not a backup",
		"hopwire backup 2\n":           "has format 2, but this version reads formats up to 1",
		string(good[:100]):             "incomplete: it ends after 100 bytes",
		string(good[:17]) + "12345678": "damaged at byte 17: a checksum is wrong",
	} {
		if _, err := Verify(t.Context(), strings.NewReader(data), nil); err == nil ||
			!strings.Contains(err.Error(), want) {
			t.Errorf("%.30q: %v, want %q", data, err, want)
		}
	}
}

func TestAFailedWriteEndsTheBackupWithItsReason(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancelCause(t.Context())
	cancel(errors.New("the broker is stopping"))
	var out bytes.Buffer
	if err := Write(ctx, &out, sample(t), Info{}); err == nil {
		t.Fatal("a cancelled backup succeeded")
	}
	const want = "the backup was not finished: the broker is stopping"
	if _, err := Verify(t.Context(), &out, nil); err == nil || err.Error() != want {
		t.Errorf("the error is %v, want %q", err, want)
	}
}

func TestAStoreWithDataIsNotChanged(t *testing.T) {
	t.Parallel()
	for name, op := range map[string]store.Op{
		"queue":  {Kind: store.PutHeader, Header: &store.Header{ID: 1, Destination: orders}},
		"record": {Kind: store.PutRecord, Name: "mqtt/x"},
		"job": {Kind: store.PutJob, Job: &store.Job{ID: 1,
			Message: text(orders, 1)}},
	} {
		st := mem.New()
		must.OK(t, st.Apply([]*store.Batch{{Ops: []store.Op{op}}}))
		before := st.CrashClone(0)
		if _, err := restore(t, backUp(t, sample(t)), st); !errors.Is(err, ErrNotEmpty) {
			t.Errorf("a store with a %s: %v", name, err)
		}
		same(t, st, before)
	}
}

// restoreOverAnUnfinishedOne interrupts a restore whose content has the same ids as the sample.
func restoreOverAnUnfinishedOne(t *testing.T, st store.Store) {
	other := sample(t)
	expiring := text(orders, 9)
	must.OK(t, other.Apply([]*store.Batch{{Ops: []store.Op{
		{Kind: store.PutMessage, Dest: queueID, Seq: 9, Message: expiring},
		{Kind: store.PutMeta, Name: "other", Value: []byte("x")}}}}))
	_, err := restore(t, backUp(t, other), st)
	must.OK(t, err)
	must.OK(t, st.Apply([]*store.Batch{{Ops: []store.Op{
		{Kind: store.PutMeta, Name: metaUnfinished, Value: []byte("1")}}}}))
	moveThrough(t, sample(t), st)
	must.OK(t, CheckComplete(st))
}

func TestARestoreReplacesAnUnfinishedOne(t *testing.T) {
	t.Parallel()
	restoreOverAnUnfinishedOne(t, openDisk(t))
}

func TestUnreadableMessagesAreReportedAndTheRestIsConsistent(t *testing.T) {
	t.Parallel()
	from := sample(t)
	from.Damage(queueID, 2, 3) // the prepared branch has acknowledged it
	from.Damage(newsID, 7, 8)
	from.Damage(branchID, 1, 2)
	data := backUp(t, from)
	_, err := Verify(t.Context(), bytes.NewReader(data), func(l *Loss) error { return l })
	if err == nil || !strings.HasPrefix(err.Error(), "queue://ORDERS: 1 message could not be read (") {
		t.Errorf("the first loss is %v", err)
	}
	to := mem.New()
	s, err := restore(t, data, to)
	must.OK(t, err)
	if s.LossCount != 3 || s.Messages != 3 || s.Losses[1].What != "subscription c:all to topic://>" {
		t.Errorf("%s, with the losses %v", s, s.Losses)
	}
	must.OK(t, to.Check())
	headers, err := to.Headers()
	must.OK(t, err)
	if p := headers[branchID-1].Prepared; p.Lost != 1 || len(p.Acks) != 0 {
		t.Errorf("the branch is %+v, want one lost send and no acknowledgement", p)
	}
}

// Otherwise all members of a group would give up their stores at the same time.
func TestADanglingReferenceDoesNotEndTheCopyOfAReplica(t *testing.T) {
	t.Parallel()
	from, to := openDisk(t), openDisk(t)
	_, err := restore(t, backUp(t, sample(t)), from)
	must.OK(t, err)
	must.OK(t, from.Apply([]*store.Batch{{Ops: []store.Op{{Kind: store.DropDestination,
		Dest: newsID}}}}))
	_, err = Verify(t.Context(), bytes.NewReader(backUp(t, from)), func(l *Loss) error { return l })
	if err == nil {
		t.Fatal("the backup reports no loss, so no reference is dangling")
	}
	var exported bytes.Buffer
	must.OK(t, Replicas{}.Export(t.Context(), &exported, from))
	must.OK(t, Replicas{}.Import(t.Context(), &exported, to))
}

// flakyLog is a store whose topic log of prices is damaged, except when a subscription reads it.
type flakyLog struct{ snapshot store.Snapshot }

func (f flakyLog) Snapshot() (store.Snapshot, error) { return flakyPages{f.snapshot}, nil }

type flakyPages struct{ store.Snapshot }

func (f flakyPages) Page(r store.PageRequest) ([]store.Stored, error) {
	if r.Dest == pricesID {
		return []store.Stored{{Seq: r.From, To: r.To,
			Damage: message.Errorf(message.Corrupt, "a block is damaged")}}, nil
	}
	return f.Snapshot.Page(r)
}

func TestAnExactCopyEndsAtDamageThatOnlyATopicLogReports(t *testing.T) {
	t.Parallel()
	snapshot, err := sample(t).Snapshot()
	must.OK(t, err)
	err = Replicas{}.Export(t.Context(), new(bytes.Buffer), flakyLog{snapshot})
	if message.KindOf(err) != message.Corrupt {
		t.Errorf("the copy lacks a message, and its result is %v", err)
	}
}

func TestEachRestoreContinuesAboveTheSequencesThatWereUsedBefore(t *testing.T) {
	t.Parallel()
	data, used := backUp(t, sample(t)), int64(100_000)
	for hour := range time.Duration(3) {
		st := mem.New()
		_, err := Restore(t.Context(), bytes.NewReader(data), st,
			RestoreOptions{Now: made.Add(hour * time.Hour)})
		must.OK(t, err)
		next, err := journal.ReadNextSequence(st)
		must.OK(t, err)
		if next <= used || store.Seq(next).Band() != 0 {
			t.Fatalf("restore %d continues at %d, and %d was used", hour, next, used)
		}
		used = next + 3600*1_000_000 // an hour at a million messages a second
	}
	if got := nextSequence(100_000, time.Unix(0, 0)); got != 100_000 {
		t.Errorf("with a clock that is not set, the sequence becomes %d", got)
	}
}

func TestContentSurvivesAMoveThroughPostgreSQL(t *testing.T) {
	t.Parallel()
	server, opened := dbserver.Start(t, "fsync=off"), 0
	open := func() store.Store {
		config, err := pgx.ParseConfig(server.URL())
		must.OK(t, err)
		opened++
		st, err := sqlstore.Open(t.Context(), &postgres.Database{Config: config}, sqlstore.Options{
			CreateTables: true, Lease: time.Minute, TablePrefix: fmt.Sprintf("t%d_", opened)})
		must.OK(t, err)
		t.Cleanup(func() { must.OK(t, st.Close()) })
		return st
	}
	moveThrough(t, sample(t), openDisk(t), open(), openDisk(t))
	restoreOverAnUnfinishedOne(t, open())
	for seed := range uint64(2) {
		from := mem.New()
		must.OK(t, from.Apply(storetest.Batches(seed, 150)))
		moveThrough(t, from, open(), mem.New())
	}
}
