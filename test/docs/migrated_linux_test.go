package docs

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"hopwire/internal/server"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/released"
)

// An estate is a mesh of three brokers with hand-written files. mq1 and mq2 have the layout of
// ActiveMQ's tarball, and mq3 that of Debian's package.
type estate struct{ *operator }

var estateHosts = hostNames[:3]

const (
	asApp      = " --user app --password app-secret"
	newPackage = "hopwire_" + server.Version + "_amd64.deb"
	// describeFiles prints the name, owner, mode and digest of each file of the estate.
	describeFiles = `for host in mq1 mq2 mq3; do
		ssh $host "sudo find /opt/activemq/conf /etc/activemq -type f ! -name .deployment \
			-printf '%u:%g %m ' -exec sha256sum {} ';' 2>/dev/null | sort"
		done`
	raiseLimit = `sed -i 's/limit="64 mb"/limit="96 mb"/' prod/mq?/conf/activemq.xml`
)

func confOf(host string) string {
	if host == "mq3" {
		return "/etc/activemq/instances-enabled/main"
	}
	return "/opt/activemq/conf"
}

// newEstate repeats the test in a sandbox. There it returns hosts on which no broker runs yet.
func newEstate(t *testing.T, activeMQ string) (e estate, entered bool) {
	o, entered := newOperator(t, "")
	if !entered {
		return estate{}, false
	}
	e = estate{o}
	for _, host := range estateHosts {
		e.writeFiles(host, activeMQ)
	}
	return e, true
}

// writeFiles gives a host the files of a broker that dials the other estateHosts.
func (e estate) writeFiles(host, activeMQ string) {
	layout := "tarball"
	if host == "mq3" {
		layout = "debian"
	}
	peers := slices.DeleteFunc(slices.Clone(estateHosts), func(h string) bool { return h == host })
	e.shell(fmt.Sprintf("ssh %s sudo sh -es %s %sjava %q %s <%q", host, layout, need.DebianJDK,
		activeMQ, strings.Join(peers, " "),
		must.Get(filepath.Abs("testdata/activemq-host.sh"))(e.t)))
}

// migrate installs a package on a host, and switches its service as docs/start/migrating.md says.
func (e estate) migrate(host, pack string) {
	page := read(e.t, "docs/start/migrating.md")
	dropIns := regexp.MustCompile("(?s)```ini\n(.*?)```").FindAllStringSubmatch(page, 2)
	dropIn := dropIns[0][1]
	if host == "mq3" {
		dropIn = dropIns[1][1]
	}
	commands := regexp.MustCompile(`(?m)^    sudo systemctl \w+ --now \w+\n`).FindAllString(page, 2)
	must.OK(e.t, os.WriteFile(filepath.Join(e.dir, "override.conf"), []byte(dropIn), 0o600))
	e.shell(strings.NewReplacer("HOST", host, "PACKAGE", pack).Replace(`
		ssh HOST 'cat >/tmp/hopwire.deb; sudo dpkg --install /tmp/hopwire.deb' <PACKAGE
		ssh HOST 'd=/etc/systemd/system/hopwire.service.d; sudo mkdir -p $d
			sudo tee $d/override.conf' <override.conf
		ssh HOST 'set -e; ` + strings.Join(commands, "") + "'"))
}

func (e estate) awaitMesh() {
	for _, host := range estateHosts {
		e.await("ssh "+host+` sudo hopwire status --json | grep -c '"state": "RUNNING"'`, "^2\n")
	}
}

// keepsFiles runs some steps, after which each file must have its first owner, mode and content.
func (e estate) keepsFiles(steps func()) {
	e.t.Helper()
	before := e.shell(describeFiles)
	steps()
	if after := e.shell(describeFiles); after != before {
		e.t.Fatalf("the hosts had the files\n%s\nand now have\n%s", before, after)
	}
}

func TestDeployTakesOverMigratedHosts(t *testing.T) {
	e, entered := newEstate(t, "unused")
	if !entered {
		return
	}
	for _, host := range estateHosts {
		e.migrate(host, newPackage)
	}
	e.awaitMesh()
	e.keepsFiles(func() {
		e.refuseActiveMQ()
		e.takeOver()
		e.refuseAMovedStore()
	})
	e.section("Add the console")
	e.shell("hopwire send orders x --brokerUrl tcp://mq2:61616" + asApp)
	e.prints(asAdmin+"hopwire pause orders --all-brokers", "broker-mq1.*broker-mq2.*broker-mq3")
	e.prints("! hopwire status --url https://mq1:8162 --ca prod/admin/ca.pem", "login")
	e.shell("ssh mq3 sudo -u activemq test -r " + confOf("mq3") + "/network-console.pem")
}

func (e estate) refuseActiveMQ() {
	e.prints("ssh mq2 sudo systemctl enable activemq; ! hopwire deploy --from mq1,mq2,mq3 prod",
		"^hopwire: no host was changed, because on mq2, ActiveMQ's service is enabled; [^\n]*\n$")
	e.shell("test ! -e prod; ssh mq2 sudo systemctl disable --now activemq")
}

func (e estate) takeOver() {
	e.section("Take the hosts over")
	e.expect("mq1: not taken, and never written: /opt/activemq/conf/linked.properties," +
		" /opt/activemq/conf/root-only.txt\n")
	e.expect("prod/shared: credentials.properties, groups.properties, login.config," +
		" users.properties\n")
	e.expect("prod/mq3/conf: activemq.xml, options\n")
	e.prints(`cp -a prod tracked; cd tracked; git init -q; git add -A; git ls-files
		find shared mq? -type f ! -perm 600; grep -rl root-secret . || true`,
		"^.gitignore\nadmin/cluster.properties\n$")
}

func (e estate) refuseAMovedStore() {
	e.prints("cp -a prod moved; sed -i s,/kahadb,/other, moved/mq2/conf/activemq.xml\n"+
		"! hopwire deploy moved", "no host was changed: the broker on mq2 would get another store")
	// No file in the directory shows this move, which the next start would make.
	e.prints(`printf '%s\n' [Service] \
		Environment=ACTIVEMQ_{BASE=/opt/activemq/data,HOME=/opt/activemq} |
		ssh mq1 sudo tee /etc/systemd/system/hopwire.service.d/z.conf
		! hopwire deploy --restart prod`,
		"the broker on mq1 would get another store, without the messages in /opt/activemq/data/kahadb")
	e.prints("ssh mq1 sudo systemctl stop hopwire; ! hopwire deploy prod",
		"the broker on mq1 would get another store, because it finds none in /opt/activemq/data/data/")
	// The next deployment starts the broker.
	e.shell("ssh mq1 sudo rm /etc/systemd/system/hopwire.service.d/z.conf")
}

func (e estate) restoreABrokenLink() {
	e.prints(`cp -a prod broken; sed -i s/mq3:61616/mq3:61617/ broken/mq[12]/conf/activemq.xml
		! hopwire deploy --timeout 15s broken`, "mq1 has not joined within 15s: its bridge to broker-mq3"+
		" does not run again.*the previous files are back on mq1, and no further host was changed")
}

func TestATeamMigratesThreeBrokersAndManagesThemWithSevenCommands(t *testing.T) {
	need.Soak(t)
	e, entered := newEstate(t, need.ActiveMQ(t))
	if !entered {
		return
	}
	e.startActiveMQ()
	for _, host := range estateHosts {
		url := asApp + " --brokerUrl tcp://" + host + ":61616"
		e.shell("hopwire send ledger from-" + host + url + "; hopwire send old x" + url)
	}
	// The files have persistJMSRedelivered. Without it, ActiveMQ forgets at its stop which messages it
	// has dispatched, so one that was not yet acknowledged comes again without the redelivered flag.
	finish := e.startVerify("", "--only queue tcp://mq1:61616 tcp://mq2:61616 tcp://mq3:61616"+asApp)
	for _, host := range estateHosts {
		e.migrate(host, newPackage)
	}
	e.awaitMesh()

	digests := "for host in mq1 mq2 mq3; do ssh $host sudo sh -c " +
		`"'cat /opt/activemq/conf/activemq.xml /etc/activemq/instances-enabled/*/*.xml'"
		done 2>&- | cksum`
	before := e.shell(digests)
	for _, command := range [7]struct{ line, prints string }{
		{"hopwire deploy --from mq1,mq2,mq3 prod", "took over mq1, mq2, mq3"},
		{"echo HOPWIRE_CLIENTS=any-broker >> prod/shared/environment", ""},
		{"hopwire deploy --console 8162 prod", "3 hosts changed, 3 restarted"},
		{raiseLimit, ""},
		{"hopwire deploy prod", "changes memoryUsage from 64.0 MiB to 96.0 MiB.*3 restarted"},
		{"hopwire deploy --rollback prod", "from 96.0 MiB to 64.0 MiB.*3 restarted"},
		{"hopwire purge old --all-brokers --force --url https://mq1:8162 --ca prod/admin/ca.pem" +
			" --user admin --password-file prod/admin/console-password",
			"all brokers: queue://old: 3 messages deleted"},
	} {
		e.prints(command.line, command.prints)
	}
	finish()
	for _, host := range estateHosts {
		e.shell("ssh " + host + ` 'sudo grep -qz ^HOPWIRE_CLIENTS=any-broker$ \
			/proc/$(cat /run/hopwire.pid)/environ'`)
	}
	e.prints("hopwire consumer ledger --messageCount 3 --brokerUrl tcp://mq1:61616"+asApp+" | sort",
		"from-mq1.*from-mq2.*from-mq3")
	if e.shell(digests) != before {
		t.Error("an activemq.xml differs from the one that ActiveMQ had")
	}

	e.shell(`for host in mq1 mq2 mq3; do ssh $host 'sudo systemctl disable --now hopwire
		sudo sh -c "rm -rf /opt/activemq/data/* /var/lib/activemq/main/data"'; done`)
	e.startActiveMQ()
}

// startActiveMQ starts ActiveMQ on all hosts, and waits until each takes a message.
func (e estate) startActiveMQ() {
	e.shell("for host in mq1 mq2 mq3; do ssh $host sudo systemctl enable --now activemq; done")
	for _, host := range estateHosts {
		e.await("hopwire send probe x --brokerUrl tcp://"+host+":61616"+asApp, "^sent")
	}
}

func TestMigratedHostsAreUpgradedAndRolledBack(t *testing.T) {
	need.Soak(t)
	old := released.Binary(t)
	e, entered := newEstate(t, "unused")
	if !entered {
		return
	}
	e.shell(fmt.Sprintf("install -D %q /mnt/old/hopwire", old))
	e.buildPackage(released.Version, "/mnt/old/hopwire")
	oldPackage := "hopwire_" + released.Version + "_amd64.deb"
	for _, host := range estateHosts {
		e.migrate(host, oldPackage)
	}
	e.awaitMesh()
	e.takeOver()
	e.keepsFiles(func() {
		e.restoreABrokenLink()
		e.prints(raiseLimit+"; hopwire deploy prod", "to 96.0 MiB\n.*3 hosts changed, 3 restarted")
		// Only mq3, whose files had no change, has finished the deployment with the broken link.
		e.prints("hopwire deploy --rollback prod", "returns to deployment 2\n.*3 restarted")
		e.prints("hopwire deploy prod", unchanged)
	})
	e.prints("! /mnt/old/hopwire deploy --from mq1 old", "a newer Hopwire has recorded")
	e.prints("hopwire deploy --package "+newPackage+" prod", "3 restarted")
	e.section("Change a setting")
	e.keepsFiles(func() {
		e.section("Add the console")
		e.prints("hopwire deploy --rollback prod", "removes the file network-console.pem")
	})
	e.section("Add the console")
	e.prints("hopwire init --renew prod; hopwire deploy prod", "3 hosts changed, 0 restarted")
	e.prints("hopwire deploy --package "+oldPackage+" prod",
		"warning: the version on mq1 has no network console.*3 restarted")
	e.prints("hopwire deploy --rollback prod", "installs hopwire "+server.Version+".*3 restarted")
}

func TestATeamWorksWithMigratedHosts(t *testing.T) {
	need.Soak(t)
	e, entered := newEstate(t, "unused")
	if !entered {
		return
	}
	for _, host := range estateHosts {
		e.migrate(host, newPackage)
	}
	e.awaitMesh()
	e.shell("hopwire deploy --from mq1,mq2,mq3 prod; hopwire deploy --console 8162 prod")
	e.fetchAnEdit()
	e.neverWriteWhatWasNotTaken()
	e.keepsFiles(e.deployBadFiles)
	e.resumeWithTheEarlierLinks()
	e.removeABridge()
	e.loseTheDirectory()
	e.addAHostWithAnHTTPPort()
}

func (e estate) fetchAnEdit() {
	e.prints("ssh mq3 'echo ann=ann-secret | sudo tee -a "+confOf("mq3")+"/users.properties'\n"+
		"! hopwire deploy prod", "instances-available/main/users.properties was changed on mq3")
	e.prints("hopwire deploy --fetch prod; hopwire deploy prod",
		"updated prod/shared/users.properties.*2 hosts changed")
	e.shell("hopwire send team x --brokerUrl tcp://mq1:61616 --user ann --password ann-secret")
	e.prints("ssh mq1 sudo stat -c %U:%G:%a /opt/activemq/conf/users.properties",
		"^activemq:activemq:640\n")
}

func (e estate) neverWriteWhatWasNotTaken() {
	for _, name := range []string{"linked.properties", "root-only.txt"} {
		e.prints("echo x >prod/shared/"+name+"; ! hopwire deploy prod", name+" is not a regular file")
		e.shell("rm prod/shared/" + name + " prod/mq?/conf/" + name)
	}
}

func (e estate) deployBadFiles() {
	// Only the host can follow this path, and its check finds the new file there.
	e.prints(`cp -a prod tls; echo junk >tls/mq1/conf/new.pem
		sed -i 's,"tcp://0,"ssl://0,
			s,<systemUsage><s,<sslContext><sslContext keyStore="/opt/activemq/conf/new.pem"/></sslContext>&,
			' tls/mq1/conf/activemq.xml; ! hopwire deploy tls`,
		"no host was changed: mq1: hopwire [^ ]+ refuses the files.*new.pem.*PEM")
	e.prints(`cp -a prod login; sed -i s/^activemq/wrong/ login/shared/login.config
		! hopwire deploy login`, "mq1 lets nobody log in.*the previous files are back on mq1,")
}

// resumeWithTheEarlierLinks interrupts a deployment after its files have cut a link.
func (e estate) resumeWithTheEarlierLinks() {
	e.keepsFiles(func() {
		e.prints(`cp -a prod cut; sed -i s/bridge-secret/wrong/ cut/shared/credentials.properties
			hopwire deploy cut >output &
			until grep -q 'waiting for it to join' output; do kill -0 $!; sleep 0.2; done
			kill $!; wait $! || true; ! hopwire deploy --timeout 15s cut`,
			"the previous files are back on mq1, and no further host was changed")
	})
	e.awaitMesh()
}

func (e estate) removeABridge() {
	e.prints(`sed -i '/name="to-mq3"/,+1d' prod/mq[12]/conf/activemq.xml
		sed -i s/64.mb/80mb/ prod/mq3/conf/activemq.xml; hopwire deploy prod`,
		"removes network connector to-mq3.*3 restarted")
}

func (e estate) loseTheDirectory() {
	e.prints("mv prod lost; hopwire deploy --from mq2 prod", "took over mq1, mq2, mq3")
	e.shell(`for name in shared mq1 mq2 mq3 admin/console-password admin/ca.pem admin/env.sh; do
		diff -r lost/$name prod/$name; done`)
	e.prints("hopwire deploy prod", unchanged)
	e.prints(`cd prod; git init -q; git add -A; git -c user.name=a -c user.email=a@b commit -qm first
		cd ..; git clone -q prod clone; ! hopwire deploy clone`, "--fetch clone")
	e.prints("hopwire deploy --fetch clone; hopwire deploy clone", unchanged)
	e.shell("diff -r prod/shared clone/shared")
}

func (e estate) addAHostWithAnHTTPPort() {
	startHost(e.t, "mq4")
	e.writeFiles("mq4", "unused")
	e.shell(`ssh mq4 'sudo mkdir /etc/hopwire; echo "old: old-secret, admin" | sudo tee /opt/http-users
		printf "%s\n" HOPWIRE_HTTP=0.0.0.0:8161 HOPWIRE_HTTP_USERS=/opt/http-users |
			sudo tee /etc/hopwire/environment'`)
	e.migrate("mq4", newPackage)
	e.prints("mv prod three; hopwire deploy --from mq1,mq4 prod; cp lost/admin/ca.key prod/admin",
		"prod/mq4/conf: activemq.xml, environment.*took over mq1, mq2, mq3, mq4")
	e.prints("! hopwire deploy --console 8161 prod", "port 8161 is in use on mq4")
	e.prints("hopwire deploy --console 8162 prod", "4 hosts changed, 1 restarted")
	e.await(asAdmin+"hopwire pause team --all-brokers", "broker broker-mq1.*broker broker-mq4")
	const asOld = "HOPWIRE_PASSWORD=old-secret hopwire status --user old --url "
	e.shell(asOld + "http://mq4:8161")
	e.prints("! "+asOld+"https://mq4:8162 --ca prod/admin/ca.pem", "password is wrong")
}

// mq1 and mq2 are a master and a slave on one disk, and mq3 dials them with a duplex bridge.
func TestAMigratedMasterAndSlaveKeepTheirBridge(t *testing.T) {
	need.Soak(t)
	e, entered := newEstate(t, "unused")
	if !entered {
		return
	}
	e.shell(`install -d -m 777 /mnt/disk
		for host in mq1 mq2; do ssh $host "sudo sed -i '/<networkConnector /,+1d; s/broker-mq./pair/
			s,[^\"]*/kahadb,/mnt/disk/kahadb,' /opt/activemq/conf/activemq.xml"; done
		ssh mq3 "sudo sed -i '/to-mq2/,+1d
			s,static:[^\"]*,masterslave:(tcp://mq1:61616\,tcp://mq2:61616),
			s/name=.to-mq1./& duplex=\"true\"/' ` + confOf("mq3") + `/activemq.xml"`)
	for _, host := range estateHosts {
		e.migrate(host, newPackage)
	}
	const bridgeRuns = `ssh mq3 sudo hopwire status --json | grep -c '"state": "RUNNING"'`
	e.await(bridgeRuns, "^1\n")
	e.shell("hopwire deploy --from mq1,mq2,mq3 prod")
	e.prints(raiseLimit+"; hopwire deploy prod",
		"mq2: restarting\nmq2: joined.*mq1: joined.*3 restarted")

	// Only the master's restart shows that the bridge no longer reaches the pair.
	e.keepsFiles(func() {
		e.prints(`cp -a prod cut; sed -i 's/${site.port}/61617/' cut/mq[12]/conf/activemq.xml
			! hopwire deploy --timeout 20s cut`,
			"its bridge from broker-mq3 does not run again.*the previous files are back on mq., mq.,")
	})
	e.await(bridgeRuns, "^1\n")
	e.prints("hopwire deploy --console 8162 prod", "3 restarted")
	e.shell("hopwire send orders x --brokerUrl tcp://mq3:61616" + asApp)
	e.prints(asAdmin+"hopwire pause orders --all-brokers", "broker broker-mq3.*broker pair")
	e.prints("sed -i '/<networkConnector /,+1d' prod/mq3/conf/activemq.xml; hopwire deploy prod",
		"removes network connector to-mq1.*1 restarted")
}
