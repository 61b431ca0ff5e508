package configcheck

import (
	"errors"
	"path/filepath"
	"slices"
	"strings"

	"hopwire/internal/config"
	"hopwire/internal/config/spring"
	"hopwire/internal/netio/address"
	"hopwire/internal/setup/settings"
)

// Options are the options of `hopwire start` that change a verdict.
type Options struct {
	config.Options
	IgnoreSecurity, IgnoreUnknownPlugins bool
}

// File is one configuration file with its own findings.
type File struct {
	Path string
	// Config is what could be read, also of a file with errors; nil if that is nothing.
	Config   *config.Config
	Findings []Finding

	isComplete bool              // Config was read without errors
	sources    map[string][]byte // the content of the XML and its property files, by path
}

// HTTP returns the addresses at which the web server of the file's jetty.xml will be served.
func (f *File) HTTP() (urls []string) {
	if f.Config == nil || f.Config.Web == nil || slices.ContainsFunc(f.Findings, func(x Finding) bool {
		return x.Rule == WebServer && x.Level == NotServed
	}) {
		return nil
	}
	for _, p := range f.Config.Web.ServedPorts() {
		urls = append(urls, p.URL())
	}
	return urls
}

const doesNotStart = "the broker does not start"

// Read checks one file. A file that cannot be read is a finding, too.
func Read(path string, o Options) *File {
	sources := map[string][]byte{}
	read := o.ReadFile
	if read == nil {
		read = spring.ReadFile
	}
	o.ReadFile = func(path string) (data []byte, err error) {
		sources[path], err = read(path)
		return sources[path], err
	}
	c, problems := config.Inspect(path, o.Options)
	f := &File{Path: path, Config: c, isComplete: c != nil && len(problems) == 0, sources: sources}
	if config.IsBrokerURI(path) {
		f.Path = address.Shown(path) // it may have passwords
	}
	if c != nil && len(problems) == 0 { // a broker with errors lacks values that Check needs
		problems, _ = errors.AsType[config.Problems](settings.Check(c.Broker(), c.Compat))
	}
	for _, p := range problems {
		f.Findings = append(f.Findings, Finding{Level: Error, Pos: p.Pos, Text: p.Text,
			Consequence: doesNotStart, Fix: p.Fix})
	}
	if c == nil {
		return f
	}
	for _, n := range c.Notices {
		f.Findings = append(f.Findings, ofNotice(n, o))
	}
	b := c.Broker()
	f.Findings = append(f.Findings, Broker(b)...)
	for _, found := range Listeners(b) {
		if found.Rule != NoListener || len(problems) == 0 { // else an error may have hidden them
			f.Findings = append(f.Findings, found)
		}
	}
	if len(problems) == 0 { // else the store's directory may be a leftover of an error
		f.Findings = append(f.Findings, Store(b, nil)...)
		f.Findings = append(f.Findings, storeLocation(c)...)
		f.Findings = append(f.Findings, KeyStores(b)...)
		f.Findings = append(f.Findings, webServer(c.Web)...)
	}
	return f
}

func ofNotice(n config.Notice, o Options) Finding {
	f := Finding{Level: LevelOf(n), Pos: n.Pos, Text: n.Text, Consequence: n.Consequence, Fix: n.Fix,
		StrictOnly: n.StrictOnly}
	flag := ""
	switch {
	case n.Kind == config.Restricting && !o.IgnoreSecurity:
		flag = "--ignore-security"
	case n.Kind == config.UnknownPlugin && !o.IgnoreUnknownPlugins:
		flag = "--ignore-unknown-plugins"
	case n.Kind == config.Restricting, n.Kind == config.UnknownPlugin:
		f.Level = NotServed
	}
	if flag != "" {
		f.Level = Error
		f.Consequence = doesNotStart + "; with " + flag + " it does, and " + f.Consequence
	}
	return f
}

// storeLocation reports a store whose directory depends on how the broker is started.
func storeLocation(c *config.Config) []Finding {
	b := c.Broker()
	dir := StoreDirectory(b)
	if dir == "" {
		return nil
	}
	var out []Finding
	if base := c.GuessedBase; base != "" && strings.HasPrefix(dir, base) {
		text, fix := GuessedBase(base)
		out = append(out, Finding{Level: Risk, Rule: StoreGuessed, Pos: b.Pos, Text: text,
			Consequence: "the store is in " + dir, Fix: fix})
	}
	if err := Writable(dir); err != nil {
		out = append(out, Finding{Level: Risk, Rule: StoreReadOnly, Pos: b.Pos, Text: err.Error(),
			Consequence: "the broker does not start on this machine as this user", Fix: WritableFix})
	}
	if relative := b.Persistence.Directory; !filepath.IsAbs(relative) {
		out = append(out, Finding{Level: Harmless, Rule: StoreRelative, Pos: b.Pos,
			Text:        "the store directory " + relative + " is a relative path",
			Consequence: "as in ActiveMQ, starting from another directory creates a new, empty store",
			Fix:         "give dataDirectory an absolute path"})
	}
	return out
}

// GuessedBase says that ${activemq.base} was taken from the file's directory, and how to set it.
func GuessedBase(base string) (text, fix string) {
	example := "DIR"
	if strings.HasPrefix(filepath.Dir(base), "/etc/activemq/instances-") {
		example = "/var/lib/activemq/" + filepath.Base(base) // as Debian's start script sets it
	}
	return "${activemq.base} is assumed to be " + base + ", the file's directory",
		"if that is wrong, set ACTIVEMQ_BASE=" + example + " or -D activemq.base=" + example
}
