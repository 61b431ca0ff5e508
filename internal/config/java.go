package config

import (
	"cmp"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"hopwire/internal/base/charset"
	"hopwire/internal/config/finding"
	"hopwire/internal/config/schema"
	"hopwire/internal/config/spring"
	"hopwire/internal/config/startscript"
)

// Heap is the limit that ActiveMQ's Java options put on its heap.
type Heap = startscript.Heap

// directoryVariables has the variable that sets each directory's system property.
var directoryVariables = map[string]string{"activemq.conf": "ACTIVEMQ_CONF",
	"activemq.base": "ACTIVEMQ_BASE", "activemq.home": "ACTIVEMQ_HOME",
	"activemq.data": "ACTIVEMQ_DATA", "java.io.tmpdir": "ACTIVEMQ_TMP"}

// environment returns the properties and variables of ActiveMQ's start script. Hopwire's own
// definitions and environment win over the script's env file.
func (o *Options) environment(file string, log *finding.Log) (spring.Environment,
	*startscript.Java) {
	env := spring.Environment{Defines: o.Defines, Directories: o.paths(file), LookupEnv: o.LookupEnv,
		ReadFile: o.ReadFile}
	if !o.former {
		o.followScripts(env.Directories, log)
	}
	java := &startscript.Java{Options: startscript.FromEnvironment(o.LookupEnv)}
	if o.installed && runtime.GOOS != "windows" { // activemq.bat reads no such file
		java = o.readEnvFile(env.Directories, log)
	}
	if o.RemotePath != "" && env.Directories["activemq.conf"] == filepath.Dir(o.RemotePath) {
		env.Directories["activemq.conf"], _ = filepath.Abs(filepath.Dir(file)) // it has just been read
	}
	env.JavaProperties = java.Options.Properties()
	env.LookupEnv = func(name string) (string, bool) {
		if value, set := o.LookupEnv(name); set {
			return value, true
		}
		value, set := java.Exported[name]
		return value, set
	}
	return env, java
}

// readEnvFile reads the env file of ActiveMQ's installation, and applies it to the directories.
func (o *Options) readEnvFile(directories map[string]string, log *finding.Log) *startscript.Java {
	java := startscript.Read(o.installation(directories), o.LookupEnv, log)
	isHomeSet := o.given("activemq.home") != "" || java.Directories["ACTIVEMQ_HOME"] != ""
	for property, variable := range directoryVariables {
		if dir := java.Directories[variable]; dir != "" && o.given(property) == "" {
			directories[property] = dir
		}
	}
	if o.isDebian(directories) && !o.former && !isHomeSet {
		directories["activemq.home"] = directories["activemq.base"]
	}
	// The script derives the other directories before it reads the file, so they stay. A guess is no
	// basis for them, however.
	if base := directories["activemq.base"]; o.guess != "" && java.File != "" {
		if base == o.guess {
			base = directories["activemq.home"]
		}
		for property, dir := range o.below(base) {
			if java.Directories[directoryVariables[property]] == "" {
				directories[property] = dir
			}
		}
		if base != o.guess {
			o.guess = ""
		}
	}
	return java
}

// keepStoreWithoutJava goes on using a store that was created without ActiveMQ's Java options and
// env file, which earlier versions did not read.
func (b *builder) keepStoreWithoutJava(root *spring.Node, broker *Broker) {
	p := &broker.Persistence
	if p.Adapter() != KahaDB || b.java.File == "" && len(b.java.Options) == 0 {
		return
	}
	o, log := *b.opts, new(finding.Log)
	doc := spring.Open(root, spring.Environment{Defines: o.Defines, LookupEnv: o.LookupEnv,
		Directories: o.paths(root.Pos.File), ReadFile: b.doc.Read}, log)
	former := &Config{}
	newBuilder(doc, &o, &startscript.Java{}, log).file(root, former)
	if len(log.Problems) == 0 && former.Broker().Persistence.Adapter() == KahaDB {
		b.keepStore(former.Broker().Persistence.Directory, broker.Pos, p)
	}
}

// heap returns the limit of Java's heap. An env file that sets none leaves it to Java.
func (b *builder) heap() Heap {
	const javaDefaultPercent = 25
	heap, _ := b.java.Options.Heap()
	if heap == (Heap{}) && b.java.File != "" {
		return Heap{Pos: Pos{File: b.java.File}, Percent: javaDefaultPercent}
	}
	return heap
}

// reportJava reports the Java options that do not work as in ActiveMQ. It runs last, when it is
// known which properties the files use. No value is shown, because it may be a secret.
func (b *builder) reportJava() {
	properties, reported := b.java.Options.Properties(), map[string]bool{}
	for _, o := range slices.Backward(b.java.Options) {
		name, value, isProperty := o.Property()
		i := slices.IndexFunc(schema.JavaGaps, func(g schema.JavaGap) bool {
			return strings.HasPrefix(o.Text, g.Prefix)
		})
		_, isKnown := properties[name]
		_, isDefined := b.opts.Defines[name]
		switch {
		case isProperty && reported[name]: // a later option has replaced it
		case i >= 0 && (!isProperty || !strings.EqualFold(value, "false")):
			what, g := strings.TrimRight(schema.JavaGaps[i].Prefix, "=:"), schema.JavaGaps[i]
			if isProperty {
				what = "-D" + name
			}
			if g.Consequence == schema.JMXPortClosed {
				b.askForJMXFlag(o.Pos, "the Java option "+what)
				break
			}
			b.Notice(o.Pos, NotSupported, g.Impact, "the Java option %s is not supported", what).
				So("%s", g.Consequence).Fix("%s", g.Fix)
		case !o.Unknown:
		case isProperty && !isKnown && !isDefined && b.doc.Asked(name):
			b.dependsOnCommand(o.Pos, Unserved, "-D"+name)
		case o.Text == "", o.LimitsHeap():
			b.dependsOnCommand(o.Pos, Differs, "a Java option")
		}
		reported[name] = reported[name] || isProperty
	}
	_, invalid := b.java.Options.Heap()
	for _, o := range invalid {
		b.Risk(o.Pos, "the size of Java's heap is not valid").So("it is ignored").
			Fix("write it like -Xmx2G")
	}
	for _, at := range slices.Compact(b.java.NotUTF8) {
		b.Unserved(at, charset.InvalidLine).So("the values with invalid bytes do not apply").
			Fix(charset.SaveAsUTF8)
	}
	b.reportUnknownVariables()
	b.reportWrapper()
}

// reportUnknownVariables reports the directories and exported variables that depend on a command.
func (b *builder) reportUnknownVariables() {
	for _, variable := range slices.Sorted(maps.Keys(b.java.Unknown)) {
		_, isSet := b.opts.LookupEnv(variable)
		isDirectory := slices.Contains(slices.Collect(maps.Values(directoryVariables)), variable)
		if !isSet && (isDirectory || b.doc.Asked(variable) ||
			variable == "ACTIVEMQ_ENCRYPTION_PASSWORD") {
			b.dependsOnCommand(b.java.Unknown[variable], Unserved, variable)
		}
	}
}

func (b *builder) dependsOnCommand(at Pos, impact Impact, what string) {
	if slices.Contains(b.java.NotUTF8, at) {
		return // that line has its own finding
	}
	b.Notice(at, NotSupported, impact, "%s depends on a command, and Hopwire runs none", what).
		So("it does not apply").Fix("write the value into the file, or set it in Hopwire's environment")
}

// reportWrapper reports an installation that has run under the Java Service Wrapper. Each has the
// wrapper's files, so only its log shows that it is used.
func (b *builder) reportWrapper() {
	if !b.opts.installed {
		return
	}
	log := filepath.Join(b.directories["activemq.data"], "wrapper.log")
	if _, err := os.Stat(log); err == nil {
		b.Notice(Pos{File: log}, Warning, Differs, "ActiveMQ has run under the Java Service Wrapper").
			So("the Java options and the heap of its wrapper.conf do not apply").
			Fix("put those that you have changed into ACTIVEMQ_OPTS, and delete this log")
	}
}

// given returns a directory that a definition or Hopwire's environment sets, or "".
func (o *Options) given(property string) string {
	if variable, set := o.LookupEnv(directoryVariables[property]); set {
		return cmp.Or(o.Defines[property], variable)
	}
	return o.Defines[property]
}

// below returns the directories that follow from ${activemq.base}, except those that are given.
func (o *Options) below(base string) map[string]string {
	return map[string]string{
		"activemq.base":  base,
		"activemq.home":  cmp.Or(o.given("activemq.home"), base),
		"activemq.data":  cmp.Or(o.given("activemq.data"), filepath.Join(base, "data")),
		"java.io.tmpdir": cmp.Or(o.given("java.io.tmpdir"), filepath.Join(base, "tmp")),
	}
}
