package schema

// replicatedStore is Hopwire's own element. It keeps those names of replicatedLevelDB that apply.
var replicatedStore = &Element{Name: "replicatedStore",
	Doc: "Hopwire only. A store that three or five brokers keep together, each on its own disk. " +
		"An address is tcp://host:port or ssl://host:port, and ssl:// uses the broker's <sslContext>",
	Attributes: []Attribute{
		attr("directory", Text, "", Supported, "the directory of this member's copy. By default "+
			"KahaDB in the broker's directory"),
		attr("members", Text, "", Supported, "the addresses of the members that vote, separated by "+
			"commas. The port is 61619 by default. After the first start, hopwire members changes them"),
		attr("learners", Text, "", Supported, "the addresses of the members that keep a copy and "+
			"never vote. A group has at most 15 members, including these"),
		attr("bind", Text, "", Supported, "where this member listens for the others. By default "+
			"0.0.0.0, with the port of advertise or else 61619. It takes the TLS options of a connector"),
		attr("advertise", Text, "", Supported, "this member's own entry in members or learners. By "+
			"default bind, or else the entry with this machine's host name and the port of bind"),
		attr("securityToken", Text, "", Supported, "the secret with which the members authenticate "+
			"each other. Beyond loopback it is required, and has at least 16 characters"),
		attr("weight", Int, "1", Supported, "a member with a higher weight is preferred as the next "+
			"master. A running master is never replaced because of it").within(0, 1000).strict(),
		attr("electionTimeout", Millis, "1000", Supported, "how long the master may be unresponsive "+
			"before the others elect a new one").within(1000, 60000).strict(),
		attr("relayClients", Bool, "false", Supported, "a slave opens its transport connectors too, "+
			"and passes its clients on to the master. Set it on all members. It needs a securityToken"),
	}}
