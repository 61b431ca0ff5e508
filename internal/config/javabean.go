package config

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"hopwire/internal/config/schema"
	"hopwire/internal/config/spring"
)

// Limits on references, with which a small file could describe a huge tree.
const (
	maxFollowed       = 200_000
	maxReferenceDepth = 32
)

// springSetting reads a setting in one of Spring's spellings: <property>, p:name or a constructor
// argument.
func (b *builder) springSetting(to *bean, s spring.Setting) {
	if s.Argument {
		s.Name = to.el.Argument(s.Name)
	}
	a, p := to.el.Attribute(s.Name), to.el.Property(s.Name)
	what := fmt.Sprintf("%s on <%s>", s.Name, to.el.Name)
	switch {
	case a == nil && p == nil:
		if !to.el.Open {
			b.unknownProperty(to, s, what)
		}
	case s.Ref != "":
		b.reference(to, s.Name, s.Ref, s.Pos)
	case s.HasValue:
		b.attribute(to, s.Name, s.Value, s.Pos)
	case len(s.Inner) == 0, s.Inner[0].Name == "null", b.springMap(to, s.Name, s.Inner, s.Pos):
	case p != nil:
		b.property(to, &spring.Node{Pos: s.Pos, Children: s.Inner}, p)
	case !b.constant(to, s.Name, s.Inner[0], s.Pos) && b.use(s.Pos, a.Status, what, a.Gap):
		b.Problem(s.Pos, "%s is a Java object, which Hopwire cannot create", what).
			Fix("write the value itself")
		b.Mute(to.pos)
	}
}

// unknownProperty warns of a setting that the element does not have. In a <bean>, a typo of a
// property that restricts access keeps the broker from starting, as it does in ActiveMQ.
func (b *builder) unknownProperty(to *bean, s spring.Setting, what string) {
	if to.el.Guards {
		b.Problem(s.Pos, "unknown property %s", what).Fix("%s", b.attributeHint(to.el, s.Name))
		return
	}
	var restricting []string
	for _, p := range to.el.Properties {
		if p.Name == "plugins" || slices.Contains(accessProperties, p.Name) {
			restricting = append(restricting, p.Name)
		}
	}
	if near := schema.Nearest(s.Name, restricting); near != "" && b.viaBean[to] {
		b.Notice(s.Pos, Restricting, Risk, "unknown property %s looks like one that restricts access",
			what).So("it would not be enforced").Fix("did you mean %s?", near)
		return
	}
	b.Notice(s.Pos, NotSupported, Risk, "unknown property %s", what).So("it has no effect").
		Fix("%s", b.attributeHint(to.el, s.Name))
}

// constant sets an attribute from a bean that only wraps a value, and reports whether n is one.
func (b *builder) constant(to *bean, name string, n *spring.Node, at Pos) bool {
	value, ok := b.doc.Constant(n)
	if ok {
		b.attribute(to, name, value, at)
		if v, set := to.values[name]; set {
			v.viaBean = true
			to.values[name] = v
		}
	}
	return ok
}

// reference reads a setting whose value is another bean.
func (b *builder) reference(to *bean, name, id string, at Pos) {
	a, p := to.el.Attribute(name), to.el.Property(name)
	what := fmt.Sprintf("%s on <%s>", name, to.el.Name)
	if resolved, ok := b.doc.Resolve(id, at); ok {
		id = resolved
	}
	target := b.doc.Named(id)
	switch {
	case a == nil && p == nil:
		b.attribute(to, name, "", at)
	case p != nil && (a == nil || target != nil || a.Status == schema.Supported):
		if b.use(at, p.Status, what, p.Gap) {
			b.follow(to, p, id, at)
		}
	case target != nil && (b.constant(to, name, target, at) || b.springMap(to, name,
		[]*spring.Node{target}, at)):
	case b.use(at, a.Status, what, a.Gap):
		// The name is not shown: it may be a password that begins with #.
		b.Problem(at, "%s refers to a bean that is missing or is not a plain value%s", what,
			b.doc.UnreadImports()).Fix("write the value itself, with ## if it begins with #")
		b.Mute(to.pos)
	}
}

// follow reads the bean called id as a member of a property.
func (b *builder) follow(to *bean, p *schema.Property, id string, at Pos) {
	target := b.doc.Named(id)
	switch {
	case target == nil && p.Name == "plugins":
		b.foreignBean(to, p, at, id,
			"plugin "+id+", which the file does not define"+b.doc.UnreadImports()+",")
		return
	case target == nil:
		b.Problem(at, "<%s> refers to bean %s, which is not defined%s", p.Name, id,
			b.doc.UnreadImports()).Fix("define a bean with that id, or correct the reference")
	case b.following[target]:
		b.Problem(at, "bean %s refers to itself", id).Fix("remove the reference")
	case b.followed > maxFollowed || len(b.following) > maxReferenceDepth:
		b.Problem(at, "references to beans are nested too deep or repeated too often").
			Fix("write the elements in place")
	default:
		b.following[target] = true
		b.followed += 1 + len(target.Children)
		b.member(to, target, p)
		delete(b.following, target)
		return
	}
	b.Mute(to.pos)
}

// javaBean reads a <bean> in a property. One of ActiveMQ's own classes is read as the element that
// stands for it.
func (b *builder) javaBean(to *bean, c *spring.Node, p *schema.Property) {
	if b.beanDepth > maxReferenceDepth { // a bean can name the one around it as its parent
		b.Problem(c.Pos, "beans are nested too deep, or one inherits from a bean that contains it").
			Fix("write the elements in place")
		return
	}
	b.beanDepth++
	defer func() { b.beanDepth-- }()
	class, _ := b.doc.Definition(c)
	if el := schema.ElementOfClass(class); el != nil && slices.Contains(p.Elements, el.Name) &&
		c.Get("factory-method") == "" {
		problems, notices := len(b.Problems), len(b.Notices)
		b.add(to, c, p, el)
		if p.Name != "plugins" || len(b.Problems) == problems {
			return
		}
		// A plugin that cannot be read can still be skipped on request, like any other Java class.
		reason := b.Problems[problems]
		b.Problems, b.Notices = b.Problems[:problems], b.Notices[:notices]
		to.props[p.Name] = to.props[p.Name][:len(to.props[p.Name])-1]
		b.Unmute(c.Pos)
		b.foreignBean(to, p, c.Pos, class, "plugin "+class+" as written here ("+reason.Text+")")
		return
	}
	what := "Java class " + class + " in <" + p.Name + ">"
	if class == "" {
		what = "a <bean> without a class in <" + p.Name + ">"
	}
	b.foreignBean(to, p, c.Pos, class, what)
}

// accessProperties are the properties whose members decide about access.
var accessProperties = []string{"map", "users", "authorizationEntries",
	"tempDestinationAuthorizationEntry", "transportConnectorPolicy"}

// foreignBean reports a member of a property that only a JVM could run.
func (b *builder) foreignBean(to *bean, p *schema.Property, at Pos, class, what string) {
	if to.foreign == nil {
		to.foreign = make(map[string]bool)
	}
	to.foreign[p.Name] = true
	intercepts := p.Name == "plugins" || p.Name == "destinationInterceptors"
	const keep = "keep this broker on ActiveMQ if you depend on it"
	switch {
	case strings.HasPrefix(p.Name, "persistence"):
		b.Problem(at, "%s is not supported: Hopwire cannot run Java code", what).
			Fix(`use <kahaDB directory="..."/>, and move the waiting messages over a bridge`)
	case to.el.Name == "transportConnector" && p.Name != "publishedAddressPolicy":
		// In place of its own sslContext, the connector would trust whom the broker's does.
		b.Notice(at, Restricting, Unserved, "%s restricts access and is not supported", what).
			So("its restrictions would not be enforced").Fix("use <%s>, or %s", p.Elements[0], keep)
	case slices.Contains(accessProperties, p.Name), to.el.Name == "authorizationMap", to.el.Guards,
		intercepts && schema.DecidesAccess(class):
		b.Notice(at, Restricting, Unserved, "%s restricts access and is not supported", what).
			So("its restrictions would not be enforced").
			Fix("use <simpleAuthenticationPlugin> and <authorizationPlugin> with users and permissions in " +
				"the file" + orLoginService)
	case intercepts:
		b.Notice(at, UnknownPlugin, Unserved, "%s is not supported", what).
			So("Hopwire cannot run Java code, and cannot tell whether it protects the broker").
			Fix(unlessItRestricts + orLoginService)
	default:
		b.Unserved(at, "%s is not supported", what).
			So("Hopwire cannot run Java code, and goes on without it").
			Fix("use an element such as <%s>, or %s", p.Elements[0], keep)
	}
}

// springMap reads a hostMapping or portMapping that is written as a map, and reports whether it is.
func (b *builder) springMap(to *bean, name string, inner []*spring.Node, at Pos) bool {
	if !strings.HasSuffix(name, "Mapping") || to.el.Attribute(name) == nil || len(inner) == 0 {
		return false
	}
	if inner[0].Name == "map" {
		inner = inner[0].Children
	}
	var pairs []string
	for _, e := range inner {
		pairs = append(pairs, e.Get("key")+"="+cmp.Or(e.Get("value"), spring.SettingOf(e).Value))
	}
	b.attribute(to, name, strings.Join(pairs, ","), at)
	return true
}
