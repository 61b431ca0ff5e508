package mesh

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"hopwire"
	"hopwire/client"
	"hopwire/test/kit/certs"
	"hopwire/test/kit/inproc"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/slapd"
	"hopwire/test/kit/wait"
)

// put writes a file beside the broker's activemq.xml. In it, @ stands for ActiveMQ's JAAS package.
func (n *node) put(name, text string) {
	path := filepath.Join(filepath.Dir(n.file), name)
	text = strings.ReplaceAll(text, "@", "org.apache.activemq.jaas.")
	must.OK(n.t, os.WriteFile(path+".new", []byte(text), 0o600))
	must.OK(n.t, os.Rename(path+".new", path))
}

// as returns the broker's URL for a user whose password is "secret".
func (n *node) as(user string) string {
	return n.url + "?jms.password=secret&jms.userName=" + user
}

// permissionsTo returns an authorizationPlugin. Every user may create every destination.
func permissionsTo(read, write string) string {
	return fmt.Sprintf(`<authorizationPlugin><map><authorizationMap><authorizationEntries>
		<authorizationEntry queue=">" read="%s" write="%s" admin="*"/>
		<authorizationEntry topic="ActiveMQ.Advisory.>" read="*" admin="*"/>
		</authorizationEntries></authorizationMap></map></authorizationPlugin>`, read, write)
}

// simpleUsers returns a plugin with users that are each in a group of their own name.
func simpleUsers(names ...string) string {
	text := `<simpleAuthenticationPlugin><users>`
	for _, name := range names {
		text += `<authenticationUser username="` + name + `" password="secret" groups="` + name + `"/>`
	}
	return text + `</users></simpleAuthenticationPlugin>`
}

func (n *node) reloading(plugins string) *node {
	n.elements = `<plugins><runtimeConfigurationPlugin checkPeriod="100"/>` + plugins + `</plugins>`
	n.write()
	return n
}

func (a *app) trySend() error {
	p, err := a.session.Producer(bound(a.t), client.Queue("q"))
	if err != nil {
		return err
	}
	return p.Send(bound(a.t), client.NewText("x"))
}

func (a *app) isDisconnected() {
	a.t.Helper()
	wait.For(a.t, wait.Timeout, "disconnected", func() (string, bool) {
		_, err := a.Session(bound(a.t), client.AutoAck)
		return "connected", err != nil
	})
}

func invalidLogin(t *testing.T, url string) {
	t.Helper()
	c, err := client.Dial(bound(t), url)
	if err == nil {
		_ = c.Close(t.Context())
	}
	if err == nil || !strings.HasSuffix(err.Error(), "or password is invalid.") {
		t.Errorf("%s: %v", url, err)
	}
}

func TestChangedPermissionsApplyToConnectedClients(t *testing.T) {
	users := simpleUsers("amy", "bob", "cy")
	a := plan(t, "a").reloading(users + permissionsTo("amy,bob", "cy")).start()
	amy, bob, cy := dial(t, a.as("amy")), dial(t, a.as("bob")), dial(t, a.as("cy"))
	take := amy.consume("queue://q")
	bob.consume("queue://other")
	p, err := cy.session.Producer(bound(t), client.Queue("q"))
	must.OK(t, err)
	must.OK(t, p.Send(bound(t), client.NewText("x")))
	if amy.trySend() == nil {
		t.Fatal("amy may send")
	}
	a.reloading(users + permissionsTo("amy", "amy")).logs("permissions changed")
	bob.isDisconnected()
	err = p.Send(bound(t), client.NewText("x"))
	if !strings.Contains(fmt.Sprint(err), "not authorized") {
		t.Errorf("an open producer has kept its right: %v", err)
	}
	must.OK(t, amy.trySend())
	take(2)
	a.reloading(simpleUsers("amy", "dan") + permissionsTo("amy", "amy"))
	cy.isDisconnected()
	invalidLogin(t, a.as("cy"))
	dial(t, a.as("dan"))
	must.OK(t, amy.trySend())
	if strings.Contains(a.log.String(), "not applied") {
		t.Error(a.log.String())
	}
	a.reloading("").logs("restart the broker to apply the change of plugins")
	invalidLogin(t, a.url)
}

func TestChangedPermissionsApplyToBothHalvesOfADuplexBridge(t *testing.T) {
	users := simpleUsers("app", "link")
	both := users + permissionsTo("app,link", "*")
	hub := plan(t, "hub").reloading(both).start()
	a := plan(t, "a").reloading(both)
	a.link(static(hub), `duplex="true" userName="link" password="secret"`).start()
	for _, c := range [][2]*node{{hub, a}, {a, hub}} {
		from, to := c[0], c[1]
		take := dial(t, to.as("app")).consume("queue://" + from.name)
		from.demanded("queue://"+from.name, 1)
		from.reloading(users + permissionsTo("app", "*")).logs("User link is not authorized to read")
		dial(t, from.as("app")).send("queue://"+from.name, 1)
		if d := from.destination("queue://" + from.name); d.Networks != 0 {
			t.Errorf("%s still forwards: %+v", from.name, d)
		}
		from.reloading(both)
		take(1)
	}
}

func TestAUserWhoLeavesAGroupIsDisconnected(t *testing.T) {
	a := plan(t, "a")
	a.elements = `<plugins><jaasAuthenticationPlugin/>` + permissionsTo("g", "g") + `</plugins>`
	a.put("login.config", `activemq-domain { @PropertiesLoginModule required reload=true; };`)
	a.put("user", "amy=secret\nbob=secret")
	a.put("group", "g=amy,bob")
	amy, bob := dial(t, a.start().as("amy")), dial(t, a.as("bob"))
	must.OK(t, bob.trySend())
	a.put("group", "g=amy")
	bob.isDisconnected()
	if dial(t, a.as("bob")).trySend() == nil {
		t.Error("bob may still send")
	}
	must.OK(t, amy.trySend())
}

// heldLogin begins a login, and waits until the broker holds it. admitted waits for its success.
func heldLogin(t *testing.T, n *node, user string) (admitted func()) {
	ctx := bound(t)
	result := make(chan error, 1)
	go func() {
		conn, err := client.Dial(ctx, n.as(user))
		if err == nil {
			err = conn.Close(ctx)
		}
		result <- err
	}()
	n.logs("the login is held")
	return func() { must.OK(t, <-result) }
}

func TestABridgeWaitsForADirectoryThatIsDownAtTheStart(t *testing.T) {
	directory := slapd.New(t, nil)
	b, a := plan(t, "b").start(), plan(t, "a")
	a.elements = `<plugins><jaasAuthenticationPlugin/>` +
		permissionsTo("staff", "staff") + `</plugins>`
	a.put("login.config", `activemq-domain { @LDAPLoginModule required connectionURL="`+
		directory.URL+`" `+slapd.Options+`; };`)
	a.link(static(b), `userName="dora" password="secret"`).start()
	a.logs("its own broker cannot check its login")
	admitted := heldLogin(t, a, "dora")
	a.logs("cannot connect")
	directory.Start()
	admitted()
	crosses(t, a.as("dora"), b.url)
	directory.Pause()
	b.stop()
	b.start()
	until(t, "CONNECTING", func() string { return a.Bridges()[0].State })
	a.stop()
}

func TestABridgeReturnsAfterItsPeerCouldNotCheckItsLogin(t *testing.T) {
	directory := slapd.New(t, nil)
	a, b := plan(t, "a"), plan(t, "b").with("connectionTimeout=3000")
	b.elements = `<plugins><jaasAuthenticationPlugin/></plugins>`
	b.put("login.config", `activemq-domain { @LDAPLoginModule required connectionURL="`+
		directory.URL+`" `+slapd.Options+`; };`)
	a.link(static(b.start()), `userName="dora" password="secret"`).start()
	a.logs("cannot check the login now")
	if bridge := a.Bridges()[0]; bridge.LoginRefused {
		t.Errorf("the bridge blames its password: %s", bridge.Error)
	}
	directory.Start()
	crosses(t, a.url, b.as("dora"))
}

func TestLDAPSTrustsOnlyTheTrustStoreOfTheJVM(t *testing.T) {
	ca := certs.NewCA(t, "ca")
	// Java finds the host name in the common name, which crypto/tls does not.
	directory := slapd.New(t, ca.Issue("CN=localhost").PEM()).Start()
	url := strings.Replace(directory.URL, "127.0.0.1", "localhost", 1)
	trust := certs.File(t, "trust.jks", certs.JKS(nil, certs.NewCA(t, "another")))
	a := plan(t, "a")
	t.Setenv("ACTIVEMQ_OPTS", "-Djavax.net.ssl.trustStore="+trust+" -Ddirectory="+url+
		" -Djava.security.auth.login.config=file:"+filepath.Dir(a.file)+"/jaas.conf")
	a.elements = `<plugins><jaasAuthenticationPlugin/></plugins>`
	a.put("jaas.conf", `activemq-domain { @LDAPLoginModule required connectionURL="${directory}" `+
		slapd.Options+`; };`)
	admitted := heldLogin(t, a.start(), "dora")
	a.logs("unknown issuer")
	must.OK(t, os.WriteFile(trust, certs.JKS(nil, ca), 0o600))
	admitted()
}

func TestABridgeLogsInToBothBrokersByCertificate(t *testing.T) {
	ca := certs.NewCA(t, "ca")
	app := ca.ClientConfig(ca.Issue("CN=app"))
	prepare := func(name, known string) *node {
		n := plan(t, name).secure(ca.Issue("CN="+name, certs.Loopback), ca).with("needClientAuth=true")
		n.elements += `<plugins><jaasDualAuthenticationPlugin/>` + permissionsTo("g", "g") + `</plugins>`
		n.put("login.config", `activemq-ssl-domain { @TextFileCertificateLoginModule required
			reload=true @textfiledn.user=dns @textfiledn.group=groups; };`)
		n.put("dns", known)
		n.put("groups", "g=app,peer")
		return n
	}
	hub := prepare("hub", "app=CN=app").start()
	a := prepare("a", "app=CN=app").link(static(hub), `duplex="true"`).start()
	a.logs("has no user for the certificate CN=hub")
	a.put("dns", "app=CN=app\npeer=CN=hub")
	hub.logs("has no user for the certificate CN=a")
	if strings.Contains(a.log.String(), "certificate CN=a") {
		t.Errorf("the peer learns the reason: %s", a.log.String())
	}
	hub.put("dns", "app=CN=app\npeer=CN=a")
	pass(t, dialTLS(t, a.url, app), dialTLS(t, hub.url, app), "up", "x")
	pass(t, dialTLS(t, hub.url, app), dialTLS(t, a.url, app), "down", "x")
	a.put("dns", "app=CN=app")
	a.shows("down")
}

// The example of docs/security/security.md runs as it is, apart from its ports.
func TestTheExampleOfASecuredNetworkRuns(t *testing.T) {
	need.OpenSSL(t)
	dir := t.TempDir()
	must.OK(t, os.CopyFS(dir, os.DirFS("../../examples/secure")))
	out, err := exec.Command("sh", filepath.Join(dir, "make-keys.sh")).CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	hub, shop := plan(t, "hub"), plan(t, "shop")
	port := func(n *node) string { return n.url[strings.LastIndexByte(n.url, ':')+1:] }
	ports := strings.NewReplacer("61616", port(hub), "61617", port(plan(t, "tls")),
		"61626", port(shop))
	for _, n := range []*node{hub, shop} {
		file := filepath.Join(dir, n.name+".xml")
		text, err := os.ReadFile(file)
		must.OK(t, err)
		must.OK(t, os.WriteFile(file, []byte(ports.Replace(string(text))), 0o600))
		s, err := hopwire.Load(file, hopwire.Options{NoControl: true, Log: inproc.Log(&n.log)})
		must.OK(t, err)
		if warnings, err := s.Check(); err != nil || len(warnings) > 0 {
			t.Errorf("%s: %v, %v", n.name, warnings, err)
		}
		n.Broker = inproc.Run(t, s)
	}
	const login = "?jms.userName=app&jms.password=change-me"
	pass(t, dial(t, shop.url+login), dial(t, hub.url+login), "orders.new", "x")
	pass(t, dial(t, hub.url+login), dial(t, shop.url+login), "orders.done", "x")
	invalidLogin(t, hub.url)
	if dial(t, hub.url+login).trySend() == nil {
		t.Error("the application may send to any queue")
	}
}

func TestFailedLoginsAreSlowedOverSeveralConnections(t *testing.T) {
	a := plan(t, "a").reloading(simpleUsers("amy")).start()
	began := time.Now()
	var all sync.WaitGroup
	for i := range 12 { // two more than the budget
		all.Go(func() { invalidLogin(t, a.as(fmt.Sprint("nobody", i))) })
	}
	all.Wait()
	if took := time.Since(began); took < time.Second {
		t.Errorf("12 failures took only %v", took)
	}
	dial(t, a.as("amy"))
}
