package interop

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"hopwire/test/interop/broker"
	"hopwire/test/interop/jms"
	"hopwire/test/kit/certs"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/slapd"
	"hopwire/test/kit/wait"
)

// putFiles writes files beside a broker's activemq.xml. In them, @ stands for ActiveMQ's JAAS
// package.
func putFiles(t *testing.T, b *broker.Broker, files map[string]string) {
	t.Helper()
	for name, text := range files {
		text = strings.ReplaceAll(text, "@", "org.apache.activemq.jaas.")
		must.OK(t, os.WriteFile(filepath.Join(b.Dir(), name), []byte(text), 0o600))
	}
}

// probedQueues are named after the group or user that may write to them. The group "any" is *.
var probedQueues = []string{"any", "users", "senders", "staff", "readers", "guests", "amy"}

func probedPermissions() string {
	text := `<authorizationPlugin><map><authorizationMap><authorizationEntries>` +
		`<authorizationEntry topic="ActiveMQ.Advisory.>" read="*" write="*" admin="*"/>` +
		`<authorizationEntry queue=">" read="*" admin="*"/><authorizationEntry queue="any" write="*"/>` +
		`<authorizationEntry queue="amy" write="amy" ` +
		`groupClass="org.apache.activemq.jaas.UserPrincipal"/>`
	for _, group := range probedQueues[1:6] {
		text += `<authorizationEntry queue="` + group + `" write="` + group + `"/>`
	}
	return text + `</authorizationEntries></authorizationMap></map></authorizationPlugin>`
}

// probe logs in, and returns the refusal or the queues that the user may write to.
func probe(d *jms.Driver, o jms.ConnectOptions) string {
	c, err := d.Dial(o)
	if err != nil {
		return err.Error()
	}
	defer c.Close()
	var writable []string
	s := c.Session(jms.Auto)
	for _, q := range probedQueues {
		if _, err := s.TrySend(jms.SendOptions{Dest: "queue://" + q, N: 1, Body: "x"}); err == nil {
			writable = append(writable, q)
		}
	}
	return fmt.Sprint(writable)
}

func TestLoginFilesInJavasEncodingGiveTheSameUsersAsInActiveMQ(t *testing.T) {
	need.Slow(t)
	t.Parallel()
	long := strings.Repeat("x", 1100)
	eachKind(t, oneBroker(func(t *testing.T, k broker.Kind) {
		d := jms.Start(t, jms.V5)
		b := broker.New(t, k, broker.Options{
			Plugins: probedPermissions() + `<jaasAuthenticationPlugin configuration="realm"/>`})
		putFiles(t, b, map[string]string{
			"login.config": `realm { @PropertiesLoginModule required
				@properties.user=users @properties.group=groups; };`,
			"users": "orders=secret1\nbilling=Gr\xfc\xdfe2\nb\xfcro=secret3\nlast=caf\xe9\n" +
				"control=\x80\x9f\nlong=" + long + "\xe9\n",
			"groups": "staff=orders,b\xfcro,billing,last,control,long\n"})
		b.Restart()
		for user, password := range map[string]string{"orders": "secret1", "billing": "Grüße2",
			"büro": "secret3", "last": "café", "control": "\u0080\u009f", "long": long + "é"} {
			got := probe(d, jms.ConnectOptions{URL: b.URL(), User: user, Password: password})
			if got != "[any staff]" {
				t.Errorf("%s: %s", user, got)
			}
		}
	}))
}

func TestJAASLetsTheSameUsersInAsInActiveMQ(t *testing.T) {
	need.Slow(t)
	t.Parallel()
	directory := slapd.New(t, nil).Start()
	const invalid = "] or password is invalid."
	eachKind(t, oneBroker(func(t *testing.T, k broker.Kind) {
		d := jms.Start(t, jms.V5)
		// Of several authentication plugins, the last one counts.
		b := broker.New(t, k, broker.Options{
			Plugins: users + probedPermissions() + `<jaasAuthenticationPlugin configuration="a realm"/>`})
		putFiles(t, b, map[string]string{"login.config": `/* three kinds of users */ "a realm" {
			@PropertiesLoginModule Sufficient reload=true baseDir="${activemq.base}${/}"
				@properties.user="u\163ers" @properties.group=groups.properties; / a comment
			@LDAPLoginModule sufficient connectionURL="` + directory.URL + `" ` + slapd.Options + `;
			@GuestLoginModule optional credentialsInvalidate=true; };`,
			"users": "amy=a\nbob : b \nlone=l", "groups.properties": "users=amy, bob\nstaff=bob"})
		b.Restart()
		expect := func(user, password, want string) {
			t.Helper()
			got := probe(d, jms.ConnectOptions{URL: b.URL(), User: user, Password: password})
			if !strings.Contains(got, want) {
				t.Errorf("%q with %q: %s, want %s", user, password, got, want)
			}
		}
		expect("amy", "a", "[any users amy]")
		expect("bob", "b ", "[any staff]")
		expect("lone", "l", "[any]")
		expect("dora", "secret", "[any senders staff]")
		expect("a*(b)", "secret", "[any readers]")
		expect("", "", "[any guests]")
		if k.Real() { // Hopwire takes an empty password for none
			expect("amy", "", "[amy"+invalid)
		} else {
			expect("amy", "", "[any guests]")
		}
		expect("bob", "b", "[bob"+invalid)
		expect("dora", "wrong", "[dora"+invalid)
		expect("dor*", "secret", "[dor*"+invalid)
		expect("net", "secret", "[net"+invalid)
		putFiles(t, b, map[string]string{"users": "new=n", "groups.properties": "readers=new"})
		later := time.Now().Add(time.Hour) // ActiveMQ compares the time with that of its last read
		for _, name := range []string{"users", "groups.properties"} {
			must.OK(t, os.Chtimes(filepath.Join(b.Dir(), name), later, later))
		}
		expect("new", "n", "[any readers]")
		expect("amy", "a", "[amy"+invalid)
	}))
}

func TestADuplexBridgeLogsInThroughJAAS(t *testing.T) {
	need.Slow(t)
	t.Parallel()
	mostPairs(t, func(t *testing.T, p pair) {
		d := jms.Start(t, jms.V5)
		start := func(k broker.Kind, o broker.Options) *broker.Broker {
			o.Plugins = `<jaasAuthenticationPlugin/>` + probedPermissions()
			b := broker.New(t, k, o)
			putFiles(t, b, map[string]string{"user": "link=secret", "group": "users=link\nstaff=link",
				"login.config": `activemq-domain { @PropertiesLoginModule required; };`})
			b.Restart()
			return b
		}
		b := start(p.b, broker.Options{Name: "b"})
		a := start(p.a, broker.Options{Name: "a", Connectors: []broker.Connector{{Name: "link",
			URI: broker.Static(b) + quick, Attributes: `duplex="true" userName="link" password="secret"`}}})
		var conns []*jms.Conn
		for _, on := range []*broker.Broker{a, b} {
			c, err := d.Dial(jms.ConnectOptions{URL: on.URL(), User: "link", Password: "secret"})
			must.OK(t, err)
			conns = append(conns, c)
		}
		for i, queue := range []string{"queue://users", "queue://staff"} {
			got := conns[1-i].Consumer(queue)
			conns[i].Send(queue, 3, "m{}")
			got.Wait(3, wait.Timeout)
		}
	})
}

// shellLoop runs each line of its input as a command of ActiveMQ's, in one JVM.
const shellLoop = `public class Loop {
	public static void main(String[] none) throws Exception {
		for (String line : new String(System.in.readAllBytes(), "UTF-8").split("\n"))
			org.apache.activemq.console.command.ShellCommand.main(line.split(" "), System.in, System.out);
	}
}`

func TestEncryptAndDecryptAreInterchangeableWithActiveMQs(t *testing.T) {
	need.Slow(t)
	t.Parallel()
	const plain = "sixteen-bytes-ä"
	jars, source := need.ActiveMQ6(t), filepath.Join(t.TempDir(), "Loop.java")
	must.OK(t, os.WriteFile(source, []byte(shellLoop), 0o600))
	results := func(c *exec.Cmd) (texts []string) {
		out, err := c.CombinedOutput()
		for line := range strings.Lines(string(out)) {
			if _, text, ok := strings.Cut(line, "crypted text: "); ok {
				texts = append(texts, strings.TrimSpace(text))
			}
		}
		if err != nil || len(texts) == 0 {
			t.Fatalf("%v: %v\n%s", c.Args, err, out)
		}
		return texts
	}
	hopwire := func(line string) string {
		return results(broker.Command(t, strings.Fields(line)...))[0]
	}
	flags := []string{" --password key --input "}
	algorithms := []string{"MD5AndTripleDES", "SHA1AndDESede"}
	for _, hash := range []string{"1", "224", "256", "384", "512"} {
		algorithms = append(algorithms, "HmacSHA"+hash+"AndAES_128", "HmacSHA"+hash+"AndAES_256")
	}
	for _, a := range algorithms {
		flags = append(flags, " --algorithm PBEWith"+a+flags[0])
	}
	var lines []string
	for _, f := range flags {
		lines = append(lines, "encrypt"+f+plain, "decrypt"+f+hopwire("encrypt"+f+plain))
	}
	java := exec.Command("java", "-XX:TieredStopAtLevel=1", "-Dfile.encoding=UTF-8",
		"-Dstdout.encoding=UTF-8", "-cp", filepath.Join(jars, "*"), source)
	java.Stdin = strings.NewReader(strings.Join(lines, "\n"))
	theirs := results(java)
	if len(theirs) != len(lines) {
		t.Fatalf("ActiveMQ answers %d commands with %q", len(lines), theirs)
	}
	for i, f := range flags {
		if ours := hopwire("decrypt" + f + theirs[2*i]); ours != plain || theirs[2*i+1] != plain {
			t.Errorf("%s: Hopwire decrypts to %q, and ActiveMQ to %q", f, ours, theirs[2*i+1])
		}
	}
}

// secured starts a broker that has a second, TLS listener, on which it knows certificates. It
// returns that listener's URL.
func secured(t *testing.T, k broker.Kind, name string, ca *certs.Identity,
	connectors ...broker.Connector) (*broker.Broker, string) {
	url := fmt.Sprint("ssl://localhost:", broker.FreePort(t))
	b := broker.New(t, k, broker.Options{Name: name, Connectors: connectors,
		Attributes: `populateJMSXUserID="true"`,
		Plugins:    `<jaasDualAuthenticationPlugin/>` + probedPermissions(),
		Elements:   certs.SSLContext(t, ca.Issue("CN="+name+", O=Shop", certs.Loopback), ca)})
	text, err := os.ReadFile(filepath.Join(b.Dir(), "activemq.xml"))
	must.OK(t, err)
	listener := `<transportConnector name="ssl" uri="` + url + `?needClientAuth=true"/>`
	putFiles(t, b, map[string]string{
		"activemq.xml": strings.Replace(string(text), "</transportConnectors>",
			listener+"</transportConnectors>", 1),
		"login.config": `activemq-domain { @PropertiesLoginModule required; };
			activemq-ssl-domain { @TextFileCertificateLoginModule required
				@textfiledn.user=subjects @textfiledn.group=group; };`,
		"user": "app=secret", "subjects": "a=CN=a, O=Shop\nothers=/CN=[b-z]+, O=Shop/",
		"group": "users=app,a,others\nstaff=app,a,others"})
	b.Restart()
	return b, url
}

func TestBridgesLogInByCertificate(t *testing.T) {
	need.Slow(t)
	t.Parallel()
	ca := certs.NewCA(t, "ca")
	mostPairs(t, func(t *testing.T, p pair) {
		d := jms.Start(t, jms.V5)
		connector := func(url, queue, attributes string) broker.Connector {
			return broker.Connector{Name: queue, URI: "static:(" + url + ")" + quick, Attributes: attributes,
				Elements: `<dynamicallyIncludedDestinations><queue physicalName="` + queue +
					`"/></dynamicallyIncludedDestinations>`}
		}
		b, url := secured(t, p.b, "b", ca)
		a, _ := secured(t, p.a, "a", ca, connector(url, "users", ""),
			connector(url, "staff", `duplex="true"`))
		login := func(on *broker.Broker) *jms.Conn {
			c, err := d.Dial(jms.ConnectOptions{URL: on.URL(), User: "app", Password: "secret"})
			must.OK(t, err)
			return c
		}
		atA, atB := login(a), login(b)
		forwarded, returned := atB.Consumer("queue://users"), atA.Consumer("queue://staff")
		atA.Send("queue://users", 3, "m{}")
		atB.Send("queue://staff", 3, "m{}")
		forwarded.Wait(3, wait.Timeout)
		returned.Wait(3, wait.Timeout)

		client := func(name string, args ...string) (string, error) {
			out, err := broker.Command(t, append(args, "--brokerUrl", url,
				"--trustStore", certs.File(t, "ca.pem", ca.CertificatePEM()),
				"--keyStore", certs.File(t, "own.pem", ca.Issue(name).PEM()))...).CombinedOutput()
			return string(out), err
		}
		send := []string{"producer", "--destination", "queue://users", "--messageCount", "1"}
		out, err := client("CN=c, O=Other", send...)
		if err == nil || !strings.Contains(out, "is invalid") {
			t.Errorf("an unknown certificate: %v\n%s", err, out)
		}
		if out, err := client("CN=c, O=Shop", send...); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		if got := forwarded.Wait(4, wait.Timeout)[3].Prop("JMSXUserID"); got != "CN=c, O=Shop" {
			t.Errorf("JMSXUserID is %q", got)
		}
	})
}
