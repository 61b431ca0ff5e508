package broker

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"hopwire/test/kit/need"
)

// These configurations send an ActiveMQ's log to its directory. 5.17 uses log4j 1, and 6.3 log4j 2.
const (
	logging = `log4j.rootLogger=INFO, f
log4j.logger.org.springframework=WARN
log4j.appender.f=org.apache.log4j.FileAppender
log4j.appender.f.File={dir}/broker.log
log4j.appender.f.layout=org.apache.log4j.PatternLayout
log4j.appender.f.layout.ConversionPattern=%d %-5p %c{1} - %m%n
`
	logging6 = `rootLogger.level=INFO
rootLogger.appenderRef.f.ref=f
logger.s.name=org.springframework
logger.s.level=WARN
appender.f.type=File
appender.f.name=f
appender.f.fileName={dir}/broker.log
appender.f.layout.type=PatternLayout
appender.f.layout.pattern=%d %-5p %c{1} - %m%n
`
)

// activemq returns the command for ActiveMQ 5, bypassing its shell script.
func (b *Broker) activemq() *exec.Cmd {
	b.t.Helper()
	home := need.ActiveMQ(b.t)
	log := b.write("log4j.properties", strings.ReplaceAll(logging, "{dir}", b.dir))
	jars := b.classPath(filepath.Join(home, "lib", "*"), filepath.Join(home, "lib", "optional", "*"),
		filepath.Join(home, "bin", "activemq.jar"))
	return b.java(need.DebianJDK+"java", "-Dlog4j.configuration=file:"+log, "-Dactivemq.home="+home,
		"-cp", jars)
}

// classPath joins ActiveMQ's jars with those that a database needs. The pool comes first, because
// it needs newer libraries than Debian has. ActiveMQ 6's store comes last, because 5.17 has one.
func (b *Broker) classPath(own ...string) string {
	if b.o.Database != nil {
		jars := need.JDBC(b.t)
		pool, _ := filepath.Glob(filepath.Join(jars, "commons-*.jar")) // the pattern is valid
		own = append(append(pool, own...), filepath.Join(jars, "*"))
	}
	return strings.Join(own, ":")
}

// activemq6 returns the command for ActiveMQ 6, of which only the jars are installed.
func (b *Broker) activemq6() *exec.Cmd {
	b.t.Helper()
	jars := need.ActiveMQ6(b.t)
	log := b.write("log4j2.properties", strings.ReplaceAll(logging6, "{dir}", b.dir))
	return b.java("java", "-Dlog4j2.configurationFile=file:"+log, "-Dactivemq.home="+b.dir,
		"-cp", b.classPath(filepath.Join(jars, "*")))
}

// java returns the command for ActiveMQ's main class, with the options common to both versions.
func (b *Broker) java(program string, more ...string) *exec.Cmd {
	jvm := []string{"-Xms64m", "-Xmx1g"}
	if !b.o.Bench { // quick to start
		jvm = []string{"-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1",
			"-XX:+IgnoreUnrecognizedVMOptions", b.classes()}
	}
	jvm = append(jvm, "-Djava.util.logging.config.file=/dev/null",
		"-Djava.security.auth.login.config="+filepath.Join(b.dir, "login.config"), // as its script does
		"-Dactivemq.base="+b.dir, "-Djava.io.tmpdir="+b.dir)
	jvm = append(jvm, b.o.JVM...)
	file := "xbean:file:" + filepath.Join(b.dir, "activemq.xml")
	if b.o.Config == "" && !b.o.Bench && b.dump == "" {
		file += "?validate=false" // reading the schema is a quarter of the start; the file is generated
	}
	return exec.Command(program, append(append(jvm, more...), "org.apache.activemq.console.Main",
		"start", file)...)
}

// classes returns the JVM option for class data sharing, which nearly halves the start-up time. The
// archive is created in the cache by a broker started for that purpose. A JVM that cannot use it,
// as after an update, starts without.
func (b *Broker) classes() string {
	b.t.Helper()
	if b.dump != "" {
		return "-XX:ArchiveClassesAtExit=" + b.dump
	}
	archive := filepath.Join(need.Cache(), b.kind.String()+".jsa")
	if _, err := os.Stat(archive); err != nil {
		first := New(b.t, b.kind, Options{Persistent: true})
		first.dump = fmt.Sprintf("%s.%d", archive, first.o.Port)
		first.Restart()
		first.Stop()
		if err := os.Rename(first.dump, archive); err != nil {
			b.t.Logf("%s starts without an archive of its classes: %v", b.kind, err)
		}
	}
	return "-XX:SharedArchiveFile=" + archive
}
