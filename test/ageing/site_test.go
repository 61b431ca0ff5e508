package ageing

import (
	"fmt"
	"strings"
	"testing"

	"hopwire/test/interop/broker"
	"hopwire/test/interop/membership"
	"hopwire/test/kit/proxy"
	"hopwire/test/kit/wait"
)

// site is the brokers of a run.
type site struct {
	t       *testing.T
	brokers []*node
	// isGroup means that they are the members of a replicated store. Between faults, the first is
	// the master.
	isGroup bool
	// fault causes the fault of a round, and heals it. progress is the part of the run that is over.
	fault func(l *load, round int, progress float64)
	// whole waits until nothing is left of a fault.
	whole func()
}

// node is a broker's process, and what has been measured of it.
type node struct {
	*broker.Broker
	label string
	// survives means that it is never killed, because that would free what it has leaked.
	survives bool
	options  broker.Options
	samples  []sample
}

// briefPrefix begins the names of the destinations that are used once.
const briefPrefix = "brief."

// policy has the defaults, apart from shorter waits for expiry and for inactive destinations. With
// an entry, a destination remembers 64 producers in place of 1,024, and has them by half time.
const policy = `<policyEntry queue=">"/><policyEntry topic=">"/>
<policyEntry queue="app.expiring" expireMessagesPeriod="100"/>
<policyEntry queue="brief.>" gcInactiveDestinations="true" inactiveTimeoutBeforeGC="500"/>
<policyEntry topic="brief.>" gcInactiveDestinations="true" inactiveTimeoutBeforeGC="500"/>`

func options(name string) broker.Options {
	return broker.Options{
		Name: name, Persistent: true, Bench: true, Protocols: []string{"mqtt", "stomp"},
		Attributes: `schedulePeriodForDestinationPurge="250"`, Policy: policy,
		Env: []string{fmt.Sprint("GODEBUG=memprofilerate=", profileRate)},
	}
}

func (s *site) add(k broker.Kind, label string, survives bool, o broker.Options) *node {
	n := &node{Broker: broker.New(s.t, k, o), label: label, survives: survives, options: o}
	n.Launch()
	s.brokers = append(s.brokers, n)
	return n
}

// url returns a failover: URL of all brokers. place selects the one that is tried first.
func (s *site) url(place uint64) string {
	if s.isGroup {
		place = 0
	}
	var urls []string
	for i := range uint64(len(s.brokers)) {
		urls = append(urls, s.brokers[(place+i)%uint64(len(s.brokers))].URL())
	}
	return "failover:(" + strings.Join(urls, ",") + ")?randomize=false&maxReconnectDelay=200"
}

// servers returns the brokers that take clients between faults.
func (s *site) servers() []*node {
	if s.isGroup {
		return s.brokers[:1]
	}
	return s.brokers
}

func (s *site) serving(place uint64) *node {
	return s.servers()[place%uint64(len(s.servers()))]
}

// startOne starts one broker. Its faults are cuts of the clients' connections.
func startOne(t *testing.T, k broker.Kind) *site {
	s := &site{t: t}
	s.whole = s.add(k, "broker", true, options("broker")).AwaitGreeting
	s.fault = func(l *load, _ int, _ float64) { l.sockets.cut() }
	return s
}

// startMesh starts a triangle with roamingClients. Only c is killed, and only its links are cut,
// so that a link lasts for the whole run too.
func startMesh(t *testing.T) *site {
	s := &site{t: t}
	var links []*proxy.Proxy
	for _, name := range []string{"a", "b", "c"} {
		o := options(name)
		// Brokers remember a subscriber that has moved for some multiples of this time. With the
		// default of ten minutes, they would forget the first one after half time.
		o.Attributes += ` roamingClients="true" followDurableTimeout="1000"`
		for _, peer := range s.brokers {
			url := peer.URL()
			if name == "c" {
				link := proxy.Start(t, peer.Addr())
				links = append(links, link)
				url = link.URL()
			}
			o.Connectors = append(o.Connectors, broker.Connector{Name: "to-" + peer.label,
				URI: "static:(" + url + ")?useExponentialBackOff=false", Attributes: `duplex="true"`})
		}
		s.add(broker.Hopwire, name, name != "c", o).AwaitGreeting()
	}
	s.whole = func() {
		for _, n := range s.brokers {
			wait.For(t, wait.Timeout, "both links of "+n.label, func() (string, bool) {
				status := n.status(t)
				peers := map[string]bool{}
				for _, b := range status.Bridges {
					if b.State == "RUNNING" {
						peers[b.Peer] = true
					}
				}
				return fmt.Sprintf("%+v", status.Bridges), len(peers) == 2
			})
		}
	}
	s.fault = func(l *load, round int, _ float64) {
		switch round % 4 {
		case 0:
			s.brokers[2].Kill9()
			s.brokers[2].Restart()
		case 1:
			links[0].Break()
		case 2:
			l.sockets.cut()
		case 3:
			links[0].Break()
			links[1].Break()
		}
	}
	return s
}

// startGroup starts a replicated store of three members, of which the first is never killed.
func startGroup(t *testing.T) *site {
	s := &site{t: t, isGroup: true}
	o := options("group")
	g := membership.Start(t, membership.Options{Proxies: true, Broker: o})
	for i, label := range []string{"a", "b", "c"} {
		s.brokers = append(s.brokers,
			&node{Broker: g.Members[i], label: label, survives: i == 0, options: o})
	}
	promote := func(n *node) {
		g.Promote(n.Broker)
		n.AwaitGreeting()
	}
	s.whole = func() { promote(s.brokers[0]) }
	s.fault = func(l *load, round int, progress float64) {
		slave := s.brokers[1+round%2]
		switch {
		case hasFailover(progress):
			promote(slave)
			fallthrough
		case round%3 == 0:
			slave.Kill9()
			slave.Launch()
		case round%3 == 1:
			for _, link := range g.Inbound {
				link.Break()
			}
		default:
			l.sockets.cut()
		}
	}
	return s
}

// hasFailover reports whether a group changes its master at this point of the run. A master that
// steps down frees its core, and with it the core's leaks. So both halves have as many failovers,
// but at the end the master has served twice as long as at half time.
func hasFailover(progress float64) bool {
	return (0.2 <= progress && progress < 0.3) || (0.5 <= progress && progress < 0.6)
}
