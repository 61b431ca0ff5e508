package client

import (
	"fmt"
	"testing"

	"hopwire/openwire"
	"hopwire/test/interop/broker"
)

func TestHopwireServesEveryVersionOfOpenWire(t *testing.T) {
	b := broker.Start(t, broker.Hopwire, broker.Options{
		Transport: "wireFormat.tightEncodingEnabled=true&wireFormat.cacheEnabled=true"})
	for version := 1; version <= openwire.MaxVersion; version++ {
		for _, tight := range []bool{false, true} {
			name := fmt.Sprintf("v%d.%t", version, tight)
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				uri := fmt.Sprintf("%s?wireFormat.version=%d&wireFormat.tightEncodingEnabled=%t",
					b.URL(), version, tight)
				for i, play := range []func(*testing.T, string, string){bodiesArrive, browse,
					requestReply, durable, commitRollback} {
					play(t, uri, fmt.Sprint(name, i))
				}
			})
		}
	}
}
