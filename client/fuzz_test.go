package client

import (
	"strings"
	"testing"
)

func FuzzURIsAndDestinations(f *testing.F) {
	f.Add("failover:(tcp://a:1?soTimeout=5,ssl://b:2)?randomize=false&jms.prefetchPolicy.all=1")
	f.Add("queue://a,topic://b?consumer.exclusive=true")
	f.Fuzz(func(t *testing.T, text string) {
		if target, err := parseURI(text); target == nil && err == nil {
			t.Error("neither a target nor an error")
		}
		if d, err := ParseDestination(text); err == nil {
			if _, query, _ := splitOptions(d); !strings.Contains(text, query) {
				t.Errorf("the options are %q", query)
			}
		}
	})
}
