package sessions

import (
	"slices"
	"time"

	"hopwire/internal/base/loop"
	"hopwire/internal/broker/audit"
	"hopwire/internal/broker/network/roaming"
	"hopwire/internal/domain/message"
)

// Two devices that share a client id and a login are twins. One device on a bad network looks the
// same, except that its old connections are dead. So a suspicion only starts a probe: a PUBREL,
// which every client answers. An answer proves that the old connection is alive although a newer
// one exists.
//
// By then the twins have taken the session from each other, so both sessions have the filters of
// both devices. Each subscription lists the brokers on which it was made, which tells them apart.

const (
	// Two devices are suspected to share a client id when two brokers take it from each other's open
	// connection suspectRounds times in a row, each within roundTime.
	suspectRounds = 5
	roundTime     = time.Minute
	// Two devices with one id are also suspected if the old connection sends a packet this long after
	// a newer connection has opened.
	twinMargin = 5 * time.Second
	maxSites   = 8
	// subscribeTime is how long a device is given to subscribe to all of its filters again. After
	// that, filters that only the other device with its client id has subscribed to are removed.
	subscribeTime = 5 * time.Second
)

// takeoverStreak counts the takeovers in a row between this broker and one rival.
type takeoverStreak struct {
	rival  message.BrokerID
	rounds int
}

// streakOf returns the streak that the session states of a connect continue.
func streakOf(states []*sessionState) (streak takeoverStreak) {
	for _, st := range states {
		if st.Rounds > 0 {
			streak = takeoverStreak{st.from.Broker(), st.Rounds}
		}
	}
	return streak
}

type probe struct {
	id      uint16
	rival   message.BrokerID
	at      roaming.ConnectTime // the highest connect time of the claims
	timer   loop.Timer          // nil once the probe has ended
	waiting []func()            // handle the claims that have caused the probe, when it ends
}

// suspectsTwin reports whether a claim may be that of another device with the same client id.
func (s *Device) suspectsTwin(c *roaming.Claim, from roaming.Route) bool {
	probed := s.probe != nil && s.probe.timer == nil
	switch {
	case s.conn == nil || probed || s.t.outlivesBrokers():
		return false
	case s.header.isMarked(): // the claim's clean start ends the mark, unless this connection is alive
		return true
	case c.ConnectTime <= s.header.ConnectTime:
		return false
	case c.State == roaming.Connected:
		silence := s.t.rt.Mono() - s.heard
		return silence+twinMargin < c.Age
	}
	// If both brokers have a session with filters, and neither has moved, one takeover is enough.
	isReturning := c.IsSeparate && s.claim().IsSeparate && s.mayBeOtherDevice(c, from)
	return c.State == roaming.Connecting && (isReturning || s.nextRound(from) >= suspectRounds)
}

// nextRound returns how many takeovers in a row there would be between this broker and the broker
// of by, if that broker took the session now. It returns 0 if the takeover would not count.
func (s *Device) nextRound(by roaming.Route) int {
	switch {
	case s.conn == nil || s.probe != nil || s.t.rt.Mono()-s.since > roundTime:
		return 0
	case s.streak.rival == by.Broker():
		return s.streak.rounds + 1
	}
	return 1
}

// probeForTwin probes the connection, and then handles a claim again.
func (s *Device) probeForTwin(c *roaming.Claim, from roaming.Route, answered func()) {
	if s.probe == nil {
		s.startProbe(c)
		s.probe.rival = from.Broker()
	}
	s.probe.at = max(s.probe.at, c.ConnectTime)
	s.probe.waiting = append(s.probe.waiting, func() {
		if s.header.Doubted > c.ConnectTime {
			s.send(from, sessionMessage{Apart: true})
		}
		s.devices.Claimed(c, from, answered)
	})
}

func (s *Device) startProbe(c *roaming.Claim) {
	p := &probe{id: s.PacketIDs.lastID + 1<<15} // far from the ids that are assigned meanwhile
	for p.id == 0 || s.PacketIDs.InFlight(p.id) {
		p.id++
	}
	wait := twinMargin
	if c.State == roaming.Connecting {
		wait = roaming.AnswerTime / 2 // the other half is for the session state
	}
	p.timer = s.t.rt.After(wait, p.end)
	s.probe = p
	s.front.Probe(p.id)
}

func (p *probe) end() {
	loop.Stop(&p.timer)
	for _, handle := range p.waiting {
		handle()
	}
	p.waiting = nil
}

// Completed handles a PUBCOMP that belongs to no delivery.
func (s *Device) Completed(id uint16) {
	p := s.probe
	if p == nil || p.timer == nil || p.id != id {
		return
	}
	loop.Stop(&p.timer)
	s.probe = nil
	s.mark(max(s.now(), s.t.network.ConnectTimeAfter(p.at)))
	s.twin = p.rival
	s.t.rt.Soon(p.end)
	s.t.rt.Soon(s.partFromTwin)
}

// site stands for a broker. It is a checksum of the broker's id, which keeps a subscription small.
type site uint32

func siteOf(broker message.BrokerID) site { return site(audit.Checksum([]byte(broker))) }

// joinSites returns a new list with the latest maxSites of two lists, oldest first.
func joinSites(older []site, newer ...site) []site {
	all := slices.DeleteFunc(slices.Clone(older), func(x site) bool {
		return slices.Contains(newer, x)
	})
	all = append(all, newer...)
	return all[max(0, len(all)-maxSites):]
}

// noteSite records in a subscription that the client has just made it on this broker.
func (s *Device) noteSite(sub *Subscription) {
	if s.header.Expiry == 0 { // such a session never moves
		return
	}
	var before []site
	if old := s.subscriptions[sub.Filter]; old != nil {
		before = old.Sites
	}
	sub.Sites = joinSites(before, siteOf(s.t.rt.ID))
	if s.twin != "" {
		s.t.rt.After(subscribeTime, s.partFromTwin)
	}
}

// twinsFilters returns the subscriptions that were made only on the broker of the other device with
// this client id.
func (s *Device) twinsFilters() []*Subscription {
	if s.twin == "" || !s.header.isMarked() {
		return nil
	}
	return slices.DeleteFunc(s.Subscriptions(), func(sub *Subscription) bool {
		return !slices.Equal(sub.Sites, []site{siteOf(s.twin)})
	})
}

// hasSubscribedHere reports whether the client has made any of its subscriptions on this broker.
func (s *Device) hasSubscribedHere() bool {
	return slices.ContainsFunc(s.Subscriptions(), func(sub *Subscription) bool {
		return slices.Contains(sub.Sites, siteOf(s.t.rt.ID))
	})
}

// partFromTwin ends the subscriptions that the other device with this client id has made.
//
// If the client has made no subscription on this broker, it may have made those itself before it
// moved here, so they stay. The client is disconnected instead, and its next CONNACK asks it to
// subscribe.
func (s *Device) partFromTwin() {
	foreign := s.twinsFilters()
	switch {
	case s.t.byClientID[s.header.ClientID] != s.session || s.t.rt.Stopping() || len(foreign) == 0:
	case s.hasSubscribedHere():
		for _, sub := range foreign {
			s.revoke(sub, false)
		}
	case s.conn != nil:
		s.DropWill()
		s.conn.CloseFor(message.LinkStolen, "client "+s.header.ClientID+" must subscribe again,"+
			" because a device on another broker has the same client id (followDevices)")
	}
}
