package bench

import (
	"time"

	"hopwire/test/bench/load"
	"hopwire/test/interop/broker"
	"hopwire/test/kit/proxy"
)

// linkDelay is the latency of the link in overSlowLink, in each direction.
const linkDelay = 5 * time.Millisecond

// overSlowLink returns a trial that runs a load in that many message groups across a duplex link
// with a delay. Hopwire has roamingClients, also as the base of a comparison.
func overSlowLink(o load.Options, groups int) trial {
	o.Groups = groups
	return func(l *lab, k broker.Kind) figures {
		key := "slow link " + k.String()
		if l.chains[key] == nil {
			l.chains[key] = l.startSlowLink(k)
		}
		return l.run(o, l.chains[key]...)
	}
}

func (l *lab) startSlowLink(k broker.Kind) []*broker.Broker {
	start := func(connectors ...broker.Connector) *broker.Broker {
		o := l.options()
		o.Connectors = connectors
		if k == broker.Hopwire || k == broker.Base {
			o.Attributes = `roamingClients="true"`
		}
		b := broker.Start(l.t, k, o)
		l.pids = append(l.pids, b.PID())
		return b
	}
	far := start()
	link := proxy.Start(l.t, far.Addr())
	link.Delay(linkDelay)
	near := start(broker.Connector{Name: "hop", URI: "static:(" + link.URL() + ")",
		Attributes: `duplex="true"`})
	return []*broker.Broker{near, far}
}
