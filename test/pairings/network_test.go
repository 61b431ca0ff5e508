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

	"hopwire/test/proxy"
)

// node is a broker of a script.
type node struct {
	engine
	xml, dir   string
	port       int
	up         bool
	connectors []string
}

// way is what the connectors of one broker reach another by.
type way struct {
	*proxy.Proxy
	from, to string
}

// ports are given out in turn, from a range that other tests and the system leave alone.
var ports atomic.Int32

func (n *node) addr() string { return fmt.Sprint("127.0.0.1:", n.port) }

func (p *play) ask(n *node, word, argument string) int {
	count, err := n.engine(word, argument)
	ok(p.t, err)
	return count
}

func (p *play) broker(c command) {
	n := &node{engine: ours(p.log), xml: c.Broker, dir: p.t.TempDir(),
		port: 6100 + int(ports.Add(1))%3900}
	if p.pairing[len(p.nodes)%len(p.pairing)] == 'A' {
		n.engine = p.host.real(p.t)
	}
	p.nodes[c.Words[0]] = n
	p.t.Cleanup(func() { p.stop(c) })
	p.start(c)
}

var brokerName = regexp.MustCompile(`brokerName="([^"]*)" dataDirectory="[^"]*"`)

func (p *play) start(c command) {
	n := p.nodes[c.Words[0]]
	xml := brokerName.ReplaceAllString(n.xml, fmt.Sprintf(`brokerName="${1}-%d" dataDirectory="%s"`+
		` useJmx="false" useShutdownHook="false"`, n.port, n.dir)) // a JVM has each name once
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

func (p *play) way(from, to string) way {
	i := slices.IndexFunc(p.ways, func(w way) bool { return w.from == from && w.to == to })
	if i < 0 {
		i, p.ways = len(p.ways), append(p.ways, way{proxy.Start(p.t, p.nodes[to].addr()), from, to})
	}
	return p.ways[i]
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
		p.way(c.Words[0], c.Words[1]).URL() + `)?initialReconnectDelay=200&amp;maxReconnectDelay=200"` +
		attributes + ">" + lists + "</networkConnector>"
	n := p.nodes[c.Words[0]]
	if n.connectors = append(n.connectors, element); n.up {
		p.ask(n, "link", element)
	}
}

func kindOf(destination string) (kind, name string) {
	if kind, name, found := strings.Cut(destination, "://"); found {
		return strings.NewReplacer("temp-q", "tempQ", "temp-t", "tempT").Replace(kind), name
	}
	return "queue", destination
}

// between makes a verb of something that is done to both ways between two brokers.
func between(do func(*proxy.Proxy)) func(*play, command) {
	return func(p *play, c command) {
		a, b, _ := strings.Cut(c.Words[0], "-")
		do(p.way(a, b).Proxy)
		do(p.way(b, a).Proxy)
	}
}

func (p *play) clog(c command) {
	a, b, _ := strings.Cut(c.Words[0], "->")
	p.way(a, b).Stall(proxy.Up)
	p.way(b, a).Stall(proxy.Down)
}

// run lets the time pass, but no more than some seconds of it in which nothing moves.
func (p *play) run(c command) {
	d, err := time.ParseDuration(c.Words[0])
	ok(p.t, err)
	end := time.Now().Add(d)
	p.until(func() bool { return time.Now().After(end) })
}

// stillness is longer than the scripts' replay delays, and shorter than the keep-alives' period.
const stillness = 4 * time.Second

// until waits for something as long as messages or bytes move.
func (p *play) until(done func() bool) {
	began := time.Now()
	moved, last := began, int64(-1)
	for range time.Tick(50 * time.Millisecond) {
		now := p.moves.Load()
		for _, w := range p.ways {
			now += w.Passed(proxy.Up) + w.Passed(proxy.Down)
		}
		if now != last {
			moved, last = time.Now(), now
		}
		if done() || time.Since(moved) > stillness || time.Since(began) > patience {
			return
		}
	}
}
