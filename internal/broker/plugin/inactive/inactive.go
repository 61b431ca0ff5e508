// Package inactive implements gcInactiveDestinations: it periodically removes destinations that
// nobody has used for a while. A wildcard subscription keeps a topic only while it has messages
// from it, or one subscriber of a fleet would keep every topic that a device has ever made up.
// The exception is a topic whose users may lack the permission to create it again.
//
// Duplicate-detection records are deleted with their destination. A destination is therefore kept
// while a peer that has forwarded to it may still ask whether a message arrived: while that peer
// has no link, during a link's first minute, and during the destination's first idle minute.
// It is also kept until its ids have left the duplicateWindow.
package inactive

import (
	"slices"
	"time"

	"hopwire/internal/broker/access"
	"hopwire/internal/broker/conn"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/event"
	"hopwire/internal/broker/network/peers"
	"hopwire/internal/broker/plugin"
	"hopwire/internal/broker/virtual"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
	"hopwire/internal/store"
)

// A sweep yields the loop after it has examined or removed this many destinations.
const (
	sweepLooks    = 2000
	SweepRemovals = 100
)

// LinkSettleTime is the age at which a link can be trusted to have asked about the in-doubt
// messages of its predecessor. A link that gets no answers is closed earlier.
const LinkSettleTime = time.Minute

// Plugin implements plugin.Plugin.
type Plugin struct {
	period      time.Duration
	maxPerSweep int
	host        *plugin.Host
	state       dest.Attachment[idleState]
	sweeping    bool
}

// idleState is what the sweeps know of one destination.
type idleState struct {
	idle  bool
	since time.Duration // when a sweep first found it idle; monotonic
	// These three detect any activity between two sweeps.
	uses         uint64
	messages     int64
	wildcardUses uint32
	// forwarders are the peers whose duplicate-detection records the store has. They are valid if
	// read is set, and used only while the records are not in memory.
	forwarders []message.BrokerID
	read       bool
}

// New creates the plugin from schedulePeriodForDestinationPurge and maxPurgedDestinationsPerSweep.
// A period of 0 switches it off, and a maximum of 0 means no limit.
func New(period time.Duration, maxPerSweep int) *Plugin {
	return &Plugin{period: period, maxPerSweep: maxPerSweep}
}

// Start implements plugin.Plugin.
func (p *Plugin) Start(h *plugin.Host) {
	enabled := func(e *policy.Entry) bool { return e.GC.Inactive }
	if p.period <= 0 || !h.Reloads && !slices.ContainsFunc(h.Dests.Policies().All(), enabled) {
		return
	}
	p.host, p.state = h, dest.NewAttachment[idleState](h.Dests)
	h.Every(p.period, func() {
		if !p.sweeping {
			p.sweeping = true
			(&sweep{Plugin: p}).run()
		}
	})
}

// sweep is one pass over all destinations.
type sweep struct {
	*Plugin
	next    store.DestID // where it resumes
	removed int
}

func (s *sweep) run() {
	h := s.host
	if h.Stopping() {
		s.sweeping = false
		return
	}
	unsettled, unlinked := s.peersWithoutLink(LinkSettleTime), s.peersWithoutLink(0)
	var expired []*dest.Destination
	for i, d := range h.Dests.From(s.next) {
		if i >= sweepLooks || len(expired) == SweepRemovals {
			s.remove(expired)
			h.Soon(s.run)
			return
		}
		s.next = d.ID + 1
		if !s.hasExpired(d) {
			continue
		}
		mayAsk := unsettled
		if d.Name.IsTemp() {
			mayAsk = unlinked
		}
		if mayHaveRecords(d) && len(mayAsk) > 0 {
			if !h.Ingress.DedupLoaded(d) && !s.state.Get(d).read {
				s.next = d.ID
				s.remove(expired)
				s.readForwarders(d)
				return
			}
			if slices.ContainsFunc(mayAsk, func(peer message.BrokerID) bool {
				return s.hasRecords(d, peer)
			}) {
				continue
			}
		}
		s.removed++
		expired = append(expired, d)
	}
	s.remove(expired)
	s.sweeping = false
}

// hasExpired updates a destination's idle state and reports whether it is due for removal.
func (s *sweep) hasExpired(d *dest.Destination) bool {
	if !d.Policy.GC.Inactive || d.Policy.GC.After <= 0 {
		if st := s.state.Peek(d); st != nil { // a reload has switched it off
			st.idle = false
		}
		return false
	}
	h, st := s.host, s.state.Get(d)
	if s.inUse(d) {
		st.idle = false
		return false
	}
	messages := d.Counts.Enqueued + d.Counts.Duplicates + d.Counts.Expired
	if !st.idle || st.uses != d.Uses() || st.messages != messages {
		st.idle = true
		st.since = h.Mono()
		st.uses = d.Uses()
		st.messages = messages
		st.wildcardUses = d.WildcardUses
		return false
	}
	timeout := d.Policy.GC.After
	// The link of the last forward may be dead, which takes a while to notice. Temporary destinations
	// do not wait for that, because there may be one for each request.
	if !d.Name.IsTemp() && s.receivedForwards(d) {
		timeout = max(timeout, LinkSettleTime)
	}
	if h.Mono()-st.since < timeout {
		return false
	}
	// Permissions are costly to compare, so that is done once for each timeout, not in each sweep.
	if wasHeard := isHeard(d) || st.wildcardUses != d.WildcardUses; wasHeard && !s.canReturn(d) {
		st.idle = false
		return false
	}
	busy := func() bool {
		return h.Ingress.HasBlocked(d) || h.Ingress.Loading(d) || d.Pinned() ||
			d.CheckUnheld() != nil || d.OwesSubscribers() || h.Ingress.MayHaveIDs(d)
	}
	return (s.maxPerSweep <= 0 || s.removed < s.maxPerSweep) && !busy()
}

// isHeard reports whether the messages of a topic that is not inUse would still reach somebody: a
// wildcard, a bridge, or a destination that it feeds.
func isHeard(d *dest.Destination) bool {
	if d.Name.Kind != message.Topic {
		return false
	}
	isOther := func(t virtual.Target) bool { return t.To != d.Name }
	return d.HasSubscribers() || (d.IsVirtual() && slices.ContainsFunc(d.VirtualTargets(), isOther))
}

// canReturn reports whether the next user of a topic could create it. A sender that cannot may not
// even learn of the refusal, as in MQTT 3. Readers do not count for a name that only senders have
// used, because a wildcard needs no permission to create.
func (p *Plugin) canReturn(d *dest.Destination) bool {
	perms := p.host.Access
	return perms.AllMayCreate(access.Write, d.Name) &&
		(!d.Expected || perms.AllMayCreate(access.Read, d.Name))
}

// inUse reports whether a destination has users or anything that would be lost with it.
func (p *Plugin) inUse(d *dest.Destination) bool {
	if d.IsSharedCopy { // it collects for a consumer of another broker
		return true
	}
	if d.Gone || d.Durable != nil || d.Name.IsTemp() && !d.Temp.CreatedBySend ||
		d.ProducerCount+d.BrowserCount > 0 || p.host.Consumers.HasPulls(d) ||
		d.StoredCount() > 0 || d.KeepsForRecovery() || d.HasKept() ||
		(d.Queue != nil && (d.Queue.Len()+d.Queue.Withheld() > 0 || d.Queue.Suspended())) {
		return true
	}
	networkCounts := !d.Policy.GC.WithNetworkConsumers
	return slices.ContainsFunc(d.Bindings, func(h *dest.Binding) bool {
		return d.KeptBy(h.Sub.Dest.Name)
	}) || slices.ContainsFunc(d.Consumers, func(c dest.Consumer) bool {
		return (networkCounts || !c.Info().NetworkSubscription) && d.KeptBy(c.Info().Destination)
	}) || slices.ContainsFunc(d.Bridges, func(b dest.Bridge) bool {
		return networkCounts && d.KeptBy(b.Subscription().Info.Destination)
	})
}

func mayHaveRecords(d *dest.Destination) bool {
	return d.Dedup != nil || d.Reserved() > 0 || d.HasHeader() && d.Queue == nil
}

func (p *Plugin) hasRecords(d *dest.Destination, peer message.BrokerID) bool {
	if d.Dedup != nil {
		return d.Dedup.HasPeer(peer)
	}
	return slices.Contains(p.state.Get(d).forwarders, peer)
}

func (p *Plugin) receivedForwards(d *dest.Destination) bool {
	if d.Dedup == nil {
		return false
	}
	for peer := range p.host.Peers.All() {
		if d.Dedup.HasPeer(peer) {
			return true
		}
	}
	return false
}

// readForwarders finds out which peers have records in the store, and resumes the sweep. It does
// not load the records, because they would then stay in memory.
func (s *sweep) readForwarders(d *dest.Destination) {
	h := s.host
	resume := func() { h.Soon(s.run) }
	h.Journal.WhenHandedOver(func() {
		h.Journal.Storage().Dedup(d.ID, func(records store.DedupState, err error) {
			switch {
			case err != nil: // the next sweep tries again
				s.next = d.ID + 1
				d.ReportStoreProblem(message.ReceiptsUnread, 1, "cannot read the duplicate-detection"+
					" records of an inactive destination: "+err.Error())
			case records.Damage != nil:
				if !h.Ingress.LoadDedup(d, resume) {
					return
				}
			default:
				st := s.state.Get(d)
				st.forwarders, st.read = nil, true
				for i := range records.Peers {
					if p := &records.Peers[i]; len(p.List) > 0 {
						st.forwarders = append(st.forwarders, p.Peer)
					}
				}
			}
			resume()
		})
	})
}

// peersWithoutLink returns the known peers that have no link of at least that age over which they
// forward to this broker.
func (p *Plugin) peersWithoutLink(age time.Duration) (list []message.BrokerID) {
	h := p.host
	startedBy := h.Mono() - age
	for peer := range h.Peers.All() {
		linked := slices.ContainsFunc(h.Peers.Links(), func(l peers.Link) bool {
			return l.Duplex && l.Peer.ID == peer && l.Since <= startedBy
		}) || slices.ContainsFunc(h.Conns.All(), func(c *conn.Conn) bool {
			return c.IsBridge && c.Peer.ID == peer && c.Since <= startedBy
		})
		if !linked && !h.Peers.Expired(peer) {
			list = append(list, peer)
		}
	}
	return list
}

func (p *Plugin) remove(list []*dest.Destination) {
	h := p.host
	h.Dests.RemoveInactive(list, func(d *dest.Destination) {
		h.Report(event.Event{Kind: event.DestinationInactive, Reason: message.Inactive, Dest: d.Name,
			Count: 1, Text: "unused for " + (h.Mono() - p.state.Get(d).since).Round(time.Second).String() +
				" (gcInactiveDestinations)"})
	})
}
