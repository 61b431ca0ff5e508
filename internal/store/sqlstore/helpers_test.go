package sqlstore_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/store"
	"hopwire/internal/store/sqlstore"
	"hopwire/test/kit/wait"
)

// broker is an open store with what its callbacks have reported.
type broker struct {
	*sqlstore.Store
	t     testing.TB
	log   *wait.Output
	fatal chan error
}

// begin calls Open in the background. The channel gets its error.
func begin(t testing.TB, o options) (*broker, chan error) {
	b := &broker{t: t, log: &wait.Output{}, fatal: make(chan error, 10)}
	say := func(kind string) func(string) {
		return func(line string) { fmt.Fprintf(b.log, "%s: %s\n", kind, line) }
	}
	o.OnWait, o.OnOutage, o.OnWarning = say("wait"), say("outage"), say("warning")
	o.OnUnreachable = say("unreachable")
	o.OnFatal = func(err error) { b.fatal <- err }
	ctx, cancel := context.WithCancel(context.Background())
	opened, ended := make(chan error, 1), make(chan struct{})
	go func() {
		defer close(ended)
		var err error
		b.Store, err = sqlstore.Open(ctx, o.dialect(), o.Options)
		opened <- err
	}()
	t.Cleanup(func() {
		cancel()
		if receive(t, ended) == struct{}{} && b.Store != nil {
			_ = b.Close() // it never fails
		}
	})
	return b, opened
}

func open(t testing.TB, o options) *broker {
	t.Helper()
	b, opened := begin(t, o)
	if err := receive(t, opened); err != nil {
		t.Fatal(err)
	}
	return b
}

func receive[T any](t testing.TB, c <-chan T) (v T) {
	t.Helper()
	select {
	case v = <-c:
	case <-time.After(wait.Timeout):
		t.Fatal("nothing happened within", wait.Timeout)
	}
	return v
}

func (b *broker) awaitLog(text string) {
	b.t.Helper()
	wait.For(b.t, wait.Timeout, text, func() (string, bool) {
		return b.log.String(), strings.Contains(b.log.String(), text)
	})
}

func (b *broker) apply(ops ...store.Op) {
	b.t.Helper()
	if err := receive(b.t, b.start(ops...)); err != nil {
		b.t.Fatal(err)
	}
}

// start calls Apply in the background.
func (b *broker) start(ops ...store.Op) chan error {
	done := make(chan error, 1)
	go func() { done <- b.Apply([]*store.Batch{{Ops: ops}}) }()
	return done
}

// seqs returns the sequences that a destination has.
func (b *broker) seqs(id store.DestID) (seqs []store.Seq) {
	b.t.Helper()
	page, err := b.Page(store.PageRequest{Dest: id, To: ^store.Seq(0)})
	if err != nil {
		b.t.Fatal(err)
	}
	for _, st := range page {
		seqs = append(seqs, st.Seq)
	}
	return seqs
}

func header(id store.DestID, kind message.Kind) store.Op {
	return store.Op{Kind: store.PutHeader, Header: &store.Header{ID: id, Head: 1, Reserved: 1 << 40,
		Destination: message.Destination{Kind: kind, Name: fmt.Sprint("d", id)}}}
}

func subscription(id store.DestID) store.Op {
	op := header(id, message.Topic)
	op.Header.Subscription = &store.Subscription{ClientID: "c", Name: fmt.Sprint(id)}
	return op
}

func put(id store.DestID, seq store.Seq, bytes int) store.Op {
	return store.Op{Kind: store.PutMessage, Dest: id, Seq: seq,
		Message: &message.Message{Content: make([]byte, bytes)}}
}

func reference(id store.DestID, seq store.Seq, log store.DestID) store.Op {
	return store.Op{Kind: store.PutReference, Dest: id, Seq: seq, Source: log}
}

func remove(id store.DestID, seq store.Seq) store.Op {
	return store.Op{Kind: store.DeleteMessage, Dest: id, Seq: seq}
}
