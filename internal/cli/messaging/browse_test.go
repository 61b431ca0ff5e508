package messaging

import (
	"testing"
)

func TestShortSelectors(t *testing.T) {
	for short, want := range map[string]string{
		"":                            "",
		"a = 1":                       "a = 1",
		"a='x*', b > 2":               "(a LIKE 'x%') AND (b > 2)",
		"a='x,y'":                     "a='x,y'",
		"a='10%_?'":                   `a LIKE '10\%\__' ESCAPE '\'`,
		"a = '*' OR b = 2":            "a = '*' OR b = 2",
		"JMSPriority>3,color = 'red'": "(JMSPriority>3) AND (color = 'red')",
	} {
		if got := selector([]string{short}); got != want {
			t.Errorf("%s becomes %s, want %s", short, got, want)
		}
	}
}
