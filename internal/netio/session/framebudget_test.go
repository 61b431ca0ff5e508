package session

import (
	"errors"
	"net"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"hopwire/internal/netio/transport"
)

// newReserver returns one connection's view of the budget. Closing gone ends the connection, and
// failed is the error with which the budget closed it.
func newReserver(r *frameBudget) (b *frameReserver, gone chan struct{}, failed *error) {
	near, _ := net.Pipe()
	gone, failed = make(chan struct{}), new(error)
	return &frameReserver{budget: r, conn: transport.Wrap(near, transport.DefaultOptions()),
		connClosed: gone,
		fail:       func(err error) { *failed = err; close(gone) }}, gone, failed
}

const mib = 1 << 20

func TestManyLargeFramesAtOnceTakeTheLimitAndOneFrameAndAllArrive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const limit, frame, crowd = 100 * mib, 64 * mib, 50
		r := &frameBudget{limit: limit}
		var most int64
		var all sync.WaitGroup
		for range crowd {
			all.Go(func() {
				b, _, _ := newReserver(r)
				for _, step := range []int{mib, 3 * mib, 12 * mib, 48 * mib} {
					if err := b.Take(step, frame); err != nil {
						t.Error(err)
					}
					time.Sleep(time.Second) // the others come as far
					b.Came(step)
					r.mu.Lock()
					most = max(most, r.used)
					r.mu.Unlock()
				}
				l := b.detach()
				time.Sleep(time.Second)
				r.release(l)
			})
		}
		all.Wait()
		if most > limit+frame || most < limit/2 {
			t.Errorf("%d MiB were taken at the most, the limit is %d", most/mib, limit/mib)
		}
		if r.used != 0 || r.waits == 0 || r.slow != 0 || len(r.reading)+len(r.waiting) > 0 ||
			r.slowTimer != nil || r.overdraft != nil {
			t.Errorf("left: %+v", r)
		}
	})
}

// A frame that holds more memory must arrive faster, and small frames never wait for it.
func TestSlowFramesDoNotBlockOthersForLong(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const size = 100 * mib
		r := &frameBudget{limit: 256 * mib}
		for range 3 {
			b, gone, _ := newReserver(r)
			if err := b.Take(size, size); err != nil {
				t.Fatal(err)
			}
			b.Came(size / 4)
			go func() {
				defer func() { r.release(b.detach()) }()
				for received := size / 4; received < size; received += slowBytes {
					select {
					case <-gone:
						return
					case <-time.After(9 * time.Second):
						b.Came(slowBytes)
					}
				}
			}()
		}
		began := time.Now()
		for _, c := range []struct {
			bytes int
			wait  time.Duration
		}{{40 << 10, 0}, {smallFrame, 0}, {8 * mib, time.Minute}} {
			b, _, _ := newReserver(r)
			if err := b.Take(c.bytes, c.bytes); err != nil {
				t.Fatal(err)
			}
			if n := time.Since(began); n > c.wait {
				t.Errorf("a frame of %d bytes waited for %v", c.bytes, n)
			}
			r.release(b.detach())
		}
		time.Sleep(time.Hour)
		r.mu.Lock()
		defer r.mu.Unlock()
		if r.used != 0 || r.smallUsed != 0 || len(r.reading)+len(r.waiting) > 0 {
			t.Errorf("left: %+v", r)
		}
	})
}

// The pool for small frames is a share of the limit. When it is used up, they use the main pool.
func TestManySmallFramesHaveABound(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &frameBudget{limit: 8 * mib}
		for range 10 {
			b, _, _ := newReserver(r)
			if err := b.Take(smallFrame, smallFrame); err != nil {
				t.Fatal(err)
			}
		}
		if r.smallUsed != 2*mib || r.used != 8*mib {
			t.Errorf("%d beside and %d in line", r.smallUsed, r.used)
		}
	})
}

// A large frame does not use the pool for small frames, even for a small first request.
func TestALargeFrameDoesNotUseTheSmallPool(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const frame = 64 * mib
		r := &frameBudget{limit: 100 * mib}
		var all sync.WaitGroup
		for range 30 {
			all.Go(func() {
				b, _, _ := newReserver(r)
				for _, step := range []int{mib, 3 * mib, 12 * mib, 48 * mib} {
					if b.Take(step, frame) != nil {
						t.Error("one was ended")
					}
					time.Sleep(time.Second)
					b.Came(step)
				}
				l := b.detach()
				time.Sleep(20 * time.Second) // the loop has it
				r.release(l)
			})
		}
		time.Sleep(5 * time.Second)
		began := time.Now()
		small, _, _ := newReserver(r)
		if err := small.Take(40<<10, 40<<10); err != nil {
			t.Fatal(err)
		}
		r.mu.Lock()
		if n := time.Since(began); n > 0 || r.smallUsed != 40<<10 {
			t.Errorf("a frame of 40 KiB waited for %v; %d bytes are beside the line", n, r.smallUsed)
		}
		r.mu.Unlock()
		r.release(small.detach())
		all.Wait()
	})
}

// A frame may hold memory of both pools, and returns each part to its own.
func TestASmallFrameMayUseBothPools(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &frameBudget{limit: 8 * mib}
		var beside []*frameReserver
		for range 2 {
			b, _, _ := newReserver(r)
			if err := b.Take(smallFrame, smallFrame); err != nil {
				t.Fatal(err)
			}
			beside = append(beside, b)
		}
		b, _, _ := newReserver(r)
		for range 2 {
			if err := b.Take(smallFrame/2, smallFrame); err != nil {
				t.Fatal(err)
			}
			if l := beside[0].detach(); l != nil {
				r.release(l)
			}
		}
		if l := b.current; l.held != smallFrame || l.heldSmall != smallFrame/2 || r.used != smallFrame/2 {
			t.Errorf("it has %d, %d of them beside the line; in line are %d", l.held, l.heldSmall, r.used)
		}
		r.release(b.detach())
		r.release(beside[1].detach())
		if r.used != 0 || r.smallUsed != 0 {
			t.Errorf("left: %+v", r)
		}
	})
}

// trickle receives a frame at bytes per second until its connection ends or stop is closed, and
// then releases its memory.
func trickle(b *frameReserver, gone, stop chan struct{}, bytes int) {
	for {
		select {
		case <-gone:
		case <-stop:
		case <-time.After(time.Second):
			b.Came(bytes)
			continue
		}
		b.budget.release(b.detach())
		return
	}
}

// First large frames wait for the main pool, which does not concern the slow frame. Then a small
// frame waits for the memory that the slow one holds.
func TestASlowSmallFrameIsClosedOnlyIfSmallFramesWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const small = 600 << 10
		r, stop := &frameBudget{limit: 3 * mib}, make(chan struct{})
		begin := func(size, bytes int) *error {
			b, gone, failed := newReserver(r)
			go func() {
				if b.Take(size, size) == nil {
					trickle(b, gone, stop, bytes)
				}
			}()
			synctest.Wait()
			return failed
		}
		state := func() (waiting int, side int64) {
			r.mu.Lock()
			defer r.mu.Unlock()
			return len(r.waiting), r.smallUsed
		}
		slow := begin(small, 20<<10)
		for range 3 {
			begin(3*mib, slowBytes)
		}
		begin(smallFrame, slowBytes) // is more than all that is beside the line
		time.Sleep(5*slowCheck + slowCheck/2)
		if n, _ := state(); *slow != nil || n == 0 {
			t.Fatalf("%d frames wait in line, and one beside it was ended: %v", n, *slow)
		}
		last := begin(small, slowBytes)
		before, _ := state()
		time.Sleep(3 * slowCheck)
		if n, side := state(); *slow == nil || *last != nil || n != before-1 || side != small {
			t.Errorf("a small one waits (%v), the slow one's end is %v; %d beside, %d of %d wait", *last,
				*slow, side, n, before)
		}
		close(stop)
		synctest.Wait() // each that gets its memory ends at once
		r.mu.Lock()
		if r.used != 0 || r.smallUsed != 0 || r.slow != 1 {
			t.Errorf("left: %+v", r)
		}
		r.mu.Unlock()
	})
}

func TestALostConnectionReleasesItsMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &frameBudget{limit: 10 * mib}
		holder, _, _ := newReserver(r)
		first, _, _ := newReserver(r)
		for _, b := range []*frameReserver{holder, first} { // the second goes over the limit
			if err := b.Take(8*mib, 8*mib); err != nil {
				t.Fatal(err)
			}
		}
		dying, gone, _ := newReserver(r)
		last, _, _ := newReserver(r)
		ended, got := make(chan error, 1), make(chan error, 1)
		go func() {
			err := dying.Take(8*mib, 8*mib)
			r.release(dying.detach())
			ended <- err
		}()
		synctest.Wait()
		go func() { got <- last.Take(8*mib, 8*mib) }()
		synctest.Wait()
		if n := len(r.waiting); n != 2 {
			t.Fatalf("%d wait", n)
		}
		close(gone)
		if err := <-ended; !errors.Is(err, net.ErrClosed) {
			t.Errorf("the end is %v", err)
		}
		synctest.Wait()
		if len(got) > 0 {
			t.Error("what waits behind it has room that nobody gave back")
		}
		r.release(first.detach())
		if err := <-got; err != nil {
			t.Error(err)
		}
		r.release(holder.detach())
		r.release(last.detach())
		if r.used != 0 || r.slowTimer != nil {
			t.Errorf("left: %+v", r)
		}
	})
}

func TestASlowFrameIsClosedWhenOthersWaitForItsMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &frameBudget{limit: 10 * mib}
		trickle := func(bytes int) (b *frameReserver, failed *error) {
			b, gone, failed := newReserver(r)
			if err := b.Take(8*mib, 8*mib); err != nil {
				t.Fatal(err)
			}
			go func() {
				for {
					select {
					case <-gone:
						r.release(b.detach())
						return
					case <-time.After(time.Second):
						b.Came(bytes)
					}
				}
			}()
			return b, failed
		}
		_, dead := trickle(1)
		slow, alive := trickle(slowBytes / 5)
		time.Sleep(time.Hour)
		synctest.Wait()
		if *dead != nil || r.slow != 0 {
			t.Fatalf("ended while nobody waits: %v", *dead)
		}
		waits, _, _ := newReserver(r)
		began := time.Now()
		if err := waits.Take(2*mib, 2*mib); err != nil {
			t.Fatal(err)
		}
		if n := time.Since(began); n > 3*slowCheck {
			t.Errorf("waited for %v", n)
		}
		if *dead == nil || !strings.Contains((*dead).Error(), "FRAME_SLOW") || r.slow != 1 {
			t.Errorf("the slow one's end is %v", *dead)
		}
		time.Sleep(10 * slowCheck)
		if *alive != nil {
			t.Errorf("one that arrives was ended: %v", *alive)
		}
		slow.fail(nil)
		synctest.Wait()
		r.release(waits.detach())
		if r.used != 0 {
			t.Errorf("left: %+v", r)
		}
	})
}

func TestASlowFrameStaysWhileTheLineMoves(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &frameBudget{limit: 2 * mib}
		stalled, _, failed := newReserver(r)
		if err := stalled.Take(2*mib, 2*mib); err != nil {
			t.Fatal(err)
		}
		var line sync.WaitGroup
		for range 10 { // each exceeds the limit in its turn
			line.Go(func() {
				b, _, _ := newReserver(r)
				if err := b.Take(2*mib, 2*mib); err != nil {
					t.Error(err)
				}
				time.Sleep(slowCheck - time.Second)
				r.release(b.detach())
			})
		}
		line.Wait()
		if *failed != nil {
			t.Errorf("the stalled frame was ended: %v", *failed)
		}
	})
}

func TestABodyInSlowPiecesIsClosedAlthoughOtherFramesPassIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &frameBudget{limit: 10 * mib}
		slow, gone, failed := newReserver(r)
		go func() {
			defer slow.releaseAll()
			for total := int64(11 * mib); slow.keep(total) == nil && slow.Take(mib, mib) == nil; total++ {
				slow.Came(mib)
				r.release(slow.detach())
				select {
				case <-gone:
					return
				case <-time.After(time.Second):
				}
			}
		}()
		synctest.Wait()
		waits, _, _ := newReserver(r)
		began := time.Now()
		if err := waits.Take(2*mib, 2*mib); err != nil {
			t.Fatal(err)
		}
		if n := time.Since(began); n > 3*slowCheck || *failed == nil {
			t.Errorf("waited for %v, and the slow connection's end is %v", n, *failed)
		}
		r.release(waits.detach())
		if r.used != 0 || r.smallUsed != 0 {
			t.Errorf("left: %+v", r)
		}
	})
}

func TestABodyInPiecesIsNotSlowWhileTheBrokerPausesItsSender(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &frameBudget{limit: 10 * mib}
		paused, _, failed := newReserver(r)
		if err := paused.keep(11 * mib); err != nil {
			t.Fatal(err)
		}
		paused.isPaused.Store(true)
		waits, _, _ := newReserver(r)
		go func() {
			_ = waits.Take(2*mib, 2*mib) // its connection stays open
			waits.releaseAll()
		}()
		time.Sleep(time.Hour)
		synctest.Wait()
		if *failed != nil {
			t.Errorf("the paused connection was closed: %v", *failed)
		}
		paused.releaseAll()
	})
}
