package wire

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"
	"unsafe"

	"hopwire/internal/message"
	"hopwire/internal/transport"
	"hopwire/openwire"
)

func guarded(c *Config, _ *transport.Options) { c.Guarded = true }

func TestHelloThenSilentIsGivenUpAlsoWithoutInactivity(t *testing.T) {
	inBubble(t, false, guarded, func(b *bench) {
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
		if !errors.Is(b.down[0], ErrNoLogin) {
			t.Errorf("%v is no ErrNoLogin", b.down[0])
		}
	})
}

func TestALoginStopsTheClock(t *testing.T) {
	inBubble(t, false, guarded, func(b *bench) {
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

// TestHelloThenNeverReadsCostsLittle floods a session with questions whose answers nobody takes.
func TestHelloThenNeverReadsCostsLittle(t *testing.T) {
	inBubble(t, false, guarded, func(b *bench) {
		f := b.hello(nil)
		ask := f.frame(&openwire.KeepAliveInfo{
			BaseCommand: openwire.BaseCommand{CommandID: 1, ResponseRequired: true},
		})
		most := int64(0)
		for range 10_000 {
			if _, err := b.far.Write(ask); err != nil {
				break
			}
			synctest.Wait()
			b.on(func() { most = max(most, b.s.unsent[answers].Load()) })
		}
		b.ended("the other side does not read")
		if most > StrangerLimit+1024 {
			t.Errorf("%d bytes waited", most)
		}
	})
}

// TestRefusalsBeforeTheLoginAreCountedWithTheirTexts is the same for answers that repeat what the
// stranger wrote.
func TestRefusalsBeforeTheLoginAreCountedWithTheirTexts(t *testing.T) {
	inBubble(t, false, guarded, func(b *bench) {
		b.hello(nil)
		b.on(func() {
			for range 2 {
				b.s.Send(&message.Response{Exception: &message.Throwable{
					Class: "x", Message: string(make([]byte, StrangerLimit/2)),
				}})
			}
		})
		synctest.Wait()
		b.ended("the other side does not read")
	})
}

func TestAnswersAfterTheLoginHaveALimitBelowThatOfMessages(t *testing.T) {
	inBubble(t, false, nil, func(b *bench) {
		b.hello(nil)
		b.on(func() {
			body := make([]byte, AnswerLimit/4)
			for range 8 { // a window of large messages may wait
				b.s.Deliver(message.ConsumerID{}, message.Destination{Name: "q"},
					&message.Message{Content: body}, 0)
			}
			if b.s.closed {
				t.Error("a window of messages ended the session")
			}
			for i := range int32(AnswerLimit / itemBytes) {
				b.s.Respond(i)
			}
			if b.s.closed {
				t.Error("ended below the limit")
			}
			b.s.Respond(0)
		})
		b.ended("reads too slowly")
	})
}

func TestAnItemIsCountedForWhatItCosts(t *testing.T) {
	if size := 2 * unsafe.Sizeof(item{}); itemBytes < size {
		t.Errorf("an item takes %d bytes in a growing list and is counted as %d", size, itemBytes)
	}
	if size := unsafe.Sizeof(message.Message{}); messageBytes < size {
		t.Errorf("a message takes %d bytes and is counted as %d", size, messageBytes)
	}
	if size := unsafe.Sizeof(message.Response{}); commandBytes < size {
		t.Errorf("a response takes %d bytes and is counted as %d", size, commandBytes)
	}
}

func TestOneLargeListOfSubscribersWaitsForTheLoginWhileThereIsRoom(t *testing.T) {
	list := &openwire.BrokerSubscriptionInfo{}
	for range 5000 {
		list.SubscriptionInfos = append(list.SubscriptionInfos, &openwire.ConsumerInfo{})
	}
	mail := &openwire.Message{Type: openwire.TypeBytesMessage, Content: make([]byte, 100<<10)}
	const syncs = "syncDurableSubs=true"
	for _, c := range []struct {
		says   string
		sends  []openwire.DataStructure
		others int64
		end    string
	}{
		{syncs, []openwire.DataStructure{list}, 0, ""},
		{"", []openwire.DataStructure{list}, 0, "exceeds the limit"},
		{syncs, []openwire.DataStructure{mail}, 0, "exceeds the limit"},
		{syncs, []openwire.DataStructure{list, list}, 0, "exceeds the limit"},
		{syncs, []openwire.DataStructure{list}, listBytes - 1000, "in use by other connections"},
	} {
		inBubble(t, false, guarded, func(b *bench) {
			f := b.hello(nil)
			f.listen()
			taken := &b.s.cfg.Hub.lists
			taken.Store(c.others)
			f.send(&openwire.BrokerInfo{NetworkProperties: c.says})
			for _, cmd := range c.sends {
				_, _ = b.far.Write(f.frame(cmd)) // it fails when the session ends
			}
			if synctest.Wait(); len(b.got) != 1 {
				t.Errorf("%d commands came before the login", len(b.got))
			}
			if c.end != "" {
				b.ended(c.end)
			} else {
				b.on(func() { b.s.Trust() })
				f.send(&openwire.FlushCommand{})
				synctest.Wait()
				if n := len(b.got[2].(*message.BrokerSubscriptionInfo).Subscriptions); n != 5000 {
					t.Errorf("%d subscribers came", n)
				}
			}
			if taken.Load() != c.others {
				t.Errorf("%d bytes are still taken", taken.Load()-c.others)
			}
		})
	}
}
