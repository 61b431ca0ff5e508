package disk_test

import (
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"hopwire/internal/store"
	"hopwire/internal/store/disk"
)

func TestAStoreThatLostItsLockStops(t *testing.T) {
	write := func(path string) error { return os.WriteFile(path, []byte("pid 7 on other\n"), 0o600) }
	losses := map[string]func(lock string) error{
		"lock was deleted": os.Remove,
		"lock was replaced": func(lock string) error {
			if err := write(lock + ".new"); err != nil {
				return err
			}
			return os.Rename(lock+".new", lock)
		},
	}
	if runtime.GOOS == "linux" {
		losses["lock was written by "] = write // as a broker on another NFS client does
	}
	for want, lose := range losses {
		dir, fatal := t.TempDir(), make(chan error, 1)
		s, err := disk.Open(t.Context(), disk.Options{Dir: dir, LockKeepAlive: time.Millisecond,
			OnFatal: func(err error) { fatal <- err }})
		if err != nil {
			t.Fatal(err)
		}
		write := []*store.Batch{{Ops: []store.Op{{Kind: store.PutMeta, Name: "a", Value: []byte("b")}}}}
		for range 20 { // several checks pass meanwhile
			if err := s.Apply(write); err != nil {
				t.Fatal(err)
			}
		}
		if err := lose(filepath.Join(dir, "lock")); err != nil {
			t.Fatal(err)
		}
		select {
		case err = <-fatal:
		case <-time.After(20 * time.Second):
			t.Fatalf("%s: the store goes on", want)
		}
		if text := err.Error(); !strings.Contains(text, "has lost the lock and stops") ||
			!strings.Contains(text, want) {
			t.Errorf("%s: %v", want, err)
		}
		if s.Apply(write) == nil || s.Close() == nil {
			t.Errorf("%s: the store still confirms writes", want)
		}
	}
}

func TestASlaveWaitsOneKeepAlivePeriodBeforeItTakesOver(t *testing.T) {
	const period = 200 * time.Millisecond
	dir := t.TempDir()
	master := openIn(t, dir, 0)
	var released time.Time
	s, err := disk.Open(t.Context(), disk.Options{Dir: dir, LockKeepAlive: period,
		Poll: time.Millisecond, OnWait: func(string) { _, released = master.Close(), time.Now() }})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	if waited := time.Since(released); waited < period {
		t.Errorf("it took over after %v, want %v or more", waited, period)
	}
}
