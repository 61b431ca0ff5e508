package stomp

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"encoding/xml"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"hopwire/internal/domain/message"
	"hopwire/openwire/primitive"
)

const (
	// maxMapBytes limits a body that is transformed into a map, also with its references resolved.
	maxMapBytes = 4 << 20
	// maxMapDepth limits the nesting of elements. A nested map takes two levels.
	maxMapDepth = 32
)

var (
	errMapTooLarge = fmt.Errorf("a map may have %d bytes", maxMapBytes)
	errMapTooDeep  = fmt.Errorf("a map may have %d levels of elements", maxMapDepth)
)

// XStream's names for the classes that implement java.util.Map and java.util.List.
var (
	mapNames = []string{"map", "linked-hash-map", "tree-map", "hashtable", "concurrent-hash-map",
		"singleton-map", "empty-map", "properties"}
	listNames = []string{"list", "linked-list", "vector", "singleton-list", "empty-list", arrayAsList}
)

// arrayAsList is the result of Arrays.asList, whose only field is the array.
const arrayAsList = "java.util.Arrays$ArrayList"

// node is an element of a body that a client has sent, in XML or in JSON.
type node struct {
	name       string
	text       string
	attributes map[string]string
	parent     *node
	children   []*node
	depth      int
}

func (n *node) add(name string) (*node, error) {
	if n.depth == maxMapDepth {
		return nil, errMapTooDeep
	}
	child := &node{name: strings.ReplaceAll(name, "_-", "$"), parent: n, depth: n.depth + 1}
	n.children = append(n.children, child)
	return child, nil
}

func (n *node) setAttribute(name, value string) {
	if n.attributes == nil {
		n.attributes = map[string]string{}
	}
	n.attributes[name] = value
}

// setMap makes a map message of a body.
func setMap(m *message.Message, how string, body []byte) (err error) {
	document := &node{}
	switch {
	case how != jmsMapXML && how != jmsMapJSON:
		return fmt.Errorf("the transformation %.40q is not supported", how)
	case len(body) > maxMapBytes:
		return errMapTooLarge
	case how == jmsMapXML:
		err = document.parseXML(body)
	default:
		err = document.parseJSON(body)
	}
	if err != nil {
		return err
	}
	if len(document.children) != 1 || !slices.Contains(mapNames, document.children[0].name) {
		return errors.New(`the body is not of the form {"map":{"entry":[...]}} or <map>...</map>`)
	}
	r := valueReader{budget: maxMapBytes}
	entries, err := r.mapOf(document.children[0], 1)
	if err != nil {
		return err
	}
	content, err := primitive.AppendMap(nil, entries)
	if err == nil {
		m.Body = message.MapBody
		m.Content = content
	}
	return err
}

var (
	xmlDeclaration = regexp.MustCompile(`^\x{FEFF}?\s*<\?xml\s[^>]*\?>`)
	namesLatin1    = regexp.MustCompile(`(?i)iso-8859-1\b|latin1`)
)

// withoutDeclaration returns an XML document in UTF-8. ActiveMQ reads UTF-8 whatever the
// declaration says, so the declared encoding counts only for a body that is not UTF-8.
func withoutDeclaration(body []byte) []byte {
	declaration := xmlDeclaration.Find(body)
	body = body[len(declaration):]
	if utf8.Valid(body) || !namesLatin1.Match(declaration) {
		return bytes.ToValidUTF8(body, []byte("\uFFFD"))
	}
	var decoded []byte
	for _, b := range body {
		decoded = utf8.AppendRune(decoded, rune(b))
	}
	return decoded
}

// parseXML adds the root element of a document to n.
func (n *node) parseXML(body []byte) error {
	in := xml.NewDecoder(bytes.NewReader(withoutDeclaration(body)))
	var text []byte // since the last tag
	for open := n; open != n || len(n.children) == 0; {
		token, err := in.Token()
		if err != nil {
			return err
		}
		switch t := token.(type) {
		case xml.StartElement:
			if open, err = open.add(t.Name.Local); err != nil {
				return err
			}
			for _, a := range t.Attr {
				open.setAttribute(a.Name.Local, a.Value)
			}
			text = text[:0]
		case xml.CharData:
			text = append(text, t...)
		case xml.EndElement:
			open.text = string(text)
			open = open.parent
			text = text[:0]
		}
	}
	return nil
}

// parseJSON adds the members of a JSON object to n.
func (n *node) parseJSON(body []byte) error {
	in := json.NewDecoder(bytes.NewReader(body))
	in.UseNumber()
	if first, _ := in.Token(); first != json.Delim('{') || !json.Valid(body) {
		return errors.New(`the body is not of the form {"map":{"entry":[...]}}`)
	}
	return n.readMembers(in)
}

// readMembers reads the rest of a JSON object. The text is known to be valid JSON.
func (n *node) readMembers(in *json.Decoder) error {
	for in.More() {
		key, _ := in.Token()
		name, _ := key.(string)
		if err := n.readMember(in, name); err != nil {
			return err
		}
	}
	_, err := in.Token()
	return err
}

// readMember reads a JSON value as XStream's driver Jettison does. An array is a run of elements
// with one name, a name that begins with @ is an attribute, and $ is the text.
func (n *node) readMember(in *json.Decoder, name string) error {
	token, _ := in.Token()
	delimiter, isNested := token.(json.Delim)
	text := ""
	if token != nil && !isNested {
		text = fmt.Sprint(token)
	}
	switch {
	case delimiter == '[':
		for in.More() {
			if err := n.readMember(in, name); err != nil {
				return err
			}
		}
		_, err := in.Token()
		return err
	case !isNested && name == "$":
		n.text = text
		return nil
	case !isNested && strings.HasPrefix(name, "@"):
		n.setAttribute(name[1:], text)
		return nil
	}
	child, err := n.add(name)
	if err != nil {
		return err
	}
	if isNested {
		return child.readMembers(in)
	}
	child.text = text
	return nil
}

// valueReader converts nodes to the types that a primitive.Entry can have.
type valueReader struct {
	budget int // bytes and steps that are left; references could otherwise multiply a body
}

func (r *valueReader) spend(n int) error {
	if r.budget -= n; r.budget < 0 {
		return errMapTooLarge
	}
	return nil
}

func (r *valueReader) mapOf(n *node, depth int) (primitive.Map, error) {
	entries := primitive.Map{}
	for _, e := range n.children {
		name, isProperty := e.attributes["name"]
		if err := r.spend(1 + len(name) + len(e.attributes["value"])); err != nil {
			return nil, err
		}
		if n.name == "properties" && isProperty {
			entries = append(entries, primitive.Entry{Key: name, Value: e.attributes["value"]})
			continue
		}
		if e.name == "no-comparator" || e.name == "comparator" { // of a tree-map
			continue
		}
		// The members of a JSON object have no order, so the key need not come first.
		at := slices.IndexFunc(e.children, func(part *node) bool { return part.name == "string" })
		if len(e.children) != 2 || at < 0 {
			return nil, errors.New("each entry needs a key of type string, and one value")
		}
		key := e.children[at].text
		if err := r.spend(len(key)); err != nil {
			return nil, err
		}
		value, err := r.valueOf(e.children[1-at], depth+2)
		if err != nil {
			return nil, fmt.Errorf("entry %.80q: %w", key, err)
		}
		entries = append(entries, primitive.Entry{Key: key, Value: value})
	}
	return entries, nil
}

func (r *valueReader) listOf(n *node, depth int) (primitive.List, error) {
	if n.name == arrayAsList && len(n.children) == 1 {
		n = n.children[0]
	}
	list := primitive.List{}
	for _, item := range n.children {
		value, err := r.valueOf(item, depth+1)
		if err != nil {
			return nil, err
		}
		list = append(list, value)
	}
	return list, nil
}

// valueOf returns one of the types of a primitive.Entry's value.
func (r *valueReader) valueOf(n *node, depth int) (value any, err error) {
	if depth > maxMapDepth {
		return nil, errMapTooDeep
	}
	if path, ok := n.attributes["reference"]; ok {
		if n, err = r.follow(n, path); err != nil {
			return nil, err
		}
	}
	if err := r.spend(1 + len(n.text)); err != nil {
		return nil, err
	}
	switch {
	case slices.Contains(mapNames, n.name):
		return r.mapOf(n, depth)
	case slices.Contains(listNames, n.name):
		return r.listOf(n, depth)
	case n.name == "null":
		return nil, nil
	case n.name == "byte-array":
		return base64.StdEncoding.DecodeString(strings.Join(strings.Fields(n.text), ""))
	case n.name == "char":
		if n.text == "" {
			return primitive.Char(0), nil
		}
		if c, size := utf8.DecodeRuneInString(n.text); size == len(n.text) && c <= 0xffff {
			return primitive.Char(c), nil
		}
	}
	return message.ParseScalar(n.name, n.text)
}

// follow returns the node that a relative path names, such as ../../entry[2]/list. XStream writes
// such a reference for an object that it has written before.
func (r *valueReader) follow(n *node, path string) (*node, error) {
	for step := range strings.SplitSeq(path, "/") {
		if err := r.spend(1 + len(n.children)); err != nil {
			return nil, err
		}
		if n = n.step(step); n == nil {
			return nil, fmt.Errorf("the reference %.80q leads to no element", path)
		}
	}
	return n, nil
}

// step returns the node that one part of a path names, or nil.
func (n *node) step(step string) *node {
	if step == ".." {
		return n.parent
	}
	name, index, hasIndex := strings.Cut(strings.TrimSuffix(step, "]"), "[")
	name = strings.ReplaceAll(name, "_-", "$")
	position := 1
	if hasIndex {
		position, _ = strconv.Atoi(index)
	}
	for _, child := range n.children {
		if child.name == name {
			if position--; position == 0 {
				return child
			}
		}
	}
	return nil
}
