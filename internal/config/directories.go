package config

import (
	"cmp"
	"path/filepath"
	"slices"

	"hopwire/internal/config/finding"
	"hopwire/internal/config/spring"
	"hopwire/internal/config/startscript"
)

// This file finds the directory in which ActiveMQ has kept its data, and keeps a broker on the
// directories that it has been using.

// OtherKahaDB is a directory outside the store in which ActiveMQ may have kept the broker's data.
type OtherKahaDB struct {
	Dir string
	// Fix makes Hopwire use it. It is "" if only a store that exists elsewhere keeps it from that.
	Fix string
}

func (o *Options) installation(directories map[string]string) startscript.Installation {
	in := startscript.Installation{Directories: map[string]string{}, Root: o.root}
	if o.RemotePath != "" {
		in.ReadRemote = o.ReadFile
	}
	for property, variable := range directoryVariables {
		in.Directories[variable] = directories[property]
	}
	return in
}

// isDebian reports whether the file belongs to an instance of Debian's package.
func (o *Options) isDebian(directories map[string]string) bool {
	return o.installed && o.installation(directories).DebianInstance() != ""
}

// followScripts applies the rules by which ActiveMQ's scripts choose directories before they read
// an env file, where those differ from paths.
func (o *Options) followScripts(directories map[string]string, log *finding.Log) {
	if o.isDebian(directories) {
		found := o.installation(directories).DebianDirectories(o.given("activemq.base"), log)
		for property, variable := range directoryVariables {
			directories[property] = cmp.Or(o.given(property), found[variable], directories[property])
		}
		directories["activemq.home"] = cmp.Or(o.given("activemq.home"), directories["activemq.base"])
		o.guess = ""
		o.moved = true
	}
	if dir, _ := o.LookupEnv("ACTIVEMQ_DATA_DIR"); dir != "" && o.given("activemq.data") == "" {
		directories["activemq.data"] = dir
		o.moved = true
	}
}

// inspectAsFormerly reads the file as Hopwire did up to 0.4.0, without followScripts.
func (b *builder) inspectAsFormerly(root *spring.Node, path string) (*Config, Problems) {
	o := *b.opts
	o.former, o.moved = true, false
	o.ReadFile = b.doc.Read
	return inspectTree(root, path, &o)
}

// keepsFormerDirectories reports whether a broker has run with the former reading of its file, or
// can only run that way. If that decides where its store is, it adds a notice to former.
//
// An existing store decides first. A problem in one reading, such as a file that only the other
// finds, must stop the broker, and not move it to another store.
func keepsFormerDirectories(former, now *Config, formerFails, nowFails bool) bool {
	was, is := &former.Broker().Persistence, &now.Broker().Persistence
	storeMoves := was.OnDisk() && is.OnDisk() && was.Directory != is.Directory
	switch {
	case storeMoves && wasUsed(was):
		// This holds even if the right directory has a store too, which may be another instance's.
		was.KahaDB.Elsewhere = []OtherKahaDB{{Dir: is.Directory}}
		former.Notices = append(former.Notices, keptStoreNotice(former.Broker().Pos, was, is))
		return true
	case formerFails, storeMoves && wasUsed(is):
		return false
	}
	return nowFails || (!storeMoves && usesFormerFiles(former, now))
}

// wasUsed reports whether Hopwire has run on a store's directory. A member has no store while it
// fetches a copy, but only Hopwire makes its directory.
func wasUsed(p *Persistence) bool {
	return hasStore(p.Directory) || (p.Replication != nil && isDirectory(p.Directory))
}

func keptStoreNotice(at Pos, was, is *Persistence) Notice {
	n := Notice{Pos: at, Kind: Warning, Impact: Differs,
		Text: "ActiveMQ's scripts put the store into " + is.Directory +
			", but an earlier version of Hopwire created it in " + was.Directory,
		Consequence: "the broker goes on using the existing store",
		Fix:         "to keep it there, name that directory in the file"}
	if hasStore(is.Directory) {
		n.Impact = Risk
		n.Text = "there are two stores, in " + was.Directory + " and in " + is.Directory
		n.Consequence = "the broker uses the first, and the messages of the second are not delivered"
		n.Fix = "name this broker's directory in the file"
	}
	return n
}

// usesFormerFiles reports whether a broker has its temp store, its blobs, a key store or login
// files in a directory that the present reading would abandon. Its service may also be unable to
// write anywhere else.
func usesFormerFiles(former, now *Config) bool {
	blobs := func(c *Config) string {
		if c.Web == nil || c.Web.Files == nil {
			return ""
		}
		return c.Web.Files.Dir
	}
	isLeft := func(was, is string) bool { return was != is && isDirectory(was) }
	isFileLeft := func(path string) bool { return !slices.Contains(now.foundFiles, path) }
	return slices.ContainsFunc(former.foundFiles, isFileLeft) || isLeft(blobs(former), blobs(now)) ||
		isLeft(former.Broker().Persistence.TempDirectory, now.Broker().Persistence.TempDirectory)
}

// addOtherKahaDBs lists where ActiveMQ has its store if it is started otherwise than Hopwire: with
// other variables, or in another working directory.
func (b *builder) addOtherKahaDBs(p *Persistence) {
	if p.KahaDB == nil {
		return
	}
	add := func(dir, fix string) {
		if !within(dir, p.Directory) && isDirectory(dir) {
			p.KahaDB.Elsewhere = append(p.KahaDB.Elsewhere, OtherKahaDB{dir, fix})
		}
	}
	data := b.directories["activemq.data"]
	isDerived := b.doc.Asked("activemq.data") && b.opts.given("activemq.data") == ""
	if below, err := filepath.Rel(data, p.Directory); err == nil && isDerived &&
		within(p.Directory, data) {
		bases := []string{b.directories["activemq.base"], b.directories["activemq.home"]}
		if b.opts.isDebian(b.directories) {
			bases = append(bases, b.opts.root+startscript.DebianState)
		}
		for _, base := range slices.Compact(bases) {
			other := filepath.Join(base, "data")
			add(filepath.Join(other, below), "set ACTIVEMQ_DATA="+other)
		}
	}
	if relative := cmp.Or(p.KahaDB.Default, p.Directory); !filepath.IsAbs(relative) {
		// Debian's script and the official image start ActiveMQ in the root directory.
		for _, working := range append(b.workingDirectories(), b.opts.root+"/") {
			if dir := filepath.Join(working, relative); !within(dir, relative) {
				add(dir, "start Hopwire in the directory "+working)
			}
		}
	}
}

// workingDirectories returns where ActiveMQ is usually started: in its installation, in bin, or by
// a service wrapper in a directory of bin.
func (b *builder) workingDirectories() (dirs []string) {
	roots := []string{b.directories["activemq.base"], b.directories["activemq.home"]}
	for _, root := range slices.Compact(roots) {
		bin := filepath.Join(root, "bin")
		dirs = append(append(dirs, readableSubdirectories(bin)...), root, bin)
	}
	return dirs
}
