package config

import (
	"fmt"
	"strings"
	"testing"

	"hopwire/test/kit/must"
)

func TestASlipThatDefeatsKeepConsumedIsAWarning(t *testing.T) {
	const keep = `<policyEntry queue="orders.>" keepConsumed="3600000" `
	for _, tc := range []struct{ attributes, entries, want string }{
		{"", keep + `keepConsumedLimit="1 gb"/>`, ""},
		{"", keep + `/><policyEntry queue="orders.big"/>`, "lacks keepConsumed"},
		{"", keep + `/><policyEntry queue="orders.big" keepConsumed="0"/>`, ""},
		{"", keep + `/><policyEntry queue=">"/><policyEntry topic="orders.big"/>`, ""},
		{`persistent="false"`, keep + `/>`, "has no store"},
		{"", `<policyEntry queue="Q" keepConsumedLimit="1 gb"/>`, "but no keepConsumed"},
		{"", `<policyEntry queue="Q" keepConsumed="86400"/>`, "is only 1m26.4s"},
		{"", `<policyEntry queue="Q" keepConsumed="86401"/>`, ""},
		{"", `<policyEntry topic="T" keepConsumed="3600000"/>`, "not for ordinary queues"},
	} {
		c := must.Get(parse(t, tc.attributes, "<destinationPolicy><policyMap><policyEntries>"+
			tc.entries+"</policyEntries></policyMap></destinationPolicy>", Options{}))(t)
		got := fmt.Sprint(c.Notices)
		if (tc.want == "") != (len(c.Notices) == 0) || !strings.Contains(got, tc.want) {
			t.Errorf("%s: warnings = %s, want %q", tc.entries, got, tc.want)
		}
	}
}
