package session

import (
	"strings"
	"time"

	"hopwire/internal/base/loop"
	"hopwire/internal/domain/message"
)

// connectionTopic is the advisory topic that the probe reads.
const connectionTopic = message.AdvisoryPrefix + "Connection"

const (
	// probeTimeout is how long the peer has to show that it publishes advisories.
	probeTimeout = 3 * time.Second
	// probeAgain is how often a degraded session repeats the probe.
	probeAgain = 30 * time.Second
)

// probe is a short-lived consumer of connection advisories. The peer must replay our own connection
// to it; otherwise the peer publishes no advisories that this bridge may read.
type probe struct {
	id    message.ConsumerID // zero if no probe was opened
	timer loop.Timer
	again time.Duration // when a degraded session probes next
}

// startProbe opens the probe, except in two cases. An ActiveMQ acceptor of a duplex link would
// never close it, and the initiator of a duplex link does not treat our accepting half as a
// connection.
func (s *Session) startProbe() {
	if !s.probes() {
		return
	}
	s.probe.id = message.ConsumerID{Connection: s.remoteConn, Session: 1, Value: 2}
	s.send(&message.ConsumerInfo{ID: s.probe.id,
		Destination:  message.Destination{Kind: message.Topic, Name: connectionTopic},
		PrefetchSize: s.opts.AdvisoryPrefetch(), DispatchAsync: true})
	s.probe.again = s.group.env.Mono() + probeAgain
	s.probe.timer = s.group.env.After(probeTimeout, func() {
		s.afterRoundTrip(s.failProbe) // The advisory may still be behind a large message.
	})
}

// failProbe degrades the session, unless the probe has had a result.
func (s *Session) failProbe() {
	if s.probe.timer == nil {
		return
	}
	loop.Stop(&s.probe.timer)
	s.closeProbe()
	s.degrade("the peer sends no advisories: advisorySupport may be off there, or this bridge" +
		" may lack permission to read them")
}

func (s *Session) probes() bool {
	return !s.opts.StaticBridge && !s.accepted && (!s.duplex || s.hello.HopwireLevel > 0)
}

// LoggedIn reports whether the peer has accepted the login, as far as can be known. A wrong
// password is reported only after the whole handshake was sent. The probe's result settles the
// question; without a probe the peer may stay silent for long, so success is assumed.
func (s *Session) LoggedIn() bool { return s.loginConfirmed || !s.probes() }

// confirmLogin records that the peer has acted on our login.
func (s *Session) confirmLogin() {
	if s.loginConfirmed {
		return
	}
	s.loginConfirmed = true
	if s.phase == Running {
		s.onPhase()
	}
}

// onConnection handles a connection advisory. Seeing our own connection proves that advisories
// work.
func (p *probe) onConnection(s *Session, m *message.Message) {
	c, ok := m.Data.(*message.ConnectionInfo)
	if ok && c.ID == s.remoteConn && !s.denial.active {
		if s.hello.HopwireLevel == 0 {
			s.clock.sample(s, m.BrokerInTime, s.began)
		}
		s.advisoriesWork()
	}
}

func (s *Session) closeProbe() {
	s.send(&message.RemoveInfo{Object: s.probe.id, LastDelivered: message.LastDeliveredUnset})
}

// denial records that the peer refused the advisory consumer. The session keeps retrying, because
// permissions may change while the link stays up.
type denial struct {
	active bool
	wait   time.Duration
	again  time.Duration // when to retry
	asked  int32         // command id of the outstanding retry, or 0
}

// openAdvisories opens the advisory consumer on the peer and returns the command id.
func (s *Session) openAdvisories(ask bool) int32 {
	s.advisories.id = message.ConsumerID{Connection: s.remoteConn, Session: 1, Value: 1}
	if n := s.advisories.reopened; n > 0 {
		s.advisories.id.Value += n + 1 // 2 is the probe's id
	}
	info := &message.ConsumerInfo{ID: s.advisories.id, Destination: s.opts.AdvisoryTopic(),
		PrefetchSize: s.opts.AdvisoryPrefetch(), DispatchAsync: true}
	info.ResponseRequired = ask
	return s.send(info)
}

// onAdvisoriesDenied handles the refusal of an advisory consumer, which also proves that the login
// was accepted. If only the probe was refused, demand is assumed to be visible, because the main
// advisory consumer was opened first and was not refused.
func (s *Session) onAdvisoriesDenied(text string) {
	loop.Stop(&s.probe.timer)
	if strings.HasSuffix(text, "://"+connectionTopic) {
		s.confirmLogin()
		return
	}
	s.counters.Add(message.RemoteDenied)
	d := &s.denial
	d.active, d.asked = true, 0
	d.wait = min(max(2*d.wait, firstRetryDelay), maxRetryDelay)
	d.again = s.group.env.Mono() + d.wait
	s.degrade("the peer does not allow this bridge to read advisories, so the bridge sees no" +
		" demand: " + text)
	s.confirmLogin()
}

// retry opens the advisory consumer again when the delay has passed.
func (d *denial) retry(s *Session, now time.Duration) {
	if d.active && d.asked == 0 && now >= d.again && s.phase == Running && !s.stopping {
		d.asked = s.openAdvisories(true)
	}
}

// onResponse handles the response to a retry, and reports whether r was that response.
func (d *denial) onResponse(s *Session, r *message.Response) bool {
	if d.asked == 0 || r.Correlation != d.asked {
		return false
	}
	if r.Exception != nil {
		s.onAdvisoriesDenied(r.Exception.Error())
		return true
	}
	*d = denial{}
	s.advisoriesWork()
	s.startProbe()
	return true
}
