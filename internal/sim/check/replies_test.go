package check

import "testing"

func TestAnOldTemporaryQueueMustBeAsReachableAsANewOne(t *testing.T) {
	for _, c := range []struct {
		atOld, atNew replies
		isViolation  bool
	}{
		{replies{arrived: 6}, replies{arrived: 6}, false},
		{replies{arrived: 5}, replies{arrived: 6}, true},
		{replies{arrived: 4, outOfHops: 2}, replies{arrived: 6}, false},
		{replies{arrived: 4, outOfHops: 1}, replies{arrived: 6}, true},
		{replies{outOfHops: 6}, replies{arrived: 1}, true},
		{replies{}, replies{}, false},
	} {
		if got := c.atOld.isWorseThan(c.atNew); got != c.isViolation {
			t.Errorf("%+v: got %t", c, got)
		}
	}
}
