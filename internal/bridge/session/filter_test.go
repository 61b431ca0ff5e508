package session

import (
	"testing"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

func TestReplayDelayIsCapped(t *testing.T) {
	for _, c := range []struct {
		delay  time.Duration
		visits int
		want   time.Duration
	}{
		{0, 1, 0}, {0, 2, 40 * time.Millisecond}, {0, 3, 80 * time.Millisecond},
		{time.Second, 4, 8 * time.Second}, {time.Second, 50, time.Minute},
		{0, 1000, time.Minute}, {2 * time.Minute, 9, 2 * time.Minute},
	} {
		if got := replayDelay(c.delay, c.visits); got != c.want {
			t.Errorf("replayDelay(%v, %d) = %v, want %v", c.delay, c.visits, got, c.want)
		}
	}
}

func TestExpiredRateWindowsArePruned(t *testing.T) {
	d := &demandSub{}
	for n := range 1000 {
		dest := message.Destination{Kind: message.Queue, Name: string(rune('a' + n))}
		d.Took(dest, network.Replay{RateLimit: 2, RateDuration: time.Second},
			time.Duration(n)*time.Second)
	}
	if n := len(d.rates); n == 0 || n > maxRateWindows+1 {
		t.Errorf("%d windows are kept", n)
	}
}
