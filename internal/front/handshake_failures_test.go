package front

import (
	"testing"
	"time"
)

func TestOnlyHandshakesThatKeepFailingNameTheirHost(t *testing.T) {
	var f handshakeFailures
	now := time.Now()
	for range leastFailures - 1 {
		f.note("app", "STOMP on the OpenWire port", now)
	}
	f.note("scanner", "HTTP", now)
	if h, found := f.worst(now); found {
		t.Errorf("worst = %+v, want none", h)
	}
	f.note("app", "STOMP on the OpenWire port", now)
	if h, found := f.worst(now.Add(failurePause)); !found || h.Host != "app" {
		t.Errorf("worst = %+v, %v; want app", h, found)
	}
	later := now.Add(failurePause + 1)
	if h, found := f.worst(later); found {
		t.Errorf("after the pause, worst = %+v, want none", h)
	}
	f.note("app", "STOMP on the OpenWire port", later)
	if h, found := f.worst(later); found {
		t.Errorf("after one new failure, worst = %+v, want none", h)
	}
}
