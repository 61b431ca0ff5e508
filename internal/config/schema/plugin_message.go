package schema

// pluginSupportAttributes are those that a plugin inherits from ActiveMQ's BrokerPluginSupport.
var pluginSupportAttributes = tolerated(Object, "adminConnectionContext next")

var forceModeAttributes = append([]Attribute{
	attr("persistenceFlag", Bool, "false", Supported,
		"true makes every message persistent, and false non-persistent"),
}, tolerated(Object, "adminConnectionContext")...)

// messagePluginElements are the plugins that rewrite, log or discard messages.
var messagePluginElements = []*Element{
	{Name: "forcePersistencyModeBrokerPlugin", Doc: "overrides the delivery mode",
		Attributes: forceModeAttributes},
	{Name: "forcePersistencyModeBroker", Doc: "the same as forcePersistencyModeBrokerPlugin",
		Attributes: append(tolerated(Object, "next"), forceModeAttributes...)},
	{Name: "discardingDLQBrokerPlugin", Doc: "drops dead letters", Attributes: []Attribute{
		attr("dropAll", Bool, "true", Supported, "drops those of all destinations"),
		attr("dropTemporaryQueues", Bool, "true", Supported, "drops those of temporary queues"),
		attr("dropTemporaryTopics", Bool, "true", Supported, "drops those of temporary topics"),
		attr("dropOnly", Text, "", Supported, "drops those of the destinations whose names match one "+
			"of these regular expressions, separated by spaces"),
		attr("reportInterval", Int, "1000", NoEffect,
			"drops are logged with their number every 30 seconds"),
	}},
	{Name: "loggingBrokerPlugin", Doc: "logs commands and events", Attributes: append([]Attribute{
		attr("logAll", Bool, "false", Supported, "logs all kinds of events"),
		attr("logConnectionEvents", Bool, "true", Supported, "logs connections"),
		attr("logSessionEvents", Bool, "true", Supported, "logs sessions"),
		attr("logTransactionEvents", Bool, "false", Supported, "logs each step of a transaction"),
		attr("logConsumerEvents", Bool, "false", Supported,
			"logs consumers, deliveries and acknowledgements"),
		attr("logProducerEvents", Bool, "false", Supported, "logs producers and sends"),
		attr("logInternalEvents", Bool, "false", Supported,
			"logs destinations, deliveries, and expired, dead and discarded messages"),
		attr("logMessageEvents", Bool, "false", NoEffect, "ActiveMQ ignored it, and has removed it"),
		attr("perDestinationLogger", Bool, "false", NoEffect, "each line names its destination"),
	}, pluginSupportAttributes...)},
	{Name: "traceBrokerPathPlugin", Doc: "records a message's route in a property",
		Attributes: append([]Attribute{
			attr("stampProperty", Text, "BrokerPath", Supported, "the property's name"),
		}, pluginSupportAttributes...)},
	{Name: "destinationPathSeparatorPlugin", Doc: "allows another separator in destination names",
		Attributes: append([]Attribute{
			attr("pathSeparator", Text, "/", Supported, "the separator that is replaced with a dot"),
		}, pluginSupportAttributes...)},
}
