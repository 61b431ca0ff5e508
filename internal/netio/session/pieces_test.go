package session_test

import (
	"bytes"
	"crypto/rand"
	"testing"
	"testing/synctest"

	"hopwire/internal/domain/message"
	"hopwire/internal/netio/session"
	"hopwire/internal/netio/transport"
	"hopwire/internal/netio/wire"
	"hopwire/openwire"
	"hopwire/openwire/primitive"
)

func asHopwire(o *openwire.HelloOptions) {
	o.Extra = []primitive.Entry{{Key: "HopwireLink", Value: int32(wire.Level)}}
}

func messageWith(id int32, body []byte) *openwire.Message {
	m := &openwire.Message{Type: openwire.TypeBytesMessage, Content: body}
	m.CommandID = id
	return m
}

func (b *fixture) bodies() (all [][]byte) {
	synctest.Wait()
	for _, c := range b.got {
		all = append(all, c.(*message.Message).Content)
	}
	return all
}

// The limit is below one message, so a frame that passes would wait for ever for memory of its own.
func TestPiecesAreJoinedWhileOtherMessagesPass(t *testing.T) {
	var hub *session.Hub
	limit := func(c *session.Config, _ *transport.Options) {
		hub = c.Hub
		hub.LimitFrames(100_000)
	}
	body, passing := make([]byte, 1_000_000), make([]byte, 200_000)
	_, _ = rand.Read(body) // it never fails
	inBubble(t, false, limit, func(b *fixture) {
		f := b.hello(asHopwire)
		f.listen()
		f.send(&openwire.PartialCommand{CommandID: 6, Data: []byte("of a message that never came")})
		sent := 0
		for _, size := range []int{1, 0, 2000, 40_000, 3, 300_000, 30_000, 30_000} {
			f.send(&openwire.PartialCommand{CommandID: 7, Data: body[sent : sent+size]})
			sent += size
		}
		f.send(messageWith(8, passing))
		if got := b.bodies(); len(got) != 1 || !bytes.Equal(got[0], passing) {
			t.Fatalf("%d messages have arrived, want the one that passes", len(got))
		}
		if n := hub.FrameStats().Bytes; n != int64(sent) {
			t.Errorf("%d bytes are reserved, want the %d of the pieces", n, sent)
		}
		f.send(messageWith(7, body[sent:]))
		if got := b.bodies(); len(got) != 2 || !bytes.Equal(got[1], body) {
			t.Errorf("%d messages have arrived, want two, and the whole body in the second", len(got))
		}
		if n := hub.FrameStats().Bytes; n != 0 {
			t.Errorf("%d bytes are still reserved", n)
		}
	})
}

func TestPiecesHaveTheLimitsOfAFrame(t *testing.T) {
	for name, isGuarded := range map[string]bool{"after the login": false, "before it": true} {
		t.Run(name, func(t *testing.T) {
			var hub *session.Hub
			set := func(c *session.Config, _ *transport.Options) {
				offer := wire.DefaultOffer()
				offer.FrameLimit = 100_000
				c.Codec = wire.NewCodec(offer)
				c.Guarded = isGuarded
				hub = c.Hub
			}
			allowed := 100
			if isGuarded {
				allowed = openwire.HelloLimit / 1000
			}
			inBubble(t, false, set, func(b *fixture) {
				f := b.hello(asHopwire)
				f.listen()
				for range allowed + 1 {
					f.send(&openwire.PartialCommand{CommandID: 7, Data: make([]byte, 1000)})
				}
				b.ended("over the limit")
				if n := hub.FrameStats().Bytes; n != 0 {
					t.Errorf("%d bytes are still reserved", n)
				}
			})
		})
	}
}

func TestAClientsPiecesAreNotJoined(t *testing.T) {
	inBubble(t, false, nil, func(b *fixture) {
		f := b.hello(nil)
		f.listen()
		f.send(&openwire.PartialCommand{CommandID: 7, Data: []byte("x")})
		synctest.Wait()
		if _, isUnknown := b.got[0].(*message.Unknown); !isUnknown {
			t.Errorf("got %T, want an unknown command", b.got[0])
		}
	})
}
