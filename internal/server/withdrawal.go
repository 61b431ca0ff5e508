package server

import (
	"errors"
	"slices"

	"hopwire/internal/base/progress"
	"hopwire/internal/bridge"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/manage"
	"hopwire/internal/server/diskwatch"
	"hopwire/internal/store"
)

// withdrawal carries out the decisions of package diskwatch. It implements diskwatch.Host, and
// belongs to the loop.
type withdrawal struct {
	b       *Broker
	stopped []*bridgeConnector // the bridges to start again at the return
}

// whyWithdrawn is the reason for which a withdrawn broker closes connections.
const whyWithdrawn = "the broker's disk has stalled, so it leaves its clients to the other brokers"

var errWithdrawn = errors.New(whyWithdrawn)

// metaDiskTest is the name of store metadata that never exists. Deleting it is a write that
// changes nothing.
const metaDiskTest = "diskTest"

// setUpDiskWatch gives a broker of a mesh its watch. The master of a replicated group hands over to
// another member instead.
func (b *Broker) setUpDiskWatch() {
	c := b.config
	if (c.RoamingClients || c.LeaveOnDiskStall) && !c.Persistence.Memory && !b.isReplicated() {
		b.diskWatch = diskwatch.New(&withdrawal{b: b}, b.loop, c.LeaveOnDiskStall)
		b.loop.Post(b.diskWatch.Start)
	}
}

// onPeerCommand implements network.SurveyReceiver.
func (b *Broker) onPeerCommand(from *network.Channel, text string) {
	switch {
	case !diskwatch.IsCommand(text):
		b.onSurvey(from, text)
	case b.diskWatch != nil && b.core.Trusts(from):
		b.diskWatch.Receive(from, text)
	}
}

// diskFault describes a disk that is stuck, or for whose recovery the broker waits. It returns nil
// for any other, and in a replicated group, whose writes also wait for the other members.
func (b *Broker) diskFault() *manage.DiskFault {
	f, state := b.timedStore.worstFault(), b.diskWatch.State()
	awaitsRecovery := state != diskwatch.Serving && !f.IsSound()
	if b.isReplicated() || (!f.IsStuck() && !awaitsRecovery) {
		return nil
	}
	fault := &manage.DiskFault{Work: string(f.Kind), State: string(f.State),
		ForMs: f.For.Milliseconds(), Withdrawn: state == diskwatch.Withdrawn}
	if f.Err != nil {
		fault.Error = f.Err.Error()
	}
	return fault
}

func (w *withdrawal) Disk() progress.Health {
	s := w.b.timedStore
	if w.b.config.LeaveOnDiskStall && isFullOfOtherFiles(s.Space()) {
		s.noteFailedWrite(errFullOfOtherFiles)
	}
	return s.worstFault().Health
}

var errFullOfOtherFiles = errors.New("other files have filled it")

// isFullOfOtherFiles reports whether a disk would be full even if the store were empty. A broker
// that its own backlog has filled must stay, because its consumers and its links make space.
func isFullOfOtherFiles(s store.Space) bool {
	return s.Full && s.FreeBytes >= 0 && s.FreeBytes+s.UsedBytes < s.ReserveBytes
}

func (w *withdrawal) TestDisk(done func(ok bool)) {
	committer := w.b.committer
	batch := &store.Batch{Ops: []store.Op{{Kind: store.PutMeta, Name: metaDiskTest}}}
	committer.Commit(batch, func(err error) {
		w.b.timedStore.repeatFailedRead(committer, func() { done(err == nil) })
	})
}

func (w *withdrawal) TakesClients() bool {
	space := w.b.timedStore.Space()
	return w.b.notReady() == "" && !space.Full && space.Unavailable == ""
}

func (w *withdrawal) Peers() []*network.Channel {
	isUntrusted := func(c *network.Channel) bool { return !w.b.core.Trusts(c) }
	return slices.DeleteFunc(surveyHost{w.b}.Channels(), isUntrusted)
}

func (w *withdrawal) OnChange(from, to diskwatch.State, peer string) {
	b := w.b
	work := b.timedStore.worstFault().Kind
	switch {
	case to == diskwatch.Withdrawn:
		b.log.Error("leaving the network: this broker closes its clients and its links until its disk"+
			" works again", "reason", message.DiskStalled, "work", work, "healthyPeer", peer)
		w.refuseConnections(true)
		b.core.CloseClients(message.DiskStalled, whyWithdrawn)
	case to == diskwatch.Shunned:
		b.log.Error("this broker is not ready until its disk works again; it keeps its clients,"+
			" because it lacks leaveOnDiskStall", "reason", message.DiskStalled, "work", work,
			"healthyPeer", peer)
	case from == diskwatch.Withdrawn:
		b.log.Info("returning to the network: the disk works again")
		w.refuseConnections(false)
		w.startBridges()
	default:
		b.log.Info("this broker is ready again: its disk works, or no peer is healthy any more")
	}
}

func (w *withdrawal) refuseConnections(on bool) {
	for _, l := range w.b.allListeners() {
		l.RefuseAll(on)
	}
}

// CloseLinks ends the links at once, as a crash would. A clean stop of a bridge waits for
// responses. The bridges are stopped, so that they use up no maxReconnectAttempts.
func (w *withdrawal) CloseLinks() {
	for _, c := range slices.Clone(w.b.connectors) {
		if state := c.Status().State; state == bridge.Stopped || state == bridge.New {
			continue
		}
		c.Restart(whyWithdrawn)
		c.Stop(nil)
		if !slices.Contains(w.stopped, c) {
			w.stopped = append(w.stopped, c)
		}
	}
	for _, l := range w.b.allListeners() {
		l.CloseConnections()
	}
}

// startBridges leaves out the bridges that an operator or a reload has stopped or removed since.
func (w *withdrawal) startBridges() {
	for _, c := range w.stopped {
		if c.config.started && slices.Contains(w.b.connectors, c) && !w.b.stopBegun.Load() {
			c.Start()
		}
	}
	w.stopped = nil
}
