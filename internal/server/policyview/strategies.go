package policyview

import (
	"fmt"
	"strings"

	"hopwire/internal/base/plural"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
)

// This file describes the properties of a policyEntry, whose values are elements.

// clauses are the parts of a description.
type clauses []string

func (c *clauses) addIf(applies bool, text string) {
	if applies {
		*c = append(*c, text)
	}
}

func (c *clauses) String() string { return strings.Join(*c, ", ") }

var cursors = map[policy.CursorKind]string{policy.CursorDefault: "automatic",
	policy.CursorStore: "store cursor", policy.CursorVM: "vm cursor", policy.CursorFile: "file cursor"}

func deadLetters(l *policy.DeadLetter, of message.Destination) string {
	if l.Kind == policy.DeadLetterDiscard {
		return "discarded"
	}
	c := clauses{"to " + l.Target(of, "").String()}
	c.addIf(l.Kind == policy.DeadLetterIndividual && l.PerDurableSubscriber && of.IsTopic(),
		"and one for each durable subscription")
	c.addIf(!l.ProcessExpired, "except expired messages")
	c.addIf(l.ProcessNonPersistent, "including non-persistent messages")
	c.addIf(l.Expiration > 0, "kept for "+l.Expiration.String())
	return c.String()
}

func groupMap(g policy.Groups) string {
	switch g.Kind {
	case policy.GroupsCached:
		return fmt.Sprintf("the latest %d message groups", g.CacheSize)
	case policy.GroupsBucket:
		return fmt.Sprintf("%d hash buckets, of which %d are remembered", g.Buckets, g.CacheSize)
	default:
		return "all message groups"
	}
}

func pendingLimit(l policy.PendingLimit) string {
	switch {
	case l.Kind == policy.PendingPrefetchRate:
		return fmt.Sprintf("%g times the prefetch", l.Multiplier)
	case l.Kind == policy.PendingConstant && l.Limit >= 0:
		return plural.Of(l.Limit, "message")
	}
	return "no limit"
}

func eviction(e policy.Eviction) string {
	text := map[policy.EvictionKind]string{policy.EvictOldest: "the oldest",
		policy.EvictLowestPriority: "the oldest of the lowest priority",
		policy.EvictUniqueProperty: "all but the newest for each value of " + e.Property}[e.Kind]
	return fmt.Sprintf("%s, and expired ones first above %d messages", text, e.ExpiredHighWater)
}

func recovery(r *policy.Recovery) string {
	switch r.Kind {
	case policy.RecoverLastImage:
		return "the last message"
	case policy.RecoverFixedCount:
		return "the last " + plural.Of(r.MaxMessages, "message")
	case policy.RecoverFixedSize:
		return "the last " + plural.Bytes(int64(r.MaxBytes))
	case policy.RecoverTimed:
		return "the last " + r.Duration.String()
	case policy.RecoverRetained, policy.RecoverNothing: // every topic keeps a retained message
	}
	if r.Wrapped != nil {
		return recovery(r.Wrapped)
	}
	return "only a retained message"
}

func dispatch(p policy.DispatchPolicy) string {
	return map[policy.DispatchKind]string{policy.DispatchSimple: "simple",
		policy.DispatchRoundRobin: "round robin", policy.DispatchStrictOrder: "strict order",
		policy.DispatchPriority: "by priority", policy.DispatchPriorityNetwork: "by network priority",
		policy.DispatchClientIDFilter: "to the client in " + p.ClientID + ", for names that end in " +
			p.Suffix}[p.Kind]
}

func slowConsumers(s *policy.SlowConsumer) string {
	if s.Kind == policy.SlowConsumersStay {
		return "none"
	}
	c := clauses{"closes the consumer"}
	if s.AbortConnection {
		c = clauses{"closes the connection"}
	}
	c.addIf(s.Kind == policy.AbortSlowAck,
		"if it acknowledges nothing for "+s.MaxTimeSinceLastAck.String())
	c.addIf(s.MaxSlowDuration > 0, "after it has been slow for "+s.MaxSlowDuration.String())
	c.addIf(s.MaxSlowCount > 0, "after it was found slow "+plural.Of(s.MaxSlowCount, "time"))
	c.addIf(s.Kind == policy.AbortSlowAck && !s.IgnoreIdleConsumers, "including idle consumers")
	c.addIf(s.OnlyIfSpaceIsShort, "only for a non-durable subscriber's backlog, when space is short")
	c.addIf(!s.IgnoreNetworkConsumers, "including bridges")
	c = append(c, "checked every "+s.CheckPeriod.String())
	return c.String()
}

func bridgeFilter(f policy.BridgeFilter) string {
	if !f.Default && !f.Conditional {
		return "none"
	}
	c := clauses{"messages never go back to a broker"}
	if !f.ForbidsReplay() {
		c = clauses{"messages go back when there is no consumer"}
		c.addIf(f.SelectorAware, "or none whose selector matches")
		c.addIf(f.ReplayDelay > 0, "after "+f.ReplayDelay.String())
	}
	c.addIf(f.RateLimit > 0, fmt.Sprintf("at most %d cross in %v", f.RateLimit, f.RateDuration))
	return c.String()
}

func headerRules(rules []policy.HeaderRule) string {
	var c clauses
	for _, r := range rules {
		c.addIf(r.ForceDeliveryMode && r.Persistent, "makes messages persistent")
		c.addIf(r.ForceDeliveryMode && !r.Persistent, "makes messages non-persistent")
		c.addIf(r.ForceExpiration && r.ZeroExpirationOverride > 0,
			"gives a time to live of "+r.ZeroExpirationOverride.String())
		c.addIf(r.ForceExpiration && r.ExpirationCeiling > 0,
			"limits the time to live to "+r.ExpirationCeiling.String())
	}
	c.addIf(len(c) == 0, "none")
	return c.String()
}
