package dest

import (
	"slices"
	"strings"
	"time"

	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
)

// Dispatch runs a dispatch pass for each queue that has asked for one, until the iteration's budget
// is spent. Queues that did not get their turn are first in the next iteration. It reports whether
// any queue had asked.
func (r *Registry) Dispatch() bool {
	if len(r.dirty) == 0 || (r.rt.Stopping() && !r.rt.Evacuating()) {
		return false
	}
	budget := queue.NewBudget(r.rt.Env)
	budget.Traced = r.rt.Trace.OneIn() > 0
	todo := r.dirty
	r.dirty = nil
	for len(todo) > 0 && !budget.Exhausted() {
		d := todo[0]
		todo = todo[1:]
		d.dirty = false
		if !d.Gone {
			d.Queue.Dispatch(budget)
			r.Events.DispatchEnded.Notify(d)
		}
	}
	r.dirty = slices.Concat(todo, r.dirty)
	return true
}

// DispatchPending reports whether any queue waits for a dispatch pass.
func (r *Registry) DispatchPending() bool { return len(r.dirty) > 0 }

// Check returns an error for the first queue that has a stuck message (see queue.Queue.Check).
func (r *Registry) Check() error {
	for _, d := range r.order {
		if d.Queue == nil || d.dirty {
			continue
		}
		if err := d.Queue.Check(); err != nil {
			return err
		}
	}
	return nil
}

func (d *Destination) createQueue(firstSeq uint64) {
	rt := d.r.rt
	d.Queue = queue.New(d.Name, rt.Env, (*queueHost)(d), firstSeq)
	d.Queue.SetPolicy(d.Policy)
}

// ConsumersChanged makes a queue reconsider the entries that its subscribers have refused.
func (d *Destination) ConsumersChanged() {
	if !d.Gone {
		d.Queue.ConsumersChanged()
	}
}

// defaultGroupLease is the networkGroupLease of a queue whose policy has none. It outlasts a quick
// restart.
const defaultGroupLease = 10 * time.Second

// LeasesGroups reports whether each message group of the queue has one owner in the whole network.
func (d *Destination) LeasesGroups() bool { return d.GroupLease() > 0 && d.Durable == nil }

// GroupLease returns how long an unreachable owner keeps a message group, if LeasesGroups.
func (d *Destination) GroupLease() time.Duration {
	hasOwners := d.r.rt.Roaming || d.r.GroupsHaveOwners
	if hasOwners && d.Policy.NetworkGroupLease == 0 && d.Name.Kind == message.Queue {
		return defaultGroupLease
	}
	return d.Policy.NetworkGroupLease
}

// LeasesGroupsByDefault reports whether LeasesGroups is true although no setting asks for it.
func (d *Destination) LeasesGroupsByDefault() bool {
	return d.r.GroupsHaveOwners && d.Policy.NetworkGroupLease == 0 && d.LeasesGroups()
}

// queueHost is a Destination in its role as queue.Host.
type queueHost Destination

// Wake implements queue.Host.
func (h *queueHost) Wake(*queue.Queue) {
	if r := h.r; !h.dirty {
		h.dirty = true
		r.dirty = append(r.dirty, (*Destination)(h))
		if len(r.dirty) == 1 {
			r.rt.RequestIteration()
		}
	}
}

// Expire implements queue.Host.
func (h *queueHost) Expire(_ *queue.Queue, e *queue.Entry) { (*Destination)(h).Expire(e) }

// Refused implements queue.Host.
func (h *queueHost) Refused(c *queue.Cursor, e *queue.Entry, r message.Reason) {
	if h.r.rt.Trace.OneIn() == 0 {
		return
	}
	if s, ok := c.Sub.(Subscriber); ok {
		(*Destination)(h).TraceRefusal(s, r, e.Message)
	}
}

// ReadPage implements queue.Host.
func (h *queueHost) ReadPage(_ *queue.Queue, from, to uint64) { (*Destination)(h).pageIn(from, to) }

// RaiseMark implements queue.Host.
func (h *queueHost) RaiseMark(s *queue.Cursor, seq uint64) {
	s.Sub.(Bridge).RaiseMark((*Destination)(h), s, seq)
}

// Deliverable implements queue.Host.
func (h *queueHost) Deliverable(_ *queue.Cursor, e *queue.Entry) bool {
	return h.Policy.ForgetsDeliveries || h.r.journal.MayDeliver(&h.State, e)
}

// dispatchOrder returns a topic's consumers in the order that its dispatchPolicy gives for the
// latest message.
func (d *Destination) dispatchOrder() []Consumer {
	switch all := d.Consumers; d.Policy.DispatchPolicy.Kind {
	case policy.DispatchRoundRobin:
		first := (d.Counts.Enqueued - 1) % int64(max(1, len(all)))
		return slices.Concat(all[first:], all[:first])
	case policy.DispatchPriority:
		return slices.SortedStableFunc(slices.Values(all), func(a, b Consumer) int {
			return int(b.Info().Priority) - int(a.Info().Priority)
		})
	default:
		return all
	}
}

// Withholds reports whether a clientIdFilterDispatchPolicy keeps a topic message from a client. d
// is nil for an advisory topic.
func (d *Destination) Withholds(m *message.Message, clientID string) bool {
	return d != nil && d.Policy.DispatchPolicy.Kind == policy.DispatchClientIDFilter &&
		d.addressedToOther(m, clientID)
}

func (d *Destination) addressedToOther(m *message.Message, clientID string) bool {
	p := &d.Policy.DispatchPolicy
	to, _ := m.Property(p.ClientID)
	return to != nil && (to != any(clientID) || !strings.HasSuffix(d.Name.Name, p.Suffix))
}

// Priority returns the priority that a consumer or a bridge has in the queue.
func (d *Destination) Priority(info *message.ConsumerInfo) int {
	if !d.Policy.Dispatch.UseConsumerPriority {
		return 0
	}
	return int(info.Priority)
}
