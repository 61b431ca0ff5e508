package jolokia

import (
	"net/url"
	"testing"
)

func FuzzRequests(f *testing.F) {
	f.Add(`/exec/a:b=c!/d/op(int)/[null]/""`, "maxDepth=2&ignoreErrors=true")
	f.Add(`{"type":"read","mbean":"a:b=*","attribute":["A","B"],"path":"a/b"}`, "")
	f.Add(`[{"type":"exec","mbean":"a:b=c","operation":"op","arguments":[1,null,{"k":"v"}],`+
		`"config":{"maxDepth":1}},{"type":"write","mbean":"a:b=c","attribute":"A","value":1},null]`, "")
	f.Fuzz(func(t *testing.T, text, rawQuery string) {
		query, _ := url.ParseQuery(rawQuery) // as net/http does, use the valid part
		if r, err := parseGet(text, query); r == nil && err == nil {
			t.Error("a GET gives neither a request nor an error")
		}
		requests, bulk, err := parsePost([]byte(text), query)
		if err == nil && !bulk && len(requests) != 1 {
			t.Errorf("a single POST gives %d requests", len(requests))
		}
		for _, r := range requests {
			if r == nil && err == nil {
				t.Error("a request is nil")
			}
		}
	})
}
