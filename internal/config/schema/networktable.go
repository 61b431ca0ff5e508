package schema

import (
	"fmt"
	"slices"
	"strings"
)

// aroundNetworks are the settings of other elements that touch networks: an element's name, and
// then theirs, or none for all.
var aroundNetworks = []string{
	`broker advisorySupport useVirtualTopics useVirtualDestSubs useVirtualDestSubsOnCreation
	networkConnectorStartAsync monitorConnectionSplits networkConnectorURIs vmConnectorURI
	allowTempAutoCreationOnSend cacheTempDestinations timeBeforePurgeTempDestinations
	keepDurableSubsActive anonymousProducerAdvisorySupport populateJMSXUserID maxUncommittedCount
	dedicatedTaskRunner`,
	`transportConnector discoveryUri updateClusterClients rebalanceClusterClients
	updateClusterClientsOnRemove updateClusterFilter auditNetworkProducers allowLinkStealing
	maximumProducersAllowedPerConnection maximumConsumersAllowedPerConnection enableStatusMonitor`,
	"publishedAddressPolicy",
	`policyEntry enableAudit maxProducersToAudit maxAuditDepth maxQueueAuditDepth
	sendDuplicateFromStoreToDLQ expireMessagesPeriod maxPageSize useConsumerPriority
	strictOrderDispatch lazyDispatch queuePrefetch optimizedDispatch dispatchPolicy
	gcInactiveDestinations inactiveTimeoutBeforeGC gcWithNetworkConsumers
	advancedNetworkStatisticsEnabled allowTempDestinationStealing`,
	"conditionalNetworkBridgeFilterFactory",
	"abortSlowConsumerStrategy ignoreNetworkConsumers",
	"timeStampingBrokerPlugin",
}

// NetworkTables writes the settings of networks as Markdown, a table for each element.
func NetworkTables() string {
	var b strings.Builder
	for _, list := range append([]string{"networkConnector"}, aroundNetworks...) {
		names := strings.Fields(list)
		e := ElementNamed(names[0])
		fmt.Fprintf(&b, "\n| `<%s>` | default | status | meaning, or why not |\n|---|---|---|---|\n",
			e.Name)
		row := func(name, def string, s Status, doc string) {
			if len(names) == 1 || slices.Contains(names, name) {
				fmt.Fprintf(&b, "| %s | %s | %s | %s |\n", name, def, max(s, e.Status), cell(doc))
			}
		}
		for _, a := range e.Attributes {
			row(a.Name, a.defaults(), a.Status, a.Doc)
		}
		for _, p := range e.Properties {
			if e.Attribute(p.Name) == nil {
				row(p.Name, "", p.Status, p.Doc)
			}
		}
	}
	b.WriteString("\n| `static:(...)?` | default | status | meaning |\n|---|---|---|---|\n")
	for _, a := range agentOptions {
		fmt.Fprintf(&b, "| %s | %s | %s | %s |\n", a.Name, a.defaults(), a.Status, cell(a.Doc))
	}
	return b.String()
}
