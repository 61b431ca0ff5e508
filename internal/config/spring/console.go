package spring

import (
	"maps"
	"slices"

	"hopwire/internal/config/finding"
)

// Console returns a document with the web server's beans: the content of the imports that Open has
// left unread, and the main file's own <bean> elements. It has the placeholders of d, but its own
// log, so that a mistake in jetty.xml cannot keep a broker from starting.
func (d *Document) Console(log *finding.Log) *Document {
	c := &Document{env: d.env, log: log, root: d.root, named: maps.Clone(d.named),
		used: map[*Node]bool{}, files: d.files, imported: maps.Clone(d.imported), asked: d.asked,
		jasypt: d.jasypt, beanProperties: map[*Node]map[string]string{}, console: true}
	c.env.Defines = map[string]string{}
	maps.Copy(c.env.Defines, d.env.Defines)
	c.env.ReadFile = func(path string) ([]byte, error) {
		if isPipe(path) { // it could block the start
			return nil, unfit(path, "not a regular file")
		}
		return d.env.ReadFile(path)
	}
	for _, n := range d.Beans {
		if n.Name == "import" && IsConsole(n) {
			c.importFiles(n, 0)
		}
	}
	c.nameBeans()
	c.resolver = &resolver{doc: c, log: log, warned: true}
	c.resolver.configure(c.Beans)
	c.resolver.configurers = slices.Concat(d.resolver.configurers, c.resolver.configurers)
	for _, n := range d.Beans {
		if n.IsSpring("bean") {
			c.Beans = append(c.Beans, n)
		}
	}
	return c
}

// SetProperty is Java's System.setProperty, for a document that Console has returned.
func (d *Document) SetProperty(name, value string) { d.env.Defines[name] = value }
