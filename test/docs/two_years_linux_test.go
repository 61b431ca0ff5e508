package docs

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"slices"
	"strings"
	"testing"

	"hopwire/internal/server"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/released"
	"hopwire/test/kit/wait"
)

const unchanged = "deployed: 0 hosts changed, 0 restarted"

func TestAGroupFollowsTheManualThroughTwoYears(t *testing.T) {
	followTwoYears(t, "--replicated", (*operator).workAsATeamBriefly)
}

func TestAMeshFollowsTheManualThroughTwoYears(t *testing.T) {
	followTwoYears(t, "--mesh", nil)
}

func TestATeamRunsAGroupThroughTwoYears(t *testing.T) {
	need.Soak(t)
	followTwoYears(t, "--replicated", (*operator).workAsATeam)
}

func TestATeamRunsAMeshThroughTwoYears(t *testing.T) {
	need.Soak(t)
	followTwoYears(t, "--mesh", (*operator).workAsATeam)
}

// followTwoYears begins with a cluster of the last release. teamwork follows the upgrade, and may
// be nil.
func followTwoYears(t *testing.T, kind string, teamwork func(*operator)) {
	need.Slow(t)
	old := released.Binary(t)
	o, entered := newOperator(t, kind)
	if !entered {
		return
	}
	o.installRelease(old)
	o.shell(o.at("mq1") + "hopwire send ledger from-the-first-day")
	o.prints("hopwire deploy prod", unchanged)
	o.section("Upgrade")
	o.prints(asAdmin+"hopwire status --json", `"version": "`+server.Version)
	o.prints("hopwire deploy --package hopwire_"+server.Version+"_amd64.deb prod", unchanged)
	if teamwork != nil {
		teamwork(o)
	}

	java := o.connectJava()
	o.changeUsers()
	o.renewWithoutOneHost()
	o.useCompanyAuthority()
	startHost(t, "mq4")
	o.section("Add a host")
	o.expect("mq4: done\n")
	java.Send("queue://java", 1, "x")
	if n := java.Interrupted(); n > 0 {
		t.Errorf("the Java client reconnected %d times during changes that need no restart", n)
	}
	must.OK(t, java.Close())
	must.OK(t, o.connectJava().Close()) // with the rewritten trust store

	o.shell(o.at("mq2") + "hopwire send ledger from-the-removed-host")
	o.removeHost()
	o.surviveBadRestarts()
	o.replaceHost()
	o.restoreOnFreshHosts()
	if o.isGroup() {
		o.addAndRemoveSecondSite()
	}
	o.prints("hopwire deploy prod", unchanged)
	o.await(asAdmin+"hopwire health && echo passed", "passed")
}

func (o *operator) isGroup() bool { return o.kind == "--replicated" }

// at begins a script whose clients use one host of a mesh. In a group they find the master.
func (o *operator) at(host string) string {
	if o.isGroup() {
		return asApplication
	}
	return asApplication + "HOPWIRE_BROKER_URL=ssl://" + host + ":61617; "
}

// installRelease sets up a cluster with the last release's own init and deploy.
func (o *operator) installRelease(executable string) {
	o.shell(fmt.Sprintf("install -D %q /mnt/old/hopwire", executable))
	o.buildPackage(released.Version, "/mnt/old/hopwire")
	o.shell("/mnt/old/hopwire init " + o.kind + " --hosts mq1,mq2,mq3 prod")
	o.shell("/mnt/old/hopwire deploy --package hopwire_" + released.Version + "_amd64.deb prod")
	o.await("ssh mq3 sudo hopwire health", "is healthy")
}

func (o *operator) changeUsers() {
	sendAs := func(user string) string {
		_, rest, _ := strings.Cut(o.file("shared/credentials.properties"), user+".password=")
		password := strings.Fields(rest)[0]
		if strings.Contains(o.output, password) {
			o.t.Errorf("hopwire deploy has printed a password:\n%s", o.output)
		}
		return o.at("mq3") + "hopwire send --user " + user + " --password " + password
	}
	o.section("Add a user, or change permissions and limits")
	first := sendAs("shop")
	o.await(first+" orders.new x", "^sent")
	o.prints(first+" other x || true", "not authorized")

	o.section("Change a password")
	second := sendAs("shop2")
	o.await(second+" orders.new x", "^sent")
	o.shell(first + " orders.new x")
	o.section("Remove the old user")
	o.await(first+" orders.new x", "password")
	o.shell(second + " orders.new x")
}

func (o *operator) renewWithoutOneHost() {
	o.prints("hopwire init --renew prod; hopwire deploy --skip mq3 prod", "left out: mq3")
	o.awaitCertificates("mq1", "mq2")
	for range 2 { // the first dry run has changed nothing
		o.prints("hopwire deploy --dry-run prod", "mq2: up to date\nmq3: install host.pem\n")
	}
	o.await(asAdmin+"hopwire explain", `mq3\S*(\n.*?)? runs deployment \d+, but mq[12]`)
	o.section("Renew the certificates")
	o.awaitCertificates(hostNames[:3]...)
}

func (o *operator) useCompanyAuthority() {
	o.shell(`new="openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 365"
		$new -subj /CN=Company -keyout company-ca.key -out company-ca.pem
		issue() {
			$new -subj /CN=$2 -keyout $1.key -out $1.crt -CA company-ca.pem -CAkey company-ca.key \
				-addext subjectAltName=DNS:$2 -addext basicConstraints=CA:FALSE \
				-addext extendedKeyUsage=$3
		}
		for host in mq1 mq2 mq3; do issue $host $host serverAuth,clientAuth; done
		issue web mq1 serverAuth`)
	o.section("Use your company's certificate authority")
	o.awaitCertificates(hostNames[:3]...)
	o.prints("cp -r prod bad; cat web.crt web.key > bad/mq1/conf/host.pem; ! hopwire deploy bad",
		"key usage")
	o.prints("hopwire init "+o.kind+" --hosts mq1,mq2,mq3 other; ! hopwire deploy other",
		"no host was changed.*another cluster")
	o.prints("! hopwire deploy --fetch other", "nothing was fetched.*another cluster")
}

// awaitCertificates waits until hosts show the certificates of their folders. The handshake
// verifies them, with the applications' ca.pem.
func (o *operator) awaitCertificates(hosts ...string) {
	trusted := x509.NewCertPool()
	trusted.AppendCertsFromPEM([]byte(o.file("applications/ca.pem")))
	dialer := tls.Dialer{Config: &tls.Config{RootCAs: trusted}}
	for _, host := range hosts {
		want, _ := pem.Decode([]byte(o.file(host + "/conf/host.pem")))
		wait.For(o.t, wait.Timeout, "the new certificate on "+host, func() (string, bool) {
			conn, err := dialer.DialContext(o.t.Context(), "tcp", host+":8161")
			if err != nil {
				return err.Error(), false
			}
			defer conn.Close()
			shown := conn.(*tls.Conn).ConnectionState().PeerCertificates[0]
			return shown.SerialNumber.String(), slices.Equal(shown.Raw, want.Bytes)
		})
	}
}

func (o *operator) removeHost() {
	if o.isGroup() { // the master is the harder case
		o.await(asAdmin+"hopwire members transfer mq2:61619 || true; hopwire members",
			`mq2:61619 +master`)
		o.section("From a replicated group")
		o.shell(asAdmin + "hopwire members > members; ! grep mq2 members")
	} else {
		o.section("From a mesh")
	}
	// Only the record of the deployment still names the host, to say what has changed.
	o.shell("! grep -rw mq2 prod --exclude-dir replaced --exclude '*.pem' --exclude ca.key -I |" +
		" grep -v 'deployed.json: *\"removes the member mq2:'")
	o.prints(asApplication+"hopwire consumer ledger --messageCount 2 | grep -o 'from-.*' | sort",
		"from-the-first-day.*from-the-removed-host")
}

// surviveBadRestarts deploys changes that break a broker, and one that is interrupted.
func (o *operator) surviveBadRestarts() {
	o.edit("schedulerSupport=", "schedulerSuport=")
	o.prints("! hopwire deploy prod", `shared/activemq.xml:\d+.*no host was changed`)
	o.edit("schedulerSuport=", "schedulerSupport=")

	o.edit(":5671", ":22")
	o.prints("! hopwire deploy prod", "no host was changed.*port 22, which is in use")
	o.edit(":22", ":5671")

	o.edit(":5671", ":443")
	o.prints("! hopwire deploy prod", "no host was changed.*may not open port 443")
	o.edit(":443", ":5671")

	o.shell("echo HOPWIRE_HTTP=127.0.0.1:80 > prod/shared/environment")
	o.prints("! hopwire deploy prod", "hopwire.service failed.*the previous files are back on mq.,")
	o.prints("hopwire deploy --dry-run prod | grep -c '^mq.: install environment; restart'", "^3\n")
	o.shell("rm prod/*/environment prod/*/conf/environment")

	// The command is killed while it has the hosts, between the new files of mq4 and their restart.
	o.edit("512 mb", "400 mb")
	o.prints(`ssh mq4 sudo touch /run/interrupt
		hopwire deploy --author first prod > killed.log 2>&1 &
		until ssh mq4 test -f /run/halted; do kill -0 $!; sleep 0.2; done
		! hopwire deploy --timeout 3s prod
		kill -KILL $!; ssh mq4 sudo rm /run/halted`, "still locked by the deployment that first began")
	o.prints("hopwire deploy prod", "mq4: restart for an earlier change.*mq4: joined")
	o.prints(asAdmin+"hopwire status --json", `"memoryLimitBytes": 419430400`)
}

func (o *operator) replaceHost() {
	destroyHost(o.t, "mq3")
	o.shell("ip neighbour flush all") // so that ssh fails before its timeout
	o.prints("! hopwire deploy prod", "cannot reach mq3.*--skip mq3")
	if o.isGroup() {
		o.await(asAdmin+"hopwire members", "no voter may fail")
		o.prints("! hopwire deploy --skip mq3 --restart prod", "would lose its majority.*mq3")
	}
	startHost(o.t, "mq3")
	o.section("Replace a lost disk or machine")
	o.expect("deployed: 1 host changed, 0 restarted\n")
}

func (o *operator) restoreOnFreshHosts() {
	o.shell(o.at("mq1") + "hopwire send saved from-the-backup")
	o.section("Back up")
	for _, host := range []string{"mq1", "mq3", "mq4"} {
		destroyHost(o.t, host)
		startHost(o.t, host)
		o.shell("ssh-keygen -R " + host)
	}
	o.section("Restore on fresh hosts")
	o.useStoppedStore()
	o.prints(o.at("mq4")+"hopwire consumer saved --messageCount 1", "from-the-backup")
}

// useStoppedStore gives the service's file to the other commands that take one.
func (o *operator) useStoppedStore() {
	const file = " /etc/hopwire/activemq.xml"
	const store = "/var/lib/hopwire/data/store"
	o.shell("ssh mq1 'sudo systemctl stop hopwire && mkdir -m 700 private'")
	for _, sudo := range []string{"sudo", "sudo -u hopwire"} {
		run := "ssh mq1 cd private '&&' " + sudo + " hopwire "
		o.prints(run+"start --check"+file, store)
		o.prints(run+"repair"+file, store+": nothing to repair")
		o.prints(run+"backup -"+file+" | hopwire restore --dry-run -", "saved: 1 message")
		o.shell(run + "check" + file)
		if o.isGroup() {
			o.prints("! "+run+"recover --json"+file, `"dataFolder": "`+store)
		}
	}
	o.prints("ssh mq1 'cd private && sudo hopwire backup b"+file+" && stat -c %U b'", "\nroot\n$")
	// A relative path names the caller's file, even if the service's user cannot read that file.
	o.shell("ssh mq1 'echo ann: x7Kq2mZp, admin > private/users'")
	o.prints("ssh mq1 'cd private && sudo hopwire start --check --http 127.0.0.1:9000"+
		" --http-users users"+file+"'", "cannot read .*private/users.*"+store)
	o.shell("ssh mq1 'sudo hopwire start" + file + " > by-hand.log 2>&1 &'")
	o.await("ssh mq1 sudo hopwire stop --data-dir /var/lib/hopwire", "stopped")
	o.prints("ssh mq1 sudo find /var/lib/hopwire ! -user hopwire", "^$")
	o.shell("ssh mq1 sudo test ! -e /etc/hopwire/data")
	o.prints("hopwire deploy prod", "mq1: start\n")
}

func (o *operator) addAndRemoveSecondSite() {
	startHost(o.t, "far1")
	o.section("At a second site")
	o.expect("deployed: 4 hosts changed, 0 restarted\n")
	o.await(asAdmin+"hopwire members", `far1:61619 +learner +ok`)
	o.await(asAdmin+"hopwire members switch far1:61619", "the voters are far1:61619,")
	o.prints("hopwire deploy prod", unchanged)
	o.prints("! hopwire init --remove far1 prod", "no voter left")

	// The stopped site cannot reach the master, so its hosts must not all be started.
	o.shell(`for host in mq1 mq3 mq4; do
		ssh $host 'sudo systemctl stop hopwire && sudo ip route add blackhole 192.0.2.5'; done`)
	o.prints("! hopwire deploy --timeout 15s prod", "mq1 has not")
	o.prints("hopwire deploy --dry-run prod", "mq3: start\n.*mq4: start\n")
	o.shell(`for host in mq1 mq3 mq4; do ssh $host sudo ip route delete blackhole 192.0.2.5; done
		hopwire deploy prod`)
	o.await(asAdmin+"hopwire members switch mq1:61619", "the voters are mq")
	o.prints("hopwire init --remove far1 prod; hopwire deploy prod",
		"far1 is no longer a member.*3 hosts changed, 0 restarted")
}
