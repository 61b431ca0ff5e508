package access

import (
	"cmp"
	"container/list"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
)

// MaxDenials is the number of distinct recent denials that a broker remembers.
const MaxDenials = 1000

// denials is an LRU list of denials.
type denials struct {
	byKey map[denialKey]*list.Element
	order list.List // of *denial, latest first
}

type denialKey struct {
	user   string
	action Action
	dest   message.Destination // may be a consumer's wildcard
}

type denial struct {
	denialKey
	count int64
	perms *Permissions  // of the client that was denied last
	last  time.Duration // monotonic
}

// Refusal sums up the denials of one action to one user since the broker's start.
type Refusal struct {
	User       string
	What       string     // the action and its destination
	Who        string     // the client or bridge that was denied last
	Permission Permission // that the action needs
	IsBridge   bool       // the refused party is a bridge
	Count      int64
	Ago        time.Duration // since the last denial
	// Groups are the user's groups. Given are the groups that have the permission; "*" stands for any
	// group.
	Groups, Given   []string
	NoAuthenticator bool // the broker has no authenticator, so every action is denied
	// Cause says why the user lacks a permission that the rules seem to give, or is "".
	Cause string
}

// Explainer is an Authorizer that knows causes of a denial other than the user's groups.
type Explainer interface {
	// Obstacle says why a rule that seems to give the permission does not apply, or returns "".
	Obstacle(p *message.Principal, r Permission, d message.Destination) string
}

// causeOf returns the Cause of a denial.
func (r *Permissions) causeOf(perm Permission, d message.Destination) string {
	obstacle := ""
	if e, ok := r.control.authorizer.(Explainer); ok {
		obstacle = e.Obstacle(&r.user, perm, d)
	}
	return cmp.Or(obstacle, r.user.NoGroups)
}

func (s *denials) add(k denialKey, r *Permissions, now time.Duration) {
	if s.byKey == nil {
		s.byKey = map[denialKey]*list.Element{}
	}
	e := s.byKey[k]
	if e != nil {
		s.order.MoveToFront(e)
	} else {
		if oldest := s.order.Back(); s.order.Len() >= MaxDenials {
			delete(s.byKey, oldest.Value.(*denial).denialKey)
			s.order.Remove(oldest)
		}
		e = s.order.PushFront(&denial{denialKey: k})
		s.byKey[k] = e
	}
	x := e.Value.(*denial)
	x.count++
	x.perms, x.last = r, now
}

// Refusals returns the recent denials that concern a destination, latest first.
func (c *Control) Refusals(d message.Destination) (out []Refusal) {
	now := c.rt.Mono()
	for e := c.denials.order.Front(); e != nil; e = e.Next() {
		if x := e.Value.(*denial); policy.Matches(x.dest, d) {
			out = append(out, Refusal{User: x.user, What: x.action.verb + " " + x.dest.String(),
				Permission: x.action.perm, IsBridge: x.perms.isBridge,
				Who: x.perms.label, Count: x.count, Ago: now - x.last, Groups: x.perms.user.Groups,
				NoAuthenticator: !c.authenticated, Given: c.authorizer.Groups(x.action.perm, x.dest),
				Cause: x.perms.causeOf(x.action.perm, x.dest)})
		}
	}
	return out
}
