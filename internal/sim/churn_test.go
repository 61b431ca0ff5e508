package sim

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"hopwire/internal/broker/network/peers"
	"hopwire/internal/config"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
)

// churnFile takes a broker's name and its connectors. It has no setting for clients that move.
const churnFile = `<broker xmlns="http://activemq.apache.org/schema/core" brokerName="%s"
  dataDirectory="/data" offlineDurableSubscriberTimeout="600000"
  schedulePeriodForDestinationPurge="30000">
<destinationPolicy><policyMap><policyEntries>
  <policyEntry queue=">" maxProducersToAudit="2" messageGroupMapFactoryType="cached?cacheSize=4"/>
  <policyEntry topic=">" maxProducersToAudit="2"/>
  <policyEntry queue="Consumer.*.VirtualTopic.idle" gcInactiveDestinations="true"/>
</policyEntries></policyMap></destinationPolicy>
<networkConnectors>%s</networkConnectors>
</broker>`

// visitsPerHalf gives each of the three brokers the same visits.
const visitsPerHalf = 45

// newChurn returns a triangle whose connectors have some attributes.
func newChurn(t *testing.T, attributes string) *year {
	y := &year{World: New(1, Options{Jitter: time.Millisecond, UncheckedStores: true}), t: t}
	connectors := ""
	for _, name := range []string{"a", "b", "c"} {
		text := fmt.Sprintf(churnFile, name, connectors)
		file := must.Get(config.Parse("/"+name+".xml", []byte(text), config.Options{}))(t)
		y.Broker(NodeConfig{Name: name, File: file})
		connectors += fmt.Sprintf(`<networkConnector name="to-%s" uri="static:(tcp://%[1]s:61616)"
			duplex="true" %s/>`, name, attributes)
	}
	y.Run(time.Minute)
	y.sender = y.Client("sender")
	y.sender.Connect(y.Node("b"))
	return y
}

func (y *year) publishNews() {
	y.sender.Send(MessageSpec{To: topicNamed("news")}, nil)
	y.Run(5 * time.Second)
}

// durableVisit moves a new subscriber to a second broker. It then unsubscribes at some places.
func (y *year) durableVisit(move func(c *Client, to *Node), unsubscribesAt ...int) {
	c := y.visitor(0)
	spec := ConsumerSpec{From: topicNamed("news"), Durable: y.name("subscription-")}
	c.Consume(spec)
	y.publishNews()
	c.Crash(time.Second)
	y.publishNews()
	move(c, y.place(1))
	c.Consume(spec)
	y.publishNews()
	for _, offset := range unsubscribesAt {
		c.Unsubscribe(y.place(offset), spec.Durable, func(error) {})
		y.Run(5 * time.Second)
	}
}

func failOver(c *Client, to *Node) { c.Reconnect(to) }
func restart(c *Client, to *Node)  { c.ConnectWithFailover(to) }

// deviceVisit connects a new client id to two brokers. second has its filters on the second.
func (y *year) deviceVisit(second ...string) {
	d := y.Device(y.name("device-"))
	spec := DeviceSpec{Expiry: 300, Will: &Publication{Topic: "wills", QoS: 1}}
	d.Connect(y.place(0), spec)
	d.Subscribe("news", 1, nil)
	d.Subscribe("state", 1, nil)
	y.publishNews()
	d.Connect(y.place(1), spec)
	for _, filter := range second {
		d.Subscribe(filter, 1, nil)
	}
	y.publishNews()
	y.publishNews()
	d.Disconnect(true)
}

// visits has the things that one new client does.
var visits = map[string]func(*year){
	"a subscriber fails over and unsubscribes": func(y *year) { y.durableVisit(failOver, 1) },
	"a subscriber fails over and vanishes":     func(y *year) { y.durableVisit(failOver) },
	"a subscriber restarts and unsubscribes":   func(y *year) { y.durableVisit(restart, 1, 0) },
	"a subscriber restarts and vanishes":       func(y *year) { y.durableVisit(restart) },
	"a device moves":                           func(y *year) { y.deviceVisit("news", "state") },
	"a device moves with one filter":           func(y *year) { y.deviceVisit("news") },
	"a device moves and does not subscribe":    func(y *year) { y.deviceVisit() },
	"a device has a twin":                      func(y *year) { y.deviceVisit("other") },
	"a producer fails over": func(y *year) {
		reader, writer := y.visitor(2), y.visitor(0)
		reader.Consume(ConsumerSpec{From: queueNamed("orders")})
		y.visitor(1).Consume(ConsumerSpec{From: queueNamed("orders")})
		writer.Send(MessageSpec{To: queueNamed("orders"), Group: y.name("group-")}, func(error) {})
		y.Run(time.Millisecond)
		writer.Crash(time.Second)
		writer.Reconnect(y.place(1))
		y.Run(5 * time.Second)
	},
}

// passVisits lets new clients come and go, and returns the sizes when their timeouts have passed.
func (y *year) passVisits(visit func(*year)) map[string]int {
	for range visitsPerHalf {
		visit(y)
		for _, c := range y.leaving {
			c.Close()
		}
		y.leaving = nil
		y.today++
		y.Run(30 * time.Second)
	}
	y.Run(time.Hour)
	return y.sizes()
}

// isBounded reports whether a part of a broker has a limit that these few visits do not reach: the
// table of failures, the journal's buffers, and the sum that includes them.
func isBounded(part string) bool {
	return strings.Contains(part, "memory of failure.") ||
		strings.Contains(part, "memory of journal.") || strings.HasSuffix(part, ": memory")
}

func TestClientsThatHaveGoneLeaveNothingWithDefaultSettings(t *testing.T) {
	need.Slow(t)
	for _, name := range slices.Sorted(maps.Keys(visits)) {
		for _, attributes := range []string{"", `networkTTL="1"`} {
			t.Run(strings.TrimSpace(name+" "+attributes), func(t *testing.T) {
				y := newChurn(t, attributes)
				half := y.passVisits(visits[name])
				end := y.passVisits(visits[name])
				for _, part := range slices.Sorted(maps.Keys(end)) {
					if end[part] > mayReach(part, half[part]) && !isBounded(part) {
						t.Errorf("%s: %d at half time, %d at the end", part, half[part], end[part])
					}
				}
				for _, note := range y.Notes() {
					t.Error(note)
				}
			})
		}
	}
}

func TestDeletedQueuesOfVirtualTopicsAreForgottenWhileTheLinksStayUp(t *testing.T) {
	need.Slow(t)
	y := newChurn(t, "")
	visit := func(y *year) {
		name := queueNamed(y.name("Consumer.") + ".VirtualTopic.idle")
		y.visitor(0).Consume(ConsumerSpec{From: name})
		y.Run(5 * time.Second)
	}
	half := y.passVisits(visit)
	for _, n := range y.nodes {
		n.Skew((peers.RetentionDays + 1) * 24 * time.Hour)
	}
	end := y.passVisits(visit)
	for _, n := range y.nodes {
		part := n.Name() + ": records of virtual-home"
		if half[part] == 0 || end[part] > half[part] {
			t.Errorf("%s: %d at half time, %d at the end", part, half[part], end[part])
		}
	}
}
