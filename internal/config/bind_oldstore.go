package config

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"hopwire/internal/config/spring"
)

// oldFiles says where a store that was removed from ActiveMQ keeps its messages.
type oldFiles struct {
	store string // what a message calls it
	dir   string
	names *regexp.Regexp
}

// The names of the files with messages. Even an empty store has them.
var (
	levelDBFiles = regexp.MustCompile(`^[0-9a-f]{16}\.(log|index)$|^dirty\.index$`)
	kahaFiles    = regexp.MustCompile(`^data-.*\d$`) // also the journal of the AMQ store
	journalFiles = regexp.MustCompile(`^log-.*\.dat$`)
	derbyFiles   = regexp.MustCompile(`^seg0$`)
)

// activeMQData is the default directory of the old stores, relative to the working directory.
const activeMQData = "activemq-data"

// oldStore binds an adapter that names a removed store, or the embedded Derby database. It returns
// the adapter that is left to bind, or nil if Hopwire's own store in p.Directory takes its place.
// Any other adapter is returned as it is.
func (b *builder) oldStore(broker, adapter *bean, name string, p *Persistence) *bean {
	if adapter == nil || p.Memory {
		return adapter
	}
	// directory returns the first of these attributes that is set, and moves the store there, so
	// that a master and a slave on a shared disk still exclude each other.
	directory := func(otherwise string, attributes ...string) string {
		for _, a := range attributes {
			if adapter.has(a) {
				dir := b.directory(adapter, a)
				p.Directory = filepath.Join(dir, "hopwire")
				return dir
			}
		}
		return otherwise
	}
	var old []oldFiles
	var left *bean
	switch adapter.el.Name {
	case "levelDB":
		old = []oldFiles{{"the LevelDB store", directory("LevelDB", "directory"), levelDBFiles},
			{"the LevelDB store", plainPath(adapter.text("logDirectory")), levelDBFiles}}
	case "amqPersistenceAdapter":
		old = amqFiles(directory(filepath.Dir(p.Directory), "directory"))
	case "amqPersistenceAdapterFactory":
		old = amqFiles(directory(filepath.Join(activeMQData, adapter.text("brokerName")),
			"dataDirectory"))
	case "kahaPersistenceAdapter":
		old = []oldFiles{{"the Kaha store",
			directory(filepath.Join(activeMQData, name+"-kahastore"), "directory", "dir"), kahaFiles}}
	case "mKahaDB":
		b.refuseOldFiles(broker, adapter, b.filteredLevelDB(adapter))
		return adapter
	case "journalPersistenceAdapter":
		old = b.journalBean(adapter.node)
		if left = b.oldStore(broker, adapter.one("persistenceAdapter"), name, p); left == nil {
			b.refuseOldFiles(broker, adapter, old)
			return nil
		}
	case "journalPersistenceAdapterFactory", "journaledJDBC", "jdbcPersistenceAdapter":
		journaled := adapter.el.Name != "jdbcPersistenceAdapter"
		dir := activeMQData
		if adapter.one("dataSource") == nil && !b.Muted(adapter.pos) {
			dir = directory(dir, "dataDirectoryFile", "dataDirectory")
			old = []oldFiles{{"the Derby database", filepath.Join(dir, "derbydb"), derbyFiles}}
		} else if !journaled {
			return adapter
		} else {
			dir = plainPath(cmp.Or(adapter.text("dataDirectoryFile"), adapter.text("dataDirectory"), dir))
			left = behindJournal(adapter)
		}
		if journaled && adapter.bool("useJournal") {
			old = append(old, oldFiles{"the journal", filepath.Join(dir, "journal"), journalFiles})
		}
	default:
		return adapter
	}
	if !b.refuseOldFiles(broker, adapter, old) {
		b.noteOldStore(adapter, left, old, p)
	}
	if left == nil {
		p.LockKeepAlive = max(0, adapter.millis("lockKeepAlivePeriod"))
		p.HasLockKeepAlive = adapter.has("lockKeepAlivePeriod")
	}
	return left
}

func amqFiles(dir string) []oldFiles {
	return []oldFiles{{"the AMQ store", filepath.Join(dir, "journal"), kahaFiles}}
}

// behindJournal returns the jdbcPersistenceAdapter behind the journal of a factory.
func behindJournal(factory *bean) *bean {
	inner := factory.one("jdbcAdapter")
	if inner == nil {
		return factory
	}
	inner.props["dataSource"] = factory.props["dataSource"] // as ActiveMQ does
	if inner.one("statements") == nil {
		inner.props["statements"] = factory.props["statements"]
	}
	return inner
}

// journalBean returns the places where the Java bean of a journal may keep its files. The directory
// is an argument of a constructor, so every text in the bean counts as one.
func (b *builder) journalBean(adapter *spring.Node) (old []oldFiles) {
	b.walk(adapter, map[*spring.Node]bool{}, func(n *spring.Node) {
		for _, written := range []string{n.Text, n.Get("value"), n.Get("directory")} {
			if dir, ok := b.doc.TryResolve(strings.TrimSpace(written)); ok && isDirectory(dir) {
				old = append(old, oldFiles{"the journal", dir, journalFiles})
			}
		}
	})
	return old
}

// filteredLevelDB returns the places of the LevelDB stores in an mKahaDB, each of which has a
// subdirectory. Earlier releases started beside them, so a store that exists goes on being used.
func (b *builder) filteredLevelDB(multi *bean) (old []oldFiles) {
	named := false
	b.walk(multi.node, map[*spring.Node]bool{}, func(n *spring.Node) {
		named = named || n.Name == "levelDB" || strings.Contains(n.Get("class"), ".LevelDB")
	})
	if !named || hasStore(plainPath(multi.text("directory"))) {
		return nil
	}
	parents := append(b.directoriesIn(multi.node), filepath.Join(activeMQData, "mKahaDB"))
	for _, parent := range parents {
		for _, dir := range readableSubdirectories(parent) {
			old = append(old, oldFiles{"the LevelDB store", dir, levelDBFiles})
		}
	}
	return old
}

// inInstallation returns the other places that relative directories may stand for. They are below
// ActiveMQ's working directory.
func (b *builder) inInstallation(old []oldFiles) (more []oldFiles) {
	for _, working := range b.workingDirectories() {
		for _, f := range old {
			dir := filepath.Join(working, f.dir)
			if f.dir != "" && !filepath.IsAbs(f.dir) && isDirectory(dir) {
				more = append(more, oldFiles{f.store, dir, f.names})
			}
		}
	}
	return more
}

func readableSubdirectories(parent string) (dirs []string) {
	entries, _ := os.ReadDir(parent) // the callers only guess that it exists
	for _, e := range entries {
		dir := filepath.Join(parent, e.Name())
		if _, err := os.ReadDir(dir); err == nil {
			dirs = append(dirs, dir)
		}
	}
	return dirs
}

func isDirectory(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

// refuseOldFiles reports the first directory that has an old store's files, and whether it did.
func (b *builder) refuseOldFiles(broker, adapter *bean, old []oldFiles) bool {
	if broker.bool("deleteAllMessagesOnStartup") {
		return false
	}
	for _, f := range append(old, b.inInstallation(old)...) {
		entries, err := os.ReadDir(f.dir)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			b.Problem(adapter.pos, "cannot tell whether %s has messages: %v", f.store, err).
				Fix("run Hopwire as a user who may read that directory")
			return true
		}
		for _, e := range entries {
			if f.names.MatchString(e.Name()) {
				b.Problem(adapter.pos, "%s in %s may have messages, and Hopwire cannot read its files",
					f.store, absolute(f.dir)).Fix("move the old store to another directory, run ActiveMQ on " +
					"it, and take its messages with hopwire drain; see \"Old stores\" in docs/start/migrating.md")
				return true
			}
		}
	}
	return false
}

// noteOldStore says what takes the place of an old store, and where its files were looked for.
func (b *builder) noteOldStore(adapter, left *bean, old []oldFiles, p *Persistence) {
	if len(old) == 0 {
		return
	}
	instead := "Hopwire keeps its own store in " + absolute(p.Directory)
	if left != nil {
		instead = "messages go straight to <" + left.el.Name + ">"
		if left.el.Property("dataSource") != nil {
			instead = "messages go straight to the database"
		}
	}
	b.Notice(adapter.pos, Warning, Differs, "%s in %s is not used", old[0].store,
		absolute(old[0].dir)).So("%s", instead).
		Fix("if ActiveMQ keeps its files in another directory, move their messages with hopwire drain")
}

func absolute(path string) string {
	if full, err := filepath.Abs(path); err == nil {
		return full
	}
	return path
}
