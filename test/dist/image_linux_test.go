package dist

import (
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"

	"hopwire"
	"hopwire/test/kit/must"
	"hopwire/test/kit/sandbox"
)

// password would change its meaning in XML, Spring, sed and a file of users.
const password = `#{1+1} ${user.dir} <a b="c"/>&amp;, \ ä'`

// image is an unpacked container image.
type image struct {
	root   string
	Config struct {
		User                 string
		Env, Entrypoint, Cmd []string
		ExposedPorts         map[string]struct{}
		Volumes              map[string]struct{}
		Healthcheck          struct{ Test []string }
	}
}

func run(t *testing.T, args ...string) {
	t.Helper()
	if out, err := exec.Command(args[0], args[1:]...).CombinedOutput(); err != nil {
		t.Fatalf("%q: %v\n%s", args, err, out)
	}
}

func unpack(t *testing.T, out string) *image {
	dir, i := t.TempDir(), &image{root: sandbox.Volume(t)}
	read := func(name string, into any) {
		text, err := os.ReadFile(filepath.Join(dir, name))
		must.OK(t, err)
		must.OK(t, json.Unmarshal(text, into))
	}
	run(t, "tar", "-C", dir, "-xf",
		filepath.Join(out, "hopwire-"+hopwire.Version+"-linux-"+runtime.GOARCH+".image.tar"))
	var manifest []struct {
		Config           string
		RepoTags, Layers []string
	}
	read("manifest.json", &manifest)
	if want := "hopwire:" + hopwire.Version; !slices.Equal(manifest[0].RepoTags, []string{want}) {
		t.Errorf("the tags are %q, want %s", manifest[0].RepoTags, want)
	}
	read(manifest[0].Config, i)
	for _, layer := range manifest[0].Layers {
		run(t, "tar", "-C", i.root, "-xpzf", filepath.Join(dir, layer))
	}
	return i
}

// spec is what docker run --read-only makes of the image. Each volume is a copy of its directory.
func (i *image) spec(t *testing.T, env ...string) sandbox.Spec {
	s := sandbox.Spec{Root: i.root, Env: slices.Concat(i.Config.Env, env),
		Args: slices.Concat(i.Config.Entrypoint, i.Config.Cmd)}
	if _, err := fmt.Sscanf(i.Config.User, "%d:", &s.UID); err != nil || s.UID == 0 {
		t.Fatalf("the image's user is %q; Kubernetes needs a number other than 0", i.Config.User)
	}
	for path := range i.Config.Volumes {
		volume := filepath.Join(t.TempDir(), "volume")
		run(t, "cp", "-a", filepath.Join(i.root, path), volume)
		s.Mounts = append(s.Mounts, sandbox.Mount{From: volume, Path: path, Writable: true})
	}
	return s
}

// start runs a container, and checks its health.
func (i *image) start(t *testing.T, s sandbox.Spec) *sandbox.Container {
	t.Helper()
	c := sandbox.Start(t, s)
	c.Await("\nready\n")
	expectIn(t, c, 0, "is healthy", i.Config.Healthcheck.Test[1:]...)
	return c
}

func expectIn(t *testing.T, c *sandbox.Container, code int, text string, args ...string) {
	t.Helper()
	if out, got := c.Exec(args...); got != code || !strings.Contains(out, text) {
		t.Errorf("%q: exit %d\n%s\nwant exit %d and %q", args, got, out, code, text)
	}
}

// expectHTTP makes a request that looks like one from another machine.
func expectHTTP(t *testing.T, code int, path, user, password string) {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://127.0.0.2:8161"+path,
		nil)
	must.OK(t, err)
	r.Header.Set("X-Forwarded-For", "127.0.0.3")
	r.Close = true
	if user != "" {
		r.SetBasicAuth(user, password)
	}
	response, err := http.DefaultClient.Do(r)
	must.OK(t, err)
	defer response.Body.Close()
	if body, _ := io.ReadAll(response.Body); response.StatusCode != code {
		t.Errorf("%s as %q: %s\n%.300s\nwant %d", path, user, response.Status, body, code)
	}
}

func stop(t *testing.T, c *sandbox.Container) {
	t.Helper()
	if code := c.Stop(); code != 0 {
		t.Errorf("exit %d after SIGTERM", code)
	}
	if strings.Contains(c.Log.String(), "user.dir") || strings.Contains(c.Log.String(), "1+1") {
		t.Error("the log has the password")
	}
}

func testImage(t *testing.T, out string) {
	i := unpack(t, out)
	t.Run("defaults", i.testDefaults)
	t.Run("demo", i.testDemo)
	t.Run("logins", i.testLogins)
	t.Run("mistakes", i.testMistakes)
	t.Run("mounted file", i.testMountedFile)
}

// This is docker run IMAGE hopwire demo, where /tmp can be written.
func (i *image) testDemo(t *testing.T) {
	s := i.spec(t)
	s.Args = slices.Concat(i.Config.Entrypoint, []string{"hopwire", "demo"})
	s.Mounts = append(s.Mounts, sandbox.Mount{From: sandbox.Volume(t), Path: "/tmp", Writable: true})
	c := sandbox.Start(t, s)
	if code := c.Wait(); code != 0 || !regexp.MustCompile(`(?ms)`+demoPassed).MatchString(
		c.Log.String()) {
		t.Errorf("exit %d", code)
	}
}

func (i *image) testDefaults(t *testing.T) {
	s := i.spec(t, "HOPWIRE_ALLOW_ANONYMOUS=true")
	c := i.start(t, s)
	c.Await("set ACTIVEMQ_WEB_PASSWORD")
	c.Await("/opt/apache-activemq/data/kahadb")
	for _, port := range []string{"61616", "5672", "61613", "1883", "61614", "8161"} {
		conn, err := net.Dial("tcp", "127.0.0.2:"+port)
		must.OK(t, err)
		conn.Close()
		if _, ok := i.Config.ExposedPorts[port+"/tcp"]; !ok {
			t.Errorf("port %s is not exposed", port)
		}
	}
	expectHTTP(t, http.StatusOK, "/health/ready", "", "")
	expectHTTP(t, http.StatusUnauthorized, "/api/v1/overview", "", "")
	expectHTTP(t, http.StatusUnauthorized, "/api/v1/overview", "admin", "admin")
	expectIn(t, c, 0, "", "hopwire", "producer", "kept", "--messageCount", "3", "--message", "hello")
	stop(t, c)
	expectIn(t, c, 3, "no broker is running", i.Config.Healthcheck.Test[1:]...)
	expectIn(t, c, 0, "backed up 3 messages", "hopwire", "container", "hopwire", "backup",
		"/opt/apache-activemq/data/mq.backup", "/opt/apache-activemq/conf/default.xml")

	s.Env = append(s.Env, "ACTIVEMQ_WEB_PASSWORD=admin")
	c = i.start(t, s)
	c.Await("a password that everybody knows")
	expectHTTP(t, http.StatusOK, "/api/v1/overview", "admin", "admin")
	expectIn(t, c, 0, "hello", "hopwire", "container", "hopwire", "browse", "kept")
	stop(t, c)
}

func (i *image) testLogins(t *testing.T) {
	s := i.spec(t, "ACTIVEMQ_CONNECTION_USER=a<b", "ACTIVEMQ_CONNECTION_PASSWORD="+password,
		"ACTIVEMQ_WEB_USER=ann", "ACTIVEMQ_WEB_PASSWORD="+password, "ACTIVEMQ_JMX_USER=x",
		"ACTIVEMQ_JMX_PASSWORD="+password, "TZ=Asia/Tokyo")
	s.UID = 54321
	c := i.start(t, s)
	c.Await("there is no JMX port")
	c.Await("+09:00 level=INFO")
	expectIn(t, c, 1, "give --user and --password", "hopwire", "producer", "q")
	expectIn(t, c, 0, "", "hopwire", "producer", "q", "--messageCount", "1", "--user", "a<b",
		"--password", password)
	expectHTTP(t, http.StatusOK, "/metrics", "ann", password)
	expectHTTP(t, http.StatusUnauthorized, "/metrics", "admin", "admin")
	stop(t, c)
}

func (i *image) testMistakes(t *testing.T) {
	for _, x := range []struct{ env, args, want string }{
		{"ACTIVEMQ_CONNECTION_USER=app", "", "set both"},
		{"ACTIVEMQ_CONNECTION_PASSWORD=secret", "", "set both"},
		{"ACTIVEMQ_WEB_USER=a:b\nc", "", "ACTIVEMQ_WEB_USER may have"},
		{"A=", "activemq start", "activemq start is not supported"},
		{"A=", "", "set HOPWIRE_ALLOW_ANONYMOUS=true"},
		{"HOPWIRE_ALLOW_ANONYMOUS=true", "--hand-over=1m", "this is not a pod"},
		{"A=", "/missing.xml", "no such file"},
	} {
		s := i.spec(t, x.env)
		s.Args = slices.Concat(i.Config.Entrypoint, strings.Fields(x.args))
		c := sandbox.Start(t, s)
		c.Await(x.want)
		if c.Wait() != 2 {
			t.Errorf("%q %q: exit %d, want 2", x.env, x.args, c.Wait())
		}
	}
}

// mountedFile refers to the other files of ActiveMQ's conf, which its user has not mounted.
const mountedFile = `<beans xmlns="http://www.springframework.org/schema/beans">
  <bean class="org.springframework.beans.factory.config.PropertyPlaceholderConfigurer">
    <property name="location" value="file:${activemq.conf}/credentials.properties"/>
  </bean>
  <broker xmlns="http://activemq.apache.org/schema/core" brokerName="${name}"
      dataDirectory="${activemq.data}">
    <networkConnectors><networkConnector uri="static:(tcp://127.0.0.1:9)"/></networkConnectors>
    <plugins><simpleAuthenticationPlugin><users>
      <authenticationUser username="also-${activemq.username}" password="${activemq.password}"/>
    </users></simpleAuthenticationPlugin></plugins>
    <transportConnectors><transportConnector uri="tcp://0.0.0.0:61616"/></transportConnectors>
  </broker>
  <import resource="jetty.xml"/>
</beans>`

func (i *image) testMountedFile(t *testing.T) {
	s := i.spec(t, "ACTIVEMQ_OPTS=-Xmx1G -Dname=mine -Dother=1", "ACTIVEMQ_CONNECTION_USER=app",
		"ACTIVEMQ_CONNECTION_PASSWORD="+password)
	s.Mounts = append(s.Mounts, sandbox.Mount{Path: "/opt/apache-activemq/conf/activemq.xml",
		From: sandbox.Files(t, map[string]string{"a.xml": mountedFile}) + "/a.xml"})
	const routes = "any distance between Hopwire brokers"
	c := i.start(t, s) // healthy although its bridge is down
	c.Await("broker mine ")
	for _, user := range []string{"app", "also-app"} {
		expectIn(t, c, 0, "", "hopwire", "producer", "q", "--messageCount", "1", "--user", user,
			"--password", password)
	}
	expectHTTP(t, http.StatusOK, "/health/ready", "", "")
	stop(t, c)
	if log := c.Log.String(); strings.Contains(log, routes) || strings.Contains(log, "is not used") {
		t.Error("the file ran without --one-hop, or the variables' definitions were reported")
	}
	plain := s.Args
	s.Args = append(slices.Clone(plain), "--routing", "--check")
	sandbox.Start(t, s).Await(routes)

	routing := strings.Replace(mountedFile, ` uri="static`, ` routing="true" uri="static`, 1)
	s.Mounts[len(s.Mounts)-1].From = sandbox.Files(t, map[string]string{"a.xml": routing}) + "/a.xml"
	s.Args = slices.Concat(plain, []string{"--check"})
	sandbox.Start(t, s).Await(routes)
}
