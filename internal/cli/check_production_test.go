package cli

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"hopwire/test/kit/must"
)

// failedItems returns the items of the checklist that a file fails, without their common prefix.
func failedItems(t *testing.T, file string) (failed []string) {
	t.Helper()
	out, code := play(t, "check", "--production", "--json", file)
	var report struct {
		Production struct {
			Ready bool
			Items []struct {
				Rule   string
				Passed bool
			}
		}
	}
	must.OK(t, json.Unmarshal([]byte(out), &report))
	for _, item := range report.Production.Items {
		if !item.Passed {
			failed = append(failed, strings.TrimPrefix(item.Rule, "production-"))
		}
	}
	if ready := len(failed) == 0; report.Production.Ready != ready || (code == exitDone) != ready {
		t.Errorf("ready = %v and the exit code is %d, with the failed items %q",
			report.Production.Ready, code, failed)
	}
	return failed
}

// editFile replaces the first old in a file.
func editFile(t *testing.T, path, old, text string) {
	t.Helper()
	content := string(must.Get(os.ReadFile(path))(t))
	if !strings.Contains(content, old) {
		t.Fatalf("%s does not have %q", path, old)
	}
	must.OK(t, os.WriteFile(path, []byte(strings.Replace(content, old, text, 1)), 0o600))
}

func TestEachMistakeFailsItsItemOfTheChecklist(t *testing.T) {
	t.Parallel()
	const xml, store = "activemq.xml", `<kahaDB directory="${activemq.data}/store"/>`
	const md5OfPassword = "5f4dcc3b5aa765d61d8327deb882cf99"
	for _, c := range []struct{ file, old, text, want string }{
		{xml, store, `<kahaDB/>`, "store"},
		{xml, store, `<kahaDB directory="store"/>`, "store"},
		{xml, store, `<memoryPersistenceAdapter/>`,
			"store findings"}, // the storeLimit has no store
		{xml, `<tempUsage><tempUsage limit="2 gb"/></tempUsage>`, ``, "limits"},
		{xml, `limit="10 gb"`, `limit="0"`, "limits"},
		{xml, `mqtt+ssl://${host.listen}`, `mqtt://0.0.0.0`, "encryption"},
		{xml, `mqtt+ssl://${host.listen}`, `mqtt://localhost`, ""},
		{xml, `static:(${host.peers})`, `masterslave:(ssl://x:1,tcp://y:1)`, "encryption"},
		{xml, `static:(${host.peers})`, `dns://x:1`, "encryption"},
		{xml, `static:(${host.peers})`, `dns://x:1?transportType=ssl`, ""},
		{xml, `<simpleAuthenticationPlugin>`,
			`<simpleAuthenticationPlugin anonymousAccessAllowed="true">`, "login"},
		{xml, `${app.password}`, `x7Kq2mZ`, "login"},
		{xml, `${app.password}`, `x7Kq2mZp`, ""},
		{xml, `${app.password}`, `Change-Me`, "login"},
		{xml, `"app" password="${app.password}"`, `"Warehouse" password="Warehouse"`, "login"},
		{xml, `peerGroups="bridges"`, ``, "peers findings"},
		{xml, `<property name="users"`, `<property name="other"`, "console"},
		{xml, `<property name="keyStorePath"`, `<property name="other"`, "console"},
		{"console-users.properties", "prometheus: ", "user: user, user\n#", "console findings"},
		{"console-users.properties", "prometheus: ", "ann: x7Kq2mZ, admin\n#", "console"},
		{"console-users.properties", "prometheus: ", "ann: x7Kq2mZp, admin\n#", ""},
		{"console-users.properties", "prometheus: ", "ann: MD5:" + md5OfPassword + ", admin\n#",
			"console"},
		{xml, `schedulerSupport=`, `deleteAllMessagesOnStartup="true" schedulerSupport=`, "findings"},
		{xml, `schedulerSupport=`, `unknown=`, "findings"},
	} {
		conf := newCluster(t, "--mesh", "--hosts", "a,b") + "/b/conf/"
		editFile(t, conf+c.file, c.old, c.text)
		if got := strings.Join(failedItems(t, conf+xml), " "); got != c.want {
			t.Errorf("with %q for %q, the failed items are %q, want %q", c.text, c.old, got, c.want)
		}
	}
}

func TestAFileThatPassedTheChecklistOfAReleaseFailsOnlyWithStrict(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ file, old, text, risk string }{
		{"credentials.properties", "app.password=", "app.password=earlier\napp.password=",
			"more than one line"},
		{"activemq.xml", `limit="10 gb"`, `limit="1 gb"`, "storeLimit is above"},
		{"activemq.xml", "<policyEntries>",
			`<policyEntries><policyEntry queue="orders.>" duplicateWindow="600000"/>`,
			`lacks storeLimit="2 gb"`},
	} {
		conf := newCluster(t, "--replicated", "--hosts", "a,b,c") + "/b/conf/"
		editFile(t, conf+c.file, c.old, c.text)
		expect(t, exitDone, c.risk+`.*with --strict\nready for production\n\z`,
			"check", "--production", conf+"activemq.xml")
		expect(t, exitFailed, c.risk+`.*\nnot ready for production\n\z`,
			"check", "--production", "--strict", conf+"activemq.xml")
	}
	expect(t, exitUsage, `add --production`, "check", "--strict", "activemq.xml")
}

func TestAFileFromActiveMQFailsTheChecklistAndStaysServed(t *testing.T) {
	t.Parallel()
	file := simFile(t, "m.xml", `<broker><networkConnectors>
		<networkConnector uri="static:(tcp://hub:61616)"/></networkConnectors>
		<transportConnectors><transportConnector uri="tcp://0.0.0.0:61616"/></transportConnectors>
		</broker>`)
	want := strings.Fields("store limits encryption login rights peers network findings")
	if got := failedItems(t, file); !slices.Equal(got, want) {
		t.Errorf("failed items = %q, want %q", got, want)
	}
	expect(t, exitFailed, `m.xml:3: risk: .* has no TLS.*^FAILED .*\nnot ready for production\n\z`,
		"check", "--production", file)
	expect(t, exitDone, `\nserved\n\z`, "check", file)
}

func TestTheChecklistReadsTheLoginModules(t *testing.T) {
	t.Parallel()
	const jaas = "org.apache.activemq.jaas."
	const users = jaas + `PropertiesLoginModule required ` + jaas + `properties.user="u" ` + jaas +
		`properties.group="g";`
	const ldap = jaas + `LDAPLoginModule required authentication=none userBase="dc=a"` +
		` userSearchMatching="(uid={0})" connectionURL=`
	for _, c := range []struct{ modules, password, want string }{
		{users, "x7Kq2mZp", ""},
		{users, "admin", "login"},
		{users, `"x7Kq2mZp"`, "findings"},
		{users, `'x7Kq2mZp'`, ""}, // a risk that only --strict fails
		{users + jaas + "GuestLoginModule sufficient;", "x7Kq2mZp", "login"},
		{ldap + `"ldaps://a ldap://b";`, "", "encryption"},
		{ldap + `"ldap://b" connectionProtocol=ssl;`, "", ""},
	} {
		conf := newCluster(t, "--hosts", "a") + "/a/conf/"
		editFile(t, conf+"activemq.xml", "<simpleAuthenticationPlugin>",
			"<jaasAuthenticationPlugin/><!--")
		editFile(t, conf+"activemq.xml", "</simpleAuthenticationPlugin>", "-->")
		for name, text := range map[string]string{"login.config": "activemq-domain {" + c.modules + "};",
			"u": "ann=" + c.password, "g": "applications=ann"} {
			must.OK(t, os.WriteFile(conf+name, []byte(text), 0o600))
		}
		if got := strings.Join(failedItems(t, conf+"activemq.xml"), " "); got != c.want {
			t.Errorf("with %s the failed items are %q, want %q", c.modules, got, c.want)
		}
	}
}

// newReachableHost returns the conf directory of a new host, which every user can reach.
func newReachableHost(t *testing.T) (conf string) {
	t.Helper()
	dir := newCluster(t, "--hosts", "a")
	conf = dir + "/a/conf/"
	temporary := filepath.Dir(dir)
	for _, parent := range []string{conf, dir + "/a", dir, temporary, filepath.Dir(temporary)} {
		must.OK(t, os.Chmod(parent, 0o755))
	}
	return conf
}

func TestTheChecklistFindsAPasswordThatIsWrittenWithEscapes(t *testing.T) {
	t.Parallel()
	for file, password := range map[string]string{
		"activemq.xml":    "x7Kq&amp;2mZp",
		"host.properties": "${escaped}",
	} {
		conf := newReachableHost(t)
		editFile(t, conf+"activemq.xml", "${app.password}", password)
		editFile(t, conf+"host.properties", "host.listen=", `escaped=x7Kq\:2mZp`+"\nhost.listen=")
		must.OK(t, os.Chmod(conf+file, 0o644))
		if got := failedItems(t, conf+"activemq.xml"); !slices.Equal(got, []string{"secrets"}) {
			t.Errorf("failed items = %q with a password in a readable %s, want secrets", got, file)
		}
	}
}

func TestTheChecklistReadsThePermissionsInADirectory(t *testing.T) {
	t.Parallel()
	for url, want := range map[string]string{
		"ldap://b":  "encryption secrets",
		"ldaps://b": "secrets",
	} {
		file := newReachableHost(t) + "activemq.xml"
		editFile(t, file, "<!-- Java clients subscribe to these when they connect. -->", "")
		editFile(t, file, "<authorizationMap>", `<cachedLDAPAuthorizationMap connectionURL="`+url+
			`" connectionUsername="ann" connectionPassword="x7Kq2mZp"/><!--`)
		editFile(t, file, "</authorizationMap>", "-->")
		must.OK(t, os.Chmod(file, 0o644))
		if got := strings.Join(failedItems(t, file), " "); got != want {
			t.Errorf("with %s the failed items are %q, want %q", url, got, want)
		}
	}
}

func TestASecretFailsTheChecklistIfEveryUserCanReachAndReadIt(t *testing.T) {
	t.Parallel()
	conf := newReachableHost(t)
	secret := []string{"credentials.properties", "console-users.properties", "host.pem"}
	for _, name := range append(secret, "activemq.xml", "host.properties", "ca.pem") {
		must.OK(t, os.Chmod(conf+name, 0o644))
		got := slices.Contains(failedItems(t, conf+"activemq.xml"), "secrets")
		if want := slices.Contains(secret, name); got != want {
			t.Errorf("a readable %s fails the item: %v, want %v", name, got, want)
		}
		must.OK(t, os.Chmod(conf+name, 0o640))
	}
	must.OK(t, os.Chmod(conf+"host.pem", 0o644))
	must.OK(t, os.Chmod(conf, 0o750))
	if got := failedItems(t, conf+"activemq.xml"); got != nil {
		t.Errorf("failed items = %q in a private directory, want none", got)
	}
}

func TestOneBrokerOfAMeshWithoutRoamingClientsIsARisk(t *testing.T) {
	t.Parallel()
	dir := newCluster(t, "--mesh", "--hosts", "a,b,c")
	editFile(t, dir+"/b/conf/activemq.xml", `roamingClients="true"`, ``)
	files := must.Get(filepath.Glob(dir + "/*/conf/activemq.xml"))(t)
	expect(t, exitDone, `b/conf/activemq.xml:\d+: risk: this broker lacks roamingClients.* 1 risk\b`,
		append([]string{"check"}, files...)...)
}

func TestAHostWithAnOutdatedPasswordIsNotReady(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{"--replicated", "--mesh"} {
		dir := newCluster(t, kind, "--hosts", "a,b,c")
		editFile(t, dir+"/a/conf/credentials.properties", "app.password=", "app.password=new")
		files := must.Get(filepath.Glob(dir + "/*/conf/activemq.xml"))(t)
		expect(t, exitFailed, `differ in their users.*\nnot ready for production\n\z`,
			append([]string{"check", "--production"}, files...)...)
	}
}
