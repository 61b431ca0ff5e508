package schema

import (
	"slices"
	"strings"
)

// pluginNames are the elements that plugins takes.
var pluginNames = []string{"simpleAuthenticationPlugin", "jaasAuthenticationPlugin",
	"jaasCertificateAuthenticationPlugin", "jaasDualAuthenticationPlugin", "authorizationPlugin",
	"statisticsBrokerPlugin", "timeStampingBrokerPlugin", "loggingBrokerPlugin",
	"discardingDLQBrokerPlugin", "forcePersistencyModeBrokerPlugin", "forcePersistencyModeBroker",
	"traceBrokerPathPlugin", "redeliveryPlugin", "destinationPathSeparatorPlugin",
	"destinationsPlugin", "connectionDotFilePlugin", "destinationDotFilePlugin",
	"virtualSelectorCacheBrokerPlugin", "udpTraceBrokerPlugin", "multicastTraceBrokerPlugin",
	"runtimeConfigurationPlugin", "partitionBrokerPlugin", "camelRoutesBrokerPlugin",
	"wildcardAuthorizationPlugin"}

var timeStampingAttributes = append([]Attribute{
	attr("zeroExpirationOverride", Millis, "0", Supported,
		"the time to live of messages that have none. 0 leaves them without"),
	attr("ttlCeiling", Millis, "0", Supported, "the longest time to live. 0 means no limit"),
	attr("futureOnly", Bool, "false", Supported, "never makes an expiration earlier"),
	attr("processNetworkMessages", Bool, "false", Supported,
		"also changes messages that have crossed a bridge"),
}, pluginSupportAttributes...)

// NoCamel is the gap of Camel routes, however a file brings them in.
var NoCamel = unserved("Camel routes do not run, so the messages that they would move or answer "+
	"stay in their queues", "run the routes in a separate Camel process that connects to the broker")

// pluginElements are the plugins.
var pluginElements = []*Element{
	{Name: "simpleAuthenticationPlugin", Doc: "authenticates the users that the file lists",
		Attributes: []Attribute{
			attr("anonymousAccessAllowed", Bool, "false", Supported,
				"lets clients connect without a user name"),
			attr("anonymousUser", Text, "anonymous", Supported, "the user name of such clients"),
			attr("anonymousGroup", Text, "anonymous", Supported, "the group of such clients"),
			missing("userPasswords", Object, "", refusal("list the users in <users>")).with(Refused),
			missing("userGroups", Object, "", refusal("list the users in <users>")).with(Refused),
		}, Properties: []Property{
			many("users", Supported, "the users", "authenticationUser"),
		}},
	{Name: "authenticationUser", Doc: "a user", Attributes: []Attribute{
		attr("username", Text, "", Supported, "the user's name"),
		attr("password", Text, "", Supported, "the user's password"),
		attr("groups", Text, "", Supported, "the user's groups, separated by commas"),
	}},
	{Name: "authorizationPlugin", Doc: "decides who may read, write and create destinations",
		Properties: []Property{
			one("map", Supported, "the permissions", "authorizationMap", "simpleAuthorizationMap",
				"lDAPAuthorizationMap", "cachedLDAPAuthorizationMap"),
		}},
	{Name: "authorizationMap", Doc: "permissions that the file lists", Attributes: []Attribute{
		attr("groupClass", Text, "", NoEffect, "each entry has its own groupClass"),
	}, Properties: []Property{
		many("authorizationEntries", Supported,
			"the permissions of all entries that match a destination add up", "authorizationEntry"),
		many("entries", Supported, "another name for authorizationEntries", "authorizationEntry"),
		one("defaultEntry", Supported, "further permissions on every destination", "authorizationEntry"),
		one("tempDestinationAuthorizationEntry", Supported, "permissions on temporary destinations. "+
			"Without it, everyone has all permissions on them", "tempDestinationAuthorizationEntry"),
	}},
	{Name: "authorizationEntry", Doc: "permissions on some destinations",
		Attributes: slices.Concat([]Attribute{
			attr("queue", Text, "", Supported, "names or patterns of queues, separated by commas"),
			attr("topic", Text, "", Supported, "names or patterns of topics, separated by commas"),
			attr("tempQueue", Text, "", NoEffect, tempPermissions),
			attr("tempTopic", Text, "", NoEffect, tempPermissions),
		}, permissionAttributes), Properties: []Property{one("destination", Supported,
			"in place of queue or topic", "queue", "topic")}},
	{Name: "tempDestinationAuthorizationEntry", Doc: "permissions on all temporary destinations",
		Attributes: slices.Concat(permissionAttributes, tolerated(Text,
			"queue topic tempQueue tempTopic destination"))},
	missingElement("simpleAuthorizationMap", Restricts, "permissions given as Java objects",
		noExternalPermissions),
	plainLDAPMap,
	cachedLDAPMap,
	{Name: "statisticsBrokerPlugin", Doc: "replies to messages that ask for counters"},
	{Name: "jaasAuthenticationPlugin", Doc: "checks passwords with the login modules of login.config",
		Attributes: jaasAttributes},
	{Name: "jaasCertificateAuthenticationPlugin", Attributes: jaasAttributes,
		Doc: "checks client certificates with the login modules of login.config"},
	{Name: "jaasDualAuthenticationPlugin",
		Doc: "checks certificates on TLS connections, and passwords on others",
		Attributes: append(slices.Clip(jaasAttributes), attr("sslConfiguration", Text,
			"activemq-ssl-domain", Supported, "the realm for TLS connections"))},
	{Name: "timeStampingBrokerPlugin", Doc: "sets timestamp and expiration by the broker's clock",
		Attributes: timeStampingAttributes},
	missingElement("destinationsPlugin", Unsupported, "keeps the list of destinations in a file",
		differs("the plugin's file is neither read nor written",
			"list the destinations in <destinations>")),
	missingElement("connectionDotFilePlugin", Unsupported, "draws the connections", noPlugin),
	missingElement("destinationDotFilePlugin", Unsupported, "draws the destinations", noPlugin),
	{Name: "virtualSelectorCacheBrokerPlugin",
		Doc: "lets a selectorAware virtual topic keep messages for consumers that are offline",
		Attributes: []Attribute{
			missing("persistFile", Text, "", differs("selectors are kept in the store, and those that "+
				"ActiveMQ has written to the file are not read",
				"after a migration, connect each consumer once before the producers start")),
			attr("persistInterval", Millis, "600000", NoEffect, "each change is stored at once"),
			attr("singleSelectorPerDestination", Bool, "false", Supported,
				"keeps only the latest selector of a queue"),
			attr("ignoreWildcardSelectors", Bool, "false", Supported,
				"does not keep selectors with % or _ in a LIKE"),
		}},
	missingElement("udpTraceBrokerPlugin", Unsupported, "sends a trace of commands over UDP",
		noPlugin),
	missingElement("multicastTraceBrokerPlugin", Unsupported,
		"sends a trace of commands over multicast",
		noPlugin),
	{Name: "runtimeConfigurationPlugin",
		Doc: "reloads policies, destinations, network connectors, virtual destinations, address " +
			"lists, users, their limits and permissions from the file",
		Attributes: []Attribute{
			attr("checkPeriod", Millis, "0", Supported,
				"how often the file is read, at least 100. 0 means never"),
		}},
	missingElement("partitionBrokerPlugin", Unsupported,
		"assigns clients to brokers. It was removed from "+
			"ActiveMQ", unserved("clients are not redirected to other brokers",
			"give each client the address of its broker")),
	missingElement("camelRoutesBrokerPlugin", ChangesDelivery, "runs Camel routes from a file",
		NoCamel),
}

var jaasAttributes = []Attribute{
	attr("configuration", Text, "activemq-domain", Supported, "the realm in login.config"),
	attr("discoverLoginConfig", Bool, "true", NoEffect, "login.config is always in ${activemq.conf}, "+
		"unless -Djava.security.auth.login.config names another file"),
}

const tempPermissions = "as in ActiveMQ, only tempDestinationAuthorizationEntry applies to " +
	"temporary destinations"

// permissionAttributes grant the permissions of an authorization entry.
var permissionAttributes = []Attribute{
	attr("groupClass", Text, "org.apache.activemq.jaas.GroupPrincipal", Supported, "the Java class "+
		"of the names. With JAAS, UserPrincipal names users and Karaf's RolePrincipal names groups. "+
		"Other classes match nobody"),
	attr("read", Text, "", Supported, "the groups that may consume and browse, separated by commas. "+
		"* is any group, and with --compat=6 also a user without a group"),
	attr("write", Text, "", Supported, "the groups that may send"),
	attr("admin", Text, "", Supported, "the groups that may create and delete the destination"),
	missing("readACLs", Object, "", refusal("name the groups in read")).with(Refused),
	missing("writeACLs", Object, "", refusal("name the groups in write")).with(Refused),
	missing("adminACLs", Object, "", refusal("name the groups in admin")).with(Refused),
}

// DecidesAccess reports whether the name of a plugin or of its Java class suggests access control.
func DecidesAccess(class string) bool {
	class = strings.ToLower(class)
	return slices.ContainsFunc(accessWords, func(w string) bool { return strings.Contains(class, w) })
}

// accessWords are parts of the Java class names of plugins that decide about access.
var accessWords = []string{"shiro", "security", "auth", "jaas"}

// destinationElements are destinations and virtual destinations.
var destinationElements = []*Element{
	{Name: "queue", Doc: "a queue", Attributes: destinationAttributes},
	{Name: "topic", Doc: "a topic", Attributes: destinationAttributes},
	{Name: "tempQueue", Doc: "a temporary queue", Attributes: destinationAttributes},
	{Name: "tempTopic", Doc: "a temporary topic", Attributes: destinationAttributes},
	{Name: "virtualDestinationInterceptor", Doc: "virtual destinations", Properties: []Property{
		many("virtualDestinations", Supported, "the rules", "virtualTopic", "compositeQueue",
			"compositeTopic"),
	}},
	{Name: "virtualTopic", Doc: "a topic whose subscribers are queues",
		Attributes: virtualTopicAttributes},
	{Name: "compositeQueue", Doc: "a queue that forwards to other destinations",
		Attributes: compositeAttributes, Properties: compositeProperties},
	{Name: "compositeTopic", Doc: "a topic that forwards to other destinations",
		Attributes: compositeAttributes, Properties: compositeProperties},
	{Name: "filteredDestination", Doc: "a target that gets only the messages that match a selector",
		Attributes: []Attribute{
			attr("queue", Text, "", Supported, "the target, if it is a queue"),
			attr("topic", Text, "", Supported, "the target, if it is a topic"),
			attr("selector", Text, "", Supported, "the JMS selector"),
			missing("filter", Object, "", refusal("write a selector")).with(Refused),
		}, Properties: []Property{one("destination", Supported, "in place of queue or topic", "queue",
			"topic")}},
	{Name: "mirroredQueue", Doc: "mirrors every queue to a topic",
		Attributes: []Attribute{
			attr("prefix", Text, "VirtualTopic.Mirror.", Supported,
				"the part of the topic's name before the queue's"),
			attr("postfix", Text, "", Supported, "the part of the topic's name after the queue's"),
			attr("copyMessage", Bool, "true", NoEffect, ownHeaders),
			attr("brokerService", Object, "", NoEffect, ""),
		}},
}

const (
	ownHeaders = "each target's message always has its own headers"
	oneSync    = "all targets are written with one disk sync"
)

var destinationAttributes = []Attribute{
	attr("physicalName", Text, "", Supported, "the destination's name"),
	attr("name", Text, "", Supported, "another name for physicalName"),
	attr("DLQ", Bool, "false", NoEffect, ""),
	attr("properties", Object, "", NoEffect, ""),
	attr("connectionId", Text, "", NoEffect, ""),
	attr("sequenceId", Int, "0", NoEffect, ""),
	attr("connection", Object, "", NoEffect, ""),
	missing("compositeDestinations", Object, "",
		refusal("list the names in physicalName, separated by commas")).with(Refused),
}

var virtualTopicAttributes = []Attribute{
	attr("name", Text, ">", Supported, "the name or pattern of the topics"),
	attr("prefix", Text, "Consumer.*.", Supported, "the part of a queue's name before the topic's"),
	attr("postfix", Text, "", Supported, "the part of a queue's name after the topic's"),
	attr("selectorAware", Bool, "false", Supported,
		"a queue gets a message only if one of its consumers' selectors matches"),
	attr("local", Bool, "false", Supported, "does not apply to messages from other brokers"),
	attr("concurrentSend", Bool, "false", NoEffect, oneSync),
	attr("transactedSend", Bool, "false", NoEffect, "a message always reaches all queues or none"),
	attr("dropOnResourceLimit", Bool, "false", Supported,
		"skips a full queue that has sendFailIfNoSpace"),
	attr("setOriginalDestination", Bool, "true", Supported,
		"sets the topic as the original destination of the queues' messages"),
}

var compositeAttributes = []Attribute{
	attr("name", Text, "", Supported, "the name or pattern of the destination"),
	attr("forwardOnly", Bool, "true", Supported, "if false, the destination also keeps the message"),
	attr("sendWhenNotMatched", Bool, "false", Supported,
		"the destination keeps a message that matches no target"),
	attr("concurrentSend", Bool, "false", NoEffect, oneSync),
	attr("copyMessage", Bool, "true", NoEffect, ownHeaders),
}

var compositeProperties = []Property{
	many("forwardTo", Supported, "the targets", "queue", "topic", "filteredDestination"),
}
