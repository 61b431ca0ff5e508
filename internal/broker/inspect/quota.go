package inspect

import (
	"cmp"
	"slices"
	"strings"

	"hopwire/internal/base/advice"
	"hopwire/internal/base/plural"
	"hopwire/internal/broker/dest"
	"hopwire/internal/domain/message"
)

// quotaSetting names the setting behind a limit of d, with its size and use.
func quotaSetting(d *dest.Destination, q *dest.Quota) string {
	text := "the storeLimit of the policyEntry at " + d.Policy.Source
	switch {
	case q.Shared():
		text = "the shared <usage> of the <filteredKahaDB> at " + q.Filter.Source
	case q.Filter != nil:
		text = "the <usage> of the <filteredKahaDB> at " + q.Filter.Source
	}
	return text + " " + usageText(q.LimitBytes, q.UsedBytes())
}

// quotaAdvice says what fills the limit that stops sends to a destination, and how to get room.
func (j *judge) quotaAdvice(named *dest.Destination) advice.Advice {
	d := j.Ingress.Bottleneck(named, true)
	q := d.FullQuota()
	if q == nil { // the sends are about to be resumed
		return advice.Advice{Fix: message.DestinationFull.Releases()}
	}
	holders := largestHolders(q)
	if len(holders) == 0 {
		return advice.Advice{Fix: "raise " + quotaSetting(d, q)}
	}
	var texts []string
	for _, h := range holders[:min(len(holders), maxDestinationsNamed)] {
		texts = append(texts, j.storeUser(h)+" ("+plural.Bytes(h.StoredBytes())+")")
	}
	return advice.Advice{Text: "the limit is used by " + strings.Join(texts, "; "),
		Fix: freeingFix(holders[0]) + ", or raise " + quotaSetting(d, q)}
}

// largestHolders returns the queues and durable subscriptions that use a limit, the largest first.
func largestHolders(q *dest.Quota) []*dest.Destination {
	holders := q.Holders()
	slices.SortStableFunc(holders, func(x, y *dest.Destination) int {
		return cmp.Compare(y.StoredBytes(), x.StoredBytes())
	})
	return holders
}

// readQuotas offers the limits of a destination for the table, and a shared one only once.
func (r *spaceReading) readQuotas(d *dest.Destination) {
	for _, q := range d.Quotas() {
		if r.sharedQuotas[q] {
			continue
		}
		if q.Shared() {
			r.sharedQuotas[q] = true
		}
		kind := DestinationStoreLimit
		if q.Filter != nil {
			kind = FilteredStoreLimit
		}
		r.offer(kind, destinationUse{d, q.UsedBytes(), q.LimitBytes, q})
	}
}

func (j *judge) quotaRow(kind *LimitKind, u destinationUse) Limit {
	var users spaceUsers
	for _, d := range u.quota.Holders() {
		j.addUser(&users, d, d.StoredBytes())
	}
	l := users.row(kind, u.used, u.limit)
	l.Backlog = u.used // subscriptions share their messages
	switch q := u.quota; {
	case !q.Shared():
		l.Subject = u.d.Name.String()
	case q.Filter.Destination.IsZero():
		l.Subject = "the other destinations"
	default:
		l.Subject = q.Filter.Destination.String()
	}
	return l
}
