package pairings

import (
	"cmp"
	"fmt"
	"html"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"hopwire/test/kit/must"
	"hopwire/test/kit/proxy"
)

// node is a broker of a script.
type node struct {
	engine
	xml, dir   string
	port       int
	up         bool
	connectors []string
}

// linkProxy is the TCP proxy through which one broker's connectors reach another.
type linkProxy struct {
	*proxy.Proxy
	from, to string
}

// ports allocates ports in sequence, from a range that other tests and the system do not use.
var ports atomic.Int32

func (n *node) addr() string { return fmt.Sprint("127.0.0.1:", n.port) }

func (p *play) ask(n *node, word, argument string) int {
	count, err := n.engine(word, argument)
	must.OK(p.t, err)
	return count
}

func (p *play) broker(c command) {
	n := &node{engine: hopwireEngine(p.log), xml: c.Broker, dir: p.t.TempDir(),
		port: 6100 + int(ports.Add(1))%3900}
	if p.pairing[len(p.nodes)%len(p.pairing)] == 'A' {
		n.engine = p.host.activeMQEngine(p.t)
	}
	p.nodes[c.Words[0]] = n
	p.t.Cleanup(func() { p.stop(c) })
	p.start(c)
}

var brokerName = regexp.MustCompile(`brokerName="([^"]*)" dataDirectory="[^"]*"`)

func (p *play) start(c command) {
	n := p.nodes[c.Words[0]]
	xml := brokerName.ReplaceAllString(n.xml, fmt.Sprintf(`brokerName="${1}-%d" dataDirectory="%s"`+
		` useJmx="false" useShutdownHook="false"`, n.port, n.dir)) // broker names must be unique in a JVM
	xml = strings.TrimSuffix(xml, "</broker>")
	own := "tcp://" + c.Words[0] + ":61616"
	if !strings.Contains(xml, own) {
		xml += `<transportConnectors><transportConnector uri="` + own + `"/></transportConnectors>`
	}
	p.ask(n, "start", strings.ReplaceAll(xml, own, "tcp://"+n.addr())+"<networkConnectors>"+
		strings.Join(n.connectors, "")+"</networkConnectors></broker>")
	n.up = true
}

func (p *play) stop(c command) {
	if n := p.nodes[c.Words[0]]; n.up {
		n.up = false
		p.ask(n, "stop", "")
	}
}

func (p *play) restart(c command) {
	n := p.nodes[c.Words[0]]
	n.xml = cmp.Or(c.Broker, n.xml)
	p.stop(c)
	p.start(c)
}

func (p *play) unlink(c command) { p.nodes[c.Words[0]].connectors = nil }

func (p *play) proxyFor(from, to string) linkProxy {
	i := slices.IndexFunc(p.proxies, func(w linkProxy) bool { return w.from == from && w.to == to })
	if i < 0 {
		i, p.proxies = len(p.proxies), append(p.proxies, linkProxy{proxy.Start(p.t, p.nodes[to].addr()),
			from, to})
	}
	return p.proxies[i]
}

func (p *play) link(c command) {
	var attributes, lists string
	for _, name := range slices.Sorted(maps.Keys(c.Options)) {
		value := html.EscapeString(c.Options[name])
		if !strings.HasSuffix(name, "Destinations") || name == "bridgeTempDestinations" {
			attributes += fmt.Sprintf(` %s="%s"`, name, value)
			continue
		}
		lists += "<" + name + ">"
		for member := range strings.FieldsSeq(strings.ReplaceAll(value, ",", " ")) {
			kind, member := kindOf(member)
			lists += fmt.Sprintf(`<%s physicalName="%s"/>`, kind, member)
		}
		lists += "</" + name + ">"
	}
	element := `<networkConnector xmlns="http://activemq.apache.org/schema/core" uri="static:(` +
		p.proxyFor(c.Words[0], c.Words[1]).URL() +
		`)?initialReconnectDelay=200&amp;maxReconnectDelay=200"` +
		attributes + ">" + lists + "</networkConnector>"
	n := p.nodes[c.Words[0]]
	n.connectors = append(n.connectors, element)
	if n.up {
		p.ask(n, "link", element)
	}
}

func kindOf(destination string) (kind, name string) {
	if kind, name, found := strings.Cut(destination, "://"); found {
		return strings.NewReplacer("temp-q", "tempQ", "temp-t", "tempT").Replace(kind), name
	}
	return "queue", destination
}

// between returns a verb that acts on the proxies of both directions between two brokers.
func between(do func(*proxy.Proxy)) func(*play, command) {
	return func(p *play, c command) {
		a, b, _ := strings.Cut(c.Words[0], "-")
		do(p.proxyFor(a, b).Proxy)
		do(p.proxyFor(b, a).Proxy)
	}
}

func (p *play) clog(c command) {
	a, b, _ := strings.Cut(c.Words[0], "->")
	p.proxyFor(a, b).Stall(proxy.Up)
	p.proxyFor(b, a).Stall(proxy.Down)
}

// run waits for the given time, but ends early after idleTimeout without traffic.
func (p *play) run(c command) {
	d, err := time.ParseDuration(c.Words[0])
	must.OK(p.t, err)
	end := time.Now().Add(d)
	p.until(func() bool { return time.Now().After(end) })
}

// idleTimeout is longer than the scripts' replay delays, and shorter than the keep-alive period.
const idleTimeout = 4 * time.Second

// until waits for done, as long as messages or bytes keep moving.
func (p *play) until(done func() bool) {
	began := time.Now()
	moved, last := began, int64(-1)
	for range time.Tick(50 * time.Millisecond) {
		now := p.moves.Load()
		for _, w := range p.proxies {
			now += w.Passed(proxy.Up) + w.Passed(proxy.Down)
		}
		if now != last {
			moved, last = time.Now(), now
		}
		if done() || time.Since(moved) > idleTimeout || time.Since(began) > timeout {
			return
		}
	}
}
