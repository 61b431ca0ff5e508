package cli

import (
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"hopwire/internal/cli/cluster"
	"hopwire/internal/config"
	"hopwire/internal/domain/message"
	"hopwire/test/kit/must"
)

func brokerIn(t *testing.T, dir, host string) *config.Broker {
	t.Helper()
	return must.Get(config.Load(dir+"/"+host+"/conf/activemq.xml", config.Options{}))(t).Broker()
}

func expectMembers(t *testing.T, dir, want string) {
	t.Helper()
	for _, host := range must.Get(cluster.Open(dir))(t).Hosts {
		r := brokerIn(t, dir, host).Persistence.Replication
		got := strings.Join(slices.Concat(r.Voters, []string{"|"}, r.Learners), " ")
		if strings.ReplaceAll(got, ":61619", "") != want {
			t.Errorf("voters | learners of %s = %s, want %s", host, got, want)
		}
	}
	expectReady(t, dir)
}

// The commands would also dial the hosts, so these tests make their changes through the package.
func TestASecondSiteHasLearnersUntilTheFirstIsRemoved(t *testing.T) {
	t.Parallel()
	dir := newCluster(t, "--replicated", "--hosts", "a,b,c", "--second-site", "x,y,z")
	expectMembers(t, dir, "a b c | x y z")
	if env := treeOf(t, dir)["applications/env.sh"]; !strings.Contains(env, "c:61617,ssl://x:") {
		t.Errorf("the applications' URL lacks a site:\n%s", env)
	}
	expect(t, exitDone, `updated .*z/conf/host.pem`, "init", "--renew", dir)
	must.Get(must.Get(cluster.Open(dir))(t).Remove([]string{"a", "b", "c"}, time.Now()))(t)
	expectMembers(t, dir, "x y z |")
}

func TestALaterSecondSiteKeepsAnEditThatIsNotCopiedYet(t *testing.T) {
	t.Parallel()
	dir := newCluster(t, "--replicated", "--hosts", "a,b,c")
	editFile(t, dir+"/shared/activemq.xml", "10 gb", "7 gb")
	must.Get(must.Get(cluster.Open(dir))(t).AddSecondSite([]string{"x"}, time.Now()))(t)
	expectMembers(t, dir, "a b c | x")
	expect(t, exitDone, `updated .*x/conf/activemq.xml`, "init", "--update", dir)
	expectMembers(t, dir, "a b c | x")
	if !strings.Contains(treeOf(t, dir)["x/conf/activemq.xml"], "7 gb") {
		t.Error("the new host lacks the edit")
	}
}

func TestRemoveLeavesAHostOnlyAmongTheSavedFiles(t *testing.T) {
	t.Parallel()
	dir := newCluster(t, "--mesh", "--hosts", "gone-1,b,gone-2,d")
	editFile(t, dir+"/d/conf/host.properties", "0.0.0.0", "192.0.2.4")
	before := treeOf(t, dir)
	expect(t, exitDone, `hand-over`, "init", "--remove", "GONE-1,gone-2", dir)
	after := treeOf(t, dir)
	expectNothingLost(t, before, after)
	for path, text := range after {
		if strings.Contains(path+text, "gone-") && !strings.HasPrefix(path, "admin/replaced/") {
			t.Errorf("%s still names a removed host", path)
		}
	}
	got := after["d/conf/host.properties"]
	if !strings.Contains(got, "192.0.2.4") || !strings.HasSuffix(got, "peers=ssl://b:61619\n") {
		t.Errorf("host.properties = %q, want the edit, and b as the only peer", got)
	}
	expectReady(t, dir)
}

func TestUpdateNeverOverwritesAnEditedCopy(t *testing.T) {
	t.Parallel()
	dir := newCluster(t, "--mesh", "--hosts", "shared,b")
	editFile(t, dir+"/shared/activemq.xml", "10 gb", "7 gb")
	editFile(t, dir+"/b/conf/activemq.xml", "10 gb", "8 gb")
	before := treeOf(t, dir)
	expect(t, exitUsage, `b/conf/activemq.xml was edited`, "init", "--update", dir)
	if !maps.Equal(treeOf(t, dir), before) {
		t.Error("the refused update has changed files")
	}
	must.OK(t, os.Remove(dir+"/b/conf/activemq.xml"))
	expect(t, exitDone, `created .*b/conf/activemq.xml`, "init", "--update", dir)
	expect(t, exitDone, `\AThe hosts' directories have`, "init", "--update", dir)
}

func TestAFolderWithoutSharedFilesIsToldToFetchThem(t *testing.T) {
	t.Parallel()
	dir := newCluster(t, "--mesh", "--hosts", "a,b")
	must.OK(t, os.RemoveAll(dir+"/shared"))
	expect(t, exitUsage, `shared does not exist; .*deploy --fetch`, "init", "--update", dir)
}

func TestANewClusterReadsUTF8AndLimitsEachDestination(t *testing.T) {
	t.Parallel()
	dir := newCluster(t, "--hosts", "a")
	editFile(t, dir+"/shared/credentials.properties", "app.password=", "app.password=żó")
	expect(t, exitDone, `updated`, "init", "--update", dir)
	b := brokerIn(t, dir, "a")
	if !strings.HasPrefix(b.Auth.Users[0].Password, "żó") {
		t.Error("the password is not read as UTF-8")
	}
	for _, name := range []message.Destination{{Kind: message.Queue, Name: "a.b"},
		{Kind: message.Topic, Name: "a.b"}} {
		if got := b.Policy.Find(name).Memory.StoreLimitBytes; got != 2<<30 {
			t.Errorf("storeLimit of %s = %d, want 2 GiB", name, got)
		}
	}
}

func TestInitWarnsThatJavaCannotDialAnIPv6Address(t *testing.T) {
	t.Parallel()
	expect(t, exitDone, `Java client cannot .* 2001:db8::3; .*DNS names`, "init", "--hosts",
		"2001:db8::3", t.TempDir())
}

func TestAMistakenChangeOfAClusterIsRefusedBeforeAnyHostIsAsked(t *testing.T) {
	t.Setenv("PATH", "") // no ssh
	dir := newCluster(t, "--mesh", "--hosts", "a,b")
	for line, want := range map[string]string{
		"init --remove c":                 `c is not one of the hosts, which are a, b`,
		"init --remove a,b":               `no host would be left`,
		"init --second-site x":            `only a replicated group`,
		"init --second-site x --add y":    `one change at a time`,
		"deploy --skip c":                 `c is not one of the hosts`,
		"deploy --skip a,b":               `leave at least one`,
		"deploy --only a --skip b":        `--only.*--skip`,
		"deploy --to 3":                   `--to needs --rollback`,
		"deploy --fetch --rollback":       `--rollback.*--fetch`,
		"deploy --history --restart":      `change no host`,
		"deploy --from a":                 `new or empty directory`,
		"deploy --timeout 0s":             `greater than 0`,
		"deploy --package deploy.go":      `is not a package`,
		"deploy --package .":              `is not a file`,
		"deploy --package is-missing.deb": `--package: .*is-missing.deb`,
	} {
		expect(t, exitUsage, want, append(strings.Fields(line), dir)...)
	}
	expect(t, exitFailed, `install OpenSSH`, "deploy", dir)
	expect(t, exitUsage, `init --update`, "deploy", newCluster(t, "--hosts", "127.0.0.1"))
}
