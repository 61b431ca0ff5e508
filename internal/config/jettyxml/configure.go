package jettyxml

import (
	"cmp"
	"errors"
	"path/filepath"
	"slices"
	"strings"

	"hopwire/internal/base/charset"
	"hopwire/internal/config/finding"
	"hopwire/internal/config/spring"
	"hopwire/internal/java/properties"
)

// configuration reads files in Jetty's own format, whose root is <Configure>.
type configuration struct {
	*reader
	properties map[string]string
	connectors []*spring.Node
	ssl        object // the SslContextFactory
}

// readConfigure reads the files of ActiveMQ's JettyServerBean.
func (r *reader) readConfigure(server object) {
	conf := r.doc.JVMProperty("activemq.conf")
	path := filepath.Join(cmp.Or(server.get("jettyConfDirectory"), conf), "jetty-spring.properties")
	settings := properties.Read(r.read(path, server.pos))
	for _, e := range settings.Invalid {
		r.log.Caution(finding.Pos{File: path, Line: e.Line, Col: 1}, charset.InvalidLine).
			So("its property is missing").Fix(charset.SaveAsUTF8)
	}
	c := &configuration{reader: r,
		ssl:        object{pos: server.pos, get: func(...string) string { return "" }},
		properties: settings.Values}
	enabled := func(name, otherwise string) bool {
		return strings.EqualFold(cmp.Or(c.property(name), server.get(name), otherwise), "true")
	}
	names := c.property("jettyXmlFiles")
	if enabled("httpEnabled", "true") {
		names += "," + c.property("jettyHttpXmlFiles")
	}
	if enabled("httpsEnabled", "false") {
		names += "," + c.property("jettyHttpsXmlFiles")
	}
	dir := cmp.Or(server.get("jettyXmlDirectory"), filepath.Join(conf, "jetty"))
	for _, name := range splitList(names + "," + c.property("jettyExtraXmlFiles") + "," +
		server.get("webAppsContext")) {
		if len(r.log.Problems) > 0 {
			return
		}
		file := filepath.Join(dir, name)
		root, err := spring.ReadXML(file, r.read(file, server.pos))
		if p, failed := errors.AsType[finding.Problem](err); failed {
			r.log.Problems = append(r.log.Problems, p)
			return
		}
		walk(root, c.visit)
	}
	redirects := slices.Contains(splitList(names), "jetty-secure-redirect.xml")
	for _, n := range c.connectors {
		if n.Get("id") == "sslConnector" {
			r.addPort(c.objectOf(n), &c.ssl)
		} else if !redirects { // or it would take the logins that ActiveMQ takes over TLS only
			r.addPort(c.objectOf(n), nil)
		}
	}
}

func (r *reader) read(path string, at finding.Pos) []byte {
	data, err := r.doc.Read(path)
	if err != nil {
		r.log.Problem(at, "cannot read %s (%v)", path, spring.Cause(err)).
			Fix("copy it from ActiveMQ's conf directory")
	}
	return data
}

func (c *configuration) property(name string) string {
	value, set := c.properties[name]
	switch {
	case set:
		return strings.TrimSpace(value)
	case name == "jetty.base", name == "activemq.base":
		return c.doc.JVMProperty("activemq.base")
	case name == "jetty.home", name == "activemq.home":
		return c.doc.JVMProperty("activemq.home")
	}
	return ""
}

// valueOf evaluates <Set>, <Arg> or an element inside. An array is joined by commas.
func (c *configuration) valueOf(n *spring.Node) string {
	var parts []string
	for _, child := range n.Children {
		parts = append(parts, c.valueOf(child))
	}
	switch text := strings.TrimSpace(n.Text); {
	case n.Get("property") != "":
		return c.property(n.Get("property"))
	case n.Name == "Property":
		return cmp.Or(c.property(n.Get("name")), n.Get("default"), strings.Join(parts, ""))
	case n.Name == "SystemProperty":
		return cmp.Or(c.doc.JVMProperty(n.Get("name")), n.Get("default"))
	case n.Name == "Call" && n.Get("name") == "resolvePath" && len(parts) == 2:
		if parts[1] == "" || filepath.IsAbs(parts[1]) {
			return parts[1]
		}
		return filepath.Join(parts...)
	case n.Name == "Array", n.Name == "Call":
		return strings.Join(parts, ",")
	default:
		return strings.Join(parts, "") + text
	}
}

func (c *configuration) objectOf(n *spring.Node) object {
	return object{class: simpleName(n.Get("class")), pos: n.Pos, get: func(names ...string) string {
		for _, name := range names {
			for _, set := range n.Children {
				if set.Name == "Set" && strings.EqualFold(name, set.Get("name")) {
					return c.valueOf(set)
				}
			}
		}
		return ""
	}}
}

func (c *configuration) visit(n *spring.Node) {
	if n.Name != "New" {
		return
	}
	switch o := c.objectOf(n); o.class {
	case "ServerConnector":
		c.connectors = append(c.connectors, n)
	case "SslContextFactory$Server":
		c.ssl = o
	case "InetAccessHandler":
		for _, call := range n.Children {
			if call.Name == "Call" {
				c.addAccess(call.Get("name"), c.valueOf(call), call.Pos)
			}
		}
	case "SecurityHandler$PathMapped":
		for _, call := range n.Children {
			if args := call.Children; call.Get("name") == "put" && len(args) == 2 {
				allowed := args[1].Child("Get") != nil && args[1].Child("Get").Get("name") == "ALLOWED"
				c.addConstraint(c.valueOf(args[0]), c.valueOf(args[1]), !allowed)
			}
		}
	default:
		c.addObject(o)
	}
}
