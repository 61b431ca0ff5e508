package config

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"

	"hopwire/internal/config/spring"
)

// persistence binds the store and the temp store of the broker called name.
func (b *builder) persistence(n *bean, name string) Persistence {
	data := b.directory(n, dataAttribute(n))
	p := Persistence{Memory: !n.bool("persistent"), Directory: filepath.Join(data, name, "KahaDB"),
		TempDirectory: filepath.Join(data, name, "tmp_storage")}
	switch adapter := b.oldStore(n, adapterOf(n), name, &p); {
	case adapter == nil:
	case adapter.el.Name == "memoryPersistenceAdapter":
		p.Memory = true
	case adapter.el.Property("dataSource") != nil && !p.Memory:
		p.Database, p.LockKeepAlive = b.database(adapter, name)
	case adapter.el.Name == "replicatedStore":
		p.Replication = b.replication(n, adapter)
		if adapter.has("directory") {
			p.Directory = b.directory(adapter, "directory")
			p.HasOwnDirectory = true
		}
	case adapter.el.Name == "kahaDB":
		p.LockKeepAlive = max(0, adapter.millis("lockKeepAlivePeriod"))
		p.HasLockKeepAlive = adapter.has("lockKeepAlivePeriod")
		if s := strings.ToUpper(adapter.text("purgeRecoveredXATransactionStrategy")); s != "NEVER" {
			p.PurgeRecoveredXA = s
		}
		fallthrough
	case adapter.el.Name == "mKahaDB":
		if adapter.has("directory") {
			p.Directory = b.directory(adapter, "directory")
			p.HasOwnDirectory = true
		}
		b.dispatchOrder(adapter, &p)
		b.reportMultiKahaDB(adapter)
	}
	if n.has("tmpDataDirectory") {
		p.TempDirectory = b.directory(n, "tmpDataDirectory")
	}
	if s := n.one("tempDataStore"); s != nil && s.has("directory") {
		p.TempDirectory = b.directory(s, "directory")
	}
	if p.OnDisk() {
		p.KahaDB = b.kahaDBPaths(n, filepath.Join(data, name))
		p.Filters = b.storeFilters(adapterOf(n))
	}
	if p.Adapter() == KahaDB {
		former, at := b.formerStore(n)
		b.keepStore(former, at, &p)
	}
	if !p.Memory {
		b.checkTempStoreOverlap(n, &p, name, data)
	}
	return p
}

func dataAttribute(broker *bean) string {
	if broker.has("dataDirectoryFile") {
		return "dataDirectoryFile"
	}
	return "dataDirectory"
}

func adapterOf(broker *bean) *bean {
	if adapter := broker.one("persistenceAdapter"); adapter != nil {
		return adapter
	}
	return broker.one("persistenceFactory")
}

// directory returns the directory that an attribute names. Spring converts a file: URL where
// ActiveMQ takes a java.io.File, which is everywhere but in dataDirectory.
func (b *builder) directory(n *bean, name string) string {
	dir, at := n.text(name), n.at(name)
	if n.has(name) && dir == "" {
		b.Problem(at, "%s on <%s> is empty", name, n.el.Name).
			Fix("name a directory, or remove the attribute")
	}
	if written := n.values[name].written; strings.Contains(written, "${") && !b.doc.HasConfigurer() {
		if _, err := os.Stat(written); err == nil {
			b.Notice(at, Warning, Differs, "a directory is literally called %s", written).
				So("ActiveMQ has probably kept its data there, while Hopwire uses %s", dir).
				Fix("rename that directory, and name it here without a placeholder")
		}
	}
	path, isURL, err := spring.FilePath(dir)
	switch {
	case !isURL:
	case name == "dataDirectory":
		b.Risk(at, "dataDirectory is a file: URL").
			So("it is taken as a relative path that begins with \"file:\", as in ActiveMQ").
			Fix("write a plain path, and move the data there")
	case err != nil: // Spring then takes it as it is
		return strings.TrimPrefix(dir, "file:")
	default:
		return path
	}
	return dir
}

// keepStore goes on using a store that an earlier version created in the directory former, because
// it read the file differently. An empty store in the right one would hide its messages.
func (b *builder) keepStore(former string, at Pos, p *Persistence) {
	if former == "" || within(former, p.Directory) && within(p.Directory, former) ||
		!hasStore(former) {
		return
	}
	if hasStore(p.Directory) {
		b.Risk(at, "an earlier version of Hopwire left another store in %s", former).
			So("its messages are not delivered, because the broker uses %s", p.Directory).
			Fix("start a broker on that directory to drain it, then delete it")
		return
	}
	b.Notice(at, Warning, Differs, "the store's directory is %s, but an earlier version of Hopwire "+
		"created the store in %s", p.Directory, former).So("the broker goes on using the existing store").
		Fix("stop the broker, and move the store's files to %s", p.Directory)
	p.KahaDB.Elsewhere = append(p.KahaDB.Elsewhere, OtherKahaDB{Dir: absolute(p.Directory)})
	p.Directory = former
}

// formerStore returns the store directory as the first release read it, or "" if that release
// refused the file. It kept a file: prefix, and ignored whatever was given through another bean.
func (b *builder) formerStore(broker *bean) (dir string, at Pos) {
	accepted := true
	read := func(n *bean, name string) string {
		v, set := n.values[name]
		if !set || v.viaBean {
			return n.el.Attribute(name).Default
		}
		text, ok := b.doc.ResolveAsFirstRelease(v.written, v.pos)
		accepted = accepted && ok
		return strings.TrimSpace(text)
	}
	if a := adapterOf(broker); a != nil && !b.viaBean[a] && a.has("directory") {
		dir, at = read(a, "directory"), a.at("directory")
	}
	if dir == "" {
		data := dataAttribute(broker)
		dir, at = filepath.Join(read(broker, data), safeName(read(broker, "brokerName")), "KahaDB"),
			broker.at(data)
	}
	if !accepted {
		return "", at
	}
	return dir, at
}

// hasStore reports whether a directory has the format file of package store/disk.
func hasStore(dir string) bool {
	text, err := spring.ReadRegularFile(filepath.Join(dir, "format"))
	return err == nil && bytes.HasPrefix(text, []byte("hopwire store "))
}

// checkTempStoreOverlap checks that the temp store, which is wiped at each start and stop, does not
// overlap data that the broker keeps.
func (b *builder) checkTempStoreOverlap(n *bean, p *Persistence, name, data string) {
	at := n.at("tmpDataDirectory")
	if s := n.one("tempDataStore"); s != nil && s.has("directory") {
		at = s.at("directory")
	} else if a := n.one("persistenceAdapter"); a != nil && !n.has("tmpDataDirectory") {
		at = a.at("directory")
	}
	const fix = "name another tmpDataDirectory"
	switch tempDir := p.TempStoreDir(name); {
	case within(p.Directory, tempDir):
		b.Problem(at, "the store %s is inside the temp store %s, which is wiped at each start",
			p.Directory, tempDir).Fix(fix)
	case within(data, tempDir):
		b.Problem(at, "the dataDirectory %s is inside the temp store %s, which is wiped at each start",
			data, tempDir).Fix(fix)
	case filepath.Dir(tempDir) == filepath.Clean(p.Directory),
		within(tempDir, filepath.Join(p.Directory, "db")),
		within(tempDir, filepath.Join(p.Directory, "hopwire-db")):
		b.Problem(at, "the temp store %s is among the store's files in %s", tempDir, p.Directory).Fix(fix)
	}
}

// within reports whether a directory is another one, or inside it, as they are written.
func within(dir, in string) bool {
	a, no := filepath.Abs(dir)
	b, nor := filepath.Abs(in)
	if no != nil || nor != nil {
		return false
	}
	rel, err := filepath.Rel(b, a)
	return err == nil && rel != ".." && !strings.HasPrefix(rel, ".."+string(filepath.Separator))
}
