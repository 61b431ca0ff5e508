package spring

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"

	"hopwire/internal/base/charset"
	"hopwire/internal/config/finding"
	"hopwire/internal/java/properties"
	"hopwire/internal/netio/address"
)

// source reads the properties of one bean: a configurer, <util:properties> or a
// PropertiesFactoryBean.
type source struct {
	*resolver
	bean     *Node
	required bool // a file that cannot be read is a problem, not a warning
	optional bool // ignoreResourceNotFound
	encoding string
	depth    int
}

// properties returns the properties that a bean holds or names. Files win over those in the bean,
// unless it sets localOverride.
func (r *resolver) properties(n *Node, required bool, depth int) map[string]string {
	_, settings := r.doc.Definition(n)
	s := source{resolver: r, bean: n, required: required, depth: depth}
	localOverride := false
	for _, g := range settings {
		switch g.Name {
		case "ignoreResourceNotFound":
			s.optional = g.is("true")
		case "localOverride":
			localOverride = g.is("true")
		case "fileEncoding":
			s.encoding = strings.TrimSpace(g.Value)
		}
	}
	local, files := make(map[string]string), make(map[string]string)
	for _, g := range settings {
		switch g.Name {
		case "location", "locations":
			for _, location := range s.locations(g) {
				s.load(location, files)
			}
		case "properties", "propertiesArray":
			s.local(g, local)
		}
	}
	if n.Name == "properties" {
		s.pairs(n, local)
	}
	if localOverride {
		local, files = files, local
	}
	maps.Copy(local, files)
	return local
}

// locations returns the names of the files in a setting.
func (s source) locations(g Setting) (out []string) {
	switch {
	case g.HasValue && !s.bean.IsSpring("bean"):
		return strings.Split(g.Value, ",")
	case g.HasValue:
		return []string{g.Value}
	case g.Ref != "":
		g.Inner = []*Node{s.doc.Named(g.Ref)}
		if g.Inner[0] == nil {
			s.warnUnread(g.Pos, "bean "+g.Ref)
			return nil
		}
	}
	for _, c := range g.Inner {
		class, arguments := s.doc.Definition(c)
		prefix, isResource := resourceClasses[class]
		switch {
		case c.Name == "value":
			out = append(out, c.Text)
		case IsList(c):
			out = append(out, s.locations(Setting{Inner: c.Children})...)
		case isResource && len(arguments) == 1 && arguments[0].HasValue:
			out = append(out, prefix+arguments[0].Value)
		default:
			s.warnUnread(c.Pos, "<"+c.Raw+">")
		}
	}
	return out
}

// resourceClasses are Spring's classes for a file, with the prefix that means the same.
var resourceClasses = map[string]string{
	"org.springframework.core.io.FileSystemResource": "file:",
	"org.springframework.core.io.ClassPathResource":  "classpath:",
	"org.springframework.core.io.UrlResource":        "",
}

func (s source) warnUnread(at finding.Pos, what string) {
	s.log.Notice(at, finding.Warning, finding.Differs, "properties cannot be read from %s", what).
		So("placeholders do not get its values").
		Fix(`use <props>, or <property name="location" value="file:..."/>`)
}

// load reads the property files at a location.
func (s source) load(location string, to map[string]string) {
	resolved, err := s.location(location, s.bean.Pos)
	if err != nil {
		if !s.optional {
			s.failed(strings.TrimSpace(location), err)
		}
		return
	}
	paths, err := s.doc.paths(resolved, s.bean.Pos.File)
	if err != nil && (!s.optional || !errors.Is(err, errRemote)) {
		s.failed(address.Shown(resolved), err)
	} else if err != nil {
		s.warnUnread(s.bean.Pos, address.Shown(resolved))
	}
	for _, path := range paths {
		data, err := s.doc.Read(path)
		if _, exists := errors.AsType[unfitError](err); err != nil && s.optional && !exists {
			continue
		}
		if err == nil {
			err = s.decode(path, data, to)
		}
		if err != nil {
			s.failed(path, err)
		} else if !slices.Contains(s.files, path) {
			s.files = append(s.files, path)
		}
	}
}

func (s source) failed(path string, err error) {
	fix := "correct the file or its location"
	if conf := s.doc.env.Directories["activemq.conf"]; strings.HasPrefix(path, conf+"/") {
		fix = fmt.Sprintf("if ${activemq.conf} is not %s, set ACTIVEMQ_CONF or pass -D activemq.conf=DIR",
			conf)
	}
	const text = "cannot read property file %s: %v"
	if !s.required {
		s.log.Risk(s.bean.Pos, text, path, Cause(err)).So("its properties are missing").Fix("%s", fix)
		return
	}
	s.incomplete = true
	s.log.Problem(s.bean.Pos, text, path, Cause(err)).Fix("%s", fix)
}

// decode reads a property file as Java does: as XML if its name says so, and otherwise as
// ISO 8859-1, unless the bean has a fileEncoding.
func (s source) decode(path string, data []byte, to map[string]string) error {
	if s.firstRelease {
		maps.Copy(to, properties.Decode(asFirstRelease(data)))
		return nil
	}
	text := charset.File(data, cmp.Or(s.encoding, charset.Latin1))
	if strings.HasSuffix(path, ".xml") && strings.HasPrefix(strings.TrimSpace(text), "<") {
		return decodeXML(path, data, to)
	}
	if charset.Canonical(s.encoding) != charset.UTF8 && text != charset.File(data, charset.Latin1) {
		s.doc.UsesRareEncoding = true
	}
	file := properties.Parse(text)
	for _, name := range file.Repeated {
		s.doc.repeated[name] = path
	}
	for _, e := range file.Invalid {
		at := finding.Pos{File: path, Line: e.Line, Col: 1}
		s.log.Caution(at, "the line is not valid %s", cmp.Or(s.encoding, "UTF-16")).
			So("its property cannot be used").Fix("%s, and set fileEncoding to UTF-8", charset.SaveAsUTF8)
		to[e.Key] = invalidValue
		s.doc.invalid[e.Key] = at
	}
	maps.Copy(to, file.Values)
	if s.encoding == "" && isGarbledUTF8(data, file.Values) {
		s.log.Risk(s.bean.Pos, "property file %s looks like UTF-8 but is read as ISO-8859-1, as in "+
			"ActiveMQ", path).So("characters outside ASCII are garbled").
			Fix("set the bean's fileEncoding to UTF-8")
	}
	return nil
}

// invalidValue stands for a value that cannot be decoded. Without it, a placeholder would take its
// default or the value of another file, and the broker might open another store.
const invalidValue = "\xff"

// isGarbledUTF8 reports whether a file is valid UTF-8, in which it has other values.
func isGarbledUTF8(data []byte, values map[string]string) bool {
	return utf8.Valid(data) && !maps.Equal(values, properties.Read(data).Values)
}

// asFirstRelease decodes a property file as the first release did, to find the store that it made.
func asFirstRelease(data []byte) string {
	if utf8.Valid(data) {
		return string(data)
	}
	return charset.File(data, charset.Latin1)
}

func decodeXML(path string, data []byte, to map[string]string) error {
	root, err := ReadXML(path, data)
	if err != nil {
		return err
	}
	if root.Name != "properties" {
		return errors.New("its root element is not <properties>")
	}
	for _, e := range root.Children {
		if e.Name == "entry" {
			to[e.Get("key")] = e.Text
		}
	}
	return nil
}

// local reads properties that are written in the XML file.
func (s source) local(g Setting, to map[string]string) {
	switch {
	case g.HasValue:
		maps.Copy(to, properties.Decode(g.Value))
	case g.Ref != "":
		n := s.doc.Named(g.Ref)
		if s.visits++; n == nil || s.depth > maxRefs || s.visits > maxLookups {
			s.warnUnread(g.Pos, "bean "+g.Ref)
			return
		}
		s.depth++
		s.element(n, to)
	default:
		for _, c := range g.Inner {
			s.element(c, to)
		}
	}
}

// element reads the properties that an element stands for.
func (s source) element(c *Node, to map[string]string) {
	switch class := c.Get("class"); {
	case c.Name == "value":
		maps.Copy(to, properties.Decode(c.Text))
	case c.Name == "props", c.Name == "map":
		s.pairs(c, to)
	case c.Name == "ref":
		s.local(Setting{Ref: RefTarget(c), Pos: c.Pos}, to)
	case IsList(c):
		s.local(Setting{Inner: c.Children}, to)
	case c.Name == "properties", strings.HasSuffix(class, "PropertiesFactoryBean"):
		// A bean can contain itself by naming the bean around it as its parent.
		if s.visits++; s.depth > 2*maxRefs || s.visits > maxLookups {
			s.warnUnread(c.Pos, "<"+c.Raw+">")
			return
		}
		maps.Copy(to, s.properties(c, s.required, s.depth+1))
	case class == "java.util.Properties":
		for _, argument := range c.Children {
			s.local(SettingOf(argument), to)
		}
	default:
		s.warnUnread(c.Pos, "<"+c.Raw+">")
	}
}

// pairs reads <prop key="">...</prop> and <entry key="" value=""/>.
func (s source) pairs(n *Node, to map[string]string) {
	for _, p := range n.Children {
		key, entry := strings.TrimSpace(p.Get("key")), SettingOf(p)
		switch {
		case p.Name == "property": // of the bean itself
		case p.Name == "prop" && len(p.Children) == 0:
			to[key] = strings.TrimSpace(p.Text)
		case p.Name == "entry" && key != "" && entry.HasValue:
			to[key] = entry.Value
		default:
			s.warnUnread(p.Pos, "<"+p.Raw+">")
		}
	}
}

// propertiesOf returns the properties of the bean that an expression names, or nil if the bean is
// not a set of properties.
func (d *Document) propertiesOf(n *Node) map[string]string {
	class := n.Get("class")
	if d.resolver == nil || n.Name != "properties" && n.Name != "map" &&
		class != "java.util.Properties" && !strings.HasSuffix(class, "PropertiesFactoryBean") {
		return nil
	}
	if d.beanProperties[n] == nil {
		d.beanProperties[n] = make(map[string]string)
		source{resolver: d.resolver, bean: n, required: true}.element(n, d.beanProperties[n])
	}
	return d.beanProperties[n]
}

// Properties returns the content of an element such as <props> or <map>, with its placeholders. It
// reports false if the element is not a set of properties.
func (d *Document) Properties(n *Node) (map[string]string, bool) {
	if n.Name != "props" {
		all := d.propertiesOf(n)
		return all, all != nil
	}
	all := make(map[string]string)
	source{resolver: d.resolver, bean: n, required: true}.element(n, all)
	return all, true
}

// PropertyFile returns the properties in the file at a location, and logs a failure.
func (d *Document) PropertyFile(location string, at finding.Pos) map[string]string {
	all := make(map[string]string)
	source{resolver: d.resolver, bean: &Node{Pos: at}, required: true}.load(location, all)
	return all
}
