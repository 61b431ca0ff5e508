package cli

import (
	"crypto/tls"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"hopwire/internal/cli/cluster"
	"hopwire/test/kit/must"
)

// treeOf returns the content of all files below dir, by their relative paths.
func treeOf(t *testing.T, dir string) map[string]string {
	t.Helper()
	tree := map[string]string{}
	must.OK(t, fs.WalkDir(os.DirFS(dir), ".", func(path string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() {
			tree[path] = string(must.Get(os.ReadFile(filepath.Join(dir, path)))(t))
		}
		return err
	}))
	return tree
}

func newCluster(t *testing.T, flags ...string) (dir string) {
	t.Helper()
	dir = filepath.Join(t.TempDir(), "prod")
	expect(t, exitDone, `Clients connect to failover:\(ssl://`,
		slices.Concat([]string{"init"}, flags, []string{dir})...)
	return dir
}

func expectReady(t *testing.T, dir string) {
	t.Helper()
	files := must.Get(filepath.Glob(dir + "/*/conf/activemq.xml"))(t)
	expect(t, exitDone, ` 0 differences, 0 risks.*\nready for production\n\z`,
		append([]string{"check", "--production", "--strict", "--one-hop"}, files...)...)
}

func TestEveryKindOfClusterIsReadyForProduction(t *testing.T) {
	t.Parallel()
	for _, flags := range [][]string{
		{"--replicated", "--hosts", "mq1,mq2,mq3"},
		{"--replicated", "--hosts", "MQ1.example.com., 192.0.2.1", "--hosts", "[2001:db8::1]"},
		{"--replicated", "--hosts", "127.0.0.1,127.0.0.2,127.0.0.3"},
		{"--mesh", "--hosts", "mq1,mq2"},
		{"--mesh", "--hosts", "2001:db8::1,192.0.2.1,a,b,c,d,e,f,g,h,i,j,k,l,m"},
		{"--hosts", "mq1", "--alias", "mq.example.com"},
		{"--mesh", "--hosts", "mq1,mq2", "--balancer", "192.0.2.10,10.1.0.0/24,2001:db8::1"},
	} {
		expectReady(t, newCluster(t, flags...))
	}
}

func TestEachSecretOfAClusterIsPrivateAndOnlyWhereItIsNeeded(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "prod")
	printed, _ := play(t, "init", "--replicated", "--hosts", "a,b,c", dir)
	tree := treeOf(t, dir)
	valueOf := func(file, pattern string) string {
		return regexp.MustCompile(pattern).FindStringSubmatch(tree[file])[1]
	}
	onHosts := func(name string) []string {
		return []string{"a/conf/" + name, "b/conf/" + name, "c/conf/" + name, "shared/" + name}
	}
	const credentials, users, key = "credentials.properties", "console-users.properties",
		`PRIVATE KEY-----\n.*\n(.*)`
	for secret, want := range map[string][]string{
		valueOf("admin/ca.key", key):                           {"admin/ca.key"},
		valueOf("b/conf/host.pem", key):                        {"b/conf/host.pem"},
		valueOf("a/conf/"+credentials, `token=(.{26})`):        onHosts(credentials),
		valueOf("a/conf/"+credentials, `ge.password=(.{26})`):  onHosts(credentials),
		valueOf("a/conf/"+users, `(?m)^prometheus: (.{26}), `): onHosts(users),
		valueOf("admin/console-password", `(.{26})`): append(onHosts(users),
			"admin/console-password"),
		valueOf("applications/password", `(.{26})`): append(onHosts(credentials),
			"applications/password"),
	} {
		var got []string
		for path, text := range tree {
			if !strings.Contains(text, secret) {
				continue
			}
			got = append(got, path)
			if mode := must.Get(os.Stat(filepath.Join(dir, path)))(t).Mode(); mode != 0o600 {
				t.Errorf("%s has a secret and the mode %v, want 0600", path, mode)
			}
		}
		slices.Sort(got)
		slices.Sort(want)
		if !slices.Equal(got, want) || strings.Contains(printed, secret) {
			t.Errorf("a secret is in %q, want it in %q and not in the output", got, want)
		}
	}
}

func TestARefusedInitChangesNothing(t *testing.T) {
	t.Parallel()
	dir := newCluster(t, "--mesh", "--hosts", "a,b")
	must.OK(t, os.MkdirAll(dir+"/d/conf", 0o700))
	must.OK(t, os.WriteFile(dir+"/d/conf/host.properties", []byte("mine"), 0o600))
	before := treeOf(t, dir)
	for flags, want := range map[string]string{
		"--mesh --hosts x,y":                    `cluster.properties already exists`,
		"--add c,d":                             `host.properties already exists`,
		"--add c,A":                             `a is already one of the hosts`,
		"--add c,d,e,f,g,h,i,j,k,l,m,n,o,p":     `16 hosts; it can have 1 to 15`,
		"--add localhost":                       `only one is on loopback`,
		"--add admin":                           `another directory`,
		"--add ../x":                            `not a host name`,
		"--add c:61617":                         `without scheme or port`,
		"--add 10.0.0.256":                      `not a host name`,
		"--add 0.0.0.0":                         `not the address of one host`,
		"--add=":                                `the list is empty`,
		"--hosts=,":                             `the list is empty`,
		"--renew --alias *.example.com":         `not a host name`,
		"--renew --add c":                       `--add.*--renew`,
		"--renew --hosts c":                     `for a new cluster`,
		"--alias c":                             `needs --hosts or --renew`,
		"--renew --balancer 192.0.2.10":         `--balancer needs --hosts`,
		"--hosts x --balancer lb":               `not the address of a balancer`,
		"--hosts x --balancer 0.0.0.0/0":        `not the address of a balancer`,
		"--mesh":                                `needs the machines' names`,
		"--hosts x,y":                           `--replicated.*--mesh`,
		"--replicated --hosts x,y":              `three or five, not 2`,
		"--replicated --mesh --hosts x,y,z":     `--replicated.*--mesh`,
		"--replicated --hosts x,y,z --alias $x": `not a host name`,
	} {
		expect(t, exitUsage, want, append([]string{"init", dir}, strings.Fields(flags)...)...)
		if !maps.Equal(treeOf(t, dir), before) {
			t.Fatalf("init %s has changed the files", flags)
		}
	}
	expect(t, exitUsage, `name the directory that hopwire init --hosts`, "init", "--renew",
		t.TempDir())
	must.OK(t, os.Remove(dir+"/admin/ca.key"))
	expect(t, exitUsage, `authority is needed.*ca.key`, "init", "--renew", dir)
}

// expectNothingLost checks that each earlier file is unchanged or saved, and returns the changed.
func expectNothingLost(t *testing.T, before, after map[string]string) (changed []string) {
	t.Helper()
	for path, text := range before {
		if after[path] == text {
			continue
		}
		changed = append(changed, path)
		if !slices.ContainsFunc(slices.Collect(maps.Keys(after)), func(saved string) bool {
			return strings.HasPrefix(saved, "admin/replaced/") && strings.HasSuffix(saved, path) &&
				after[saved] == text
		}) {
			t.Errorf("the earlier content of %s is lost", path)
		}
	}
	slices.Sort(changed)
	return changed
}

func TestANewHostOfAMeshGetsTheEditedFilesAndNoOtherHostNeedsARestart(t *testing.T) {
	t.Parallel()
	dir := newCluster(t, "--hosts", "a")
	file := dir + "/a/conf/activemq.xml"
	edited := strings.Replace(treeOf(t, dir)["a/conf/activemq.xml"], "10 gb", "7 gb", 1)
	must.OK(t, os.WriteFile(file, []byte(edited), 0o600))
	must.OK(t, os.WriteFile(dir+"/a/conf/host.pem.bak", []byte("key"), 0o600))
	before := treeOf(t, dir)
	expect(t, exitDone, `ssl://a:61617,ssl://b:61617,ssl://c:61617`, "init", "--add", "b,c", dir)
	after := treeOf(t, dir)
	for _, path := range expectNothingLost(t, before, after) {
		if strings.HasPrefix(path, "a/") && path != "a/conf/http-peers.txt" {
			t.Errorf("%s has changed", path)
		}
	}
	for _, host := range []string{"a", "c"} {
		got := after[host+"/conf/http-peers.txt"]
		if !strings.HasSuffix(got, ".\nhttps://a:8161\nhttps://b:8161\nhttps://c:8161\n") {
			t.Errorf("http-peers.txt of %s = %q, want each host once", host, got)
		}
	}
	if after["c/conf/activemq.xml"] != edited {
		t.Error("the new host lacks the edit")
	}
	if after["c/conf/host.pem.bak"] != "" {
		t.Error("the new host has another host's key")
	}
	expectReady(t, dir)
}

func TestAddSaysWhatToRunIfTheGroupDoesNotAnswer(t *testing.T) {
	t.Parallel()
	dir := newCluster(t, "--replicated", "--hosts", "127.0.57.1,127.0.57.2,127.0.57.3")
	expect(t, exitDone, `NOT told.*members add 127.0.57.4:61619\n.*members add 127.0.57.5:61619`,
		"init", "--add", "127.0.57.4,127.0.57.5", dir)
	expectReady(t, dir)
}

func TestRenewReplacesOnlyTheHostsKeysAndKeepsTheirAliases(t *testing.T) {
	t.Parallel()
	dir := newCluster(t, "--mesh", "--hosts", "a,b", "--alias", "one.example.com")
	expect(t, exitDone, `updated .*b/conf/host.pem`, "init", "--renew", "--alias", "192.0.2.9", dir)
	before := treeOf(t, dir)
	expect(t, exitDone, `Applications need no change`, "init", "--renew", dir)
	changed := expectNothingLost(t, before, treeOf(t, dir))
	if want := []string{"a/conf/host.pem", "b/conf/host.pem"}; !slices.Equal(changed, want) {
		t.Errorf("changed files = %q, want %q", changed, want)
	}
	pem := dir + "/b/conf/host.pem"
	certificate := must.Get(tls.LoadX509KeyPair(pem, pem))(t).Leaf
	for name, want := range map[string]bool{"b": true, "one.example.com": true, "192.0.2.9": true,
		"a": false} {
		if got := certificate.VerifyHostname(name) == nil; got != want {
			t.Errorf("the certificate of b is valid for %s: %v, want %v", name, got, want)
		}
	}
	expectReady(t, dir)
}

func TestTheURLOfTheEnvironmentIsOnlyForDialling(t *testing.T) {
	t.Setenv("HOPWIRE_BROKER_URL", "fromvariable://${unset}:1?jms.password=x7Kq2mZp")
	expect(t, exitDone, `^hopwire \d`, "version")
	expect(t, exitDone, `--brokerUrl="tcp://localhost:61616"`, "send", "--help")
	t.Setenv("HOPWIRE_BROKER_URL", "fromvariable://a:1")
	expect(t, exitUsage, `fromvariable`, "send", "q", "text")
	expect(t, exitUsage, `fromvariable`, "browse", "q")
	expect(t, exitUsage, `fromvariable`, "verify")
	expect(t, exitUsage, `fromflag`, "send", "q", "text", "--amqurl", "fromflag://a:1")
}

func TestTheApplicationsOfAGroupKeepItsFirstAliasWhenAHostIsAdded(t *testing.T) {
	t.Parallel()
	dir := newCluster(t, "--replicated", "--hosts", "127.0.9.1,127.0.9.2,127.0.9.3", "--alias",
		"mq.example.com,other.example.com")
	add := func(host string) *cluster.Cluster { // the command would also dial the hosts
		c := must.Get(cluster.Open(dir))(t)
		must.Get(c.Add([]string{host}, time.Now()))(t)
		return c
	}
	before := treeOf(t, dir)
	if env := before["applications/env.sh"]; !strings.Contains(env, "(ssl://mq.example.com:61617)") {
		t.Errorf("env.sh does not have the alias alone:\n%s", env)
	}
	add("127.0.9.4")
	for _, path := range expectNothingLost(t, before, treeOf(t, dir)) {
		if strings.HasPrefix(path, "applications/") {
			t.Errorf("%s has changed", path)
		}
	}

	const record = "admin/cluster.properties"
	noRelay, _, _ := strings.Cut(treeOf(t, dir)[record], "relayClients=")
	must.OK(t, os.WriteFile(filepath.Join(dir, record), []byte(noRelay), 0o600))
	if url := add("127.0.9.5").ClientURL(); !strings.Contains(url, "127.0.9.5") {
		t.Errorf("the URL of a group that does not relay is %s, want all hosts", url)
	}
	must.OK(t, os.WriteFile(filepath.Join(dir, record), []byte(noRelay+"entrance=x"), 0o600))
	expect(t, exitUsage, `write one of the aliases`, "init", "--renew", dir)
}

func TestInitAsksForTheAliasToBeSetUpBeforeTheStepThatDialsIt(t *testing.T) {
	t.Parallel()
	expect(t, exitDone, `^Point mq.example.com at .*hopwire verify`, "init", "--replicated",
		"--hosts", "127.0.9.1,127.0.9.2,127.0.9.3", "--alias", "mq.example.com",
		filepath.Join(t.TempDir(), "prod"))
}

func TestAddingAHostKeepsTheOptionsOfTheURLInTheEnvironment(t *testing.T) {
	t.Parallel()
	const current = "?nested.connectionTimeout=2000&nested.soTimeout=7000"
	for _, options := range []string{"", current, "?nested.soTimeout=9000&randomize=false"} {
		dir := newCluster(t, "--mesh", "--hosts", "127.0.9.1,127.0.9.2")
		const script = "applications/env.sh"
		old := strings.Replace(treeOf(t, dir)[script], current, options, 1)
		must.OK(t, os.WriteFile(filepath.Join(dir, script), []byte(old), 0o600))
		must.Get(must.Get(cluster.Open(dir))(t).Add([]string{"127.0.9.3"}, time.Now()))(t)
		want := "ssl://127.0.9.2:61617,ssl://127.0.9.3:61617)" + options + "'\n"
		if got := treeOf(t, dir)[script]; !strings.Contains(got, want) {
			t.Errorf("env.sh lacks %q:\n%s", want, got)
		}
	}
}
