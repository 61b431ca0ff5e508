package retained

import (
	"bytes"
	"cmp"
	"errors"
	"strings"

	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/event"
	"hopwire/internal/broker/journal"
	"hopwire/internal/broker/lists"
	"hopwire/internal/broker/network/roaming"
	"hopwire/internal/broker/recovery"
	"hopwire/internal/domain/message"
	"hopwire/internal/store"
)

// When memory is short, a stored retained message is paged out. The entry and the topic keep only a
// few of its headers, and each subscriber or peer that needs the message gets it from the record.
// A message that has been read does not return to the topic, because it would displace another.

// readCount is how many records are read at a time. One read is in progress at most.
const readCount = 16

// pageIns has the requests for paged-out messages.
type pageIns struct {
	order   lists.FIFO[*pageIn]
	of      map[*message.Message]*pageIn // by the paged-out message, so that requests share a read
	reading bool                         // a read is in progress or about to begin
}

// pageIn is the request for one paged-out message.
type pageIn struct {
	topic    message.Destination
	pagedOut *message.Message
	waiting  []func(*message.Message)
}

func (e *entry) isPagedOut() bool { return e.message != nil && recovery.IsPagedOut(e.message) }

// pagedOut is recovery.PagedOut, but a will keeps the property that tells whether it is stale.
func pagedOut(m *message.Message) *message.Message {
	rest := recovery.PagedOut(m)
	if roaming.IsMarked(m) {
		rest.Properties = bytes.Clone(m.Properties)
	}
	return rest
}

// ReadRecords reads all records of a store. It pages out the retained messages that exceed half of
// the broker's memory limit, which is 0 if there is none.
func ReadRecords(s store.RecordScanner, memoryLimitBytes int64) (all []store.Record, err error) {
	var used int64
	err = s.EachRecord(func(r store.Record) error {
		if r.Message != nil && strings.HasPrefix(r.Key, recordPrefix) {
			used += r.Message.Size()
			if memoryLimitBytes > 0 && used > memoryLimitBytes/2 {
				r.Message = pagedOut(r.Message)
				r.Value = bytes.Clone(r.Value) // it may share its memory with the body
			}
		}
		all = append(all, r)
		return nil
	})
	return all, err
}

// PageOut implements dest.Retainer.
func (t *Table) PageOut(topic message.Destination) *message.Message {
	e := t.entries[topic.Name]
	if e == nil || e.name != topic || e.message == nil || !e.isMessageStored {
		return nil
	}
	t.setMessage(e, pagedOut(e.message))
	return e.message
}

// PageIn implements dest.Retainer. It never calls done at once.
func (t *Table) PageIn(x dest.Target, done func(*message.Message)) {
	t.pageIn(x.Dest.Name, x.Message, done)
}

func (t *Table) pageIn(topic message.Destination, m *message.Message, done func(*message.Message)) {
	p := &t.pageIns
	request := p.of[m]
	if request == nil {
		if p.of == nil {
			p.of = map[*message.Message]*pageIn{}
		}
		request = &pageIn{topic: topic, pagedOut: m}
		p.of[m] = request
		p.order.Push(request)
	}
	request.waiting = append(request.waiting, done)
	if !p.reading {
		p.reading = true
		t.Runtime.Soon(t.readNext)
	}
}

// readNext reads the messages of the oldest requests.
func (t *Table) readNext() {
	p := &t.pageIns
	var batch []*pageIn
	for len(batch) < readCount && p.order.Len() > 0 {
		batch = append(batch, p.order.Pop())
	}
	if p.reading = len(batch) > 0; p.reading {
		t.read(batch, t.readNext)
	}
}

// read answers some requests, and then calls next.
func (t *Table) read(batch []*pageIn, next func()) {
	keys := make([]string, len(batch))
	for i, request := range batch {
		keys[i] = recordPrefix + request.topic.Name
	}
	t.Journal.ReadRecords(keys, func(records []store.Record, err error) {
		switch isDamaged := err != nil && message.KindOf(err) == message.Corrupt; {
		case t.Runtime.Stopping():
		case isDamaged && len(batch) > 1: // the damage must not cost the other messages
			t.read(batch[:1], func() { t.read(batch[1:], next) })
		case isDamaged:
			t.finishPageIn(batch[0], store.Record{Damage: err})
			next()
		case err != nil:
			t.Runtime.Emit(event.Event{Kind: event.StoreProblem, Dest: batch[0].topic,
				Text: "cannot read retained messages from the store: " + err.Error()})
			t.Runtime.After(journal.MaxRetryDelay, func() { t.read(batch, next) })
		default:
			byKey := map[string]store.Record{}
			for _, r := range records {
				byKey[r.Key] = r
			}
			for i, request := range batch {
				t.finishPageIn(request, byKey[keys[i]])
			}
			next()
		}
	})
}

// finishPageIn answers a request with its record, which is zero if the store has none.
func (t *Table) finishPageIn(request *pageIn, r store.Record) {
	delete(t.pageIns.of, request.pagedOut)
	m := r.Message
	switch e := t.entries[request.topic.Name]; {
	case e == nil || e.message != request.pagedOut || e.message.Expired(t.Runtime.Wall()):
		m = nil // the subscribers have received the message that has replaced it, if there is one
	case m == nil:
		r.Damage = cmp.Or(r.Damage, errNoRecord)
		t.reportDamage(request.topic, r)
	}
	for _, done := range request.waiting {
		done(m)
	}
}

var errNoRecord = errors.New("the store no longer has it")

// unreadEntries has the paged-out entries that a link is to send with their messages.
type unreadEntries struct {
	order   lists.FIFO[*entry]
	why     map[*entry]cause
	reading int
}

func (u *unreadEntries) add(e *entry, why cause) {
	if u.why == nil {
		u.why = map[*entry]cause{}
	}
	earlier, isListed := u.why[e]
	if !isListed {
		u.order.Push(e)
	}
	u.why[e] = max(earlier, why)
}

// pageInNext reads the next few paged-out messages for a link, once it has encoded the earlier
// ones. A slow link therefore holds few of them in memory.
func (l *link) pageInNext() {
	u := &l.unread
	if u.reading > 0 || len(l.changes) > 0 {
		return
	}
	for u.reading < readCount && u.order.Len() > 0 {
		e := u.order.Pop()
		why := u.why[e]
		delete(u.why, e)
		if !e.isPagedOut() { // it has been replaced, and the link was given the new version then
			continue
		}
		u.reading++
		l.t.pageIn(e.name, e.message, func(m *message.Message) {
			u.reading--
			if m != nil {
				l.queueWith(e, why, m)
			}
			if !l.Closed {
				l.wake()
			}
		})
	}
}
