package docs

import (
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"hopwire/internal/server"
	"hopwire/test/kit/child"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/released"
	"hopwire/test/kit/wait"
)

// workAsATeamBriefly is the part of workAsATeam that needs few restarts.
func (o *operator) workAsATeamBriefly() {
	o.deployFromAStaleFolder()
	o.section("Roll back")
	o.expect("  removes user crm\n")
	o.shell("! grep crm prod/shared/*")
	o.deployABadChange()
	o.loseTheFolder()
}

// workAsATeam follows docs/operating/deploy.md and docs/networks/linking.md under load.
func (o *operator) workAsATeam() {
	finish := o.startVerify(asApplication, "")
	o.deployFromAStaleFolder()
	o.fetchAHotfix()
	o.useWhatOnlyTheHostsHave()
	o.deployABadChange()
	o.lockClientsOutAndRollBack()
	o.downgrade()
	o.loseTheFolder()
	o.workInGit()
	o.linkASecondGroup()
	finish()
}

// startVerify runs hopwire verify at a low rate. finish ends it, and fails the test unless it
// passes.
func (o *operator) startVerify(environment, flags string) (finish func()) {
	var output wait.Output
	cmd := exec.Command("bash", "-ec", environment+"exec hopwire verify --duration 1h --rate 2 "+
		flags)
	cmd.Dir, cmd.Stdout, cmd.Stderr = o.dir, &output, &output
	process := child.Start(o.t, cmd)
	o.t.Cleanup(process.Kill)
	wait.For(o.t, wait.Timeout, "hopwire verify to begin", func() (string, bool) {
		return output.String(), strings.Contains(output.String(), "Restart, kill or cut")
	})
	return func() {
		must.OK(o.t, cmd.Process.Signal(os.Interrupt))
		wait.For(o.t, maxWait, "hopwire verify to end", func() (string, bool) {
			return output.String(), !process.Running()
		})
		if !strings.Contains(output.String(), "\nPASSED") {
			o.t.Fatalf("hopwire verify has not passed:\n%s", output.String())
		}
	}
}

// addUser returns a script that adds a user to a folder. The password is the name, twice.
func addUser(dir, name string) string {
	return strings.NewReplacer("DIR", dir, "NAME", name).Replace(`
		sed -i 's,^ *</users>,<authenticationUser username="NAME" password="${NAME.password}"` +
		` groups="applications"/>\n&,' DIR/shared/activemq.xml
		echo NAME.password=NAME-NAME >> DIR/shared/credentials.properties
		`)
}

func (o *operator) sendAs(user string) string {
	return o.at("mq3") + "hopwire send team x --user " + user + " --password " + user + "-" + user
}

func (o *operator) deployFromAStaleFolder() {
	o.shell(addUser("prod", "old") + "hopwire deploy prod")
	o.shell("cp -a prod bob;" + addUser("bob", "billing") + `sed -i '/old\.password/d' bob/shared/*
		hopwire init --renew bob; hopwire deploy --author bob@desk bob`)
	o.prints(addUser("prod", "crm")+"! hopwire deploy prod", `the hosts have deployment \d+ by`+
		` bob@desk[^\n]*\n  adds user billing\n  removes user old\n.*--fetch prod`)
	o.section("Fetch a change from the hosts")
	o.expect("  adds user crm\n")
	o.shell("for host in mq1 mq2 mq3; do cmp bob/$host/conf/host.pem prod/$host/conf/host.pem; done")
	o.await(o.sendAs("crm"), "^sent")
	o.shell(o.sendAs("billing"))
	o.prints("! "+"("+o.sendAs("old")+")", "password")
	o.section("See the history")
	o.expect("  adds user billing\n")
	if !strings.HasSuffix(o.output, "; runs on mq1, mq2, mq3\n  adds user crm\n") {
		o.t.Errorf("the history does not end with the current deployment:\n%s", o.output)
	}
}

func (o *operator) fetchAHotfix() {
	const hotfix = `ssh mq2 "sudo sed -i '/topic=/s/storeLimit=.2 gb/storeLimit=\"3 gb/'` +
		` /etc/hopwire/activemq.xml"; `
	o.prints(hotfix+"! hopwire deploy prod", "activemq.xml was changed on mq2.*no host was changed")
	o.await(asAdmin+"hopwire explain", `mq2\S*(\n.*?)? has files that have changed since deployment`)
	o.edit(`topic=">" storeLimit="2 gb"`, `topic=">" storeLimit="4 gb"`)
	o.prints("! hopwire deploy --fetch prod", "disagree in prod/shared/activemq.xml")
	o.prints("! hopwire deploy prod", "activemq.xml has a conflict")
	o.prints(`sed -i '/^<<<<<<</,/^=======/d; /^>>>>>>>/d' prod/shared/activemq.xml
		hopwire deploy prod`, "changes the policy for topic://>\nmq1: install activemq.xml")

	o.prints(`ssh mq1 'echo "# by hand" | sudo tee -a /etc/hopwire/credentials.properties'
		hopwire deploy --overwrite prod
		ssh mq1 'sudo sh -c "grep -l by.hand /var/lib/hopwire-deploy/deployments/*/before/*"'`,
		"overwriting an edit.*1 host changed.*before/credentials.properties")
}

// useWhatOnlyTheHostsHave makes dry runs, because the service reads a drop-in only when it starts.
func (o *operator) useWhatOnlyTheHostsHave() {
	o.shell(`cp -a prod bob2; cd bob2/shared
		sed -i 's/${crm.password}/${CRM_PASSWORD}/; s,${activemq.conf}/ca.pem,/run/trusted.pem,' *.xml
		for host in mq1 mq2 mq3; do ssh $host 'd=/etc/systemd/system/hopwire.service.d; sudo mkdir -p $d
			printf "[Service]\nEnvironment=CRM_PASSWORD=crm-crm\n" | sudo tee $d/crm.conf'; done`)
	o.prints("! hopwire deploy --dry-run bob2", "no host was changed: mq1: .*/run/trusted.pem")
	o.prints(`for host in mq1 mq2 mq3; do ssh $host sudo cp /etc/hopwire/ca.pem /run/trusted.pem; done
		hopwire deploy --dry-run bob2`, "^deployment \\d+\n  changes sslContext\n.*3 hosts would change")
}

func (o *operator) deployABadChange() {
	const connector = `<transportConnector name="bad" uri="mqtt+ssl://192.0.2.77:8884"/>`
	o.edit("</transportConnectors>", connector+"</transportConnectors>")
	o.prints("! hopwire deploy prod", `adds transport connector bad on port 8884.*`+
		`the previous files are back on mq.*no further host was changed\n`)
	o.shell(`for host in mq1 mq2 mq3; do ssh $host '! sudo grep 8884 /etc/hopwire/activemq.xml'; done`)
	o.await(asAdmin+"hopwire health && echo passed", "passed")
	o.prints("hopwire deploy --history prod", `; failed on mq`)
	// The failed deployment is the last one, so a rollback must not go further back.
	o.prints("hopwire deploy --rollback prod", "the hosts already run")
	o.edit(connector, "")
}

func (o *operator) lockClientsOutAndRollBack() {
	o.edit(":61617?", ":61617?needClientAuth=true&amp;")
	o.prints("echo A=1 > prod/shared/environment; hopwire deploy prod",
		`warning: connector openwire had \d+ connections before the restarts, and has 0 now`)
	o.section("Roll back")
	o.expect("  removes the file environment\n")
	o.shell(`! grep needClientAuth=true\& prod/shared/activemq.xml &&
		test ! -e prod/shared/environment`)
	o.shell(o.sendAs("crm"))
	o.prints("hopwire deploy prod", unchanged)
}

func (o *operator) downgrade() {
	o.section("Downgrade")
	versions := `for host in mq1 mq2 mq3; do ssh $host sudo hopwire status --json; done |
		grep -o '^    "version": .*' | uniq -c`
	o.prints(versions, `^ *3 +"version": "`+released.Version+`",\n$`)
	o.prints("hopwire deploy --rollback prod",
		"installs hopwire "+server.Version+" in place of.*3 restarted")
	o.prints(versions, `^ *3 +"version": "`+server.Version+`",\n$`)
}

func (o *operator) loseTheFolder() {
	o.shell("hopwire init --update prod; mv prod lost") // the copies may lag behind the last edit
	o.section("Rebuild a lost directory")
	o.shell(`for name in shared mq1 mq2 mq3 admin/cluster.properties admin/console-password \
		applications/password applications/ca.pem; do diff -r lost/$name prod/$name; done`)
	o.prints("hopwire deploy prod", unchanged)
	o.prints("! hopwire init --renew prod", "init --new-authority")
	o.section("If the CA's key is lost too")
	o.shell(". lost/applications/env.sh; hopwire send team x")
}

func (o *operator) workInGit() {
	const git = `git() { command git -c user.name=a -c user.email=a@b -c pull.rebase=false "$@"; }; `
	o.prints(git+`cd prod; git init -q; git add -A; git commit -qm first
		git grep -lF -e 'PRIVATE KEY' -e "$(cat applications/password)" \
			-e "$(cat admin/console-password)" && exit 1
		cd ..; git clone -q prod clone; ! hopwire deploy clone`, "--fetch clone")
	o.prints(git+`hopwire deploy --fetch clone; git -C clone status --short; hopwire deploy clone`,
		`fetched: \d+ files changed\ndeployment.*`+unchanged)
	// Two unrelated edits merge, and an edit that has come through git needs no fetch.
	o.prints(git+`sed -i 's/topic=">" storeLimit="3/topic=">" storeLimit="2/' clone/shared/activemq.xml
		hopwire deploy clone; git -C clone commit -qam limit
		sed -i 's/This file is/The file is/' prod/shared/activemq.xml; git -C prod commit -qam comment
		git -C prod pull -q --no-edit ../clone; hopwire deploy prod; rm -rf prod/.git`,
		"3 hosts changed.*  changes the file activemq.xml\n.*3 hosts changed")
}

func (o *operator) linkASecondGroup() {
	west := []string{"w1", "w2", "w3"}
	for _, name := range west {
		startHost(o.t, name)
	}
	// The users of these tests have weak passwords, which the checklist would refuse.
	o.shell(`sed -i '/\(crm\|billing\)\.password/d' prod/shared/*`)
	o.section("Two replicated groups")
	finish := o.startVerify(". west/admin/link-prod.sh; ",
		regexp.MustCompile(`--only queue\S*`).FindString(o.page))
	o.prints("hopwire deploy --restart west", "3 restarted")
	finish()
	o.prints(". west/applications/env.sh; ! hopwire verify ssl://w1:61617 ssl://mq1:61617",
		"admin/link-HUB.sh")
	o.shell(asAdmin + "hopwire explain > findings || true; ! grep deployment findings")
	o.shell("for host in w1 w2 w3; do ssh $host sudo systemctl stop hopwire; done")
	for _, name := range west {
		destroyHost(o.t, name)
	}
}

func (o *operator) linkSpokes() {
	startHost(o.t, "shop1")
	startHost(o.t, "shop2")
	o.section("A group with spokes")
	if !strings.Contains(o.output, "from shop1") {
		o.t.Errorf("the second spoke has not received the message of the first:\n%s", o.output)
	}
	o.shell("for host in shop1 shop2; do ssh $host sudo systemctl stop hopwire; done")
}

// Without relayClients, a bad connector shows only at a takeover.
func TestAGroupWhoseSlavesOpenNoPortsSurvivesABadConnector(t *testing.T) {
	need.Soak(t)
	o, entered := newOperator(t, "--replicated")
	if !entered {
		return
	}
	o.section("1. Write the files")
	o.edit(` relayClients="true"`, "")
	o.section("2. Start the brokers")
	o.shell(asApplication + "hopwire send ledger before")
	for _, scheme := range []string{"mqtt+ssl", "ssl"} { // with the second, each new master exits
		connector := `<transportConnector name="bad" uri="` + scheme + `://192.0.2.77:8884"/>`
		o.edit("</transportConnectors>", connector+"</transportConnectors>")
		o.prints("! hopwire deploy prod", `the previous files are back on mq., mq., mq.,`)
		o.await(asAdmin+"hopwire health && echo passed", "passed")
		o.edit(connector, "")
	}

	// Somebody has rolled the connector out by hand, and the members keep exiting.
	o.shell(`for host in mq1 mq2 mq3; do ssh $host "sudo sed -i 's,</transportConnectors>,\
<transportConnector uri=\"ssl://192.0.2.77:8884\"/>&,' /etc/hopwire/activemq.xml &&
		sudo systemctl kill --signal KILL hopwire"; done`)
	o.await("cat /mnt/hosts/mq?.log | tail -n 300 | grep -c 'service has failed'", `^([3-9]|\d\d)`)
	o.prints("hopwire deploy --overwrite prod", "deployed: 3 hosts changed")
	o.prints(asApplication+"hopwire consumer ledger --messageCount 1", "before")
}
