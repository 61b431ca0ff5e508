package jettyxml

import (
	"cmp"
	"slices"
	"strings"

	"hopwire/internal/config/finding"
	"hopwire/internal/config/spring"
)

// bean is a Spring bean.
type bean struct {
	object
	settings []spring.Setting
	id       string
}

func (r *reader) beanOf(n *spring.Node) bean {
	class, settings := r.doc.Definition(n)
	b := bean{object{class: simpleName(class), pos: n.Pos}, settings, n.Get("id")}
	b.get = func(names ...string) string {
		for _, name := range names {
			if s := b.setting(name); s != nil {
				return r.valueOf(s)
			}
		}
		return ""
	}
	return b
}

func (b *bean) setting(name string) *spring.Setting {
	for i := range b.settings {
		if b.settings[i].Name == name {
			return &b.settings[i]
		}
	}
	return nil
}

// target returns the bean that a property holds or refers to. Its class is "" if there is none.
func (r *reader) target(b bean, name string) bean {
	n := &spring.Node{}
	switch s := b.setting(name); {
	case s == nil:
	case s.Ref != "":
		n = cmp.Or(r.doc.Named(s.Ref), n)
	case len(s.Inner) == 1:
		n = s.Inner[0]
	}
	return r.beanOf(n)
}

// valueOf returns the text of a setting, or its list joined by commas.
func (r *reader) valueOf(s *spring.Setting) string {
	if s.HasValue {
		return r.resolve(s.Name, s.Value, s.Pos)
	}
	if n := r.doc.Named(s.Ref); n != nil {
		text, _ := r.doc.Constant(n)
		return r.resolve(s.Name, text, n.Pos)
	}
	var items []string
	for _, inner := range s.Inner {
		walk(inner, func(n *spring.Node) {
			if n.Name == "value" {
				items = append(items, r.resolve(s.Name, n.Text, n.Pos))
			}
		})
	}
	return strings.Join(items, ",")
}

func (r *reader) resolve(name, text string, at finding.Pos) string {
	text, _ = r.doc.ResolveSetting(name, text, at) // it logs a failure
	result, err := r.doc.Evaluate(text)
	if err != nil {
		r.log.Problem(at, "%v", err).Fix("write the value itself, or a placeholder")
	}
	return strings.TrimSpace(result.Text)
}

// walk visits an element and all below it.
func walk(n *spring.Node, visit func(*spring.Node)) {
	visit(n)
	for _, c := range n.Children {
		walk(c, visit)
	}
}

// maxBeans limits the work for one web server. A stock file has about 30.
const maxBeans = 1000

// reachable returns the beans in some elements, and those that they refer to.
func (r *reader) reachable(roots []*spring.Node, follows func(bean) bool) (beans []bean) {
	seen := map[*spring.Node]bool{nil: true}
	var visit func(*spring.Node)
	visit = func(n *spring.Node) {
		if seen[n] || len(beans) > maxBeans {
			return
		}
		switch seen[n] = true; n.Name {
		case "ref":
			visit(r.doc.Named(spring.RefTarget(n)))
		case "bean":
			b := r.beanOf(n)
			if !follows(b) {
				return
			}
			beans = append(beans, b)
			for _, s := range b.settings {
				visit(r.doc.Named(s.Ref))
			}
		}
		for _, c := range n.Children {
			visit(c)
		}
	}
	for _, n := range roots {
		visit(n)
	}
	if len(beans) > maxBeans {
		r.log.Problem(roots[0].Pos, "the web server has more than %d beans", maxBeans).Fix("remove some")
	}
	return beans
}

// passiveClasses are the ends of class names whose beans do nothing unless another refers to them.
var passiveClasses = []string{"Connector", "LoginService", "ConstraintMapping", "WebAppContext",
	"Authenticator", "IPAccessHandler"}

// ownConnector is the id of a connector that counts although it is abstract and no server refers to
// it. The file of hopwire init has one, so that an ActiveMQ without Jetty starts on that file too.
const ownConnector = "hopwireConsole"

func (r *reader) readBeans() {
	roots := slices.DeleteFunc(slices.Clone(r.doc.Beans), func(n *spring.Node) bool {
		if n.Get("id") == ownConnector {
			return false
		}
		return n.Get("abstract") == "true" || slices.ContainsFunc(passiveClasses,
			func(end string) bool { return strings.HasSuffix(n.Get("class"), end) })
	})
	beans := r.reachable(roots, func(bean) bool { return true })
	for _, b := range beans {
		if b.class == "WebConsolePort" { // it sets the system properties that are not set yet
			r.doc.SetProperty("jetty.host", cmp.Or(r.doc.JVMProperty("jetty.host"), b.get("host"),
				"0.0.0.0"))
			r.doc.SetProperty("jetty.port", cmp.Or(r.doc.JVMProperty("jetty.port"), b.get("port"),
				"8161"))
		}
	}
	for _, b := range beans {
		switch {
		case b.class == "JettyServerBean":
			r.readConfigure(b.object)
		case b.class == "ServerConnector" && b.id == ownConnector:
			r.addOwnConnector(b)
		case b.class == "ServerConnector", strings.HasSuffix(b.class, "ChannelConnector"),
			strings.HasSuffix(b.class, "SocketConnector"):
			r.addPort(b.object, r.sslOf(b))
		case b.class == "ConstraintMapping":
			r.addMapping(b)
		case b.class == "ConstraintSecurityHandler":
			r.checkAuthenticator(b)
		case r.target(b, "targetObject").class == "InetAccessHandler":
			r.addAccess(b.get("targetMethod"), b.get("arguments"), b.pos)
		default:
			r.addObject(b.object)
		}
	}
}

// addOwnConnector reads Hopwire's own bean, which may also name its key store, its users and its
// public address. Jetty would need six more beans for that.
func (r *reader) addOwnConnector(b bean) {
	ssl := r.sslOf(b)
	if b.setting("keyStorePath") != nil {
		ssl = &b.object
	}
	r.addPort(b.object, ssl)
	r.PublicURL = b.get("publicUrl")
	if b.setting("users") != nil {
		r.Users, r.Realm = r.locate(b.object, "users"), ""
		r.addConstraint("/*", "*", true)
		r.addConstraint("*.action", "admin,admins", true)
	}
}

// addMapping reads a ConstraintMapping. One for a method such as TRACE or OPTIONS says nothing
// about the console's users.
func (r *reader) addMapping(b bean) {
	if !slices.Contains([]string{"", "GET", "POST"}, strings.ToUpper(b.get("method"))) {
		return
	}
	c := r.target(b, "constraint")
	if data := c.get("dataConstraint"); data == "1" || data == "2" { // integral or confidential
		r.demandsTLS = true
	}
	r.addConstraint(b.get("pathSpec"), c.get("roles"), isTrue(c.get("authenticate")))
}

// checkAuthenticator refuses a login that takes more than a password of the realm.
func (r *reader) checkAuthenticator(handler bean) {
	known := []string{"BasicAuthenticator", "DigestAuthenticator", "FormAuthenticator"}
	if s := handler.setting("authenticator"); s != nil &&
		!slices.Contains(known, r.target(handler, s.Name).class) {
		r.log.Problem(s.Pos, "the web server's authenticator is not supported").
			Fix("use BasicAuthenticator")
	}
}

// sslOf returns the object with a connector's key store, or nil if it has no TLS.
func (r *reader) sslOf(connector bean) *object {
	var parts []*spring.Node
	for _, s := range connector.settings {
		parts = append(append(parts, s.Inner...), r.doc.Named(s.Ref))
	}
	var ssl *object
	if strings.HasPrefix(connector.class, "Ssl") { // up to Jetty 8
		ssl = &connector.object
	}
	for _, b := range r.reachable(parts, func(b bean) bool { return b.class != "Server" }) {
		// A subclass can have any name.
		if strings.HasPrefix(b.class, "SslContextFactory") || b.setting("keyStorePath") != nil {
			return &b.object
		}
		if b.class == "SslConnectionFactory" {
			ssl = &b.object // never plain HTTP, even if the key store is not found
		}
	}
	return ssl
}
