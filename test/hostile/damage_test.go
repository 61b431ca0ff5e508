package hostile

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"hopwire/client"
	"hopwire/test/kit/wait"
)

// The test corrupts small messages on disk. Only those become unreadable: all others, including new
// ones, are delivered without delay. Explain reports the damage, and a purge clears it.
func TestDamageOnTheDiskStopsNobodyButItself(t *testing.T) {
	const count = 3000
	p := newProcess(t, setup{})
	ctx, cancel := context.WithTimeout(context.Background(), wait.Timeout)
	defer cancel()
	p.damage(ctx, count)
	at := p.log.mark()
	p.start()
	sendSmall(ctx, t, p, 10)
	conn := dial(ctx, t, p.addr())
	defer conn.Close(context.Background())
	s, err := conn.Session(ctx, client.AutoAck)
	if err != nil {
		t.Fatal(err)
	}
	from, err := s.Consumer(ctx, client.Queue("D"))
	if err != nil {
		t.Fatal(err)
	}
	go func() {
		for ctx.Err() == nil {
			_, _ = from.Receive(ctx)
		}
	}()
	left := int64(0)
	wait.For(t, wait.Timeout, "only the damaged messages are left", func() (string, bool) {
		q, x := queue(p.status(), "D"), p.explain("queue://D")
		left = q.Size
		return fmt.Sprintf("%d are left, explained as %+v", left, x.Rows),
			left > 0 && left < 200 && q.InFlight == 0 &&
				len(x.Rows) == 1 && x.Rows[0].Reason == "CORRUPT" && x.Rows[0].Count == left
	})
	line := p.awaitLog(at, "cannot be read and are skipped")
	t.Logf("%d are left; %s", left, line)
	if purged, err := p.control().Purge(ctx, "queue://D", ""); err != nil || purged.Dropped != left {
		t.Errorf("the purge of %d: %+v, %v", left, purged, err)
	}
	p.stop()
	p.start()
	if q := queue(p.status(), "D"); q.Size != 0 {
		t.Errorf("%d are there after the purge", q.Size)
	}
}

// damage sends count small messages, stops the broker and corrupts some of them on disk.
func (p *process) damage(ctx context.Context, count int) {
	p.t.Helper()
	sendSmall(ctx, p.t, p, count)
	for range 2 { // a start flushes the previous run's write-ahead log into a table
		p.stop()
		p.start()
	}
	p.stop()
	turn(p.t, p.data)
}

// sendSmall sends messages of 1,000 bytes to queue D.
func sendSmall(ctx context.Context, t testing.TB, p *process, n int) {
	t.Helper()
	conn := dial(ctx, t, p.addr())
	defer conn.Close(context.Background())
	s, err := conn.Session(ctx, client.AutoAck)
	if err != nil {
		t.Fatal(err)
	}
	to, err := s.Producer(ctx, client.Queue("D"))
	if err != nil {
		t.Fatal(err)
	}
	body := make([]byte, 500)
	for range n {
		_, _ = rand.Read(body)
		if err := to.Send(ctx, client.NewText(hex.EncodeToString(body))); err != nil {
			t.Fatal(err)
		}
	}
}

// turn corrupts one byte in each of three places in the largest table file below dir.
func turn(t testing.TB, dir string) {
	t.Helper()
	var name string
	var data []byte
	err := filepath.WalkDir(dir, func(path string, d os.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".sst") {
			return err
		}
		b, err := os.ReadFile(path)
		if len(b) > len(data) {
			name, data = path, b
		}
		return err
	})
	if err != nil || len(data) < 1<<20 {
		t.Fatalf("the largest table is %q with %d bytes, %v", name, len(data), err)
	}
	for _, part := range []int{300, 500, 700} {
		data[len(data)/1000*part] ^= 0x55
	}
	if err := os.WriteFile(name, data, 0o600); err != nil {
		t.Fatal(err)
	}
}
