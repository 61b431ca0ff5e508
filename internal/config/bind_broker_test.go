package config

import (
	"testing"
	"time"

	"hopwire/test/kit/must"
)

func TestStopGracePeriodIsReadWithAndWithoutOurPrefix(t *testing.T) {
	for _, c := range []struct {
		attributes string
		want       time.Duration
		notice     string
	}{
		{`stopGracePeriod="20000"`, 20 * time.Second, ""},
		{`xmlns:h="urn:hopwire" h:stopGracePeriod="20000"`, 20 * time.Second, ""},
		{`xmlns:h="urn:other" h:stopGracePeriod="20000"`, 0, "another XML namespace"},
		{`xmlns:h="urn:hopwire" h:persistent="false"`, 0, "another XML namespace"},
		{`stopGracePeriod="20"`, 20 * time.Millisecond, "is only 20ms"},
	} {
		file := must.Get(parse(t, c.attributes, "", Options{}))(t)
		got := file.Broker().StopGracePeriod
		if got != c.want || hasNotice(file, c.notice) != (c.notice != "") {
			t.Errorf("%s: got %v and %v, want %v and %q", c.attributes, got, file.Notices, c.want, c.notice)
		}
	}
}
