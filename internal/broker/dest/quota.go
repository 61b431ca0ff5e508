package dest

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"hopwire/internal/broker/journal"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
)

// Quota is a limit for the stored messages of one destination, or of several together: the
// storeLimit of a policyEntry, or the usage of a filteredKahaDB. Package ingress blocks persistent
// sends at a full quota.
//
// Adding up the members takes a step for each queue and for each durable subscription with a
// backlog. A send therefore only raises an upper bound, and the sum is taken when that bound
// reaches the limit.
type Quota struct {
	LimitBytes int64
	// Filter is nil for a storeLimit.
	Filter *policy.StoreFilter

	r       *Registry
	members map[*Destination]struct{}
	bound   int64         // the latest sum, and all that has been stored since
	sumAt   time.Duration // before this monotonic time, a bound at the limit is believed
}

// stepsPerMillisecond keeps the sums of a full quota at about 1 % of the loop's time. A smaller
// quota than this is summed whenever it is asked.
const stepsPerMillisecond = 256

func (r *Registry) newQuota(limit int64, filter *policy.StoreFilter) *Quota {
	// The bound makes the first question take the sum, which includes restored messages.
	return &Quota{LimitBytes: limit, Filter: filter, r: r, bound: limit,
		members: map[*Destination]struct{}{}}
}

// Shared reports whether the limit is for several destinations together.
func (q *Quota) Shared() bool { return q.Filter != nil && !q.Filter.PerDestination }

// Full reports whether the limit is reached. A nil Quota is never full.
func (q *Quota) Full() bool {
	if q == nil || q.bound < q.LimitBytes {
		return false
	}
	now := q.r.rt.Mono()
	if now < q.sumAt {
		return true
	}
	used, steps := q.sum()
	q.bound = used
	if used < q.LimitBytes {
		return false
	}
	q.sumAt = now + time.Duration(steps/stepsPerMillisecond)*time.Millisecond
	return true
}

// UsedBytes returns the size of the members' stored messages.
func (q *Quota) UsedBytes() int64 {
	used, _ := q.sum()
	return used
}

func (q *Quota) sum() (used int64, steps int) {
	for d := range q.members {
		used += d.QuotaBytes()
		steps += 1 + len(d.Bindings)
	}
	return used, steps
}

// Holders returns the queues and durable subscriptions that keep the members' messages, by id.
func (q *Quota) Holders() []*Destination {
	found := map[*Destination]bool{}
	for d := range q.members {
		if d.Queue != nil && d.StoredCount() > 0 {
			found[d] = true
		}
		for _, h := range d.Bindings {
			if h.QuotaBytes() > 0 {
				found[h.Sub.Dest] = true
			}
		}
	}
	return slices.SortedFunc(maps.Keys(found), func(a, b *Destination) int {
		return cmp.Compare(a.ID, b.ID)
	})
}

// QuotaBytes returns the part of the subscription's stored messages that counts for the topic.
func (h *Binding) QuotaBytes() int64 { return h.log.KnownPart(h.Sub.Dest.StoredBytes()) }

// quotas are the limits of one destination. Either may be nil.
type quotas struct{ own, filtered *Quota }

// Quotas returns the destination's limits: none, one or two.
func (d *Destination) Quotas() (all []*Quota) {
	for _, q := range [...]*Quota{d.quotas.own, d.quotas.filtered} {
		if q != nil {
			all = append(all, q)
		}
	}
	return all
}

// FullQuota returns a limit that the destination has reached, or nil.
func (d *Destination) FullQuota() *Quota {
	switch {
	case d.quotas.own.Full():
		return d.quotas.own
	case d.quotas.filtered.Full():
		return d.quotas.filtered
	}
	return nil
}

// SharesQuota reports whether the destination has a limit together with others.
func (d *Destination) SharesQuota() bool {
	return d.quotas.filtered != nil && d.quotas.filtered.Shared()
}

// HasQuotas reports whether any destination has a Quota.
func (r *Registry) HasQuotas() bool { return r.quotaMembers > 0 }

// mayHaveQuota reports whether messages are ever stored for the destination. Those of a durable
// subscription count for their topics.
func (d *Destination) mayHaveQuota() bool {
	storing := d.Name.Kind == message.Queue || d.Name.Kind == message.Topic
	return storing && d.Durable == nil && d.r.rt.Persistent && !d.Name.IsAdvisory()
}

// joinQuotas gives a new destination its limits.
func (d *Destination) joinQuotas() {
	r := d.r
	d.applyStoreLimit()
	f := policy.FindStoreFilter(r.cfg.StoreFilters, d.Name)
	if f == nil || f.LimitBytes <= 0 || !d.mayHaveQuota() {
		return
	}
	q := r.sharedQuotas[f]
	if q == nil {
		q = r.newQuota(f.LimitBytes, f)
	}
	if q.Shared() {
		r.sharedQuotas[f] = q
	}
	d.setQuota(&d.quotas.filtered, q)
}

// applyStoreLimit follows the storeLimit of the destination's policy.
func (d *Destination) applyStoreLimit() {
	var q *Quota
	if limit := d.Policy.Memory.StoreLimitBytes; limit > 0 && d.mayHaveQuota() {
		q = d.r.newQuota(limit, nil)
	}
	d.setQuota(&d.quotas.own, q)
}

func (d *Destination) leaveQuotas() {
	d.setQuota(&d.quotas.own, nil)
	d.setQuota(&d.quotas.filtered, nil)
	d.r.hooks.Flow.SpaceFreed() // for those that shared a limit with it
}

func (d *Destination) setQuota(place **Quota, q *Quota) {
	if old := *place; old != nil {
		delete(old.members, d)
		d.r.quotaMembers--
	}
	*place = q
	if q != nil {
		q.members[d] = struct{}{}
		d.r.quotaMembers++
	}
}

// chargeQuotas counts a message that is stored for the destination.
func (d *Destination) chargeQuotas(m *message.Message) {
	if q := d.quotas.own; q != nil {
		q.bound += journal.StoredSize(m)
	}
	if q := d.quotas.filtered; q != nil {
		q.bound += journal.StoredSize(m)
	}
}

// doubtRestoredShares keeps a restored backlog out of the quotas if the subscription's topics have
// different limits. Its division among them is a guess, which must not block a topic for the
// messages of another. Where all have the same limit, the guess is good enough.
func (s *Durable) doubtRestoredShares() {
	var first *Destination
	same := true
	for _, h := range s.bindings {
		if h.QuotaBytes() == 0 {
			continue
		}
		if first == nil {
			first = h.Topic
		} else if !first.hasSameLimits(h.Topic) {
			same = false
		}
	}
	if !same {
		s.Dest.DoubtShares()
	}
}

// hasSameLimits is false for destinations without limits, which a reload may give different ones.
func (d *Destination) hasSameLimits(other *Destination) bool {
	same := func(a, b *Quota) bool { return a.LimitBytes == b.LimitBytes && a.Filter == b.Filter }
	return d.quotas != quotas{} && slices.EqualFunc(d.Quotas(), other.Quotas(), same)
}
