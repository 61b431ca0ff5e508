package bridge

import (
	"fmt"
	"strings"
	"testing"

	"hopwire/internal/message"
)

// conduct tells what a connector does at home and at its peer when that has some consumers and
// the link is lost twice.
func conduct(t *testing.T, attributes string) string {
	w := newWorld(t, func(o *Options) {
		for pair := range strings.FieldsSeq(attributes) {
			name, value, _ := strings.Cut(pair, "=")
			if known, err := o.Set(name, value); !known || err != nil {
				t.Fatalf("%s: known %t, %v", pair, known, err)
			}
		}
	})
	w.connect(Hello{})
	for n := range int64(3) {
		w.consume(n+1, "Q")
	}
	s := w.home.sub(t, "queue://Q")
	told := append(shorts(w.link.sent), fmt.Sprintf("priority=%d window=%d ahead=%t", s.Info.Priority,
		s.Info.PrefetchSize, s.Ahead))
	login := w.link.sent[1].(*message.ConnectionInfo)
	w.dial.down(nil)
	w.env.advance(w.c.delay)
	w.connect(Hello{})
	w.dial.down(nil)
	return fmt.Sprintf("%q login=%s/%s wait=%v", told, login.UserName, login.Password, w.c.delay)
}

// Attributes about demand, loops and doubts have tests and scripts of their own.
func TestAttributesHaveTheirEffects(t *testing.T) {
	const lower = "decreaseNetworkConsumerPriority=true"
	for _, c := range []struct{ beside, attribute, effect string }{
		{"", "name=x", "x_netA_outbound"},
		{"", "clientIdToken=|", "nc1|netA|outbound"},
		{"", "userName=u password=p", "login=u/p"},
		{"userName=u password=p", "remoteUserName=r remotePassword=q", "login=r/q"},
		{"", lower, "priority=-5"},
		{lower, "consumerPriorityBase=-9", "priority=-9"},
		{"", "prefetchSize=7", "window=7"},
		{"", "advisoryPrefetchSize=7", "prefetch=7"},
		{"advisoryPrefetchSize=10", "advisoryAckPercentage=20", "count=3"},
		{"", "bridgeTempDestinations=false", "Consumer.> prefetch"},
		{"", "forwardAhead=true", "ahead=true"},
		{"", "initialReconnectDelay=3000", "wait=6s"},
		{"", "maxReconnectDelay=1500", "wait=1.5s"},
		{"", "useExponentialBackOff=false", "wait=1s"},
		{"", "minConnectTime=0", "wait=1s"},
	} {
		without, with := conduct(t, c.beside), conduct(t, c.beside+" "+c.attribute)
		if strings.Contains(without, c.effect) || !strings.Contains(with, c.effect) {
			t.Errorf("%s should make %s:\nwithout %s\nwith    %s", c.attribute, c.effect, without, with)
		}
	}
}
