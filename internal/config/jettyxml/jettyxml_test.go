package jettyxml_test

import (
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"hopwire/internal/config"
)

// describe reads a configuration that imports a file of testdata, after replacing texts in all
// files. It returns the web server and the notices.
func describe(t *testing.T, file, options string, replace ...string) string {
	t.Helper()
	c, err := config.Parse("/amq/conf/activemq.xml", []byte(`<beans><broker persistent="false">
		<transportConnectors><transportConnector uri="tcp://127.0.0.1:61616"/></transportConnectors>
		</broker><import resource="`+file+`"/></beans>`), config.Options{
		LookupEnv: func(name string) (string, bool) { return options, name == "ACTIVEMQ_OPTS" },
		ReadFile: func(path string) ([]byte, error) {
			data, err := os.ReadFile(filepath.Join("testdata", strings.TrimPrefix(path, "/amq/conf")))
			return []byte(strings.NewReplacer(replace...).Replace(string(data))), err
		}})
	if err != nil {
		t.Fatalf("the broker does not start: %v", err)
	}
	var out []string
	if w := c.Web; w != nil {
		for _, p := range w.ServedPorts() {
			out = append(out, p.URL())
			if p.Keys != nil {
				out = append(out, p.Keys.KeyStore, p.Keys.KeyStorePassword, fmt.Sprint(p.TLS.NeedClientAuth))
			}
		}
		out = append(out, "users="+w.Users)
		if w.JAAS != nil {
			out = append(out, "realm="+w.JAAS.PasswordRealm)
		}
		out = append(out, fmt.Sprint(w.Admins, w.Readers))
		if w.Files != nil {
			out = append(out, fmt.Sprint("files=", w.Files.Dir, w.Files.Roles))
		}
		for _, a := range []string{"127.0.0.1", "10.1.2.3", "10.9.0.1"} {
			if !w.Clients.Allows(netip.MustParseAddr(a)) {
				out = append(out, "not "+a)
			}
		}
	}
	for _, n := range c.Notices {
		out = append(out, "| "+n.Text)
	}
	return strings.Join(out, " ")
}

const (
	realm  = "users=/amq/conf/jetty-realm.properties "
	stock  = "http://127.0.0.1:8161/ " + realm + "[admin] [user admin]"
	secure = `<bean class="org.eclipse.jetty.server.ServerConnector"><constructor-arg ref="Server"/>
		<constructor-arg><bean class="org.eclipse.jetty.util.ssl.SslContextFactory$Server">
		<property name="keyStorePath" value="${activemq.conf}/web.ks"/>
		<property name="keyStorePassword" value="OBF:1v2j1uum1xtv1zej1zer1xtn1uvk1v1v"/>
		<property name="needClientAuth" value="true"/>
		</bean></constructor-arg><property name="port" value="8162"/></bean>`
)

func fileServer(dir string) string {
	return `<bean class="org.eclipse.jetty.webapp.WebAppContext">
		<property name="contextPath" value="/fileserver"/>
		<property name="resourceBase" value="` + dir + `"/></bean>`
}

func access(method, pattern string) string {
	return `<bean class="org.springframework.beans.factory.config.MethodInvokingFactoryBean">
		<property name="targetObject"><bean class="org.eclipse.jetty.server.handler.InetAccessHandler"/>
		</property><property name="targetMethod" value="` + method + `"/>
		<property name="arguments"><list><value>` + pattern + `</value></list></property></bean>`
}

func TestSpringBeansDescribeTheWebServer(t *testing.T) {
	for _, c := range []struct {
		options string
		replace []string
		want    string
	}{
		{"", nil, stock},
		{"-Djetty.host=0.0.0.0 -Djetty.port=9000", nil,
			"http://0.0.0.0:9000/ " + realm + "[admin] [user admin]"},
		{"", []string{"<!--connector-->", secure}, "http://127.0.0.1:8161/ https://0.0.0.0:8162/" +
			" /amq/conf/web.ks password true " + realm + "[admin] [user admin]"},
		{"", []string{"<!--bean-->", secure}, stock}, // nothing refers to that connector
		{"", []string{"security.HashLoginService", "jaas.JAASLoginService", `"config"`,
			`"loginModuleName"`, "${activemq.conf}/jetty-realm.properties", "web"},
			"http://127.0.0.1:8161/ users= realm=web [admin] [user admin]"},
		{"", []string{`"true"`, `"false"`}, "http://127.0.0.1:8161/ users= [admin admins] [*]"},
		{"-Djetty.host=0.0.0.0", []string{`"true"`, `"false"`}, "http://0.0.0.0:8161/ " + realm +
			"[admin admins] [*] | the web server is open to the network without a login"},
		{"-Djetty.host=0.0.0.0", []string{`"true"`, `"false"`, `ref="users"`, ""},
			"http://127.0.0.1:8161/ users= [admin admins] [*]"},
		{"", []string{"<!--bean-->", access("include", "10.0.0.0/8") +
			access("exclude", "10.9.0.0-10.9.0.9")}, stock + " not 127.0.0.1 not 10.9.0.1"},
		{"", []string{"<!--connector-->", `<bean class="org.eclipse.jetty.webapp.WebAppContext">
			<property name="contextPath" value="/hawtio"/></bean>`},
			stock + " | the web application /hawtio is not supported"},
		{"", []string{"<!--connector-->", fileServer("${activemq.home}/webapps/fileserver")},
			stock + " files=/amq/data/fileserver[] | /fileserver needs a login"},
		{"", []string{"<!--connector-->", fileServer("/") + `
			<bean class="org.eclipse.jetty.security.ConstraintMapping">
			<property name="pathSpec" value="/fileserver/*"/><property name="constraint">
			<bean class="org.eclipse.jetty.util.security.Constraint"><property name="roles" value="apps"/>
			<property name="authenticate" value="true"/></bean></property></bean>`},
			stock + " files=/[apps] | /fileserver needs a login"},
	} {
		if got := describe(t, "jetty.xml", c.options, c.replace...); got != c.want {
			t.Errorf("%s %q:\n got %s\nwant %s", c.options, c.replace, got, c.want)
		}
	}
}

func TestJettysOwnFilesDescribeTheWebServer(t *testing.T) {
	const rest = "users= realm=activemq [admins] [admins] not 10.1.2.3 not 10.9.0.1"
	if got := describe(t, "jetty-spring.xml", ""); got != "http://0.0.0.0:8161/ "+rest {
		t.Error(got)
	}
	got := describe(t, "jetty-spring.xml", "", "httpsEnabled=false",
		"httpsEnabled=true\nhttpEnabled=false")
	if got != "https://0.0.0.0:8443/ /amq/conf/web.p12 password false "+rest {
		t.Error(got)
	}
}

func TestAMistakeOpensNoPortAndDoesNotStopTheBroker(t *testing.T) {
	for _, c := range [][4]string{
		{"jetty-none.xml", "x", "x", "cannot import jetty-none.xml"},
		{"jetty.xml", "</beans>", "", "cannot import jetty.xml"},
		{"jetty.xml", "8161", "${nowhere}", "nowhere"},
		{"jetty.xml", "8161", "eighty", `connector is "eighty"`},
		{"jetty.xml", "8161", "61616", "a transport connector has the web server's port"},
		{"jetty.xml", "HashLoginService", "JDBCLoginService", "login service is missing or not"},
		{"jetty.xml", "<!--bean-->", access("include", "localhost"), "pattern \"localhost\""},
		{"jetty.xml", "<!--connector-->", strings.Replace(secure, "keyStorePath", "x", 1),
			"has no key store"},
		{"jetty-spring.xml", "guard.xml", "gone.xml", "cannot read /amq/conf/jetty/gone.xml"},
		{"jetty-spring.xml", "</Configure>", "", "Configure"},
	} {
		if got := describe(t, c[0], "", c[1], c[2]); !strings.HasPrefix(got, "| ") ||
			!strings.Contains(got, c[3]) {
			t.Errorf("%q: %s", c, got)
		}
	}
}

// mapping returns the replacement that adds a constraint mapping after the others.
func mapping(constraint, properties string) []string {
	const last = `value="*.action"/>`
	return []string{last, last + `</bean><bean class="org.eclipse.jetty.security.ConstraintMapping">
		<property name="constraint"><bean class="org.eclipse.jetty.util.security.Constraint">` +
		constraint + `</bean></property>` + properties}
}

func property(name, value string) string {
	return `<property name="` + name + `" value="` + value + `"/>`
}

func TestAnEditedFileKeepsItsProtection(t *testing.T) {
	const (
		https   = "https://0.0.0.0:8162/ /amq/conf/web.ks password true "
		roles   = realm + "[admin] [user admin]"
		factory = "org.eclipse.jetty.util.ssl.SslContextFactory$Server"
	)
	withTLS := func(class string) []string {
		return []string{"<!--connector-->", strings.Replace(secure, factory, class, 1)}
	}
	login := property("authenticate", "true")
	confidential := mapping(property("dataConstraint", "2"), property("pathSpec", "/,*.jsp"))
	for name, c := range map[string]struct {
		replace []string
		want    string
	}{
		"a nested class with a dot": {withTLS(strings.Replace(factory, "$", ".", 1)),
			"http://127.0.0.1:8161/ " + https + roles},
		"a subclass of the TLS factory": {withTLS("com.example.Keys"),
			"http://127.0.0.1:8161/ " + https + roles},
		"a redirect to TLS": {append(withTLS(factory), "<!--bean-->",
			`<bean class="org.eclipse.jetty.server.handler.SecuredRedirectHandler"/>`), https + roles},
		"a constraint that demands TLS": {append(withTLS(factory), confidential...), https + roles},
		"TLS ends at a proxy":           {confidential, stock},
		"OPTIONS is open": {mapping("", property("pathSpec", "/,*.jsp,*.action")+
			property("method", "OPTIONS")), stock},
		"TRACE is forbidden": {mapping(login, property("pathSpec", "/*")+property("method", "TRACE")),
			stock},
		"only Jolokia is for admins": {[]string{"*.action", "/api/jolokia/*"}, stock},
		"Jolokia has a role of its own": {mapping(login+property("roles", "jmx"),
			property("pathSpec", "/api/jolokia/*")), stock},
		"single sign-on": {[]string{`<property name="loginService"`, `<property name="authenticator">
			<bean class="com.example.SingleSignOn"/></property><property name="loginService"`},
			"| the web server's authenticator is not supported"},
		"addresses that cannot be read": {[]string{"<!--bean-->", access("include", "")},
			"| the addresses to include cannot be read"},
	} {
		if got := describe(t, "jetty.xml", "", c.replace...); got != c.want {
			t.Errorf("%s:\n got %s\nwant %s", name, got, c.want)
		}
	}
}
