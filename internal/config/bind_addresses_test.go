package config

import (
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"hopwire/internal/config/schema"
	"hopwire/test/kit/must"
)

// inspectBroker reads a broker's content, and returns all findings as one text.
func inspectBroker(t *testing.T, attributes, content string) (*Config, string) {
	t.Helper()
	text := `<beans><broker xmlns="http://activemq.apache.org/schema/core" brokerName="b" ` +
		attributes + `>` + content + `</broker></beans>`
	c, problems := inspectText("a.xml", []byte(text), (&Options{Compat: 6}).withDefaults())
	findings := ""
	for _, p := range problems {
		findings += "\nproblem: " + p.Error()
	}
	for _, n := range c.Notices {
		findings += "\n" + n.String()
	}
	return c, findings
}

func withPolicy(scheme, policy string) string {
	return `<transportConnectors><transportConnector uri="` + scheme + `://127.0.0.1:1">
		<transportConnectorPolicy>` + policy + `</transportConnectorPolicy></transportConnector>
		</transportConnectors>`
}

func listFile(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "list.txt")
	must.OK(t, os.WriteFile(path, []byte(text), 0o600))
	return "file:" + path
}

func TestNoMistakeInAnAddressListWidensTheAccess(t *testing.T) {
	const policyBean = `<bean xmlns="http://www.springframework.org/schema/beans"
		class="org.apache.activemq.broker.RemoteAddressConnectorPolicy">`
	element := func(name, list string) string {
		return fmt.Sprintf(`<remoteAddressConnectorPolicy %s=%q/>`, name, list)
	}
	allow := func(list string) string { return element("allowList", list) }
	entries := func(n int) string { return listFile(t, strings.Repeat("10.0.0.1/32\n", n)) }
	padded := func(size int) string {
		return listFile(t, "10.0.0.1/32\n"+strings.Repeat("#", size-len("10.0.0.1/32\n")))
	}
	for name, c := range map[string]struct {
		policy  string
		admits  string // of 10.0.0.1 and 10.0.0.2, or "no start"
		finding string
	}{
		"blocks":       {allow("10.0.0.1/32, ::1/128,"), "1", ""},
		"a denial":     {element("denyList", "10.0.0.1/32"), "2", ""},
		"as a bean":    {policyBean + `<property name="allowList" value="10.0.0.2/32"/></bean>`, "2", ""},
		"a file":       {allow(listFile(t, "\uFEFF10.0.0.1/32 # a\r\n\r\n# b\r10.0.0.2/32")), "12", ""},
		"most entries": {allow(entries(maxAddressEntries)), "1", ""},
		"most bytes":   {allow(padded(maxAddressFileBytes)), "1", ""},

		"no length":   {allow("10.0.0.1"), "1", "write it as 10.0.0.1/32"},
		"one invalid": {allow("mq1,10.0.0.1/32"), "1", `"mq1" is not a block`},
		"only invalid": {allow(listFile(t, "\nsecret")), "",
			"list.txt:2:1: warning: allowList: this line"},
		"an empty list":  {allow(""), "12", "allowList has no entries"},
		"not enabled":    {element("enabled", "false"), "12", "every address may connect"},
		"invalid denial": {element("denyList", "10.0.0.*"), "no start", "could connect"},
		"no file":        {allow("file:/no/such/file"), "no start", "cannot read /no/such/file"},
		"an empty file":  {allow(listFile(t, "# all")), "no start", "has no entries"},
		"a URL":          {allow("https://mq/list"), "no start", "another kind than file:"},
		"too many":       {allow(entries(maxAddressEntries + 1)), "no start", "more than 100000"},
		"too large":      {allow(padded(maxAddressFileBytes + 1)), "no start", "larger than 10485760"},
		"a typo":         {element("alowList", "10.0.0.1/32"), "no start", "did you mean allowList?"},
		"a typo in a bean": {policyBean + `<property name="allowed" value="10.0.0.1/32"/></bean>`,
			"no start", "unknown property allowed"},
		"another class": {`<bean class="com.example.Policy"/>`, "no start", "restricts access"},
		"a marker":      {`@policy@`, "no start", "takes only elements"},
	} {
		for _, scheme := range []string{"tcp", "mqtt"} {
			config, findings := inspectBroker(t, "", withPolicy(scheme, c.policy))
			admits := "no start"
			if !strings.Contains(findings, "problem: ") && config.Refusals(false, true) == nil {
				admits = ""
				for _, last := range []string{"1", "2"} {
					if config.Broker().Transports[0].Addresses.Admits(netip.MustParseAddr("10.0.0." + last)) {
						admits += last
					}
				}
			}
			if admits != c.admits || !strings.Contains(findings, c.finding) ||
				(c.finding == "" && findings != "") || strings.Contains(findings, "secret") {
				t.Errorf("%s, %s: admits %q with %q, want %q with %q", name, scheme, admits, findings,
					c.admits, c.finding)
			}
		}
	}
}

func TestNoFixAdvisesRemovingWhatMayRestrictAccess(t *testing.T) {
	removal := regexp.MustCompile(`\b(remove|delete|drop)\b`)
	connector := func(rest string) string {
		return `<transportConnectors><transportConnector uri="tcp://127.0.0.1:1` + rest +
			`</transportConnector></transportConnectors>`
	}
	for _, c := range [][2]string{
		{`onlyFrom="10.0.0.0/8"`, ""},
		{`peerGroups=""`, ""},
		{`peerGroups="peers"`, ""},
		{"", `<firewall/>`},
		{"", `<plugins><ipFilterPlugin/></plugins>`},
		{"", `<plugins><bean class="com.example.IpFilter"/></plugins>`},
		{"", `<plugins><ref bean="filter"/></plugins>`},
		{"", `<plugins>@login@</plugins>`},
		{"", `<plugins><wildcardAuthorizationPlugin><map><wildcardAuthorizationMap/></map>
			</wildcardAuthorizationPlugin></plugins>`},
		{"", `</broker><bean class="com.example.IpFilter"/><import resource="no.xml"/><broker>`},
		{"", connector(`" onlyFrom="10.0.0.0/8">`)},
		{"", connector(`?onlyFrom=10.0.0.0/8">`)},
		{"", connector(`?transport.allowList=10.0.0.0/8">`)},
		{"", connector(`"><property name="onlyFrom" value="10.0.0.0/8"/>`)},
		{"", connector(`"><sslContext><bean class="com.example.Context"/></sslContext>`)},
		{"", withPolicy("tcp", `<geoPolicy/>`)},
		{"", withPolicy("tcp", `<remoteAddressConnectorPolicy/><remoteAddressConnectorPolicy/>`)},
	} {
		if _, findings := inspectBroker(t, c[0], c[1]); findings == "" || removal.MatchString(findings) {
			t.Errorf("%s%s: findings = %q, want some without a removal", c[0], c[1], findings)
		}
	}
	check := func(name string, s schema.Status, g schema.Gap) {
		if s == schema.Restricts && removal.MatchString(g.Fix) {
			t.Errorf("the fix for %s is %q", name, g.Fix)
		}
	}
	for _, e := range schema.Elements() {
		check(e.Name, e.Status, e.Gap)
		for _, p := range e.Properties {
			check(p.Name, p.Status, p.Gap)
		}
		for _, a := range e.Attributes {
			check(a.Name, a.Status, a.Gap)
		}
	}
}

func TestTheSettingsOfActiveMQ64ApplyOnlyIfTheyAreWritten(t *testing.T) {
	describe := func(attributes string) string {
		c, findings := inspectBroker(t, attributes, withPolicy("tcp", ""))
		b, limits := c.Broker(), ""
		for _, limit := range []*int{b.MaxOpenTransactions, b.MaxOpenLocal} {
			if limit != nil {
				limits += fmt.Sprint(*limit, " ")
			}
		}
		return fmt.Sprint(limits, b.ScopeXAByUser, b.TakeoverByAnyUser, findings)
	}
	if got := describe(""); got != "false false" {
		t.Errorf("the defaults are %q", got)
	}
	if got := describe(`maxOpenTransactions="7" maxOpenLocalTransactionsPerConnection="0"
		scopeXaTransactionsByUser="true" connectionTakeoverSameUserOnly="false"
		connectionTakeoverTimeout="1" invalidTransactionIdStatisticEnabled="true"`); got !=
		"7 0 true true" {
		t.Errorf("the settings are %q", got)
	}
}
