package monitoring

import (
	"fmt"
	"net"
	"path/filepath"
	"strings"
	"testing"

	"hopwire/client"
	"hopwire/internal/server"
	"hopwire/test/interop/broker"
	"hopwire/test/kit/certs"
	"hopwire/test/kit/inproc"
	"hopwire/test/kit/need"
	"hopwire/test/kit/proxy"
	"hopwire/test/kit/wait"
)

const agentProperty = "com.sun.management.jmxremote."

// startWithJava starts the broker "a" with a JMX port and Java's system properties.
func startWithJava(t *testing.T, elements string, properties map[string]string) *site {
	text := strings.NewReplacer("{port}", "0", "{data}", t.TempDir()).
		Replace(configuration("a", inMemory, elements))
	b := inproc.Start(t, text, server.Options{JMX: anyJMXPort, Defines: properties})
	return &site{t: t, openWire: b.URL(), jmx: b.JMXURL()}
}

func managementContext(attributes, content string) string {
	return `<managementContext><managementContext createConnector="true" ` + attributes + `>` +
		content + `</managementContext></managementContext>`
}

// The subtests share one JVM, which has a certificate and verifies the server's name.
func TestTheJMXPortHasActiveMQsSettings(t *testing.T) {
	need.Slow(t)
	need.Java(t)
	t.Parallel()
	own, tool := certs.SelfSigned(t, "CN=a", certs.Hosts("localhost")), certs.SelfSigned(t, "CN=tool")
	store := certs.File(t, "tool.jks", certs.JKS(tool, own))
	jvm := startOperator(t, "-Djavax.net.ssl.trustStore="+store, "-Djavax.net.ssl.keyStore="+store,
		"-Djavax.net.ssl.keyStorePassword="+certs.Password)
	withTLS := func(t *testing.T, setting string, trusted *certs.Identity) *site {
		keys := certs.File(t, "a.jks", certs.JKS(own, trusted))
		return startWithJava(t, "", map[string]string{agentProperty + setting: "true",
			"javax.net.ssl.keyStore": keys, "javax.net.ssl.keyStorePassword": certs.Password,
			"javax.net.ssl.trustStore": keys, "javax.net.ssl.trustStorePassword": certs.Password})
	}
	for name, test := range map[string]func(*testing.T, operator){
		"TLS, at a name in the certificate": func(t *testing.T, o operator) {
			s := withTLS(t, "ssl", tool)
			o.expect(`endpoint:\[localhost:\d+,.*SslRMIClientSocketFactory`, "stub", jmxPort(s))
			o.expect(done, "connect", s.jmx)
		},
		"TLS for the registry": func(t *testing.T, o operator) {
			s := withTLS(t, "registry.ssl", tool)
			o.expect("requires TLS, also for its registry", "connect", s.jmx)
			// Java also compares the registry's certificate with the name in the URL.
			o.expect(done, "connect-tls", strings.Replace(s.jmx, "127.0.0.1", "localhost", 1))
		},
		"client certificates": func(t *testing.T, o operator) {
			o.expect(done, "connect", withTLS(t, "ssl.need.client.auth", tool).jmx)
			o.expect("ConnectIOException", "connect", withTLS(t, "ssl.need.client.auth", own).jmx)
		},
		"the connector's password file": func(t *testing.T, o operator) {
			s := startWithJava(t, managementContext("", `<property name="environment"
xmlns="http://www.springframework.org/schema/beans"><map><entry key="jmx.remote.x.password.file"
value="`+certs.File(t, "users", []byte(`ann Xk7\q9`))+`"/></map></property>`), nil)
			o.expect("SecurityException", "connect", s.jmx)
			o.expect(done, "connect", s.jmx, "ann", `Xk7\q9`)
			o.expect(done, "invoke", brokerBean, "addQueue", "Q")
		},
		"a domain and a path":           testJMXDomain,
		"a master that becomes a slave": testJMXThroughATransfer,
	} {
		t.Run(name, func(t *testing.T) { test(t, operator{t, jvm.in, jvm.out}) })
	}
}

func testJMXDomain(t *testing.T, o operator) {
	s := startServing(t, configuration("a", inMemory,
		managementContext(`jmxDomainName="shop" connectorPath="/amq"`, "")),
		server.Options{JMX: anyJMXPort})
	s.connect("c").consumer(client.Queue("Q"))
	const shop = "shop:type=Broker,brokerName=a"
	for _, url := range []string{s.jmx, strings.Replace(s.jmx, "/amq", "/jmxrmi", 1)} {
		o.expect(done, "connect", url)
		o.expect(`^\[`+shop+`\]$`, "names", "*:type=Broker,brokerName=*")
		o.expect(`^\[`+brokerBean+`\]$`, "names", "org.apache.activemq:type=Broker,brokerName=*")
	}
	for _, name := range []string{shop, brokerBean} {
		domain, _, _ := strings.Cut(name, ":")
		queue := name + ",destinationType=Queue,destinationName=Q"
		o.expect("^1$", "get", queue, "ConsumerCount")
		if got := jsonOf(s.value(read(queue, "Subscriptions"))); !strings.Contains(got, `"`+domain+":") {
			t.Errorf("the subscriptions of %s are %s", queue, got)
		}
	}
}

func testJMXThroughATransfer(t *testing.T, o operator) {
	var addresses []string
	for range 2 {
		addresses = append(addresses, fmt.Sprint("tcp://127.0.0.1:", broker.FreePort(t)))
	}
	members, ports := map[string]*broker.Broker{}, map[*broker.Broker]int{}
	for _, address := range addresses {
		port := broker.FreePort(t)
		b := broker.New(t, broker.Hopwire, broker.Options{Name: "a", Persistent: true,
			Flags: []string{"--jmx", fmt.Sprint(port)}, Member: &broker.Member{Bind: address,
				Advertise: address, Members: addresses, Token: "a-token-of-the-test"}})
		b.Launch()
		members[address], ports[b] = b, port
	}
	var master, slave *broker.Broker
	wait.For(t, wait.Timeout, "a master", func() (string, bool) {
		master, slave = members[addresses[0]], members[addresses[1]]
		if slave.LogHas("listening", "connector") {
			master, slave = slave, master
		}
		return master.Log(20), master.LogHas("listening", "connector")
	})
	o.expect(done, "connect", broker.JMXURL(ports[master]))
	o.expect(done, "listen", "JMImplementation:type=MBeanServerDelegate") // as jconsole does
	for _, isSlave := range []string{"true", "false"} {
		wait.For(t, wait.Timeout, "the transfer", func() (string, bool) {
			out, err := master.Members("transfer", slave.Member())
			return out, err == nil
		})
		wait.For(t, wait.Timeout, "Slave = "+isSlave, func() (string, bool) {
			got := o.ask("get", brokerBean, "Slave")
			return got, got == isSlave
		})
		master, slave = slave, master
	}
	if count := strings.Count(master.Log(10_000), "serving JMX"); count != 1 {
		t.Errorf("the port was opened %d times", count)
	}
}

func TestAProtectionThatCannotBeHonouredKeepsOnlyTheJMXPortClosed(t *testing.T) {
	environment := func(entry string) string {
		return managementContext("", `<environment><map xmlns="http://www.springframework.org/schema/`+
			`beans">`+entry+`</map></environment>`)
	}
	absent := filepath.Join(t.TempDir(), "absent")
	file := certs.File(t, "management.properties", []byte(agentProperty+"ssl=true"))
	for want, c := range map[string]struct{ elements, property, value string }{
		"ssl asks for TLS, but": {"", "com.sun.management.config.file", file},
		"config.file cannot be": {"", "com.sun.management.config.file", absent},
		"has no javax.net.ssl":  {"", agentProperty + "ssl.need.client.auth", "true"},
		"login.config asks for": {"", agentProperty + "login.config", "activemq"},
		"authenticate asks for": {"", agentProperty + "authenticate", "true"},
		"name a password.file":  {"", agentProperty + "password.file", absent},
		"is not a map":          {elements: managementContext(`environment="#absent"`, "")},
		"authenticator in the":  {elements: environment(`<entry key="jmx.remote.authenticator"/>`)},
		"socket.factory in the": {elements: environment(
			`<entry key="jmx.remote.rmi.server.socket.factory" value-ref="tls"/>`)},
	} {
		text := strings.NewReplacer("{port}", "0", "{data}", t.TempDir()).
			Replace(configuration("a", inMemory, c.elements))
		log := &wait.Output{}
		o := server.Options{JMX: anyJMXPort, Log: inproc.Log(log)}
		if c.property != "" {
			o.Defines = map[string]string{c.property: c.value}
		}
		url := inproc.Start(t, text, o).JMXURL()
		if url != "" || !strings.Contains(log.String(), "the JMX port stays closed") ||
			!strings.Contains(log.String(), want) {
			t.Errorf("%s: the URL is %q, and the log is\n%s", want, url, log)
		}
	}
}

func TestAStoppedTransportConnectorClosesItsPortUntilItIsStarted(t *testing.T) {
	t.Parallel()
	s := start(t, "")
	s.connect("before")
	const connector = brokerBean + ",connector=clientConnectors,connectorName=openwire"
	s.value(invoke(connector, "stop"))
	s.expect(read(connector, "Started"), "false")
	s.await(read(connector, "ConnectionCount"), "0")
	var dialer net.Dialer
	if c, err := dialer.DialContext(t.Context(), "tcp", s.openWire[len("tcp://"):]); err == nil {
		t.Errorf("the port is open: %v", c.Close())
	}
	s.value(invoke(connector, "start"))
	s.expect(read(connector, "Started"), "true")
	s.connect("after").send(client.Queue("Q"), 1)
}

func TestAPurgeFailsOnlyIfItCanRemoveNoneOfTheMessages(t *testing.T) {
	t.Parallel()
	link := proxy.Start(t, strings.TrimPrefix(startWith(t, configuration("b", inMemory, ""),
		server.HTTPOptions{}).openWire, "tcp://"))
	s := start(t, strings.Replace(bridgeTo(&site{openWire: link.URL()}, `prefetchSize="1"`), "/>",
		`><staticallyIncludedDestinations><queue physicalName="Q"/></staticallyIncludedDestinations>
		</networkConnector>`, 1))
	s.await(read(queueBean+"Q", "ConsumerCount"), "1")
	link.Stall(proxy.Up)
	s.connect("p").send(client.Queue("Q"), 3)
	s.await(read(queueBean+"Q", "InFlightCount"), "1")
	s.value(invoke(queueBean+"Q", "purge()"))
	s.expect(read(queueBean+"Q", "QueueSize"), "1")
	if r := s.jolokia(invoke(queueBean+"Q", "purge()")); !strings.Contains(r.Error, "1 on the way") {
		t.Errorf("the second purge answers %+v", r)
	}
	link.Heal()
	s.await(read(queueBean+"Q", "QueueSize"), "0")
	s.value(invoke(queueBean+"Q", "purge()"))
}

// The subscription has no owner, so it keeps its messages whoever may read them.
func TestASubscriptionThatAnOperatorHasCreatedKeepsMessagesAfterARestart(t *testing.T) {
	t.Parallel()
	asAdmin := strings.Replace(logins, `groups="apps"`, `groups="apps,admins"`, 1)
	text, data := configuration("a", "", asAdmin), t.TempDir()
	open := func() (*server.Broker, *site) {
		b := inproc.Run(t, load(t, text, data, server.Options{}, &wait.Output{}))
		return b, &site{t: t, openWire: b.URL(), http: strings.TrimSuffix(b.HTTPURLs()[0], "/")}
	}
	first, s := open()
	s.as(appUser, appPassword).
		value(invoke(brokerBean, "createDurableSubscriber", "c", "s", "T", "n = 1"))
	inproc.Stop(t, first)
	_, s = open()
	app := s.as(appUser, appPassword).connect("c")
	app.send(client.Topic("T"), 2)
	subscriber := app.consumer(client.Topic("T"), client.WithDurable("s"),
		client.WithSelector("n = 1"))
	if text, _ := app.receive(subscriber).Text(); text != "m1" {
		t.Errorf("the subscriber receives %q", text)
	}
}

func TestATransportConnectorWithoutAutoStartIsStartedThroughItsMBean(t *testing.T) {
	t.Parallel()
	address := fmt.Sprint("tcp://127.0.0.1:", broker.FreePort(t))
	s := startWith(t, strings.Replace(configuration("a", inMemory, ""), "</transportConnectors>",
		`<transportConnector name="late" uri="`+address+`" autoStart="false"/></transportConnectors>`,
		1), server.HTTPOptions{})
	const connector = brokerBean + ",connector=clientConnectors,connectorName=late"
	late := *s
	late.openWire = address
	for round := range 2 {
		s.expect(read(connector, "Started"), "false")
		s.expect(read(brokerBean+",service=Health", "CurrentStatus"), `"Good"`)
		var dialer net.Dialer
		if c, err := dialer.DialContext(t.Context(), "tcp", address[len("tcp://"):]); err == nil {
			t.Errorf("the port is open: %v", c.Close())
		}
		s.value(invoke(connector, "start"))
		s.expect(read(connector, "Started"), "true")
		late.connect(fmt.Sprint("c", round)).send(client.Topic("T"), 1)
		s.await(read(connector, "ConnectionCount"), "1")
		s.value(invoke(connector, "stop"))
	}
}
