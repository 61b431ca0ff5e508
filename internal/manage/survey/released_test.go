package survey

import (
	"testing"

	"hopwire/test/kit/golden"
)

// The literals in this file are what released brokers send and read. Add to them, but do not change
// them; see docs/contributing/bridge-protocol.md.

func TestSurveysKeepTheirBytes(t *testing.T) {
	for text, c := range map[string]command{
		"hopwire/2 ask 7\n{}":   {ask, 7, "{}"},
		"hopwire/2 part 7\n{":   {part, 7, "{"},
		"hopwire/2 report 7\n}": {report, 7, "}"},
		"hopwire/2 done 7\n":    {done, 7, ""},
	} {
		if read, ok := parseCommand(text); !ok || read != c || c.String() != text {
			t.Errorf("%q is read as %+v, and written as %q", text, read, c)
		}
	}
	if kinds := [...]Kind{Map, Locate, Trace}; kinds != [...]Kind{"map", "locate", "trace"} {
		t.Errorf("the kinds are %q", kinds)
	}
	golden.JSON[Question](t, `{"kind":"locate", "destination":"queue://q", "messageId":"m",
		"correlationId":"c", "hops":1}`)
	// The views, locations and steps are types of the JSON API, whose document has their keys.
	golden.JSON[Report](t, `{"id":"ID:a", "name":"a", "refused":"why", "unlisted":true,
		"peers":[{"id":"ID:b", "name":"b", "notAsked":"why", "feedDown":true}],
		"steps":{"oneIn":1, "more":true}}`)
}
