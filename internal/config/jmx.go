package config

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"hopwire/internal/base/charset"
	"hopwire/internal/config/schema"
	"hopwire/internal/config/spring"
	"hopwire/internal/java/properties"
	"hopwire/internal/netio/tlsconfig"
	"hopwire/internal/netio/tlsconfig/keystore"
)

// JMX has what <managementContext> and ActiveMQ's Java options say about a port that --jmx opens.
// It has only explicit settings, and none of Java's defaults. Each text may be "".
type JMX struct {
	IsAskedFor bool   // ActiveMQ would open a JMX port
	Host       string // by which clients reach the machine
	Domain     string // jmxDomainName
	Path       string // connectorPath, without its slashes

	PasswordFile, AccessFile string
	// AllMayWrite means that PasswordFile has no access file, so that Java restricts no user.
	AllMayWrite bool
	// LoginSetting names a setting that asks for logins without naming a password file.
	LoginSetting string

	// TLSSetting names the setting that asks for TLS. Keys and TLS then describe it.
	TLSSetting       string
	Keys             keystore.Files
	TLS              tlsconfig.Options
	RegistryNeedsTLS bool
	// CertificateSuffices means that a client needs a certificate, and explicitly no login.
	CertificateSuffices bool

	// Unserved names a setting that protects ActiveMQ's port and cannot be honoured, and says why.
	Unserved string
}

const (
	agentPrefix     = "com.sun.management.jmxremote."
	agentConfigFile = "com.sun.management.config.file"
	createConnector = "org.apache.activemq.broker.jmx.createConnector"
)

// jmx reads the settings of both of ActiveMQ's ports: that of Java's agent, and that of the
// broker's own connector. Hopwire has one port, which gets the protection of both.
func (b *builder) jmx(broker *Broker) JMX {
	system := b.java.Options.Properties()
	for name := range b.opts.Defines {
		if strings.HasPrefix(name, "com.sun.management.") || strings.HasPrefix(name, "javax.net.ssl.") {
			system[name] = b.opts.Defines[name]
		}
	}
	j := JMX{Host: system["java.rmi.server.hostname"]}
	for _, o := range b.java.Options {
		name, _, _ := o.Property()
		if _, isKnown := system[name]; o.Unknown && !isKnown && protectsAgent(name) {
			j.Unserved = "-D" + name + " depends on a command, and Hopwire runs none"
		}
	}
	j.readAgent(system)
	hasAgentPort := j.IsAskedFor
	j.IsAskedFor = j.IsAskedFor || strings.EqualFold(system[createConnector], "true")
	if context := broker.source.one("managementContext"); context != nil {
		b.managementContext(context, &j, hasAgentPort)
	}
	return j
}

// jolokiaPolicy returns the file that ActiveMQ's start script names in the property jolokia.conf.
func (b *builder) jolokiaPolicy() string {
	named := cmp.Or(b.opts.Defines["jolokia.conf"], b.java.Options.Properties()["jolokia.conf"])
	return cmp.Or(strings.TrimPrefix(named, "file:"),
		filepath.Join(b.directories["activemq.conf"], "jolokia-access.xml"))
}

func protectsAgent(property string) bool {
	name, isAgents := strings.CutPrefix(property, agentPrefix)
	return property == agentConfigFile || (isAgents && (strings.Contains(name, "ssl") ||
		slices.Contains([]string{"password.file", "access.file", "login.config"}, name)))
}

// addProperties adds those entries of a properties file that are not set yet. setting is the
// property that names the file, if any.
func (j *JMX) addProperties(to map[string]string, setting string) {
	if to[setting] == "" {
		return
	}
	data, err := spring.ReadRegularFile(to[setting])
	if err != nil {
		j.Unserved = fmt.Sprintf("the file of -D%s cannot be read (%v)", setting, spring.Cause(err))
	}
	file := properties.Read(data)
	if len(file.Invalid) > 0 { // the line may be one that protects the port
		j.Unserved = fmt.Sprintf("%s:%d: %s (%s)", to[setting], file.Invalid[0].Line,
			charset.InvalidLine, charset.SaveAsUTF8)
	}
	for name, value := range file.Values {
		to[name] = cmp.Or(to[name], strings.TrimSpace(value))
	}
}

// readAgent reads the settings of Java's management agent.
func (j *JMX) readAgent(system map[string]string) {
	j.addProperties(system, agentConfigFile)
	is := func(name, value string) bool { return strings.EqualFold(system[agentPrefix+name], value) }
	j.IsAskedFor = system[agentPrefix+"port"] != ""
	switch {
	case is("authenticate", "false"):
	case system[agentPrefix+"login.config"] != "": // Java then ignores the password file
		j.LoginSetting = agentPrefix + "login.config"
	case system[agentPrefix+"password.file"] != "":
		j.PasswordFile = system[agentPrefix+"password.file"]
	case is("authenticate", "true"):
		j.LoginSetting = agentPrefix + "authenticate"
	}
	if !is("authenticate", "false") {
		j.AccessFile = system[agentPrefix+"access.file"]
	}

	j.RegistryNeedsTLS = is("registry.ssl", "true")
	needsCertificate := is("ssl.need.client.auth", "true")
	switch {
	case is("ssl", "true"):
		j.TLSSetting = agentPrefix + "ssl"
	case j.RegistryNeedsTLS:
		j.TLSSetting = agentPrefix + "registry.ssl"
	case is("ssl", "false"):
		return
	case needsCertificate:
		j.TLSSetting = agentPrefix + "ssl.need.client.auth"
	case system[agentPrefix+"ssl.config.file"] != "":
		j.TLSSetting = agentPrefix + "ssl.config.file"
	default:
		return
	}
	j.CertificateSuffices = needsCertificate && is("authenticate", "false")
	j.TLS = tlsconfig.Options{NeedClientAuth: needsCertificate,
		Protocols:    system[agentPrefix+"ssl.enabled.protocols"],
		CipherSuites: system[agentPrefix+"ssl.enabled.cipher.suites"]}
	if file := system[agentPrefix+"ssl.config.file"]; file != "" {
		system = map[string]string{agentPrefix + "ssl.config.file": file} // it replaces the options
		j.addProperties(system, agentPrefix+"ssl.config.file")
	}
	const ssl = "javax.net.ssl."
	j.Keys = keystore.Files{KeyStore: system[ssl+"keyStore"],
		KeyStorePassword: system[ssl+"keyStorePassword"]}
	if needsCertificate {
		j.Keys.TrustStore = system[ssl+"trustStore"]
		j.Keys.TrustStorePassword = system[ssl+"trustStorePassword"]
		if j.Keys.TrustStore == "" && j.Unserved == "" {
			j.Unserved = agentPrefix + "ssl.need.client.auth has no " + ssl + "trustStore"
		}
	}
}

// managementContext reads that element. Its content is not in the schema, because no mistake in it
// may keep the broker from starting.
func (b *builder) managementContext(n *bean, j *JMX, hasAgentPort bool) {
	if n.bool("createConnector") {
		j.IsAskedFor = true
		b.askForJMXFlag(n.at("createConnector"), "createConnector on <managementContext>")
	}
	// Before 5.15.10, ActiveMQ opened the connector by default.
	hasConnector := n.bool("createConnector") || (!n.has("createConnector") && !hasAgentPort) ||
		strings.EqualFold(b.java.Options.Properties()[createConnector], "true")
	_, settings := b.doc.Definition(n.node)
	for _, child := range n.node.Children {
		if child.Name != "property" {
			s := spring.SettingOf(child)
			s.Name, s.Value = child.Name, cmp.Or(s.Value, child.Text)
			settings = append(settings, s)
		}
	}
	for _, s := range settings {
		switch value, isKnown := b.doc.TryResolve(strings.TrimSpace(s.Value)); s.Name {
		case "jmxDomainName", "connectorPath":
			if !isKnown || strings.ContainsAny(value, ":*?\n") {
				b.Notice(s.Pos, NotSupported, Differs, "%s on <managementContext> has no valid value",
					s.Name).So("JMX tools must use the default").Fix("write a name without : * ? or ${")
			} else if s.Name == "jmxDomainName" {
				j.Domain = value
			} else {
				j.Path = strings.Trim(value, "/")
			}
		case "environment":
			if hasConnector {
				b.connectorEnvironment(s, j)
			}
		case "connectorHost", "rmiServerPort", "suppressMBean", "allowRemoteAddressInMBeanNames":
			consequence := "all MBeans are served, and cost nothing until a tool reads them"
			if s.Name == "connectorHost" || s.Name == "rmiServerPort" {
				consequence = "the flag --jmx sets the address, and JMX needs no second port"
			}
			b.use(s.Pos, schema.Unsupported, s.Name+" on <managementContext>",
				schema.Gap{Impact: Harmless, Consequence: consequence})
		}
	}
}

func (b *builder) askForJMXFlag(at Pos, setting string) {
	b.Notice(at, NotSupported, Differs, "%s asks for a JMX port", setting).
		So("%s", schema.JMXPortClosed).Fix("%s", schema.UseJMX)
}

// connectorEnvironment reads the map that configures the logins of the broker's own connector.
func (b *builder) connectorEnvironment(s spring.Setting, j *JMX) {
	const (
		passwordFile, accessFile = "jmx.remote.x.password.file", "jmx.remote.x.access.file"
		place                    = " in the environment of <managementContext>"
	)
	entries := map[string]string{}
	if !b.readMap(s, entries) {
		j.Unserved = "the environment of <managementContext> is not a map that Hopwire can read"
	}
	for _, key := range []string{passwordFile, accessFile, "jmx.remote.rmi.server.socket.factory"} {
		if value, isSet := entries[key]; isSet && value == "" {
			j.Unserved = key + place + " is a Java object, or has a placeholder without a value"
		}
	}
	for _, key := range []string{"jmx.remote.x.login.config", "jmx.remote.authenticator"} {
		if _, isSet := entries[key]; isSet && j.PasswordFile == "" {
			j.LoginSetting = key + place
			j.AccessFile = cmp.Or(j.AccessFile, entries[accessFile])
			return
		}
	}
	if j.PasswordFile == "" && entries[passwordFile] != "" {
		j.PasswordFile, j.AccessFile = entries[passwordFile], entries[accessFile]
		j.AllMayWrite = j.AccessFile == ""
	}
}

// readMap adds the entries of a Spring map or of Spring's properties. An entry whose value is not a
// known text gets "". readMap reports false if the setting is anything else.
func (b *builder) readMap(s spring.Setting, entries map[string]string) bool {
	nodes := s.Inner
	if id := cmp.Or(s.Ref, strings.TrimPrefix(strings.TrimSpace(s.Value), "#")); id != "" {
		target := b.doc.Named(id)
		if target == nil {
			return id == "null"
		}
		nodes = []*spring.Node{target}
	}
	for _, n := range nodes {
		switch n.Name {
		case "null":
		case "entry", "prop":
			key, isKnown := b.doc.TryResolve(n.Get("key"))
			if !isKnown || key == "" {
				return false
			}
			text := strings.TrimSpace(cmp.Or(spring.SettingOf(n).Value, n.Text))
			if entries[key], isKnown = b.doc.TryResolve(text); !isKnown {
				entries[key] = ""
			}
		case "map", "props", "properties":
			if n.Get("location") != "" || !b.readMap(spring.Setting{Inner: n.Children}, entries) {
				return false
			}
		default:
			return false
		}
	}
	return true
}
