package messaging

import (
	"strings"
	"testing"

	"hopwire/client"
	"hopwire/test/kit/must"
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

func TestATerminalGetsUnclearStringsInQuotes(t *testing.T) {
	for want, value := range map[string]string{`"150"`: "150", `"true"`: "true", `""`: "",
		`"a "`: "a ", "Lyon": "Lyon"} {
		m := client.NewText("")
		must.OK(t, m.SetProperty("p", value))
		var out strings.Builder
		must.OK(t, (&Browse{View: []string{"p"}, quotes: true}).show(&out, m))
		if out.String() != "custom  p = "+want+"\n\n" {
			t.Errorf("%q is shown as %q, want %s", value, &out, want)
		}
	}
}
