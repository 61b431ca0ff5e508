package compare

import (
	"slices"
	"strings"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
	"hopwire/internal/sim"
)

// This file has the events that change a network for good, and what each may cost.

// disk is what a broker's disk had at one moment.
type disk []sim.Backlog

// has reports whether the disk has a message in a backlog from which it could reach a source.
func (d disk) has(from *source, m *sent) bool {
	return slices.ContainsFunc(d, func(b sim.Backlog) bool {
		return from.isFedBy(b) && slices.ContainsFunc(b.Messages, m.is)
	})
}

// hasAnywhere reports whether the disk has a message in any backlog.
func (d disk) hasAnywhere(m *sent) bool {
	return slices.ContainsFunc(d, func(b sim.Backlog) bool {
		return slices.ContainsFunc(b.Messages, m.is)
	})
}

// withoutReplayed returns a backup without the messages that have since left their broker and come
// back to it. The peer drops the restored copy as a duplicate; see restore.
func (d disk) withoutReplayed(later disk) (kept disk) {
	for _, b := range d {
		b.Messages = slices.DeleteFunc(slices.Clone(b.Messages), func(old *message.Message) bool {
			isReplay := func(m *message.Message) bool {
				return m.ID == old.ID && len(m.BrokerPath) > len(old.BrokerPath)
			}
			return slices.ContainsFunc(later, func(x sim.Backlog) bool {
				return x.Destination == b.Destination && slices.ContainsFunc(x.Messages, isReplay)
			})
		})
		kept = append(kept, b)
	}
	return kept
}

// isFedBy reports whether the messages of a backlog may be on their way to the source.
func (s *source) isFedBy(b sim.Backlog) bool {
	switch {
	case b.Subscription == nil:
		return s.destination.IsQueue() && policy.Matches(s.destination, b.Destination)
	case strings.Contains(b.Subscription.ClientID, "_"): // a bridge joins the parts of its id so
		return s.durable != "" || s.isVirtual()
	}
	return s.isKeptIn(b)
}

// isKeptIn reports whether a backlog is the source's durable subscription, or a part of it that is
// moving.
func (s *source) isKeptIn(b sim.Backlog) bool {
	if b.Subscription == nil || s.durable == "" || b.Subscription.ClientID != s.clientID {
		return false
	}
	isSeparator := func(r rune) bool { return r == ':' || r == '/' }
	return slices.Contains(strings.FieldsFunc(b.Subscription.Name, isSeparator), s.durable)
}

// loss is a disk that no broker will read again.
type loss struct {
	lost     disk
	survived disk // the queues of all other disks, and the backup that has replaced the lost one
}

// mayBeLost reports whether a message was on a lost disk alone.
func (g *game) mayBeLost(from *source, m *sent) bool {
	return slices.ContainsFunc(g.losses, func(l loss) bool {
		return l.lost.has(from, m) && !l.survived.has(from, m)
	})
}

// loseDisk records that the disk of the broker that is down is gone. restored takes its place, and
// may be nil.
func (g *game) loseDisk(restored disk) {
	l := loss{lost: g.absentDisk, survived: restored.withoutReplayed(g.absentDisk)}
	for _, name := range g.brokers {
		if name != g.absent {
			l.survived = append(l.survived, g.network.w.Node(name).Backlogs()...)
		}
	}
	// Another broker's copy of a topic's message may be meant for another subscriber.
	l.survived = slices.DeleteFunc(l.survived, func(b sim.Backlog) bool {
		return b.Subscription != nil
	})
	g.losses = append(g.losses, l)
	for _, from := range g.sources {
		wasLastThere := from.durable != "" && from.home == g.absent && !g.isConsumed(from)
		if wasLastThere && restored == nil { // an adoption is a move; see markedRepeat
			from.movedInAFault = true
		}
		if wasLastThere && (restored != nil || g.hasTTL) { // see lostDisk and restore
			from.isUncertain = true
		} else if wasLastThere {
			from.home = "" // a neighbour adopts it
		}
	}
}

// hasJobs reports whether the program has scheduled a message. The loss of jobs is not judged.
func (g *game) hasJobs() bool {
	return slices.ContainsFunc(g.messages, func(m *sent) bool { return m.isScheduled })
}

// backup is the last backup of a broker.
type backup struct {
	disk     disk
	versions map[*source]int // of the durable subscriptions
}

func (g *game) backup(s step) (played bool) {
	broker := s.word(1)
	if !slices.Contains(g.brokers, broker) {
		return false
	}
	g.finishLoad()
	g.operate("backup " + broker)
	b := backup{disk: g.network.w.Node(broker).Backlogs(), versions: map[*source]int{}}
	for _, from := range g.sources {
		b.versions[from] = from.version
	}
	g.backups[broker] = b
	return true
}

// noteRestore records what the backup of the broker that is down may bring back; see restore.
func (g *game) noteRestore(b backup) {
	g.loseDisk(b.disk)
	g.hadRestore = true
	for _, m := range g.messages {
		if b.disk.hasAnywhere(m) {
			m.isRestored = true
		}
	}
	for _, from := range g.sources {
		isOutdated := b.versions[from] != from.version && slices.ContainsFunc(b.disk, from.isKeptIn)
		if isOutdated && (from.hasEnded || from.isUncertain) {
			from.isUncertain = true
			from.mayMiss = slices.Clone(g.messages) // the old selector judges what the peers have kept
			from.mayGet = slices.Clone(g.messages)
		}
	}
}

// add starts a new broker, and links it.
func (g *game) add(s step) (played bool) {
	if g.absent != "" || g.added == maxBrokers {
		return false
	}
	g.flushFleeting()
	broker, links := g.grow()
	g.operate(g.brokerScript(broker, g.file))
	for _, link := range links {
		g.operate(g.linkScript(link, s.option("delay"), g.file))
	}
	g.isLinking = true
	if !s.has("early") {
		g.finishLinking()
	}
	return true
}

// retire gives up the broker that is down, as an operator does with a dead one.
func (g *game) retire(s step) (played bool) {
	broker := s.word(1)
	if !g.isOutage() || broker != g.absent || g.hasJobs() || broker == g.rules {
		return false
	}
	g.pause(g.newsTime()) // the command refuses a broker that still seems linked
	g.loseDisk(nil)
	g.operate("retire " + g.neighbour(broker) + " " + broker)
	g.forget(broker)
	return true
}

const (
	// handOverWait is how long hopwire hand-over waits for the subscriptions by default.
	handOverWait = 20 * time.Second
	// handOverSettleTime is how long it requires the broker to stay empty.
	handOverSettleTime = 2 * time.Second
)

// handOver empties and retires the broker that is down. Nothing may be lost.
func (g *game) handOver(s step) (played bool) {
	broker := s.word(1)
	hasQueued := slices.ContainsFunc(g.absentDisk, func(b sim.Backlog) bool {
		return b.Subscription == nil && len(b.Messages) > 0
	})
	if !g.isOutage() || broker != g.absent || g.hasJobs() || broker == g.rules || hasQueued {
		return false
	}
	node := g.network.w.Node(broker)
	node.StartLastRun()
	g.absent = ""
	g.isLinking = true
	g.finishLinking()
	g.pause(handOverSettleTime)
	isEmpty := func() bool { return len(node.NeededSubscriptions()) == 0 }
	if !g.network.until(g.network.slowed(handOverWait), isEmpty) {
		left := node.NeededSubscriptions()[0]
		g.differs("hand-over", "%s/%s stays on %s, with %d messages", left.ClientID, left.Name, broker,
			left.Size)
	}
	g.pause(handOverSettleTime)
	// The connectors of the other brokers may have brought messages, which the command would move.
	g.absent = broker
	g.absentDisk = slices.DeleteFunc(node.Backlogs(), func(b sim.Backlog) bool {
		return b.Subscription != nil
	})
	g.losses = append(g.losses, loss{lost: g.absentDisk})
	g.operate("retire " + broker + " leaving")
	g.network.until(relinkTimeout, func() bool { return !node.Up() })
	g.forget(broker)
	return true
}

// forget goes on without a broker that is down.
func (g *game) forget(broker string) {
	g.remove(broker)
	g.absent = ""
	g.isLinking = true
	g.finishLinking()
	g.pause(g.newsTime()) // for the news of the retirement
	for _, from := range g.sources {
		if from.home == broker {
			from.home = ""
		}
	}
}

// roaming turns roamingClients off or on by a rolling restart, while no client is connected.
func (g *game) roaming(s step) (played bool) {
	turnsOff := s.word(1) == "off"
	isHomeless := slices.ContainsFunc(g.sources, func(from *source) bool {
		return from.isUncertain || (from.durable != "" && from.home == "")
	})
	if g.absent != "" || turnsOff == g.isPinned || isHomeless {
		return false
	}
	g.disconnectAll()
	g.pause(g.newsTime()) // for the last move
	setting := "true"
	if turnsOff {
		setting = "false"
		g.beforeOff = len(g.messages)
	}
	for _, broker := range g.brokers {
		g.operate("reconfigure " + broker + " later" + g.configuration(broker, setting, g.file))
		g.restart(step{"restart", broker})
	}
	g.isPinned = turnsOff
	return true
}

// worksWithoutRoaming reports whether a network without roamingClients does a step as one broker.
func (g *game) worksWithoutRoaming(s step) bool {
	to, _ := message.ParseDestination(s.word(2), message.Queue)
	switch s.word(0) {
	case "close", "disconnect", "drain", "end", "receive", "roaming", "wait":
		return true
	case "connect":
		return !slices.ContainsFunc(g.applications, func(a *application) bool {
			return a.clientID == s.option("id")
		})
	case "send":
		isPlain := s.option("groups") == "" && !s.has("scheduled") && g.temps[s.word(2)] == nil
		return isPlain && !strings.HasPrefix(to.Name, "VirtualTopic.")
	case "consume":
		a := g.application(s.word(1))
		if a == nil || s.option("durable") == "" {
			isGrouped := g.hasGroups() || s.has("exclusive")
			return to.IsQueue() && !isGrouped && !strings.HasPrefix(to.Name, "Consumer.")
		}
		from := g.source(a.clientID + "/" + s.option("durable"))
		return from != nil && !from.hasEnded && from.home == a.broker && from.destination == to &&
			from.color == s.option("color")
	}
	return false
}

// worksWhileLinking reports whether a step need not wait for the links of a broker that has just
// started: a publisher connects and sends.
func (g *game) worksWhileLinking(s step) bool {
	switch s.word(0) {
	case "connect":
		return s.option("id") == ""
	case "send":
		return g.temps[s.word(2)] == nil
	}
	return false
}

// operate plays commands of package script on the network.
func (g *game) operate(commands string) {
	if _, err := g.network.script.Play(commands); err != nil {
		g.differs("mistake", "%v", err)
	}
}
