package inspect

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"hopwire/internal/base/advice"
	"hopwire/internal/base/plural"
	"hopwire/internal/broker/conn"
	"hopwire/internal/broker/consumer"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
)

// This file tells slow consumers from stuck ones, by their progress over time.

const (
	// maxWork is how long working consumers may need for their messages, beyond their usual pause
	// between acknowledgements, without being too slow.
	maxWork = 3 * time.Second
	// minGrowth is the factor by which arrivals must exceed departures, or the reverse, for a
	// forecast. The rates are not more exact than that.
	minGrowth = 1.05
	// maxForecast keeps a forecast within the range of a Duration.
	maxForecast = 365 * 24 * time.Hour
	// maxPaces limits the consumers that Rates lists.
	maxPaces = 5
	// fairPrefetch is a prefetch that leaves enough for new consumers.
	fairPrefetch = 10
)

// Rates describes a backlog behind consumers that work, but too slowly.
type Rates struct {
	Backlog int64
	In, Out float64       // messages a second
	Clears  time.Duration // until the backlog is gone; 0 if it does not shrink
	// Limit names what a growing backlog fills first, and Full is the time until then. Limit is ""
	// if the backlog does not grow or nothing limits it.
	Limit     string
	Full      time.Duration
	Consumers []Pace // the working ones with the most time's work in their prefetch, at most maxPaces

	working  int
	discards bool // a pendingMessageLimitStrategy bounds the backlog
	remedy   string
}

// Pace describes one working consumer.
type Pace struct {
	Who, Address string
	PerSecond    float64
	InFlight     int64
	Prefetch     int
	// Hoards means that its prefetch holds messages which other consumers could have finished sooner.
	Hoards bool

	of *consumer.Consumer
}

func timeFor(amount, perSecond float64) time.Duration {
	return time.Duration(min(amount/perSecond, maxForecast.Seconds()) * float64(time.Second))
}

func (p *Pace) work() time.Duration { return timeFor(float64(p.InFlight), p.PerSecond) }

func paceOf(c *consumer.Consumer, p consumer.Progress) Pace {
	return Pace{PerSecond: p.PerSecond, InFlight: c.Stats().InFlight, Prefetch: c.Prefetch(), of: c}
}

// queueRates returns the rates of a queue or durable subscription whose consumers are too slow, or
// nil. They lack what forecast adds.
func (in *Inspector) queueRates(d *dest.Destination) *Rates {
	now := in.Runtime.Mono()
	out := d.Traffic.Out.WorkRate(now)
	if out == 0 || timeFor(float64(d.Queue.Len()), out) < maxWork || d.Queue.Suspended() {
		return nil
	}
	r := &Rates{In: d.Traffic.In.ArrivalRate(now)}
	pause, holdsUp, shared := time.Duration(0), false, len(d.Bridges) > 0
	for _, cursor := range d.Queue.Cursors() {
		c, ok := cursor.Sub.(*consumer.Consumer)
		if !ok {
			continue
		}
		p := c.Progress()
		if p.PerSecond == 0 {
			continue
		}
		if c.QueueCount() == 1 {
			r.Out += p.PerSecond
		} else {
			shared = true
		}
		pace := paceOf(c, p)
		pace.Hoards = d.Durable == nil && pace.InFlight > 1 && pace.work() >= maxWork+p.Pause
		r.Consumers, r.Backlog = append(r.Consumers, pace), r.Backlog+pace.InFlight
		pause, holdsUp = max(pause, p.Pause), holdsUp || c.HoldsUp(d)
	}
	r.Backlog = min(r.Backlog, int64(d.Queue.HeldCount())) // a consumer may have several queues
	if holdsUp {
		r.Backlog += d.Queue.Pending()
	}
	// The queue's own rate includes bridges and consumers of several queues, but also the time before
	// the consumers came.
	if shared {
		r.Out = max(r.Out, out)
	}
	if r.Out == 0 || timeFor(float64(r.Backlog), r.Out) < maxWork+pause {
		return nil
	}
	return r
}

// explainQueueRates adds the row of the current queue's consumers, if they are too slow.
func (x *explainer) explainQueueRates() {
	d, r := x.d, x.queueRates(x.d)
	if r == nil {
		return
	}
	first := d.Queue.OldestInMemory()
	x.forecast(r, d, first != nil && first.Message.Persistent && x.Runtime.Persistent)
	r.remedy = subscriberRemedy
	if d.Durable == nil {
		r.remedy = x.queueRemedy(r)
	}
	row := x.addRates(r, x.durableLabel())
	if first != nil {
		row.Oldest.merge(Oldest{ID: first.Message.ID, Age: x.now - first.Arrived})
	}
}

// explainSubscriberRates adds the row of a topic's non-durable subscriber, if it is too slow.
func (x *explainer) explainSubscriberRates(c *consumer.Consumer) {
	p, stats := c.Progress(), c.Stats()
	r := &Rates{Backlog: stats.Pending + stats.InFlight, Out: p.PerSecond, remedy: subscriberRemedy,
		In: x.named.Traffic.In.ArrivalRate(x.now), Consumers: []Pace{paceOf(c, p)}}
	waiting := x.rows[rowKey{c.CapacityReason(), c.Label()}]
	if waiting == nil || r.Out == 0 || timeFor(float64(stats.Pending), r.Out) < maxWork+p.Pause {
		return
	}
	x.forecast(r, x.named, false)
	if r.discards = c.HasPendingLimit(); r.discards {
		r.Limit = ""
		r.Full = 0
	}
	row := x.addRates(r, c.Label())
	row.Address = waiting.Address
	row.Member = waiting.Member
	row.Oldest = waiting.Oldest
}

func (x *explainer) addRates(r *Rates, who string) *ExplainRow {
	row := x.row(message.ConsumersTooSlow, who)
	row.Count, row.Rates, row.Remedy, row.Remark = r.Backlog, r, r.remedy, r.text()
	return row
}

// forecast names the consumers, and works out when the backlog is gone or reaches a limit.
func (in *Inspector) forecast(r *Rates, d *dest.Destination, stored bool) {
	slices.SortStableFunc(r.Consumers, func(a, b Pace) int { return cmp.Compare(b.work(), a.work()) })
	r.working, r.Consumers = len(r.Consumers), r.Consumers[:min(len(r.Consumers), maxPaces)]
	for i := range r.Consumers {
		p := &r.Consumers[i]
		p.Who, p.Address = p.of.Label(), p.of.Conn().Remote.Address
	}
	switch {
	case r.Out > r.In*minGrowth:
		r.Clears = timeFor(float64(r.Backlog), r.Out-r.In)
	case r.In > r.Out*minGrowth:
		limit, free := in.nextLimit(d, stored)
		if size := d.Counts.Sizes.Average(); limit != "" && size > 0 {
			r.Limit, r.Full = limit, timeFor(float64(max(0, free)), (r.In-r.Out)*size)
		}
		if r.Full >= maxForecast {
			r.Limit, r.Full = "", 0
		}
	}
}

// nextLimit names the limit at which a destination's producers are blocked, and returns the bytes
// that are left until then. It returns "" if there is none.
func (in *Inspector) nextLimit(d *dest.Destination, stored bool) (name string, free int64) {
	free = math.MaxInt64
	consider := func(limit string, applies bool, left int64) {
		if applies && left < free {
			name, free = limit, left
		}
	}
	temp, memory := in.Dests.Temp, in.Dests.Memory
	switch {
	case stored:
		space, limit := in.Journal.Storage().Space(), in.Ingress.StoreLimitBytes()
		consider("storeUsage", limit > 0, limit-space.UsedBytes)
		consider("the store's disk", space.FreeBytes >= 0, space.FreeBytes-space.ReserveBytes)
	case temp.Accepts(d):
		space, limit := temp.Space(), temp.LimitBytes()
		consider("tempUsage", limit > 0, limit-space.UsedBytes)
		consider("the temp store's disk", space.FreeBytes >= 0, space.FreeBytes-space.ReserveBytes)
	default:
		consider("memoryUsage", memory.Limit() > 0, memory.Limit()-memory.Used())
		consider("its memoryLimit", d.Usage.Limit() > 0 && d.Policy.Memory.ProducerFlowControl,
			d.Usage.Limit()-d.Usage.Used())
	}
	return name, free
}

const subscriberRemedy = "speed up the subscriber, or share its work among several consumers" +
	" through the queue of a virtual topic"

// queueRemedy advises only what lets the current queue's messages leave sooner.
func (x *explainer) queueRemedy(r *Rates) string {
	first := &r.Consumers[0]
	lower := fmt.Sprintf("reconnect %s with a prefetch of 1 instead of %d (%s)", first.Who,
		first.Prefetch, PrefetchOfOne(first.of.Conn().Remote.Protocol))
	switch {
	case x.d.IsExclusive(first.of.Info()):
		return "speed up the consumer; it is exclusive, so further consumers would get nothing"
	case hasGroups(x.d.Queue) && x.idleConsumers() > 0:
		idle := x.idleConsumers()
		return fmt.Sprintf("spread the messages over more values of JMSXGroupID; the group %.200q stays"+
			" with one consumer, while %s %s idle", x.d.Queue.OldestInMemory().Message.GroupID,
			plural.Of(idle, "consumer"), plural.Form(idle, "is", "are"))
	case hasGroups(x.d.Queue):
		return "speed up the consumers, or add some; a message group stays with its consumer, so new" +
			" ones get only new groups"
	case first.Hoards && x.idleConsumers() > 0 && x.d.Queue.Pending() == 0:
		return lower + ", so that the idle consumers get the messages that it holds"
	case first.Hoards && first.Prefetch > fairPrefetch:
		return "add consumers, and " + lower + ", so that they also get the messages that it holds"
	}
	return message.ConsumersTooSlow.Releases()
}

func hasGroups(q *queue.Queue) bool {
	first := q.OldestInMemory()
	return first != nil && first.Message.GroupID != ""
}

// idleConsumers counts the consumers of the current queue that would take any message, and have
// none.
func (x *explainer) idleConsumers() (idle int) {
	for _, k := range x.d.Consumers {
		c, ok := k.(*consumer.Consumer)
		if ok && c.Info().Selector == "" && c.Stats().InFlight == 0 && c.Prefetch() > 0 {
			idle++
		}
	}
	return idle
}

// text puts the rates into clauses.
func (r *Rates) text() string {
	arrive := "none arrive"
	if r.In > 0 {
		arrive = rateText(r.In) + " arrive"
	}
	text := rateText(r.Out) + " leave and " + arrive + ", so the backlog "
	switch {
	case r.Clears > 0:
		text += "lasts about " + Roughly(r.Clears)
	case r.In <= r.Out*minGrowth:
		text += "does not shrink"
	case r.discards:
		text += "grows only up to the subscriber's pending message limit, at which messages are discarded"
	case r.Limit == "":
		text += "grows"
	default:
		text += "grows and fills " + r.Limit + " in about " + Roughly(r.Full)
	}
	p := &r.Consumers[0]
	who := p.Who + " at " + p.Address
	if r.working > 1 {
		who = fmt.Sprintf("of %d working consumers, %s", r.working, who)
	}
	text += fmt.Sprintf("; %s finishes %s and holds %s", who, rateText(p.PerSecond),
		plural.Of(p.InFlight, "message"))
	if p.Hoards {
		text += " in its prefetch, which is " + Roughly(p.work()) + " of work"
	}
	return text
}

// rateText gives a rate with two digits or more, in a unit that makes it at least about 1.
func rateText(perSecond float64) string {
	n, unit := perSecond, " a second"
	if n < 0.95 {
		n, unit = n*60, " a minute"
	}
	if n < 0.95 {
		n, unit = n*60, " an hour"
	}
	if n >= 10 {
		n = math.Round(n)
	}
	return strings.TrimSuffix(strconv.FormatFloat(n, 'f', 1, 64), ".0") + unit
}

// Roughly gives a duration in one unit.
func Roughly(d time.Duration) string {
	unit, name := time.Second, "second"
	switch {
	case d >= 48*time.Hour:
		unit, name = 24*time.Hour, "day"
	case d >= 2*time.Hour:
		unit, name = time.Hour, "hour"
	case d >= 2*time.Minute:
		unit, name = time.Minute, "minute"
	}
	return plural.Of(max(1, int64(d.Round(unit)/unit)), name)
}

// judgeConsumers corrects the rows of messages that wait for a client's consumer by its progress.
// Advice for a stuck consumer would stop one that works.
func (x *explainer) judgeConsumers() {
	tooSlow := x.rows[rowKey{message.ConsumersTooSlow, ""}] != nil
	for _, row := range x.rows {
		if row.consumer == nil || row.Reason != message.InFlight && row.Reason != message.WindowFull &&
			row.Reason != message.NoCredit && row.Reason != message.LinkFull {
			continue
		}
		// A consumer that has just joined slow ones has had no time to finish a message.
		switch p := row.consumer.Progress(); {
		case p.Stalled:
			row.Remark = "it has acknowledged nothing for " + Roughly(p.Silence)
			if mayNotBeStarted(row.consumer) {
				row.Remedy += "; it has never acknowledged one, so first check that the application calls" +
					" Connection.start(), and Session.commit() if its session is transacted"
			}
			// Without heart-beats, the broker cannot notice that such a client's machine has gone.
			if row.Protocol == conn.STOMP {
				command := "hopwire disconnect " + advice.Argument(row.consumer.Conn().ClientID)
				row.Remedy += "; if the client has vanished, " + command + " frees its messages"
				row.Commands = append(row.Commands, command)
			}
		case row.Reason == message.InFlight &&
			row.consumer.PassedOver(queueOf(row.consumer, x.named)) > 0:
			row.Remark = "it acknowledges later messages, but has left some for more than a minute"
			row.Remedy = "make the consumer acknowledge or reject every message, also after an error; if" +
				" some take that long, set backlogWarningAge in the policyEntry"
		case row.Reason == message.NoCredit && p.Silence == 0 && row.Protocol == conn.AMQP &&
			!row.consumer.HasFinishedAny():
			row.Remedy += "; in a JMS application, check that it calls Connection.start()"
		case p.PerSecond > 0 || tooSlow && p.Silence > 0:
			row.Working, row.Remedy = true, ""
		}
	}
}

// mayNotBeStarted reports whether a consumer may be that of a JMS connection which was never
// started. Such a client fills its prefetch, and passes nothing to the application.
func mayNotBeStarted(c *consumer.Consumer) bool {
	return c.Conn().Remote.Protocol == conn.OpenWire && !c.HasFinishedAny()
}

// queueOf returns the queue from which a consumer of a destination gets its messages.
func queueOf(c *consumer.Consumer, named *dest.Destination) *dest.Destination {
	if sub := c.Durable(); sub != nil {
		return sub.Dest
	}
	return named
}
