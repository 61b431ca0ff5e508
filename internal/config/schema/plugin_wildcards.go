package schema

// wildcardElements are the wildcardAuthorizationPlugin of ActiveMQ 6.4 and its parts.
var wildcardElements = []*Element{
	{Name: "wildcardAuthorizationPlugin", Guards: true,
		Doc:        "decides which clients may use wildcard and composite names. It needs peerGroups",
		Properties: []Property{one("map", Supported, "the rules", "wildcardAuthorizationMap")}},
	{Name: "wildcardAuthorizationMap", Doc: "rules for wildcard and composite names", Guards: true,
		Properties: []Property{many("entries", Supported,
			"a kind of name without any entry is not restricted",
			"wildcardAuthorizationEntry", "compositeAuthorizationEntry")}},
	{Name: "wildcardAuthorizationEntry", Doc: "allows the wildcards that its patterns cover",
		Guards: true, Attributes: wildcardEntryAttributes},
	{Name: "compositeAuthorizationEntry",
		Doc:    "allows the members of composites that its patterns cover",
		Guards: true, Attributes: wildcardEntryAttributes},
}

var wildcardEntryAttributes = []Attribute{
	attr("roles", Text, "", Supported, "the groups, separated by commas. By default every user"),
	attr("groupClass", Text, "org.apache.activemq.jaas.GroupPrincipal", Supported,
		"the Java class of the roles, as on authorizationEntry"),
	attr("mode", Text, "all", Supported, "network makes the entry match no client. Bridges are "+
		"never restricted").oneOf("all", "client", "network"),
	attr("type", Text, "any", Supported, "the kind of destination").
		oneOf("any", "both", "queue", "topic"),
	attr("consumerPatterns", Text, "", Supported, "what may be consumed, separated by commas"),
	attr("producerPatterns", Text, "", Supported, "what may be sent to"),
	attr("destinationPatterns", Text, "", Supported,
		"what may be created. A send to a wildcard needs this too"),
}
