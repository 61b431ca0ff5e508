package xpath

import (
	"bytes"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/antchfx/xpath"

	"hopwire/internal/base/charset"
)

// none stands for a missing child or sibling. It is the index of the root, which is never either.
const none = 0

type node struct {
	kind                                xpath.NodeType
	prefix, local, namespace, value     string
	parent, first, last, previous, next int32
	from, to                            int // value is builder.text[from:to], except for attributes
}

// Document is a parsed XML tree with its step budget. It is not safe for concurrent use.
type Document struct {
	nodes        []node // in document order; attributes follow their element
	steps        int64
	longestBytes int64 // the longest value returned so far
}

// builder makes the tree, and checks the rules of XML that encoding/xml leaves to its caller.
type builder struct {
	nodes      []node
	text       []byte
	at         int32               // the open element
	namespaces map[string][]string // by prefix, the innermost last
	declared   [][]string          // the prefixes that each open element binds
}

// Decode parses a document in the encoding that its byte order mark or its declaration names.
func Decode(raw []byte) (*Document, error) {
	if text, isUTF8 := bytes.CutPrefix(raw, []byte("\ufeff")); isUTF8 {
		return Read(string(text))
	}
	encoding := charset.OfXML(raw)
	text := charset.File(raw, encoding)
	if encoding != charset.UTF8 && !utf8.ValidString(text) { // it may be XML, in an unknown encoding
		return nil, fmt.Errorf("the document cannot be read as %s", encoding)
	}
	return Read(text)
}

// Read parses a document from decoded text. It ignores any declared encoding.
func Read(text string) (*Document, error) {
	b := builder{nodes: make([]node, 1, 16), namespaces: map[string][]string{
		"": {""}, "xml": {"http://www.w3.org/XML/1998/namespace"},
	}}
	d := xml.NewDecoder(strings.NewReader(text))
	d.CharsetReader = func(_ string, r io.Reader) (io.Reader, error) { return r, nil }
	for {
		from := d.InputOffset()
		t, err := d.RawToken()
		if errors.Is(err, io.EOF) {
			return b.finish()
		}
		if err != nil {
			return nil, malformed(err)
		}
		if err := b.token(t, text[from:d.InputOffset()], from); err != nil {
			return nil, err
		}
		if err := checkNodeCount(len(b.nodes)); err != nil {
			return nil, err
		}
	}
}

func checkNodeCount(nodes int) error {
	if nodes > maxNodes {
		return fmt.Errorf("the document has more than %d nodes", maxNodes)
	}
	return nil
}

func (b *builder) token(t xml.Token, raw string, offset int64) error {
	switch t := t.(type) {
	case xml.StartElement:
		if err := checkNodeCount(len(b.nodes) + len(t.Attr)); err != nil {
			return err
		}
		return b.open(normalized(t, raw))
	case xml.EndElement:
		return b.close(t.Name)
	case xml.CharData:
		if b.at != 0 {
			b.characters(t)
		} else if strings.Trim(raw, " \t\r\n") != "" {
			return malformed("text outside the element")
		}
	case xml.ProcInst:
		if offset > 0 && strings.EqualFold(t.Target, "xml") {
			return malformed("a declaration that is not first")
		}
	case xml.Directive:
		return malformed("a DOCTYPE")
	}
	return nil
}

var blanks = strings.NewReplacer("\r\n", " ", "\r", " ", "\n", " ", "\t", " ")

// normalized replaces literal line ends and tabs in attribute values with spaces, but keeps
// character references to them (XML 1.0, 3.3.3). Only the raw tag distinguishes the two.
func normalized(t xml.StartElement, raw string) xml.StartElement {
	if !slices.ContainsFunc(t.Attr, func(a xml.Attr) bool {
		return strings.ContainsAny(a.Value, "\n\t")
	}) {
		return t
	}
	again, err := xml.NewDecoder(strings.NewReader(blanks.Replace(raw))).RawToken()
	if start, ok := again.(xml.StartElement); ok && err == nil {
		return start
	}
	return t
}

// child adds a last child to the open element.
func (b *builder) child(n node) int32 {
	i, parent := int32(len(b.nodes)), &b.nodes[b.at]
	n.parent, n.previous, n.from = b.at, parent.last, len(b.text)
	if parent.last == none {
		parent.first = i
	} else {
		b.nodes[parent.last].next = i
	}
	parent.last = i
	b.nodes = append(b.nodes, n)
	return i
}

func (b *builder) characters(text []byte) {
	if len(text) == 0 {
		return
	}
	last := b.nodes[b.at].last
	if b.nodes[last].kind != xpath.TextNode {
		last = b.child(node{kind: xpath.TextNode})
	}
	b.text = append(b.text, text...)
	b.nodes[last].to = len(b.text)
}

func (b *builder) open(t xml.StartElement) error {
	if b.at == 0 && len(b.nodes) > 1 {
		return malformed("a second element at the top")
	}
	if len(b.declared) == maxDepth {
		return fmt.Errorf("the document is nested more than %d deep", maxDepth)
	}
	attributes, err := b.declare(t.Attr)
	if err != nil {
		return err
	}
	n, err := b.named(xpath.ElementNode, t.Name)
	if err != nil {
		return err
	}
	b.at = b.child(n)
	for _, a := range attributes {
		if n, err = b.named(xpath.AttributeNode, a.Name); err != nil {
			return err
		}
		n.parent, n.value = b.at, a.Value
		b.nodes = append(b.nodes, n)
	}
	return nil
}

// declare binds the namespaces among an element's attributes and returns the others.
func (b *builder) declare(all []xml.Attr) ([]xml.Attr, error) {
	var prefixes []string
	others, seen := all[:0], map[xml.Name]bool{}
	for _, a := range all {
		if seen[a.Name] {
			return nil, malformed("an attribute twice")
		}
		seen[a.Name] = true
		prefix := a.Name.Local
		if a.Name == (xml.Name{Local: "xmlns"}) {
			prefix = ""
		} else if a.Name.Space != "xmlns" {
			others = append(others, a)
			continue
		}
		prefixes = append(prefixes, prefix)
		b.namespaces[prefix] = append(b.namespaces[prefix], a.Value)
	}
	b.declared = append(b.declared, prefixes)
	return others, nil
}

func (b *builder) named(kind xpath.NodeType, name xml.Name) (node, error) {
	n := node{kind: kind, prefix: name.Space, local: name.Local}
	bound := b.namespaces[n.prefix]
	if len(bound) == 0 {
		return n, malformed("a prefix that is not bound")
	}
	if kind == xpath.ElementNode || n.prefix != "" {
		n.namespace = bound[len(bound)-1]
	}
	if max(len(n.prefix), len(n.local), len(n.namespace)) > maxNameBytes {
		return n, fmt.Errorf("the document has a name of more than %d bytes", maxNameBytes)
	}
	return n, nil
}

func (b *builder) close(name xml.Name) error {
	n := &b.nodes[b.at]
	if b.at == 0 || name != (xml.Name{Space: n.prefix, Local: n.local}) {
		return malformed("the end of an element that is not open")
	}
	last := len(b.declared) - 1
	for _, prefix := range b.declared[last] {
		bound := b.namespaces[prefix]
		b.namespaces[prefix] = bound[:len(bound)-1]
	}
	n.to, b.at, b.declared = len(b.text), n.parent, b.declared[:last]
	return nil
}

func (b *builder) finish() (*Document, error) {
	if b.at != 0 || len(b.nodes) == 1 {
		return nil, malformed("no whole element")
	}
	text := string(b.text)
	b.nodes[0].to = len(text)
	for i := range b.nodes {
		if n := &b.nodes[i]; n.kind != xpath.AttributeNode {
			n.value = text[n.from:n.to]
		}
	}
	return &Document{nodes: b.nodes}, nil
}
