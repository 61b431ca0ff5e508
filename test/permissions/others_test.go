package permissions

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"hopwire/client"
	"hopwire/test/interop/broker"
	"hopwire/test/interop/membership"
	"hopwire/test/kit/certs"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/released"
)

// These tests have brokers in processes of their own, some of them of the last release.

func httpFlags(t *testing.T) (flags []string, url string) {
	address := fmt.Sprint("127.0.0.1:", broker.FreePort(t))
	return []string{"--http", address, "--http-users", certs.File(t, "users", []byte(httpUsers))},
		"http://" + address
}

func installRelease(t *testing.T, b *broker.Broker, flags []string) {
	binary := released.Binary(t)
	b.Become(broker.Hopwire, func() *exec.Cmd {
		cmd := exec.Command(binary,
			slices.Concat([]string{"start"}, flags, []string{filepath.Join(b.Dir(), "activemq.xml")})...)
		cmd.Dir = b.Dir()
		return cmd
	})
}

func TestAPeerOfTheLastReleaseObeysAnOperatorsPermissions(t *testing.T) {
	need.Slow(t)
	plugins := logins + authorization(teams)
	flags, url := httpFlags(t)
	old := broker.New(t, broker.Hopwire, broker.Options{Name: "b", Plugins: plugins})
	installRelease(t, old, flags)
	old.Launch()
	old.AwaitGreeting()
	b := &node{t: t, url: url, address: old.URL()}
	a := startBeside(t, b, plugins)
	b.connect("b").send("blue.orders", message(secret))

	a.expect("root", api+"/all/messages?queue=blue.orders", "", ok, secret)
	a.expect("ray", api+"/all/destination?name=blue.orders", "", ok, `"complete":true.*"size":1`)
	a.expect("ray", api+"/at/b/messages?queue=blue.orders", "", denied, "permission read")
	a.expect("ray", api+"/at/b/destinations/purge", `{"name":"blue.orders"}`, denied, "read and admin")
	requests := distinct(apiRequests(a, planted{messageID: "x"}))
	for route, answer := range leaking(a, "ray", requests) {
		t.Errorf("ray finds a secret with %s: %s", route, answer)
	}
}

func TestTheLastReleaseDeliversADeadLetterAndKeepsItsOrigin(t *testing.T) {
	need.Slow(t)
	flags, url := httpFlags(t)
	b := broker.Start(t, broker.Hopwire, broker.Options{Persistent: true, Flags: flags,
		Plugins: logins + authorization(teams)})
	n := &node{t: t, url: url, address: b.URL()}
	n.await("root", "/health/ready", "ok")
	n.connect("a").fail("blue.orders", "blue1")
	restart := func(become func()) {
		b.Stop()
		become()
		b.Launch()
		b.AwaitGreeting()
		n.await("root", "/health/ready", "ok")
	}
	restart(func() { installRelease(t, b, flags) })
	browser := must.Get(n.connect("b").session.Browser(t.Context(), client.Queue(dlq)))(t)
	if text, _ := must.Get(browser.Next(t.Context()))(t).Text(); text != "blue1" {
		t.Errorf("the last release delivers %q", text)
	}
	restart(func() { b.Become(broker.Hopwire, nil) })
	n.wantTexts("ray", dlq, "")
	n.wantTexts("bea", dlq, "blue1")
}

func TestASlavePassesThePermissionsOnToItsMaster(t *testing.T) {
	need.Slow(t)
	var nodes []*node
	var flagsOf [][]string
	g := membership.New(t, membership.Options{
		Broker: broker.Options{Plugins: logins + authorization(teams)},
		Adapt: func(_ int, o *broker.Options) {
			flags, url := httpFlags(t)
			o.Flags, flagsOf = flags, append(flagsOf, flags)
			nodes = append(nodes, &node{t: t, url: url})
		}})
	const master, slave, old = 0, 1, 2
	installRelease(t, g.Members[old], flagsOf[old])
	for i, b := range g.Members {
		b.Launch()
		nodes[i].address = b.URL()
	}
	promote := func(i int) {
		g.Promote(g.Members[i])
		isMaster := `"address":"` + g.Members[i].Member() + `","role":"master"`
		for _, n := range nodes {
			n.await("root", api+"/overview?master=true", isMaster)
		}
	}
	promote(master)
	nodes[master].connect("a").send("blue.orders", message(secret))
	n := nodes[slave]
	n.post("ray", "red.orders", ok, "")
	n.wantTexts("vic", "red.orders", "by-ray")
	n.change("vic", "/destinations/purge", "red.orders", denied, "read-only")
	n.expect("ray", "/api/control/master/purge?queue=red.orders", "-", ok, `"dropped":1`)
	n.expect("ray", "/api/control/master/purge?queue=blue.orders", "-", denied, "read and admin")
	n.expect("ray", api+"/messages?queue=blue.orders", "", denied, "permission read")
	n.expect("ray", api+"/all/messages?queue=blue.orders", "", denied, "permission read")
	n.expect("mon", api+"/messages?queue=blue.orders", "", denied, "for monitoring")
	nodes[old].expect("ray", api+"/messages?queue=blue.orders", "", denied, "permission read")
	nodes[old].wantTexts("root", "blue.orders", secret)

	promote(old)
	n.wantTexts("root", "blue.orders", secret)
	n.expect("ray", api+"/destination?name=blue.orders", "", ok, `"size":1`)
	n.expect("ray", api+"/messages?queue=blue.orders", "", denied, "permission read")
	n.expect("ray", "/api/control/master/purge?queue=blue.orders", "-", denied, "read and admin")
}
