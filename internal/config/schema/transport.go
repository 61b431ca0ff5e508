package schema

import (
	"math"
	"slices"
	"strings"
)

// transportElements are the connectors that accept connections.
var transportElements = []*Element{
	{Name: "transportConnector", Doc: "accepts connections from clients and peers",
		Attributes: []Attribute{
			attr("uri", Text, "", Supported, "the scheme, address and options to listen with"),
			attr("name", Text, "", Supported, "the connector's name. By default its URI"),
			attr("discoveryUri", Text, "", Supported,
				"the multicast:// address on which the connector is announced"),
			missing("discoveryAgent", Object, "", unserved("the connector is not announced",
				"set discoveryUri to a multicast:// address")),
			missing("enableStatusMonitor", Bool, "false", differs("a connection that accepts no data is "+
				"closed after five minutes", "set transport.soWriteTimeout in the uri")),
			attr("disableAsyncDispatch", Bool, "false", NoEffect, ""),
			attr("updateClusterClients", Bool, "false", Supported,
				"sends failover clients the addresses of brokers that join the network"),
			attr("rebalanceClusterClients", Bool, "false", Supported,
				"also asks the clients to reconnect, to spread them over the brokers"),
			attr("updateClusterClientsOnRemove", Bool, "false", Supported,
				"also updates the clients when a broker leaves"),
			attr("updateClusterFilter", Text, "", Supported,
				"regular expressions for the names of the brokers to include, separated by commas"),
			attr("allowLinkStealing", Bool, "false", Supported,
				"a new connection with a client id in use closes the old one, if both have the same user"),
			attr("auditNetworkProducers", Bool, "false", NoEffect,
				"duplicates from bridges are always detected"),
			attr("maximumProducersAllowedPerConnection", Int, "2147483647", Supported,
				"how many producers a connection may have. A bridge needs one"),
			attr("maximumConsumersAllowedPerConnection", Int, "2147483647", Supported,
				"how many consumers a connection may have. Advisory consumers count, but are never refused"),
			attr("warnOnRemoteClose", Bool, "false", NoEffect, ""),
			attr("displayStackTrace", Bool, "false", NoEffect, ""),
			attr("autoStart", Bool, "true", Supported, "if false, only its MBean opens it").since(600),
			attr("brokerName", Text, "", NoEffect, ""),
			attr("connectUri", Text, "", NoEffect, ""),
			attr("brokerInfo", Object, "", NoEffect, ""),
			attr("brokerService", Object, "", NoEffect, ""),
			missing("server", Object, "", noJavaCode),
		}, Properties: []Property{
			one("publishedAddressPolicy", Supported, "the address that is advertised to clients and peers",
				"publishedAddressPolicy"),
			one("sslContext", Supported, "keys and certificates in place of the broker's", "sslContext"),
			one("transportConnectorPolicy", Supported, "the addresses that may connect",
				"remoteAddressConnectorPolicy"),
			missingChild("messageAuthorizationPolicy", noMessageRules).with(Restricts),
			one("taskRunnerFactory", NoEffect, "", "taskRunnerFactory"),
		}},
	{Name: "remoteAddressConnectorPolicy", Doc: "the addresses that may connect", Guards: true,
		Attributes: []Attribute{
			attr("allowList", Text, "", Supported, "the only addresses that may connect: CIDR blocks "+
				"separated by commas, or file:PATH with one on each line. By default all").since(600),
			attr("denyList", Text, "", Supported,
				"addresses that may not connect, even if allowList has them").since(600),
			attr("enabled", Bool, "true", Supported, "if false, the lists do not apply"),
			attr("name", Text, "remoteAddress", NoEffect, "the log names the connector"),
		}},
	{Name: "publishedAddressPolicy", Doc: "the address that is advertised to clients and peers",
		Attributes: []Attribute{
			attr("publishedHostStrategy", Text, "DEFAULT", Supported, "how the host is written").
				oneOf("DEFAULT", "IPADDRESS", "HOSTNAME", "FQDN"),
			attr("clusterClientUriQuery", Text, "", Supported, "options to append to the address"),
			attr("portMapping", Text, "", Supported,
				"ports to publish in place of the real ones: a Spring map, or from=to,from=to"),
			attr("hostMapping", Text, "", Supported,
				"hosts to publish in place of the real ones, written like portMapping"),
		}},
}

// Scheme is the scheme of a transport URI.
type Scheme struct {
	Name   string
	Status Status
	Doc    string
	// Bind and Dial say whether it accepts connections and makes them.
	Bind, Dial bool
}

// IsOpenWire reports whether a connector of this scheme serves OpenWire, which is what bridges use.
func (s *Scheme) IsOpenWire() bool { return s.Status == Supported && s.Dial }

// Schemes returns every known scheme of a transport. The result must not be changed.
func Schemes() []Scheme { return schemes }

var schemes = []Scheme{
	{"tcp", Supported, "OpenWire", true, true},
	{"nio", Supported, "OpenWire, the same as tcp", true, true},
	{"auto", Supported, "OpenWire, STOMP, MQTT and AMQP on one port", true, true},
	{"auto+nio", Supported, "OpenWire, STOMP, MQTT and AMQP on one port", true, true},
	{"ssl", Supported, "OpenWire over TLS", true, true},
	{"nio+ssl", Supported, "OpenWire over TLS, the same as ssl", true, true},
	{"auto+ssl", Supported, "the same as auto, over TLS", true, true},
	{"auto+nio+ssl", Supported, "the same as auto, over TLS", true, true},
	{"stomp", Supported, "STOMP", true, false},
	{"stomp+nio", Supported, "STOMP", true, false},
	{"stomp+ssl", Supported, "STOMP over TLS", true, false},
	{"stomp+nio+ssl", Supported, "STOMP over TLS", true, false},
	{"mqtt", Supported, "MQTT", true, false},
	{"mqtt+nio", Supported, "MQTT", true, false},
	{"mqtt+ssl", Supported, "MQTT over TLS", true, false},
	{"mqtt+nio+ssl", Supported, "MQTT over TLS", true, false},
	{"amqp", Supported, "AMQP", true, false},
	{"amqp+nio", Supported, "AMQP", true, false},
	{"amqp+ssl", Supported, "AMQP over TLS", true, false},
	{"amqp+nio+ssl", Supported, "AMQP over TLS", true, false},
	{"amqp+ws", Supported, "AMQP over WebSocket", true, false},
	{"amqp+wss", Supported, "AMQP over WebSocket and TLS", true, false},
	{"ws", Supported, "STOMP, MQTT and AMQP over WebSocket", true, false},
	{"wss", Supported, "the same as ws, over TLS", true, false},
	{"http", Unsupported, "the HTTP transport", true, true},
	{"https", Unsupported, "the HTTPS transport", true, true},
	{"xmpp", Unsupported, "XMPP", true, false},
	{"vm", NoEffect, "connections inside a JVM", true, true},
	{"udp", Unsupported, "OpenWire over UDP", true, true},
	{"multicast", Unsupported, "OpenWire over multicast", true, true},
	{"peer", Unsupported, "embedded brokers", true, true},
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
	attr("soTimeout", Millis, "0", Supported, "closes a connection that sends nothing for this long").
		intFrom(0),
	attr("soWriteTimeout", Millis, "0", Supported,
		"closes a connection that accepts no data for this long. 0 means five minutes").intFrom(0),
	attr("keepAlive", Bool, "false", Supported, "turns TCP keep-alive on"),
	attr("tcpNoDelay", Bool, "true", Supported, "sets TCP_NODELAY"),
	attr("soLinger", Int, "-1", Supported, "SO_LINGER in seconds. -1 means the system's default").
		from(-1),
	attr("socketBufferSize", Size, "0", Supported, "the size of the socket's buffers. 0 means the "+
		"system's default. ActiveMQ's default is 65536").intFrom(0),
	attr("ioBufferSize", Size, "8192", NoEffect, ""),
	missing("trafficClass", Int, "0", noPacketMark),
	missing("diffServ", Text, "", noPacketMark).without("0"),
	missing("typeOfService", Text, "", noPacketMark).without("0"),
	missing("trace", Bool, "false", noTrace),
	attr("useInactivityMonitor", Bool, "true", Supported, "closes unresponsive connections"),
	attr("useKeepAlive", Bool, "true", Supported, "sends OpenWire keep-alives. Even with false, a"+
		" link between Hopwire brokers answers incoming data with keep-alives"),
	attr("closeAsync", Bool, "true", NoEffect, ""),
	attr("useLocalHost", Bool, "false", NoEffect, ""),
	attr("connectionTimeout", Millis, "30000", Supported,
		"the timeout for each of connecting, the OpenWire handshake and the login").intFrom(0),
	attr("daemon", Bool, "false", NoEffect, ""),
	attr("stackSize", Size, "0", NoEffect, ""),
	attr("logWriterName", Text, "default", NoEffect, ""),
	attr("dynamicManagement", Bool, "false", NoEffect, ""),
	attr("startLogging", Bool, "true", NoEffect, ""),
	attr("jmxPort", Int, "1099", NoEffect, ""),
	attr("reuseAddress", Bool, "", NoEffect, "a listener always reuses its address"),
	attr("keepAliveResponseRequired", Bool, "false", NoEffect, "keep-alives are sent on a timer"),
	missing("ignoreRemoteWireFormat", Bool, "false", differs("the shorter of both sides' inactivity "+
		"timeouts applies", "set wireFormat.maxInactivityDuration on both sides")),
	missing("readCheckTime", Millis, "30000", differs("the negotiated inactivity timeout applies",
		"set wireFormat.maxInactivityDuration")),
	missing("writeCheckTime", Millis, "10000", differs("keep-alives follow the negotiated "+
		"inactivity timeout", "set wireFormat.maxInactivityDuration")),
	missing("initialDelayTime", Millis, "30000", differs("the negotiated delay applies",
		"set wireFormat.maxInactivityDurationInitalDelay")),
}

// inactivityOptions may stand without the prefix wireFormat., too.
var inactivityOptions = []Attribute{
	attr("maxInactivityDuration", Millis, "30000", Supported,
		"the same as wireFormat.maxInactivityDuration").intFrom(math.MinInt32),
	attr("maxInactivityDurationInitalDelay", Millis, "10000", Supported,
		"the same as wireFormat.maxInactivityDurationInitalDelay").intFrom(0),
}

// AMQP takes these options with either prefix, "transport." or "wireFormat.".
var (
	amqpTransformer = attr("transformer", Text, "native", Supported,
		"AMQP: how a message is stored: native, raw, or jms for a body that JMS clients can read")
	amqpProducerCredit = attr("producerCredit", Int, "1000", Supported,
		"AMQP: how many messages of a link may be unconfirmed")
	amqpIdleTimeout = attr("idleTimeout", Int, "30000", Supported,
		"AMQP: closes a connection that sends nothing for this many milliseconds; 0 is never")
)

var connectAttemptTimeout = attr("connectAttemptTimeout", Millis, "30000", Supported,
	"STOMP, MQTT and AMQP: overrides connectionTimeout, if it is above 0").
	intFrom(math.MinInt32).lenient()

// protocolOptions are the options with the prefix "transport." of each protocol but OpenWire.
var protocolOptions = map[string][]Attribute{
	"stomp": {
		attr("defaultHeartBeat", Text, "0,0", Supported,
			"STOMP: the heart-beat header of a client that sends none"),
		attr("hbGracePeriodMultiplier", Float, "1.0", Supported,
			"STOMP: a client is disconnected after twice its heart-beat interval, times this"),
		attr("maxDataLength", Size, "104857600", Supported, "STOMP: overrides wireFormat.maxDataLength").
			from(1).lenient(),
		missing("activeMQUnsubscribe", Bool, "", harmless("it has no effect, because a STOMP "+
			"UNSUBSCRIBE never deletes an open durable subscription")),
	},
	"mqtt": {
		attr("defaultKeepAlive", Millis, "0", Supported,
			"MQTT: the keep-alive of a client that asks for none"),
		attr("publishDollarTopics", Bool, "false", Supported,
			"MQTT: lets clients publish to topics that begin with $"),
		attr("subscriptionStrategy", Text, "mqtt-default-subscriptions", Supported,
			"MQTT: with mqtt-virtual-topic-subscriptions, persistent sessions use virtual topics' queues"),
		attr("compositeTopics", Bool, "false", Supported,
			"MQTT: a comma in the topic of a PUBLISH separates topics, as in ActiveMQ").own(),
		attr("activeMQSubscriptionPrefetch", Int, "0", Supported,
			"MQTT: the prefetch of every subscription, whatever its policy says. 0 means the default "+
				"for its kind"),
	},
	"amqp": append([]Attribute{amqpTransformer, amqpProducerCredit, amqpIdleTimeout,
		attr("rejectFailedDeliveries", Bool, "false", Supported, "AMQP: delivery-failed and a rollback "+
			"count as rejected, so that [the broker retries later](../messaging/retries.md)").own(),
	}, amqpWireFormatOptions()...),
}

// commonProtocolOptions are those that all three have.
var commonProtocolOptions = []Attribute{connectAttemptTimeout,
	attr("maxFrameSize", Size, "104857600", Supported,
		"STOMP, MQTT and AMQP: overrides wireFormat.maxFrameSize").from(1).lenient(),
	attr("activeMQMapping", Bool, "", Supported, "STOMP and AMQP: true or false changes how far "+
		"[the mapping](protocol-differences.md) follows ActiveMQ's").own()}

// amqpWireFormatOptions returns the options with the prefix "transport.wireFormat.".
func amqpWireFormatOptions() (out []Attribute) {
	for _, a := range wireFormatOptions {
		switch a.Name {
		case "maxFrameSize", "maxAmqpFrameSize", "allowNonSaslConnections", "connectAttemptTimeout",
			"transformer", "producerCredit", "idleTimeout":
			a.Name, a.Doc = "wireFormat."+a.Name, "AMQP: overrides wireFormat."+a.Name
			out = append(out, a.lenient())
		}
	}
	return out
}

// IsForOtherProtocol reports whether an option with the prefix "transport." belongs to a protocol
// that a connector of this scheme does not serve.
func (s *Scheme) IsForOtherProtocol(option string) bool {
	named := func(a Attribute) bool { return a.Name == option }
	served, _, _ := strings.Cut(s.Name, "+")
	if served == "auto" || served == "ws" || served == "wss" {
		return false
	}
	for protocol, options := range protocolOptions {
		if slices.ContainsFunc(options, named) {
			return protocol != served
		}
	}
	return protocolOptions[served] == nil && slices.ContainsFunc(commonProtocolOptions, named)
}

var webSocketOptions = []Attribute{
	{Name: "websocket.allowedOrigins", Type: Text, Status: Supported, Guards: true,
		Doc: "ws: the web sites whose pages may connect, separated by commas. ActiveMQ ignores it"},
	attr("websocket.maxTextMessageSize", Text, "", NoEffect, "wireFormat.maxFrameSize applies"),
	attr("websocket.maxBinaryMessageSize", Text, "", NoEffect, "wireFormat.maxFrameSize applies"),
	attr("websocket.maxFrameSize", Text, "", NoEffect, "wireFormat.maxFrameSize applies"),
	missing("websocket.maxIdleTime", Text, "", noIdleLimit).without("0"),
	missing("websocket.idleTimeout", Text, "", noIdleLimit).without("0"),
	attr("websocket.bufferSize", Text, "", NoEffect, ""),
	attr("websocket.inputBufferSize", Text, "", NoEffect, ""),
	attr("websocket.outputBufferSize", Text, "", NoEffect, ""),
}

// AutoProtocols are the names of the protocols in the options of an auto connector.
var AutoProtocols = []string{"default", "stomp", "mqtt", "amqp"}

var wireFormatOptions = []Attribute{
	attr("version", Int, "12", Supported, "the highest OpenWire version that is offered").within(1,
		12),
	attr("stackTraceEnabled", Bool, "true", NoEffect, "there are no Java stack traces"),
	attr("tcpNoDelayEnabled", Bool, "true", Supported, "offers TCP_NODELAY in the handshake"),
	attr("cacheEnabled", Bool, "false", Supported, "sends repeated ids and names only once, if the "+
		"peer also offers it. ActiveMQ's default is true"),
	attr("cacheSize", Int, "1024", Supported, "the entries of that cache: 0, or at least 100").
		within(0, 32767),
	attr("tightEncodingEnabled", Bool, "false", Supported,
		"uses the compact encoding, if the peer also offers it. ActiveMQ's default is true"),
	missing("sizePrefixDisabled", Bool, "false",
		harmless("frames always carry their size, which every client accepts")),
	attr("maxInactivityDuration", Millis, "30000", Supported,
		"closes a connection that sends nothing for this long. 0 or less means never").
		intFrom(math.MinInt32),
	attr("maxInactivityDurationInitalDelay", Millis, "10000", Supported,
		"the delay before the first check for inactivity").intFrom(0),
	attr("maxFrameSize", Size, "104857600", Supported, "the largest frame in bytes. ActiveMQ has no "+
		"limit unless this is set. For no limit, set maxFrameSizeEnabled=false").from(1),
	attr("maxThrowableCauseDepth", Int, "32", NoEffect, "a fixed limit applies"),
	attr("maxFrameSizeEnabled", Bool, "true", Supported, "if false, frames have no size limit"),
	attr("offeredInactivityDuration", Millis, "", Supported, "a lower maxInactivityDuration for "+
		"the other side alone, which then notices sooner that this broker does not respond").
		intFrom(1).own(),
	attr("compress", Bool, "false", Supported,
		"compresses both directions of a link between Hopwire brokers").own(),
	attr("maxBytesPerSecond", Size, "", Supported, "limits each direction of a link between "+
		"Hopwire brokers, after compression").from(1000).own(),
	attr("host", Text, "", Supported, "the host name that is sent in the handshake"),
	attr("providerName", Text, "", NoEffect, ""),
	attr("providerVersion", Text, "", NoEffect, ""),
	attr("platformDetails", Text, "", NoEffect, ""),
	attr("includePlatformDetails", Bool, "false", NoEffect, ""),
	attr("maxDataLength", Size, "104857600", Supported, "STOMP: the largest body in bytes").from(1),
	attr("connectionAttemptTimeout", Millis, "30000", NoEffect, "use transport.connectAttemptTimeout"),
	connectAttemptTimeout,
	attr("idelTimeout", Int, "30000", Supported, "AMQP: ActiveMQ's spelling of idleTimeout").
		lenient(),
	attr("maxAmqpFrameSize", Int, "65536", Supported,
		"AMQP: the largest frame in bytes; a message may have many"),
	attr("allowNonSaslConnections", Bool, "false", Supported,
		"AMQP: accepts clients that skip SASL, as anonymous ones"),
	amqpTransformer, amqpProducerCredit, amqpIdleTimeout,
}

// uriOptions are the option tables of URIs. "x.*" matches every name that starts with "x.".
var uriOptions = []*Element{
	{Name: "server", Doc: "options of a transport connector's URI",
		Attributes: slices.Concat([]Attribute{
			attr("maximumConnections", Int, "2147483647", Supported,
				"how many connections the connector accepts").from(0),
			attr("proxyProtocolFrom", Text, "", Supported, "the addresses and ranges of load balancers, "+
				"separated by commas. Their connections must begin with a header of the PROXY protocol"),
			attr("backlog", Int, "5000", NoEffect, ""),
			attr("soTimeout", Millis, "0", Supported,
				"closes a connection that sends nothing for this long").
				intFrom(0),
			attr("socketBufferSize", Size, "0", Supported, "the size of the socket's buffers. 0 means the "+
				"system's default. ActiveMQ's default is 65536").intFrom(0),
			attr("connectionTimeout", Millis, "30000", Supported,
				"the timeout for each of the OpenWire handshake and the login").intFrom(0),
			attr("reconnectLoginTimeout", Millis, "300000", Supported, "how long the login of a "+
				"reconnecting failover: client is held while it cannot be checked. With 0, it is held "+
				"like other logins, for five sixths of connectionTimeout").intFrom(0),
			attr("useQueueForAccept", Bool, "true", NoEffect, ""),
			attr("minmumWireFormatVersion", Int, "0", Supported,
				"refuses clients with an older OpenWire version").within(0, 12),
			missing("trace", Bool, "false", noTrace),
			attr("allowLinkStealing", Bool, "false", Supported,
				"a new connection with a client id in use closes the old one, if both have the same user"),
			attr("daemon", Bool, "false", NoEffect, ""),
			attr("stackSize", Size, "0", NoEffect, ""),
			attr("protocols", Text, "", NoEffect, "use auto.protocols"),
			attr("protocolDetectionTimeOut", Millis, "0", Supported,
				"auto: how long a new connection may send nothing. 0 means connectionTimeout").intFrom(0),
			attr("maxConnectionThreadPoolSize", Int, "2147483647", NoEffect, ""),
			attr("http.*", Text, "", NoEffect, ""),
			attr("jetty.*", Text, "", NoEffect, ""),
		}, webSocketOptions, clientAuthOptions, inactivityOptions)},
	{Name: "client", Doc: "options of a peer's URI", Attributes: slices.Concat([]Attribute{
		missing("connectAttemptTimeout", Millis, "30000",
			differs("connectionTimeout limits the handshake instead", "set connectionTimeout")),
		attr("minReconnectDelay", Millis, "0", NoEffect, ""),
		missing("socket.*", Text, "", harmless("it is a property of Java's socket")),
		attr("wantClientAuth", Bool, "false", NoEffect, "it applies to a listener"),
	}, inactivityOptions, socketOptions, tlsOptions("", "true"), tlsOptions("socket.", "true"))},
	{Name: "transport.", Doc: "options with the prefix transport., for the connections that a " +
		"transport connector accepts", Attributes: slices.Concat([]Attribute{
		attr("maxInactivityDuration", Millis, "30000", NoEffect, "use wireFormat.maxInactivityDuration").
			intFrom(0),
	}, socketOptions, clientAuthOptions, tlsOptions("", "false"), commonProtocolOptions,
		protocolOptions["stomp"], protocolOptions["mqtt"], protocolOptions["amqp"], webSocketOptions)},
	{Name: "wireFormat.", Doc: "options with the prefix wireFormat. On an auto connector, " +
		"wireFormat.default. (OpenWire), wireFormat.stomp., wireFormat.mqtt. and wireFormat.amqp. " +
		"set them for one protocol",
		Attributes: wireFormatOptions},
	{Name: "auto.", Doc: "options with the prefix auto., for protocol detection",
		Attributes: []Attribute{
			{Name: "protocols", Type: Text, Status: Supported, Guards: true, Doc: "the protocols to " +
				"accept, of default (OpenWire), stomp, mqtt and amqp, separated by commas. By default all"},
			attr("protocolDetectionTimeOut", Millis, "30000", NoEffect, "write it without the prefix"),
			attr("maxConnectionThreadPoolSize", Int, "2147483647", NoEffect, ""),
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
