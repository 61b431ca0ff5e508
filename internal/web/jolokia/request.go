package jolokia

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"strconv"
	"strings"

	"hopwire/internal/web/mbean"
)

// request is one Jolokia request. Its JSON is the "request" of the response.
type request struct {
	Type      string `json:"type"`
	MBean     string `json:"mbean,omitempty"`
	Attribute any    `json:"attribute,omitempty"` // a name, or a list of names
	Value     any    `json:"value,omitempty"`
	Operation string `json:"operation,omitempty"`
	Arguments []any  `json:"arguments,omitempty"`
	Path      string `json:"path,omitempty"`

	name       mbean.ObjectName
	attributes []string // none means all
	several    bool     // the value has a key for each attribute
	proxied    bool     // it names another server
	options    options
}

// namesMember reports whether the request is about an attribute or an operation.
func (r *request) namesMember() bool {
	return r.Type == "read" || r.Type == "write" || r.Type == "exec"
}

// options are Jolokia's processing parameters. Unknown ones are ignored.
type options struct {
	ignoreErrors   bool
	canonical      bool
	includeRequest bool
	maxDepth       int // 0 is no limit
	maxCollection  int // 0 is no limit
}

// parseOptions reads the parameters of the URL, and over them those of a request's "config".
func parseOptions(query url.Values, config object) (o options, err error) {
	get := func(name, otherwise string) string {
		if value, ok := config[name]; ok {
			return fmt.Sprint(value)
		}
		if query.Has(name) {
			return query.Get(name)
		}
		return otherwise
	}
	number := func(name string) int {
		n, bad := strconv.Atoi(get(name, "0"))
		if bad != nil || n < 0 {
			err = mbean.BadRequest("%s must be a number from 0", name)
		}
		return n
	}
	o = options{
		ignoreErrors:   strings.EqualFold(get("ignoreErrors", "false"), "true"),
		canonical:      strings.EqualFold(get("canonicalNaming", "true"), "true"),
		includeRequest: strings.EqualFold(get("includeRequest", "true"), "true"),
		maxDepth:       number("maxDepth"),
		maxCollection:  number("maxCollectionSize"),
	}
	return o, err
}

// parseGet reads the request that a URL's path describes, such as /read/MBEAN/ATTRIBUTE/PATH.
func parseGet(path string, query url.Values) (*request, error) {
	parts := splitPath(strings.TrimLeft(path, "/"))
	next := func() (part string) {
		if len(parts) > 0 {
			part, parts = parts[0], parts[1:]
		}
		return part
	}
	r := &request{Type: strings.ToLower(next())}
	switch r.Type {
	case "":
		r.Type = "version"
	case "search":
		r.MBean = next()
	case "read", "write":
		r.MBean = next()
		if name := next(); name != "" {
			r.Attribute = name
		}
		if r.Type == "write" && len(parts) > 0 {
			r.Value = literal(next())
		}
	case "exec":
		r.MBean, r.Operation = next(), next()
		for len(parts) > 0 {
			r.Arguments = append(r.Arguments, literal(next()))
		}
	}
	r.Path = joinPath(parts)
	return r, r.complete(query, nil)
}

// literal decodes the two values that a path cannot have.
func literal(part string) any {
	switch part {
	case "[null]":
		return nil
	case `""`:
		return ""
	}
	return part
}

// splitPath splits at slashes. An exclamation mark makes the next character an ordinary one.
func splitPath(path string) (parts []string) {
	var part []byte
	for i := 0; i < len(path); i++ {
		switch {
		case path[i] == '/':
			parts, part = append(parts, string(part)), part[:0]
			continue
		case path[i] == '!' && i+1 < len(path):
			i++
		}
		part = append(part, path[i])
	}
	if len(part) > 0 {
		parts = append(parts, string(part))
	}
	return parts
}

var pathEscaper = strings.NewReplacer("!", "!!", "/", "!/")

func joinPath(parts []string) string {
	escaped := make([]string, len(parts))
	for i, part := range parts {
		escaped[i] = pathEscaper.Replace(part)
	}
	return strings.Join(escaped, "/")
}

// parsePost reads a body with one request, or with a list of them, which is a bulk request.
func parsePost(body []byte, query url.Values) (requests []*request, bulk bool, err error) {
	texts := []json.RawMessage{body}
	if bulk = bytes.HasPrefix(bytes.TrimSpace(body), []byte("[")); bulk {
		texts = nil
		if err := json.Unmarshal(body, &texts); err != nil {
			return nil, bulk, invalidJSON(err)
		}
	}
	if len(texts) > MaxBulk {
		return nil, bulk, mbean.BadRequest("a bulk request may have at most %d requests", MaxBulk)
	}
	for _, text := range texts {
		var posted struct {
			request
			Config object `json:"config"`
			Target object `json:"target"`
		}
		if err := decodeJSON(text, &posted); err != nil {
			return nil, bulk, invalidJSON(err)
		}
		r := &posted.request
		r.Type, r.proxied = strings.ToLower(r.Type), posted.Target != nil
		if err := r.complete(query, posted.Config); err != nil {
			return nil, bulk, err
		}
		requests = append(requests, r)
	}
	return requests, bulk, nil
}

func invalidJSON(err error) error {
	wrongType, ok := errors.AsType[*json.UnmarshalTypeError](err)
	switch {
	case !ok:
		return mbean.BadRequest("the body is not valid JSON: %v", err)
	case wrongType.Field == "":
		return mbean.BadRequest("a request must be a JSON object, not a JSON %s", wrongType.Value)
	}
	return mbean.BadRequest("%s must not be a JSON %s",
		strings.TrimPrefix(wrongType.Field, "request."), wrongType.Value)
}

// decodeJSON keeps numbers as they were written, so that a long loses no digits.
func decodeJSON(text []byte, into any) error {
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	return decoder.Decode(into)
}

// complete checks a request and fills in its unexported fields.
func (r *request) complete(query url.Values, config object) (err error) {
	if r.options, err = parseOptions(query, config); err != nil {
		return err
	}
	switch r.Type {
	case "version", "list":
		return nil
	case "read", "write", "exec", "search":
	default:
		return mbean.BadRequest("%.40q is not a type of request; write read, write, exec, search,"+
			" list or version", r.Type)
	}
	if r.MBean == "" {
		return mbean.BadRequest("a %s request needs an mbean", r.Type)
	}
	if r.name, err = mbean.ParseName(r.MBean); err != nil {
		return err
	}
	if err := r.parseAttributes(); err != nil {
		return err
	}
	switch {
	case r.Type == "write" && r.several:
		return mbean.BadRequest("a write request needs one attribute")
	case r.Type == "exec" && r.Operation == "":
		return mbean.BadRequest("an exec request needs an operation")
	case (r.Type == "write" || r.Type == "exec") && r.name.IsPattern():
		return mbean.BadRequest("%s is a pattern; a request of type %s needs one MBean", r.name, r.Type)
	}
	return nil
}

func (r *request) parseAttributes() error {
	r.several = true
	switch attribute := r.Attribute.(type) {
	case nil:
	case string:
		r.attributes = strings.FieldsFunc(attribute, func(c rune) bool { return c == ',' })
		if r.several = len(r.attributes) != 1; r.several {
			r.Attribute = r.attributes
		}
	case []any:
		for _, element := range attribute {
			name, ok := element.(string)
			if !ok {
				return mbean.BadRequest("the list of attributes may only have names")
			}
			r.attributes = append(r.attributes, name)
		}
	default:
		return mbean.BadRequest("the attribute must be a name or a list of names")
	}
	if len(r.attributes) > maxAttributes {
		return mbean.BadRequest("a request may name at most %d attributes", maxAttributes)
	}
	return nil
}
