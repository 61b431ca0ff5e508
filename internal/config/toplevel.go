package config

import (
	"cmp"
	"slices"
	"strings"

	"hopwire/internal/config/schema"
	"hopwire/internal/config/spring"
)

// file reads the brokers of a document, and reports what else it holds.
func (b *builder) file(root *spring.Node, c *Config) {
	if root.Name == "configuration" && strings.HasPrefix(root.NS, "urn:activemq") {
		b.Problem(root.Pos, "this is a broker.xml of ActiveMQ Artemis, which Hopwire does not read").
			Fix("name an activemq.xml of ActiveMQ Classic, or let hopwire init write one")
		return
	}
	if !spring.IsContainer(root) && !b.isBroker(root) {
		b.Problem(root.Pos, "the root element <%s> is neither <beans> nor <broker>", root.Raw).
			Fix("%s", b.suggest(root.Name, []string{"beans", "broker"},
				"check that this is an activemq.xml"))
		return
	}
	b.bare = root.Name == "broker" && root.NS != ""
	// The main file's own <broker> elements win over brokers in imports, profiles or <bean> form.
	isOwn := func(n *spring.Node) bool { return b.isBroker(n) && b.doc.Own(n) && !n.IsSpring("bean") }
	isRead := b.isBroker
	if slices.ContainsFunc(b.doc.Beans, isOwn) {
		isRead = isOwn
	}
	for _, n := range b.doc.Beans {
		if !isRead(n) {
			continue
		}
		if len(c.Brokers) == maxBrokers {
			b.Problem(n.Pos, "the file has more than %d brokers", maxBrokers).
				Fix("give each broker a file of its own")
			break
		}
		b.addBroker(n, c)
	}
	var console *spring.Node
	for _, n := range b.doc.Beans {
		switch {
		case isRead(n), b.doc.Used(n), n.Name == "description", n.Name == "alias":
		case b.isBroker(n):
			b.notStarted(n.Pos, "this broker", c.Broker().Name)
		case spring.IsConsole(n):
			console = cmp.Or(console, n)
		default:
			b.besideBroker(n)
		}
	}
	if len(c.Brokers) == 0 {
		if len(b.Problems) == 0 {
			b.Problem(root.Pos, "the file has no <broker>%s", b.doc.UnreadImports()).
				Fix("add one to <beans>, or name the file that has it")
		}
		return
	}
	run := c.Broker()
	if console != nil {
		c.Web = b.web(console, run)
	}
	if b.opts.WebRealm != "" {
		c.WebRealm = b.loginConfig(run.Pos)
		c.WebRealm.PasswordRealm = b.opts.WebRealm
	}
	for _, other := range c.Brokers {
		if other != run {
			b.notStarted(other.Pos, "broker "+other.Name, run.Name)
		}
	}
}

func (b *builder) isBroker(n *spring.Node) bool {
	if n.IsSpring("bean") && n.Get("abstract") != "true" {
		el := schema.ElementOfClass(n.Get("class"))
		return el != nil && el.Name == "broker"
	}
	return n.Name == "broker" || n.Name == "brokerService"
}

func (b *builder) notStarted(at Pos, what, running string) {
	b.Unserved(at, "%s is not started", what).
		So("a file starts one broker, and this file starts %s", running).Fix("give it a file of its own")
}

// maxBrokers limits the brokers of a file, because each costs some system calls.
const maxBrokers = 10_000

func (b *builder) addBroker(n *spring.Node, c *Config) {
	element := b.bean(n, schema.ElementNamed("broker"))
	broker := b.broker(element)
	broker.BeanID, broker.source = n.Get("id"), element
	if b.brokers[broker.Name] {
		b.Problem(n.Pos, "two brokers are called %s", broker.Name).Fix("give each its own brokerName")
	}
	b.brokers[broker.Name] = true
	c.Brokers = append(c.Brokers, broker)
}

// passiveClasses are parts of the names of Java classes that do nothing for clients on their own.
var passiveClasses = []string{"Log4jLogQuery", "DataSource", "ConnectionFactory", "java.lang.",
	"java.util.", "PropertiesFactoryBean"}

// besideBroker reports a top-level element that no broker refers to.
func (b *builder) besideBroker(n *spring.Node) {
	class := n.Get("class")
	el := cmp.Or(schema.ElementNamed(n.Name), schema.ElementOfClass(class))
	foreign := n.NS != "" && n.NS != spring.BeansNS && !strings.Contains(n.NS, "activemq")
	passive := func(part string) bool { return strings.Contains(class, part) }
	what := "<" + n.Raw + ">"
	if class != "" {
		what = "Java bean " + class
	}
	switch {
	case spring.IsCamel(n):
		if n.Name == "import" {
			what = "the import of " + n.Get("resource")
		}
		b.use(n.Pos, schema.ChangesDelivery, what, schema.NoCamel)
	case slices.ContainsFunc(passiveClasses, passive), n.Get("abstract") == "true",
		schema.IsHelper(n.Name), strings.HasSuffix(n.NS, "/util"), n.Name == "annotation-config":
		b.Harmless(n.Pos, "%s has no effect", what).So("the broker does not need it")
	case el != nil && !foreign && (el.Name == "queue" || el.Name == "topic") && n.Get("id") != "":
		b.Harmless(n.Pos, "%s has no effect", what).So("the broker does not refer to it")
	case el != nil && !foreign:
		b.Notice(n.Pos, NotSupported, Risk, "%s is outside <broker>, and nothing that is supported "+
			"refers to it", what).So("it has no effect").
			Fix("%s", cmp.Or(b.belongs(el.Name, nil, nil, false), "move it into <broker>"))
	case n.Name == "commandAgent":
		b.Unserved(n.Pos, "%s is not supported", what).
			So("commands sent to the topic ActiveMQ.Agent get no reply").Fix("use the hopwire command")
	case n.Name == "bean", foreign:
		b.Notice(n.Pos, NotSupported, Differs, "%s is not supported", what).
			So("Hopwire cannot run Java code, so whatever it does is missing").
			Fix(unlessItRestricts)
	default:
		near := b.suggest(n.Name, []string{"broker", "bean", "import"}, "")
		fix := cmp.Or(b.belongs(n.Name, nil, nil, false), near, seeReference)
		if n.NS == spring.BeansNS && !strings.Contains(near, "broker") {
			b.Notice(n.Pos, NotSupported, Risk, "unknown element %s in <beans>",
				what).So("it has no effect").
				Fix("%s", fix)
		} else {
			b.Problem(n.Pos, "unknown element %s in <beans>", what).Fix("%s", fix)
		}
	}
}

// warnNewer warns once about settings which show that the file was not written for 5.17.
func (b *builder) warnNewer() {
	if !b.guessed || len(b.newer) == 0 {
		return
	}
	var names []string
	for _, s := range b.newer {
		if !slices.Contains(names, s.text) {
			names = append(names, s.text)
		}
	}
	b.Notice(b.newer[0].pos, Warning, Differs, "the file has settings of ActiveMQ 5.18 or later (%s)",
		strings.Join(names, ", ")).So("without --compat, the defaults of 5.17 apply").
		Fix("pass --compat=6, or --compat=5 to keep them")
}
