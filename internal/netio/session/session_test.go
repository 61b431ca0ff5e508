package session_test

import (
	"context"
	"errors"
	"io"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"hopwire/internal/base/loop"
	"hopwire/internal/base/rungroup"
	"hopwire/internal/domain/message"
	"hopwire/internal/netio/session"
	"hopwire/internal/netio/transport"
	"hopwire/internal/netio/wire"
	"hopwire/openwire"
	"hopwire/test/kit/openwireraw"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// fixture is a session under synctest's fake clock, with the other end of its pipe.
type fixture struct {
	t     *testing.T
	loop  *loop.Loop
	group *rungroup.Group
	s     *session.Session
	far   net.Conn
	stop  func()
	half  *atomic.Bool // the peer could read the end; nil where that cannot be said

	up   int
	got  []message.Command
	down []error
}

func (b *fixture) Up()                                 { b.up++ }
func (b *fixture) Receive(c message.Command)           { b.got = append(b.got, c) }
func (b *fixture) Unsent(c message.Command, err error) { b.t.Errorf("%T unsent: %v", c, err) }
func (b *fixture) Down(err error)                      { b.down = append(b.down, err) }

// holding is a handler that holds its session at the first command.
type holding struct{ *fixture }

func (h holding) Receive(c message.Command) {
	h.fixture.Receive(c)
	h.s.Hold(true)
}

// halfOpen is an end of a pipe that supports half-close.
type halfOpen struct {
	net.Conn
	ended *atomic.Bool
}

func (h halfOpen) CloseWrite() error {
	h.ended.Store(true)
	return nil
}

type setting func(*session.Config, *transport.Options)

// inBubble runs f, which plays the peer, with a started session. The loop runs unless stalled is
// set.
func inBubble(t *testing.T, stalled bool, set setting, f func(b *fixture)) {
	t.Helper()
	inBubbleOver(t, nil, stalled, set, f)
}

// inBubbleOver is like inBubble. If half is not nil, the connection records a half-close in it.
func inBubbleOver(t *testing.T, half *atomic.Bool, stalled bool, set setting, f func(b *fixture)) {
	synctest.Test(t, func(t *testing.T) {
		near, far := net.Pipe()
		b := &fixture{t: t, loop: loop.New(), group: rungroup.New(context.Background()),
			far: far, half: half}
		if half != nil {
			near = halfOpen{near, half}
		}
		o := transport.DefaultOptions()
		cfg := session.Config{
			Hub: session.NewHub(b.loop), Group: b.group, Name: "test", Handler: b,
			Codec: wire.NewCodec(wire.DefaultOffer()),
		}
		if set != nil {
			set(&cfg, &o)
		}
		cfg.Conn = transport.Wrap(near, o)
		b.s = session.New(cfg)
		ctx, stop := context.WithCancel(context.Background())
		ended := make(chan struct{})
		run := func() { b.loop.Run(ctx); close(ended) }
		b.stop = func() { stop(); <-ended }
		if !stalled {
			go run()
		}
		b.s.Start()
		f(b)
		if stalled {
			go run()
		}
		far.Close()
		b.group.Stop()
		if err := b.group.Wait(); err != nil {
			t.Error(err)
		}
		synctest.Wait()
		b.stop()
		if len(b.down) != 1 {
			t.Errorf("Down was told %d times: %v", len(b.down), b.down)
		}
	})
}

// on runs f on the loop.
func (b *fixture) on(f func()) { b.loop.Call(context.Background(), f) }

// hello completes the handshake and returns the peer.
func (b *fixture) hello(change func(*openwire.HelloOptions)) *far {
	b.t.Helper()
	c := openwireraw.Greet(b.t, b.far, openwireraw.Hello(change))
	synctest.Wait()
	return &far{Conn: c, b: b}
}

// far is the peer after the handshake.
type far struct {
	*openwireraw.Conn
	b     *fixture
	heard []openwire.DataStructure
	err   error
}

// listen reads for as long as the connection lives.
func (f *far) listen() {
	go func() {
		for {
			x, err := f.Read()
			if err != nil {
				f.err = err
				return
			}
			f.heard = append(f.heard, x)
		}
	}()
}

func (f *far) send(x openwire.DataStructure) {
	if _, err := f.b.far.Write(f.Encode(x)); err != nil {
		f.b.t.Errorf("the peer could not send: %v", err)
	}
}

func (f *far) kinds() string {
	var s []string
	for _, x := range f.heard {
		s = append(s, openwire.TypeName(x.TypeID()))
	}
	return strings.Join(s, " ")
}

// swallow reads and discards the session's output.
func (b *fixture) swallow() { go func() { _, _ = io.Copy(io.Discard, b.far) }() }

// ended expects that the session has ended with an error that contains want.
func (b *fixture) ended(want string) {
	b.t.Helper()
	synctest.Wait()
	if len(b.down) != 1 || !strings.Contains(b.down[0].Error(), want) {
		b.t.Errorf("the end is %v, want one with %q", b.down, want)
	}
}

func TestAPeerWithoutHelloIsGivenUpAfterThirtySeconds(t *testing.T) {
	inBubble(t, false, nil, func(b *fixture) {
		b.swallow()
		time.Sleep(29 * time.Second)
		b.on(func() {
			if len(b.down) != 0 {
				t.Error("given up too early")
			}
		})
		time.Sleep(2 * time.Second)
		b.ended("no OpenWire handshake within 30s")
		if b.up != 0 {
			t.Error("Up was told")
		}
	})
}

func TestAPeerThatDripsItsHelloIsGivenUpToo(t *testing.T) {
	inBubble(t, false, nil, func(b *fixture) {
		b.swallow()
		for _, x := range []byte{0, 0, 1, 0, 1, 'A', 'c', 't'} {
			if _, err := b.far.Write([]byte{x}); err != nil {
				break
			}
			time.Sleep(5 * time.Second)
		}
		b.ended("no OpenWire handshake within 30s")
	})
}

func TestKeepAlivesGoOutOnlyWhileNothingElseDoes(t *testing.T) {
	inBubble(t, false, nil, func(b *fixture) {
		f := b.hello(nil)
		f.listen()
		go func() { // the peer lives
			for range 11 {
				time.Sleep(9 * time.Second)
				f.send(&openwire.KeepAliveInfo{})
			}
		}()
		time.Sleep(61 * time.Second)
		synctest.Wait()
		if n := len(f.heard); n < 5 || n > 7 || strings.Count(f.kinds(), "KeepAliveInfo") != n {
			t.Errorf("in a minute without traffic came: %s", f.kinds())
		}
		f.heard = nil
		for range 40 {
			b.on(func() { b.s.Respond(1) })
			time.Sleep(time.Second)
		}
		synctest.Wait()
		if got := f.kinds(); strings.Contains(got, "KeepAlive") {
			t.Errorf("beside traffic came: %s", got)
		}
		if len(b.got) != 0 {
			t.Errorf("signs of life reached the loop: %v", b.got)
		}
	})
}

func TestASilentPeerIsGivenUpBetweenOneAndOneAndAThirdSilences(t *testing.T) {
	inBubble(t, false, nil, func(b *fixture) {
		f := b.hello(nil)
		f.listen()
		time.Sleep(29 * time.Second)
		b.on(func() {
			if len(b.down) != 0 {
				t.Error("given up too early")
			}
		})
		time.Sleep(11*time.Second + time.Millisecond)
		b.ended("no data received for 30s")
	})
}

func TestASilenceOfZeroWatchesNothing(t *testing.T) {
	inBubble(t, false, nil, func(b *fixture) {
		f := b.hello(func(o *openwire.HelloOptions) { o.MaxInactivityDuration = 0 })
		f.listen()
		time.Sleep(24 * time.Hour)
		synctest.Wait()
		if len(b.down) != 0 || len(f.heard) != 0 {
			t.Errorf("after a day: %v, heard %s", b.down, f.kinds())
		}
	})
}

func TestAPingIsAnsweredWithItsNumberAndAnAnswerIsPassedOn(t *testing.T) {
	inBubble(t, false, nil, func(b *fixture) {
		f := b.hello(nil)
		f.listen()
		f.send(&openwire.KeepAliveInfo{
			CommandID: 7, ResponseRequired: true,
		})
		synctest.Wait()
		ping := &message.KeepAliveInfo{}
		ping.ResponseRequired = true
		b.on(func() { b.s.Send(ping) })
		synctest.Wait()
		if len(f.heard) != 2 {
			t.Fatalf("the peer heard %s", f.kinds())
		}
		answer, asked := f.heard[0].(*openwire.KeepAliveInfo), f.heard[1].(*openwire.KeepAliveInfo)
		if answer.CommandID != 7 || answer.ResponseRequired || !asked.ResponseRequired {
			t.Errorf("heard %+v and %+v", answer, asked)
		}
		f.send(&openwire.KeepAliveInfo{
			CommandID: asked.CommandID,
		})
		synctest.Wait()
		if len(b.got) != 1 {
			t.Errorf("the loop got %v", b.got)
		}
	})
}

func TestAnEndInsideACommandIsAnUnexpectedEOF(t *testing.T) {
	inBubble(t, false, nil, func(b *fixture) {
		f := b.hello(nil)
		f.listen()
		whole := f.Encode(&openwire.ControlCommand{Command: "a text of some length"})
		if _, err := b.far.Write(whole[:len(whole)-3]); err != nil {
			t.Fatal(err)
		}
		b.far.Close()
		synctest.Wait()
		if len(b.down) != 1 || !errors.Is(b.down[0], io.ErrUnexpectedEOF) || len(b.got) != 0 {
			t.Errorf("the end is %v, got %v", b.down, b.got)
		}
	})
}

func TestAFrameInPiecesIsOneCommand(t *testing.T) {
	inBubble(t, false, nil, func(b *fixture) {
		f := b.hello(nil)
		f.listen()
		for _, x := range f.Encode(&openwire.ControlCommand{Command: "slow"}) {
			if _, err := b.far.Write([]byte{x}); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Second)
		}
		synctest.Wait()
		if len(b.got) != 1 || b.got[0].(*message.ControlCommand).Command != "slow" {
			t.Errorf("got %v", b.got)
		}
	})
}

func TestTheOutputOfOneIterationIsOneWrite(t *testing.T) {
	inBubble(t, false, nil, func(b *fixture) {
		f := b.hello(nil)
		f.listen()
		before := 0
		for range 2 { // the first time, the peer's buffer is too small for one read
			f.heard = nil
			before = f.Batches()
			b.on(func() {
				for i := range 100 {
					b.s.Respond(int32(i))
				}
			})
			synctest.Wait()
		}
		if len(f.heard) != 100 || f.Batches()-before != 1 {
			t.Errorf("%d answers in %d writes", len(f.heard), f.Batches()-before)
		}
	})
}

func TestAPeerThatTakesNothingIsGivenUp(t *testing.T) {
	set := func(_ *session.Config, o *transport.Options) { o.StallTimeout = time.Minute }
	inBubble(t, false, set, func(b *fixture) {
		b.hello(func(o *openwire.HelloOptions) { o.MaxInactivityDuration = 0 })
		b.on(func() { b.s.Respond(1) }) // never read
		time.Sleep(2 * time.Minute)
		b.ended("read nothing for 1m0s")
	})
}

func TestAPeerThatTakesALittleIsNotGivenUp(t *testing.T) {
	set := func(_ *session.Config, o *transport.Options) { o.StallTimeout = time.Minute }
	inBubble(t, false, set, func(b *fixture) {
		b.hello(func(o *openwire.HelloOptions) { o.MaxInactivityDuration = 0 })
		b.on(func() {
			for range 20 {
				b.s.Respond(1)
			}
		})
		one := make([]byte, 1)
		for range 20 {
			time.Sleep(50 * time.Second)
			if _, err := b.far.Read(one); err != nil {
				t.Fatal(err)
			}
		}
		if len(b.down) != 0 {
			t.Errorf("given up: %v", b.down)
		}
	})
}

func TestTheReaderIsAheadOfTheLoopByAFewBatchesOnly(t *testing.T) {
	inBubble(t, true, nil, func(b *fixture) {
		f := b.hello(nil)
		f.listen()
		sent := 0
		go func() {
			for {
				if _, err := b.far.Write(f.Encode(&openwire.ControlCommand{Command: "x"})); err != nil {
					return
				}
				sent++
			}
		}()
		synctest.Wait()
		if sent != session.ReadAhead {
			t.Errorf("%d batches were read while the loop looked at none", sent)
		}
	})
}

func TestCloseSendsQueuedOutputAndReportsDownAtOnce(t *testing.T) {
	inBubble(t, false, nil, func(b *fixture) {
		f := b.hello(nil)
		b.on(func() {
			b.s.Respond(1)
			b.s.Send(&message.ConnectionError{Exception: &message.Throwable{Class: "x"}})
			b.s.Close("enough")
			b.s.Respond(2)
		})
		b.ended("enough") // although the peer has not read yet
		f.listen()
		synctest.Wait()
		if got := f.kinds(); got != "Response ConnectionError" || !errors.Is(f.err, io.EOF) {
			t.Errorf("the peer heard %q, then %v", got, f.err)
		}
	})
}

func TestACloseThatNobodyReadsEndsAfterFiveSeconds(t *testing.T) {
	inBubble(t, false, nil, func(b *fixture) {
		b.hello(nil)
		b.on(func() { b.s.Respond(1); b.s.Close("enough") })
		time.Sleep(session.CloseTimeout + time.Second)
		synctest.Wait()
		if _, err := b.far.Write([]byte{0}); !errors.Is(err, io.ErrClosedPipe) {
			t.Errorf("the socket is still open: %v", err)
		}
	})
}

func TestOnlySmallFramesAreAllowedBeforeTheLogin(t *testing.T) {
	guard := func(c *session.Config, _ *transport.Options) { c.Guarded = true }
	big := &openwire.Message{Type: openwire.TypeBytesMessage, Content: make([]byte, 100<<10)}
	inBubble(t, false, guard, func(b *fixture) {
		f := b.hello(nil)
		f.listen()
		_, _ = b.far.Write(f.Encode(big)) // it fails when the session ends
		b.ended("exceeds the limit of 65536 for unauthenticated connections")
	})
	inBubble(t, false, guard, func(b *fixture) {
		f := b.hello(nil)
		f.listen()
		b.on(func() { b.s.Trust() })
		f.send(&openwire.FlushCommand{})
		f.send(big)
		synctest.Wait()
		if len(b.got) != 2 || len(b.down) != 0 {
			t.Errorf("after the login: got %d, %v", len(b.got), b.down)
		}
	})
}

func TestAnOversizedMessageIsReportedAndTheSessionContinues(t *testing.T) {
	small := func(c *session.Config, _ *transport.Options) {
		offer := wire.DefaultOffer()
		offer.FrameLimit = 1000
		c.Codec = wire.NewCodec(offer)
	}
	inBubble(t, false, small, func(b *fixture) {
		f := b.hello(nil)
		f.listen()
		m := &openwire.Message{Type: openwire.TypeBytesMessage, Content: make([]byte, 50<<10)}
		m.CommandID, m.ResponseRequired = 9, true
		f.send(m)
		f.send(&openwire.FlushCommand{})
		synctest.Wait()
		if len(b.got) != 2 || len(b.down) != 0 {
			t.Fatalf("got %v, end %v", b.got, b.down)
		}
		o, ok := b.got[0].(*message.Oversized)
		if !ok || o.CommandID != 9 || !strings.Contains(o.Err().Error(), "over the limit of 1000") {
			t.Errorf("got %+v", b.got[0])
		}
	})
}

// The peer is held at the first of many messages. One more batch of small messages is read, and
// none of large ones.
func TestAHeldPeerIsReadNoFurther(t *testing.T) {
	for size, want := range map[int]int{100: 2, 2 * mib: 1} {
		set := func(c *session.Config, _ *transport.Options) {
			c.Handler = holding{c.Handler.(*fixture)}
		}
		inBubble(t, false, set, func(b *fixture) {
			f := b.hello(nil)
			f.listen()
			frame := f.Encode(&openwire.Message{Type: openwire.TypeBytesMessage,
				Content: make([]byte, size)})
			go func() {
				for range 10 {
					if _, err := b.far.Write(frame); err != nil {
						return
					}
				}
			}()
			synctest.Wait()
			b.on(func() {
				if len(b.got) > want {
					t.Errorf("of %d bytes each %d messages came, want %d", size, len(b.got), want)
				}
			})
			b.on(func() { b.s.Close("enough") })
		})
	}
}

func TestTheReaderIsAheadOfTheLoopByOneLargeFrameOnly(t *testing.T) {
	inBubble(t, true, nil, func(b *fixture) {
		f := b.hello(nil)
		f.listen()
		frame := f.Encode(&openwire.Message{Type: openwire.TypeBytesMessage,
			Content: make([]byte, 2*mib)})
		sent := 0
		go func() {
			for {
				if _, err := b.far.Write(frame); err != nil {
					return
				}
				sent++
			}
		}()
		synctest.Wait()
		if sent != 1 {
			t.Errorf("%d were read while the loop looked at none", sent)
		}
	})
}

// Other frames hold the budget for longer than the inactivity timeout.
func TestAFrameThatWaitsForMemoryIsNotInactivity(t *testing.T) {
	set := func(c *session.Config, _ *transport.Options) { c.Hub.LimitFrames(mib) }
	inBubble(t, false, set, func(b *fixture) {
		f := b.hello(nil)
		f.listen()
		hub := b.s.Hub()
		other, releaseOther := hub.OtherFrame()
		over, releaseOver := hub.OtherFrame()
		if other.Take(mib, mib) != nil || over.Take(mib, mib) != nil {
			t.Fatal("no room for the first")
		}
		frame := f.Encode(&openwire.Message{Type: openwire.TypeBytesMessage,
			Content: make([]byte, 2*mib)})
		go func() { _, _ = b.far.Write(frame) }()
		for range 20 { // the others arrive all the while
			time.Sleep(5 * time.Second)
			other.Came(session.SlowBytes)
			over.Came(session.SlowBytes)
		}
		if s := hub.FrameStats(); s.Waiting != 1 || s.Waited != 1 || s.Bytes < 2*mib || len(b.got) > 0 {
			t.Errorf("%+v, %d came", s, len(b.got))
		}
		b.on(func() {
			if len(b.down) > 0 {
				t.Errorf("given up: %v", b.down)
			}
		})
		releaseOver()
		synctest.Wait()
		b.on(func() {
			if m, ok := b.got[0].(*message.Message); len(b.got) != 1 || !ok || len(m.Content) != 2*mib {
				t.Errorf("%d came", len(b.got))
			}
		})
		releaseOther()
		if s := hub.FrameStats(); s.Bytes != 0 || s.Waiting != 0 {
			t.Errorf("the loop has seen it, and there are %+v", s)
		}
	})
}

func TestAFrameThatWasTooSlowArrivesOverAFasterNetwork(t *testing.T) {
	set := func(c *session.Config, _ *transport.Options) { c.Hub.LimitFrames(mib) }
	// send sends the start of a frame at once, and the rest at a rate while another frame waits.
	send := func(b *fixture, bytesPerSecond int) {
		f := b.hello(nil)
		f.listen()
		frame := f.Encode(&openwire.Message{Type: openwire.TypeBytesMessage,
			Content: make([]byte, 4*mib)})
		_, _ = b.far.Write(frame[:2*mib+1])
		other, release := b.s.Hub().OtherFrame()
		defer release()
		taken := make(chan error)
		go func() { taken <- other.Take(2*mib, 2*mib) }()
		for piece := range slices.Chunk(frame[2*mib+1:], bytesPerSecond) {
			time.Sleep(time.Second)
			if _, err := b.far.Write(piece); err != nil {
				break
			}
		}
		if err := <-taken; err != nil || b.s.Hub().FrameStats().Waited != 1 {
			b.t.Errorf("the other frame gets %v: %+v", err, b.s.Hub().FrameStats())
		}
		synctest.Wait()
	}
	inBubble(t, false, set, func(b *fixture) {
		send(b, 16<<10)
		b.ended("FRAME_SLOW")
	})
	inBubble(t, false, set, func(b *fixture) {
		send(b, 64<<10)
		b.on(func() {
			if len(b.got) != 1 || len(b.down) > 0 {
				b.t.Errorf("%d messages came, and the connection ended with %v", len(b.got), b.down)
			}
		})
	})
}

const mib = 1 << 20
