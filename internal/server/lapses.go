package server

import (
	"context"
	"errors"
	"path/filepath"
	"strings"
	"time"

	"hopwire/internal/bridge"
	"hopwire/internal/bridge/session"
	"hopwire/internal/config"
	"hopwire/internal/manage/history"
	"hopwire/internal/manage/operate"
	"hopwire/internal/store/replicated"
	"hopwire/internal/store/replicated/member"
)

// lapses tells a broker's own failures from the stops and transfers that somebody has asked for.
type lapses struct {
	*history.Lapses
	path    string             // "" without a file
	running map[linkKey]string // the peers of the running bridges; it belongs to the loop
}

// linkKey identifies a bridge. An accepted bridge has no URI, and a dialled one forgets its peer.
type linkKey struct{ connector, uri, peer string }

func (b *Broker) watchLapses() *lapses {
	l := &lapses{Lapses: history.WatchLapses(b.log), running: map[linkKey]string{}}
	if file := historyFile(&b.config.Persistence); file != "" && !b.options.NoHistory {
		l.path = filepath.Join(filepath.Dir(file), history.LapsesFileName)
	}
	return l
}

// openFile is called when the broker has its directory to itself.
func (l *lapses) openFile() { l.Open(l.path) }

// end is called with the error that has ended the broker or its start, or with nil.
func (l *lapses) end(err error) {
	isAsked := errors.Is(err, ErrStopped) || errors.Is(err, context.Canceled)
	l.Close(err != nil && !isAsked && !errors.Is(err, ErrLeaseLost))
}

// minMasterSilence is how long a master must have been silent for its loss to be a failure. A
// master that hands over is heard until its successor is elected.
const minMasterSilence = 500 * time.Millisecond

// followGroup counts the loss of a master that was another member. old is nil at first.
func (l *lapses) followGroup(old, view *member.Status) {
	l.openFile()
	if view.Master == view.Address {
		l.SetMaster(view.Address)
	} else {
		l.SetMaster("")
	}
	if old == nil || old.Master == view.Master || old.Master == old.Address {
		return
	}
	for i := range view.Members {
		m := &view.Members[i]
		isSilent := m.Condition == member.Unreachable || m.Silent >= minMasterSilence
		if m.Address == old.Master && isSilent {
			l.Note(history.Election, "", history.LastMasterText+old.Master)
		}
	}
}

// noteOwnLoss counts the loss of this member's role as master, which no operator has asked for.
func (l *lapses) noteOwnLoss(c *config.Broker, why string) {
	l.Note(history.Election, "", history.LastMasterText+c.Persistence.Replication.Address+" ("+why+")")
}

// followBridge counts the end of a running bridge, unless one side has stopped it.
func (l *lapses) followBridge(e *bridge.Event) {
	if e.Kind != session.StateChanged {
		return
	}
	key := linkKey{connector: e.Connector, uri: e.URI}
	if e.URI == "" {
		key.peer = e.PeerName
	}
	if e.State == bridge.Running || e.State == bridge.Degraded {
		l.running[key] = e.PeerName
		return
	}
	peer, wasRunning := l.running[key]
	delete(l.running, key)
	hasBroken := e.State == bridge.Backoff || e.State == bridge.Gone
	if wasRunning && hasBroken && !strings.Contains(e.Text, session.PeerShutDownText) {
		l.Note(history.BrokenLink, peer, e.Text)
	}
}

// ongoing implements readiness.Sources.Lapses.
func (l *lapses) ongoing() (crashes, pauses int) {
	return l.Ongoing(history.Crash, time.Now()), l.Ongoing(history.Pause, time.Now())
}

// lapseFindings returns the broker's own lapses, and those that its slaves have reported.
func (b *Broker) lapseFindings() []operate.Finding {
	who := "the broker"
	var ofSlaves []operate.Finding
	if st, is := b.store.(*replicated.Store); is {
		view := st.Status()
		who = "member " + view.Address // all members have one broker name
		for i := range view.Members {
			if m := &view.Members[i]; m.Address != view.Address && m.Readiness != nil {
				ofSlaves = append(ofSlaves,
					history.MemberFindings(m.Address, m.Readiness.Crashes, m.Readiness.Pauses)...)
			}
		}
	}
	all := append(b.lapses.Findings(who, time.Now()), ofSlaves...)
	for i := range all {
		all[i].Broker = b.config.Name
	}
	return all
}
