// Package recovery implements ActiveMQ's subscription recovery policies and retained messages: the
// messages that a topic keeps in memory for consumers that subscribe later. The broker has one
// Buffer per topic and passes it the current time.
package recovery

import (
	"iter"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
)

// Buffer holds the messages that a topic's recovery policy keeps and, under any policy, the latest
// retained message.
//
// Invariants: no limit of the rule is exceeded, and the times in kept[start:] are in ascending
// order.
type Buffer struct {
	rule  rule
	image *message.Message
	kept  []entry // kept[start:] is in use, oldest first
	start int
	sum   int64 // bytes of kept[start:]
}

type entry struct {
	m  *message.Message
	at time.Duration // monotonic
}

// rule is a recovery policy expressed as limits. 0 means no limit.
type rule struct {
	keeps  bool
	count  int
	bytes  int64
	timed  bool
	during time.Duration
}

func ruleOf(p policy.Recovery) rule {
	switch p.Kind {
	case policy.RecoverLastImage:
		return rule{keeps: true, count: 1}
	case policy.RecoverFixedCount:
		return rule{keeps: true, count: p.MaxMessages}
	case policy.RecoverFixedSize:
		return rule{keeps: true, bytes: int64(p.MaxBytes)}
	case policy.RecoverTimed:
		return rule{keeps: true, timed: true, during: p.Duration}
	case policy.RecoverRetained:
		if p.Wrapped != nil {
			return ruleOf(*p.Wrapped)
		}
	}
	return rule{}
}

// Keeps reports whether a policy keeps messages that are not marked as retained.
func Keeps(p policy.Recovery) bool { return ruleOf(p).keeps }

// New returns an empty buffer.
func New(p policy.Recovery) *Buffer { return &Buffer{rule: ruleOf(p)} }

// Add appends a message that arrived at now, and drops the messages that then exceed a limit.
func (k *Buffer) Add(m *message.Message, now time.Duration) {
	if !k.rule.keeps {
		return
	}
	if m.Arrival != 0 { // see Unmark
		m = m.Clone()
		m.Arrival = 0
	}
	k.kept = append(k.kept, entry{m, now})
	k.sum += m.Size()
	for k.rule.count > 0 && k.Len() > k.rule.count || k.rule.bytes > 0 && k.sum > k.rule.bytes {
		k.pop()
	}
	k.Trim(now)
}

// Retain sets the retained message. nil clears it.
func (k *Buffer) Retain(m *message.Message) { k.image = m }

// Retained returns the retained message, which may be paged out, or nil.
func (k *Buffer) Retained() *message.Message { return k.image }

// Len returns the number of messages, without the retained one.
func (k *Buffer) Len() int { return len(k.kept) - k.start }

// Bytes returns the size of all messages, including the retained one unless it is paged out.
func (k *Buffer) Bytes() int64 {
	if k.image != nil && !IsPagedOut(k.image) {
		return k.sum + k.image.Size()
	}
	return k.sum
}

// Kept iterates over the policy's messages, oldest first. It skips the retained message, which
// consumers receive separately.
func (k *Buffer) Kept() iter.Seq[*message.Message] {
	return func(yield func(*message.Message) bool) {
		for _, e := range k.kept[k.start:] {
			if k.image != nil && k.image.ID == e.m.ID {
				continue
			}
			if !yield(e.m) {
				return
			}
		}
	}
}

// Trim drops the messages that are too old for a timed policy.
func (k *Buffer) Trim(now time.Duration) {
	for k.rule.timed && k.Len() > 0 && now-k.kept[k.start].at >= k.rule.during {
		k.pop()
	}
}

// Due returns when the oldest message becomes too old. ok is false if there is no such time.
func (k *Buffer) Due() (at time.Duration, ok bool) {
	if !k.rule.timed || k.Len() == 0 {
		return 0, false
	}
	return k.kept[k.start].at + k.rule.during, true
}

// Expire drops the messages that have expired at wall (ms since the epoch), and returns their
// number.
func (k *Buffer) Expire(wall int64) (n int64) {
	if k.image != nil && k.image.Expired(wall) {
		k.image = nil
		n++
	}
	left := k.kept[:k.start]
	for _, e := range k.kept[k.start:] {
		if e.m.Expired(wall) {
			k.sum -= e.m.Size()
			n++
			continue
		}
		left = append(left, e)
	}
	clear(k.kept[len(left):])
	k.kept = left
	return n
}

// Shed frees at least the given bytes if it can, by dropping the oldest messages and finally the
// retained one, unless that is paged out. It returns the number dropped.
func (k *Buffer) Shed(bytes int64) (n int64) {
	for ; bytes > 0 && k.Len() > 0; n++ {
		bytes -= k.pop()
	}
	if bytes > 0 && k.image != nil && !IsPagedOut(k.image) {
		k.image = nil
		n++
	}
	return n
}

// pop drops the oldest message and returns its size.
func (k *Buffer) pop() int64 {
	size := k.kept[k.start].m.Size()
	k.sum -= size
	k.kept[k.start] = entry{}
	k.start++
	switch {
	case k.start == len(k.kept):
		k.kept, k.start = k.kept[:0], 0
	case k.start > 64 && k.start > len(k.kept)/2:
		n := copy(k.kept, k.kept[k.start:])
		clear(k.kept[n:])
		k.kept, k.start = k.kept[:n], 0
	}
	return size
}
