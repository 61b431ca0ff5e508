package websocket

import (
	"os"
	"testing"

	"hopwire/test/kit/must"
)

func TestOnlyAPageOfAnotherHostNeedsAPassword(t *testing.T) {
	machine := must.Get(os.Hostname())(t)
	for r, want := range map[request]bool{
		{host: "mq:1"}: false,
		{origin: "http://localhost:3000", host: "mq:1"}:                    false,
		{origin: "http://[::1]", host: "mq:1"}:                             false,
		{origin: "https://mq:1", host: "mq:1"}:                             false, // Paho for Python
		{origin: "https://mq", host: "MQ:1"}:                               false,
		{origin: "http://10.0.0.1:1", host: "10.0.0.1:1", isLocal: true}:   false,
		{origin: "http://" + machine, host: machine + ":1", isLocal: true}: false,
		{origin: "https://other.example", host: "mq:1"}:                    true,
		{origin: "http://localhost.example", host: "mq:1"}:                 true,
		{origin: "null", host: "null"}:                                     true,
		{origin: "file://", host: "mq:1"}:                                  true,
		{origin: "http://a.example:1", host: "a.example:1", isLocal: true}: true,
		{origin: "http://10.0.0.1", host: "127.0.0.1:1", isLocal: true}:    true,
	} {
		if isForeign, err := (Origins{}).check(r); err != nil || isForeign != want {
			t.Errorf("%+v: foreign is %t, %v; want %t", r, isForeign, err, want)
		}
	}
}
