package session_test

import (
	"bytes"
	"testing"
	"testing/synctest"
	"time"

	"hopwire/internal/netio/session"
	"hopwire/internal/netio/transport"
	"hopwire/openwire"
)

// gated is a handler with a FrameGate.
type gated struct {
	session.Handler
	open *bool
}

func (g gated) AdmitsLargeFrame() bool { return *g.open }

func bytesMessage(size int) *openwire.Message {
	return &openwire.Message{Type: openwire.TypeBytesMessage, Content: make([]byte, size)}
}

func TestACrowdedHubHoldsASessionAfterOneMessage(t *testing.T) {
	const count = 3
	for crowded, want := range map[bool]int{false: count, true: 1} {
		inBubble(t, false, func(c *session.Config, _ *transport.Options) {
			c.Hub.WatchCrowding(func() bool { return crowded })
			c.Handler = holding{c.Handler.(*fixture)}
		}, func(b *fixture) {
			f := b.hello(nil)
			f.listen()
			_, _ = b.far.Write(bytes.Repeat(f.Encode(bytesMessage(1)), count)) // one read
			synctest.Wait()
			if len(b.got) != want {
				t.Errorf("crowded %v: %d messages came, want %d", crowded, len(b.got), want)
			}
			for range count {
				b.on(func() { b.s.Hold(false) })
				synctest.Wait()
			}
			if len(b.got) != count {
				t.Errorf("crowded %v: %d of %d messages came in the end", crowded, len(b.got), count)
			}
		})
	}
}

func TestSessionsStopReadingAheadOfALoopThatIsFarBehind(t *testing.T) {
	for others, want := range map[int64]int{0: session.ReadAhead, session.MaxQueuedBytes: 1} {
		inBubble(t, true, nil, func(b *fixture) {
			f := b.hello(nil)
			f.listen()
			b.s.Hub().QueuedBytes().Add(others)
			frame, read := f.Encode(bytesMessage(1)), 0
			go func() {
				for range session.ReadAhead + 1 {
					if _, err := b.far.Write(frame); err == nil {
						read++
					}
				}
			}()
			synctest.Wait()
			if read != want {
				t.Errorf("with %d queued bytes, %d messages were read, want %d", others, read, want)
			}
		})
	}
}

func TestALargeFrameWaitsAtTheGateWithoutMemory(t *testing.T) {
	var open bool
	inBubble(t, false, func(c *session.Config, _ *transport.Options) {
		c.Hub.LimitFrames(1) // so the frame is the one that exceeds the limit
		c.Hub.WatchCrowding(func() bool { return true })
		c.Handler = gated{c.Handler, &open}
	}, func(b *fixture) {
		f := b.hello(nil)
		f.listen()
		f.send(bytesMessage(1))
		go f.send(bytesMessage(3 << 20))
		time.Sleep(time.Minute) // longer than the peer may be silent
		synctest.Wait()
		stats := b.s.Hub().FrameStats()
		if len(b.got) != 1 || len(b.down) > 0 || stats.Bytes != 0 || stats.Waiting != 1 {
			t.Errorf("%d messages came, the end is %v: %+v", len(b.got), b.down, stats)
		}
		other, release := b.s.Hub().OtherFrame()
		if err := other.Take(2<<20, 2<<20); err != nil {
			t.Error(err)
		}
		release()

		b.on(func() { open = true })
		time.Sleep(time.Second)
		synctest.Wait()
		stats = b.s.Hub().FrameStats()
		queued := b.s.Hub().QueuedBytes().Load()
		if len(b.got) != 2 || stats.Bytes != 0 || stats.Waiting != 0 || queued != 0 {
			t.Errorf("%d messages came, %d bytes are queued: %+v", len(b.got), queued, stats)
		}
	})
}
