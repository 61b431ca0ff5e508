package spring

import (
	"cmp"
	"errors"
	"path/filepath"
	"slices"
	"strings"

	"hopwire/internal/config/finding"
	"hopwire/internal/netio/address"
)

// Limits on the files that a configuration imports or takes properties from.
const (
	maxImportDepth = 8
	maxFiles       = 100
	maxTotalBytes  = 16 << 20
)

// Environment has the properties and variables of the JVM that would read the file.
type Environment struct {
	Defines     map[string]string // -Dname=value
	Directories map[string]string // activemq.conf, .base, .home and .data, and java.io.tmpdir
	// JavaProperties are those of the start script's Java options. The two maps above win over them.
	JavaProperties map[string]string
	LookupEnv      func(name string) (string, bool)
	ReadFile       func(path string) ([]byte, error)
}

// Document is a Spring XML file with everything that it imports.
type Document struct {
	// Beans are the top-level elements in file order, with those of imports and nested <beans> in
	// their place. The only imports among them are those of the web console and of Camel.
	Beans []*Node
	// UsesRareEncoding is set if a bean's fileEncoding is not UTF-8, and gives a property file
	// another text than ISO 8859-1 would.
	UsesRareEncoding bool

	env       Environment
	log       *finding.Log
	root      *Node
	own       map[*Node]bool // the children of the root
	named     map[string]*Node
	used      map[*Node]bool
	files     map[string][]byte
	bytesRead int
	found     []string // see Found
	imported  map[string]bool
	unread    []string // imports that failed
	asked     map[string]bool
	repeated  map[string]string      // the file in which a property has several lines
	invalid   map[string]finding.Pos // the line of each property that cannot be decoded
	jasypt    encryptor
	console   bool // see Console

	resolver       *resolver
	firstRelease   *resolver // see ResolveAsFirstRelease; made on first use
	beanProperties map[*Node]map[string]string
}

// Open reads the imports and the property files that a tree names.
func Open(root *Node, env Environment, log *finding.Log) *Document {
	d := &Document{env: env, log: log, root: root, own: make(map[*Node]bool),
		named: make(map[string]*Node), used: make(map[*Node]bool), files: make(map[string][]byte),
		imported: map[string]bool{filepath.Clean(root.Pos.File): true}, asked: make(map[string]bool),
		beanProperties: make(map[*Node]map[string]string), repeated: make(map[string]string),
		invalid: make(map[string]finding.Pos)}
	for _, n := range root.Children {
		d.own[n] = true
	}
	if IsContainer(root) {
		d.include(root, 0)
	} else {
		d.Beans, d.own[root] = []*Node{root}, true
	}
	d.nameBeans()
	d.jasypt = d.readJasypt()
	d.resolver = &resolver{doc: d, log: log}
	d.resolver.configure(d.Beans)
	return d
}

// IsContainer reports whether an element holds beans. Karaf's files have <blueprint>.
func IsContainer(n *Node) bool { return n.Name == "beans" || n.Name == "blueprint" }

// Own reports whether a bean is a direct child of the main file's root.
func (d *Document) Own(n *Node) bool { return d.own[n] }

// Named returns the top-level bean with an id, name or alias, or nil. The bean then counts as Used.
func (d *Document) Named(id string) *Node {
	n := d.named[id]
	if n != nil {
		d.used[n] = true
	}
	return n
}

// Peek is Named, but the bean does not count as Used.
func (d *Document) Peek(id string) *Node { return d.named[id] }

// Used reports whether a top-level bean was read: as a source of placeholders, or through Named.
func (d *Document) Used(n *Node) bool { return d.used[n] }

// Asked reports whether a placeholder or an expression has looked a name up.
func (d *Document) Asked(name string) bool { return d.asked[name] }

// UnreadImports returns a clause that names the imports that failed, or "".
func (d *Document) UnreadImports() string {
	if len(d.unread) == 0 {
		return ""
	}
	return " (the import of " + strings.Join(d.unread[:min(len(d.unread), 3)], ", ") + " failed)"
}

func (d *Document) include(container *Node, depth int) {
	if !d.profileActive(container.Get("profile")) && container != d.root {
		d.log.Harmless(container.Pos, "<beans> of profile %s is skipped", container.Get("profile")).
			So("spring.profiles.active does not select it")
		return
	}
	for _, n := range container.Children {
		switch {
		case n.Name == "beans":
			d.include(n, depth)
		case n.Name == "import" && (d.console || !IsConsole(n)) && !IsCamel(n):
			d.importFiles(n, depth)
		default:
			d.Beans = append(d.Beans, n)
		}
	}
}

func (d *Document) profileActive(profiles string) bool {
	if profiles == "" {
		return true
	}
	active, _ := d.environment("spring.profiles.active")
	active = cmp.Or(active, "default")
	return slices.ContainsFunc(splitNames(profiles), func(profile string) bool {
		name, negated := strings.CutPrefix(profile, "!")
		return slices.Contains(splitNames(active), name) != negated
	})
}

func splitNames(list string) []string {
	return strings.FieldsFunc(list, func(c rune) bool { return strings.ContainsRune(",; ", c) })
}

// IsConsole reports whether an element imports or belongs to ActiveMQ's web server.
func IsConsole(n *Node) bool {
	class := n.Get("class")
	return strings.HasPrefix(importedName(n), "jetty") || n.Name == "jetty" ||
		strings.Contains(class, ".jetty.") || strings.HasPrefix(class, "org.apache.activemq.web.")
}

// IsCamel reports whether an element imports or defines Camel routes.
func IsCamel(n *Node) bool {
	return strings.Contains(importedName(n), "camel") || n.Name == "camelContext" ||
		strings.Contains(n.NS, "camel")
}

func importedName(n *Node) string {
	if n.Name != "import" {
		return ""
	}
	name := n.Get("resource")
	return strings.ToLower(name[strings.LastIndexAny(name, "/:")+1:])
}

// importFiles reads an import. A failure is only a warning: if the broker needs something from the
// file, the placeholder or the reference that it lacks is a problem of its own.
func (d *Document) importFiles(n *Node, depth int) {
	// Spring reads imports before any property file.
	early := &resolver{doc: d, log: new(finding.Log)}
	location, err := early.location(n.Get("resource"), n.Pos)
	var paths []string
	if err == nil {
		paths, err = d.paths(location, n.Pos.File)
	}
	for _, path := range paths {
		err = cmp.Or(d.importFile(path, depth), err)
	}
	if err != nil {
		name := address.Shown(n.Get("resource"))
		d.unread = append(d.unread, name)
		d.log.Risk(n.Pos, "cannot import %s (%v)", name, Cause(err)).
			So("its beans and placeholders are missing").Fix("correct the import")
	}
}

func (d *Document) importFile(path string, depth int) error {
	path = filepath.Clean(path)
	switch {
	case d.imported[path]:
		return nil
	case depth >= maxImportDepth:
		return errors.New("imports are nested too deep")
	}
	data, err := d.Read(path)
	if err != nil {
		return err
	}
	d.imported[path] = true
	root, err := ReadXML(path, data)
	if err != nil {
		return err
	}
	if IsContainer(root) {
		d.include(root, depth+1)
	} else {
		d.Beans = append(d.Beans, root)
	}
	return nil
}

// nameBeans indexes the beans. Of two with one name the last wins, as in Spring.
func (d *Document) nameBeans() {
	for _, n := range d.Beans {
		names := n.Get("id")
		if n.IsSpring("bean") {
			names += " " + n.Get("name")
		}
		for _, name := range splitNames(names) {
			d.named[name] = n
		}
	}
	for _, n := range d.Beans {
		if target := d.named[n.Get("name")]; n.IsSpring("alias") && target != nil {
			d.named[n.Get("alias")], d.used[n] = target, true
		}
	}
}
