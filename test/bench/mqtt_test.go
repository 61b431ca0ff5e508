package bench

import (
	"fmt"
	"slices"

	"hopwire/test/bench/load"
	"hopwire/test/interop/broker"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
)

// The loads of MQTT. At QoS 1 the subscriber has a persistent session, so messages are stored.
var (
	qos0      = load.Options{Protocol: load.MQTT, Dest: "topic://", InFlight: 1000}
	qos0Small = load.Options{Protocol: load.MQTT, Dest: "topic://", InFlight: 1000, Size: 100}
	qos0Fan   = load.Options{Protocol: load.MQTT, Dest: "topic://", InFlight: 1000, Consumers: 10}
	qos1      = load.Options{Protocol: load.MQTT, Dest: "topic://", InFlight: 1000, Window: 100,
		Persistent: true}
)

var cpuOfMosquitto = quantity{"CPU, of mosquitto's", "%"}

// mqttBroker returns a broker that is not started yet. ActiveMQ is the newer one.
func (l *lab) mqttBroker(k broker.Kind) *broker.Broker {
	if k.Real() {
		k = broker.ActiveMQ6
	}
	options := l.options()
	options.Protocols = []string{"mqtt"}
	return broker.New(l.t, k, options)
}

func aimAtMQTT(o load.Options, b *broker.Broker) load.Options {
	o.ProducerAddr, o.PIDs = fmt.Sprint("127.0.0.1:", b.PortOf("mqtt")), []int{b.PID()}
	return o
}

// overMQTT returns a trial that runs a load with MQTT clients on a single broker.
func overMQTT(o load.Options) trial {
	return func(l *lab, k broker.Kind) figures {
		key := "MQTT " + k.String()
		if l.chains[key] == nil {
			b := l.mqttBroker(k)
			b.Restart()
			l.pids, l.chains[key] = append(l.pids, b.PID()), []*broker.Broker{b}
		}
		return l.run(aimAtMQTT(o, l.chains[key][0]))
	}
}

// besideMosquitto is overMQTT, followed by the same load on mosquitto.
func besideMosquitto(o load.Options) trial {
	return func(l *lab, k broker.Kind) figures {
		if l.mosquitto == nil {
			i := slices.IndexFunc(peers, func(p peer) bool { return p.protocol == load.MQTT })
			l.mosquitto = new(l.startPeer(peers[i], need.Mosquitto(l.t, "mosquitto")))
		}
		f := overMQTT(o)(l, k)
		f[cpuOfMosquitto] = 100 * f[cpu] / l.run(l.mosquitto.load(o))[cpu]
		return f
	}
}

// idleMQTT measures the cost of a connection that has subscribed to a topic of its own.
func idleMQTT(l *lab, k broker.Kind) (f figures) {
	b := l.mqttBroker(k)
	b.Restart()
	defer discard(b)
	n := 10_000 / l.shrink
	if k.Real() {
		n /= 10 // it needs a thread for each
	}
	o, cost := load.Options{Protocol: load.MQTT, Dest: "topic://", Lanes: n}, l.meter(b)
	must.OK(l.t, load.Hold(l.step(), l.aim(aimAtMQTT(o, b)), func() { f = cost(n) }))
	return f
}
