// Package need declares a test's prerequisites, such as a JDK, a real ActiveMQ, root or a long run.
// If one is missing the test is skipped with its name. With CI=true it fails instead, so that CI
// cannot skip tests unnoticed. `make deps` installs the prerequisites.
//
// Other functions say in which runs a test takes part, such as Slow and Soak. Only this package may
// skip a test, which internal/archtest checks.
package need

import (
	"cmp"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"testing"
)

// home is where Debian's package activemq puts its jars.
const home = "/usr/share/activemq"

// java returns why there is no JDK, or "".
func java() string {
	for _, program := range []string{"java", "javac"} {
		if _, err := exec.LookPath(program); err != nil {
			return program + " is not in the PATH"
		}
	}
	return ""
}

// activeMQ returns the directory of a real ActiveMQ, or why there is none.
func activeMQ() (dir, why string) {
	if why := java(); why != "" {
		return "", why
	}
	dir = os.Getenv("ACTIVEMQ_HOME")
	if dir == "" {
		dir = home
	}
	if _, err := os.Stat(filepath.Join(dir, "bin", "activemq.jar")); err != nil {
		return "", err.Error()
	}
	return dir, ""
}

// jars returns a directory of jars from scripts/deps.sh, or why there is none.
func jars(name string) (dir, why string) {
	if why := java(); why != "" {
		return "", why
	}
	dir = filepath.Join(Cache(), name)
	if _, err := os.Stat(filepath.Join(dir, ".stamp")); err != nil {
		return "", err.Error()
	}
	return dir, ""
}

// slapd returns the path of OpenLDAP's server, or why there is none.
func slapd() (path, why string) {
	path = cmp.Or(os.Getenv("HOPWIRE_SLAPD"), "/usr/sbin/slapd")
	if _, err := os.Stat(path); err != nil {
		return "", err.Error()
	}
	return path, ""
}

// pgBouncer returns the path of the connection pooler, or why it is missing.
func pgBouncer() (path, why string) {
	const debian = "/usr/sbin/pgbouncer"
	if _, err := os.Stat(debian); err != nil {
		return "", err.Error()
	}
	return debian, ""
}

// openSSL returns why the openssl command is missing, or "".
func openSSL() string {
	if _, err := exec.LookPath("openssl"); err != nil {
		return "openssl is not in the PATH"
	}
	return ""
}

// python is Debian's, which finds Debian's packages.
const python = "/usr/bin/python3"

// pythonModule returns why Python lacks a module, or "".
func pythonModule(name string) string {
	const find = "import importlib.util, sys; sys.exit(not importlib.util.find_spec(sys.argv[1]))"
	if exec.Command(python, "-c", find, name).Run() != nil {
		return python + " cannot import " + name
	}
	return ""
}

// mosquitto returns the path of one of mosquitto's programs, or why there is none.
func mosquitto(program string) (path, why string) {
	for _, name := range []string{program, "/usr/sbin/" + program} {
		if path, err := exec.LookPath(name); err == nil {
			return path, ""
		}
	}
	return "", program + " is not in the PATH"
}

// helm returns the path of Helm, or why there is none.
func helm() (path, why string) {
	for _, name := range []string{"helm", filepath.Join(Cache(), "helm", "bin", "helm")} {
		if path, err := exec.LookPath(name); err == nil {
			return path, ""
		}
	}
	return "", "helm is not in the PATH"
}

// chromium returns why there is no browser, or "".
func chromium() string {
	if _, err := exec.LookPath(cmp.Or(os.Getenv("CHROMIUM"), "chromium")); err != nil {
		return err.Error()
	}
	return ""
}

// node returns the directory of the console's sources, or why its scripts cannot run.
func node() (dir, why string) {
	if _, err := exec.LookPath("node"); err != nil {
		return "", "node is not in the PATH"
	}
	dir, err := os.Getwd()
	if err != nil {
		return "", err.Error()
	}
	for ; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		console := filepath.Join(dir, "console")
		if _, err := os.Stat(filepath.Join(console, "node_modules", "playwright-core")); err == nil {
			return console, ""
		}
	}
	return "", "console/node_modules is missing"
}

// root returns why the process is not root, or "".
func root() string {
	if os.Geteuid() != 0 {
		return "this process does not run as root"
	}
	return ""
}

// Missing returns a line for each prerequisite that the machine lacks.
func Missing() (lines []string) {
	_, activemq := activeMQ()
	_, jms6 := jars("jms6")
	_, activemq6 := jars("activemq6")
	_, joram := jars("joram")
	_, jdbc := jars("jdbc")
	_, jolokia := jars("jolokia")
	_, ldap := slapd()
	_, npm := node()
	_, charts := helm()
	_, database := postgreSQL()
	_, pooler := pgBouncer()
	_, mqtt := mosquitto("mosquitto_pub")
	for _, x := range [][2]string{{"Java", java()}, {"ActiveMQ", activemq}, {"JMS6", jms6},
		{"ActiveMQ6", activemq6}, {"Joram", joram}, {"Slapd", ldap}, {"OpenSSL", openSSL()},
		{"Chromium", chromium()}, {"Node", npm}, {"Jolokia", jolokia}, {"Mosquitto", mqtt},
		{"Python", pythonModule("stomp")}, {"Python", pythonModule("paho")},
		{"Python", pythonModule("proton")}, {"PostgreSQL", database}, {"PgBouncer", pooler},
		{"JDBC", jdbc}, {"Helm", charts}, {"Root", root()}} {
		if x[1] != "" {
			lines = append(lines, "need."+x[0]+": "+x[1])
		}
	}
	return lines
}

// Java requires java and javac in the PATH.
func Java(t testing.TB) {
	t.Helper()
	require(t, "Java", java())
}

// ActiveMQ requires Java and ActiveMQ 5.17, and returns its directory: $ACTIVEMQ_HOME if set, and
// otherwise Debian's.
func ActiveMQ(t testing.TB) string {
	t.Helper()
	dir, why := activeMQ()
	require(t, "ActiveMQ", why)
	return dir
}

// JMS6 requires Java and the Jakarta JMS client, and returns the directory of its jars.
func JMS6(t testing.TB) string {
	t.Helper()
	dir, why := jars("jms6")
	require(t, "JMS6", why)
	return dir
}

// ActiveMQ6 requires Java and ActiveMQ 6.3, and returns the directory of its jars.
func ActiveMQ6(t testing.TB) string {
	t.Helper()
	dir, why := jars("activemq6")
	require(t, "ActiveMQ6", why)
	return dir
}

// JDBC requires Java, PostgreSQL's JDBC driver and a pool, and returns the directory of their jars.
func JDBC(t testing.TB) string {
	t.Helper()
	dir, why := jars("jdbc")
	require(t, "JDBC", why)
	return dir
}

// Joram requires Java and the JMS conformance tests, and returns the directory of their jars.
func Joram(t testing.TB) string {
	t.Helper()
	dir, why := jars("joram")
	require(t, "Joram", why)
	return dir
}

// Qpid requires Java and the Qpid JMS client, and returns the directory of its jars.
func Qpid(t testing.TB) string {
	t.Helper()
	dir, why := jars("qpid")
	require(t, "Qpid JMS", why)
	return dir
}

// Jolokia requires Java and Jolokia's agent and client, and returns the directory of their jars.
func Jolokia(t testing.TB) string {
	t.Helper()
	dir, why := jars("jolokia")
	require(t, "Jolokia", why)
	return dir
}

// Slapd requires Debian's OpenLDAP server, and returns its path: $HOPWIRE_SLAPD if set.
func Slapd(t testing.TB) string {
	t.Helper()
	path, why := slapd()
	require(t, "Slapd", why)
	return path
}

// PgBouncer requires PostgreSQL's connection pooler, and returns its path.
func PgBouncer(t testing.TB) string {
	t.Helper()
	path, why := pgBouncer()
	require(t, "PgBouncer", why)
	return path
}

// OpenSSL requires the openssl command.
func OpenSSL(t testing.TB) {
	t.Helper()
	require(t, "OpenSSL", openSSL())
}

// Python requires a module, such as stomp, paho or proton, and returns the path of the Python that
// has it.
func Python(t testing.TB, module string) string {
	t.Helper()
	require(t, "Python", pythonModule(module))
	return python
}

// Mosquitto requires mosquitto, mosquitto_pub or mosquitto_sub, and returns the program's path.
func Mosquitto(t testing.TB, program string) string {
	t.Helper()
	path, why := mosquitto(program)
	require(t, "Mosquitto", why)
	return path
}

// Helm requires Helm, and returns its path.
func Helm(t testing.TB) string {
	t.Helper()
	path, why := helm()
	require(t, "Helm", why)
	return path
}

// Chromium requires the browser that $CHROMIUM names, or else chromium in the PATH.
func Chromium(t testing.TB) {
	t.Helper()
	require(t, "Chromium", chromium())
}

// Node requires Node.js and the console's npm packages, and returns the console's directory.
func Node(t testing.TB) string {
	t.Helper()
	dir, why := node()
	require(t, "Node", why)
	return dir
}

// Sources requires a checkout of ActiveMQ's sources in $ACTIVEMQ_SOURCES. No script fetches it, so
// without it the test is skipped even in CI.
func Sources(t testing.TB) string {
	t.Helper()
	dir := os.Getenv("ACTIVEMQ_SOURCES")
	if dir == "" {
		t.Skipf("need.Sources: ACTIVEMQ_SOURCES is not set; see docs/reference/activemq-tests.md")
	}
	if _, err := os.Stat(filepath.Join(dir, "activemq-unit-tests")); err != nil {
		t.Fatalf("need.Sources: ACTIVEMQ_SOURCES: %v", err)
	}
	return dir
}

// Root requires root, for network namespaces and small file systems.
func Root(t testing.TB) {
	t.Helper()
	require(t, "Root", root())
}

// Linux requires that operating system.
func Linux(t testing.TB) {
	t.Helper()
	Feature(t, runtime.GOOS == "linux", "Linux")
}

// Feature requires something of the operating system that CI's has, such as the right to mount.
func Feature(t testing.TB, present bool, what string) {
	t.Helper()
	switch {
	case present:
	case os.Getenv("CI") == "true":
		t.Fatalf("need.Feature: %s; with CI=true its absence is a failure", what)
	default:
		t.Skipf("need.Feature: %s", what)
	}
}

// ShortDir returns a directory with a short path, regardless of TMPDIR. Paths of Unix sockets are
// limited to about 100 bytes.
func ShortDir(t testing.TB) string {
	t.Helper()
	dir, err := os.MkdirTemp("/tmp", "hw")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	return dir
}

// Cache returns the download directory of scripts/deps.sh: $HOPWIRE_CACHE, or hopwire in the user's
// cache directory.
func Cache() string {
	if dir := os.Getenv("HOPWIRE_CACHE"); dir != "" {
		return dir
	}
	dir, err := os.UserCacheDir()
	if err != nil {
		dir = os.TempDir()
	}
	return filepath.Join(dir, "hopwire")
}

// require skips or fails the test if why is not empty.
func require(t testing.TB, what, why string) {
	t.Helper()
	switch {
	case why == "":
	case os.Getenv("CI") == "true":
		t.Fatalf("need.%s: %s; with CI=true this is a failure; run: make deps", what, why)
	default:
		t.Skipf("need.%s: %s; to install it run: make deps", what, why)
	}
}
