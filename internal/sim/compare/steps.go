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

	resendsUntil time.Duration // until when the network may take its sends for resends
}

// consumer is an open consumer.
type consumer struct {
	name        string
	application *application
	source      *source
	color       string // its selector, or ""
	prefetch    int

	rejectsMarked bool          // maximumRedeliveries=0
	taken         map[*side]int // messages, since the last step share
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
		c := &connection{side: side, name: a.name, id: message.ConnectionID(id), clientID: a.clientID,
			clock: s.option("clock")}
		if g.settings.has("rights") {
			c.user = "app"
		}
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
			g.release(c)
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
		prefetch: s.number("prefetch", 1000), rejectsMarked: s.has("rejectsMarked"),
		taken: map[*side]int{}}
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
	if replaces && (g.isDurableFixed() || wanted.isFleeting) {
		return false
	}
	c.source = cmp.Or(old, wanted)
	isNew := old == nil || old.hasEnded || replaces
	listens := s.has("listen") || wanted.isFleeting
	if listens {
		c.prefetch = max(1, c.prefetch)
	}
	info := message.ConsumerInfo{Destination: to, PrefetchSize: int32(c.prefetch),
		SubscriptionName: wanted.durable, Exclusive: s.has("exclusive")}
	if c.color != "" {
		info.Selector = "color='" + c.color + "'"
	}
	if isNew && wanted.kind() != "a queue" {
		c.source.mayGet = append(c.source.mayGet, g.underWay()...) // see earlyMessage
	}
	g.noteMove(c.source)
	c.source.opened++
	before := c.source.progress()
	if !g.both(func(side *side) (answer string) {
		m := manner{listens: listens, isTransacted: s.has("transacted"), rejectsMarked: c.rejectsMarked,
			handle: func(d *message.MessageDispatch) { g.delivered(side, c, d) }}
		if !side.isSingle {
			m.expose = func(d *message.MessageDispatch) {
				c.source.exposed = append(c.source.exposed, g.messageOf(d))
			}
		}
		side.receivers[c.name], answer = side.connections[a.name].consume(info, m)
		return answer
	}) {
		return true
	}
	g.consumers = append(g.consumers, c)
	g.noteConsumer(c)
	if info.Exclusive {
		g.noteExclusive(c.source)
	}
	c.source.isUncertain = false
	if old == nil {
		g.sources = append(g.sources, wanted)
	}
	if replaces {
		g.endSubscription(old, before)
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
	g.release(c)
	g.both(func(side *side) string { return side.receivers[c.name].close() })
	return true
}

// abort takes messages in a transaction, rolls that back, and closes the consumer.
func (g *game) abort(s step) (played bool) {
	c := g.consumer(s.word(1))
	if c == nil || g.network.receivers[c.name].listens {
		return false
	}
	g.both(func(side *side) string { return side.receivers[c.name].abort(s.number("n", 1)) })
	return g.close(s)
}

// release prepares the closing of a consumer. If its messages would be gone afterwards, its
// application waits for them first.
func (g *game) release(c *consumer) {
	if c.source.isFleeting {
		g.catchUp(c)
		c.source.hasEnded = true
	}
	g.consumers = slices.DeleteFunc(g.consumers, func(x *consumer) bool { return x == c })
	c.source.disown(c)
	g.noteConsumer(c)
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

// isDurableFixed reports whether durable subscriptions cannot be changed at the moment; see outage.
func (g *game) isDurableFixed() bool { return g.isOutage() && g.hasTTL }

func (g *game) unsubscribe(s step) (played bool) {
	a := g.application(s.word(1))
	if a == nil || g.isDurableFixed() {
		return false
	}
	if from := g.source(a.clientID + "/" + s.word(2)); from != nil && from.isUncertain {
		return false // see lostDisk
	}
	if g.both(func(side *side) string {
		c := side.connections[a.name]
		return c.request(&message.RemoveSubscriptionInfo{Connection: c.id, ClientID: a.clientID,
			SubscriptionName: s.word(2)})
	}) {
		from := g.source(a.clientID + "/" + s.word(2))
		g.endSubscription(from, from.progress())
		from.hasEnded = true
	}
	return true
}

// intrude lets a user without permissions ask for another's durable subscription.
func (g *game) intrude(s step) (played bool) {
	from := g.source(s.word(1))
	if from == nil || from.durable == "" || from.hasEnded || from.isUncertain {
		return false
	}
	if !g.settings.has("rights") || g.isOutage() { // see outage
		return false
	}
	g.connections++
	id := message.ConnectionID(fmt.Sprint("ID:guest-", g.connections))
	g.both(func(side *side) (answer string) {
		c := &connection{side: side, name: "guest", id: id, clientID: from.clientID, user: "guest"}
		if answer = c.connect(g.place(s.option("on"))); answer != confirmed {
			return answer
		}
		defer c.disconnect()
		if s.has("unsubscribe") {
			return c.request(&message.RemoveSubscriptionInfo{Connection: c.id, ClientID: c.clientID,
				SubscriptionName: from.durable})
		}
		info := message.ConsumerInfo{Destination: from.destination, SubscriptionName: from.durable,
			PrefetchSize: 1}
		if s.has("own") {
			info.Destination.Name = "GUEST"
		}
		_, answer = c.consume(info, manner{})
		return answer
	})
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

// pool returns those of the applications in a list that can send.
func (g *game) pool(list string) (pool []*application) {
	for name := range strings.SplitSeq(list, ",") {
		a := g.application(name)
		// If only one broker has the rules, only its clients can be compared.
		if a != nil && (g.rules == "" || g.rules == "all" || a.broker == g.rules) {
			pool = append(pool, a)
		}
	}
	return pool
}

func (g *game) send(s step) (played bool) {
	pool := g.pool(s.word(1))
	t := g.temps[s.word(2)]
	if len(pool) == 0 || (t == nil && !strings.Contains(s.word(2), "://")) {
		return false
	}
	to, _ := message.ParseDestination(s.word(2), message.Queue)
	if t != nil {
		if isDeleted := t.isDeleted || !slices.Contains(g.applications, t.owner); isDeleted &&
			g.hadFault { // see tempNews
			return false
		}
		to = t.name
		g.pause(max(0, t.changed+g.newsTime()-g.network.w.Now())) // see tempNews
	}
	first := len(g.messages)
	if count := s.number("n", 1); len(pool) == 1 {
		g.sendBatch(pool[0], to, s, 0, count)
	} else {
		for i := range count {
			g.sendBatch(pool[i%len(pool)], to, s, i, 1)
		}
	}
	g.remarks = append(g.remarks, names(g.messages[first:]))
	return true
}

// sendBatch sends some messages of a step over one connection, and in one transaction if any.
func (g *game) sendBatch(a *application, to message.Destination, s step, offset, count int) {
	first := len(g.messages)
	isTransacted := s.has("commit") || s.has("rollback")
	if isTransacted {
		for _, side := range g.sides() {
			c := side.connections[a.name]
			c.sending = c.begin()
		}
	}
	for i := range count {
		m := g.publish(a, to, s, offset+i)
		if !isTransacted {
			g.noteConfirmed(m)
		}
	}
	if isTransacted {
		g.both(func(side *side) string {
			return side.connections[a.name].endSending(s.has("commit"))
		})
		for _, m := range g.messages[first:] {
			g.noteConfirmed(m)
		}
	}
}

// publish sends the i-th message of a step.
func (g *game) publish(a *application, to message.Destination, s step, i int) *sent {
	now := g.network.w.Now()
	m := &sent{number: len(g.messages), to: to, color: s.option("color"),
		isScheduled: s.has("scheduled"), isRolledBack: s.has("rollback"),
		producer: [2]int{a.number, a.moves}, underWayUntil: forever,
		mayBeResend: (g.hadFault || !g.isMesh) && now < a.resendsUntil}
	m.mayLookOld = g.hadFault && g.network.connections[a.name].isBehindABroker()
	g.assignGroup(m, s, i)
	timeToLive := duration(s.option("expires"))
	if timeToLive > 0 {
		m.expires = now + timeToLive
		m.meetsDistantSelector = g.meetsDistantSelector(m, a.broker)
	}
	var properties []message.Property
	if m.color != "" {
		properties = append(properties, message.Property{Name: "color", Value: m.color})
	}
	if m.isScheduled {
		properties = append(properties, message.Property{Name: ingress.DelayProperty,
			Value: scheduleDelay.Milliseconds()})
	}
	g.messages = append(g.messages, m)
	for _, from := range g.sources {
		if from.isUncertain { // see lostDisk
			from.mayGet = append(from.mayGet, m)
			from.mayMiss = append(from.mayMiss, m)
		}
	}
	g.both(func(side *side) string {
		out := message.Message{Destination: to, GroupID: m.group, CorrelationID: m.String()}
		if m.closesGroup {
			out.GroupSequence = -1
		}
		if timeToLive > 0 {
			out.Expiration = side.w.Wall() + timeToLive.Milliseconds()
		}
		return side.connections[a.name].publish(out, properties...)
	})
	return m
}

// noteConfirmed records by when a message that has just been confirmed reaches all brokers.
func (g *game) noteConfirmed(m *sent) {
	switch {
	case g.isLinking || g.isOutage(): // finishLinking sets it
	case g.absent == "":
		m.underWayUntil = g.network.w.Now() + g.newsTime()
	default:
		m.underWayUntil = g.network.w.Now() + g.network.slowed(detourTime)
	}
}
