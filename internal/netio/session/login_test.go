package session_test

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/netio/session"
	"hopwire/internal/netio/transport"
	"hopwire/openwire"
)

func guarded(c *session.Config, _ *transport.Options) { c.Guarded = true }

func TestHelloThenSilentIsGivenUpAlsoWithoutInactivity(t *testing.T) {
	inBubble(t, false, guarded, func(b *fixture) {
		f := b.hello(func(o *openwire.HelloOptions) { o.MaxInactivityDuration = 0 })
		f.listen()
		time.Sleep(29 * time.Second)
		b.on(func() {
			if len(b.down) != 0 {
				t.Errorf("given up too early: %v", b.down)
			}
		})
		time.Sleep(2 * time.Second)
		b.ended("no login within 30s after the OpenWire handshake")
		if !errors.Is(b.down[0], session.ErrNoLogin) {
			t.Errorf("%v is no ErrNoLogin", b.down[0])
		}
	})
}

func TestALoginStopsTheClock(t *testing.T) {
	inBubble(t, false, guarded, func(b *fixture) {
		f := b.hello(func(o *openwire.HelloOptions) { o.MaxInactivityDuration = 0 })
		f.listen()
		b.on(func() { b.s.Trust() })
		time.Sleep(time.Hour)
		b.on(func() {
			if len(b.down) != 0 {
				t.Errorf("given up: %v", b.down)
			}
		})
	})
}

// The peer floods the session with requests and never reads the responses.
func TestHelloThenNeverReadsCostsLittle(t *testing.T) {
	inBubble(t, false, guarded, func(b *fixture) {
		f := b.hello(nil)
		ask := f.Encode(&openwire.KeepAliveInfo{
			CommandID: 1, ResponseRequired: true,
		})
		most := int64(0)
		for range 10_000 {
			if _, err := b.far.Write(ask); err != nil {
				break
			}
			synctest.Wait()
			b.on(func() { most = max(most, b.s.UnsentAnswers()) })
		}
		b.ended("the other side does not read")
		if most > session.PreLoginLimit+1024 {
			t.Errorf("%d bytes waited", most)
		}
	})
}

// Error responses may repeat the peer's input, so their texts count against the limit.
func TestRefusalsBeforeTheLoginAreCountedWithTheirTexts(t *testing.T) {
	inBubble(t, false, guarded, func(b *fixture) {
		b.hello(nil)
		b.on(func() {
			for range 2 {
				b.s.Send(&message.Response{Exception: &message.Throwable{
					Class: "x", Message: string(make([]byte, session.PreLoginLimit/2)),
				}})
			}
		})
		synctest.Wait()
		b.ended("the other side does not read")
	})
}

func TestAnswersAfterTheLoginHaveALimitBelowThatOfMessages(t *testing.T) {
	inBubble(t, false, nil, func(b *fixture) {
		b.hello(nil)
		b.on(func() {
			body := make([]byte, session.AnswerLimit/4)
			for range 8 { // a window of large messages may wait
				b.s.Deliver(message.ConsumerID{}, message.Destination{Name: "q"},
					&message.Message{Content: body}, 0)
			}
			if b.s.Closed() {
				t.Error("a window of messages ended the session")
			}
			for i := range int32(session.AnswerLimit / session.ItemBytes) {
				b.s.Respond(i)
			}
			if b.s.Closed() {
				t.Error("ended below the limit")
			}
			b.s.Respond(0)
		})
		b.ended("reads too slowly")
	})
}

// With an asynchronous authenticator the login may succeed while the reader waits for input.
func TestTheFirstFrameAfterALateLoginMayBeLarge(t *testing.T) {
	inBubble(t, false, guarded, func(b *fixture) {
		f := b.hello(nil)
		f.listen()
		b.on(func() { b.s.Trust() })
		f.send(&openwire.Message{Type: openwire.TypeBytesMessage, Content: make([]byte, 100<<10)})
		synctest.Wait()
		if got, down := b.heard(); len(got) != 1 || len(down) != 0 {
			t.Errorf("got %d commands, ended with %v", len(got), down)
		}
	})
}
