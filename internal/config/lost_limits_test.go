package config

import (
	"strings"
	"testing"
)

func TestANarrowerEntryIsToldWhichLimitItLoses(t *testing.T) {
	entry := func(attributes string) string { return "<policyEntry " + attributes + "/>\n" }
	pending := func(limit string) string {
		return `<policyEntry topic=">"><pendingMessageLimitStrategy>
			<constantPendingMessageLimitStrategy limit="` + limit + `"/>
			</pendingMessageLimitStrategy></policyEntry>`
	}
	all := entry(`queue=">" storeLimit="2 gb"`)
	narrow := entry(`queue="a.b"`)
	for _, c := range []struct{ entries, defaultEntry, want string }{
		{all + narrow, "", `queue://a.b lacks storeLimit="2 gb", which the wider entry in line 1`},
		{narrow + all, "", "in line 2"},
		{all + entry(`queue="a,b"`), "", "storeLimit"},
		{narrow, entry(`storeLimit="1 gb"`), `storeLimit="1 gb"`},
		{all + entry(`queue="a.*" storeLimit="1 mb"`) + narrow, "", `storeLimit="1 mb"`},
		{entry(`queue=">" memoryLimit="1 mb"`) + narrow, "", "memoryLimit"},
		{entry(`queue=">" maxDeliveryAttempts="5"`) + narrow, "", "maxDeliveryAttempts"},
		{entry(`queue=">" maxDestinations="5"`) + narrow, "", "maxDestinations"},
		{pending("1000") + entry(`topic="a"`), "", "pendingMessageLimitStrategy"},

		{all + entry(`queue="a" storeLimit="0"`), "", ""},
		{entry(`queue="a.>" storeLimit="0"`) + all + narrow, "", ""},
		{entry(`queue=">" maxDeliveryAttempts="-1"`) + narrow, "", ""},
		{all + entry(`topic="a"`), "", ""},
		{entry(`topic="ActiveMQ.Advisory.>"`), entry(`storeLimit="1 gb"`), ""},
		{pending("-1") + entry(`topic="a"`), "", ""},
	} {
		policies := "<policyEntries>" + c.entries + "</policyEntries>"
		if c.defaultEntry != "" {
			policies += "<defaultEntry>" + c.defaultEntry + "</defaultEntry>"
		}
		config, err := Parse("a.xml", []byte("<broker><destinationPolicy><policyMap>"+policies+
			"</policyMap></destinationPolicy></broker>"), Options{})
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, n := range config.Notices {
			if n.StrictOnly {
				got = append(got, n.Text)
			}
		}
		if len(got) != min(len(c.want), 1) || !strings.Contains(strings.Join(got, ""), c.want) {
			t.Errorf("%s\nrisks = %q, want %q", policies, got, c.want)
		}
	}
}
