package configcheck

import (
	"slices"
	"strings"
	"testing"

	"hopwire/internal/config"
)

func pairWith(attributes, connector string) []testBroker {
	return []testBroker{
		{name: "a", attributes: attributes, connectors: []string{to("b", duplex+connector)}},
		{name: "b", attributes: attributes}}
}

func withVariable(value string) func(string) (string, bool) {
	return func(name string) (string, bool) { return value, name == config.ClientsVariable }
}

func TestLinkedBrokersWithoutAnAnswerAreAskedOnceAndStillServed(t *testing.T) {
	for _, tt := range []struct {
		name    string
		options Options
		brokers []testBroker
		want    int
	}{
		{"no answer", Options{}, pairWith("", ""), 1},
		{"one file of a network", Options{}, pairWith("", "")[:1], 1},
		{"no network", Options{}, pairWith("", "")[1:], 0},
		{"the attribute", Options{}, pairWith(roams, ""), 0},
		{"any-broker", Options{Clients: config.AnyBroker}, pairWith("", ""), 0},
		{"own-broker", Options{Clients: config.OwnBroker}, pairWith("", ""), 0},
		{"the variable", Options{LookupEnv: withVariable("own-broker")}, pairWith("", ""), 0},
	} {
		r := checkNetworkWith(t, tt.options, tt.brokers...)
		asked := slices.DeleteFunc(slices.Clone(r.Findings),
			func(f Finding) bool { return f.Rule != ClientsUnknown || !f.StrictOnly })
		for _, s := range r.Suggestions {
			if strings.Contains(s.Edit, "roamingClients") || strings.Contains(s.Edit, "--clients") {
				t.Errorf("%s: the check proposes the answer %q", tt.name, s.Edit)
			}
		}
		if len(asked) != tt.want || r.Verdict() != Served {
			t.Errorf("%s: %s with %v, want %d questions", tt.name, r.Verdict(), r.Findings, tt.want)
		}
	}
}

func TestTheAttributeWinsOverTheFlagAndTheFlagOverTheVariable(t *testing.T) {
	for _, tt := range []struct {
		attributes        string
		flag              config.Clients
		variable          string
		roams, isSeparate bool
	}{
		{"", "", "", false, false},
		{"", "", " Any-Broker\r", true, false},
		{"", config.OwnBroker, "any-broker", false, true},
		{"", config.AnyBroker, "own-broker", true, false},
		{roams, config.OwnBroker, "", true, false},
		{`roamingClients="false"`, config.AnyBroker, "", false, false},
	} {
		o := Options{Clients: tt.flag, LookupEnv: withVariable(tt.variable), OneHop: true}
		b := checkNetworkWith(t, o, pairWith(tt.attributes, "")...).Files[0].Config.Broker()
		hasAllOfRoaming := b.RoamingClients && b.FollowDurable > 0 && b.Networks[0].Routed
		if b.RoamingClients != tt.roams || hasAllOfRoaming != tt.roams ||
			b.HasSeparateSites() != tt.isSeparate {
			t.Errorf("%+v: roams is %t, and separate is %t", tt, b.RoamingClients, b.HasSeparateSites())
		}
	}
}

func TestAnAnswerNamesWhatItChangesAndWhatIsMissing(t *testing.T) {
	anyBroker := Options{Clients: config.AnyBroker, OneHop: true}
	unnamed := []testBroker{{name: "localhost", connectors: []string{to("b", duplex)}}}
	guarded := []testBroker{{name: "a", inside: anyPermissions}}
	misspelled := Options{LookupEnv: withVariable("any")}
	for want, r := range map[string]*Report{
		"routes, although":         checkNetworkWith(t, anyBroker, pairWith("", "")...),
		"has a TTL":                checkNetworkWith(t, anyBroker, pairWith("", `networkTTL="1"`)...),
		"has the default name":     checkNetworkWith(t, anyBroker, unnamed...),
		"but no peerGroups":        checkNetworkWith(t, anyBroker, guarded...),
		`HOPWIRE_CLIENTS is "any"`: checkNetworkWith(t, misspelled, guarded...),
	} {
		saysIt := func(f Finding) bool { return strings.Contains(f.Text, want) }
		if !slices.ContainsFunc(r.Findings, saysIt) {
			t.Errorf("no finding says %q in %v", want, r.Findings)
		}
	}
}
