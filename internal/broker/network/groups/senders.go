package groups

import (
	"slices"
	"time"
)

// maxSendWait is how long a send waits for its census.
const maxSendWait = 3 * time.Second

// senders are the sends and commits whose confirmations wait for a census. That moves the other
// brokers' clocks past their stamps, and tells each group's owner that a message is under way.
type senders struct {
	waiting []sender // oldest first
	// isOverdue means that one has waited for maxSendWait. None waits until a census is quick again.
	isOverdue bool
	hasTimer  bool
}

type sender struct {
	group   key
	stamp   stamp
	since   time.Duration
	confirm func()
}

func (o *order) announce(k key, s stamp, await func() (confirm func())) {
	o.want(k)
	o.schedule()
	if !o.isOverdue {
		o.waiting = append(o.waiting,
			sender{group: k, stamp: s, since: o.t.Runtime.Mono(), confirm: await()})
		o.watchSenders()
	}
}

// confirmSenders is called at the end of a census.
func (o *order) confirmSenders(c *census, isIncomplete bool) {
	if isIncomplete {
		for _, s := range o.waiting {
			o.want(s.group)
		}
		return
	}
	if o.t.Runtime.Mono()-c.began < maxSendWait/2 {
		o.isOverdue = false
	}
	o.confirmIf(func(s sender) bool { return c.covers(s.group, s.stamp) })
}

func (o *order) confirmIf(isDone func(sender) bool) {
	var done []func() // a confirmation may cause the next send
	o.waiting = slices.DeleteFunc(o.waiting, func(s sender) bool {
		if !isDone(s) {
			return false
		}
		done = append(done, s.confirm)
		return true
	})
	for _, confirm := range done {
		confirm()
	}
}

func (o *order) watchSenders() {
	if o.hasTimer || len(o.waiting) == 0 {
		return
	}
	rt := o.t.Runtime
	o.hasTimer = true
	rt.After(o.waiting[0].since+maxSendWait-rt.Mono(), func() {
		o.hasTimer = false
		if len(o.waiting) > 0 && rt.Mono()-o.waiting[0].since >= maxSendWait {
			o.isOverdue = true
			o.confirmIf(func(sender) bool { return true })
		}
		o.watchSenders()
	})
}
