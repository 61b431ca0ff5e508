package ldap

import (
	"strings"
	"testing"

	goldap "github.com/go-ldap/ldap/v3"
)

// A user's name is a value: it adds no comparison and no wildcard to a filter.
func FuzzANameCannotChangeAFilter(f *testing.F) {
	f.Add("(&(uid={0}) (o=a (b)\\, '{'c))", "*)(uid=*")
	f.Add("uid={0}", `a\`)
	f.Fuzz(func(t *testing.T, pattern, name string) {
		filter, err := parseFilter(map[string]string{"f": pattern}, "f", 1)
		if err != nil || name == "" {
			return
		}
		plain, got := filter.with("x"), filter.with(name)
		if _, err := goldap.CompileFilter(got); err != nil { // the login fails
			return
		}
		for _, special := range []string{"(", ")", "*"} {
			if strings.Count(got, special) > strings.Count(plain, special) {
				t.Fatalf("%s became %s", plain, got)
			}
		}
	})
}
