package server

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"hopwire/internal/bridge"
	"hopwire/internal/config"
	"hopwire/internal/domain/message"
	"hopwire/internal/security"
	"hopwire/test/kit/need"
)

func TestAGuessedBaseIsReported(t *testing.T) {
	for _, c := range []struct {
		folder, value string
		env, define   string
		want          string
	}{
		{"main", "${activemq.data}", "", "", "is assumed to be DIR/main, the file's directory"},
		{"main", "${activemq.base}/x", "", "", "is assumed to be DIR/main, the file's directory"},
		{"main", "${activemq.conf}", "", "", ""},
		{"main", "data", "", "", ""},
		{"conf", "${activemq.data}", "", "", ""},
		{"main", "${activemq.data}", "DIR/b", "", ""},
		{"main", "${activemq.data}", "", "DIR/b", ""},
	} {
		t.Run(c.folder, func(t *testing.T) {
			dir := t.TempDir()
			in := func(text string) string { return strings.ReplaceAll(text, "DIR", dir) }
			t.Setenv("ACTIVEMQ_BASE", in(c.env))
			folder := filepath.Join(dir, c.folder)
			if err := os.Mkdir(folder, 0o700); err != nil {
				t.Fatal(err)
			}
			text := `<beans><bean class="org.springframework.beans.factory.config.` +
				`PropertyPlaceholderConfigurer"/><broker dataDirectory="` + c.value + `"/></beans>`
			o := Options{}
			if c.define != "" {
				o.Defines = map[string]string{"activemq.base": in(c.define)}
			}
			s, err := Parse(filepath.Join(folder, "activemq.xml"), text, o)
			if err != nil {
				t.Fatal(err)
			}
			got := s.GuessedBase()
			if !strings.Contains(got, in(c.want)) || (got == "") != (c.want == "") {
				t.Errorf("%q, want %q", got, in(c.want))
			}
		})
	}
}

func TestTheBaseOfADebianInstanceIsNamed(t *testing.T) {
	t.Setenv("ACTIVEMQ_BASE", "")
	text := `<beans><bean class="org.springframework.beans.factory.config.` +
		`PropertyPlaceholderConfigurer"/><broker dataDirectory="${activemq.data}"/></beans>`
	s, err := Parse("/etc/activemq/instances-enabled/main/activemq.xml", text, Options{})
	if err != nil {
		t.Fatal(err)
	}
	const want = "ACTIVEMQ_BASE=/var/lib/activemq/main or -D activemq.base=/var/lib/activemq/main"
	if got := s.GuessedBase(); !strings.Contains(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
}

func TestABridgeToItsOwnListenerIsReported(t *testing.T) {
	host, err := os.Hostname()
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		listens, dials string
		warns          bool
	}{
		{"0.0.0.0:61616", "localhost:61616", true},
		{"0.0.0.0:61616", "127.0.0.1:61616", true},
		{"0.0.0.0:61616", host + ":61616", true},
		{"127.0.0.1:61616", "localhost:61616", true},
		{"0.0.0.0:61616", "localhost:61617", false},
		{"0.0.0.0:61616", "192.0.2.7:61616", false},
		{"127.0.0.1:61616", "hub:61616", false},
	} {
		s, err := load(t, `persistent="false"`, `<networkConnectors><networkConnector name="up"`+
			` uri="static:(tcp://`+c.dials+`)"/></networkConnectors><transportConnectors>`+
			`<transportConnector name="in" uri="tcp://`+c.listens+`"/></transportConnectors>`)
		if err != nil {
			t.Fatal(err)
		}
		want := "network connector up: tcp://" + c.dials + " is this broker itself (line "
		if got := warnings(t, s); strings.Contains(got, want) != c.warns {
			t.Errorf("%s dialled by who listens at %s: %s", c.dials, c.listens, got)
		}
	}
}

func TestARelativeOrLockedStoreDirectoryIsReported(t *testing.T) {
	t.Setenv("TMPDIR", need.ShortDir(t))
	t.Chdir(t.TempDir())
	s, err := load(t, `dataDirectory="data"`, "")
	if err != nil {
		t.Fatal(err)
	}
	if s.Relative() != "data/b/KahaDB" || s.InUse() {
		t.Errorf("it begins at %q, in use %t", s.Relative(), s.InUse())
	}
	b, err := s.Open(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer end(t, b)
	if !s.InUse() {
		t.Error("the folder of a running broker is not in use")
	}
	if s, err = load(t, `dataDirectory="`+t.TempDir()+`"`, ""); err != nil || s.Relative() != "" {
		t.Errorf("a whole path begins at %q, %v", s.Relative(), err)
	}
	if s, err = load(t, `persistent="false"`, ""); err != nil || s.Relative() != "" || s.InUse() {
		t.Errorf("no store begins at %q, %v", s.Relative(), err)
	}
}

func TestALimitAboveTheFreeSpaceIsReported(t *testing.T) {
	for limit, above := range map[string]bool{"8000000 gb": true, "1 b": false, "0": false} {
		s, err := load(t, `dataDirectory="`+t.TempDir()+`"`, `<systemUsage><systemUsage><storeUsage>`+
			`<storeUsage limit="`+limit+`"/></storeUsage><tempUsage><tempUsage limit="`+limit+
			`"/></tempUsage></systemUsage></systemUsage>`)
		if err != nil {
			t.Fatal(err)
		}
		if l := s.Limits(); l.StoreFree > 0 != above || l.TempFree > 0 != above {
			t.Errorf("of %s the disks have %d and %d", limit, l.StoreFree, l.TempFree)
		}
	}
}

// A renamed broker gets a new store directory, so its old messages seem lost.
func TestANewStoreBesideAnUnusedOneIsReported(t *testing.T) {
	t.Setenv("TMPDIR", need.ShortDir(t))
	data := t.TempDir()
	setup := func(name, content string) *Setup { return named(t, name, data, content) }
	reported := func(s *Setup) string { return warnings(t, s) }
	stopped := func(s *Setup) {
		t.Helper()
		b, err := s.Start(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		end(t, b)
	}
	for _, other := range []string{"empty", "java/KahaDB"} { // no stores of ours
		if err := os.MkdirAll(filepath.Join(data, other), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	if got := reported(setup("shop-new", "")); got != "" {
		t.Errorf("for the first broker, got %q", got)
	}
	stopped(setup("shop-new", ""))
	before, err := os.ReadFile(filepath.Join(data, "shop-new", "KahaDB", "lock"))
	if err != nil {
		t.Fatal(err)
	}
	shop := setup("shop", "")
	want := ": the store " + filepath.Join(data, "shop", "KahaDB") + " is new, and no running broker" +
		" uses " + filepath.Join(data, "shop-new", "KahaDB") + ": if this broker was renamed, it does" +
		" not see its old messages; restore the brokerName, or name the old store as the directory of" +
		" <kahaDB>"
	if got := reported(shop); got != shop.config.Broker().Pos.String()+want {
		t.Errorf("for a new name, got %q, want %q", got, want)
	}
	after, err := os.ReadFile(filepath.Join(data, "shop-new", "KahaDB", "lock"))
	if err != nil || string(before) != string(after) {
		t.Errorf("the lock had %q and has %q, %v", before, after, err)
	}
	if got := reported(setup("shop", `<persistenceAdapter><kahaDB directory="`+t.TempDir()+
		`/own"/></persistenceAdapter>`)); got != "" {
		t.Errorf("for a directory that is named, got %q", got)
	}
	old := setup("shop-new", "")
	shop.ShareProcessWith(shop, old)
	if got := reported(shop); got != "" {
		t.Errorf("for a broker of the same process, got %q", got)
	}
	b, err := old.Start(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if got := reported(setup("shop", "")); got != "" {
		t.Errorf("for a broker that runs, got %q", got)
	}
	end(t, b)
	stopped(shop)
	if got := reported(setup("shop", "")); got != "" {
		t.Errorf("for a directory that is not new, got %q", got)
	}
	if got := reported(setup("third", "")); !strings.Contains(got, "no running broker uses "+
		filepath.Join(data, "shop", "KahaDB")+", "+filepath.Join(data, "shop-new", "KahaDB")+": ") {
		t.Errorf("for two that do not run, got %q", got)
	}
}

// If brokers in the same data directory are running, a new one is not taken for a renamed one.
func TestANewStoreBesideRunningBrokersIsNotReported(t *testing.T) {
	t.Setenv("TMPDIR", need.ShortDir(t))
	data := t.TempDir()
	for _, name := range []string{"away", "runs"} {
		b, err := named(t, name, data, "").Start(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if name == "runs" {
			defer end(t, b)
			break
		}
		end(t, b)
	}
	if got := warnings(t, named(t, "new", data, "")); got != "" {
		t.Errorf("got %q", got)
	}
}

// lenient grants every permission.
// Without authentication a bridge has as few permissions as a client.
func TestAuthorizationLimitsABridgeWithoutAuthenticationToo(t *testing.T) {
	n, b := &config.Network{UserName: "net"}, &Broker{}
	if b.localLogin(&networkConnector{Network: n}) != nil {
		t.Error("without authorization a bridge logs in to its own broker")
	}
	var as *message.Principal
	b.identities.perms = &security.Map{}
	login := b.localLogin(&networkConnector{Network: n})
	login(bridge.Hello{}, func(p *message.Principal, _ error) { as = p })
	if as == nil || as.User != "" {
		t.Errorf("with authorization alone it is %+v", as)
	}
}

// Check reports this from the file alone, without a start.
func TestABridgeUserUnknownToItsOwnBrokerIsReported(t *testing.T) {
	const authorization = `<authorizationPlugin><map><authorizationMap><authorizationEntries>` +
		`<authorizationEntry queue=">" read="g" write="g" admin="g"/></authorizationEntries>` +
		`</authorizationMap></map></authorizationPlugin>`
	for _, c := range []struct {
		user, password, authorization string
		warns                         bool
	}{
		{"net", "secret", authorization, false}, {"other", "secret", authorization, true},
		{"net", "mistyped", authorization, true}, {"", "", authorization, true}, {"other", "", "", false},
	} {
		s := named(t, "b", t.TempDir(), `<plugins><simpleAuthenticationPlugin><users>`+
			`<authenticationUser username="net" password="secret" groups="g"/></users>`+
			`</simpleAuthenticationPlugin>`+c.authorization+`</plugins><networkConnectors>`+
			`<networkConnector name="hub" uri="static:(tcp://h:1)" userName="`+c.user+
			`" password="`+c.password+`"/></networkConnectors>`)
		got := warnings(t, s)
		if reported := strings.Contains(got, "network connector hub: userName"); reported != c.warns ||
			strings.Contains(got, "mistyped") {
			t.Errorf("user %q, authorization %v: %q", c.user, c.authorization != "", got)
		}
	}
}
