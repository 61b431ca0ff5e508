package compare

import (
	"slices"
	"strings"
	"time"

	"hopwire/internal/sim/script"
)

const (
	// quickNewsTime is enough for anything to cross a network whose links are up and not slow.
	quickNewsTime = time.Second
	// detourTime is enough for the messages of durable subscribers to go around a cut link.
	detourTime = 12 * time.Second
	// relinkTimeout is the longest that brokers may take to find each other again.
	relinkTimeout = 2 * time.Minute
	// reconnectDelay lets the other brokers hear of a lost connection before its client returns.
	reconnectDelay = 200 * time.Millisecond
	// silentTime is how long a broker takes to notice a connection that has fallen silent.
	silentTime = 30 * time.Second
)

func newSide(setup string, o script.Options) (*side, error) {
	s := script.New(o)
	_, err := s.Play(setup)
	return &side{script: s, w: s.World(),
		connections: map[string]*connection{}, receivers: map[string]*receiver{}}, err
}

// awaitLinks runs the network until all of its links are up, and have been for a while.
func (g *game) awaitLinks() {
	w := g.network.w
	isDown := func(link string) bool {
		from, to, _ := strings.Cut(link, "-")
		since, isUp := w.CalmSince(w.Node(from), w.Node(to), g.sockets(g.file))
		return !isUp || w.Now()-since < g.newsTime()
	}
	if !g.network.until(relinkTimeout, func() bool { return !slices.ContainsFunc(g.links, isDown) }) {
		g.differs("no link", "the brokers are not linked after %v", relinkTimeout)
	}
}

// flushFleeting lets the messages arrive that no broker would keep through a fault.
func (g *game) flushFleeting() {
	if slices.ContainsFunc(g.consumers, func(c *consumer) bool { return c.source.isFleeting }) {
		g.pause(g.newsTime()) // see rerouting
	}
}

// flushSubscriptions is flushFleeting for the fault of a link, which replies outlast.
func (g *game) flushSubscriptions() {
	if slices.ContainsFunc(g.consumers, func(c *consumer) bool {
		return c.source.isFleeting && !c.source.destination.IsTemp()
	}) {
		g.pause(g.newsTime()) // see rerouting
	}
}

func (g *game) failover(s step) (played bool) {
	a := g.application(s.word(1))
	if a == nil {
		return false
	}
	g.flushFleeting()
	g.breakConnection(a, s.has("silent"))
	for _, c := range g.consumers {
		if c.application == a {
			g.noteMove(c.source)
		}
	}
	g.reconnect(a, g.place(s.option("on")), s)
	return true
}

// noteMove records that a durable subscriber may change its broker while a broker or a link is
// down. Its messages that wait for either do not follow it at once.
func (g *game) noteMove(from *source) {
	if from.durable != "" && g.absent != "" {
		from.movedInAFault = true
		from.leftBehind = slices.Clone(g.messages)
	}
}

func (g *game) breakConnection(a *application, silently bool) {
	for _, side := range g.sides() {
		if socket := side.connections[a.name].socket; silently {
			socket.Abandon(silentTime)
		} else {
			socket.Close()
		}
	}
	g.network.connections[a.name].line.cutOff()
	g.mayRepeat = true
	for _, c := range g.consumers {
		if c.application == a {
			g.noteConsumer(c)
			c.source.disown(c)
		}
	}
}

func (g *game) reconnect(a *application, broker string, s step) {
	if s.has("late") {
		g.pause(reconnectDelay)
	}
	a.broker = broker
	a.moves++
	g.both(func(s *side) string { return s.connections[a.name].connect(broker) })
	a.resendsUntil = g.network.w.Now() + g.network.slowed(resendTime)
	for _, c := range g.consumers {
		if c.application == a {
			g.noteConsumer(c)
		}
	}
}

// place returns the broker that a connection reaches if it asks for the given one.
func (g *game) place(broker string) string {
	if !slices.Contains(g.brokers, broker) {
		broker = g.brokers[0]
	}
	if broker == g.absent {
		return g.after(broker)
	}
	return broker
}

func (g *game) stop(s step) (played bool) {
	return g.survives(s.word(1)) && g.takeDown(s)
}

func (g *game) restart(s step) (played bool) { return g.takeDown(s) && g.start(s) }

func (g *game) takeDown(s step) (played bool) {
	broker := s.word(1)
	if g.absent != "" || !slices.Contains(g.brokers, broker) {
		return false
	}
	g.finishLoad()
	g.flushFleeting()
	g.absent = broker
	g.noteFault()
	g.mayRepeat = true
	for _, from := range g.sources {
		g.noteHandover(from, s.has("kill"))
	}
	for _, m := range g.messages {
		m.mayBeHeld = true
		if m.underWayUntil > g.network.w.Now() {
			m.underWayUntil = forever
		}
	}
	node := g.network.w.Node(broker)
	if s.has("kill") {
		g.noteKill(broker)
		node.Crash(false, 0)
	} else {
		for _, a := range g.applications { // it may pass their messages on before they notice
			if a.broker == broker {
				g.network.connections[a.name].line.cutOff()
			}
		}
		node.Stop(func() {})
	}
	// A failover client moves as soon as the broker closes its connection, and is not left waiting
	// for the end of the stop.
	for _, a := range g.applications {
		if a.broker != broker {
			continue
		}
		c := g.network.connections[a.name]
		g.network.until(relinkTimeout, func() bool { return c.lost })
		g.breakConnection(a, false)
		for _, c := range g.consumers {
			if c.application == a && c.source.durable != "" {
				c.source.movedInAFault = true // see markedRepeat
			}
		}
		g.reconnect(a, g.place(s.option("on")), s)
	}
	if !g.network.until(relinkTimeout, func() bool { return !node.Up() }) {
		g.differs("no stop", "%s has not stopped after %v", broker, relinkTimeout)
	}
	if !s.has("kill") {
		g.noteFault() // its links have ended only now
	}
	g.absentDisk = node.Backlogs()
	g.flushFleeting()
	return true
}

// noteHandover records which messages a broker that goes down must not keep from a source. A
// durable subscription whose subscriber is connected stays in order through a clean stop.
func (g *game) noteHandover(from *source, isKill bool) {
	if isKill || from.durable == "" || !g.isConsumed(from) {
		from.handedOver = nil
		return
	}
	for _, m := range g.messages {
		if !m.mayBeHeld {
			from.handedOver = append(from.handedOver, m)
		}
	}
}

func (g *game) start(s step) (played bool) {
	if !g.isOutage() || s.word(1) != g.absent {
		return false
	}
	command := "start " + g.absent
	switch b, hasBackup := g.backups[g.absent]; {
	case g.hasJobs():
	case s.has("empty"):
		command += " empty"
		g.loseDisk(nil)
		delete(g.backups, g.absent) // it has the old id
	case s.has("restored") && hasBackup:
		command += " restored"
		g.noteRestore(b)
	}
	g.operate(command)
	g.absent = ""
	g.isLinking = true
	if !s.has("early") {
		g.finishLinking()
	}
	return true
}

// finishLinking waits for the links of a broker that has just started, if there is one.
func (g *game) finishLinking() {
	if !g.isLinking {
		return
	}
	g.isLinking = false
	g.awaitLinks()
	g.relearnExclusive()
	for _, m := range g.messages {
		if m.underWayUntil == forever {
			m.underWayUntil = g.network.w.Now() + g.newsTime()
		}
	}
}

// isOutage reports whether a broker is down.
func (g *game) isOutage() bool { return slices.Contains(g.brokers, g.absent) }

func (g *game) cut(s step) (played bool) { return g.survives(s.word(1)) && g.sever(s) }

func (g *game) reset(s step) (played bool) { return g.sever(s) && g.heal(s) }

func (g *game) sever(s step) (played bool) {
	if g.absent != "" || !slices.Contains(g.links, s.word(1)) {
		return false
	}
	g.finishLoad()
	g.flushSubscriptions()
	g.absent = s.word(1)
	g.noteFault()
	for _, m := range g.underWay() {
		m.underWayUntil = g.network.w.Now() + g.network.slowed(detourTime)
	}
	from, to, _ := strings.Cut(g.absent, "-")
	g.network.w.Cut(from, to, 0)
	g.flushSubscriptions()
	return true
}

func (g *game) heal(s step) (played bool) {
	from, to, isLink := strings.Cut(g.absent, "-")
	if !isLink || s.word(1) != g.absent {
		return false
	}
	g.flushSubscriptions()
	g.network.w.Heal(from, to)
	g.absent = ""
	g.awaitLinks()
	return true
}
