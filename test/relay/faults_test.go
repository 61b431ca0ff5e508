package relay

import (
	"fmt"
	"strings"
	"testing"

	"hopwire/test/interop/broker"
)

// brisk lets a test wait for an election, and still allows for a busy machine.
const brisk = `electionTimeout="3000"`

func TestClientsOfASilentMasterAreClosedAndNewOnesWaitForTheNext(t *testing.T) {
	t.Parallel()
	g, master, _ := startGroup(t, "tcp", brisk, nil)
	var before, during []*rawClient
	for i, m := range g.members[1:] {
		before = append(before, logIn(t, m.dial("stomp", 1), fmt.Sprint("old", i)).expect("CONNECTED"))
	}
	master.Pause()
	for i, m := range g.members[1:] { // one of them becomes the master
		during = append(during, logIn(t, m.dial("stomp", 1), fmt.Sprint("new", i)))
	}
	for i := range before {
		before[i].expectEnd()
		during[i].expect("CONNECTED").send("SEND\ndestination:/queue/q\npersistent:true\nreceipt:r\n\n")
		during[i].expect("RECEIPT")
	}
	master.Resume()
	g.master()
	logIn(t, master.dial("stomp", 1), "late").expect("CONNECTED")
	for _, m := range g.members {
		m.awaitAnswer("/api/v1/backlog?queue=q", `"messages":2,`)
	}
}

func TestASlaveWithoutAMajorityRefusesClientsUntilItHasAMaster(t *testing.T) {
	t.Parallel()
	g, master, slave := startGroup(t, "tcp", brisk, nil)
	if got := slave.get("/health/ready"); got != "503 waiting as slave" {
		t.Errorf("/health/ready = %q, want the answer of any slave", got)
	}
	master.Kill9()
	g.members[2].Kill9()
	logIn(t, slave.dial("stomp", 1), "waiting").expectEnd()
	if got := slave.get("/health/clients"); got != "503 waiting for a master" {
		t.Errorf("/health/clients = %q, want a refusal", got)
	}
	slave.expectClosedPort()
	master.Launch()
	slave.awaitAnswer("/health/clients", "ok")
	logIn(t, slave.dial("stomp", 1), "later").expect("CONNECTED")
}

func TestTheMasterFreesWhatTheClientsOfASilentSlaveHold(t *testing.T) {
	t.Parallel()
	_, master, slave := startGroup(t, "tcp", brisk, nil)
	const subscribe = "SUBSCRIBE\nid:1\ndestination:/queue/q\nack:client\n\n"
	relayed := logIn(t, slave.dial("stomp", 1), "worker").expect("CONNECTED")
	relayed.send("SEND\ndestination:/queue/q\npersistent:true\n\nthe job")
	relayed.send(subscribe)
	relayed.expect("the job")
	slave.Pause()
	direct := logIn(t, master.dial("stomp", 1), "other").expect("CONNECTED")
	direct.send(subscribe)
	direct.expect("the job")
	logIn(t, master.dial("stomp", 1), "worker").expect("CONNECTED")
	slave.Resume()
	relayed.expectEnd()
}

func TestAMemberThatWasRemovedTakesNoClients(t *testing.T) {
	t.Parallel()
	_, master, slave := startGroup(t, "tcp", steady, nil)
	relayed := logIn(t, slave.dial("stomp", 1), "c").expect("CONNECTED")
	master.run("members", "remove", slave.Member())
	relayed.expectEnd()
	slave.awaitAnswer("/health/clients", "503")
	slave.expectClosedPort()
}

func TestManyClientsAndOneThatDoesNotReadHoldUpNobody(t *testing.T) {
	t.Parallel()
	g, master, slave := startGroup(t, "tcp", steady, func(_ int, o *broker.Options) {
		o.Protocols = []string{"stomp?socketBufferSize=65536"}
	})
	var crowd []*rawClient
	for i := range 400 { // more than the member port has places
		crowd = append(crowd, logIn(t, slave.dial("stomp", 1), fmt.Sprint("c", i)))
	}
	for _, c := range crowd {
		c.expect("CONNECTED")
	}
	slow, sender := crowd[0], crowd[1]
	slow.send("SUBSCRIBE\nid:1\ndestination:/queue/q\nack:client\nreceipt:r\n\n")
	slow.expect("RECEIPT")
	const messages = 32
	body := strings.Repeat("x", 512<<10)
	send := func(n int) {
		sender.send(fmt.Sprint("SEND\ndestination:/queue/q\npersistent:true\nreceipt:r\n\n", n, body))
		sender.expect("RECEIPT")
	}
	for n := range messages {
		send(n)
	}
	g.members[2].Launch() // it needs new connections to the master
	if g.master() != master {
		t.Error("the master was replaced")
	}
	for n := range messages {
		slow.expect(fmt.Sprint("\n\n", n, body))
	}
}
