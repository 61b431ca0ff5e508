package session_test

import (
	"testing"
	"testing/synctest"

	"hopwire/internal/domain/message"
	"hopwire/internal/netio/session"
	"hopwire/openwire"
)

func TestAClientThatDoesNotTranslateGetsJakartaExceptions(t *testing.T) {
	for version, want := range map[string]string{
		"5.18.3": "javax.jms.InvalidClientIDException",
		"6.0.1":  "jakarta.jms.InvalidClientIDException",
		"6.1.0":  "javax.jms.InvalidClientIDException",
	} {
		inBubble(t, false, nil, func(b *fixture) {
			f := b.hello(func(o *openwire.HelloOptions) {
				o.ProviderName, o.ProviderVersion = "ActiveMQ", version
			})
			f.listen()
			synctest.Wait()
			x := message.Exception(message.Errorf(message.InvalidClientID, "in use"))
			b.on(func() {
				b.s.Send(&message.Response{Correlation: 1, Exception: x})
				b.s.Send(&message.ConnectionError{Exception: x})
			})
			synctest.Wait()
			if len(f.heard) != 2 {
				t.Fatalf("%s got %s", version, f.kinds())
			}
			answer, failure := f.heard[0].(*openwire.ExceptionResponse).Exception.Class,
				f.heard[1].(*openwire.ConnectionError).Exception.Class
			if answer != want || failure != want {
				t.Errorf("%s got %s and %s, want %s", version, answer, failure, want)
			}
		})
	}
}

func TestOneLargeSubscriberListIsKeptUntilTheLogin(t *testing.T) {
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
		{syncs, []openwire.DataStructure{list}, session.PreLoginBudget - 1000,
			"in use by other connections"},
	} {
		inBubble(t, false, guarded, func(b *fixture) {
			f := b.hello(nil)
			f.listen()
			taken := b.s.Hub().PreLoginBytes()
			taken.Store(c.others)
			f.send(&openwire.BrokerInfo{NetworkProperties: c.says})
			for _, cmd := range c.sends {
				_, _ = b.far.Write(f.Encode(cmd)) // it fails when the session ends
			}
			synctest.Wait()
			if len(b.got) != 1 {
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
