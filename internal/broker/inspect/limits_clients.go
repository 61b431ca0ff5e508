package inspect

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"hopwire/internal/broker/conn"
	"hopwire/internal/broker/consumer"
	"hopwire/internal/broker/txn"
	"hopwire/internal/domain/policy"
)

// This file measures what clients hold: connections, consumers, producers and transactions.

// ConnectionUse counts connections that have logged in.
type ConnectionUse struct {
	Count   int64
	Largest Share // the user and host with the most
}

// Holding is something of which one client has so much that it may be a leak.
type Holding struct {
	Kind  *HoldingKind
	Who   string // the same for as long as the client stays
	Count int64
	// ClientID is "" if Who has several connections.
	ClientID string
}

// HoldingKind is something that an application can forget to close.
type HoldingKind struct {
	Noun string // in the plural
	Fix  string
	// Least is the count from which it is a Holding. From Certain on it is a leak even if it does not
	// grow.
	Least, Certain int64
}

// The kinds of holdings. A gateway may rightly have any number of consumers or producers.
var (
	heldConsumers = &HoldingKind{"consumers", "close each consumer after its use", 1000,
		math.MaxInt64}
	heldProducers = &HoldingKind{"producers", "close each producer after its use, or reuse one",
		1000, math.MaxInt64}
	heldTemps = &HoldingKind{"temporary destinations",
		"delete each temporary destination after its reply, or reuse one", 200, 2000}
	heldConnections = &HoldingKind{"idle connections",
		"close each connection after its use, or use a pool", 200, math.MaxInt64}
)

// idleConnection is how long a connection without consumers must have sent nothing to be idle.
const idleConnection = 30 * time.Second

// origin groups the connections of one application.
type origin struct{ connector, host, user string }

func (o origin) String() string {
	host := o.host
	if _, withoutScheme, found := strings.Cut(host, "://"); found {
		host = withoutScheme
	}
	if o.user == "" {
		return "host " + host
	}
	return "user " + o.user + " at " + host
}

func clientName(c *conn.Conn) string { return "client " + c.ClientID + " at " + c.Remote.Place() }

// clientReading is the result of one pass over the connections.
type clientReading struct {
	Usage
	perOrigin map[origin]int64
	largest   map[string]origin // by connector, as in Usage.Connections
	idle      map[origin]int64
	idlers    []origin // those that have reached heldConnections.Least, in that order
}

func (j *judge) clientUsage() Usage {
	r := &clientReading{Connections: map[string]ConnectionUse{},
		perOrigin: map[origin]int64{}, largest: map[string]origin{}, idle: map[origin]int64{}}
	branches := r.row(BranchesLimit, "", txn.MaxBranches)
	r.Limits[branches].Release = "complete the XA transactions; hopwire transactions lists those" +
		" that are prepared"
	for _, c := range j.Conns.All() {
		r.countConnection(origin{c.Remote.Connector, c.Remote.Host(), c.Principal.User})
		r.countConnection(origin{"", c.Remote.Host(), c.Principal.User})
		if !c.IsBridge { // it holds what its peer's clients ask for
			j.readClient(r, c)
		}
	}
	r.Limits[branches].Used = int64(j.Transactions.Stats().Branches)
	if limit := j.Transactions.Limits().Open; limit != nil && *limit > 0 {
		open := r.row(OpenTransactionsLimit, "", *limit)
		r.Limits[open].Used = int64(j.Transactions.Open())
		r.Limits[open].Release = cmp.Or(r.Limits[open].Release, r.Limits[branches].Release)
	}
	for connector, o := range r.largest {
		use := r.Connections[connector]
		use.Largest.Name = o.String()
		r.Connections[connector] = use
	}
	for _, o := range r.idlers {
		r.Holdings = append(r.Holdings, Holding{Kind: heldConnections, Who: o.String(), Count: r.idle[o]})
	}
	r.Limits = append(r.Limits, j.userLimits()...)
	return r.Usage
}

// maxUserRows limits the rows of UserConnectionsLimit. Each device of a fleet may be a user.
const maxUserRows = 10

// userLimits returns the rows of the users who are nearest to their limits.
func (j *judge) userLimits() []Limit {
	var rows []Limit
	rowOf := map[string]int{} // by user
	perHost := map[origin]int64{}
	for _, c := range j.Conns.All() {
		user := c.Principal.User
		used, limit := j.Conns.OfUser(user)
		if limit == nil || *limit == 0 || c.IsBridge {
			continue
		}
		key := policy.UserKey(user)
		i, hasRow := rowOf[key]
		if !hasRow {
			i = len(rows)
			rowOf[key] = i
			rows = append(rows, Limit{Kind: UserConnectionsLimit, Subject: user, Used: int64(used),
				Limit: int64(*limit)})
		}
		from := origin{host: c.Remote.Host(), user: key}
		perHost[from]++
		if n := perHost[from]; n > rows[i].Largest.Used {
			rows[i].Largest = Share{from.host, n}
		}
	}
	SortLimits(rows)
	rows = rows[:min(len(rows), maxUserRows)]
	for i := range rows { // only these are worth their texts
		l := &rows[i]
		l.Subject = conn.ShownUser(l.Subject)
		l.Largest.Name = origin{host: l.Largest.Name}.String()
		l.Users = fmt.Sprintf("%s has %d of them", l.Largest.Name, l.Largest.Used)
		l.Release = "close the connections that the user does not need (hopwire list connections" +
			" shows them)"
	}
	return rows
}

func (r *clientReading) countConnection(o origin) {
	r.perOrigin[o]++
	use := r.Connections[o.connector]
	use.Count++
	if n := r.perOrigin[o]; n > use.Largest.Used {
		use.Largest.Used = n
		r.largest[o.connector] = o
	}
	r.Connections[o.connector] = use
}

func (j *judge) readClient(r *clientReading, c *conn.Conn) {
	consumers, producers := j.Consumers.Of(c), j.Ingress.ProducerCount(c)
	if q := c.Remote.Quota; q != nil {
		r.offer(ConsumersLimit, c.Remote.Connector, q.Consumers, c, len(consumers), heldConsumers.Fix)
		r.offer(ProducersLimit, c.Remote.Connector, q.Producers, c, producers, heldProducers.Fix)
	}
	tx := j.TransactionsOf(c)
	const endEach = "commit or roll back each transaction"
	r.offer(TransactionsLimit, "", j.Transactions.PerConnection(), c, tx.Open, endEach)
	limits := j.Transactions.Limits()
	if limits.Local != nil {
		r.offer(LocalTransactionsLimit, "", *limits.Local, c, tx.Local, endEach)
	}
	if limits.Open != nil {
		r.offer(OpenTransactionsLimit, "", *limits.Open, c, tx.Local+tx.Branches, endEach)
	}
	r.offer(BranchesLimit, "", txn.MaxBranches, c, tx.Branches, "complete each XA transaction")
	// A batch of just the allowed size passes the limit's last percents each time.
	if l := r.offer(UncommittedLimit, "", j.Transactions.MaxUncommitted(), c, tx.MostSends,
		"commit in smaller batches"); l != nil {
		l.Flowing = tx.Idle < briefBlock
	}

	r.hold(heldConsumers, c, len(consumers))
	r.hold(heldProducers, c, producers)
	r.hold(heldTemps, c, j.Dests.OwnedTemps(c))
	if j.isIdle(c, consumers) {
		o := origin{host: c.Remote.Host(), user: c.Principal.User}
		r.idle[o]++
		if r.idle[o] == heldConnections.Least {
			r.idlers = append(r.idlers, o)
		}
	}
}

// isIdle reports whether a connection looks forgotten. MQTT devices are meant to be silent, and a
// balancer gives a whole fleet one address.
func (j *judge) isIdle(c *conn.Conn, consumers []*consumer.Consumer) bool {
	silence := min(j.now-c.Since, c.Sends.Silence(j.now))
	return silence >= idleConnection && c.Remote.Protocol != conn.MQTT &&
		!slices.ContainsFunc(consumers, func(k *consumer.Consumer) bool { return isListed(k.Info()) })
}

// row returns the index of a row, which it adds if necessary.
func (r *clientReading) row(kind *LimitKind, subject string, limit int) int {
	for i := range r.Limits {
		if l := &r.Limits[i]; l.Kind == kind && l.Subject == subject {
			return i
		}
	}
	r.Limits = append(r.Limits, Limit{Kind: kind, Subject: subject, Limit: int64(limit)})
	return len(r.Limits) - 1
}

// offer makes a client the largest user of a row, and returns the row. It returns nil if another
// client has as much, or there is no limit.
func (r *clientReading) offer(kind *LimitKind, subject string, limit int, c *conn.Conn, used int,
	fix string) *Limit {
	if limit <= 0 || limit == math.MaxInt32 {
		return nil
	}
	i := r.row(kind, subject, limit)
	l := &r.Limits[i]
	if int64(used) <= l.Used {
		return nil
	}
	l.Used = int64(used)
	l.Largest = Share{clientName(c), l.Used}
	l.Release = "make that client " + fix
	return l
}

func (r *clientReading) hold(kind *HoldingKind, c *conn.Conn, count int) {
	if int64(count) >= kind.Least {
		r.Holdings = append(r.Holdings,
			Holding{Kind: kind, Who: clientName(c), ClientID: c.ClientID, Count: int64(count)})
	}
}
