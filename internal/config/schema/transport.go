package schema

import (
	"math"
	"slices"
)

// transportElements are the connectors that accept connections.
var transportElements = []*Element{
	{Name: "transportConnector", Doc: "accepts connections from clients and peers",
		Attributes: []Attribute{
			attr("uri", Text, "", Honoured, "the scheme, address and options to listen with"),
			attr("name", Text, "", Honoured, "the connector's name. By default its URI"),
			attr("discoveryUri", Text, "", Honoured,
				"the multicast:// address on which the connector is announced"),
			missing("discoveryAgent", Object, "", unserved("the connector is not announced",
				"set discoveryUri to a multicast:// address")),
			attr("enableStatusMonitor", Bool, "false", Tolerated,
				"soWriteTimeout closes blocked connections"),
			attr("disableAsyncDispatch", Bool, "false", Tolerated, ""),
			attr("updateClusterClients", Bool, "false", Honoured,
				"sends failover clients the addresses of brokers that join the network"),
			attr("rebalanceClusterClients", Bool, "false", Honoured,
				"also asks the clients to reconnect, to spread them over the brokers"),
			attr("updateClusterClientsOnRemove", Bool, "false", Honoured,
				"also updates the clients when a broker leaves"),
			attr("updateClusterFilter", Text, "", Honoured,
				"regular expressions for the names of the brokers to include, separated by commas"),
			attr("allowLinkStealing", Bool, "false", Honoured,
				"a new connection with a client id in use closes the old one, if both have the same user"),
			attr("auditNetworkProducers", Bool, "false", Tolerated,
				"duplicates from bridges are always detected"),
			attr("maximumProducersAllowedPerConnection", Int, "2147483647", Honoured,
				"how many producers a connection may have. A bridge needs one"),
			attr("maximumConsumersAllowedPerConnection", Int, "2147483647", Honoured,
				"how many consumers a connection may have. Advisory consumers count, but are never refused"),
			attr("warnOnRemoteClose", Bool, "false", Tolerated, ""),
			attr("displayStackTrace", Bool, "false", Tolerated, ""),
			attr("autoStart", Bool, "true", Honoured, "if false, the port is not opened").since(600),
			attr("brokerName", Text, "", Tolerated, ""),
			attr("connectUri", Text, "", Tolerated, ""),
			attr("brokerInfo", Object, "", Tolerated, ""),
			attr("brokerService", Object, "", Tolerated, ""),
			missing("server", Object, "", noJavaCode),
		}, Properties: []Property{
			one("publishedAddressPolicy", Honoured, "the address that is advertised to clients and peers",
				"publishedAddressPolicy"),
			missingChild("messageAuthorizationPolicy", noMessageRules).with(Restricts),
			one("taskRunnerFactory", Tolerated, "", "taskRunnerFactory"),
		}},
	{Name: "publishedAddressPolicy", Doc: "the address that is advertised to clients and peers",
		Attributes: []Attribute{
			attr("publishedHostStrategy", Text, "DEFAULT", Honoured, "how the host is written").
				oneOf("DEFAULT", "IPADDRESS", "HOSTNAME", "FQDN"),
			attr("clusterClientUriQuery", Text, "", Honoured, "options to append to the address"),
			attr("portMapping", Text, "", Honoured,
				"ports to publish in place of the real ones: a Spring map, or from=to,from=to"),
			attr("hostMapping", Text, "", Honoured,
				"hosts to publish in place of the real ones, written like portMapping"),
		}},
}

// Scheme is what a transport URI may begin with.
type Scheme struct {
	Name   string
	Status Status
	Doc    string
	// Bind and Dial say whether it accepts connections and makes them.
	Bind, Dial bool
}

// Schemes returns every known scheme of a transport. The result must not be changed.
func Schemes() []Scheme { return schemes }

var schemes = []Scheme{
	{"tcp", Honoured, "OpenWire", true, true},
	{"nio", Honoured, "OpenWire, the same as tcp", true, true},
	{"auto", Later, "protocol detection", true, true},
	{"auto+nio", Later, "protocol detection", true, true},
	{"ssl", Later, "OpenWire over TLS", true, true},
	{"nio+ssl", Later, "OpenWire over TLS", true, true},
	{"auto+ssl", Later, "protocol detection over TLS", true, true},
	{"auto+nio+ssl", Later, "protocol detection over TLS", true, true},
	{"stomp", Later, "STOMP", true, false},
	{"stomp+nio", Later, "STOMP", true, false},
	{"stomp+ssl", Later, "STOMP over TLS", true, false},
	{"stomp+nio+ssl", Later, "STOMP over TLS", true, false},
	{"mqtt", Later, "MQTT", true, false},
	{"mqtt+nio", Later, "MQTT", true, false},
	{"mqtt+ssl", Later, "MQTT over TLS", true, false},
	{"mqtt+nio+ssl", Later, "MQTT over TLS", true, false},
	{"amqp", Later, "AMQP", true, false},
	{"amqp+nio", Later, "AMQP", true, false},
	{"amqp+ssl", Later, "AMQP over TLS", true, false},
	{"amqp+nio+ssl", Later, "AMQP over TLS", true, false},
	{"amqp+ws", Later, "AMQP over WebSocket", true, false},
	{"amqp+wss", Later, "AMQP over WebSocket and TLS", true, false},
	{"ws", Later, "WebSocket", true, false},
	{"wss", Later, "WebSocket over TLS", true, false},
	{"http", Later, "the HTTP transport", true, true},
	{"https", Later, "the HTTPS transport", true, true},
	{"xmpp", Later, "XMPP", true, false},
	{"vm", Tolerated, "connections inside a JVM", true, true},
	{"udp", Later, "OpenWire over UDP", true, true},
	{"multicast", Later, "OpenWire over multicast", true, true},
	{"peer", Later, "embedded brokers", true, true},
}

// SchemeNamed returns the scheme, or nil when there is none of that name.
func SchemeNamed(name string) *Scheme {
	for i := range schemes {
		if schemes[i].Name == name {
			return &schemes[i]
		}
	}
	return nil
}

// socketOptions are options of one connection: with the prefix "transport." on a listener, without
// on the URI of a peer.
var socketOptions = []Attribute{
	attr("soTimeout", Millis, "0", Honoured, "closes a connection that is silent this long").
		intFrom(0),
	attr("soWriteTimeout", Millis, "0", Honoured,
		"closes a connection that accepts no data for this long. 0 means five minutes").intFrom(0),
	attr("keepAlive", Bool, "false", Honoured, "turns TCP keep-alive on"),
	attr("tcpNoDelay", Bool, "true", Honoured, "sets TCP_NODELAY"),
	attr("soLinger", Int, "-1", Honoured, "SO_LINGER in seconds. -1 means the system's default").
		from(-1),
	attr("socketBufferSize", Size, "0", Honoured, "the size of the socket's buffers. 0 means the "+
		"system's default. ActiveMQ's default is 65536").intFrom(0),
	attr("ioBufferSize", Size, "8192", Tolerated, ""),
	attr("trafficClass", Int, "0", Tolerated, ""),
	attr("diffServ", Text, "", Tolerated, ""),
	attr("typeOfService", Text, "", Tolerated, ""),
	missing("trace", Bool, "false", noTrace),
	attr("useInactivityMonitor", Bool, "true", Honoured, "closes silent connections"),
	attr("useKeepAlive", Bool, "true", Honoured, "sends OpenWire keep-alives"),
	attr("closeAsync", Bool, "true", Tolerated, ""),
	attr("useLocalHost", Bool, "false", Tolerated, ""),
	attr("connectionTimeout", Millis, "30000", Honoured,
		"the timeout for each of connecting, the OpenWire handshake and the login").intFrom(0),
	attr("daemon", Bool, "false", Tolerated, ""),
	attr("stackSize", Size, "0", Tolerated, ""),
	attr("logWriterName", Text, "default", Tolerated, ""),
	attr("dynamicManagement", Bool, "false", Tolerated, ""),
	attr("startLogging", Bool, "true", Tolerated, ""),
	attr("jmxPort", Int, "1099", Tolerated, ""),
	attr("reuseAddress", Bool, "", Tolerated, "a listener always reuses its address"),
	attr("keepAliveResponseRequired", Bool, "false", Tolerated, "keep-alives are sent on a timer"),
	missing("ignoreRemoteWireFormat", Bool, "false", differs("the shorter of both sides' inactivity "+
		"timeouts applies", "set wireFormat.maxInactivityDuration on both sides")),
	missing("readCheckTime", Millis, "30000", differs("the negotiated inactivity timeout applies",
		"set wireFormat.maxInactivityDuration")),
	missing("writeCheckTime", Millis, "10000", differs("keep-alives follow the negotiated "+
		"inactivity timeout", "set wireFormat.maxInactivityDuration")),
	missing("initialDelayTime", Millis, "30000", differs("the negotiated delay applies",
		"set wireFormat.maxInactivityDurationInitalDelay")),
	missing("connectAttemptTimeout", Millis, "30000",
		differs("connectionTimeout limits the handshake instead", "set connectionTimeout")),
}

// inactivityOptions may stand without the prefix wireFormat., too.
var inactivityOptions = []Attribute{
	attr("maxInactivityDuration", Millis, "30000", Honoured,
		"the same as wireFormat.maxInactivityDuration").intFrom(math.MinInt32),
	attr("maxInactivityDurationInitalDelay", Millis, "10000", Honoured,
		"the same as wireFormat.maxInactivityDurationInitalDelay").intFrom(0),
}

// tlsOptions restrict who connects; they mean nothing to transports without TLS.
var tlsOptions = []Attribute{
	missing("needClientAuth", Bool, "false", noClientCertificates).with(Restricts),
	missing("wantClientAuth", Bool, "false", noTLSOption),
	missing("enabledCipherSuites", Text, "", noTLSOption),
	missing("enabledProtocols", Text, "", noTLSOption),
	missing("verifyHostName", Bool, "true", noTLSOption),
}

// protocolOptions are options of protocols other than OpenWire.
var protocolOptions = []Attribute{
	missing("defaultHeartBeat", Text, "0,0", otherProtocol),
	missing("hbGracePeriodMultiplier", Float, "1.0", otherProtocol),
	missing("defaultKeepAlive", Millis, "0", otherProtocol),
	missing("publishDollarTopics", Bool, "false", otherProtocol),
	missing("subscriptionStrategy", Text, "mqtt-default-subscriptions", otherProtocol),
	missing("activeMQSubscriptionPrefetch", Int, "0", otherProtocol),
	missing("transformer", Text, "native", otherProtocol).oneOf("jms", "native", "raw"),
	missing("producerCredit", Int, "1000", otherProtocol),
	missing("idleTimeout", Millis, "30000", otherProtocol),
	missing("maxFrameSize", Size, "0", otherProtocol),
}

var wireFormatOptions = []Attribute{
	attr("version", Int, "12", Honoured, "the highest OpenWire version that is offered").within(1, 12),
	attr("stackTraceEnabled", Bool, "true", Tolerated, "there are no Java stack traces"),
	attr("tcpNoDelayEnabled", Bool, "true", Honoured, "offers TCP_NODELAY in the handshake"),
	attr("cacheEnabled", Bool, "false", Honoured, "sends repeated ids and names only once, if the "+
		"peer also offers it. ActiveMQ's default is true"),
	attr("cacheSize", Int, "1024", Honoured, "the entries of that cache: 0, or at least 100").
		within(0, 32767),
	attr("tightEncodingEnabled", Bool, "false", Honoured,
		"uses the compact encoding, if the peer also offers it. ActiveMQ's default is true"),
	missing("sizePrefixDisabled", Bool, "false",
		harmless("frames always carry their size, which every client accepts")),
	attr("maxInactivityDuration", Millis, "30000", Honoured,
		"closes a connection that is silent this long. 0 or less means never").intFrom(math.MinInt32),
	attr("maxInactivityDurationInitalDelay", Millis, "10000", Honoured,
		"the delay before the first check for inactivity").intFrom(0),
	attr("maxFrameSize", Size, "104857600", Honoured, "the largest frame in bytes. ActiveMQ has no "+
		"limit unless this is set. For no limit, set maxFrameSizeEnabled=false").from(1),
	attr("maxFrameSizeEnabled", Bool, "true", Honoured, "if false, frames have no size limit"),
	attr("host", Text, "", Honoured, "the host name that is sent in the handshake"),
	attr("providerName", Text, "", Tolerated, ""),
	attr("providerVersion", Text, "", Tolerated, ""),
	attr("platformDetails", Text, "", Tolerated, ""),
	attr("includePlatformDetails", Bool, "false", Tolerated, ""),
	missing("maxDataLength", Size, "104857600", otherProtocol),
	missing("connectionAttemptTimeout", Millis, "30000", otherProtocol),
	missing("connectAttemptTimeout", Millis, "30000", otherProtocol),
	missing("maxAmqpFrameSize", Size, "131072", otherProtocol),
	missing("allowNonSaslConnections", Bool, "false", otherProtocol),
	missing("transformer", Text, "native", otherProtocol),
	missing("default.*", Text, "", otherProtocol),
	missing("stomp.*", Text, "", otherProtocol),
	missing("mqtt.*", Text, "", otherProtocol),
	missing("amqp.*", Text, "", otherProtocol),
}

// uriOptions are the options of URIs by where they stand; "x.*" takes any name behind "x.".
var uriOptions = []*Element{
	{Name: "server", Doc: "options of a transport connector's URI", Attributes: append([]Attribute{
		attr("maximumConnections", Int, "2147483647", Honoured,
			"how many connections the connector accepts").from(0),
		attr("backlog", Int, "5000", Tolerated, ""),
		attr("soTimeout", Millis, "0", Honoured, "closes a connection that is silent this long").
			intFrom(0),
		attr("socketBufferSize", Size, "0", Honoured, "the size of the socket's buffers. 0 means the "+
			"system's default. ActiveMQ's default is 65536").intFrom(0),
		attr("connectionTimeout", Millis, "30000", Honoured,
			"the timeout for each of the OpenWire handshake and the login").intFrom(0),
		attr("useQueueForAccept", Bool, "true", Tolerated, ""),
		attr("minmumWireFormatVersion", Int, "0", Honoured,
			"refuses clients with an older OpenWire version").within(0, 12),
		missing("trace", Bool, "false", noTrace),
		attr("allowLinkStealing", Bool, "false", Honoured,
			"a new connection with a client id in use closes the old one, if both have the same user"),
		attr("daemon", Bool, "false", Tolerated, ""),
		attr("stackSize", Size, "0", Tolerated, ""),
		missing("needClientAuth", Bool, "false", noClientCertificates).with(Restricts),
		missing("wantClientAuth", Bool, "false", noTLSOption),
		missing("protocols", Text, "", otherProtocol),
		attr("http.*", Text, "", Tolerated, ""),
		attr("jetty.*", Text, "", Tolerated, ""),
	}, inactivityOptions...)},
	{Name: "client", Doc: "options of a peer's URI", Attributes: slices.Concat([]Attribute{
		attr("minReconnectDelay", Millis, "0", Tolerated, ""),
		missing("socket.*", Text, "", noTLSOption),
	}, inactivityOptions, socketOptions, tlsOptions[1:])},
	{Name: "transport.", Doc: "options with the prefix transport., for the connections that a " +
		"transport connector accepts", Attributes: slices.Concat([]Attribute{
		attr("maxInactivityDuration", Millis, "30000", Tolerated, "use wireFormat.maxInactivityDuration").
			intFrom(0),
	}, socketOptions, tlsOptions, protocolOptions)},
	{Name: "wireFormat.", Doc: "options with the prefix wireFormat., for the OpenWire protocol",
		Attributes: wireFormatOptions},
	{Name: "auto.", Status: Later, Gap: otherProtocol,
		Doc: "options with the prefix auto., for protocol detection", Attributes: []Attribute{
			missing("protocols", Text, "", otherProtocol),
			missing("protocolDetectionTimeOut", Millis, "30000", otherProtocol),
			attr("maxConnectionThreadPoolSize", Int, "2147483647", Tolerated, ""),
		}},
	{Name: "static", Doc: "options of static:(...)", Attributes: agentOptions},
	{Name: "masterslave", Doc: "options of masterslave:(...)", Attributes: masterSlaveOptions},
	{Name: "failover", Doc: "options of failover:(...) inside a network connector's URI",
		Attributes: failoverOptions},
	{Name: "multicast", Doc: "options of multicast://", Attributes: multicastOptions},
	{Name: "dns", Doc: "options of dns://, which only Hopwire has built in", Attributes: dnsOptions},
}

// OptionsAt returns the options that stand at a place, which must be one that URIOptions names.
func OptionsAt(place string) *Element {
	for _, e := range uriOptions {
		if e.Name == place {
			return e
		}
	}
	panic("no URI options are called " + place)
}
