package schema

import (
	"os"
	"strings"
	"testing"
)

func TestThePageOnNetworksSaysWhatTheSchemaSays(t *testing.T) {
	const (
		page       = "../../../docs/networks.md"
		begin, end = "<!-- made by go test ./internal/config/schema -update -->\n", "\n<!-- end -->"
	)
	text, err := os.ReadFile(page)
	before, rest, _ := strings.Cut(string(text), begin)
	got, after, found := strings.Cut(rest, end)
	want := NetworkTables()
	switch {
	case !found:
		t.Fatalf("docs/networks.md has no place for the tables (%v)", err)
	case *update:
		if err := os.WriteFile(page, []byte(before+begin+want+end+after), 0o644); err != nil {
			t.Fatal(err)
		}
	case got != want:
		t.Error("docs/networks.md is not that of the schema; go test ./internal/config/schema -update")
	}
}

func TestEverySettingOfNetworksHasItsMeaningOrReason(t *testing.T) {
	tables := NetworkTables()
	for line := range strings.Lines(tables) {
		if strings.HasSuffix(line, "|  |\n") {
			t.Errorf("nothing is said of %s", line)
		}
	}
	for _, list := range aroundNetworks {
		for _, name := range strings.Fields(list)[1:] {
			if !strings.Contains(tables, "| "+name+" |") {
				t.Errorf("%s is not in the schema", name)
			}
		}
	}
}

func TestN144AConnectorHasTheDefaultsOfActiveMQ6(t *testing.T) {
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
