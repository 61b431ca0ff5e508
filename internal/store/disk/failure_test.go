package disk

import (
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"hopwire/internal/store/disk/integrity"
)

func TestOnlyALastingReadErrorStopsTheStore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &Store{failed: make(chan struct{})}
		bad := &integrity.UnreadableError{Path: "000005.sst", Err: syscall.EIO}
		for range 100 {
			s.onUnreadable(bad)
		}
		if s.hasFailed() {
			t.Fatalf("a burst of failures stopped the store: %v", s.failure)
		}
		<-time.After(unreadableTime)
		s.onUnreadable(bad)
		if !s.hasFailed() {
			t.Error("the store goes on")
		}
	})
}
