package config

import (
	"fmt"
	"strings"
	"testing"

	"hopwire/test/kit/must"
)

func TestAChainOfInterceptorsHasOnlyActiveMQsChild(t *testing.T) {
	parseChain := func(child string) (*Config, error) {
		return parse(t, "", `<destinationPolicy><policyMap><defaultEntry><policyEntry>
			<messageInterceptorStrategy><chainMessageInterceptorStrategy><`+child+`>
			<headerMessageInterceptorStrategy forceExpiration="true"/></`+child+`>
			</chainMessageInterceptorStrategy></messageInterceptorStrategy>
			</policyEntry></defaultEntry></policyMap></destinationPolicy>`, Options{Compat: 6})
	}
	c := must.Get(parseChain("messageStrategies"))(t)
	if rules := c.Broker().Policy.Default.Headers; len(rules) != 1 || !rules[0].ForceExpiration {
		t.Errorf("rules = %+v, want one that forces the expiration", rules)
	}
	// 0.10.0 has accepted this name. Its rules must not be dropped silently.
	_, err := parseChain("messageInterceptorStrategies")
	if !strings.Contains(fmt.Sprint(err), "unknown element <messageInterceptorStrategies>") {
		t.Errorf("error = %v, want one that names the element", err)
	}
}
