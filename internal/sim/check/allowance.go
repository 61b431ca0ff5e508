package check

import (
	"maps"
	"slices"

	"hopwire/internal/base/plural"
)

// Allowance names a way in which a network may differ from one broker with the same clients.
type Allowance string

// The allowances. Each is unavoidable, ActiveMQ's, or the user's own setting.
const (
	UnknownSubscriber Allowance = "missed: no broker on its way had heard of the subscription"
	NoPersistence     Allowance = "lost: a broker without a store ended"
	ExpiredWithoutDLQ Allowance = "lost: it expired, and no dead letter queue keeps it"
	DiskLost          Allowance = "lost: it was on a lost disk, or in a restored backup"
	LostByActiveMQ    Allowance = "lost: ActiveMQ deleted it or let it run out of hops"

	Orphaned Allowance = "left over: its peer died just after a change, or a second disk was lost"
	CopyLeft Allowance = "left over: roamingClients was turned off beside a copy of its subscription"
	NoWayOn  Allowance = "left over: no path to its subscriber passes the TTLs and lists"

	ReleasedInDoubt  Allowance = "twice: inDoubtTimeout released it"
	ForwardedAhead   Allowance = "twice: a broker with forwardAhead ended"
	KnownInMemory    Allowance = "twice: a broker ended that knew of it only in memory"
	ResentByActiveMQ Allowance = "twice: it passed ActiveMQ"
	CopiesExpired    Allowance = "twice: a copy that waited for a bridge became a dead letter too"
	AuditTooSmall    Allowance = "twice: resent after it had left, with a small maxProducersToAudit"
	RequestResent    Allowance = "twice: a requester repeated it on another broker"
	ReplyInDoubt     Allowance = "twice, with the flag: a reply was in doubt when its requester moved"
	RecordsLost      Allowance = "twice: a broker on its way lost its disk"
	MovedInAFault    Allowance = "twice, with the flag: its subscriber moved during a fault"
	VisitUnheard     Allowance = "twice: its subscriber moved, and no broker in reach knew from where"
	TwoInstances     Allowance = "twice: a fault let two applications use one client id"
	MarkForgotten    Allowance = "unflagged: a broker ended that has persistJMSRedelivered=false"
	MarkedAhead      Allowance = "flagged: a broker crashed when it was about to dispatch"
	MarkedOnALink    Allowance = "flagged: a link ended before the peer had confirmed it"
	MarkedInDoubt    Allowance = "flagged: it was in doubt after a broker had ended"
	MarkedAsResend   Allowance = "flagged: it followed a failover, and a broker crashed or was away"
	MarkedAfterMove  Allowance = "flagged: its subscriber moved, or may have moved, during a fault"
	MarkedAsOlder    Allowance = "flagged: a new subscription's namesake may have consumed it"
	AgeForgotten     Allowance = "older than the subscription: a restart hid its age"
	AgeImprecise     Allowance = "older than the subscription: by less than the clocks can tell"
	AgeLostInTransit Allowance = "older than the subscription: it was held up on a link or a disk"
)

// Allowances counts how often each allowance was used.
type Allowances map[Allowance]int

// Add adds the counts of other.
func (a Allowances) Add(other Allowances) {
	for name, n := range other {
		a[name] += n
	}
}

// Lines returns one line for each allowance that was used.
func (a Allowances) Lines() (lines []string) {
	for _, name := range slices.Sorted(maps.Keys(a)) {
		lines = append(lines, "allowed "+plural.Of(a[name], "time")+", "+string(name))
	}
	return lines
}

// Allowed returns the allowances that the checkers have used so far.
func (m *Monitor) Allowed() Allowances { return m.allowed }
