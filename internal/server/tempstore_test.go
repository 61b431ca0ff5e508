package server

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"hopwire/client"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
	"hopwire/internal/store"
	"hopwire/internal/store/disk"
	"hopwire/test/kit/wait"
)

// narrow limits the memory for messages to 1 MiB.
const narrow = `<systemUsage><systemUsage><memoryUsage><memoryUsage limit="1 mb"/></memoryUsage>
	<tempUsage><tempUsage limit="64 mb"/></tempUsage></systemUsage></systemUsage>`

// floods sends up to 400 non-persistent messages of 10 KB. It returns the status once all have
// arrived or, unless all is set, once a send is blocked.
func floods(t *testing.T, b *Broker, all bool) *manage.Status {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), wait.Timeout)
	defer cancel()
	conn, err := client.Dial(ctx, "tcp://"+b.config.Name, client.WithDialer(b.Dial))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close(context.Background())
	s, err := conn.Session(ctx, client.AutoAck)
	if err != nil {
		t.Fatal(err)
	}
	p, err := s.Producer(ctx, client.Queue("Q"), client.NonPersistent())
	if err != nil {
		t.Fatal(err)
	}
	var sender sync.WaitGroup
	defer sender.Wait()
	defer cancel() // ends a send that is blocked
	sender.Go(func() {
		for range 400 {
			if p.Send(ctx, client.NewText(strings.Repeat("x", 10_000))) != nil {
				return
			}
		}
	})
	var st *manage.Status
	wait.For(t, wait.Timeout, "what became of them", func() (string, bool) {
		var err error
		if st, err = b.Status(context.Background()); err != nil {
			t.Fatal(err)
		}
		if len(st.Destinations) == 0 {
			return "no queue", false
		}
		d := st.Destinations[0]
		return fmt.Sprintf("%+v", d), all && d.Size == 400 || !all && d.Parked > 0
	})
	return st
}

// The temp store has the configured directory and limit, and is deleted at the start and the stop.
func TestTheTempStoreIsWhereTheFileSays(t *testing.T) {
	for _, c := range []struct{ attributes, content, where string }{
		{``, ``, "data/b/tmp_storage"},
		{`tmpDataDirectory="%s/elsewhere"`, ``, "elsewhere"},
		{
			`tmpDataDirectory="%s/elsewhere"`,
			`<tempDataStore><pListStoreImpl directory="%s/third" lazyInit="true"/></tempDataStore>`,
			"third",
		},
	} {
		dir := t.TempDir()
		in := func(text string) string { return strings.ReplaceAll(text, "%s", dir) }
		where := filepath.Join(dir, filepath.FromSlash(c.where), "b.hopwire")
		left := filepath.Join(where, "db", "left")
		err := errors.Join(os.MkdirAll(left, 0o700),
			os.WriteFile(filepath.Join(where, "spool"), nil, 0o600))
		if err != nil {
			t.Fatal(err)
		}
		attributes := in(`dataDirectory="%s/data" ` + c.attributes)
		b := run(t, attributes, narrow+in(c.content), Options{NoControl: true})
		if _, err := os.Stat(where); err == nil {
			t.Errorf("%s: what was left is there after the start", c.where)
		}
		st := floods(t, b, true)
		if d := st.Destinations[0]; d.Size != 400 || st.Spooled < 200 || st.TempLimitBytes != 64<<20 ||
			st.TempBytes == 0 {
			t.Errorf("%s: %+v with %d spooled, %d of %d bytes", c.where, d, st.Spooled, st.TempBytes,
				st.TempLimitBytes)
		}
		if _, err := os.Stat(filepath.Join(where, "db")); err != nil {
			t.Error(err)
		}
		b.Stop()
		if err := b.Wait(); err != nil {
			t.Error(err)
		}
		if _, err := os.Stat(where); err == nil {
			t.Errorf("%s: it is there after the stop", c.where)
		}
	}
}

// If another broker uses the temp store's directory, this one runs without and logs that.
func TestALockedDirectoryDisablesTheTempStore(t *testing.T) {
	dir := t.TempDir()
	other := disk.NewTempStore(disk.Options{Dir: filepath.Join(dir, "b.hopwire")})
	q := message.Destination{Kind: message.Queue, Name: "q"}
	if err := other.Apply([]*store.Batch{{Ops: []store.Op{
		{Kind: store.PutMessage, Dest: 1, Seq: 1, Message: &message.Message{Destination: q}},
		{Kind: store.PutHeader, Header: &store.Header{ID: 1, Destination: q, Reserved: 9}},
	}}}); err != nil {
		t.Fatal(err)
	}
	goesWithout(t, dir, "in use by")
	if page, err := other.Page(store.PageRequest{Dest: 1, To: 9}); err != nil || len(page) != 1 {
		t.Errorf("the other one has %d messages, %v", len(page), err)
	}
	if err := other.Close(); err != nil {
		t.Error(err)
	}
}

// goesWithout runs a broker whose temp store would be in dir. It expects one log line with the
// reason why there is none, and blocked sends.
func goesWithout(t *testing.T, dir, why string) {
	t.Helper()
	var log bytes.Buffer
	b := run(t, fmt.Sprintf(`dataDirectory="%s/data" tmpDataDirectory="%s"`, dir, dir),
		narrow, Options{NoControl: true, Log: slog.New(slog.NewTextHandler(&log, nil))})
	if st := floods(t, b, false); st.Destinations[0].Parked == 0 || st.SpooledTotal != 0 {
		t.Errorf("%+v, %d spooled", st.Destinations[0], st.SpooledTotal)
	}
	b.Stop()
	if err := b.Wait(); err != nil {
		t.Error(err)
	}
	if n := strings.Count(log.String(), "the temp store is disabled"); n != 1 ||
		!strings.Contains(log.String(), why) {
		t.Errorf("it says so %d times: %s", n, log.String())
	}
}

// A directory with foreign files is not wiped: the broker logs one line and runs without it.
func TestADirectoryWithForeignFilesDisablesTheTempStore(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "b.hopwire", "sub", "file")
	err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, nil, 0o600))
	if err != nil {
		t.Fatal(err)
	}
	goesWithout(t, dir, "it contains sub but no marker file named spool")
	if _, err := os.Stat(file); err != nil {
		t.Error(err)
	}
}
