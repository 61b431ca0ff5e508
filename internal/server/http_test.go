package server

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"hopwire/test/kit/certs"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

// withJetty returns a setup whose file imports a jetty.xml with a port, and the log. The realm's
// file has the text users, unless that is "".
func withJetty(t *testing.T, attributes, port, users string, o Options) (*Setup, *wait.Output) {
	t.Helper()
	jetty, err := os.ReadFile("../config/jettyxml/testdata/jetty.xml")
	if err != nil {
		t.Fatal(err)
	}
	dir, log := t.TempDir(), new(wait.Output)
	for name, text := range map[string]string{"jetty-realm.properties": users,
		"jetty.xml": strings.Replace(string(jetty), "8161", port, 1)} {
		if text != "" {
			err = errors.Join(err, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
		}
	}
	o.Log, o.NoControl = slog.New(slog.NewTextHandler(log, nil)), true
	s, invalid := Parse(filepath.Join(dir, "activemq.xml"), `<beans><broker `+attributes+
		`/><import resource="jetty.xml"/></beans>`, o)
	if err := errors.Join(err, invalid); err != nil {
		t.Fatal(err)
	}
	return s, log
}

// fetch returns the status and body of a GET, or the error.
func fetch(url string) string { return fetchTLS(url, nil) }

func fetchTLS(url string, config *tls.Config) string {
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true, TLSClientConfig: config}}
	resp, err := client.Get(url)
	if err != nil {
		return err.Error()
	}
	defer resp.Body.Close()
	body, _ := io.ReadAll(resp.Body)
	return fmt.Sprint(resp.StatusCode, " ", strings.TrimSpace(string(body)))
}

const inMemory = `persistent="false"`

var fromFile = Options{HTTP: HTTPOptions{FromFile: true}}

func TestJettyXMLIsServedOnlyIfAsked(t *testing.T) {
	const users = "ann: a, user\nbob: b, other"
	s, _ := withJetty(t, inMemory, "0", users, Options{})
	if urls := startUntilCleanup(t, s).HTTPURLs(); urls != nil {
		t.Errorf("an embedded broker serves %v", urls)
	}
	s, _ = withJetty(t, inMemory, "0", users, fromFile)
	url := startUntilCleanup(t, s).HTTPURLs()[0] + "api/v1/session"
	for login, want := range map[string]string{"": "401", "bob:b@": "403",
		"ann:a@": `200 {"user":"ann","readOnly":true`} {
		if got := fetch(strings.Replace(url, "//", "//"+login, 1)); !strings.HasPrefix(got, want) {
			t.Errorf("%q gets %s", login, got)
		}
	}
}

func TestTheWebServerOfActiveMQ63HasTLSAndAJAASRealm(t *testing.T) {
	conf, own := filepath.Join(t.TempDir(), "conf"), certs.SelfSigned(t, "CN=b",
		certs.Hosts("127.0.0.1"))
	err := os.CopyFS(conf, os.DirFS("../config/jettyxml/testdata"))
	for name, text := range map[string]string{"web.pem": string(own.PEM()),
		"users.properties": "ann=a\nbob=b", "groups.properties": "admins=ann\nusers=bob",
		"login.config": `activemq { org.apache.activemq.jaas.PropertiesLoginModule required
			org.apache.activemq.jaas.properties.user="users.properties"
			org.apache.activemq.jaas.properties.group="groups.properties"; };`,
		"jetty-spring.properties": "jettyXmlFiles=guard.xml\njettyHttpsXmlFiles=secure.xml\n" +
			"httpsEnabled=true\njetty.ssl.port=0\njetty.sslContext.keyStorePath=conf/web.pem",
	} {
		err = errors.Join(err, os.WriteFile(filepath.Join(conf, name), []byte(text), 0o600))
	}
	s, invalid := Parse(filepath.Join(conf, "activemq.xml"), `<beans><broker persistent="false"/>
		<import resource="jetty-spring.xml"/></beans>`, Options{HTTP: fromFile.HTTP, NoControl: true,
		Log: slog.New(slog.DiscardHandler)})
	if err := errors.Join(err, invalid); err != nil {
		t.Fatal(err)
	}
	url := strings.Replace(startUntilCleanup(t, s).HTTPURLs()[0], "0.0.0.0", "127.0.0.1", 1)
	for login, want := range map[string]string{"ann:b@": "401", "bob:b@": "403",
		"ann:a@": `200 {"user":"ann","readOnly":false`} {
		if got := fetchTLS(strings.Replace(url, "//", "//"+login, 1)+"api/v1/session",
			own.ClientConfig()); !strings.HasPrefix(got, want) {
			t.Errorf("%q gets %s", login, got)
		}
	}
}

func TestOnlyAnAddressThatWasAskedForStopsTheStart(t *testing.T) {
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	_, port, _ := net.SplitHostPort(taken.Addr().String())
	for users, want := range map[string]string{"a: b": "address already in use", "": "no such file"} {
		s, log := withJetty(t, inMemory, port, users, fromFile)
		if b := startUntilCleanup(t, s); b.HTTPURLs() != nil ||
			strings.Count(log.String(), withoutHTTP) != 1 || !strings.Contains(log.String(), want) {
			t.Errorf("it serves %v, and logs\n%s", b.HTTPURLs(), log)
		}
	}
	s, _ := withJetty(t, inMemory, "0", "", Options{HTTP: HTTPOptions{Address: port}})
	if _, err := s.Start(t.Context()); err == nil || !strings.Contains(err.Error(), "in use") {
		t.Errorf("the start on a taken port: %v", err)
	}
	s, _ = withJetty(t, inMemory, "0", "", Options{HTTP: HTTPOptions{Address: port, AnyPort: true}})
	if got := fetch(startUntilCleanup(t, s).HTTPURLs()[0] + "health/ready"); got != "200 ok" {
		t.Errorf("another port answers %s", got)
	}
}

func TestHTTPAddresses(t *testing.T) {
	users := certs.File(t, "users", []byte("a: b"))
	keys := certs.File(t, "keys", certs.SelfSigned(t, "CN=b").PEM())
	for _, c := range []struct {
		o    HTTPOptions
		want string
	}{
		{HTTPOptions{Address: "9000"}, "http://127.0.0.1:9001/"},
		{HTTPOptions{Address: "localhost"}, "http://localhost:8162/"},
		{HTTPOptions{Address: "::1"}, "http://[::1]:8162/"},
		{HTTPOptions{Address: "http://127.0.0.1:0/"}, "http://127.0.0.1:0/"},
		{HTTPOptions{Address: ":80", Users: users}, "http://0.0.0.0:81/"},
		{HTTPOptions{Address: "443", KeyStore: keys}, "https://127.0.0.1:444/"},
		{HTTPOptions{Address: "0.0.0.0:80"}, "needs a login"},
		{HTTPOptions{Address: "https://localhost"}, "no key store"},
		{HTTPOptions{Address: "65535"}, "at most 65535"},
		{HTTPOptions{Address: "tcp://localhost:1"}, "write PORT"},
		{HTTPOptions{Address: "localhost:1/path"}, "write PORT"},
		{HTTPOptions{Address: "1", Users: users + "x"}, "cannot read the users"},
		{HTTPOptions{Address: "1", KeyStore: users}, "key store"},
		{HTTPOptions{Address: "1", Users: users, FileServer: t.TempDir()}, "http://127.0.0.1:2/"},
		{HTTPOptions{Address: "1", Users: users, FileServer: filepath.Dir(users)}, "could replace users"},
	} {
		s, _ := withJetty(t, inMemory, "0", "", Options{HTTP: c.o, Position: 1})
		_, err := s.Check()
		if got := fmt.Sprint(s.HTTPURLs(), err); !strings.Contains(got, c.want) ||
			err != nil && !errors.Is(err, ErrRefused) {
			t.Errorf("%+v: %s, want %s", c.o, got, c.want)
		}
	}
}

func TestASlaveAnswersProbesAndIsReadyAfterItsTakeover(t *testing.T) {
	t.Setenv("TMPDIR", need.ShortDir(t))
	data := fmt.Sprintf("dataDirectory=%q", t.TempDir())
	s, _ := withJetty(t, data, "0", "", Options{})
	master := startUntilCleanup(t, s)
	waits := make(chan struct{})
	s, log := withJetty(t, data, "0", "", Options{HTTP: HTTPOptions{Address: "0"},
		OnWait: func(string) { close(waits) }})
	ended := make(chan error, 1)
	go func() {
		b, err := s.Start(t.Context())
		if err == nil {
			err = b.Wait()
		}
		ended <- err
	}()
	t.Cleanup(func() {
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
	<-waits
	url := regexp.MustCompile(`http://\S+`).FindString(log.String())
	for path, want := range map[string]string{"health/live": `^200 ok$`,
		"health/joined": `^200 ok$`,
		"health/ready":  `^503 waiting as slave$`, "api/v1/overview": `^200 .*"waitKind":"master"`,
		"api/v1/destinations": `^503 .*not started`} {
		if got := fetch(url + path); !regexp.MustCompile(want).MatchString(got) {
			t.Errorf("%s answers %s", path, got)
		}
	}
	master.Stop()
	wait.For(t, wait.Timeout, "readiness", func() (string, bool) {
		got := fetch(url + "health/ready")
		return got, got == "200 ok"
	})
	if got := fetch(url + "api/v1/destinations"); !strings.HasPrefix(got, "200 ") {
		t.Errorf("after the takeover: %s", got)
	}
}

func TestAMissingJettyXMLIsReportedAsAClosedPortOnlyWithoutAnAddress(t *testing.T) {
	for address, want := range map[string]string{
		"":            "the web server's port is not opened",
		"127.0.0.1:0": "the web server has the address 127.0.0.1:0,",
	} {
		s, err := Parse(filepath.Join(t.TempDir(), "activemq.xml"),
			`<beans><broker persistent="false"/><import resource="jetty.xml"/></beans>`,
			Options{HTTP: HTTPOptions{FromFile: true, Address: address}})
		if err != nil {
			t.Fatal(err)
		}
		if got := s.Notices(); len(got) != 1 || !strings.Contains(got[0], want) {
			t.Errorf("--http %q: the notices are %q, want %q", address, got, want)
		}
	}
}

func TestMessagesAreServedWithoutAFlagOnlyIfJettyXMLHasThatApplication(t *testing.T) {
	const api = `<bean class="org.eclipse.jetty.webapp.WebAppContext">
		<property name="contextPath" value="/api"/></bean>`
	for bean, want := range map[string]string{"": "404", api: "204"} {
		s, _ := withJetty(t, inMemory, "0", "ann: a, admin", fromFile)
		path := filepath.Join(filepath.Dir(s.File()), "jetty.xml")
		text := strings.Replace(string(must.Get(os.ReadFile(path))(t)), "<!--connector-->", bean, 1)
		must.OK(t, os.WriteFile(path, []byte(text), 0o600))
		s = must.Get(Parse(s.File(), `<beans><broker persistent="false"/>
			<import resource="jetty.xml"/></beans>`, s.options))(t)
		url := startUntilCleanup(t, s).HTTPURLs()[0] + "api/message/Q?type=queue&readTimeout=1"
		if got := fetch(strings.Replace(url, "//", "//ann:a@", 1)); !strings.HasPrefix(got, want) {
			t.Errorf("with %q, the answer is %s", bean, got)
		}
		if got := fetch(url); !strings.HasPrefix(got, "401") {
			t.Errorf("with %q and no login, the answer is %s", bean, got)
		}
	}
}
