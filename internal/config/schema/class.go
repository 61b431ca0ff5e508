package schema

import (
	"slices"
	"strconv"
	"strings"
)

const activeMQPackage = "org.apache.activemq."

// classes are the Java classes of ActiveMQ whose element has another name than the class.
var classes = map[string]string{
	"BrokerService":                     "broker",
	"XBeanBrokerService":                "broker",
	"ActiveMQQueue":                     "queue",
	"ActiveMQTopic":                     "topic",
	"ActiveMQTempQueue":                 "tempQueue",
	"ActiveMQTempTopic":                 "tempTopic",
	"DiscoveryNetworkConnector":         "networkConnector",
	"SpringSslContext":                  "sslContext",
	"XBeanAuthorizationEntry":           "authorizationEntry",
	"XBeanAuthorizationMap":             "authorizationMap",
	"DefaultAuthorizationMap":           "authorizationMap",
	"SimpleCachedLDAPAuthorizationMap":  "cachedLDAPAuthorizationMap",
	"DestinationPathSeparatorBroker":    "destinationPathSeparatorPlugin",
	"SubQueueSelectorCacheBrokerPlugin": "virtualSelectorCacheBrokerPlugin",
	"DiscardingDeadLetterStrategy":      "discarding",
	"KahaDBPersistenceAdapter":          "kahaDB",
	"KahaDBStore":                       "kahaDB",
	"MultiKahaDBPersistenceAdapter":     "mKahaDB",
	"FilteredKahaDBPersistenceAdapter":  "filteredKahaDB",
	"LevelDBPersistenceAdapter":         "levelDB",
	"LevelDBStore":                      "levelDB",
	"ElectingLevelDBStore":              "replicatedLevelDB",
	"SharedFileLocker":                  "shared-file-locker",
	"DefaultDatabaseLocker":             "database-locker",
	"LeaseDatabaseLocker":               "lease-database-locker",
	"TransactDatabaseLocker":            "transact-database-locker",

	"StorePendingQueueMessageStoragePolicy":             "storeCursor",
	"FilePendingQueueMessageStoragePolicy":              "fileQueueCursor",
	"VMPendingQueueMessageStoragePolicy":                "vmQueueCursor",
	"StorePendingDurableSubscriberMessageStoragePolicy": "storeDurableSubscriberCursor",
	"FilePendingDurableSubscriberMessageStoragePolicy":  "fileDurableSubscriberCursor",
	"VMPendingDurableSubscriberMessageStoragePolicy":    "vmDurableCursor",
	"FilePendingSubscriberMessageStoragePolicy":         "fileCursor",
	"VMPendingSubscriberMessageStoragePolicy":           "vmCursor",
}

// ElementOfClass returns the element that stands for one of ActiveMQ's own Java classes, or nil.
func ElementOfClass(class string) *Element {
	if !strings.HasPrefix(class, activeMQPackage) {
		return nil
	}
	simple := class[strings.LastIndexByte(class, '.')+1:]
	if name, ok := classes[simple]; ok {
		return ElementNamed(name)
	}
	for _, e := range Elements() {
		if strings.EqualFold(e.Name, simple) {
			return e
		}
	}
	return nil
}

// constructors are the settings that the Java constructor of an element takes, in order.
var constructors = map[string][]string{
	"queue":                      {"physicalName"},
	"topic":                      {"physicalName"},
	"tempQueue":                  {"physicalName"},
	"tempTopic":                  {"physicalName"},
	"networkConnector":           {"uri"},
	"authenticationUser":         {"username", "password", "groups"},
	"authorizationPlugin":        {"map"},
	"authorizationMap":           {"authorizationEntries"},
	"simpleAuthenticationPlugin": {"users"},

	"wildcardAuthorizationPlugin": {"map"},
	"wildcardAuthorizationMap":    {"entries"},

	"retainedMessageSubscriptionRecoveryPolicy": {"wrapped"},
}

// Argument returns the setting that a constructor argument stands for, given its index or its name.
func (e *Element) Argument(indexOrName string) string {
	if i, err := strconv.Atoi(indexOrName); err == nil && i >= 0 && i < len(constructors[e.Name]) {
		return constructors[e.Name][i]
	}
	return indexOrName
}

// IsHelper reports whether an element of ActiveMQ's namespace only serves Java clients, or
// something that is reported on its own, such as a JDBC store or a JMS bridge.
func IsHelper(name string) bool {
	suffixes := []string{"onnectionFactory", "JDBCAdapter", "JDBCAdaptor", "-jdbc-adapter",
		"Bridge", "prefetchPolicy", "redeliveryPolicy", "redeliveryPolicyMap", "reconnectionPolicy",
		"statements", "filteredKahaDB", "sageCapacity", "DispatchSelector", "destinationEntry",
		"simpleJmsMessageConvertor", "resourceAdapter", "activationSpec"}
	return slices.ContainsFunc(suffixes, func(s string) bool { return strings.HasSuffix(name, s) })
}
