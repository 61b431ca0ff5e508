package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/store"
	"hopwire/internal/store/record"
)

// Info says where a backup comes from.
type Info struct {
	Broker  string
	Version string    // of Hopwire
	Time    time.Time // of the snapshot; kept to the millisecond
}

// A page that is read from the store ends at one of these limits.
const (
	pageCount = 1024
	pageBytes = 4 << 20
)

// writer holds the state of one Write.
type writer struct {
	ctx     context.Context
	from    store.Snapshot
	out     *frameWriter
	headers []store.Header
	buf     fields
	scratch []byte
	// missing holds the messages that prepared branches have acknowledged, until they are written to
	// the backup. Those that remain were unreadable.
	missing map[entry]bool
	exact   bool // see Replicas
}

// entry identifies a queue's message or a subscription's reference.
type entry struct {
	dest store.DestID
	seq  store.Seq
}

// Write writes a backup of a store as it is now. Anything that is unreadable is recorded in the
// backup as a Loss. After an error, the stream ends with the error's text and cannot be restored.
func Write(ctx context.Context, w io.Writer, st store.Snapshotter, info Info) error {
	return write(ctx, w, st, info, false)
}

func write(ctx context.Context, w io.Writer, st store.Snapshotter, info Info, exact bool) error {
	from, err := st.Snapshot()
	if err != nil {
		return err
	}
	defer func() { _ = from.Close() }() // it was only read
	x := &writer{ctx: ctx, from: from, out: newFrameWriter(w), missing: map[entry]bool{},
		exact: exact}
	if err = x.writeAll(info); err != nil {
		_ = x.out.frame(x.buf.begin(kindFailure).text(err.Error())) // w itself may have failed
	}
	return cmp.Or(err, x.out.w.Flush())
}

func (x *writer) writeAll(info Info) (err error) {
	err = x.out.frame(x.buf.begin(kindInfo).text(info.Broker).text(info.Version).
		signed(info.Time.UnixMilli()))
	if err != nil {
		return err
	}
	if x.headers, err = x.from.Headers(); err != nil {
		return err
	}
	for _, step := range []func() error{x.writeMeta, x.writeHeaders, x.writeQueues, x.writeTopics,
		x.writeBranches, x.writeDedup, x.writeJobs, x.writeRecords} {
		if err := step(); err != nil {
			return err
		}
	}
	return x.out.frame(x.buf.begin(kindEnd))
}

// withRole returns the headers that have a role.
func (x *writer) withRole(role record.Role) (out []*store.Header) {
	for i := range x.headers {
		if h := &x.headers[i]; record.RoleOf(h) == role {
			out = append(out, h)
		}
	}
	return out
}

func (x *writer) writeLoss(what string, messages int64, why error) error {
	switch {
	case x.exact && message.KindOf(why) == message.Corrupt:
		return why
	case x.exact: // only a counter is wrong, and it is so in every replica
		return nil
	}
	return x.out.frame(x.buf.begin(kindLoss).text(what).signed(messages).text(why.Error()))
}

func (x *writer) writeMeta() error {
	names, err := x.from.MetaNames()
	if err != nil {
		return err
	}
	for _, name := range names {
		value, err := x.from.Meta(name)
		if err != nil {
			return err
		}
		if err := x.out.frame(x.buf.begin(kindMeta).text(name), value); err != nil {
			return err
		}
	}
	return nil
}

func (x *writer) writeHeaders() error {
	for i := range x.headers {
		h := &x.headers[i]
		if h.Prepared != nil {
			for _, ack := range h.Prepared.Acks {
				x.missing[entry{ack.Dest, ack.Seq}] = true
			}
			continue
		}
		x.buf = x.buf.begin(kindHeader).number(uint64(h.ID)).bytes(record.AppendHeader(nil, h))
		if d := record.DefinitionOf(h); d != nil {
			x.buf = record.AppendDefinition(x.buf, d)
		}
		if err := x.out.frame(x.buf); err != nil {
			return err
		}
	}
	return nil
}

// tally counts the messages that were read of one destination.
type tally struct {
	header *store.Header
	read   int64
	damage error // the first damage found
}

// writeShortfall records a loss if the destination had damage, or fewer messages than its header
// counts.
func (x *writer) writeShortfall(t *tally) error {
	lost := t.header.Count - t.read
	if p := t.header.Prepared; p != nil {
		lost -= p.Lost
	}
	if lost <= 0 && t.damage == nil {
		return nil
	}
	return x.writeLoss(nameOf(t.header), max(0, lost),
		cmp.Or(t.damage, errors.New("the store has fewer messages than it has counted")))
}

// eachMessage calls f with each readable message of a queue or a prepared branch.
func (x *writer) eachMessage(t *tally, f func(*store.Stored) error) error {
	for band := range t.header.AllBands() {
		r := store.PageRequest{Dest: t.header.ID, From: band.Head, To: band.Reserved, Count: pageCount,
			Bytes: pageBytes}
		for r.From < r.To {
			page, err := x.page(&r)
			if err != nil {
				return err
			}
			for i := range page {
				if page[i].Damage != nil {
					t.damage = cmp.Or(t.damage, page[i].Damage)
					continue
				}
				t.read++
				if err := f(&page[i]); err != nil {
					return err
				}
			}
		}
	}
	return x.writeShortfall(t)
}

// page reads a page and advances the request. From reaches To at the end of the range. In an exact
// copy, any damage but a dangling reference is an error.
func (x *writer) page(r *store.PageRequest) ([]store.Stored, error) {
	if err := context.Cause(x.ctx); err != nil {
		return nil, err
	}
	page, err := x.from.Page(*r)
	for i := 0; x.exact && err == nil && i < len(page); i++ {
		if !errors.Is(page[i].Damage, store.ErrDangling) {
			err = page[i].Damage
		}
	}
	r.From = r.To
	if len(page) > 0 {
		r.From = page[len(page)-1].Next()
	}
	return page, err
}

// writeMessage appends a message to the frame started in x.buf, and writes the frame.
func (x *writer) writeMessage(m *message.Message) error {
	x.buf, x.scratch = record.AppendMessage(x.buf, x.scratch, m, record.Inline)
	return x.out.frame(x.buf, m.Properties, m.Content)
}

func (x *writer) writeQueues() error {
	for _, h := range x.withRole(record.RoleQueue) {
		err := x.eachMessage(&tally{header: h}, func(st *store.Stored) error {
			delete(x.missing, entry{h.ID, st.Seq})
			x.buf = x.buf.begin(kindMessage).number(uint64(h.ID)).number(uint64(st.Seq)).
				signed(int64(st.Redelivery))
			return x.writeMessage(st.Message)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// writeBranches writes each prepared branch as one frame, because a store takes it in one batch.
func (x *writer) writeBranches() error {
	for _, h := range x.withRole(record.RolePrepared) {
		var sends fields
		t := &tally{header: h}
		err := x.eachMessage(t, func(st *store.Stored) error {
			m := st.Message
			x.buf, x.scratch = record.AppendMessage(x.buf[:0], x.scratch, m, record.Inline)
			x.buf = append(append(x.buf, m.Properties...), m.Content...)
			sends = sends.number(uint64(st.Seq)).bytes(x.buf)
			return nil
		})
		if err != nil {
			return err
		}
		// As after a repair, a branch that has lost a send cannot commit.
		kept, p := *h, *h.Prepared
		p.Lost, kept.Prepared = max(p.Lost, h.Count-t.read), &p
		p.Acks = slices.DeleteFunc(slices.Clone(p.Acks),
			func(a store.AckRef) bool { return x.missing[entry{a.Dest, a.Seq}] })
		x.buf = x.buf.begin(kindBranch).number(uint64(h.ID)).bytes(record.AppendHeader(nil, &kept))
		if err := x.out.frame(x.buf, sends); err != nil {
			return err
		}
	}
	return nil
}

func (x *writer) writeDedup() error {
	for i := range x.headers {
		h := &x.headers[i]
		if h.Prepared != nil {
			continue
		}
		state, err := x.from.Dedup(h.ID)
		if err = cmp.Or(err, context.Cause(x.ctx)); err != nil {
			return err
		}
		for _, p := range state.Peers {
			x.buf = x.buf.begin(kindPeer).number(uint64(h.ID)).text(string(p.Peer)).number(p.Next)
			for _, r := range p.List {
				x.buf = append(x.buf.number(r.N), r.Key[:]...)
			}
			err = cmp.Or(err, x.out.frame(x.buf))
		}
		for _, p := range state.Producers {
			state.Damage = cmp.Or(state.Damage, p.Damage)
			if p.Damage == nil {
				x.buf = x.buf.begin(kindWindow).number(uint64(h.ID)).text(string(p.Producer.Connection)).
					signed(p.Producer.Session).signed(p.Producer.Value)
				err = cmp.Or(err, x.out.frame(p.Window.Append(x.buf)))
			}
		}
		if err == nil && state.Damage != nil {
			err = x.writeLoss("the duplicate detection of "+nameOf(h), 0, state.Damage)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// eachJobPage calls f with each page of a destination's jobs.
func eachJobPage(ctx context.Context, from store.JobReader, to message.Destination,
	f func(*store.JobPage) error) error {
	r := store.JobRequest{Destination: to, Until: math.MaxInt64, Count: pageCount, Bytes: pageBytes}
	for {
		page, err := from.Jobs(r)
		if err = cmp.Or(err, context.Cause(ctx)); err != nil {
			return err
		}
		if err := f(&page); err != nil || page.Next.ID == 0 {
			return err
		}
		r.From = page.Next
	}
}

func (x *writer) writeJobs() error {
	totals, err := x.from.JobTotals()
	if err != nil {
		return err
	}
	for _, total := range totals {
		var damage error
		err := eachJobPage(x.ctx, x.from, total.Destination, func(page *store.JobPage) (err error) {
			damage = cmp.Or(damage, cmp.Or(page.Damaged...))
			total.Count -= int64(len(page.Jobs))
			for i := 0; i < len(page.Jobs) && err == nil; i++ {
				j := &page.Jobs[i]
				x.buf, x.scratch = record.AppendJob(x.buf.begin(kindJob).number(uint64(j.ID)), x.scratch, j)
				err = x.out.frame(x.buf, j.Message.Properties, j.Message.Content)
			}
			return err
		})
		if err == nil && (damage != nil || total.Count > 0) {
			err = x.writeLoss(nameOfJobs(total.Destination), max(0, total.Count),
				cmp.Or(damage, errors.New("the store has fewer jobs than it has counted")))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (x *writer) writeRecord(r store.Record) error {
	if r.Damage != nil {
		return x.writeLoss(fmt.Sprintf("record %q", r.Key), 0, r.Damage)
	}
	m := cmp.Or(r.Message, &message.Message{})
	x.buf, x.scratch = record.AppendKeyed(x.buf.begin(kindRecord).text(r.Key), x.scratch, r.Value,
		r.Message)
	return x.out.frame(x.buf, m.Properties, m.Content)
}

func (x *writer) writeRecords() error { return x.from.EachRecord(x.writeRecord) }
