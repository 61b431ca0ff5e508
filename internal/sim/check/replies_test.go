package check

import "testing"

func TestAnOldTemporaryQueueMustBeAsReachableAsANewOne(t *testing.T) {
	for _, c := range []struct {
		atOld, atNew int
		isViolation  bool
	}{
		{ProbeReplies, ProbeReplies, false},
		{ProbeReplies - 1, ProbeReplies, true},
		{0, 1, true},
		{1, ProbeReplies - 1, false},
		{0, 0, false},
	} {
		if got := isLessReachable(c.atOld, c.atNew); got != c.isViolation {
			t.Errorf("%d replies at the old one and %d at the new: got %t", c.atOld, c.atNew, got)
		}
	}
}
