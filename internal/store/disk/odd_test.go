package disk_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"hopwire/internal/message"
	"hopwire/internal/store/disk/repair"
	"hopwire/test/need"
)

// What is no file in the place of one is damage as a file that is missing is: nobody waits for it,
// and a repair takes all that is not in it.
func TestWhatIsNoFileIsAMissingFile(t *testing.T) {
	need.Slow(t)
	notShort(t)
	pipe := func(name string) error {
		return errors.Join(os.Remove(name), syscall.Mkfifo(name, 0o600))
	}
	folder := func(name string) error {
		return errors.Join(os.Remove(name), os.MkdirAll(filepath.Join(name, "in"), 0o700))
	}
	for _, c := range []struct {
		file        string
		least, most int
	}{{"*.sst", 200, 399}, {"*.log", 200, 399}, {"MANIFEST-*", 400, 400}, {"OPTIONS-*", 400, 400},
		{"known", 400, 400}, {"marker.manifest.*", 400, 400}, {"marker.format-version.*", 400, 400}} {
		for _, what := range []string{"a pipe", "a directory"} {
			dir := killed(t, 300)
			name := inDB(t, dir, c.file)
			replace := pipe
			if what == "a directory" {
				replace = folder
			}
			if err := replace(name); err != nil {
				t.Fatal(err)
			}
			due := "db/" + filepath.Base(name) + " is " + what
			done := make(chan struct{})
			go func() {
				select {
				case <-done:
				case <-time.After(time.Minute):
					panic(due + ": it is waited for")
				}
			}()
			n, err := countIn(t, dir)
			if message.KindOf(err) != message.Corrupt || !strings.Contains(err.Error(), due) ||
				!strings.Contains(err.Error(), "run hopwire repair FILE") {
				t.Errorf("%s: %d messages, %v", due, n, err)
			}
			r, err := repair.Run(t.Context(), repair.Options{Dir: dir})
			if err != nil || r.Kept == "" || !strings.Contains(strings.Join(r.Others, "\n"), due) {
				t.Errorf("%s: the repair says %+v, %v", due, r, err)
			}
			if n, err := countIn(t, dir); err != nil || n < c.least || n > c.most {
				t.Errorf("%s: %d messages after it, %v", due, n, err)
			}
			close(done)
		}
	}
}
