package topology_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"hopwire/internal/config"
	"hopwire/internal/domain/message"
	"hopwire/internal/setup/topology"
	"hopwire/internal/sim/check"
	"hopwire/internal/sim/generate"
	"hopwire/internal/sim/script"
)

// randomTree writes the files of a tree of brokers with random connector settings. A tree has one
// path between two brokers, so no message is diverted, and the simulation shows exactly whether a
// route exists.
func randomTree(random *rand.Rand) []string {
	// The first choice is the likeliest, so that long routes occur.
	pick := func(choices ...string) string {
		if random.IntN(3) > 0 {
			return choices[0]
		}
		return choices[random.IntN(len(choices))]
	}
	list := func(kind, name string) string {
		return fmt.Sprintf(`<%sDestinations><queue physicalName=%q/></%[1]sDestinations>`, kind, name)
	}
	usualTTL := []string{"", "", `networkTTL="2"`, `networkTTL="-1"`}[random.IntN(4)]
	connector := func(to int, duplex bool) string {
		return fmt.Sprintf(`<networkConnector name="to%d" uri="static:(tcp://b%[1]d:1)" duplex="%t"`+
			` %s %s>`+
			`%s</networkConnector>`, to, duplex,
			pick(usualTTL, "", `networkTTL="1"`, `networkTTL="3"`, `consumerTTL="3" messageTTL="2"`,
				`consumerTTL="1" messageTTL="-1"`),
			pick("", "", "", `destinationFilter="Queue.other"`, `destinationFilter="Queue.>"`),
			pick("", list("excluded", "q.>"), list("excluded", "other"),
				list("dynamicallyIncluded", "q.*"), list("dynamicallyIncluded", "other")))
	}
	connectors := make([]string, 3+random.IntN(3))
	for i := 1; i < len(connectors); i++ {
		parent := max(0, i-1-random.IntN(2))
		switch pick("duplex", "both", "up", "down") {
		case "duplex":
			connectors[i] += connector(parent, true)
		case "both":
			connectors[i] += connector(parent, false)
			connectors[parent] += connector(i, false)
		case "up":
			connectors[i] += connector(parent, false)
		case "down":
			connectors[parent] += connector(i, false)
		}
	}
	return brokers(connectors, func() string { return pick("true", "true", "true", "false") })
}

// randomStaticLine writes a line of one-way bridges, some with static lists. Messages can only
// move toward the last broker.
func randomStaticLine(random *rand.Rand) []string {
	pick := func(choices ...string) string { return choices[random.IntN(len(choices))] }
	const static = `<staticallyIncludedDestinations><queue physicalName="q.1"/>` +
		`</staticallyIncludedDestinations>`
	connectors := make([]string, 3+random.IntN(2))
	for i := range len(connectors) - 1 {
		connectors[i] = fmt.Sprintf(`<networkConnector uri="static:(tcp://b%d:1)" %s`+
			` %s</networkConnector>`,
			i+1, pick("", "", `networkTTL="2"`, `networkTTL="-1"`, `consumerTTL="1" messageTTL="3"`),
			pick(">", ">", ">"+static, `staticBridge="true">`+static))
	}
	return brokers(connectors, func() string { return pick("true", "true", "true", "false") })
}

func brokers(connectors []string, advisories func() string) (files []string) {
	for i, c := range connectors {
		files = append(files, fmt.Sprintf(`<broker brokerName="b%d" dataDirectory="/data"`+
			` advisorySupport=%q>
			<networkConnectors>%s</networkConnectors><transportConnectors>
			<transportConnector uri="tcp://0.0.0.0:1"/></transportConnectors></broker>`, i, advisories(), c))
	}
	return files
}

// compare holds the routes to some brokers against what the real bridges do in the simulation, and
// returns how many routes of several hops it has seen.
func compare(t *testing.T, files []string, oneHop, onlyToLast bool) (long int) {
	t.Helper()
	var names []string
	var members []topology.Member
	configs := map[string]*config.Config{}
	for i, text := range files {
		name := fmt.Sprintf("b%d.xml", i)
		c, err := config.Parse(name, []byte(text), config.Options{OneHop: oneHop})
		if err != nil {
			t.Fatal(err)
		}
		configs[name], names = c, append(names, name)
		members = append(members, topology.Member{File: name, Broker: c.Broker()})
	}
	simulated, err := generate.NewTopology(names, nil, script.Options{
		Load: func(path string) (*config.Config, error) { return configs[path], nil }})
	if err != nil {
		t.Fatal(err)
	}
	queue := message.Destination{Kind: message.Queue, Name: "q.1"}
	network := topology.New(members)
	flow, targets := network.For(queue), network.Nodes
	if onlyToLast {
		targets = targets[len(targets)-1:]
	}
	for _, to := range targets {
		arrives := check.Survey(simulated.World, queue, to.Name)
		routes := flow.RoutesTo(to, topology.AsConfigured)
		for _, from := range network.Nodes {
			route := routes[from]
			if (route != nil) != arrives[from.Name] {
				t.Fatalf("from %s to %s (one hop: %t): route %t, but in the simulation %t\n%s", from.Name,
					to.Name, oneHop, route != nil, arrives[from.Name], strings.Join(files, "\n"))
			}
			if route != nil && len(route.Bridges()) > 1 {
				long++
			}
			if path := flow.Nearest(from, to); route == nil && path != nil && !explained(flow, path) {
				t.Fatalf("no obstacle is named from %s to %s\n%s", from.Name, to.Name,
					strings.Join(files, "\n"))
			}
		}
	}
	return long
}

func explained(flow *topology.Flow, path []*topology.Bridge) bool {
	for _, b := range path {
		if flow.Carriage(b).Block != topology.Open {
			return true
		}
	}
	return len(flow.LimitedBy(path)) > 0
}

func TestRoutesAreThoseThatMessagesTakeInTheSimulation(t *testing.T) {
	seeds := uint64(150)
	if testing.Short() {
		seeds = 20
	}
	long := 0
	for seed := range seeds {
		random := rand.New(rand.NewPCG(seed, 0))
		long += compare(t, randomTree(random), seed%4 == 0, false)
		long += compare(t, randomStaticLine(random), seed%4 == 0, true)
	}
	if long < int(seeds) {
		t.Errorf("only %d routes had several hops", long)
	}
}
