package bench

import (
	"fmt"

	"hopwire/test/bench/load"
	"hopwire/test/interop/broker"
)

// overStomp returns a trial that runs a load with STOMP clients on a single broker.
func overStomp(o load.Options) trial {
	return func(l *lab, k broker.Kind) figures {
		key := "STOMP " + k.String()
		if l.chains[key] == nil {
			options := l.options()
			options.Protocols = []string{"stomp"}
			b := broker.Start(l.t, k, options)
			l.pids, l.chains[key] = append(l.pids, b.PID()), []*broker.Broker{b}
		}
		b, aimed := l.chains[key][0], o
		aimed.Protocol, aimed.PIDs = load.STOMP, []int{b.PID()}
		aimed.ProducerAddr = fmt.Sprint("127.0.0.1:", b.PortOf("stomp"))
		aimed.ConsumerAddr = aimed.ProducerAddr
		return l.run(aimed)
	}
}
