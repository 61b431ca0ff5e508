package compare

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"hopwire/internal/broker/ingress"
	"hopwire/internal/domain/message"
)

// application is a connected client.
type application struct {
	name     string
	clientID string
	broker   string // in the network
	number   int    // of its connection, among those of the program
	moves    int    // how often it has failed over
}

// consumer is an open consumer.
type consumer struct {
	name        string
	application *application
	source      *source
	color       string // its selector, or ""
	prefetch    int
}

// temp is a temporary queue, which may have been deleted.
type temp struct {
	name      message.Destination
	owner     *application
	isDeleted bool          // by the step delete
	changed   time.Duration // when it was deleted, on the network
}

func (g *game) application(name string) *application {
	i := slices.IndexFunc(g.applications, func(a *application) bool { return a.name == name })
	if i < 0 {
		return nil
	}
	return g.applications[i]
}

func (g *game) consumer(name string) *consumer {
	i := slices.IndexFunc(g.consumers, func(c *consumer) bool { return c.name == name })
	if i < 0 {
		return nil
	}
	return g.consumers[i]
}

func (g *game) connect(s step) (played bool) {
	if g.application(s.word(1)) != nil {
		return false
	}
	g.connections++
	a := &application{name: s.word(1), broker: g.place(s.option("on")), number: g.connections}
	id := fmt.Sprintf("ID:%s-%d", a.name, a.number)
	a.clientID = cmp.Or(s.option("id"), id)
	if g.both(func(side *side) string {
		c := &connection{side: side, name: a.name, id: message.ConnectionID(id), clientID: a.clientID}
		side.connections[a.name] = c
		return c.connect(a.broker)
	}) {
		g.applications = append(g.applications, a)
	}
	return true
}

func (g *game) disconnect(s step) (played bool) {
	a := g.application(s.word(1))
	if a == nil {
		return false
	}
	for _, c := range slices.Clone(g.consumers) {
		if c.application == a {
			g.retire(c)
		}
	}
	g.both(func(side *side) string { return side.connections[a.name].disconnect() })
	g.touchTemps(a)
	g.applications = slices.DeleteFunc(g.applications, func(x *application) bool { return x == a })
	return true
}

// touchTemps records that the temporary queues of an application have ended.
func (g *game) touchTemps(a *application) {
	for _, t := range g.temps {
		if slices.Contains(g.network.connections[a.name].temps, t.name) {
			t.changed = g.network.w.Now()
		}
	}
}

func (g *game) consume(s step) (played bool) {
	a := g.application(s.word(1))
	if a == nil || g.consumer(s.option("as")) != nil {
		return false
	}
	to, _ := message.ParseDestination(s.word(2), message.Queue)
	c := &consumer{name: s.option("as"), application: a, color: s.option("color"),
		prefetch: s.number("prefetch", 1000)}
	wanted := &source{name: to.String(), destination: to}
	switch durable := s.option("durable"); {
	case durable != "":
		wanted.name = a.clientID + "/" + durable
		wanted.clientID = a.clientID
		wanted.durable = durable
		wanted.color = c.color
	case !to.IsQueue() || to.IsTemp():
		wanted.name = c.name
		wanted.isFleeting = true
	}
	old := g.source(wanted.name)
	replaces := old != nil && (old.destination != to || old.color != wanted.color)
	if replaces && (g.isOutage() || wanted.isFleeting) { // see outage
		return false
	}
	c.source = cmp.Or(old, wanted)
	isNew := old == nil || old.hasEnded || replaces
	listens := s.has("listen") || wanted.isFleeting
	if listens {
		c.prefetch = max(1, c.prefetch)
	}
	info := message.ConsumerInfo{Destination: to, PrefetchSize: int32(c.prefetch),
		SubscriptionName: wanted.durable}
	if c.color != "" {
		info.Selector = "color='" + c.color + "'"
	}
	if isNew && wanted.kind() != "a queue" {
		c.source.mayGet = append(c.source.mayGet, g.underWay()...) // see earlyMessage
	}
	g.noteMove(c.source)
	before := c.source.progress()
	if !g.both(func(side *side) (answer string) {
		side.receivers[c.name], answer = side.connections[a.name].consume(info, listens,
			func(d *message.MessageDispatch) { g.delivered(side, c, d) })
		return answer
	}) {
		return true
	}
	g.consumers = append(g.consumers, c)
	if old == nil {
		g.sources = append(g.sources, wanted)
	}
	if replaces {
		old.end(before)
	}
	if isNew {
		c.source.begin(wanted)
	}
	return true
}

func (g *game) close(s step) (played bool) {
	c := g.consumer(s.word(1))
	if c == nil {
		return false
	}
	g.retire(c)
	g.both(func(side *side) string { return side.receivers[c.name].close() })
	return true
}

// retire prepares the closing of a consumer. If its messages would be gone afterwards, its
// application waits for them first.
func (g *game) retire(c *consumer) {
	if c.source.isFleeting {
		g.catchUp(c)
		c.source.hasEnded = true
	}
	g.consumers = slices.DeleteFunc(g.consumers, func(x *consumer) bool { return x == c })
	c.source.disown(c)
}

func (g *game) receive(s step) (played bool) {
	c := g.consumer(s.word(1))
	if c == nil {
		return false
	}
	for _, side := range g.sides() {
		for range s.number("n", 1) {
			if !side.receivers[c.name].receive(time.Second) {
				break
			}
		}
	}
	return true
}

func (g *game) drain(s step) (played bool) {
	c := g.consumer(s.word(1))
	if c != nil {
		g.catchUp(c)
	}
	return c != nil
}

func (g *game) unsubscribe(s step) (played bool) {
	a := g.application(s.word(1))
	if a == nil || g.isOutage() { // see outage
		return false
	}
	if g.both(func(side *side) string {
		c := side.connections[a.name]
		return c.request(&message.RemoveSubscriptionInfo{Connection: c.id, ClientID: a.clientID,
			SubscriptionName: s.word(2)})
	}) {
		from := g.source(a.clientID + "/" + s.word(2))
		from.end(from.progress())
		from.hasEnded = true
	}
	return true
}

func (g *game) temporary(s step) (played bool) {
	a, name := g.application(s.word(1)), s.option("as")
	if a == nil || g.temps[name] != nil {
		return false
	}
	t := &temp{owner: a}
	g.temps[name] = t
	g.both(func(side *side) (answer string) {
		t.name, answer = side.connections[a.name].createTemp()
		return answer
	})
	g.consume(step{"consume", a.name, t.name.String(), "as=" + name})
	return true
}

func (g *game) delete(s step) (played bool) {
	t, c := g.temps[s.word(1)], g.consumer(s.word(1))
	if t == nil || c == nil {
		return false
	}
	g.close(s)
	t.isDeleted = true
	g.both(func(side *side) string { return side.connections[c.application.name].deleteTemp(t.name) })
	t.changed = g.network.w.Now()
	return true
}

func (g *game) send(s step) (played bool) {
	a, t := g.application(s.word(1)), g.temps[s.word(2)]
	if a == nil || (t == nil && !strings.Contains(s.word(2), "://")) {
		return false
	}
	to, _ := message.ParseDestination(s.word(2), message.Queue)
	if t != nil {
		if isDeleted := t.isDeleted || !slices.Contains(g.applications, t.owner); isDeleted &&
			g.hadFault { // see tempNews
			return false
		}
		to = t.name
		g.pause(max(0, t.changed+newsTime-g.network.w.Now())) // see tempNews
	}
	var properties []message.Property
	if color := s.option("color"); color != "" {
		properties = append(properties, message.Property{Name: "color", Value: color})
	}
	if s.has("scheduled") {
		properties = append(properties, message.Property{Name: ingress.DelayProperty,
			Value: scheduleDelay.Milliseconds()})
	}
	first := len(g.messages)
	for i := range s.number("n", 1) {
		m := &sent{number: len(g.messages), color: s.option("color"), isScheduled: s.has("scheduled"),
			producer: [2]int{a.number, a.moves}, underWayUntil: forever}
		if groups := s.number("groups", 0); groups > 0 {
			m.group = fmt.Sprint("g", i%groups)
		}
		g.messages = append(g.messages, m)
		g.both(func(side *side) string {
			return side.connections[a.name].publish(message.Message{Destination: to, GroupID: m.group,
				CorrelationID: m.String()}, properties...)
		})
		if g.absent == "" {
			m.underWayUntil = g.network.w.Now() + newsTime
		} else if !g.isOutage() {
			m.underWayUntil = g.network.w.Now() + detourTime
		}
	}
	g.remarks = append(g.remarks, names(g.messages[first:]))
	return true
}
