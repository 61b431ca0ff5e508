package sim_test

import (
	"regexp"
	"strings"
	"testing"

	"hopwire/internal/sim/script"
	"hopwire/test/kit/must"
)

// Release 0.6.0 copied a neighbour's backlog straight into a device's subscription. Its records
// then had no part and no source for the copy, and only awaitsCopy on the live part.
func TestACopyThatAnOlderReleaseHasBegunIsFinished(t *testing.T) {
	s := script.New(script.Options{})
	must.Get(s.Play(`broker a
		broker b
		link a=b
		run 2s
		connect b as D
		filter D cmd/#
		run 1s
		crash b
		connect a as P clean
		publish P cmd/1 n=3000
		run 10s
		restart a
		disk a slow=100ms
		connect a as D
		filter D cmd/#
		run 500ms
		disconnect D
		crash a`))(t)

	a := s.World().Node("a")
	keptPart := regexp.MustCompile(`("awaitsCopy":true\}),\{[^}]*\}`)
	keptSource := regexp.MustCompile(`("sources":\[)\{[^}]*"kept":true\},`)
	rewritten := 0
	for _, r := range must.Get(a.Records())(t) {
		value := keptPart.ReplaceAll(r.Value, []byte(`$1`))
		value = keptSource.ReplaceAll(value, []byte(`$1`))
		if len(value) == len(r.Value) {
			continue
		}
		rewritten++
		if err := a.PutRecord(r.Key, value); err != nil {
			t.Fatal(err)
		}
	}
	if rewritten != 2 {
		t.Fatalf("%d records show the copy, want the session's and its subscription's", rewritten)
	}

	heard := must.Get(s.Play(`start a
		connect a as P clean
		publish P cmd/1 n=5
		run 1m
		connect a as D
		run 1m
		heard D`))(t)
	if want := "D heard p0-p3004"; strings.TrimSpace(heard) != want {
		t.Errorf("%s, want %s", heard, want)
	}
}
