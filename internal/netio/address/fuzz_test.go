package address

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
)

func FuzzAddresses(f *testing.F) {
	for _, seed := range []string{"tcp://u:p@[::1]:61616/a?b=%41&c", "file:/a%20b", "vm://a",
		"(tcp://a:1?x=y,static:(ssl://b:2))?z=1"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		a, err := Split(text)
		if _, bad := strconv.ParseUint(a.Port, 10, 16); err == nil && a.Port != "" && bad != nil {
			t.Errorf("the port is %q", a.Port)
		}
		_, _ = Options(a.Query) // these two may refuse, but not panic
		_, _ = Path(text)
		members, _, _ := Members(text)
		for _, m := range members {
			if !strings.Contains(text, m) {
				t.Errorf("the member %q is not in the list", m)
			}
		}
	})
}

// The characters that are left out must be written with a percent sign in a password.
func FuzzAPasswordIsNeverShown(f *testing.F) {
	f.Add("a:b", "host:61616")
	f.Fuzz(func(t *testing.T, part, host string) {
		const secret = "s3cr3t"
		if strings.ContainsAny(part, "/,()?@") || strings.Contains(host, secret) {
			return
		}
		uri := "tcp://user:" + secret + part + secret + "@" + host
		_, err := Split(uri)
		if shown := fmt.Sprint(Shown(uri), Shown("static:("+uri+")"), err); strings.Contains(shown,
			secret) {
			t.Error(shown)
		}
	})
}
