package schema

import (
	"slices"
	"strings"
	"testing"

	"hopwire/internal/config/finding"
)

// everyTable returns the elements and the URI options.
func everyTable() []*Element {
	return slices.Concat(Elements(), URIOptions())
}

func TestDefaultsHaveTheSyntaxOfTheirType(t *testing.T) {
	for _, e := range everyTable() {
		for i := range e.Attributes {
			a := &e.Attributes[i]
			for _, def := range []string{a.Default, a.Default6} {
				if def == "" {
					continue
				}
				if err := a.Check(def); err != nil {
					t.Errorf("%s on <%s>: the default %v", a.Name, e.Name, err)
				}
			}
		}
	}
}

// An element that occurs only inside unsupported ones must be unsupported too.
func TestChildrenOfUnsupportedElementsAreUnsupported(t *testing.T) {
	best := map[string]Status{"broker": Supported}
	for _, e := range Elements() {
		for _, p := range e.Properties {
			for _, name := range p.Elements {
				s := max(p.Status, e.Status)
				if have, ok := best[name]; !ok || s < have {
					best[name] = s
				}
			}
		}
	}
	for _, e := range Elements() {
		if s, ok := best[e.Name]; ok && e.Status == Supported && s != Supported {
			t.Errorf("<%s> is called %s, and stands only where things are %s", e.Name, e.Status, s)
		}
	}
}

func TestNamesAreUniqueAndKnown(t *testing.T) {
	for i, e := range Elements() {
		if i > 0 && Elements()[i-1].Name == e.Name {
			t.Errorf("<%s> stands twice", e.Name)
		}
		for _, p := range e.Properties {
			for _, name := range p.Elements {
				if ElementNamed(name) == nil {
					t.Errorf("<%s> of <%s> is no element", name, p.Name)
				}
			}
		}
	}
	for _, e := range everyTable() {
		seen := make(map[string]bool)
		for _, a := range e.Attributes {
			if seen[a.Name] {
				t.Errorf("%s stands twice on <%s>", a.Name, e.Name)
			}
			seen[a.Name] = true
		}
	}
}

func TestEveryUnsupportedSettingHasAConsequenceAndAFix(t *testing.T) {
	check := func(what string, s Status, g Gap) {
		switch {
		case s < Unsupported && g != Gap{}:
			t.Errorf("%s is %s and has a gap", what, s)
		case s < Unsupported:
		case g.Consequence == "", g.Fix == "" && g.Impact != finding.Harmless:
			t.Errorf("%s lacks a consequence or a fix", what)
		case s > Unsupported && g.Impact != finding.Unserved:
			t.Errorf("%s is %s, and its impact is %s", what, s, g.Impact)
		case strings.HasSuffix(g.Consequence, "."), strings.HasSuffix(g.Fix, "."):
			t.Errorf("%s has a final stop", what)
		}
	}
	for _, e := range everyTable() {
		check(e.Name, e.Status, e.Gap)
		for _, a := range e.Attributes {
			check(e.Name+" "+a.Name, a.Status, a.Gap)
		}
		for _, p := range e.Properties {
			check(e.Name+" "+p.Name, p.Status, p.Gap)
		}
	}
}

func TestEverySupportedSettingIsDescribed(t *testing.T) {
	for _, e := range everyTable() {
		if e.Doc == "" {
			t.Errorf("<%s> has no description", e.Name)
		}
		for _, a := range e.Attributes {
			if a.Doc+a.Gap.Consequence == "" && (a.Status == Supported || e.Name == "networkConnector") {
				t.Errorf("%s on <%s> has no description", a.Name, e.Name)
			}
		}
		for _, p := range e.Properties {
			if p.Doc == "" && p.Status == Supported {
				t.Errorf("<%s> in <%s> has no description", p.Name, e.Name)
			}
		}
	}
}

func TestEveryJavaClassStandsForAnElement(t *testing.T) {
	for class, name := range classes {
		if e := ElementOfClass(activeMQPackage + class); e == nil || e.Name != name {
			t.Errorf("%s does not stand for <%s>", class, name)
		}
	}
	if e := ElementOfClass("com.example.PolicyEntry"); e != nil {
		t.Errorf("a user's class stands for <%s>", e.Name)
	}
}

func TestAConnectorHasTheDefaultsOfActiveMQ6(t *testing.T) {
	for pair := range strings.FieldsSeq(`name=NC duplex=false staticBridge=false dynamicOnly=false
		conduitSubscriptions=true conduitNetworkQueueSubscriptions=false useVirtualDestSubs=false
		syncDurableSubs=false bridgeTempDestinations=true decreaseNetworkConsumerPriority=true
		consumerPriorityBase=-5 networkTTL=1 consumerTTL=1 messageTTL=1 prefetchSize=1000
		advisoryPrefetchSize=0 advisoryAckPercentage=75 dispatchAsync=true alwaysSyncSend=true
		suppressDuplicateQueueSubscriptions=false suppressDuplicateTopicSubscriptions=true
		useCompression=false checkDuplicateMessagesOnDuplex=false advisoryForFailedForward=false
		useBrokerNamesAsIdSeed=true gcDestinationViews=true gcSweepTime=60000 clientIdToken=_
		autoStart=true`) {
		name, want, _ := strings.Cut(pair, "=")
		if got := ElementNamed("networkConnector").Attribute(name).DefaultAt(6); got != want {
			t.Errorf("%s is %s by default, want %s", name, got, want)
		}
	}
}
