package bench

import (
	"fmt"

	"hopwire/test/bench/load"
	"hopwire/test/interop/broker"
)

// protocolTable compares the CPU time of Hopwire's protocols with core NATS and with OpenWire.
func (l *lab) protocolTable() {
	l.heading()
	p := peerOf("nats")
	program, err := p.find()
	if err != nil {
		fmt.Fprintf(l.out, "Skipped: %s is not installed; run: %s\n\n", p.name, p.install)
		return
	}
	nats := l.startPeer(p, program)
	onNATS := func(o load.Options) trial {
		return func(l *lab, _ broker.Kind) figures { return l.run(nats.load(o)) }
	}
	topic := load.Options{Dest: "topic://", InFlight: qos0.InFlight}
	l.columns("case, non-persistent", "CPU", "beside", "its CPU", "ratio")
	for _, c := range []struct {
		title, beside string
		ours, theirs  trial
	}{
		{"OpenWire topic, 1-1", nats.name, alone(topic), onNATS(topic)},
		{"MQTT, QoS 0, 1-1", nats.name, overMQTT(qos0), onNATS(topic)},
		{"OpenWire topic, 1-10, per delivery", nats.name, alone(fanOut), onNATS(fanOut)},
		{"STOMP queue, 1-1", "OpenWire", overStomp(transient), alone(transient)},
		{"AMQP queue, 1-1", "OpenWire", overAMQP(transient), alone(transient)},
	} {
		var ours, theirs samples
		for range 1 + l.rounds { // the first is the warm-up
			ours = append(ours, c.ours(l, broker.Hopwire))
			theirs = append(theirs, c.theirs(l, broker.Hopwire))
		}
		a, b := ours[1:].median(cpu), theirs[1:].median(cpu)
		l.cells(c.title, ours[1:].show(cpu), c.beside, theirs[1:].show(cpu), digits(a/b))
	}
	fmt.Fprint(l.out, "\nThe ratio is Hopwire's cost as a multiple of the other: lower is better.\n")
}
