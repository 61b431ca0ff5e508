package jolokia

import (
	"slices"
	"strings"

	"hopwire/internal/domain/message"
)

// The versions of Jolokia whose responses this package is compared with.
const (
	agentVersion    = "2.6.0"
	protocolVersion = "8.2"
)

// run executes a request and returns the value of its response.
func (v *view) run(r *request) (value any, err error) {
	v.err = nil
	path := splitPath(strings.TrimPrefix(r.Path, "/"))
	switch {
	case !v.spend(0):
		return nil, v.err
	case r.proxied:
		return nil, forbidden("a request with a target is refused: the broker never connects to an" +
			" address that a request names; send the request to that server")
	case r.Type == "list":
		value, err = v.list(path, &r.options)
		return value, v.firstError(err)
	case r.Type == "read":
		value, err = v.read(r)
	case r.Type == "write":
		value, err = v.write(r)
	case r.Type == "exec":
		value, err = v.exec(r)
	case r.Type == "search":
		value = listOf(v.find(r.name), func(b bean) string { return b.name.format(r.options.canonical) })
	default:
		value = versionOf(v.identity().version)
	}
	value, found := extract(value, path)
	if !found {
		value = nil
	}
	return r.options.truncate(value, 0), v.firstError(err)
}

// versionOf names the product twice: Jolokia 1 has it in info, and Jolokia 2 in details.
func versionOf(hopwire string) object {
	return object{"agent": agentVersion, "protocol": protocolVersion, "config": object{},
		"info": object{"product": "hopwire", "vendor": "Hopwire", "version": hopwire},
		"details": object{"agent_version": agentVersion, "server_product": "hopwire",
			"server_vendor": "Hopwire", "server_version": hopwire}}
}

// firstError prefers the failure of a query, of which err is only a consequence.
func (v *view) firstError(err error) error {
	if v.err != nil {
		return v.err
	}
	return err
}

// spend counts work against MaxValues, and reports whether the request may go on.
func (v *view) spend(values int) bool {
	if v.spent += values; v.spent > MaxValues && v.err == nil {
		v.err = message.Errorf(message.Limit, "an HTTP request may read at most %d values; name the"+
			" attributes, narrow the pattern or split the bulk request", MaxValues)
	}
	return v.err == nil
}

func (v *view) findOne(name objectName) (bean, error) {
	if beans := v.find(name); len(beans) > 0 {
		return beans[0], nil
	}
	return bean{}, noBean("%s", name)
}

func (v *view) read(r *request) (any, error) {
	if r.name.isPattern() {
		return v.readPattern(r)
	}
	b, err := v.findOne(r.name)
	if err != nil {
		return nil, err
	}
	values := v.values(b, r.attributes)
	for _, name := range r.attributes {
		switch _, err := b.class.attribute(name); {
		case err == nil, r.several && slices.Contains(b.class.omitted, name):
		case r.several && r.options.ignoreErrors:
			values[name] = failureOf(err).fields()
		default:
			return nil, err
		}
	}
	if r.several {
		return values, nil
	}
	return values[r.attributes[0]], nil
}

// readPattern leaves out the MBeans that have none of the attributes.
func (v *view) readPattern(r *request) (any, error) {
	beans := v.find(r.name)
	if len(beans) == 0 {
		return nil, noBean("No MBean with pattern %s found for READ request", r.name)
	}
	out := make(object, len(beans))
	for _, b := range beans {
		if values := v.values(b, r.attributes); len(values) > 0 {
			out[b.name.format(r.options.canonical)] = values
		}
	}
	if len(out) == 0 {
		return nil, noAttribute("No attribute found for any MBean matching %s pattern", r.name)
	}
	return out, nil
}

// values reads those of the named attributes that a bean has, or all if none is named.
func (v *view) values(b bean, names []string) object {
	values := object{}
	for i := range b.class.attributes {
		a := &b.class.attributes[i]
		if (len(names) == 0 || slices.Contains(names, a.name)) && v.spend(1) {
			values[a.name] = a.get(b.state)
			if list, ok := values[a.name].([]any); ok {
				v.spend(len(list))
			}
		}
	}
	return values
}

// write returns the attribute's old value.
func (v *view) write(r *request) (any, error) {
	b, err := v.findOne(r.name)
	if err != nil {
		return nil, err
	}
	a, err := b.class.attribute(r.attributes[0])
	if err != nil {
		return nil, err
	}
	if a.set == nil {
		return nil, noAttribute("Can't write attribute: %s (Hopwire can only set the limits of memory"+
			" and stores; other settings belong in activemq.xml)", a.name)
	}
	value, err := parameter{a.name, a.javaType}.convert(r.Value)
	if err != nil {
		return nil, err
	}
	old := a.get(b.state)
	defer v.forget()
	return old, a.set(b.state, value.(int64))
}

func (v *view) exec(r *request) (any, error) {
	b, err := v.findOne(r.name)
	if err != nil {
		return nil, err
	}
	o, err := b.class.operation(r.Operation, len(r.Arguments))
	if err != nil {
		return nil, err
	}
	a := arguments{}
	for i, p := range o.parameters {
		if a[p.name], err = p.convert(r.Arguments[i]); err != nil {
			return nil, err
		}
	}
	defer v.forget()
	return o.run(b.state, a)
}

// list describes MBeans in a tree of domain, key list and class. As in Jolokia, the levels below a
// maxDepth of 1 or 2 are replaced by the number 1.
func (v *view) list(path []string, o *options) (any, error) {
	pattern, err := parseName(strings.Join(slices.Concat(path[:min(2, len(path))],
		[]string{"*", "*"})[:2], ":"))
	if err != nil {
		return nil, err
	}
	tree, descriptions := object{}, map[*class]object{}
	for _, b := range v.find(pattern) {
		domain, _ := tree[b.name.domain].(object)
		if domain == nil {
			domain = object{}
			tree[b.name.domain] = domain
		}
		switch c := b.class; {
		case o.maxDepth == 1 && len(path) < 2:
			tree[b.name.domain] = 1
		case o.maxDepth == 2 && len(path) < 2:
			domain[b.name.keyList(o.canonical)] = 1
		case len(path) >= 2 && !pattern.isPattern():
			value, _ := extract(c.describe(), path[2:])
			return value, nil
		case v.spend(len(c.attributes) + len(c.operations)):
			if descriptions[c] == nil {
				descriptions[c] = c.describe()
			}
			domain[b.name.keyList(o.canonical)] = descriptions[c]
		}
	}
	switch {
	case !pattern.isPattern():
		return nil, noBean("%s", pattern)
	case len(path) == 1 && tree[path[0]] != nil:
		return tree[path[0]], nil
	}
	return tree, nil
}
