package upgrade

import (
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"hopwire/client"
	"hopwire/test/interop/broker"
	"hopwire/test/kit/mqttraw"
	"hopwire/test/kit/must"
	"hopwire/test/kit/released"
	"hopwire/test/kit/rundir"
)

// runWithAnswer restarts a broker with a binary and the variable HOPWIRE_CLIENTS, as a package
// does. edit, unless it is nil, changes the broker's file.
func (p *pair) runWithAnswer(b *broker.Broker, binary, answer string, edit *strings.Replacer) {
	b.Stop()
	b.Become(broker.Hopwire, func() *exec.Cmd {
		file := filepath.Join(b.Dir(), "activemq.xml")
		if edit != nil {
			text := edit.Replace(string(must.Get(os.ReadFile(file))(p.t)))
			file = filepath.Join(b.Dir(), "edited.xml")
			must.OK(p.t, os.WriteFile(file, []byte(text), 0o600))
		}
		cmd := exec.Command(binary, "start", file)
		cmd.Dir = b.Dir()
		cmd.Env = append(rundir.Environ(p.t), "HOPWIRE_CLIENTS="+answer)
		return cmd
	})
	b.Restart()
	p.awaitLink()
}

// answerAndGoBack upgrades both brokers with an answer, and then takes the steps of "Going back to
// an earlier release": first the attributes on each broker, and then the old binary on each. It
// calls check after each restart from the one that completes the upgrade.
func (p *pair) answerAndGoBack(answer string, attributes *strings.Replacer, check func()) {
	current, release := must.Get(broker.Binary())(p.t), released.Binary(p.t)
	p.runWithAnswer(p.current, current, answer, nil) // the release must ignore that answer
	p.runWithAnswer(p.released, current, answer, nil)
	check()
	for _, binary := range []string{current, release} {
		for _, b := range p.both() {
			p.runWithAnswer(b, binary, answer, attributes)
			check()
		}
	}
}

func TestASubscriberKeepsRoamingThroughARollbackThatReplacesAnyBrokerFirst(t *testing.T) {
	t.Parallel()
	p := startPair(t, settings{}, true)
	s, topic := &stream{name: "prices"}, client.Topic("prices")
	at := p.released
	s.receive(t, at.URL(), topic)()
	attributes := strings.NewReplacer("<broker ", `<broker roamingClients="true" `)
	p.answerAndGoBack("any-broker", attributes, func() {
		s.send(t, at.URL(), topic)
		at = p.peerOf(at)
		leave := s.receive(t, at.URL(), topic)
		s.expectEachOnce(t)
		leave()
	})
}

func TestTwinDevicesStayApartThroughARollbackThatReplacesOwnBrokerFirst(t *testing.T) {
	t.Parallel()
	p := startPair(t, settings{policy: `<policyEntry queue=">"/>`}, true)
	attributes := strings.NewReplacer(
		"<networkConnector ", `<networkConnector followDevices="false" `,
		"<policyEntry ", `<policyEntry networkGroupLease="0" `)
	round := 0
	p.answerAndGoBack("own-broker", attributes, func() {
		if round == 0 {
			for _, b := range p.both() {
				subscribe(t, b, "plc", "cmd").Leave()
				p.awaitSubscription(p.peerOf(b), "cmd")
			}
		}
		round++
		sender := mqttraw.Open(t, mqttAddress(p.current), mqttraw.Login{}, false)
		sender.Publish(mqttraw.QoS1, "cmd", strconv.Itoa(round))
		sender.Leave()
		for _, b := range p.both() { // a session that moved would leave one device without the message
			const idBytes = 2
			c := resume(t, b, "plc")
			rest := c.ExpectStart(mqttraw.QoS1, mqttraw.Text("cmd"))
			if rest[idBytes:] != strconv.Itoa(round) {
				t.Fatalf("in round %d, the device on %s has received %q", round, b.Name(), rest[idBytes:])
			}
			c.Send(mqttraw.Packet(mqttraw.PubAck, rest[:idBytes]))
			c.Leave()
		}
	})
}
