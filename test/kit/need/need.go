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
	"slices"
	"testing"
)

// probe is the result of looking for a prerequisite.
type probe struct {
	path string // of its program or directory
	why  string // why it is missing; "" if it is present
}

// file looks for a file.
func file(path string) probe {
	if _, err := os.Stat(path); err != nil {
		return probe{why: err.Error()}
	}
	return probe{path: path}
}

// program looks for a program in the PATH, and then at other paths.
func program(name string, elsewhere ...string) probe {
	for _, candidate := range append([]string{name}, elsewhere...) {
		if path, err := exec.LookPath(candidate); err == nil {
			return probe{path: path}
		}
	}
	return probe{why: name + " is not in the PATH"}
}

func java() probe { return probe{why: cmp.Or(program("java").why, program("javac").why)} }

// javaDirectory looks for a JDK, and for a directory that has the file marker.
func javaDirectory(dir, marker string) probe {
	return probe{dir, cmp.Or(java().why, file(filepath.Join(dir, marker)).why)}
}

func activeMQ() probe {
	const debian = "/usr/share/activemq"
	p := javaDirectory(cmp.Or(os.Getenv("ACTIVEMQ_HOME"), debian), "bin/activemq.jar")
	p.why = cmp.Or(p.why, file(DebianJDK+"javac").why)
	return p
}

// jars looks for a directory of jars from scripts/deps.sh.
func jars(name string) probe { return javaDirectory(filepath.Join(Cache(), name), ".stamp") }

func slapd() probe     { return file(cmp.Or(os.Getenv("HOPWIRE_SLAPD"), "/usr/sbin/slapd")) }
func pgBouncer() probe { return file("/usr/sbin/pgbouncer") }
func dnsmasq() probe   { return program("dnsmasq", "/usr/sbin/dnsmasq") }
func haproxy() probe   { return program("haproxy", "/usr/sbin/haproxy") }
func helm() probe      { return program("helm", filepath.Join(Cache(), "helm", "bin", "helm")) }

func ssh() probe {
	return probe{why: cmp.Or(program("ssh").why, file("/usr/sbin/sshd").why, program("sudo").why)}
}

func mdBook() probe { return program("mdbook", filepath.Join(Cache(), "mdbook", "bin", "mdbook")) }

func kubeAPIServer() probe {
	return file(filepath.Join(Cache(), "kubernetes", "bin", "kube-apiserver"))
}

func promtool() probe { return program("promtool", filepath.Join(Cache(), "promtool", "promtool")) }

func keycloak() probe { return javaDirectory(filepath.Join(Cache(), "keycloak"), ".built") }

func mosquitto(name string) probe { return program(name, "/usr/sbin/"+name) }

// pythonModule looks for a module in Debian's Python, which finds Debian's packages.
func pythonModule(name string) probe {
	const python = "/usr/bin/python3"
	const find = "import importlib.util, sys; sys.exit(not importlib.util.find_spec(sys.argv[1]))"
	if exec.Command(python, "-c", find, name).Run() != nil {
		return probe{why: python + " cannot import " + name}
	}
	return probe{path: python}
}

func chromium() probe {
	path, err := exec.LookPath(cmp.Or(os.Getenv("CHROMIUM"), "chromium"))
	if err != nil {
		return probe{why: err.Error()}
	}
	return probe{path: path}
}

// node looks for Node.js, and for the directory of the console's sources with its npm packages.
func node() probe {
	if p := program("node"); p.why != "" {
		return p
	}
	dir, err := os.Getwd()
	if err != nil {
		return probe{why: err.Error()}
	}
	for ; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		console := filepath.Join(dir, "console")
		if _, err := os.Stat(filepath.Join(console, "node_modules", "playwright-core")); err == nil {
			return probe{path: console}
		}
	}
	return probe{why: "console/node_modules is missing"}
}

func root() probe {
	if os.Geteuid() != 0 {
		return probe{why: "this process does not run as root"}
	}
	return probe{}
}

// Missing returns the name of each prerequisite that the machine lacks.
func Missing() (names []string) {
	for _, x := range []struct {
		name string
		probe
	}{{"Java", java()}, {"ActiveMQ", activeMQ()}, {"JMS6", jars("jms6")},
		{"ActiveMQ6", jars("activemq6")}, {"Joram", jars("joram")}, {"Slapd", slapd()},
		{"OpenSSL", program("openssl")}, {"Chromium", chromium()}, {"Node", node()},
		{"Dnsmasq", dnsmasq()}, {"SSH", ssh()},
		{"HAProxy", haproxy()}, {"KubeAPIServer", kubeAPIServer()}, {"Keycloak", keycloak()},
		{"Jolokia", jars("jolokia")}, {"Mosquitto", mosquitto("mosquitto_pub")},
		{"Python", pythonModule("stomp")}, {"Python", pythonModule("paho")},
		{"Python", pythonModule("proton")}, {"PostgreSQL", postgreSQL()}, {"PgBouncer", pgBouncer()},
		{"MariaDB", mariaDB()}, {"JMXAgents", jars("jmx-agents")}, {"MdBook", mdBook()},
		{"JDBC", jars("jdbc")}, {"Helm", helm()}, {"Promtool", promtool()}, {"Root", root()}} {
		if x.why != "" {
			names = append(names, x.name)
		}
	}
	return slices.Compact(names)
}

// Java requires java and javac in the PATH.
func Java(t testing.TB) {
	t.Helper()
	require(t, "Java", java())
}

// DebianJDK has the programs of the Java for which Debian has built ActiveMQ 5.17. That broker
// calls Subject.getSubject, which fails since Java 23. All clients run on the Java in the PATH.
const DebianJDK = "/usr/lib/jvm/default-java/bin/"

// ActiveMQ requires Java and ActiveMQ 5.17, and returns its directory: $ACTIVEMQ_HOME if set, and
// otherwise Debian's.
func ActiveMQ(t testing.TB) string {
	t.Helper()
	return require(t, "ActiveMQ", activeMQ())
}

// JMS6 requires Java and the Jakarta JMS client, and returns the directory of its jars.
func JMS6(t testing.TB) string {
	t.Helper()
	return require(t, "JMS6", jars("jms6"))
}

// ActiveMQ6 requires Java and ActiveMQ 6.3, and returns the directory of its jars.
func ActiveMQ6(t testing.TB) string {
	t.Helper()
	return require(t, "ActiveMQ6", jars("activemq6"))
}

// JDBC requires Java, the JDBC drivers and a pool, and returns the directory of their jars.
func JDBC(t testing.TB) string {
	t.Helper()
	return require(t, "JDBC", jars("jdbc"))
}

// Joram requires Java and the JMS conformance tests, and returns the directory of their jars.
func Joram(t testing.TB) string {
	t.Helper()
	return require(t, "Joram", jars("joram"))
}

// Qpid requires Java and the Qpid JMS client, and returns the directory of its jars.
func Qpid(t testing.TB) string {
	t.Helper()
	return require(t, "Qpid JMS", jars("qpid"))
}

// Spring requires Java and Spring JMS, and returns the directory of its jars.
func Spring(t testing.TB) string {
	t.Helper()
	return require(t, "Spring JMS", jars("spring"))
}

// SpringBoot requires Java and the libraries of examples/spring-boot, and returns their directory.
func SpringBoot(t testing.TB) string {
	t.Helper()
	return require(t, "Spring Boot", jars("spring-boot"))
}

// Frameworks requires Java, Camel and Atomikos, and returns the directory of their jars.
func Frameworks(t testing.TB) string {
	t.Helper()
	return require(t, "Camel and Atomikos", jars("frameworks"))
}

// Jolokia requires Java and Jolokia's agent and client, and returns the directory of their jars.
func Jolokia(t testing.TB) string {
	t.Helper()
	return require(t, "Jolokia", jars("jolokia"))
}

// JMXAgents requires Java, Datadog's JMXFetch and OpenTelemetry's Java agent, and returns the
// directory of their jars.
func JMXAgents(t testing.TB) string {
	t.Helper()
	return require(t, "JMXAgents", jars("jmx-agents"))
}

// Keycloak requires Java and that identity provider, and returns its directory.
func Keycloak(t testing.TB) string {
	t.Helper()
	return require(t, "Keycloak", keycloak())
}

// Slapd requires Debian's OpenLDAP server, and returns its path: $HOPWIRE_SLAPD if set.
func Slapd(t testing.TB) string {
	t.Helper()
	return require(t, "Slapd", slapd())
}

// PgBouncer requires PostgreSQL's connection pooler, and returns its path.
func PgBouncer(t testing.TB) string {
	t.Helper()
	return require(t, "PgBouncer", pgBouncer())
}

// OpenSSL requires the openssl command.
func OpenSSL(t testing.TB) {
	t.Helper()
	require(t, "OpenSSL", program("openssl"))
}

// Python requires a module, such as stomp, paho or proton, and returns the path of the Python that
// has it.
func Python(t testing.TB, module string) string {
	t.Helper()
	return require(t, "Python", pythonModule(module))
}

// Mosquitto requires mosquitto, mosquitto_pub or mosquitto_sub, and returns the program's path.
func Mosquitto(t testing.TB, name string) string {
	t.Helper()
	return require(t, "Mosquitto", mosquitto(name))
}

// Helm requires Helm, and returns its path.
func Helm(t testing.TB) string {
	t.Helper()
	return require(t, "Helm", helm())
}

// MdBook requires the generator of the manual's site, which scripts/site.sh runs.
func MdBook(t testing.TB) {
	t.Helper()
	require(t, "MdBook", mdBook())
}

// Promtool requires Prometheus's promtool, and returns its path.
func Promtool(t testing.TB) string {
	t.Helper()
	return require(t, "Promtool", promtool())
}

// SSH requires OpenSSH's client and server, and sudo.
func SSH(t testing.TB) {
	t.Helper()
	require(t, "SSH", ssh())
}

// PackageTool requires a program that reads packages: dpkg-deb or rpm.
func PackageTool(t testing.TB, name string) {
	t.Helper()
	require(t, "PackageTool", program(name))
}

// Chromium requires the browser that $CHROMIUM names, or else chromium in the PATH.
func Chromium(t testing.TB) {
	t.Helper()
	require(t, "Chromium", chromium())
}

// Node requires Node.js and the console's npm packages, and returns the console's directory.
func Node(t testing.TB) string {
	t.Helper()
	return require(t, "Node", node())
}

// Dnsmasq requires that DNS server.
func Dnsmasq(t testing.TB) {
	t.Helper()
	require(t, "Dnsmasq", dnsmasq())
}

// HAProxy requires that load balancer, and returns its path.
func HAProxy(t testing.TB) string {
	t.Helper()
	return require(t, "HAProxy", haproxy())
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

// Feature requires something of the operating system that CI's has, such as permission to mount.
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

// require returns the path of a prerequisite. It skips or fails the test if that is missing.
func require(t testing.TB, what string, p probe) string {
	t.Helper()
	switch {
	case p.why == "":
	case os.Getenv("CI") == "true":
		t.Fatalf("need.%s: %s; with CI=true this is a failure; run: make deps", what, p.why)
	default:
		t.Skipf("need.%s: %s; to install it run: make deps", what, p.why)
	}
	return p.path
}
