package platforms

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"hopwire/test/kit/must"
)

// The guest is one machine, so its cluster is a single broker. test/docs has groups and meshes,
// with a stand-in for systemd.
func TestDeployInstallsRefusesABadChangeAndRollsBackUnderSystemd(t *testing.T) {
	deb := artifact(t, "*_amd64.deb")
	g := useGuest(t)
	g.atEnd(`journalctl -n 40 -u hopwire; systemctl disable --now hopwire; dpkg --purge hopwire
		rm -rf /var/lib/hopwire /etc/hopwire /etc/systemd/system/hopwire.service.d`)
	dir := t.TempDir()
	run(t, exec.Command("dpkg-deb", "--extract", deb, dir))
	// hopwire deploy runs the ssh in its PATH, which here has the guest's key.
	ssh := g.command("")
	options := strings.Join(ssh.Args[1:len(ssh.Args)-2], " ")
	must.OK(t, os.WriteFile(filepath.Join(dir, "usr/bin/ssh"),
		[]byte("#!/bin/sh\nexec "+ssh.Path+" -l root "+options+` "$@"`+"\n"), 0o700))
	operator := func(script string) string {
		t.Helper()
		cmd := exec.Command("bash", "-ec", "PATH=$PWD/usr/bin:$PATH\n"+script)
		cmd.Dir = dir
		out := run(t, cmd)
		t.Logf("%s\n%s", script, out)
		return out
	}
	addConnector := func(uri string) string {
		return `sed -i 's,</transportConnectors>,<transportConnector name="new" uri="` + uri +
			`"/>&,' prod/shared/activemq.xml; `
	}
	const asApplication = ". prod/applications/env.sh; "

	operator("hopwire init --hosts " + guestIP + " prod; cp prod/shared/activemq.xml first")
	expectText(t, operator("hopwire deploy --package "+deb+" prod"), "deployed: 1 host changed")
	operator(asApplication + "hopwire send ledger from-the-first-day")

	// The broker exits with the first of these connectors, and runs without the second.
	for _, uri := range []string{"ssl://192.0.2.77:8443", "mqtt+ssl://192.0.2.77:8443"} {
		expectText(t, operator(addConnector(uri)+"! hopwire deploy prod"), "the previous files are back")
		expectText(t, g.run("hopwire health"), "is healthy")
		operator("cp first prod/shared/activemq.xml")
	}

	expectText(t, operator(addConnector("ssl://0.0.0.0:443")+"! hopwire deploy prod"),
		"may not open port 443")
	g.write("/etc/systemd/system/hopwire.service.d/ports.conf",
		"[Service]\nAmbientCapabilities=CAP_NET_BIND_SERVICE\nEnvironment=\"PARTNER=a password\"\n")
	g.run("systemctl daemon-reload")
	expectText(t, operator(`sed -i 's,</users>,<authenticationUser username="partner"`+
		` password="${PARTNER}" groups="applications"/>&,' prod/shared/activemq.xml
		hopwire deploy prod`), "1 restarted")
	operator("hopwire send partners x --brokerUrl ssl://" + guestIP + ":443 --ca prod/admin/ca.pem" +
		" --user partner --password 'a password'")

	expectText(t, operator("hopwire deploy --rollback prod"), "returns to deployment 1")
	operator("cmp first prod/shared/activemq.xml; hopwire deploy --history prod")
	g.run("! ss -ltn | grep :443")
	expectText(t, operator(asApplication+"hopwire consumer ledger --messageCount 1"),
		"from-the-first-day")
}
