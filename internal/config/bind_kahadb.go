package config

import (
	"path/filepath"
	"slices"
	"strings"

	"hopwire/internal/config/schema"
	"hopwire/internal/config/spring"
)

// KahaDBPaths says where ActiveMQ keeps data outside Persistence.Directory. Only the import reads
// there. The paths may be relative to the working directory.
type KahaDBPaths struct {
	// Default is where ActiveMQ keeps the store of an adapter element without a directory; else "".
	Default   string
	Index     string // indexDirectory, or ""
	Scheduler string
	Multi     bool     // the adapter is mKahaDB
	Others    []string // the directories of its filtered adapters
	// Elsewhere is never imported, only reported: it may be another broker's.
	Elsewhere []OtherKahaDB
}

// kahaDBPaths never reports a problem: earlier versions started without reading these settings.
func (b *builder) kahaDBPaths(broker *bean, brokerDir string) *KahaDBPaths {
	p := &KahaDBPaths{Scheduler: filepath.Join(brokerDir, "scheduler")}
	for _, name := range []string{"schedulerDirectory", "schedulerDirectoryFile"} {
		if dir := broker.text(name); dir != "" {
			p.Scheduler = plainPath(dir)
		}
	}
	if s := broker.one("jobSchedulerStore"); s != nil {
		for _, dir := range b.directoriesIn(s.node) {
			p.Scheduler = dir
		}
	}
	switch adapter := adapterOf(broker); {
	case adapter == nil:
	case adapter.el.Name == "kahaDB":
		p.Index = plainPath(adapter.text("indexDirectory"))
		if !adapter.has("directory") {
			p.Default = "KahaDB"
		}
	case adapter.el.Name == "mKahaDB":
		p.Multi = true
		if !adapter.has("directory") {
			p.Default = filepath.Join("activemq-data", "mKahaDB")
		}
		p.Others = slices.DeleteFunc(b.directoriesIn(adapter.node),
			func(dir string) bool { return dir == plainPath(adapter.text("directory")) })
	}
	return p
}

// dispatchOrder binds whether a kahaDB or an mKahaDB stores a message before it is dispatched. The
// content of an mKahaDB is not checked against the schema, so an invalid value there is skipped.
func (b *builder) dispatchOrder(adapter *bean, p *Persistence) {
	isOff := func(name string) bool {
		if adapter.el.Name == "kahaDB" {
			return !adapter.bool(name)
		}
		return slices.ContainsFunc(b.valuesIn(adapter.node, name),
			func(value string) bool { return strings.EqualFold(value, "false") })
	}
	p.StoresQueuesFirst = isOff("concurrentStoreAndDispatchQueues")
	p.StoresTopicsFirst = isOff("concurrentStoreAndDispatchTopics")
}

// reportMultiKahaDB reports the settings of an mKahaDB that are ignored and that an operator will
// miss.
func (b *builder) reportMultiKahaDB(adapter *bean) {
	archive := schema.ElementNamed("kahaDB").Attribute("archiveDataLogs")
	if slices.Contains(b.valuesIn(adapter.node, archive.Name), "true") {
		b.use(adapter.pos, archive.Status, archive.Name+" in <mKahaDB>", archive.Gap)
	}
	if slices.ContainsFunc(b.valuesIn(adapter.node, "lockKeepAlivePeriod"),
		func(value string) bool { return value != "0" }) {
		b.Notice(adapter.pos, NotSupported, Differs, "lockKeepAlivePeriod in <mKahaDB> is not supported").
			So("the master does not check that it still holds the store's lock").
			Fix("replace the <mKahaDB> by a <kahaDB> with this attribute and the same directory")
	}
}

// directoriesIn returns the paths of every directory setting in an open element.
func (b *builder) directoriesIn(open *spring.Node) []string {
	dirs := b.valuesIn(open, "directory")
	for i, dir := range dirs {
		dirs[i] = plainPath(dir)
	}
	return dirs
}

// valuesIn returns the values of every setting with a name in an open element, and in the beans
// that it refers to.
func (b *builder) valuesIn(open *spring.Node, name string) (values []string) {
	b.walk(open, map[*spring.Node]bool{}, func(n *spring.Node) {
		written := n.Get(name)
		if n.Name == "property" && n.Get("name") == name {
			written = n.Get("value")
		}
		if value, ok := b.doc.TryResolve(written); ok && value != "" {
			values = append(values, strings.TrimSpace(value))
		}
	})
	return values
}

// walk visits an element, its content and the beans that they refer to, each once.
func (b *builder) walk(n *spring.Node, seen map[*spring.Node]bool, visit func(*spring.Node)) {
	if n == nil || seen[n] {
		return
	}
	seen[n] = true
	visit(n)
	inner := slices.Clone(n.Children)
	for _, a := range n.Attrs {
		if id, ok := strings.CutPrefix(a.Value, "#"); ok || a.Name == "ref" || a.Name == "bean" {
			inner = append(inner, b.doc.Peek(id))
		}
	}
	for _, c := range inner {
		b.walk(c, seen, visit)
	}
}

// plainPath converts a file: URL, as Spring does for a java.io.File.
func plainPath(dir string) string {
	if path, isURL, err := spring.FilePath(dir); isURL && err == nil {
		return path
	}
	return strings.TrimPrefix(dir, "file:")
}
