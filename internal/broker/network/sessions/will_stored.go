package sessions

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"hopwire/internal/base/loop"
	"hopwire/internal/broker/event"
	"hopwire/internal/broker/network/channels"
	"hopwire/internal/broker/network/roaming"
	"hopwire/internal/domain/message"
	"hopwire/internal/store"
)

// A will is stored from the CONNECT until it is published or dropped. Nothing waits for that write,
// but whatever the client publishes is stored after it.
//
// A restart ends all connections, but most clients return at once. So a restored will waits, and is
// dropped if its client connects to this broker or has connected to another. A fleet that survives
// a restart is never reported offline, and subscribers have the time to return for the other wills.

// willPrefix and a random number are the key of a will's record, which also has its message. Each
// connection has its own record, because flow control can hold a will until the next connect.
const willPrefix = "will/"

const (
	// returnTime is how long after a start the restored wills wait for their clients.
	returnTime = 10 * time.Second
	// Restored wills are published in slices, so that the loop and the links stay responsive.
	willSlice = 200
	willPause = 10 * time.Millisecond
)

// willFormat is the version of willRecord. It changes only if a new field must not be ignored.
const willFormat = 1

type willRecord struct {
	Format   int    `json:"format"`
	ClientID string `json:"clientId"`
	// Login, Groups and Names are the message.Principal of the connection.
	Login  string   `json:"login,omitempty"`
	Groups []string `json:"groups,omitempty"`
	Names  []string `json:"names,omitempty"`

	ConnectTime roaming.ConnectTime `json:"stamp"`
	// Local means that a connection of the same client id on another broker is not a successor.
	Local bool `json:"local,omitempty"`
	// DelayMs is the will delay, or the rest of the session if that is shorter.
	DelayMs int64 `json:"delayMs,omitempty"`
	// HeardAt is a time at which the client was alive. ClosedAt is 0 while the connection is open.
	// Both are in ms since the epoch.
	HeardAt  int64 `json:"heardAt"`
	ClosedAt int64 `json:"closedAt,omitempty"`
}

// restoredWill is the will of a connection of an earlier run.
type restoredWill struct {
	willRecord
	key     string
	message *message.Message
	timer   loop.Timer // for the rest of its delay
}

// WillDeps are the parts of the core that restored wills need.
type WillDeps struct {
	Channels *channels.Table
	// Sender returns the WillSender of a user's connection that no longer exists.
	Sender func(clientID string, as message.Principal) WillSender
}

func (s *Device) storeWill() {
	t, w := s.devices, s.will
	if !t.rt.Persistent {
		return
	}
	if w.key == "" {
		// A full disk must not keep clients out, because they free it.
		if t.journal.DiskFullWith(0) {
			return
		}
		w.key = fmt.Sprintf("%s%016x", willPrefix, t.rt.Rand())
	}
	r := willRecord{
		Format:      willFormat,
		ClientID:    s.header.ClientID,
		Login:       w.as.User,
		Groups:      w.as.Groups,
		Names:       w.as.Names,
		ConnectTime: s.header.ConnectTime,
		Local:       !s.roams(),
		DelayMs:     s.willDelay().Milliseconds(),
		HeardAt:     t.rt.Wall() - (t.rt.Mono() - s.heard).Milliseconds(),
	}
	if s.conn == nil {
		r.ClosedAt = t.rt.Wall()
	}
	text, _ := json.Marshal(r) // it has only strings and numbers
	defer t.journal.End(t.journal.Begin())
	t.journal.PutRecord(w.key, text, w.Message)
	t.journal.AllowLinger()
}

func (s *Device) willDelay() time.Duration {
	delay := min(s.will.Delay, time.Duration(s.header.Expiry)*time.Second)
	if timeout := s.t.cfg.OfflineTimeout; timeout > 0 {
		return min(delay, timeout)
	}
	return delay
}

// RestoreWills reads the wills among a store's records, and schedules them.
func (t *Devices) RestoreWills(records []store.Record, d WillDeps) {
	t.wills.deps = d
	var all []*restoredWill
	for _, r := range records {
		if !strings.HasPrefix(r.Key, willPrefix) {
			continue
		}
		w := &restoredWill{key: r.Key, message: r.Message}
		if r.Message != nil && json.Unmarshal(r.Value, &w.willRecord) == nil && w.Format == willFormat {
			all = append(all, w)
			continue
		}
		t.journal.DeleteRecord(r.Key)
		t.rt.Report(event.Event{Kind: event.StoreProblem, Reason: message.Unreadable, Count: 1,
			Text: "the will of an MQTT client is lost: its record is damaged, or of a later release"})
	}
	if len(all) == 0 {
		return
	}
	byConnect := func(a, b *restoredWill) int { return cmp.Compare(a.ConnectTime, b.ConnectTime) }
	slices.SortStableFunc(all, byConnect)
	t.wills.restored = map[string][]*restoredWill{}
	for _, w := range all {
		t.wills.restored[w.ClientID] = append(t.wills.restored[w.ClientID], w)
	}
	started := t.rt.Wall()
	t.rt.After(returnTime, func() {
		// The clients may have moved to a peer that cannot be asked yet.
		release := func() { t.releaseWills(all, started) }
		if !d.Channels.Directory().AnyAway() || !d.Channels.AwaitPeers(channels.ForWills, release) {
			release()
		}
	})
}

// releaseWills lets each will wait for the rest of its delay. If the connection was open at a
// crash, the delay runs from started, in ms since the epoch.
func (t *Devices) releaseWills(all []*restoredWill, started int64) {
	n := min(len(all), willSlice)
	for _, w := range all[:n] {
		if !t.isRestored(w) {
			continue
		}
		passedMs := max(0, t.rt.Wall()-cmp.Or(w.ClosedAt, started))
		left := time.Duration(max(0, w.DelayMs-passedMs)) * time.Millisecond
		w.timer = t.rt.After(left, func() { t.askForSuccessor(w) })
	}
	if n < len(all) {
		t.rt.After(willPause, func() { t.releaseWills(all[n:], started) })
	}
}

func (t *Devices) isRestored(w *restoredWill) bool {
	return slices.Contains(t.wills.restored[w.ClientID], w)
}

// askForSuccessor publishes a will that is due, unless its client has connected to another broker.
func (t *Devices) askForSuccessor(w *restoredWill) {
	if w.Local {
		t.endRestored(w, true)
		return
	}
	t.network.AskForSuccessor(w.claim(), func() {
		t.endRestored(w, true)
		t.network.Release(w.ClientID)
	})
}

func (w *restoredWill) claim() roaming.Claim {
	return roaming.Claim{ClientID: w.ClientID, Login: w.Login, ConnectTime: w.ConnectTime,
		Will: roaming.WillTopic(w.message)}
}

// settleRestoredWills ends the restored wills of a client id that connects. next may be nil.
func (t *Devices) settleRestoredWills(clientID, login string, next *Will) {
	for _, w := range slices.Clone(t.wills.restored[clientID]) {
		// A will for another topic may mean that this is another device with the same client id.
		sameTopic := next == nil || next.Message.Destination == w.message.Destination
		returned := w.Login == login && sameTopic
		t.endRestored(w, !returned)
	}
}

// endRestored publishes or drops a restored will, unless that has happened.
func (t *Devices) endRestored(w *restoredWill, publish bool) {
	if !t.isRestored(w) || t.rt.Stopping() {
		return
	}
	loop.Stop(&w.timer)
	others := slices.DeleteFunc(t.wills.restored[w.ClientID],
		func(x *restoredWill) bool { return x == w })
	if len(others) > 0 {
		t.wills.restored[w.ClientID] = others
	} else {
		delete(t.wills.restored, w.ClientID)
	}
	m := t.dateWill(w.message)
	if !w.Local && t.wills.deps.Channels.Directory().AnyCounts() {
		silence := time.Duration(max(0, t.rt.Wall()-w.HeardAt)) * time.Millisecond
		markWill(m, w.claim(), silence)
		t.noteRetainedStatus(m.Destination)
		publish = publish && !t.network.IsStaleWill(m)
	}
	if !publish {
		t.deleteWill(w.key)
		return
	}
	as := message.Principal{User: w.Login, Groups: w.Groups, Names: w.Names}
	t.wills.deps.Sender(w.ClientID, as)(m, func() { t.deleteWill(w.key) })
}

// noteRetainedStatus tells package roaming which connection has published a topic's retained
// message. The message outlasts what the brokers remember of that connection.
func (t *Devices) noteRetainedStatus(topic message.Destination) {
	if d := t.dests.Find(topic); d != nil && d.Retained() != nil {
		t.network.IsStaleWill(d.Retained())
	}
}

func (t *Devices) deleteWill(key string) {
	if key != "" {
		t.journal.DeleteRecord(key)
	}
}
