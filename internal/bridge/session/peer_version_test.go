package session

import "testing"

func TestOnlyTheFaultyVersionsOfActiveMQLoseAdvisories(t *testing.T) {
	for version, want := range map[string]bool{
		"5.17.2": false, "5.19.7": false, "5.19.8": true, "5.19.10": true, "5.19.11": false,
		"6.2.6": false, "6.2.7": true, "6.2.9": true, "6.2.10": false,
		"6.3.0": true, "6.3.2-SNAPSHOT": true, "6.3.3": false, "6.3": false, "": false,
	} {
		if got := losesAdvisories(version); got != want {
			t.Errorf("%q: %t, want %t", version, got, want)
		}
	}
}
