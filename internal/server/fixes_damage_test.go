package server

import (
	"context"
	"crypto/rand"
	"log/slog"
	"os"
	"path/filepath"
	"strings"

	"hopwire/client"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
	"hopwire/test/kit/must"
)

// These cases of TestFollowingTheFixOfEachReasonCodeMakesMessagesFlow need a message that cannot be
// read or forwarded.

var damageFixes = []fixCase{
	{message.Unreadable, "stop the broker and run hopwire repair FILE", onBrokers((*scene).damaged)},
	{message.NotEncodable, "delete the message that the log names, and send it again with shorter",
		onBrokers((*scene).longHeader)},
}

func (s *scene) damaged() {
	const sent = 100
	ctx, a := s.t.Context(), startFiled(s.t, "a", "")
	session := a.session(client.Transacted)
	p, err := session.Producer(ctx, client.Queue("Q"))
	must.OK(s.t, err)
	for range sent {
		body := make([]byte, 4000)
		_, _ = rand.Read(body) // it never fails
		must.OK(s.t, p.Send(ctx, client.NewBytes(body)))
	}
	must.OK(s.t, session.Commit(ctx))
	a.restart() // a start brings the log of the last run into a table
	end(s.t, a.Broker)
	s.damageLargestTable(a.DataFolder())
	a.restart()
	a.consume("Q")
	s.advised(a)

	end(s.t, a.Broker)
	setup, err := Load(filepath.Join(a.dir, "activemq.xml"),
		Options{Log: slog.New(slog.DiscardHandler)})
	must.OK(s.t, err)
	_, err = setup.Repair(ctx)
	must.OK(s.t, err)
	a.restart()
	x, err := a.Explain(ctx, "Q", "")
	must.OK(s.t, err)
	if n := x.Destination.Size; n < sent/2 || n >= sent {
		s.t.Errorf("%d of %d messages are left", n, sent)
	}
	k := a.consume("Q")
	for range x.Destination.Size {
		receive(s.t, k)
	}
}

func (s *scene) damageLargestTable(dir string) {
	tables, err := filepath.Glob(filepath.Join(dir, "db", "*.sst"))
	must.OK(s.t, err)
	var name string
	var largest []byte
	for _, table := range tables {
		data, err := os.ReadFile(table)
		must.OK(s.t, err)
		if len(data) > len(largest) {
			name, largest = table, data
		}
	}
	if len(largest) < 100_000 {
		s.t.Fatalf("the largest of %q has %d bytes", tables, len(largest))
	}
	largest[len(largest)/2] ^= 0x55
	must.OK(s.t, os.WriteFile(name, largest, 0o600))
}

func (s *scene) longHeader() {
	const tight = "?wireFormat.tightEncodingEnabled=true"
	b := startFiled(s.t, "b", strings.Replace(anyPort, ":0", ":0"+tight, 1))
	a := startFiled(s.t, "a", connectorTo(b.url()+tight, "", ""))
	k := b.consume("Q")
	id := a.send(operate.SendRequest{Destination: "Q", CorrelationID: strings.Repeat("c", 40_000)})
	s.advised(a)
	a.shows(id, func(ctx context.Context) (any, error) { return a.Events(ctx, 0) })
	done, err := a.Apply(manage.WithOperator(s.t.Context(), "alice"),
		operate.MessageRequest{Action: operate.Delete, Queue: "Q", IDs: []string{id}}, nil)
	if err != nil || done.Done != 1 {
		s.t.Fatalf("the deletion gives %+v, %v", done, err)
	}
	a.send(operate.SendRequest{Destination: "Q", CorrelationID: "c"})
	receive(s.t, k)
}
