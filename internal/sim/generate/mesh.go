package generate

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"hopwire/internal/sim/shipped"
)

// Event is something that happens in the life of a mesh.
type Event string

// The events.
const (
	Moves       Event = "moves" // durable subscribers change their brokers
	Races       Event = "races" // two applications log in with one client id
	Additions   Event = "additions"
	EmptyDisks  Event = "empty"
	Restores    Event = "restores"
	Retirements Event = "retirements"
	Switches    Event = "switches" // brokers restart with roamingClients off or on
)

// Events lists them all.
var Events = []Event{Moves, Races, Additions, EmptyDisks, Restores, Retirements, Switches}

// Mesh describes runs in which all brokers have roamingClients, and are maintained during faults.
type Mesh struct {
	Events []Event            // each run has some of them
	Files  []shipped.Settings // half of the runs take their policy from one of them
}

// withMesh changes a plan to a routed network of Hopwire brokers with roamingClients.
func (p *Plan) withMesh(m *Mesh) {
	p.Mesh = m
	p.Features |= Routed | Hop
	// These end routes, let messages arrive twice by the user's choice, or have their own runs.
	p.Features &^= ActiveMQ | Mixed | Static | VirtualDemand | ShortInDoubtTimeout | ForwardAhead |
		Durables | Groups | Requests
	p.Brokers = min(p.Brokers+int(p.Seed%2), 4)
	if p.Seed%3 > 0 {
		p.Shape = "mesh"
	}
	if len(m.Files) > 0 && p.Seed%4 < 2 {
		p.File = &m.Files[p.Seed/4%uint64(len(m.Files))]
		p.Features &^= Replay | Throttled | LowMemory | Sweeps // these are policies too
		p.Priorities = false
	}
}

// meshTopic is the topic of the subscribers that roam.
const meshTopic = "topic://R"

// chooseEvents decides which events a mesh has.
func (g *generator) chooseEvents() {
	if g.Mesh == nil {
		return
	}
	for _, e := range g.Mesh.Events {
		percent := 25
		if e == Moves {
			percent = 80
		}
		if g.some(percent) {
			g.events = append(g.events, e)
		}
	}
	if g.happens(Switches) && g.some(50) {
		g.events = []Event{Switches} // without the setting, nothing is promised for the others
	} else {
		g.events = slices.DeleteFunc(g.events, func(e Event) bool { return e == Switches })
	}
}

func (g *generator) happens(e Event) bool { return slices.Contains(g.events, e) }

// roamers generates the durable subscribers of a mesh.
func (g *generator) roamers() {
	if g.Mesh == nil {
		return
	}
	g.targets = append(g.targets, meshTopic, meshTopic)
	g.kept = append(g.kept, meshTopic)
	sub := func(broker, name string) string {
		return fmt.Sprintf("sub %s %s as %s durable=s stays", broker, meshTopic, name)
	}
	for i := range 1 + g.IntN(2) {
		name, broker := fmt.Sprint("R", i), g.anyBroker()
		g.add("%s", sub(broker, name))
		g.visits(name, func() string {
			if g.happens(Moves) {
				broker = g.anyBroker()
			}
			return sub(broker, name) + g.consumerOptions()
		})
	}
	if !g.happens(Races) {
		return
	}
	g.add("%s id=W", sub(g.anyBroker(), "W0"))
	for at := g.within(time.Second); at < g.Length; at += g.within(g.Length) {
		g.at(at, "close W0")
		at += g.within(g.millis(0, 50, 500))
		g.at(at, "%s id=W", sub(g.anyBroker(), "W0"))
		at += g.within(g.millis(0, 2, 30))
		g.at(at, "%s id=W", sub(g.anyBroker(), "W1"))
	}
}

// maintenance generates the events that change a mesh. They overlap with the faults.
func (g *generator) maintenance() {
	if g.Mesh == nil {
		return
	}
	if g.happens(EmptyDisks) {
		g.replaceDisk(g.anyBroker(), g.within(g.Length), "empty")
	}
	if g.happens(Restores) {
		name, at := g.anyBroker(), g.within(g.Length)
		g.at(at, "backup %s", name)
		g.replaceDisk(name, at+g.within(g.Length/2), "restored")
	}
	if g.happens(Switches) {
		for range 1 + g.IntN(2*len(g.brokers)) {
			name, at := g.anyBroker(), g.within(g.Length)
			g.at(at, "%s", g.switchCommand(name, g.some(40)))
			g.at(at, "stop %s for=%v", name, g.within(time.Second))
		}
	}
	if g.happens(Retirements) && g.Shape == "mesh" && len(g.brokers) > 2 {
		g.retireBroker(g.anyBroker(), g.within(g.Length))
	}
	if g.happens(Additions) {
		g.addBroker(g.within(g.Length))
	}
	// By now every broker must serve every subscription again.
	for _, name := range g.brokers {
		g.at(g.Length+time.Minute, "send %s %s", name, meshTopic)
	}
}

func (g *generator) replaceDisk(name string, at time.Duration, how string) {
	g.at(at, "crash %s", name)
	at += g.within(g.millis(100, 4000))
	g.at(at, "crash %s", name) // another fault may have started it meanwhile
	g.at(at, "start %s %s", name, how)
	g.at(at+g.within(g.millis(5, 500)), "send %s %s n=2", name, meshTopic)
}

func (g *generator) retireBroker(name string, at time.Duration) {
	g.brokers = slices.DeleteFunc(g.brokers, func(b string) bool { return b == name })
	g.at(at, "discard %s", name)
	g.at(at+g.within(5*time.Second), "retire %s %s tries", g.anyBroker(), name)
}

// addBroker generates a new broker, which gets a publisher and perhaps a subscriber at once.
func (g *generator) addBroker(at time.Duration) {
	const name = "z"
	before := len(g.lines)
	g.add("broker %s%s", name, g.configurations[g.brokers[0]])
	for i, peer := range g.brokers {
		if i == 0 || g.Shape == "mesh" {
			g.link(name, peer, g.linkOptions())
		}
	}
	for _, command := range g.lines[before:] {
		g.at(at, "%s", command)
	}
	g.lines = g.lines[:before]
	g.at(at+g.within(g.millis(5, 500)), "send %s %s n=2", name, meshTopic)
	if g.happens(Moves) {
		g.at(at+g.within(time.Second), "sub %s %s as R0 durable=s stays", name, meshTopic)
	}
	g.brokers = append(g.brokers, name)
}

// switchCommand returns the command that sets roamingClients from a broker's next start on.
func (g *generator) switchCommand(name string, roams bool) string {
	own := strings.Replace(g.configurations[name], " tempStore", "", 1) // no setting of its file
	own = strings.Replace(own, "roamingClients=true", fmt.Sprint("roamingClients=", roams), 1)
	return fmt.Sprintf("reconfigure %s later%s", name, own)
}
