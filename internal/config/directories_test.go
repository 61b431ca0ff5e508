package config

import (
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// The directories are those that Debian 12's scripts pass to Java.
func TestTheDataOfADebianInstanceIsWhereItsScriptsPutIt(t *testing.T) {
	type set = map[string]string
	const (
		conf    = "etc/activemq/instances-enabled/main"
		state   = "var/lib/activemq/"
		format  = "/plain/KahaDB/format"
		journal = "/plain/KahaDB/db-1.log"
		store   = "hopwire store 8\n"
	)
	base := set{"ACTIVEMQ_BASE": "ROOT/" + state + "main"}
	for name, c := range map[string]struct {
		files, env      set
		data, elsewhere string
	}{
		"the package's options": {set{}, nil, state + "data", ""},
		"an own base": {set{conf + "/options": "ACTIVEMQ_BASE=ROOT/x"}, nil,
			state + "data", ""},
		"an exported base": {set{conf + "/options": "export ACTIVEMQ_BASE=ROOT/x"}, nil,
			"x/data", ""},
		"own data": {set{conf + "/options": "ACTIVEMQ_DATA=ROOT/y"}, nil, "y", ""},
		"/etc/default": {set{"etc/default/activemq": "export ACTIVEMQ_DATA=ROOT/y"}, nil,
			"y", ""},
		"the variable's old name": {set{}, set{"ACTIVEMQ_DATA_DIR": "ROOT/y"}, "y", ""},
		"a base in the environment": {set{state + "data" + journal: ""}, base, state + "main/data",
			state + "data"},
		"data in the environment": {set{state + "data" + journal: ""}, set{"ACTIVEMQ_DATA": "ROOT/y"},
			"y", ""},
		"a store of 0.4.0": {set{state + "main/data" + format: store}, nil, state + "main/data",
			state + "data"},
		"that and another instance's": {set{state + "main/data" + format: store,
			state + "data" + format: store}, nil, state + "main/data", state + "data"},
		"that, moved away": {set{state + "main/data/plain/tmp_storage/x": ""}, nil, state + "data", ""},
	} {
		c.files["usr/share/activemq/activemq-options"] = `ACTIVEMQ_BASE="ROOT/` + state + `$INSTANCE"`
		config, root := loadInstalled(t, conf, c.files, c.env)
		dataOf := func(dir string) string {
			return strings.TrimPrefix(filepath.Dir(filepath.Dir(dir)), root+"/")
		}
		p, elsewhere := config.Broker().Persistence, ""
		for _, other := range p.KahaDB.Elsewhere {
			elsewhere += dataOf(other.Dir)
		}
		if dataOf(p.Directory) != c.data || dataOf(p.TempDirectory) != c.data ||
			elsewhere != c.elsewhere {
			t.Errorf("%s: the store is %s, the temp store %s, and KahaDB may be in %q; want %s and %q",
				name, p.Directory, p.TempDirectory, elsewhere, c.data, c.elsewhere)
		}
	}
}

// loadDebian loads an instance whose file needs the list ${activemq.data}/allowed.
func loadDebian(t *testing.T, files map[string]string) (*Config, error) {
	t.Helper()
	const file = "etc/activemq/instances-enabled/main/activemq.xml"
	files["usr/share/activemq/activemq-options"] = `ACTIVEMQ_BASE="ROOT/var/lib/activemq/$INSTANCE"`
	files[file] = `<beans>
		<bean class="org.springframework.beans.factory.config.PropertyPlaceholderConfigurer"/>
		<broker><persistenceAdapter><kahaDB directory="${activemq.data}/s"/></persistenceAdapter>
		<transportConnectors><transportConnector uri="tcp://localhost:0"><transportConnectorPolicy>
		<remoteAddressConnectorPolicy allowList="file:${activemq.data}/allowed"/>
		</transportConnectorPolicy></transportConnector></transportConnectors></broker></beans>`
	root := install(t, files)
	return Load(filepath.Join(root, file), Options{root: root,
		LookupEnv: func(string) (string, bool) { return "", false }})
}

const (
	formerData  = "var/lib/activemq/main/data"
	presentData = "var/lib/activemq/data"
)

func TestAMissingFileDoesNotMoveABrokerToAnotherStore(t *testing.T) {
	for used, other := range map[string]string{formerData: presentData, presentData: formerData} {
		c, err := loadDebian(t, map[string]string{used + "/s/format": "hopwire store 8\n",
			other + "/allowed": "10.0.0.0/8"})
		if err == nil {
			t.Errorf("the store is in %s, but the broker opens %s", used, c.Broker().Persistence.Directory)
		} else if want := used + "/allowed"; !strings.Contains(err.Error(), want) {
			t.Errorf("error = %q, want one about %s", err, want)
		}
	}
}

func TestAStoreInBothDirectoriesIsARisk(t *testing.T) {
	files := map[string]string{}
	for _, data := range []string{formerData, presentData} {
		files[data+"/s/format"] = "hopwire store 8\n"
		files[data+"/allowed"] = "10.0.0.0/8"
	}
	c, err := loadDebian(t, files)
	if err != nil {
		t.Fatal(err)
	}
	namesOther := func(n Notice) bool {
		return n.Impact == Risk && strings.Contains(n.Text, presentData+"/s")
	}
	if !slices.ContainsFunc(c.Notices, namesOther) {
		t.Errorf("notices = %v, want a risk that names the unused store", c.Notices)
	}
}

func TestABrokerWithoutAStoreOnDiskStillFindsItsKeyStore(t *testing.T) {
	const file = "etc/activemq/instances-enabled/main/activemq.xml"
	for _, data := range []string{formerData, presentData} {
		root := install(t, map[string]string{
			"usr/share/activemq/activemq-options": `ACTIVEMQ_BASE="ROOT/var/lib/activemq/$INSTANCE"`,
			data + "/broker.ks":                   "",
			presentData + "/broker.ks":            "",
			file: `<beans>
			<bean class="org.springframework.beans.factory.config.PropertyPlaceholderConfigurer"/>
			<broker persistent="false"><sslContext>
			<sslContext keyStore="${activemq.data}/broker.ks" keyStorePassword="secret"/>
			</sslContext></broker></beans>`})
		c, err := Load(filepath.Join(root, file), Options{root: root,
			LookupEnv: func(string) (string, bool) { return "", false }})
		if err != nil {
			t.Fatal(err)
		}
		if got, want := c.Broker().TLS.KeyStore, filepath.Join(root, data, "broker.ks"); got != want {
			t.Errorf("key store = %s, want %s", got, want)
		}
	}
}

func TestABrokerWithoutAStoreOnDiskStillFindsItsUsers(t *testing.T) {
	const conf = "etc/activemq/instances-enabled/main"
	for _, data := range []string{formerData, presentData} {
		root := install(t, map[string]string{
			"usr/share/activemq/activemq-options": `ACTIVEMQ_BASE="ROOT/var/lib/activemq/$INSTANCE"`,
			data + "/logins/users.properties":     "",
			formerData + "/logins/notes.txt":      "",
			conf + "/login.config": `activemq { org.apache.activemq.jaas.PropertiesLoginModule required
			baseDir="${activemq.data}/logins"
			org.apache.activemq.jaas.properties.user="users.properties"; };`,
			conf + "/activemq.xml": `<beans><broker persistent="false"><plugins>
			<jaasAuthenticationPlugin configuration="activemq"/></plugins></broker></beans>`})
		c, err := Load(filepath.Join(root, conf, "activemq.xml"), Options{root: root,
			LookupEnv: func(string) (string, bool) { return "", false }})
		if err != nil {
			t.Fatal(err)
		}
		got := c.Broker().JAAS.Properties()["activemq.data"]
		if want := filepath.Join(root, data); got != want {
			t.Errorf("activemq.data = %s, want %s", got, want)
		}
	}
}

func TestACopyHasTheDirectoriesAndTheEnvFileOfItsOwnMachine(t *testing.T) {
	const conf = "/etc/activemq/instances-enabled/far"
	local := filepath.Join(t.TempDir(), "activemq.xml")
	remote := map[string]string{
		local: `<beans><bean class="org.springframework.beans.factory.config.` +
			`PropertyPlaceholderConfigurer"/><broker brokerName="${site}"` +
			` dataDirectory="${activemq.base}"><persistenceAdapter>` +
			`<kahaDB directory="${activemq.base}/kaha"/></persistenceAdapter></broker></beans>`,
		conf + "/options": "ACTIVEMQ_BASE=/srv/$INSTANCE\nif [ -f /srv/site ]; then . /srv/site; fi",
		"/srv/site":       "ACTIVEMQ_OPTS=-Dsite=east",
	}
	c, err := Load(local, Options{RemotePath: conf + "/activemq.xml",
		LookupEnv: func(string) (string, bool) { return "", false },
		ReadFile: func(path string) ([]byte, error) {
			if remote[path] == "" {
				return nil, fs.ErrNotExist
			}
			return []byte(remote[path]), nil
		}})
	if err != nil {
		t.Fatal(err)
	}
	if b := c.Broker(); b.Name != "east" || b.Persistence.Directory != "/srv/far/kaha" {
		t.Errorf("broker %s has its store in %s", b.Name, b.Persistence.Directory)
	}
}
