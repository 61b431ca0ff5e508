package network

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"hopwire/internal/domain/message"
	"hopwire/internal/sim"
	"hopwire/internal/sim/script"
)

// This file has the durable subscribers of anyBrokerRun that share one topic.

// movers are the subscribers that change their broker. steady only fails over, restarted is a new
// process at each move, and mixed does either.
var movers = []string{"steady", "restarted", "mixed"}

// addSubscribers adds the movers, and on each broker a twin that never moves.
func (r *anyBrokerRun) addSubscribers() {
	for _, at := range r.brokers {
		r.add("sub %s topic://news as twin-%[1]s id=twin durable=s stays", at)
		r.wanted["twin-"+at] = nil
	}
	for _, mover := range movers {
		r.startMover(mover, r.pick(r.usable...))
		r.wanted[mover] = nil
	}
	r.add("run 2s")
	if r.hasSecrets {
		r.addSecretTwin()
	}
}

// addSecretTwin leaves a backlog that no copy may take to another broker.
func (r *anyBrokerRun) addSecretTwin() {
	r.add("sub a topic://secret as keeper id=vault durable=s\nrun 1s\nclose keeper")
	r.send("a", "topic://secret")
	r.add("sub b topic://secret as stranger id=vault durable=s stays")
	r.wanted["stranger"] = nil
}

func (r *anyBrokerRun) startMover(mover, at string) {
	transport := " failover"
	if mover == "restarted" {
		transport = r.pick(transport, "")
	}
	r.add("sub %s topic://news as %s durable=s%s", at, mover, transport)
	r.moverAt[mover] = at
}

// move reconnects a mover to a broker, which may be its present one.
func (r *anyBrokerRun) move(mover, to string) {
	if mover == "steady" || (mover == "mixed" && r.random.IntN(2) == 0) {
		r.add("failover %s %s", mover, to)
		r.moverAt[mover] = to
	} else {
		r.startMover(mover, to)
	}
	r.add("run %s", r.pick("300ms", "4s"))
}

// moveSubscriber lets a mover miss some messages, and then connect to any broker. Its last broker
// may not have noticed the end of its connection by then.
func (r *anyBrokerRun) moveSubscriber() {
	mover, to := r.pick(movers...), r.pick(r.usable...)
	noticed := "0s"
	if to != r.moverAt[mover] { // a broker refuses a new process while it has the old connection
		noticed = r.pick("0s", "20s")
	}
	r.add("kill %s noticed=%s", mover, noticed)
	r.publishNews()
	r.move(mover, to)
	if r.random.IntN(2) == 0 {
		r.publishNews()
	}
	r.add("run %s", noticed)
}

// moveDuringCut moves a subscriber while a link is cut. A broker that has been cut off since a
// subscription began is excused. So no third broker publishes, and no second move follows.
func (r *anyBrokerRun) moveDuringCut() {
	mover := r.pick(movers...)
	from, to := r.moverAt[mover], r.pick(r.usable...)
	r.move(mover, to)
	r.sendNews(r.pick(from, to))
}

func (r *anyBrokerRun) publishNews() { r.sendNews(r.pick(r.usable...)) }

func (r *anyBrokerRun) sendNews(at string) {
	clients := slices.Clone(movers)
	for _, twin := range r.brokers {
		// With a TTL of 1, the hub reaches all spokes, and a spoke only the hub.
		if len(r.usable) == len(r.brokers) || at == "a" || slices.Contains(r.usable, twin) {
			clients = append(clients, "twin-"+twin)
		}
	}
	r.send(at, "topic://news", clients...)
}

// repeatsOfSubscribers returns the repeats, with or without the flag, that a run without an outage
// must not have. A subscriber that restarts may get a message once on each broker, because its new
// subscription gets a copy of the old one's backlog. steady and the twins get a message once.
//
// mixed is not judged. When it fails over, it takes its subscription away from a broker, and a
// later restart on that broker gets the same copies again.
func repeatsOfSubscribers(ledger *sim.Ledger) (all []string) {
	for n, h := range ledger.Order {
		seen := map[string]bool{}
		for _, d := range h.Deliveries {
			receiver := d.Application
			if d.Durable == "" || receiver == "mixed" {
				continue
			}
			if receiver == "restarted" {
				receiver += " on " + d.Node.Name()
			}
			if seen[receiver] {
				all = append(all, fmt.Sprintf("%s: m%d is repeated without an outage", receiver, n))
			}
			seen[receiver] = true
		}
	}
	return all
}

func TestWithoutAnOutageOnlyARestartOnAnotherBrokerRepeatsAMessage(t *testing.T) {
	checkAnyBrokerRuns(t, func(seed uint64) *anyBrokerRun {
		r := beginAnyBrokerRun(seed, "")
		r.addSteps(r.moveSubscriber, r.moveSubscriber, r.publishNews, r.publishToTills)
		return r
	})
}

func TestAnUntrustedPeerHearsOnlyOfSubscribersToTopicsThatItMayRead(t *testing.T) {
	s := script.New(script.Options{})
	var heard string
	s.World().Tap(func(from, _ string, cmd any) {
		if c, ok := cmd.(*message.ControlCommand); ok && from == "a" {
			heard += c.Command
		}
	})
	_, err := s.Play(`broker a rights=(` + bridgePermissions + `)
broker b
sub a topic://secret as vault durable=s
link b=a userName=net
run 2s
sub a topic://secret as safe durable=s
sub a topic://news as paper durable=s
run 2s`)
	if err != nil {
		t.Fatal(err)
	}
	for client, mayHear := range map[string]bool{"vault": false, "safe": false, "paper": true} {
		if strings.Contains(heard, client) != mayHear {
			t.Errorf("has the peer heard of %s? Want %t, in %s", client, mayHear, heard)
		}
	}
}
