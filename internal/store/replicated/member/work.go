package member

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"hopwire/internal/base/progress"
)

// This file keeps the record of a member's own work, which goes to the others in each report.
// handicap.go decides by it.

// The parts of a member's disk, which take the place of the peer in the keys of its writes.
const (
	logPart   = "log"
	storePart = "store"
)

// stallTimeouts is for how many election timeouts a write may wait before it is stalled.
const stallTimeouts = 5

const (
	// Heartbeats are small, and pass a network that drops large packets. So each member sends the
	// others a probe that is larger than a jumbo frame. Three probes fit into progress.DefaultLimit.
	probeBytes  = 9 << 10
	probePeriod = 1500 * time.Millisecond

	// The loss of packets is sampled in each lossPeriod. The earlier samples then keep lossMemory of
	// their weight, which halves it in about 5 s. Fewer than minPackets say nothing.
	lossPeriod = time.Second
	lossMemory = 0.87
	minPackets = 30
	// A link fails from failingLossPercent on, and is doubted from doubtfulLossPercent on. The gap
	// keeps a master from handing over to a member whose links lose about as much.
	failingLossPercent  = 8
	doubtfulLossPercent = 3

	// A link flaps after minBreaks silences, each within breakMemory of the previous one.
	minBreaks   = 3
	breakMemory = 5 * time.Minute
)

// probe is never modified, so all probes share it.
var probe = append([]byte{probePacket}, make([]byte, probeBytes-1)...)

// Reads describes the reads of a member's store.
type Reads struct {
	Ended     uint64 // how many have ended
	IsRunning bool
	// Err is the error of a read that has failed since the previous call of Host.Reads, or of a part
	// of the store that is known to be unreadable.
	Err error
}

// work is the record of a member's own work.
type work struct {
	// awake is the record's clock. It counts ticks, so that a member which was frozen or starved does
	// not blame its disk or its peers for that time.
	awake    time.Duration
	record   progress.Record
	fatal    *fault // see NoteStoreFailure; nil until then
	nextLoss time.Duration
	summary  workReport // of the last tick

	logWrites, reads uint64 // that had ended at the last tick
}

// linkWork is what a member measures of its link with one peer.
type linkWork struct {
	nextProbe  time.Duration
	sent, lost float64 // packets, weighted by their age

	heardAwake time.Duration // peer.heard by the record's clock
	breaks     int
	lastBreak  time.Duration
}

// workReport is the part of a report that says how the member's work advances.
type workReport struct {
	Faults      []fault        `json:"faults,omitempty"`
	LossPercent map[string]int `json:"lossPercent,omitempty"` // by member, if that link is doubted
	Breaks      map[string]int `json:"breaks,omitempty"`      // by member, if that link flaps
}

// fault is a progress.Fault in a report.
type fault struct {
	Kind  progress.Kind  `json:"kind"`
	Peer  string         `json:"peer,omitempty"`
	State progress.State `json:"state"`
	Error string         `json:"error,omitempty"`
}

// health returns the state of one kind of work.
func (r *workReport) health(kind progress.Kind, peer string) progress.Health {
	for _, f := range r.Faults {
		if f.Kind == kind && f.Peer == peer {
			return progress.Health{State: f.State}
		}
	}
	return progress.Health{}
}

// isWritingStuck reports whether the member's log or its store is.
func (r *workReport) isWritingStuck() bool {
	return r.health(progress.Writing, logPart).IsStuck() ||
		r.health(progress.Writing, storePart).IsStuck()
}

// stuckDisk returns Info.Stuck and Info.StuckError.
func (r *workReport) stuckDisk() (kind progress.Kind, err string) {
	for _, f := range r.Faults {
		isStuck := progress.Health{State: f.State}.IsStuck()
		if isStuck && f.Kind == progress.Writing {
			return f.Kind, f.Error
		}
		if isStuck && f.Kind == progress.Reading {
			kind, err = f.Kind, f.Error
		}
	}
	return kind, err
}

// watchWork brings the record up to date, at each tick.
func (m *Member) watchWork() {
	w := &m.work
	w.awake += m.opts.Tuning.Tick
	m.watchDisk()
	m.watchLinks()
	m.watchRoutes()
	w.summary = workReport{}
	if w.fatal != nil {
		w.summary.Faults = []fault{*w.fatal}
	}
	for _, f := range w.record.Faults(w.awake) {
		out := fault{Kind: f.Kind, Peer: f.Peer, State: f.State}
		if f.Err != nil {
			out.Error = shortText(f.Err)
		}
		w.summary.Faults = append(w.summary.Faults, out)
	}
	for address, p := range m.peers {
		if percent := p.link.lossPercent(); percent >= doubtfulLossPercent {
			w.summary.LossPercent = withEntry(w.summary.LossPercent, address, percent)
		}
		if p.link.breaks >= minBreaks && w.awake-p.link.lastBreak < breakMemory {
			w.summary.Breaks = withEntry(w.summary.Breaks, address, p.link.breaks)
		}
	}
}

// shortText keeps a report small.
func shortText(err error) string { return fmt.Sprintf("%.300s", err) }

// NoteStoreFailure tells the other members at once that a read or a write has stopped this member's
// store. The member is about to exit, so they will have no other sign of the cause.
func (m *Member) NoteStoreFailure(kind progress.Kind, err error) {
	w := &m.work
	w.fatal = &fault{Kind: kind, State: progress.Failing, Error: shortText(err)}
	w.summary.Faults = append([]fault{*w.fatal}, w.summary.Faults...)
	m.sendReports()
}

func withEntry(counts map[string]int, address string, n int) map[string]int {
	if counts == nil {
		counts = map[string]int{}
	}
	counts[address] = n
	return counts
}

// writeMeter returns the meter of logPart or storePart.
func (m *Member) writeMeter(part string) *progress.Meter {
	meter := m.work.record.Meter(progress.Writing, part)
	meter.Limit = m.times(stallTimeouts)
	return meter
}

var errExhausted = errors.New("its disk is full")

func (m *Member) watchDisk() {
	if m.log == nil {
		return
	}
	w := &m.work
	written, busy := m.log.Progress()
	if written != w.logWrites {
		w.logWrites = written
		m.writeMeter(logPart).Advance(w.awake)
	}
	m.writeMeter(logPart).Observe(w.awake, busy)
	// A sync of the master's store also waits for a proposal.
	m.writeMeter(storePart).Observe(w.awake, m.writes.syncing && m.proposal == nil)

	reads, reading := m.host.Reads(), w.record.Meter(progress.Reading, "")
	if reads.Ended != w.reads {
		w.reads = reads.Ended
		reading.Advance(w.awake)
	}
	reading.Observe(w.awake, reads.IsRunning)
	if reads.Err != nil {
		reading.Fail(w.awake, reads.Err)
	}
}

var errLoss = errors.New("packets are lost")

func (m *Member) watchLinks() {
	w := &m.work
	samplesLoss := w.awake >= w.nextLoss
	if samplesLoss {
		w.nextLoss = w.awake + lossPeriod
	}
	for _, s := range m.seats() {
		p := m.peers[s.Address]
		if p == nil {
			continue
		}
		isHeard := m.env.Mono()-p.heard < m.times(1)
		if isHeard && m.group() != nil && m.env.Mono() >= p.link.nextProbe {
			p.link.nextProbe = m.env.Mono() + probePeriod
			m.host.SendProbe(s.Address, probe)
		}
		// Only a large packet ends a stall. A member that restarts behind such a link may not be heard
		// at all, because a TLS handshake has large packets too.
		large := m.largePackets(s.Address)
		sendsProbes := p.Seated && !slices.Contains(p.Unheard, m.opts.Address)
		staysStalled := large.Health(w.awake).IsStuck()
		large.Observe(w.awake, (isHeard && sendsProbes) || staysStalled)
		if samplesLoss {
			p.link.addSample(m.host.Packets(s.Address))
			if p.link.lossPercent() >= failingLossPercent {
				w.record.Meter(progress.Transmitting, s.Address).Fail(w.awake, errLoss)
			}
		}
	}
	w.record.Forget(func(k progress.Key) bool {
		isLink := k.Kind == progress.Replicating || k.Kind == progress.Transmitting
		return isLink && m.group().seat(k.Peer) == nil
	})
}

// largePackets returns the meter of the large packets that arrive from a member.
func (m *Member) largePackets(from string) *progress.Meter {
	meter := m.work.record.Meter(progress.Replicating, from)
	// A member that has crashed counts as heard for an election timeout, and is no stalled link.
	meter.Limit = max(progress.DefaultLimit, m.times(2))
	return meter
}

func (l *linkWork) addSample(sent, lost int) {
	l.sent = l.sent*lossMemory + float64(sent)
	l.lost = max(0, l.lost*lossMemory+float64(lost))
}

func (l *linkWork) lossPercent() int {
	if l.sent < minPackets {
		return 0
	}
	return min(100, int(100*l.lost/l.sent))
}

// noteHeard counts a break of the link if a peer was silent, and has not restarted meanwhile.
func (m *Member) noteHeard(p *peer) {
	l, now := &p.link, m.work.awake
	if l.heardAwake > 0 && now-l.heardAwake >= m.times(1) && !p.Starting {
		if now-l.lastBreak >= breakMemory {
			l.breaks = 0
		}
		l.breaks++
		l.lastBreak = now
	}
	l.heardAwake = now
}

// watchRoutes records the bridges' peers that the member does not reach.
func (m *Member) watchRoutes() {
	w, unreached := &m.work, m.host.Readiness().Unreached
	for _, peer := range unreached {
		w.record.Meter(progress.Forwarding, peer).Observe(w.awake, true)
	}
	// A peer that was down is no fault of this member, so a route needs no time to recover.
	w.record.Forget(func(k progress.Key) bool {
		return k.Kind == progress.Forwarding && !slices.Contains(unreached, k.Peer)
	})
}

// lostRoutes returns the bridges' peers that the member has not reached for some time.
func (r *workReport) lostRoutes() (peers []string) {
	for _, f := range r.Faults {
		if f.Kind == progress.Forwarding {
			peers = append(peers, f.Peer)
		}
	}
	return peers
}
