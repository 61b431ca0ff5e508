package disk_test

import (
	"strings"
	"sync"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"hopwire/internal/store"
	"hopwire/internal/store/disk"
	"hopwire/test/kit/must"
)

// A member reads its log between two heartbeats.
func TestAMembersReadDoesNotWaitForASyncOfTheManifest(t *testing.T) {
	d := newFaultyDisk()
	d.opts.Replica = true
	s := d.open(t)
	must.OK(t, newLoader(s).put(10))
	syncing, goOn := make(chan struct{}), make(chan struct{})
	begin := sync.OnceFunc(func() { close(syncing) })
	d.set(func(op errorfs.Op) error {
		if strings.Contains(op.Path, "MANIFEST") && writes(op) {
			begin()
			<-goOn
		}
		return nil
	})
	var work sync.WaitGroup
	t.Cleanup(func() {
		close(goOn)
		work.Wait()
		must.OK(t, s.Close())
	})
	work.Go(func() { _ = disk.Flush(s) }) // Close reports a failure
	<-syncing

	pages := make(chan []store.Stored, 1)
	work.Go(func() {
		page, _ := s.Page(store.PageRequest{Dest: 1, From: 1, To: 100}) // an error leaves it empty
		pages <- page
	})
	eventually(t, "the page is read", func() bool { return len(pages) == 1 })
	if page := <-pages; len(page) != 10 {
		t.Errorf("the page has %d messages, want 10", len(page))
	}
}
