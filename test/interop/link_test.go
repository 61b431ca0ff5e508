package interop

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"hopwire/test/interop/broker"
	"hopwire/test/interop/jms"
	"hopwire/test/kit/need"
	"hopwire/test/kit/proxy"
	"hopwire/test/kit/wait"
)

func TestJavaClientsReadWhatABridgeCompressed(t *testing.T) {
	t.Parallel()
	onePair(t, pair{broker.Hopwire, broker.Hopwire}, func(t *testing.T, p pair) {
		b := broker.Start(t, p.b, broker.Options{Name: "b"})
		link := proxy.Start(t, b.Addr())
		a := broker.Start(t, p.a, broker.Options{Name: "a", Connectors: []broker.Connector{{
			Name: "ab", URI: "static:(" + link.URL() + ")", Attributes: `useCompression="true"`}}})
		d, long := jms.Start(t, jms.V5), "string:"+strings.Repeat("long", 5000)
		from, c := d.Connect(a.URL()), d.Connect(b.URL()).Consumer("queue://Q")
		for _, o := range []jms.SendOptions{{Body: long}, {Kind: "bytes", Body: long},
			{Kind: "object", Body: long}, {Kind: "map", Map: map[string]string{"k": long}},
			{Kind: "stream", Stream: []string{long}}} {
			o.Dest = "queue://Q"
			from.Put(o)
		}
		for _, m := range c.Wait(5, wait.Timeout) {
			if m.Body != long && m.Map["k"] != long && !slices.Contains(m.Stream, long) {
				t.Errorf("the %s message has another body", m.Kind)
			}
		}
		if n := link.Passed(proxy.Up); n > int64(len(long)) {
			t.Errorf("%d bytes have crossed", n)
		}
	})
}

func TestIdleBridgesStayUpUnderAShortInactivityLimit(t *testing.T) {
	need.Soak(t)
	idle := need.Shorten(time.Minute, 10*time.Second)
	eachPair(t, func(t *testing.T, p pair) {
		b := broker.Start(t, p.b, broker.Options{Name: "b"})
		link, o := proxy.Start(t, b.Addr()), broker.Options{Name: "a"}
		for _, duplex := range []bool{false, true} {
			o.Connectors = append(o.Connectors, broker.Connector{Name: fmt.Sprint(duplex),
				URI:        "static:(" + link.URL() + "?wireFormat.maxInactivityDuration=2000)",
				Attributes: fmt.Sprintf(`duplex="%t"`, duplex)})
		}
		a := broker.Start(t, p.a, o)
		jms.Start(t, jms.V5).Connect(b.URL()).Consumer("queue://Q").Silent(idle)
		a.WaitConsumers("Q", 2, wait.Timeout)
		if link.Connections() != 2 {
			t.Errorf("two bridges have made %d connections", link.Connections())
		}
	})
}
