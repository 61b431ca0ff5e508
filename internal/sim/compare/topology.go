package compare

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"hopwire/internal/sim/shipped"
)

// topology is what the step network says, and what later steps have changed.
type topology struct {
	settings step
	brokers  []string
	links    []string // such as a-b, which a dials
	hasTTL   bool
	isMesh   bool // each broker is linked to each other one; else all are linked to b
	added    int  // how many brokers there have ever been
}

func topologyOf(s step) topology {
	t := topology{settings: s, brokers: []string{"a", "b", "c"}, links: []string{"a-b", "b-c", "c-a"},
		hasTTL: s.has("ttl"), isMesh: true}
	switch s.word(1) {
	case "single":
		t.brokers = t.brokers[:1]
		t.links = nil
	case "pair":
		t.brokers = t.brokers[:2]
		t.links = t.links[:1]
	case "line":
		t.links = t.links[:2]
		t.isMesh = false
	case "hub":
		t.brokers = append(t.brokers, "d")
		t.links = []string{"a-b", "b-c", "d-b"}
		t.isMesh = false
	}
	t.added = len(t.brokers)
	return t
}

// maxBrokers limits the cost of a program.
const maxBrokers = 5

// grow adds a broker, and returns its name and its links.
func (t *topology) grow() (broker string, links []string) {
	broker = string(rune('a' + t.added))
	t.added++
	for _, peer := range t.brokers {
		if t.isMesh || peer == "b" {
			links = append(links, broker+"-"+peer)
		}
	}
	t.brokers = append(t.brokers, broker)
	t.links = append(t.links, links...)
	return broker, links
}

// remove takes a broker out of the network for good.
func (t *topology) remove(broker string) {
	t.brokers = slices.DeleteFunc(t.brokers, func(name string) bool { return name == broker })
	t.links = slices.DeleteFunc(t.links, func(link string) bool {
		return slices.Contains(strings.Split(link, "-"), broker)
	})
}

func (t *topology) hasLoop() bool { return t.isMesh && t.added > 2 }

// survives reports whether some brokers run and reach each other without a broker or a link.
func (t *topology) survives(without string) bool {
	if slices.Contains(t.links, without) {
		return t.isMesh && len(t.brokers) > 2 && !t.hasTTL
	}
	return len(t.brokers) > 1 && (t.isMesh || without != "b")
}

// after returns the broker to which the clients of another one fail over.
func (t *topology) after(broker string) string {
	return t.brokers[(slices.Index(t.brokers, broker)+1)%len(t.brokers)]
}

// neighbour returns a broker that has a link with the given one.
func (t *topology) neighbour(broker string) string {
	if t.isMesh {
		return t.after(broker)
	}
	return "b"
}

// rules are the virtual destinations of a network with the option rules.
const rules = `
<destinationInterceptors><virtualDestinationInterceptor><virtualDestinations>
<virtualTopic name="VirtualTopic.>"/>
<compositeQueue name="K" forwardOnly="false"><forwardTo>
<queue physicalName="K.copy"/><topic physicalName="T"/></forwardTo></compositeQueue>
<compositeQueue name="F"><forwardTo>
<queue physicalName="K"/><filteredDestination queue="K.red" selector="color='red'"/>
</forwardTo></compositeQueue>
<compositeTopic name="K" forwardOnly="false"><forwardTo>
<queue physicalName="K.copy"/></forwardTo></compositeTopic>
</virtualDestinations></virtualDestinationInterceptor><mirroredQueue prefix="Mirror."/>
</destinationInterceptors>`

// perms are the users of a network with the flag rights. Each has its name as its password.
const perms = `
<plugins><simpleAuthenticationPlugin><users>
<authenticationUser username="app" password="app" groups="apps"/>
<authenticationUser username="guest" password="guest" groups="guests"/>
<authenticationUser username="peer" password="peer" groups="peers"/>
</users></simpleAuthenticationPlugin>
<authorizationPlugin><map><authorizationMap><authorizationEntries>
<authorizationEntry queue=">" read="apps,peers" write="apps,peers" admin="apps,peers"/>
<authorizationEntry topic=">" read="apps,peers" write="apps,peers" admin="apps,peers"/>
<authorizationEntry topic="GUEST" read="guests" write="guests" admin="guests"/>
</authorizationEntries></authorizationMap></map></authorizationPlugin></plugins>`

// lists are the values of the option lists. None keeps a destination of a program from a link.
var lists = map[string]string{
	"excluded": " excluded=(OTHER,topic://OTHER)",
	"included": " dynamic=(>,topic://>)",
}

// readFile returns the settings of the option file. Without it, the links are duplex.
func (t *topology) readFile() (shipped.Settings, error) {
	if name := t.settings.option("file"); name != "" {
		return shipped.Read(name)
	}
	return shipped.Settings{Duplex: true}, nil
}

// configuration returns what follows a broker's name in the commands broker and reconfigure.
func (t *topology) configuration(broker, roaming string, file shipped.Settings) string {
	options := " schedulerSupport=true roamingClients=" + roaming
	var xml string
	if t.settings.has("rights") {
		options += " peerGroups=peers"
		xml += perms
	}
	if where := t.settings.option("rules"); where == "all" || where == broker {
		xml += rules
	}
	if file.Policy != "" {
		xml += "\n" + file.Policy
	}
	return options + xml + "\n"
}

// brokerScript returns the command that starts a broker of the network.
func (t *topology) brokerScript(broker string, file shipped.Settings) string {
	script := "broker " + broker
	if t.settings.word(1) == "hub" {
		script += " hubLinks=2"
	}
	return script + t.configuration(broker, cmp.Or(t.settings.option("roaming"), "true"), file)
}

// linkScript returns the commands that link two brokers.
func (t *topology) linkScript(link, delay string, file shipped.Settings) string {
	script := fmt.Sprintf("delay %s by=%v\n", link, duration(delay))
	options := lists[t.settings.option("lists")]
	if t.settings.has("rights") {
		options += " userName=peer password=peer"
	}
	switch {
	case !t.hasTTL:
		options += file.Link
	case t.isMesh: // as in the sample of Amazon MQ
		options += " consumerTTL=1 messageTTL=-1"
	default:
		options += " consumerTTL=2 messageTTL=-1"
	}
	from, to, _ := strings.Cut(link, "-")
	if t.settings.option("file") == "mesh" { // each host dials those before it
		from, to = max(from, to), min(from, to)
	}
	if t.sockets(file) == 1 {
		return script + fmt.Sprintf("link %s=%s name=%[2]s%s\n", from, to, options)
	}
	const oneWay = "link %s->%s name=%[2]s%s\n"
	return script + fmt.Sprintf(oneWay, from, to, options) + fmt.Sprintf(oneWay, to, from, options)
}

// sockets returns the number of connections in each link.
func (t *topology) sockets(file shipped.Settings) int {
	if file.Duplex && !t.hasTTL {
		return 1
	}
	return 2
}

// scripts returns the scripts that set up one broker and the network.
func (t *topology) scripts(file shipped.Settings) (single, network string) {
	s := t.settings
	world := fmt.Sprintf("world seed=%d jitter=%v\n", s.number("seed", 1),
		duration(s.option("jitter")))
	single = world + "broker a" + t.configuration("a", "false", file)
	network = world
	clocks := step(strings.Split(s.option("clocks"), ","))
	for i, name := range t.brokers {
		network += t.brokerScript(name, file)
		if ahead := clocks.word(i); ahead != "" {
			network += fmt.Sprintf("clock %s ahead=%s\n", name, ahead)
		}
	}
	delays := step(strings.Split(s.option("delays"), ","))
	for i, link := range t.links {
		network += t.linkScript(link, delays.word(i), file)
	}
	return single, network
}
