package platforms

import "testing"

// published is the guest's OpenWire port.
const published = "tcp://" + guestIP + ":61616"

func TestSystemdRestartsTheDebianPackageAfterAKill(t *testing.T) {
	file := artifact(t, "*_amd64.deb")
	g := useGuest(t)
	deb := g.upload(file)
	g.atEnd("journalctl -n 40 -u hopwire; dpkg --purge hopwire; rm -rf /var/lib/hopwire")
	expectText(t, g.run("dpkg --install "+deb), "installed but not started")
	g.run(`sed -i s/127.0.0.1:61616/0.0.0.0:61616/ /etc/hopwire/activemq.xml
		systemctl enable --now hopwire`)
	l := startSender(t, published, "ledger")
	g.run("systemctl kill --signal KILL hopwire")
	l.finish()
	expectText(t, g.run("systemctl show -p NRestarts hopwire"), "NRestarts=1")
	expectText(t, g.run("hopwire status"), "broker localhost")
	l.check(published)
	expectText(t, g.run("systemctl stop hopwire; systemctl show -p Result hopwire"), "=success")
}

func TestDockerRunsTheComposeExampleThroughAKill(t *testing.T) {
	image := artifact(t, "*-linux-amd64.image.tar")
	g := useGuest(t)
	g.upload(extract(t, artifact(t, "*-linux-amd64.tar.gz")) + "/examples/compose/compose.yaml")
	const compose = "MQ_ADDRESS=" + guestIP + " MQ_PASSWORD=" + password +
		" MQ_CONSOLE_PASSWORD=" + password +
		" docker compose -p compose -f /var/tmp/compose.yaml "
	g.atEnd(compose + "logs --tail 40\n" + compose + "down --volumes\n" +
		"systemctl stop docker.socket docker containerd; iptables -P FORWARD ACCEPT")
	g.run("systemctl start docker; docker load -i " + g.upload(image))
	g.run(compose + "up --detach --pull never")
	if code := g.run("docker wait compose-app-1"); code != "0" {
		t.Fatalf("the example's client exits with %s", code)
	}
	l := startSender(t, published, "ledger")
	// After docker kill, the engine would not restart the container.
	g.run("kill -KILL $(docker inspect -f '{{.State.Pid}}' compose-mq-1)")
	l.awaitMore(100)
	expectText(t, g.run("docker inspect -f 'restarts={{.RestartCount}}' compose-mq-1"), "restarts=1")

	// The messages are on the volume, and so outlive the container.
	g.run(compose + "up --detach --force-recreate --wait mq")
	l.finish()
	l.check(published)
	const login = " --user " + user + " --password " + password
	expectText(t, g.run("docker exec compose-mq-1 hopwire browse orders"+login), "hello")
	expectText(t, g.run("docker stop compose-mq-1; docker wait compose-mq-1"), "\n0")
}
