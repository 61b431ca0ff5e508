package tokens

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"hopwire/client"
	"hopwire/test/interop/broker"
	"hopwire/test/interop/jms"
	"hopwire/test/kit/certs"
	"hopwire/test/kit/idp"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

// keycloak is a Keycloak server with the realm of testdata/realm.json, on HTTPS.
type keycloak struct {
	issuer, ca string // a URL, and the path of the certificate that it needs
	client     http.Client
	stop       func()
}

// startKeycloak runs Java as kc.sh does, but with a home of its own and a JVM that starts cheaply.
func startKeycloak(t *testing.T, console string) *keycloak {
	installed, home, port := need.Keycloak(t), t.TempDir(), broker.FreePort(t)
	realm, err := os.ReadFile("testdata/realm.json")
	must.OK(t, err)
	must.OK(t, os.MkdirAll(filepath.Join(home, "data", "import"), 0o700))
	must.OK(t, os.WriteFile(filepath.Join(home, "data", "import", "shop-realm.json"),
		[]byte(strings.ReplaceAll(string(realm), "{console}", console)), 0o600))
	must.OK(t, os.Symlink(filepath.Join(installed, "lib"), filepath.Join(home, "lib")))
	ca := certs.NewCA(t, "Keycloak's CA")
	own := ca.Issue("CN=keycloak", certs.Loopback)
	java := exec.Command("java", "-Xmx512m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1",
		"-Djava.util.concurrent.ForkJoinPool.common.threadFactory="+
			"io.quarkus.bootstrap.forkjoin.QuarkusForkJoinWorkerThreadFactory",
		"-Djava.util.logging.manager=org.jboss.logmanager.LogManager", "-Dkc.home.dir="+home,
		"-cp", filepath.Join(installed, "lib", "quarkus-run.jar"),
		"io.quarkus.bootstrap.runner.QuarkusEntryPoint", "start", "--optimized", "--import-realm",
		"--cache=local", "--http-host=127.0.0.1", fmt.Sprint("--https-port=", port),
		fmt.Sprint("--hostname=https://localhost:", port),
		"--https-certificate-file="+certs.File(t, "cert.pem", own.CertificatePEM()),
		"--https-certificate-key-file="+certs.File(t, "key.pem", own.KeyPEM()))
	var log wait.Output
	java.Dir, java.Stdout, java.Stderr = home, &log, &log
	must.OK(t, java.Start())
	running, exited := context.WithCancel(context.Background())
	go func() {
		_ = java.Wait() // it is killed
		exited()
	}()
	k := &keycloak{issuer: fmt.Sprintf("https://localhost:%d/realms/shop", port),
		ca:     certs.File(t, "ca.pem", ca.CertificatePEM()),
		client: http.Client{Transport: &http.Transport{TLSClientConfig: ca.ClientConfig()}},
		stop: sync.OnceFunc(func() {
			_ = java.Process.Kill() // fails if it has exited
			<-running.Done()
		})}
	t.Cleanup(k.stop)
	wait.For(t, 5*wait.Timeout, "Keycloak's realm", func() (string, bool) {
		if running.Err() != nil {
			t.Fatal(log.String())
		}
		r, err := k.client.Get(k.issuer)
		if err == nil {
			r.Body.Close()
		}
		return log.String(), err == nil && r.StatusCode == http.StatusOK
	})
	return k
}

func (k *keycloak) tokenEndpoint() string { return k.issuer + "/protocol/openid-connect/token" }

func (k *keycloak) token(t *testing.T, client string) string {
	r, err := k.client.PostForm(k.tokenEndpoint(), url.Values{"grant_type": {"client_credentials"},
		"client_id": {client}, "client_secret": {idp.Secret}})
	must.OK(t, err)
	defer r.Body.Close()
	var grant struct {
		Token string `json:"access_token"`
	}
	must.OK(t, json.NewDecoder(r.Body).Decode(&grant))
	if grant.Token == "" {
		t.Fatalf("no token for %s: %s", client, r.Status)
	}
	return grant.Token
}

// startBinary runs hopwire start with a login module.
func startBinary(t *testing.T, o broker.Options, module string) *broker.Broker {
	o.Plugins = plugins
	o.Attributes += ` populateJMSXUserID="true"`
	o.Flags = append(o.Flags, "-Djava.security.auth.login.config="+writeLogins(t, module))
	b := broker.Start(t, broker.Hopwire, o)
	t.Cleanup(func() { wantNoSecrets(t, b.Log(1<<20)) })
	return b
}

func TestKeycloaksTokensServeClientsABridgeAndTheConsole(t *testing.T) {
	t.Parallel()
	need.Slow(t)
	need.Chromium(t)
	script := filepath.Join(need.Node(t), "test", "signon.js")
	console := fmt.Sprintf("http://127.0.0.1:%d/", broker.FreePort(t))
	k := startKeycloak(t, console)
	hub := startBinary(t, broker.Options{Name: "hub", Protocols: []string{"auto"},
		Attributes: `peerGroups="apps"`, // the hub believes the JMSXUserID only of a trusted peer
		Flags:      []string{"--http", console, "--http-realm", "broker"}},
		idp.Recipe(t, "Keycloak", "https://login.example.com/realms/shop", k.issuer,
			consoleID, "console", "CONSOLE_SECRET", "s3cret-of-the-console")+
			fmt.Sprintf(" caCertificate=%q httpTimeout=60000", k.ca))
	edge := startBinary(t, broker.Options{Name: "edge", Connectors: []broker.Connector{{Name: "up",
		URI: broker.Static(hub), Attributes: fmt.Sprintf(`userName="orders" password=%q
		tokenEndpoint=%q tokenCaCertificate=%q`, idp.Secret, k.tokenEndpoint(), k.ca)}}}, fmt.Sprintf(
		`org.apache.activemq.artemis.spi.core.security.jaas.OIDCLoginModule sufficient provider=%q
		caCertificate=%q audience=hopwire identityPaths=azp rolesPaths="realm_access.roles"
		httpTimeout=60000`, k.issuer, k.ca))

	out, err := exec.CommandContext(t.Context(), "node", script, console, "olga", "s3cret-of-olga").
		CombinedOutput()
	const seen = "asks with code_challenge,nonce,state\nolga administers\n" +
		"scripts see the cookies \"\"\nsigned out\n"
	if err != nil || string(out) != seen {
		t.Errorf("the browser saw %s, %v\nwant %s", out, err, seen)
	}

	token, foreign := k.token(t, "orders"), k.token(t, "billing")
	next := subscribe(t, hub.Addr(), client.Queue("shared.in"))
	java, err := jms.Start(t, jms.V5).
		Dial(jms.ConnectOptions{URL: edge.URL(), User: "any", Password: token})
	must.OK(t, err)
	send := func() {
		java.Send("queue://shared.in", 1, "m{}")
		if m := next(); m.UserID != "orders" {
			t.Errorf("JMSXUserID is %q", m.UserID)
		}
	}
	send()
	k.stop()
	send()
	request(t, http.DefaultClient, get, console+sessionPath, "Authorization", "Bearer "+token).
		want(t, 403, "service-account-orders")
	address := fmt.Sprint("127.0.0.1:", hub.PortOf("auto"))
	next = subscribe(t, address, client.Topic("shared.news"))
	for name, login := range protocols {
		c, err := login(t, address, "carl", token)
		must.OK(t, err)
		must.OK(t, c.publish("shared.news"))
		if m := next(); m.UserID != "service-account-orders" {
			t.Errorf("%s: JMSXUserID is %q", name, m.UserID)
		}
		if _, err := login(t, address, "carl", foreign); err == nil {
			t.Errorf("%s accepts a token for another audience", name)
		}
	}
}
