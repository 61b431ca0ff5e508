package schema

// JavaGap describes a Java option that Hopwire does not support.
type JavaGap struct {
	Prefix string // of the option
	Gap
}

// JMXPortClosed is the consequence of every setting that asks for a JMX port.
const JMXPortClosed = "Hopwire serves JMX tools only when it is started with the flag --jmx"

// UseJMX is the fix for JMXPortClosed.
const UseJMX = "start with --jmx PORT, or with --jmx 0.0.0.0:PORT for other machines " +
	"(docs/operating/monitoring.md#jmx-tools)"

const (
	useOutside = "use /metrics or /api/jolokia, or run the agent outside the broker and start with " +
		"--jmx PORT (docs/operating/monitoring.md#jmx-tools)"
	ownTLS = "Hopwire's own rules for TLS apply"
	seeTLS = "set enabledProtocols and enabledCipherSuites on the connectors " +
		"(docs/security/tls.md)"
	onlyCRL = "revoked certificates are refused only if a file lists them"
	useCRL  = "set crlPath in <sslContext>"
)

// JavaGaps are the options that change ActiveMQ's behaviour, and not Hopwire's.
var JavaGaps = []JavaGap{
	{"-Dcom.sun.management.jmxremote.port=", differs(JMXPortClosed, UseJMX)},
	{"-Dcom.sun.management.config.file=", differs(JMXPortClosed, UseJMX)},
	{"-Dorg.apache.activemq.broker.jmx.createConnector=", differs(JMXPortClosed, UseJMX)},
	{"-javaagent:", unserved("Hopwire cannot run Java code, so the agent's port or data are missing",
		useOutside)},
	{"-Dorg.apache.activemq.audit=", differs("there is no audit.log",
		"look for the changes by operators in the broker's log")},
	{"-Dorg.apache.activemq.default.directory.prefix=", differs(
		"the default data directory is activemq-data, without the prefix", "set dataDirectory")},
	{"-Djava.net.preferIPv4Stack=", differs("a listener on 0.0.0.0 accepts IPv6 as well",
		"cover IPv6 in the firewall, or listen on one address")},
	{"-DsocksProxyHost=", unserved("bridges connect directly, without the proxy",
		"give the network connectors the address of a TCP proxy")},
	{"-Djava.security.properties=", differs(ownTLS, seeTLS)},
	{"-Djdk.tls.", differs(ownTLS, seeTLS)},
	{"-Dhttps.protocols=", differs(ownTLS, seeTLS)},
	{"-Dhttps.cipherSuites=", differs(ownTLS, seeTLS)},
	{"-Dcom.sun.net.ssl.checkRevocation=", unserved(onlyCRL, useCRL)},
	{"-Dcom.sun.security.enableCRLDP=", unserved(onlyCRL, useCRL)},
	{"-XX:OnOutOfMemoryError=", differs("the command is never run",
		"let the service manager restart the broker")},
	{"-XX:Flags=", differs("the options in that file do not apply", "put them into ACTIVEMQ_OPTS")},
	{"-XX:VMOptionsFile=", differs("the options in that file do not apply",
		"put them into ACTIVEMQ_OPTS")},
	{"@", differs("the options in that file do not apply", "put them into ACTIVEMQ_OPTS")},
}
