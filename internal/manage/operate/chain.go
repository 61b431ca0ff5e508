package operate

import (
	"cmp"
	"slices"

	"hopwire/internal/broker/inspect"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
)

// This file follows the chain from a finding to its cause. For example, a queue waits for a bridge,
// the bridge for the peer's store, and the store for a queue that has no consumer.

// Wait says what a finding waits for. A broker knows only the next link of a chain.
type Wait struct {
	// For is "bridge", "peer", "limit", "destination" or "member".
	For string `json:"for"`
	// Broker is the broker that has the bridge or the destination. It is "" for the finding's own.
	Broker string `json:"broker,omitempty"`
	// Subject is the peer, or the destination. For a limit it is the destination that has reached it.
	Subject string `json:"subject,omitempty"`
}

// The values of Wait.For.
const (
	ForBridge      = "bridge"
	ForPeer        = "peer" // for its confirmations, or for its return
	ForLimit       = "limit"
	ForDestination = "destination"
	ForMember      = "member" // any member of the replicated group that has a fault
)

// chains has the findings of a network, followed by the backlogs behind their blocked sends.
type chains struct {
	findings []Finding
	listed   int // the number of findings before those backlogs
}

func newChains(findings []Finding) *chains {
	c := &chains{findings: slices.Clone(findings), listed: len(findings)}
	for i := range findings {
		if f := &findings[i]; f.Backlog != nil {
			backlog := Finding{Severity: manage.Notice, Broker: f.Broker, Part: DestinationPart,
				Subject: f.Subject}
			backlog.SetCause(f.Backlog)
			c.findings = append(c.findings, backlog)
		}
	}
	return c
}

// end returns the index of the finding at the end of a finding's chain. In a circle, such as two
// full queues that wait for each other, that is the member with the highest index.
func (c *chains) end(i int) int {
	var path []int
	for ; i >= 0; i = c.next(i) {
		if at := slices.Index(path, i); at >= 0 {
			return slices.Max(path[at:])
		}
		path = append(path, i)
	}
	return path[len(path)-1]
}

// next returns the index of the finding that a finding waits for, or -1.
func (c *chains) next(i int) int {
	f := &c.findings[i]
	w := f.WaitsFor
	w.Broker = cmp.Or(w.Broker, f.Broker)
	// first tries its conditions in turn on the findings of one broker, or with "" on all.
	first := func(broker string, conditions ...func(*Finding) bool) int {
		for _, matches := range conditions {
			for j := range c.findings {
				if g := &c.findings[j]; j != i && (broker == "" || g.Broker == broker) && matches(g) {
					return j
				}
			}
		}
		return -1
	}
	if f.awaitsBusyConsumers() {
		if holder := first("", f.waitsForHolder); holder >= 0 {
			return holder
		}
	}
	switch w.For {
	case ForBridge:
		return nextOfBridge(f, w, first)
	case ForPeer:
		if f.Part == "bridge" && f.Reason == "" && f.Severity == manage.Notice {
			// A bridge that only lags has the messages of the queue that waits for the peer's consumers.
			if j := first(f.Broker, func(g *Finding) bool {
				return g.awaitsBusyConsumers() && g.WaitsFor.Subject == w.Subject && g.Count >= f.Count
			}); j >= 0 {
				return j
			}
		}
		if f.Reason == string(message.BridgeDown) {
			if outage := first(w.Subject, (*Finding).isOutage); outage >= 0 || f.LoginRefused {
				return outage
			}
			return first(w.Broker, func(g *Finding) bool {
				return g.Part == "login" && g.Severity != manage.Notice && g.WaitsFor.Subject == w.Subject
			})
		}
		return first(w.Subject, (*Finding).isOutage, (*Finding).isFullLimit, (*Finding).isBlocked)
	case ForLimit:
		isFull := func(g *Finding) bool { return g.isFullLimit() && g.Reason == f.Reason }
		return first(w.Broker,
			func(g *Finding) bool { return isFull(g) && g.WaitsFor.Subject == w.Subject },
			func(g *Finding) bool { return isFull(g) && !kindOfLimit(g.Limit).PerDestination },
			func(g *Finding) bool { return g.isBacklogOf(w.Subject) })
	case ForDestination:
		isBacklog := func(g *Finding) bool { return g.isBacklogOf(w.Subject) }
		return first(w.Broker, func(g *Finding) bool { return isBacklog(g) && g.Count > 0 },
			func(g *Finding) bool { return isBacklog(g) && g.Withheld })
	case ForMember:
		return first(w.Broker, func(g *Finding) bool { return g.Member != "" })
	}
	if f.Unconsumed && (f.Reason == string(message.NoConsumer) || f.isDenial()) {
		isDenied := func(g *Finding) bool { return g.DeniesConsumer && g.Subject == f.Subject }
		if denial := first("", isDenied); denial >= 0 {
			return denial
		}
	}
	// After a restart, a broker knows of a peer that dials it only by the logins that it refuses.
	lacksPeer := f.Reason == string(message.BridgeDown) ||
		(f.Unconsumed && f.Reason == string(message.NoConsumer) && f.Severity != manage.Notice)
	if f.Part == DestinationPart && lacksPeer {
		return first(f.Broker, (*Finding).isRefusedPeerLogin)
	}
	return -1
}

// nextOfBridge is chains.next for a finding that waits for a bridge.
func nextOfBridge(f *Finding, w Wait, first func(string, ...func(*Finding) bool) int) int {
	isBridgeTo := func(peer string) func(*Finding) bool {
		return func(g *Finding) bool {
			isFaulty := g.Part == "bridge" && g.Severity != manage.Notice
			// A connector that has never been connected does not know its peer.
			return isFaulty && (g.Subject == peer || (peer == "" && g.Reason == f.Reason))
		}
	}
	switch {
	case w.Subject == "":
		return first(w.Broker, isBridgeTo(""))
	case f.Part == "login" && !f.isDenial(): // This broker has refused the login of the peer's bridge.
		return first(w.Subject, func(g *Finding) bool { return g.LoginRefused })
	}
	// Only this destination may be full on the peer, while the bridge forwards all others.
	i := first(w.Subject, func(g *Finding) bool { return g.isBlocked() && g.Subject == f.Subject })
	if i < 0 {
		i = first(w.Broker, isBridgeTo(w.Subject))
	}
	if i < 0 && f.Reason == string(message.BridgeDown) {
		i = first(w.Broker, (*Finding).isRefusedPeerLogin)
	}
	switch {
	case i >= 0:
		return i
	case f.Reason == string(message.TempGone):
		// The requests arrive, so a bridge further along the way back must hide their requesters.
		return first("", func(g *Finding) bool { return g.Reason == string(message.DemandUnseen) },
			func(g *Finding) bool { return g.Part == "bridge" && g.Reason == string(message.BridgeDown) })
	case f.isDenial():
		return first(w.Subject, isBridgeTo(w.Broker))
	}
	return first(w.Subject, (*Finding).isOutage, (*Finding).isFullLimit)
}

// awaitsBusyConsumers reports whether messages wait until consumers on other brokers take more.
func (f *Finding) awaitsBusyConsumers() bool {
	reason := message.Reason(f.Reason)
	return f.Part == DestinationPart && (reason == message.RemoteBusy ||
		reason == message.RemoteWindowFull || reason == message.GroupElsewhere)
}

// waitsForHolder reports whether the consumers that f waits for include one that, according to g,
// holds messages without acknowledging them.
func (f *Finding) waitsForHolder(g *Finding) bool {
	isHeld := g.Reason == string(message.InFlight) || g.Reason == string(message.InTransaction)
	return isHeld && g.Severity != manage.Notice && g.Broker != f.Broker && g.WaitsFor.For == "" &&
		g.isBacklogOf(f.Subject)
}

func (f *Finding) isDenial() bool { return f.Reason == string(message.AccessDenied) }

// isRefusedPeerLogin reports whether a finding says that its broker keeps refusing the login of a
// peer's bridge. After a restart, a broker has no other finding about a peer that dials it.
func (f *Finding) isRefusedPeerLogin() bool {
	return f.Part == "login" && f.Severity != manage.Notice && f.loginPeer() != ""
}

// isOutage reports whether a finding says that its broker can store nothing, whatever the space.
func (f *Finding) isOutage() bool {
	return f.Part == "store" && f.Severity == manage.Critical &&
		(f.Reason == "" || f.Reason == string(message.DiskStalled))
}

func (f *Finding) isFullLimit() bool {
	return f.Part != DestinationPart && f.Severity == manage.Critical &&
		message.Reason(f.Reason).IsShortage()
}

// isBlocked reports whether a finding is about the blocked sends to a destination.
func (f *Finding) isBlocked() bool {
	return f.Part == DestinationPart && f.Severity == manage.Critical && f.WaitsFor.For == ForLimit
}

func (f *Finding) isBacklogOf(destination string) bool {
	return f.Part == DestinationPart && f.Subject == destination && destination != "" &&
		f.WaitsFor.For != ForLimit
}

// kindOfLimit returns an empty kind for a name that this release does not know.
func kindOfLimit(name string) *inspect.LimitKind {
	for _, kind := range inspect.LimitKinds {
		if kind.Name == name {
			return kind
		}
	}
	return &inspect.LimitKind{}
}

// foldConsequences shortens a list towards a limit. From its end, it leaves out the findings that
// wait for the same thing as an earlier one, which counts them instead.
func foldConsequences(findings []Finding, limit int) []Finding {
	type likeness struct {
		wait           Wait
		part, severity string
	}
	likenessOf := func(f *Finding) likeness {
		l := likeness{f.WaitsFor, f.Part, f.Severity}
		if f.isBlocked() && f.Reason == string(message.StoreFull) {
			l.wait = Wait{For: ForLimit, Broker: f.Broker}
		}
		return l
	}
	earliest := map[likeness]int{}
	for i := range slices.Backward(findings) {
		earliest[likenessOf(&findings[i])] = i
	}
	for i := len(findings) - 1; i > 0 && len(findings) > limit; i-- {
		f := &findings[i]
		// The backlog of one blocked destination may be what all others wait for.
		if at := earliest[likenessOf(f)]; at < i && f.WaitsFor.For != "" && f.Backlog == nil {
			findings[at].Omitted += 1 + f.Omitted
			findings[at].OmittedCount += f.Count + f.OmittedCount
			findings = slices.Delete(findings, i, i+1)
		}
	}
	return findings
}
