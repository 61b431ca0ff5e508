package config

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"hopwire/internal/config/finding"
	"hopwire/internal/config/schema"
	"hopwire/internal/config/spring"
	"hopwire/internal/config/startscript"
)

// maxHints limits the unknown names for which a correction is searched, because the search is slow.
const maxHints = 200

// builder checks XML elements against the schema and turns them into beans. It continues after a
// problem.
type builder struct {
	*finding.Log
	doc     *spring.Document
	opts    *Options
	java    *startscript.Java
	compat  int
	guessed bool            // no compatibility level was given
	brokers map[string]bool // names of the brokers read so far
	newer   []setting       // attributes that 5.17 does not have
	hints   int
	bare    bool // the root element is <broker>, with a namespace
	roaming bool // the broker that is being read has roamingClients

	directories map[string]string // activemq.base and the others

	following map[*spring.Node]bool // the targets of the references that are being followed
	followed  int                   // elements that were read through references
	beanDepth int                   // how many <bean> elements are being read inside each other
	viaBean   map[*bean]bool        // beans that were not written as ActiveMQ's elements in place

	pluginDepth int // how many <plugins> elements are being read
}

func newBuilder(doc *spring.Document, o *Options, java *startscript.Java, log *finding.Log,
) *builder {
	return &builder{Log: log, doc: doc, opts: o, java: java, compat: cmp.Or(o.Compat, DefaultCompat),
		guessed: o.Compat == 0, brokers: make(map[string]bool),
		following: make(map[*spring.Node]bool), viaBean: make(map[*bean]bool)}
}

// nearest is schema.Nearest, for a limited number of calls.
func (b *builder) nearest(name string, candidates []string) string {
	if b.hints++; b.hints > maxHints {
		return ""
	}
	return schema.Nearest(name, candidates)
}

// suggest returns "did you mean X?" if a candidate is near to name, and otherwise the fix given.
func (b *builder) suggest(name string, candidates []string, otherwise string) string {
	if near := b.nearest(name, candidates); near != "" {
		return "did you mean " + near + "?"
	}
	return otherwise
}

// belongs is schema.Belongs, for a limited number of calls.
func (b *builder) belongs(name string, from *schema.Element, within *schema.Property,
	attribute bool) string {
	if b.hints++; b.hints > maxHints {
		return ""
	}
	return schema.Belongs(name, from, within, attribute)
}

// The fixes for what Hopwire does not know. They never advise its removal, because it may be what
// keeps the broker safe.
const (
	seeReference = "look up the name in docs/reference/configuration.md; if it restricts access, " +
		"keep this broker on ActiveMQ"
	unlessItRestricts = "keep this broker on ActiveMQ, unless you know that it restricts no access " +
		"and that you can do without it"
	orLoginService = "; code that checks logins can move into a service that " +
		"hopwire.HTTPLoginModule asks"
)

// use reports a setting that is not supported, and returns whether its content counts.
func (b *builder) use(at Pos, s schema.Status, what string, g schema.Gap) bool {
	kind, text := NotSupported, "%s is not supported"
	switch s {
	case schema.Supported, schema.NoEffect:
		return s == schema.Supported
	case schema.Refused:
		b.Problem(at, text+": %s", what, g.Consequence).Fix("%s", g.Fix)
		return false
	case schema.ChangesDelivery:
		kind = Warning
	case schema.Restricts:
		kind, text = Restricting, "%s restricts access and is not supported"
	}
	if g.Impact == Harmless {
		text = "%s has no effect"
	}
	b.Notice(at, kind, g.Impact, text, what).StrictOnly(g.StrictOnly).So("%s", g.Consequence).
		Fix("%s", g.Fix)
	return false
}

// bean checks an element and everything in it.
func (b *builder) bean(n *spring.Node, el *schema.Element) *bean {
	out := b.newBean(el, n.Pos)
	if len(b.following) > 0 {
		b.followed += 1 + len(n.Attrs) + len(n.Children)
	}
	gap := el.Gap
	if el.Name == "replicatedLevelDB" {
		gap.Fix = strings.Replace(gap.Fix, "<replicatedStore>", b.levelDBReplacement(n), 1) +
			", with the brokers' host names and a random token"
	}
	if !strings.HasSuffix(el.Name, "NetworkConnector") { // those are reported as Broker.Unserved
		b.use(n.Pos, el.Status, "<"+el.Name+">", gap)
	}
	if el.Open {
		out.node = n
	}
	if n.IsSpring("bean") {
		b.viaBean[out] = true
		_, settings := b.doc.Definition(n)
		for _, s := range settings {
			b.springSetting(out, s)
		}
		return out
	}
	out.label = n.Get("name")
	// ActiveMQ applies Spring's <property> first, then attributes, then its own elements.
	var properties, others []*spring.Node
	for _, c := range n.Children {
		switch {
		case c.Name == "property":
			properties = append(properties, c)
		case !el.Open || el.Attribute(c.Name) != nil || el.Property(c.Name) != nil:
			others = append(others, c)
		}
	}
	children := b.withoutOverridden(el, append(properties, others...))
	for ; len(children) > 0 && children[0].Name == "property"; children = children[1:] {
		b.child(out, children[0])
	}
	for _, a := range n.Attrs {
		b.xmlAttribute(out, a)
	}
	for _, c := range children {
		b.child(out, c)
	}
	if v, set := out.values["directory"]; set && el.Open && n.Get("directory") == "" {
		v.viaBean = true
		out.values["directory"] = v
	}
	if !el.Open && strings.TrimSpace(n.Text) != "" {
		b.looseText(n, el.Name)
	}
	return out
}

// looseText reports text between the children of an element. It refuses a template's marker that
// may stand for a restriction.
func (b *builder) looseText(n *spring.Node, name string) {
	if templateMarker.MatchString(n.Text) && b.mayHoldRestriction(name) {
		b.textForElements(n)
		return
	}
	b.Risk(n.Pos, "<%s> contains loose text", name).So("the text has no effect").
		Fix("write it as an attribute or a comment")
}

// mayHoldRestriction reports whether a child of the element that is being read could limit who
// connects, what a user may do, or which messages leave the broker.
func (b *builder) mayHoldRestriction(element string) bool {
	switch element {
	case "broker", "transportConnector", "networkConnector", "sslContext", "excludedDestinations",
		"dynamicallyIncludedDestinations", "transportConnectorPolicy", "remoteAddressConnectorPolicy":
		return true
	}
	return b.pluginDepth > 0
}

// templateMarker matches what Maven, Ansible, Puppet, envsubst and the like would replace.
var templateMarker = regexp.MustCompile(`@[\w.-]+@|%[\w.-]+%|__\w+__|\{[{%]|<%|[$#]\{|\$[A-Z]`)

// textForElements refuses text that may stand for missing elements, such as a login plugin. The
// text is not shown, because it may be a secret.
func (b *builder) textForElements(n *spring.Node) {
	b.Problem(n.Pos, "<%s> contains text, but takes only elements", n.Name).
		Fix("put the elements that it stands for in its place, or make it a comment if it is one")
}

// empty returns an element without settings: all defaults.
func (b *builder) empty(name string, at Pos) *bean {
	return b.newBean(schema.ElementNamed(name), at)
}

func (b *builder) newBean(el *schema.Element, at Pos) *bean {
	return &bean{el: el, pos: at, compat: b.compat, values: make(map[string]setting),
		props: make(map[string][]*bean)}
}

// lifeCycleAttributes are Spring's attributes that any bean may have.
var lifeCycleAttributes = []string{"id", "depends-on", "init-method", "destroy-method", "lazy-init",
	"scope", "singleton", "autowire"}

// ownNamespace is for attributes that only Hopwire has, in a file on which ActiveMQ must start too.
// ActiveMQ skips the attributes of other namespaces.
const ownNamespace = "urn:hopwire"

// xmlAttribute reads an attribute. As in ActiveMQ, #name refers to a bean, ## stands for a #, and
// #null for no value.
func (b *builder) xmlAttribute(to *bean, a spring.Attr) {
	known := to.el.Attribute(a.Name) != nil
	if a.NS == ownNamespace && known && to.el.Attribute(a.Name).Own {
		a.NS = ""
	}
	id, isReference := strings.CutPrefix(a.Value, "#")
	switch {
	case a.NS == "" && slices.Contains(lifeCycleAttributes, a.Name), a.NS == spring.InstanceNS,
		a.NS == "xml", to.el.Open && !known && to.el.Property(a.Name) == nil,
		a.Value == "#null" && known:
	case a.NS != "" && to.el.Guards:
		b.Problem(a.Pos, "attribute %s on <%s> belongs to another XML namespace", a.Name, to.el.Name).
			Fix("write it without its prefix")
	case a.NS != "":
		b.Risk(a.Pos, "attribute %s on <%s> belongs to another XML namespace", a.Name, to.el.Name).
			So("it has no effect").Fix("remove its prefix")
	case !isReference, strings.HasPrefix(id, "{") && (known || to.el.Property(a.Name) == nil):
		b.attribute(to, a.Name, a.Value, a.Pos)
	case strings.HasPrefix(id, "#"):
		b.attribute(to, a.Name, id, a.Pos)
	case strings.HasPrefix(id, "{"):
		b.reference(to, a.Name, strings.Trim(id, "{@ }"), a.Pos)
	case id != "null" || to.el.Property(a.Name) == nil:
		b.reference(to, a.Name, id, a.Pos)
	}
}

// attribute reads one simple setting of a bean.
func (b *builder) attribute(to *bean, name, value string, at Pos) {
	a, p := to.el.Attribute(name), to.el.Property(name)
	what := fmt.Sprintf("%s on <%s>", name, to.el.Name)
	switch {
	case a == nil && p != nil && strings.HasSuffix(name, "URIs"):
		for uri := range strings.SplitSeq(value, ",") {
			b.member(to, &spring.Node{Name: "value", Text: uri, Pos: at}, p)
		}
		return
	case a == nil && p != nil:
		if b.use(at, p.Status, what, p.Gap) {
			b.Problem(at, "%s takes an element, not text", what).
				Fix("write <%s> as a child, or refer to a bean with #id", name)
		}
		return
	case a == nil:
		b.Problem(at, "unknown attribute %s", what).Fix("%s", b.attributeHint(to.el, name))
		b.Mute(to.pos)
		return
	}
	v, ok := b.value(a, value, at, what)
	if b.Muted(at) {
		b.Mute(to.pos)
		v, ok = a.DefaultAt(b.compat), true
	}
	if !ok {
		return
	}
	if _, twice := to.values[name]; twice {
		b.Risk(at, "%s is set twice", what).So("this value counts, as in ActiveMQ").Fix("remove one")
	}
	to.values[name] = setting{text: v, pos: at, written: value}
}

func (b *builder) attributeHint(el *schema.Element, name string) string {
	var names []string
	for i := range el.Attributes {
		names = append(names, el.Attributes[i].Name)
	}
	if hint := b.suggest(name, names, ""); hint != "" {
		return hint
	}
	return cmp.Or(b.belongs(name, el, nil, true), seeReference)
}

// child reads a child element: a property, a simple setting, or an element outside its property.
func (b *builder) child(to *bean, c *spring.Node) {
	el := to.el
	p := el.Property(c.Name)
	switch {
	case b.springMap(to, c.Name, c.Children, c.Pos), c.Name == "description":
	case c.Name == "property":
		b.springSetting(to, spring.SettingOf(c))
	case p != nil && (len(c.Children) > 0 || el.Attribute(c.Name) == nil):
		b.property(to, c, p)
	case el.Attribute(c.Name) != nil:
		s := spring.SettingOf(c)
		s.Name = c.Name
		if len(c.Children) == 0 {
			s.Value, s.HasValue = strings.TrimSpace(c.Text), true
		}
		b.springSetting(to, s)
	case el.Holder(c.Name) != nil:
		p = el.Holder(c.Name)
		b.Risk(c.Pos, "<%s> is not inside <%s>", c.Name, p.Name).
			So("Hopwire reads it as if it were, but ActiveMQ does not").Fix("wrap it in <%s>", p.Name)
		if b.use(c.Pos, p.Status, "<"+p.Name+">", p.Gap) {
			b.member(to, c, p)
		}
	default:
		var names []string
		for _, p := range el.Properties {
			names = append(append(names, p.Name), p.Elements...)
		}
		for i := range el.Attributes {
			names = append(names, el.Attributes[i].Name)
		}
		b.Problem(c.Pos, "unknown element <%s> in <%s>", c.Raw, el.Name).
			Fix("%s", cmp.Or(b.belongs(c.Name, el, nil, false), b.suggest(c.Name, names, seeReference)))
		b.Mute(to.pos)
	}
}

// withoutOverridden drops each property element that a later one of the same name replaces, as it
// does in ActiveMQ.
func (b *builder) withoutOverridden(el *schema.Element,
	children []*spring.Node) (kept []*spring.Node) {
	propertyOf := func(c *spring.Node) *schema.Property {
		if c.Name == "property" {
			return el.Property(c.Get("name"))
		}
		return el.Property(c.Name)
	}
	last := make(map[*schema.Property]*spring.Node)
	for _, c := range children {
		if p := propertyOf(c); p != nil && p.Status == schema.Supported && (p.List ||
			len(c.Children) > 0 || c.Get("ref") != "") {
			last[p] = c
		}
	}
	passed := make(map[*schema.Property]bool)
	for _, c := range children {
		p := propertyOf(c)
		switch {
		case last[p] == nil || last[p] == c || passed[p]:
			passed[p] = last[p] != nil
			kept = append(kept, c)
		case p.Name == "plugins" && mayRestrict(c):
			b.Notice(c.Pos, Restricting, Risk, "<plugins> restricts access and is replaced by the one in "+
				"line %d", last[p].Pos.Line).
				So("only the last one counts, as in ActiveMQ, so these restrictions are not enforced").
				Fix("merge them into one <plugins>")
		default:
			b.Risk(c.Pos, "<%s> is replaced by the one in line %d", p.Name, last[p].Pos.Line).
				So("it has no effect, as in ActiveMQ").Fix("merge them into one <%s>", p.Name)
		}
	}
	return kept
}

// mayRestrict reports whether a list of plugins has one that decides about access, or a reference.
func mayRestrict(n *spring.Node) bool {
	return schema.DecidesAccess(n.Name+n.Get("class")) || n.Name == "ref" || n.Get("ref") != "" ||
		slices.ContainsFunc(n.Children, mayRestrict)
}

// property reads a property element and its members.
func (b *builder) property(to *bean, n *spring.Node, p *schema.Property) {
	if len(n.Children) == 0 && p.Status == schema.Unsupported ||
		!b.use(n.Pos, p.Status, "<"+p.Name+">", p.Gap) {
		return
	}
	for _, a := range n.Attrs {
		if a.NS == "" && a.Name != "id" {
			b.Problem(a.Pos, "attribute %s is on <%s>, which only wraps other elements", a.Name, n.Raw).
				Fix("%s", cmp.Or(b.belongs(a.Name, to.el, p, true), "set it on the element inside"))
		}
	}
	if p.Name == "plugins" {
		b.pluginDepth++
		defer func() { b.pluginDepth-- }()
	}
	for _, c := range n.Children {
		b.member(to, c, p)
	}
	// XBean reads the text of a property element without children as it reads an attribute.
	text := strings.TrimSpace(n.Text)
	switch id, isRef := strings.CutPrefix(text, "#"); {
	case text == "", text == "#null":
	case isRef && len(n.Children) == 0:
		b.follow(to, p, id, n.Pos)
	case p.Name == "plugins", // any word may stand for a login plugin
		len(n.Children) == 0 && b.mayHoldRestriction(p.Name):
		b.textForElements(n)
	default:
		b.looseText(n, n.Name)
	}
}

// member reads an element of a property.
func (b *builder) member(to *bean, c *spring.Node, p *schema.Property) {
	switch {
	case slices.Contains(p.Elements, c.Name):
		b.add(to, c, p, schema.ElementNamed(c.Name))
	case spring.IsList(c):
		for _, inner := range c.Children {
			b.member(to, inner, p)
		}
	case c.Name == "ref":
		b.follow(to, p, spring.RefTarget(c), c.Pos)
	case c.Name == "null", c.Name == "description":
	case p.Name == "dataSource":
		b.readDataSource(to, c)
	case c.Name == "bean":
		b.javaBean(to, c, p)
	case c.Name == "value" && strings.HasSuffix(p.Name, "URIs"):
		uri := spring.Attr{Name: "uri", Value: strings.TrimSpace(c.Text), Pos: c.Pos}
		b.member(to, &spring.Node{Name: p.Elements[0], Pos: c.Pos, Attrs: []spring.Attr{uri}}, p)
	default:
		b.Problem(c.Pos, "unknown element <%s> in <%s>", c.Raw, p.Name).
			Fix("%s", cmp.Or(b.belongs(c.Name, to.el, p, false), b.suggest(c.Name, p.Elements,
				seeReference)))
		b.Mute(to.pos)
	}
}

func (b *builder) add(to *bean, c *spring.Node, p *schema.Property, el *schema.Element) {
	if !p.List && len(to.props[p.Name]) > 0 {
		b.Problem(c.Pos, "<%s> takes one element, and this is the second", p.Name).
			Fix("merge them into one")
		return
	}
	member := b.bean(c, to.el.Member(el))
	if len(b.following) > 0 {
		b.viaBean[member] = true
	}
	to.props[p.Name] = append(to.props[p.Name], member)
}
