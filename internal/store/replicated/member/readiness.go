package member

import (
	"maps"
	"slices"
	"time"
)

// Readiness is what a member needs to take over, apart from its copy of the store. It is not
// modified after Host.Readiness has returned it.
type Readiness struct {
	// InvalidFile means that its configuration cannot be loaded as it is now.
	InvalidFile bool `json:"invalidFile,omitempty"`
	// ClosedPort means that it is a slave that relays clients, and cannot open a transport connector.
	ClosedPort bool `json:"closedPort,omitempty"`
	// CertificateEnd is when its certificate expires, in Unix milliseconds, or 0 if it has none.
	CertificateEnd int64 `json:"certificateEnd,omitempty"`
	// Expired means that CertificateEnd has passed, so that clients would refuse the member.
	Expired bool `json:"expired,omitempty"`
	// Crashes and Pauses count those of its process while they keep happening. They decide nothing.
	Crashes int `json:"crashes,omitempty"`
	Pauses  int `json:"pauses,omitempty"`
	// Deployment describes the files that were deployed to its host. It decides nothing either.
	Deployment string  `json:"deployment,omitempty"`
	Machine    Machine `json:"machine,omitzero"`
	// Digests are those of the settings on which all members should agree, by their names. Only names
	// that both members have are compared.
	Digests map[string]string `json:"digests,omitempty"`
	// Unreached names the peers of bridges to which its last attempt to connect has failed. Reached
	// names those in the master's Unreached to which its last several attempts have succeeded.
	Unreached []string `json:"unreached,omitempty"`
	Reached   []string `json:"reached,omitempty"`
}

// DifferenceGrace is how long settings may differ from the master's without being reported. A
// change reaches one member after another.
const DifferenceGrace = 15 * time.Second

// difference is how a member's settings differ from those of the last master.
type difference struct {
	names []string
	since time.Duration
}

// update compares two members. Either is nil for a version that does not report its settings.
func (d *difference) update(own, master *Readiness, now time.Duration) {
	if d.names == nil {
		d.since = now
	}
	d.names = differing(own, master)
}

func differing(own, master *Readiness) (names []string) {
	if own == nil || master == nil {
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(own.Digests)) {
		if other, known := master.Digests[name]; known && other != own.Digests[name] {
			names = append(names, name)
		}
	}
	return names
}

// lasting returns the names of the settings that have differed for DifferenceGrace.
func (d *difference) lasting(now time.Duration) []string {
	if now-d.since < DifferenceGrace {
		return nil
	}
	return d.names
}

func (r *report) isExpired() bool { return r.Readiness != nil && r.Readiness.Expired }

func (r *report) canServe() bool { return !r.isExpired() && !r.Full }

// isOutdated reports whether the member would serve with other settings than the last master's, or
// than those in its file, or without one of its ports.
func (r *report) isOutdated() bool {
	hasFlaw := r.Readiness != nil && (r.Readiness.InvalidFile || r.Readiness.ClosedPort)
	return len(r.Differs) > 0 || hasFlaw
}

// servingSuccessor returns the successor if that could serve clients and stay master, or nil.
func (m *Member) servingSuccessor() *Seat {
	s := m.group().seat(m.group().addressOf(m.successor()))
	if s == nil || !s.Votes || !m.peers[s.Address].canServe() {
		return nil
	}
	return s
}

// yieldTimeouts is for how many election timeouts a leader that cannot serve tries to pass its role
// on.
const yieldTimeouts = 3

// shouldYield reports whether the member has only been elected because its log is the longest.
func (m *Member) shouldYield() bool {
	if m.master || !m.host.Readiness().Expired {
		return false
	}
	others, _ := m.countVoters(m.group(), (*report).canServe)
	return others > 0 && m.env.Mono()-m.leadership.began < m.times(yieldTimeouts)
}

// yield passes the role of a leader that cannot serve on, before it becomes master. The member
// keeps running: with its expired certificate it could not connect to the others again, and they
// may need its vote.
func (m *Member) yield() {
	l := m.leadership
	if !m.shouldYield() {
		if l.yielded { // the request to take over may still arrive, so this term can have no lease
			m.depose(errReplaced)
		}
		return
	}
	if s := m.servingSuccessor(); s != nil {
		l.yielded = true
		l.lease = Lease{}
		m.host.Lease(Lease{})
		m.raft.TransferLeader(s.Voter)
	}
}

// HandOver is a master's decision to give its role to another member.
type HandOver struct {
	To    string // the address; "" if there is no such decision
	Cause HandOverCause
}

// HandOverCause says why a master hands over by itself.
type HandOverCause string

// The causes, as clauses about the master.
const (
	SlowDisk           HandOverCause = "its disk is slow"
	ExpiredCertificate HandOverCause = "its certificate has expired"
	SiteSwitch         HandOverCause = "the voters move to the other site"
	UnreadableDisk     HandOverCause = "it cannot read its disk"
	PacketLoss         HandOverCause = "its links to the other members lose packets"
	NoRoute            HandOverCause = "it cannot reach the peer of a bridge"
)

// considerHandOver decides whether a master hands over for another cause than its disk.
func (m *Member) considerHandOver() {
	if m.isLastOfOldSite() {
		m.decideHandOver(SiteSwitch)
	} else if m.host.Readiness().Expired {
		// It cannot connect to the others again, so they must be a majority without it.
		if others, all := m.countVoters(m.group(), m.willServe); 2*others > all {
			m.decideHandOver(ExpiredCertificate)
		}
	}
}

// willServe reports whether a member can serve for a while yet. Certificates that were issued
// together expire together, but the members notice that one after another. A hand-over would then
// only end connections that still work.
func (m *Member) willServe(r *report) bool {
	const margin = 10 * time.Minute
	if r.Readiness == nil || r.Readiness.CertificateEnd == 0 {
		return r.canServe()
	}
	return r.canServe() && r.Readiness.CertificateEnd > m.env.Wall()+margin.Milliseconds()
}

// decideHandOver reports whether the master has now decided to hand over.
func (m *Member) decideHandOver(cause HandOverCause) bool {
	if !m.master || m.handOver.To != "" {
		return false
	}
	s := m.servingSuccessor()
	if s != nil {
		m.handOver = HandOver{To: s.Address, Cause: cause}
	}
	return s != nil
}
