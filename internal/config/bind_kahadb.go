package config

import (
	"path/filepath"
	"slices"
	"strings"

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

// directoriesIn returns the values of every directory setting in an open element, and in the beans
// that it refers to.
func (b *builder) directoriesIn(open *spring.Node) (dirs []string) {
	b.walk(open, map[*spring.Node]bool{}, func(n *spring.Node) {
		written := n.Get("directory")
		if n.Name == "property" && n.Get("name") == "directory" {
			written = n.Get("value")
		}
		if dir, ok := b.doc.TryResolve(written); ok && dir != "" {
			dirs = append(dirs, plainPath(strings.TrimSpace(dir)))
		}
	})
	return dirs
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
