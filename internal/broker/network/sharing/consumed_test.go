package sharing

import (
	"encoding/binary"
	"testing"
)

func numberedKey(n int) (key loanKey) {
	binary.BigEndian.PutUint64(key[:], uint64(n))
	return key
}

func TestOnlyTheOldestConsumedLoansBeyondTheLimitAreForgotten(t *testing.T) {
	var c consumedSet
	for n := range maxConsumed {
		c.add(consumedPart{keys: []loanKey{numberedKey(n)}})
	}
	if removed := c.trim(0); len(removed) > 0 {
		t.Fatalf("%d parts are removed at the limit", len(removed))
	}
	c.add(consumedPart{keys: []loanKey{numberedKey(maxConsumed)}})
	if len(c.trim(0)) != 1 || c.has(numberedKey(0)) || !c.has(numberedKey(1)) {
		t.Error("want all but the first key")
	}
}

func TestConsumedLoansAreForgottenAfterAWeek(t *testing.T) {
	var c consumedSet
	c.add(consumedPart{keys: []loanKey{numberedKey(0)}})
	c.trim(consumedAge.Milliseconds())
	if !c.has(numberedKey(0)) {
		t.Error("the key is forgotten too early")
	}
	c.trim(consumedAge.Milliseconds() + 1)
	if c.has(numberedKey(0)) {
		t.Error("the key is kept")
	}
}
