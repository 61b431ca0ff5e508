// Package jettyxml reads the settings of ActiveMQ's web server: its ports, key stores, realm, roles
// and allowed addresses.
//
// Up to ActiveMQ 6.2 they are Spring beans in jetty.xml (beans.go). From 6.3, jetty-spring.xml has
// one bean, which reads jetty-spring.properties and files in Jetty's own XML format (configure.go).
// Both are searched for the Jetty classes that matter, wherever those stand. No Java is run.
package jettyxml

import (
	"cmp"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"hopwire/internal/base/advice"
	"hopwire/internal/config/finding"
	"hopwire/internal/config/spring"
	"hopwire/internal/java/jetty"
	"hopwire/internal/netio/tlsconfig"
	"hopwire/internal/netio/tlsconfig/keystore"
)

// Server is the web server as the files configure it.
type Server struct {
	Ports []Port
	// Users is the path of a jetty-realm.properties, and Realm the name of a realm in login.config. At
	// most one is set.
	Users, Realm string
	// Authenticates is false if no security constraint asks for a login.
	Authenticates bool
	// Admins are the roles that may act in the console, and Readers those that may open it. "*" is
	// any user.
	Admins, Readers []string
	Clients         Clients
	Files           *FileServer // nil without one
	PublicURL       string      // only Hopwire's own bean has one
	// HasAPI means that the server has the web application /api, and so ActiveMQ's /api/message.
	HasAPI bool
	// Applications are the web applications other than /admin, /api and /fileserver.
	Applications []Application
}

// Application is a Java web application.
type Application struct {
	Pos  finding.Pos
	Path string
}

// Port is a connector of the web server.
type Port struct {
	Host string // "" is every address
	Port int
	Keys *keystore.Files // nil for plain HTTP
	TLS  tlsconfig.Options
}

// Address returns HOST:PORT.
func (p Port) Address() string {
	return net.JoinHostPort(cmp.Or(p.Host, "0.0.0.0"), strconv.Itoa(p.Port))
}

// URL returns the address of the console.
func (p Port) URL() string {
	if p.Keys != nil {
		return "https://" + p.Address() + "/"
	}
	return "http://" + p.Address() + "/"
}

// IsLoopback reports whether only this machine can reach the port.
func (p Port) IsLoopback() bool {
	ip, _ := netip.ParseAddr(p.Host)
	return p.Host == "localhost" || ip.IsLoopback()
}

// maxPorts limits the connectors of a server.
const maxPorts = 8

// reader collects a Server. It goes on after a mistake, and keeps the first.
type reader struct {
	Server
	doc         *spring.Document
	log         *finding.Log
	constraints map[string]constraint // by path spec
	demandsTLS  bool                  // plain requests are redirected or refused
}

// constraint names the roles that may use a path.
type constraint struct {
	roles         []string
	authenticates bool
}

// covers reports whether c admits every role of other.
func (c constraint) covers(other constraint) bool {
	return slices.Contains(c.roles, "*") || !slices.ContainsFunc(other.roles,
		func(role string) bool { return !slices.Contains(c.roles, role) })
}

// Read reads the web server of a document. at is the position of its import. The mistake, if there
// is one, says why the server cannot be served as it is written.
func Read(main *spring.Document, at finding.Pos) (_ *Server, mistake *finding.Problem) {
	r := &reader{log: new(finding.Log), constraints: map[string]constraint{}}
	r.doc = main.Console(r.log)
	if r.doc.UnreadImports() != "" {
		i := slices.IndexFunc(r.log.Notices, func(n finding.Notice) bool {
			return n.Impact == finding.Risk
		})
		n := r.log.Notices[i]
		return nil, &finding.Problem{Pos: n.Pos, Text: n.Text, Fix: "correct the import"}
	}
	for _, n := range r.doc.Beans {
		if n.Name == "Configure" {
			return nil, &finding.Problem{Pos: n.Pos,
				Text: "the imported file is in Jetty's own format, and <import> takes Spring beans",
				Fix:  "import ActiveMQ's jetty.xml or, from 6.3, its jetty-spring.xml, which names such files"}
		}
	}
	r.readBeans()
	r.chooseRoles()
	r.chooseFileRoles()
	// A plain port would take the logins that ActiveMQ takes over TLS only. If there is no other, TLS
	// ends at a proxy.
	if r.demandsTLS && slices.ContainsFunc(r.Ports, func(p Port) bool { return p.Keys != nil }) {
		r.Ports = slices.DeleteFunc(r.Ports, func(p Port) bool { return p.Keys == nil })
	}
	switch {
	case len(r.Ports) == 0 || len(r.Ports) > maxPorts:
		r.log.Problem(at, "the web server has %d connectors", len(r.Ports)).
			Fix("give it 1 to %d, as in ActiveMQ's stock files", maxPorts)
	case r.Authenticates && r.Users == "" && r.Realm == "":
		r.log.Problem(at, "the web server's login service is missing or not supported").
			Fix("use HashLoginService or JAASLoginService")
	}
	if len(r.log.Problems) > 0 {
		return nil, &r.log.Problems[0]
	}
	return &r.Server, nil
}

// chooseRoles finds the constraints of the console's pages and of its actions.
func (r *reader) chooseRoles() {
	first := func(specs ...string) constraint {
		for _, spec := range specs {
			if c := r.constraints[spec]; c.authenticates {
				return c
			}
		}
		return constraint{}
	}
	all := slices.Sorted(maps.Keys(r.constraints))
	pages := first(append([]string{"/admin/*", "/*", "*.jsp", "/"}, all...)...)
	actions := first("*.action")
	if !actions.authenticates {
		actions = pages
	}
	// An admin can use Jolokia, so a file that keeps it for some of those roles narrows them.
	if jolokia := first("/api/jolokia/*"); len(jolokia.roles) > 0 && actions.covers(jolokia) {
		actions = jolokia
	}
	r.Authenticates, r.Admins, r.Readers = pages.authenticates, actions.roles, pages.roles
	if !r.Authenticates { // for a server that must ask for a login all the same
		r.Admins, r.Readers = []string{"admin", "admins"}, []string{"*"}
	}
}

// addConstraint records the roles for paths. Both are separated by commas.
func (r *reader) addConstraint(pathSpecs, roles string, authenticates bool) {
	c := constraint{authenticates: authenticates}
	for _, role := range splitList(roles) {
		c.roles = append(c.roles, strings.Replace(role, "**", "*", 1))
	}
	for _, spec := range splitList(pathSpecs) {
		if authenticates || !r.constraints[spec].authenticates { // a further one lifts no login
			r.constraints[spec] = c
		}
	}
}

func splitList(text string) (items []string) {
	for item := range strings.SplitSeq(text, ",") {
		if item = strings.TrimSpace(item); item != "" {
			items = append(items, item)
		}
	}
	return items
}

// object is an instance of a Java class, in either format.
type object struct {
	class string // without its package
	pos   finding.Pos
	// get returns the first of the named properties that is set, or "". A list is joined by commas.
	get func(names ...string) string
}

// simpleName returns the name of one of Jetty's or ActiveMQ's classes without its package, and ""
// for any other class.
func simpleName(class string) string {
	if !strings.Contains(class, ".jetty.") && !strings.HasPrefix(class, "org.apache.activemq.") {
		return ""
	}
	// Spring also accepts a dot before the name of a nested class.
	class = strings.Replace(class, "SslContextFactory.", "SslContextFactory$", 1)
	return class[strings.LastIndexByte(class, '.')+1:]
}

// addPort adds a connector. ssl has its key store, and is nil for plain HTTP.
func (r *reader) addPort(connector object, ssl *object) {
	p := Port{Host: strings.Trim(connector.get("host"), "[]")}
	port, err := strconv.ParseUint(connector.get("port"), 10, 16)
	p.Port = int(port)
	if err != nil {
		r.log.Problem(connector.pos, "the port of the web server's connector is %.40q",
			connector.get("port")).Fix("give a number up to 65535")
	}
	if ssl != nil {
		p.Keys = &keystore.Files{
			KeyStore:           r.locate(*ssl, "keyStorePath", "keyStoreResource", "keystore", "keyStore"),
			KeyStorePassword:   r.password(*ssl, "keyStorePassword", "password"),
			KeyPassword:        r.password(*ssl, "keyManagerPassword", "keyPassword"),
			TrustStore:         r.locate(*ssl, "trustStorePath", "truststore", "trustStore"),
			TrustStorePassword: r.password(*ssl, "trustStorePassword", "trustPassword"),
			CRL:                r.locate(*ssl, "crlPath")}
		p.TLS = tlsconfig.Options{NeedClientAuth: isTrue(ssl.get("needClientAuth")),
			Protocols: ssl.get("includeProtocols")}
		if p.TLS.NeedClientAuth && p.Keys.TrustStore == "" { // as in Jetty
			p.Keys.TrustStore, p.Keys.TrustStorePassword = p.Keys.KeyStore, p.Keys.KeyStorePassword
		}
		if p.Keys.KeyStore == "" {
			r.log.Problem(ssl.pos, "the web server's HTTPS connector has no key store").
				Fix("set keyStorePath")
		}
	}
	r.Ports = append(r.Ports, p)
}

// isTrue reads a boolean as Spring does.
func isTrue(text string) bool {
	return slices.Contains([]string{"true", "on", "yes", "1"}, strings.ToLower(text))
}

func (r *reader) locate(o object, names ...string) string {
	location := o.get(names...)
	if location == "" {
		return ""
	}
	path, err := r.doc.Locate(location)
	if err != nil {
		r.log.Problem(o.pos, "%s: %v", names[0], err).Fix("give the path of a file on this machine")
	}
	return path
}

func (r *reader) password(o object, names ...string) string {
	password, err := jetty.Deobfuscate(o.get(names...))
	if err != nil {
		a := advice.Of(err)
		r.log.Problem(o.pos, "%s: %s", names[0], a.Text).Fix("%s", a.Fix)
	}
	return password
}

// addObject reads the classes that have the same properties in both formats.
func (r *reader) addObject(o object) {
	switch o.class {
	case "HashLoginService":
		r.Users, r.Realm = r.locate(o, "config", "1"), ""
	case "JAASLoginService":
		r.Users, r.Realm = "", o.get("loginModuleName", "LoginModuleName", "name")
	case "SecuredRedirectHandler":
		r.demandsTLS = true
	case "WebAppContext":
		switch path := o.get("contextPath"); path {
		case "/admin":
		case "/api":
			r.HasAPI = true
		case "/fileserver", "/fileserver/":
			r.addFileServer(o)
		default:
			r.Applications = append(r.Applications, Application{o.pos, fmt.Sprintf("%.100s", path)})
		}
	case "ClientCertAuthenticator", "SslClientCertAuthenticator", "IPAccessHandler":
		r.log.Problem(o.pos, "%s restricts access to the web server, but is not supported", o.class).
			Fix("use BasicAuthenticator, needClientAuth or InetAccessHandler")
	}
}
