package mbean

import "testing"

func FuzzObjectName(f *testing.F) {
	for _, seed := range []string{"org.x:type=Broker,name=a", `org.?:a="b,\"c",*`, "*:*"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		n, err := ParseName(text)
		if err != nil {
			return
		}
		again, err := ParseName(n.String())
		if err != nil || again.String() != n.String() || !n.IsPattern() && !n.Matches(again) {
			t.Fatalf("%q came back as %q, %v", n, again, err)
		}
	})
}
