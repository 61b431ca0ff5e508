package websocket

import (
	"os"
	"testing"

	"hopwire/internal/netio/transport"
	"hopwire/test/kit/must"
)

const browser = "Mozilla/5.0 (X11; Linux x86_64)"

func TestOnlyAPageOfAnotherHostNeedsAPassword(t *testing.T) {
	machine := must.Get(os.Hostname())(t)
	for r, want := range map[request]bool{
		{host: "mq:1"}: false,
		{origin: "http://localhost:3000", host: "mq:1"}:              false,
		{origin: "http://[::1]", host: "mq:1"}:                       false,
		{origin: "https://mq", host: "MQ:1", isTLS: true}:            false,
		{origin: "http://10.0.0.1:1", host: "10.0.0.1:1"}:            false,
		{origin: "http://" + machine, host: machine + ":1"}:          false,
		{origin: "https://other.example", host: "mq:1"}:              true,
		{origin: "https://other.example", host: "mq:1", isTLS: true}: true,
		{origin: "http://localhost.example", host: "mq:1"}:           true,
		{origin: "null", host: "null"}:                               true,
		{origin: "file://", host: "mq:1"}:                            true,
		{origin: "http://10.0.0.1", host: "127.0.0.1:1"}:             true,
		// The site has pointed its name at the broker.
		{origin: "http://a.example:1", host: "a.example:1"}: true,
	} {
		r.userAgent = browser
		if isForeign, err := (Origins{}).check(r); err != nil || isForeign != want {
			t.Errorf("%+v: foreign is %t, %v; want %t", r, isForeign, err, want)
		}
		for _, r.userAgent = range []string{"", "okhttp/4.12.0"} {
			if isForeign, err := (Origins{}).check(r); err != nil || isForeign {
				t.Errorf("the library %+v: foreign is %t, %v", r, isForeign, err)
			}
		}
	}
}

func TestAListOfSitesAdmitsALibraryThatNamesTheHostWhichItHasDialled(t *testing.T) {
	listed := must.Get(OriginsOf(transport.Options{
		Protocol: map[string]string{originsOption: "shop.example"}}))(t)
	for r, isAdmitted := range map[request]bool{
		{origin: "https://mq:1", host: "mq:1"}:                     true,
		{origin: "https://mq:1", host: "mq:1", userAgent: browser}: false,
		{origin: "https://other.example", host: "mq:1"}:            false,
	} {
		if isForeign, err := listed.check(r); isForeign || (err == nil) != isAdmitted {
			t.Errorf("%+v: foreign is %t, %v", r, isForeign, err)
		}
	}
}
