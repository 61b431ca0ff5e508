package sessions

import (
	"encoding/json"
	"strings"
	"testing"
)

// 0.10.0 has listed a namesake as copied when it took the namesake for a twin.
func TestOnlyACopyThatHasReallyBeenMadeIsTakenOver(t *testing.T) {
	for stored, want := range map[string]int{
		`{"began":9,"hasNamesake":true,"copied":[3]}`:                                 1,
		`{"began":9,"hasNamesake":true,"hasTwin":true,"copied":[3]}`:                  0,
		`{"began":9,"hasNamesake":true,"hasTwin":true,"noVerdict":true,"copied":[3]}`: 1,
	} {
		var earlier failoverRecord
		if err := json.Unmarshal([]byte(stored), &earlier); err != nil {
			t.Fatal(err)
		}
		r := &failoverRecord{Began: 20}
		r.merge(&earlier)
		if len(r.Copied) != want || r.hasVerdict() {
			t.Errorf("%s is merged into %+v, want %d copies", stored, r, want)
		}
		// After a rollback, only this key keeps a failover client from taking a twin's subscription.
		text, err := json.Marshal(r)
		if err != nil || !strings.Contains(string(text), `"hasTwin":true`) {
			t.Errorf("%s is stored again as %s (%v)", stored, text, err)
		}
	}
}
