package spring

import (
	"bytes"
	"cmp"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"slices"
	"sort"
	"strings"
	"unicode/utf8"

	"hopwire/internal/base/charset"
	"hopwire/internal/config/finding"
	"hopwire/internal/config/schema"
)

// Limits on a configuration file.
const (
	MaxFileBytes = 4 << 20
	maxXMLDepth  = 64
	maxElements  = 100_000
	maxAttrs     = 1000 // of one element
)

// The XML namespaces of Spring's elements, and of xsi:schemaLocation.
const (
	BeansNS    = "http://www.springframework.org/schema/beans"
	InstanceNS = "http://www.w3.org/2001/XMLSchema-instance"
)

// Node is an XML element with its position.
type Node struct {
	NS, Name string
	Raw      string // the name with its prefix
	Pos      finding.Pos
	Attrs    []Attr
	Children []*Node
	Text     string // all character data inside, without that of children

	pieces []string // of Text, until the element ends
}

// Attr is an XML attribute with its position; xmlns attributes are left out.
type Attr struct {
	NS, Name, Value string
	Pos             finding.Pos
}

// IsSpring reports whether n is the Spring element called name.
func (n *Node) IsSpring(name string) bool {
	return n.Name == name && (n.NS == BeansNS || n.NS == "")
}

// Get returns the value of an attribute without namespace, or "".
func (n *Node) Get(name string) string {
	value, _ := n.Lookup(name)
	return value
}

// Lookup returns the value of an attribute without namespace, and whether the element has it.
func (n *Node) Lookup(name string) (string, bool) {
	for _, a := range n.Attrs {
		if a.Name == name && a.NS == "" {
			return a.Value, true
		}
	}
	return "", false
}

// Child returns the first child called name, or nil.
func (n *Node) Child(name string) *Node {
	for _, c := range n.Children {
		if c.Name == name {
			return c
		}
	}
	return nil
}

// reader builds the tree. Tokens are matched here and not by the decoder, for better messages.
type reader struct {
	file   string
	data   []byte
	starts []int // offset of each line
	dec    *xml.Decoder
	stack  []*Node
	spaces []map[string]string // namespaces by prefix that each element of the stack declares
	last   place               // the last result of pos
	root   *Node
	count  int
}

// ReadXML parses data into a tree. No entities but the five of XML exist, and a document type with
// declarations is refused. The error is a Problem.
func ReadXML(file string, data []byte) (*Node, error) {
	if len(data) > MaxFileBytes {
		return nil, mistake(finding.Pos{File: file, Line: 1, Col: 1},
			"the file is "+largerThan(MaxFileBytes),
			"check that this is the right file")
	}
	encoding := charset.OfXML(data)
	data = []byte(charset.File(data, encoding))
	if strings.HasPrefix(encoding, "UTF-16") && !bytes.HasPrefix(data, []byte("<?")) {
		return nil, mistake(finding.Pos{File: file, Line: 1, Col: 1},
			"the file declares UTF-16 but is not encoded so", "declare UTF-8")
	}
	r := &reader{file: file, data: data, starts: []int{0}, last: place{line: -1}}
	for i, b := range data {
		if b == '\n' {
			r.starts = append(r.starts, i+1)
		}
	}
	r.dec = xml.NewDecoder(bytes.NewReader(data))
	r.dec.CharsetReader = func(_ string, decoded io.Reader) (io.Reader, error) { return decoded, nil }
	for {
		start := int(r.dec.InputOffset())
		t, err := r.dec.RawToken()
		if errors.Is(err, io.EOF) {
			return r.finish()
		}
		if err != nil {
			return nil, r.syntax(err)
		}
		if err := r.token(t, start, int(r.dec.InputOffset())); err != nil {
			return nil, err
		}
	}
}

const (
	simplifyFile    = "simplify the file"
	correctOrEscape = `correct it; in a value, write < as &lt; and " as &quot;`
)

func mistake(at finding.Pos, text, fix string) error {
	return finding.Problem{Pos: at, Text: text, Fix: fix}
}

// place is a byte offset in a line, with the number of characters before it.
type place struct{ line, offset, chars int }

// pos returns the position of an offset. Within a line it continues from the last result, so that a
// file on a single line does not take quadratic time.
func (r *reader) pos(offset int) finding.Pos {
	line := sort.SearchInts(r.starts, offset+1) - 1 // the last one that starts at or before offset
	if r.last.line != line || r.last.offset > offset {
		r.last = place{line, r.starts[line], 0}
	}
	r.last.chars += utf8.RuneCount(r.data[r.last.offset:offset])
	r.last.offset = offset
	return finding.Pos{File: r.file, Line: line + 1, Col: r.last.chars + 1}
}

// syntax turns an error of the decoder into a Problem.
func (r *reader) syntax(err error) error {
	text, fix := err.Error(), "correct the XML syntax"
	if se, ok := errors.AsType[*xml.SyntaxError](err); ok {
		text = se.Msg
	}
	// These errors of the decoder quote the file, perhaps from the middle of a password.
	switch {
	case strings.HasPrefix(text, "invalid character entity"):
		text = "an & does not begin a character entity"
		fix = "write & as &amp;, also in a URI or a password"
	case strings.HasPrefix(text, "invalid XML name"):
		text = "the name of an element or an attribute is invalid"
		fix = correctOrEscape
	case strings.HasPrefix(text, "invalid characters between </"):
		text = "a closing tag contains more than a name"
		fix = correctOrEscape
	case strings.HasPrefix(text, "illegal character code"):
		text = "the text before this position contains a control character"
		fix = "remove it"
	case text == "invalid UTF-8":
		text = "the text before this position is not in the file's encoding"
		fix = charset.SaveAsUTF8 + ", and declare no other encoding"
	}
	text = strings.NewReplacer("\n", " ", "\r", " ").Replace(text)
	return mistake(r.pos(int(r.dec.InputOffset())), "invalid XML: "+text, fix)
}

// token processes one token, which spans the given offsets.
func (r *reader) token(t xml.Token, start, end int) error {
	switch t := t.(type) {
	case xml.StartElement:
		return r.open(t, start, end)
	case xml.EndElement:
		return r.close(rawName(t.Name), start)
	case xml.CharData:
		if len(r.stack) > 0 {
			top := r.stack[len(r.stack)-1]
			top.pieces = append(top.pieces, string(t))
		} else if strings.TrimSpace(string(t)) != "" {
			return mistake(r.pos(start), "text outside of any element", "check that this is an XML file")
		}
	case xml.Directive:
		if bytes.ContainsAny(t, "[<") {
			return mistake(r.pos(start), "a DOCTYPE with declarations is not supported",
				"remove it, and use placeholders in place of entities")
		}
	}
	return nil
}

func rawName(n xml.Name) string {
	if n.Space == "" {
		return n.Local
	}
	return n.Space + ":" + n.Local
}

func (r *reader) open(t xml.StartElement, start, end int) error {
	r.count++
	switch {
	case len(r.stack) >= maxXMLDepth:
		return mistake(r.pos(start), fmt.Sprintf("elements are nested more than %d deep", maxXMLDepth),
			simplifyFile)
	case r.count > maxElements:
		return mistake(r.pos(start), fmt.Sprintf("the file has more than %d elements", maxElements),
			simplifyFile)
	case len(t.Attr) > maxAttrs:
		return mistake(r.pos(start), fmt.Sprintf("the element has more than %d attributes", maxAttrs),
			simplifyFile)
	case len(r.stack) == 0 && r.root != nil:
		return mistake(r.pos(start), "the file has a second root element",
			"put everything into one <beans>")
	}
	r.spaces = append(r.spaces, namespaces(t.Attr))
	n := &Node{NS: r.namespace(t.Name.Space), Name: t.Name.Local, Raw: rawName(t.Name),
		Pos: r.pos(start)}
	places := attrOffsets(r.data[start:end])
	for i, a := range t.Attr {
		if a.Name.Space == "xmlns" || a.Name.Space == "" && a.Name.Local == "xmlns" {
			continue
		}
		at := n.Pos
		if i < len(places) {
			at = r.pos(start + places[i])
		}
		ns := ""
		if a.Name.Space != "" {
			ns = cmp.Or(r.namespace(a.Name.Space), a.Name.Space)
		}
		for _, other := range n.Attrs {
			if other.NS == ns && other.Name == a.Name.Local {
				return mistake(at, fmt.Sprintf("attribute %s appears twice on <%s>", rawName(a.Name), n.Raw),
					"remove one")
			}
		}
		n.Attrs = append(n.Attrs, Attr{NS: ns, Name: a.Name.Local, Value: a.Value, Pos: at})
	}
	if len(r.stack) > 0 {
		parent := r.stack[len(r.stack)-1]
		parent.Children = append(parent.Children, n)
	} else {
		r.root = n
	}
	r.stack = append(r.stack, n)
	return nil
}

// namespaces returns the namespaces that the attributes declare, or nil.
func namespaces(attrs []xml.Attr) map[string]string {
	var spaces map[string]string
	for _, a := range attrs {
		prefix := a.Name.Local
		switch {
		case a.Name.Space == "" && a.Name.Local == "xmlns":
			prefix = ""
		case a.Name.Space != "xmlns":
			continue
		}
		if spaces == nil {
			spaces = make(map[string]string)
		}
		spaces[prefix] = a.Value
	}
	return spaces
}

// namespace returns the namespace of a prefix in the innermost element, or "".
func (r *reader) namespace(prefix string) string {
	for _, spaces := range slices.Backward(r.spaces) {
		if ns, ok := spaces[prefix]; ok {
			return ns
		}
	}
	return ""
}

// attrOffsets returns where the attributes of a start tag begin, in order.
func attrOffsets(tag []byte) []int {
	var offsets []int
	isSpace := func(b byte) bool { return b == ' ' || b == '\t' || b == '\n' || b == '\r' }
	i := 0
	for i < len(tag) && !isSpace(tag[i]) {
		i++
	}
	for {
		for i < len(tag) && isSpace(tag[i]) {
			i++
		}
		if i >= len(tag) || tag[i] == '>' || tag[i] == '/' {
			return offsets
		}
		offsets = append(offsets, i)
		for i < len(tag) && tag[i] != '"' && tag[i] != '\'' {
			i++
		}
		if i >= len(tag) {
			return offsets
		}
		quote := bytes.IndexByte(tag[i+1:], tag[i])
		if quote < 0 {
			return offsets
		}
		i += quote + 2
	}
}

func (r *reader) close(name string, start int) error {
	if len(r.stack) == 0 {
		return mistake(r.pos(start), fmt.Sprintf("</%s> has no opening tag", name), "remove it")
	}
	top := r.stack[len(r.stack)-1]
	if top.Raw != name {
		return r.unclosed(r.pos(start), "</"+name+">")
	}
	top.Text, top.pieces = strings.Join(top.pieces, ""), nil
	r.stack, r.spaces = r.stack[:len(r.stack)-1], r.spaces[:len(r.spaces)-1]
	return nil
}

// unclosed returns the error for an element that should have been closed here. The usual cause is a
// closing tag written as an opening one, which nests an element in another of the same name.
func (r *reader) unclosed(at finding.Pos, what string) error {
	for i := 1; i < len(r.stack); i++ {
		outer, inner := r.stack[i-1], r.stack[i]
		if outer.Name == inner.Name && !isWrapped(inner.Name) {
			return mistake(inner.Pos, fmt.Sprintf("<%s> is inside <%s>", inner.Raw, outer.Raw),
				"did you mean </"+inner.Raw+">?")
		}
	}
	// The tags after the start of a text may be parts of a password, so they are not named.
	if i := slices.IndexFunc(r.stack, holdsText); i >= 0 {
		n := r.stack[i]
		return mistake(n.Pos, fmt.Sprintf("<%s> is not closed, or its text contains a <", n.Raw),
			"close it with </"+n.Raw+">, and write < as &lt;")
	}
	top := r.stack[len(r.stack)-1]
	return mistake(at, fmt.Sprintf("<%s> from line %d is still open at %s", top.Raw, top.Pos.Line,
		what), "close it with </"+top.Raw+">")
}

// holdsText reports whether the content of an open element is a value, which may be a secret.
func holdsText(n *Node) bool {
	if n.Name == "Set" { // Jetty's setter takes a text or elements
		return strings.TrimSpace(strings.Join(n.pieces, "")) != ""
	}
	return n.Name == "value" || n.Name == "prop" ||
		strings.HasSuffix(strings.ToLower(n.Name), "password")
}

// isWrapped reports whether an element may stand in a property of the same name.
func isWrapped(name string) bool {
	for _, e := range schema.Elements() {
		for _, p := range e.Properties {
			if p.Name == name && slices.Contains(p.Elements, name) {
				return true
			}
		}
	}
	return false
}

func (r *reader) finish() (*Node, error) {
	if len(r.stack) > 0 {
		return nil, r.unclosed(r.pos(len(r.data)), "the end of the file")
	}
	if r.root == nil {
		return nil, mistake(finding.Pos{File: r.file, Line: 1, Col: 1}, "the file has no XML element",
			"check that this is the right file")
	}
	return r.root, nil
}
