package retained

import (
	"fmt"
	"strings"

	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/recovery"
	"hopwire/internal/domain/message"
	"hopwire/internal/store"
)

// A commit publishes its topic messages only when it is durable, and is confirmed at that moment.
// The topic's record is thus written after the confirmation. To survive a crash in between, the
// commit itself stores each retained message in a staged record, which the topic's record replaces.
// The commit cannot write the topic's record, which other senders and peers may change meanwhile.

// stagedPrefix, a commit's number, "/" and a topic's name are the key of a staged record. It has
// the same content as a topic's record. The 1 is the version of this format.
const stagedPrefix = "retained-staged1/"

// stagedKey pads the number, so that the store returns the records in the order of the commits.
func stagedKey(commit int64, topic message.Destination) string {
	return fmt.Sprintf("%s%016x/%s", stagedPrefix, commit, topic.Name)
}

// StoreStaged implements dest.Retainer.
func (t *Table) StoreStaged(commit int64, x dest.Target) {
	_, m, err := recovery.Unmark(x.Message)
	if err != nil {
		return // the topic reports the error when it gets the message
	}
	v := version{x.Message.Arrival, t.Runtime.ID}
	if !t.linked { // without a network, the message was given no version time when it was sent
		v.time = t.nextTime(x.Dest.Name, 0)
	}
	h := newHeader(v, t.Runtime.Wall(), liveCopiesOf(x.Dest))
	t.Journal.PutRecord(stagedKey(commit, x.Dest.Name), h.encode(), m)
}

// DeleteStaged implements dest.Retainer.
func (t *Table) DeleteStaged(commit int64, topic message.Destination) {
	t.Journal.DeleteRecord(stagedKey(commit, topic))
}

// restoreStaged finishes a commit that a crash has interrupted. The message keeps the time of its
// commit, so that it does not replace what peers have published during the outage.
func (t *Table) restoreStaged(rec store.Record) {
	_, name, _ := strings.Cut(strings.TrimPrefix(rec.Key, stagedPrefix), "/")
	topic := topicNamed(name)
	t.Journal.DeleteRecord(rec.Key)
	t.reportDamage(topic, rec)
	h, ok := decodeHeader(rec.Value)
	if !ok {
		return
	}
	m := rec.Message
	if m != nil && m.Expired(t.Runtime.Wall()) {
		m = nil
	}
	e := t.entry(topic)
	// The staged message does replace a version that arrived during the commit, as before the crash.
	h.time = max(h.time, e.time+1)
	e.header = h
	e.since = -sweepPeriod // so old that no live copy is expected any more
	t.setMessage(e, m)
	t.store(e)
	if m != nil {
		t.Dests.Get(topic).SetRetained(m)
	} else if d := t.Dests.Find(topic); d != nil {
		d.ClearRetained()
	}
}
