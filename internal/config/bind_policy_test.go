package config

import (
	"slices"
	"testing"

	"hopwire/test/kit/must"
)

func TestAChainOfInterceptorsHasActiveMQsChildAndOurOlderOne(t *testing.T) {
	for _, child := range []string{"messageStrategies", "messageInterceptorStrategies"} {
		c := must.Get(parse(t, "", `<destinationPolicy><policyMap><defaultEntry><policyEntry>
			<messageInterceptorStrategy><chainMessageInterceptorStrategy><`+child+`>
			<headerMessageInterceptorStrategy forceExpiration="true"/></`+child+`>
			</chainMessageInterceptorStrategy></messageInterceptorStrategy>
			</policyEntry></defaultEntry></policyMap></destinationPolicy>`, Options{Compat: 6}))(t)
		if rules := c.Broker().Policy.Default.Headers; len(rules) != 1 || !rules[0].ForceExpiration {
			t.Errorf("<%s>: rules = %+v, want one that forces the expiration", child, rules)
		}
		hasAdvice := slices.ContainsFunc(c.Notices, func(n Notice) bool {
			return n.StrictOnly && n.Fix == "write <messageStrategies>"
		})
		if hasAdvice != (child != "messageStrategies") {
			t.Errorf("<%s>: notices = %+v, want advice only for the older name", child, c.Notices)
		}
	}
}
