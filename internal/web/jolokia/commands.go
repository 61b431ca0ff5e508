package jolokia

import (
	"slices"
	"strings"

	"hopwire/internal/web/mbean"
)

// The versions of Jolokia whose responses this package is compared with.
const (
	agentVersion    = mbean.JolokiaVersion
	protocolVersion = "8.2"
)

// view runs the Jolokia requests of one HTTP request.
type view struct {
	*mbean.View
	policy *Policy
}

// run executes a request and returns the value of its response.
func (v view) run(r *request) (value any, err error) {
	path := splitPath(strings.TrimPrefix(r.Path, "/"))
	switch {
	case !v.Spend(0):
		return nil, v.FirstError(nil)
	case v.policy.isInvalid:
		return nil, mbean.Forbidden("jolokia-access.xml is invalid, so all requests are refused;" +
			" hopwire check names the mistake")
	case r.proxied:
		return nil, mbean.Forbidden("a request with a target is refused: the broker never connects" +
			" to an address that a request names; send the request to that server")
	case !r.namesMember() && !v.policy.allowsCommand(r.Type):
		return nil, mbean.Forbidden("jolokia-access.xml forbids the command %s", r.Type)
	case r.Type == "list":
		value, err = v.list(path, &r.options)
		return value, v.FirstError(err)
	case r.Type == "read":
		value, err = v.read(r)
	case r.Type == "write":
		value, err = v.write(r)
	case r.Type == "exec":
		value, err = v.exec(r)
	case r.Type == "search":
		names := []any{}
		for _, b := range v.findShown(r.name) {
			names = append(names, b.Name.Format(r.options.canonical))
		}
		value = names
	default:
		value = versionOf(v.Version())
	}
	value, found := extract(mbean.Plain(value), path)
	if !found {
		value = nil
	}
	return r.options.truncate(value, 0), v.FirstError(err)
}

// findShown returns the MBeans of a pattern that the policy's <filter> does not hide.
func (v view) findShown(pattern mbean.ObjectName) (shown []mbean.Bean) {
	for _, b := range v.Find(pattern) {
		if !v.policy.hides(b.Name) {
			shown = append(shown, b)
		}
	}
	return shown
}

// versionOf names the product twice: Jolokia 1 has it in info, and Jolokia 2 in details.
func versionOf(hopwire string) object {
	return object{"agent": agentVersion, "protocol": protocolVersion, "config": object{},
		"info": object{"product": "hopwire", "vendor": "Hopwire", "version": hopwire},
		"details": object{"agent_version": agentVersion, "server_product": "hopwire",
			"server_vendor": "Hopwire", "server_version": hopwire}}
}

func (v view) read(r *request) (any, error) {
	if r.name.IsPattern() {
		return v.readPattern(r)
	}
	b, err := v.FindOne(r.name)
	if err != nil {
		return nil, err
	}
	values, err := v.allowedValues(b, r)
	if err != nil {
		return nil, err
	}
	for _, name := range r.attributes {
		switch _, err := b.Class.Attribute(name); {
		case err == nil, r.several && slices.Contains(b.Class.Omitted, name):
		case r.several && r.options.ignoreErrors:
			values[name] = fieldsOf(err)
		default:
			return nil, err
		}
	}
	if r.several {
		return values, nil
	}
	return values[r.attributes[0]], nil
}

// allowedValues reads the attributes of a request. One that the policy forbids fails the request,
// unless that ignores errors.
func (v view) allowedValues(b mbean.Bean, r *request) (map[string]any, error) {
	values := v.Values(b, r.attributes)
	for name := range values {
		switch err := v.policy.check("read", b.Name, name); {
		case err == nil:
		case r.options.ignoreErrors && (r.several || r.name.IsPattern()):
			values[name] = fieldsOf(err)
		default:
			return nil, err
		}
	}
	return values, nil
}

// readPattern leaves out the MBeans that have none of the attributes.
func (v view) readPattern(r *request) (any, error) {
	beans := v.Find(r.name)
	if len(beans) == 0 {
		return nil, mbean.NoBean("No MBean with pattern %s found for READ request", r.name)
	}
	out := make(object, len(beans))
	for _, b := range beans {
		values, err := v.allowedValues(b, r)
		if err != nil {
			return nil, err
		}
		if len(values) > 0 {
			out[b.Name.Format(r.options.canonical)] = values
		}
	}
	if len(out) == 0 {
		return nil, mbean.NoAttribute("No attribute found for any MBean matching %s pattern", r.name)
	}
	return out, nil
}

// write returns the attribute's old value.
func (v view) write(r *request) (any, error) {
	b, err := v.FindOne(r.name)
	if err != nil {
		return nil, err
	}
	if err := v.policy.check("write", b.Name, r.attributes[0]); err != nil {
		return nil, err
	}
	return v.Set(b, r.attributes[0], r.Value)
}

func (v view) exec(r *request) (any, error) {
	b, err := v.FindOne(r.name)
	if err != nil {
		return nil, err
	}
	// The request may name the operation with or without its signature.
	o, err := b.Class.Operation(r.Operation, len(r.Arguments))
	if err != nil {
		return nil, err
	}
	if err := v.policy.check("exec", b.Name, o.Name, o.Signature()); err != nil {
		return nil, err
	}
	return v.Invoke(b, r.Operation, r.Arguments)
}

// list describes MBeans in a tree of domain, key list and class. As in Jolokia, the levels below a
// maxDepth of 1 or 2 are replaced by the number 1.
func (v view) list(path []string, o *options) (any, error) {
	pattern, err := mbean.ParseName(strings.Join(slices.Concat(path[:min(2, len(path))],
		[]string{"*", "*"})[:2], ":"))
	if err != nil {
		return nil, err
	}
	tree, descriptions := object{}, map[*mbean.Class]object{}
	for _, b := range v.findShown(pattern) {
		domain, _ := tree[b.Name.Domain()].(object)
		if domain == nil {
			domain = object{}
			tree[b.Name.Domain()] = domain
		}
		switch c := b.Class; {
		case o.maxDepth == 1 && len(path) < 2:
			tree[b.Name.Domain()] = 1
		case o.maxDepth == 2 && len(path) < 2:
			domain[b.Name.KeyList(o.canonical)] = 1
		case len(path) >= 2 && !pattern.IsPattern():
			value, _ := extract(describe(c), path[2:])
			return value, nil
		case v.Spend(len(c.Attributes) + len(c.Operations)):
			if descriptions[c] == nil {
				descriptions[c] = describe(c)
			}
			domain[b.Name.KeyList(o.canonical)] = descriptions[c]
		}
	}
	switch {
	case !pattern.IsPattern():
		return nil, mbean.NoBean("%s", pattern)
	case len(path) == 1 && tree[path[0]] != nil:
		return tree[path[0]], nil
	}
	return tree, nil
}

// describe returns a class as a list request shows it.
func describe(c *mbean.Class) object {
	attributes, operations := object{}, object{}
	for _, a := range c.Attributes {
		attributes[a.Name] = object{"type": a.JavaType, "desc": a.Name, "r": true,
			"w": a.Writable(), "rw": a.Writable()}
	}
	for _, o := range c.Operations {
		args := []any{}
		for _, p := range o.Parameters {
			args = append(args, object{"name": p.Name, "type": p.JavaType, "desc": p.Name})
		}
		one := object{"ret": o.Returns, "desc": o.Name, "args": args}
		switch earlier := operations[o.Name].(type) {
		case nil:
			operations[o.Name] = one
		case []any:
			operations[o.Name] = append(earlier, one)
		default:
			operations[o.Name] = []any{earlier, one}
		}
	}
	description := object{"class": c.Name, "desc": c.Description, "attr": attributes}
	if len(operations) > 0 {
		description["op"] = operations
	}
	return description
}
