package bench

import (
	"fmt"

	"hopwire/test/bench/load"
	"hopwire/test/interop/broker"
)

func overStomp(o load.Options) trial { return overScheme("stomp", load.STOMP, o) }

// overAMQP compares with ActiveMQ 6.3, because Debian's 5.17 is built without AMQP.
func overAMQP(o load.Options) trial {
	run := overScheme("amqp", load.AMQP, o)
	return func(l *lab, k broker.Kind) figures {
		if k.Real() {
			k = broker.ActiveMQ6
		}
		return run(l, k)
	}
}

// withScheme returns a broker with a connector of a protocol. It runs until the test ends.
func (l *lab) withScheme(scheme string, k broker.Kind) *broker.Broker {
	key := scheme + " " + k.String()
	if l.chains[key] == nil {
		options := l.options()
		options.Protocols = []string{scheme}
		b := broker.Start(l.t, k, options)
		l.pids = append(l.pids, b.PID())
		l.chains[key] = []*broker.Broker{b}
	}
	return l.chains[key][0]
}

// overScheme returns a trial that runs a load with the clients of a protocol on a single broker.
func overScheme(scheme string, p load.Protocol, o load.Options) trial {
	return func(l *lab, k broker.Kind) figures {
		b, aimed := l.withScheme(scheme, k), o
		aimed.Protocol, aimed.PIDs = p, []int{b.PID()}
		aimed.ProducerAddr = fmt.Sprint("127.0.0.1:", b.PortOf(scheme))
		aimed.ConsumerAddr = aimed.ProducerAddr
		return l.run(aimed)
	}
}
