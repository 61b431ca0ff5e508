package transport

import (
	"net"
	"testing"
	"testing/synctest"
	"time"
)

func TestNobodyIsSilentBeforeActiveMQWouldSendAKeepAlive(t *testing.T) {
	for silence, want := range map[time.Duration]time.Duration{3: 12, 30: 30} {
		synctest.Test(t, func(t *testing.T) {
			near, _ := net.Pipe()
			c, began, dead := Wrap(near, DefaultOptions()), time.Now(), make(chan error)
			defer c.Close()
			c.Watch(silence*time.Second, 10*time.Second, func() {}, func(err error) { dead <- err })
			if err := <-dead; time.Since(began) != want*time.Second {
				t.Errorf("after %v, want %d s: %v", time.Since(began), want, err)
			}
		})
	}
}
