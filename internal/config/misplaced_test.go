package config

import (
	"fmt"
	"runtime/debug"
	"strings"
	"testing"

	"hopwire/internal/config/schema"
	"hopwire/test/kit/need"
)

// A known name in the wrong place gets a hint on where it belongs.
func TestAMisplacedSettingGetsAHint(t *testing.T) {
	const (
		policy  = "<destinationPolicy><policyMap><policyEntries>"
		closing = "</policyEntries></policyMap></destinationPolicy>"
	)
	network := func(attributes, inside string) string {
		return "<networkConnectors><networkConnector uri='static:(tcp://h:1)' " + attributes + ">" +
			inside + "</networkConnector></networkConnectors>"
	}
	for _, tt := range []struct{ inside, want string }{
		{policy + "<policyEntry queue='>' replayWhenNoConsumers='true'/>" + closing,
			"unknown attribute replayWhenNoConsumers on <policyEntry>; set it on " +
				"<conditionalNetworkBridgeFilterFactory> in <policyEntry><networkBridgeFilterFactory>"},
		{policy + "<policyEntry queue='>'><networkBridgeFilterFactory replayDelay='1'/></policyEntry>" +
			closing, "attribute replayDelay is on <networkBridgeFilterFactory>, which only wraps other " +
			"elements; set it on <conditionalNetworkBridgeFilterFactory> in <networkBridgeFilterFactory>"},
		{network("replayWhenNoConsumers='true'", ""),
			"unknown attribute replayWhenNoConsumers on <networkConnector>; set it on " +
				"<conditionalNetworkBridgeFilterFactory> in <broker>" + policy +
				"<policyEntry><networkBridgeFilterFactory>"},
		{network("useJmx='x'", ""), "unknown attribute useJmx on <networkConnector>; set it on <broker>"},
		{network("user='x'", ""),
			"unknown attribute user on <networkConnector>; did you mean userName?"},
		{network("pass='x'", ""),
			"unknown attribute pass on <networkConnector>; did you mean password?"},
		{network("", "<policyEntry queue='x'/>"),
			"unknown element <policyEntry> in <networkConnector>; move it into <broker>" + policy},
		{network("wireFormat.maxFrameSize='1'", ""), "unknown attribute wireFormat.maxFrameSize on " +
			"<networkConnector>; write it as an option of the uri: ?wireFormat.maxFrameSize="},
		{network("initialReconnectDelay='1'", ""), "unknown attribute initialReconnectDelay on " +
			"<networkConnector>; write it as an option of the uri: ?initialReconnectDelay="},
		{"<systemUsage><memoryUsage limit='1 mb'/></systemUsage>",
			"unknown element <memoryUsage> in <systemUsage>; move it into <systemUsage><systemUsage>"},
		{"<policyEntry queue='x'/>", "unknown element <policyEntry> in <broker>; move it into <broker>" +
			policy},
		{"<bean class='x'/>",
			"unknown element <bean> in <broker>; move it into <beans>, beside <broker>"},
		{"<broker/>", "unknown element <broker> in <broker>; move it into <beans>"},
		{"<transportConnectors><networkConnector/></transportConnectors>", "unknown element " +
			"<networkConnector> in <transportConnectors>; move it into <broker><networkConnectors>"},
		{"<nothing/>", "unknown element <nothing> in <broker>; " + seeReference},
	} {
		text := "<broker>" + tt.inside + "</broker>"
		_, err := Parse("f.xml", []byte(text), Options{})
		if err == nil || !strings.HasSuffix(strings.Split(err.Error(), "\n")[0], ": "+tt.want) {
			t.Errorf("%s\n\tgot  %v\n\twant %s", text, err, tt.want)
		}
	}
}

// A user in a URI is ignored. The warning gives the line, but not the credentials.
func TestAUserInAUriIsWarnedOf(t *testing.T) {
	const network = "<networkConnectors><networkConnector name='up' uri='%s'/></networkConnectors>"
	const port = "<transportConnectors><transportConnector name='in' uri='%s'/></transportConnectors>"
	for _, tt := range []struct{ form, uri, want string }{
		{network, "static:(tcp://u:secret@h:1)",
			"up contains a user: the bridge does not log in with it; set userName and password instead"},
		{network, "static:(tcp://g:1,failover:(tcp://f:1,tcp://u:sec/ret@h:1))", "up contains a user"},
		{network, "masterslave:(tcp://g:1,tcp://u@h:1)", "up contains a user"},
		{network, "tcp://u:secret@h:1", "up contains a user"},
		{network, "static:(tcp://h:1,tcp://g:1/a)", ""},
		{port, "tcp://u:secret@127.0.0.1:0",
			"in contains a user: it has no effect, because clients log in with their own"},
		{port, "tcp://127.0.0.1:0", ""},
	} {
		c, err := Parse("f.xml", fmt.Appendf(nil, "<broker>"+tt.form+"</broker>", tt.uri), Options{})
		if err != nil {
			t.Errorf("%s: %v", tt.uri, err)
			continue
		}
		reported := ""
		for _, n := range c.Notices {
			if strings.Contains(n.Text, "contains a user") {
				reported += n.String()
			}
		}
		if !strings.Contains(reported, tt.want) || (reported == "") != (tt.want == "") ||
			strings.Contains(reported, "sec") || reported != "" && !strings.HasPrefix(reported, "f.xml:1:") {
			t.Errorf("%s: %q, want %q", tt.uri, reported, tt.want)
		}
	}
}

// This holds for every attribute and element of the schema, in every element.
func TestEveryKnownNameGetsAHintWhenMisplaced(t *testing.T) {
	need.Slow(t)
	defer debug.SetGCPercent(debug.SetGCPercent(2000)) // the searches leave only garbage
	attributes := map[string]bool{}                    // many elements have the same ones
	for _, e := range schema.Elements() {
		for i := range e.Attributes {
			attributes[e.Attributes[i].Name] = true
		}
	}
	for _, on := range schema.Elements() {
		for name := range attributes {
			if hint := schema.Belongs(name, on, nil, true); hint == "" {
				t.Errorf("%s on <%s>: not told", name, on.Name)
			}
		}
		for _, e := range schema.Elements() {
			if hint := schema.Belongs(e.Name, on, nil, false); hint == "" {
				t.Errorf("<%s> in <%s>: not told", e.Name, on.Name)
			}
		}
	}
}
