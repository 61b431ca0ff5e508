package operate

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"hopwire/internal/base/advice"
	"hopwire/internal/base/plural"
	"hopwire/internal/broker/conn"
	"hopwire/internal/broker/inspect"
	"hopwire/internal/broker/traffic"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
)

// normalDelayMs is how long a message may be in flight, or wait for capacity, without being stuck.
const normalDelayMs = 1000

// The weights of the rows of an explanation. The cause is the largest row of the highest weight.
const (
	normal      = iota
	byDesign    // the messages are meant to wait
	consequence // of something on another broker, or of another row
	tooSlow     // consumers work on them
	held        // a consumer has them, and makes no progress
	stuck
	looping  // one message is the cause of the others' wait
	blocking // producers cannot send
)

func weightOf(r *manage.ExplanationRow) int {
	if r.Working {
		return normal // if that takes too long, a row of CONSUMERS_TOO_SLOW says so
	}
	weight := stuck
	switch message.Reason(r.Reason) {
	case message.MemoryFull, message.StoreFull, message.StoreUnavailable, message.TempFull,
		message.SchedulerFull, message.DestinationFull, message.DuplicateIDsFull:
		if r.FlowControl && r.Reason == string(message.MemoryFull) && r.SinceMs < normalDelayMs {
			return consequence // flow control in a busy queue
		}
		return blocking
	case message.Scheduled, message.Expired:
		return byDesign
	case message.RedeliveryLoop:
		return looping
	case message.SimilarName:
		return consequence // a guess, which any message that does wait for these consumers outweighs
	case message.RemoteWindowFull, message.OtherRoute, message.Committing, message.WindowFull,
		message.Rerouting, message.GroupOwned, message.ExclusiveOwned, message.LocalConsumerPresent,
		message.RemoteBusy, message.Isolated, message.GroupElsewhere:
		weight = consequence
	case message.ConsumersTooSlow:
		weight = tooSlow
	case message.InFlight, message.InTransaction, message.LinkFull, message.NoCredit:
		weight = held
		if r.Reason == string(message.InFlight) && r.Address == "" {
			weight = consequence // a bridge has them
		}
	default:
		return weight
	}
	if r.SinceMs < normalDelayMs {
		return normal
	}
	return weight
}

// Diagnose returns the main reason why the messages of a destination wait, or nil if none do. It
// takes the state of the destination on each broker, also on those that do not have it.
func Diagnose(brokers []Whereabouts) *Cause { return diagnose(brokers, true) }

// DiagnoseBacklog is Diagnose without the blocked sends, which a backlog may cause.
func DiagnoseBacklog(brokers []Whereabouts) *Cause { return diagnose(brokers, false) }

func diagnose(brokers []Whereabouts, withSends bool) *Cause {
	d := diagnosis{byName: map[string]*Whereabouts{}}
	weight := normal
	for i := range brokers {
		w := &brokers[i]
		d.byName[w.Broker] = w
		if w.ConsumerCount > 0 {
			d.consuming = append(d.consuming, w.Broker)
		}
		if w.Explanation == nil {
			continue
		}
		for j := range w.Explanation.Rows {
			row := &w.Explanation.Rows[j]
			if row.FlowControl && !withSends {
				continue
			}
			x := weightOf(row)
			if row.Reason == string(message.ReplayOff) && slices.ContainsFunc(w.Consumers, takesAll) {
				x = consequence // of that consumer's speed: the messages need not go back
			}
			if x > weight || x == weight && x > normal && row.Count > d.row.Count {
				weight, d.at, d.row = x, w, row
			}
		}
	}
	if weight == normal {
		return nil
	}
	d.noteMissingAdvisories()
	return d.cause()
}

// noteMissingAdvisories corrects the bridges to brokers without advisories. The accepting half of a
// duplex bridge cannot tell such a peer from one that has no consumer.
func (d *diagnosis) noteMissingAdvisories() {
	for _, w := range d.byName {
		for i := 0; w.Explanation != nil && i < len(w.Explanation.Ways); i++ {
			way := &w.Explanation.Ways[i]
			peer := d.byName[way.Peer]
			if peer != nil && peer.NoAdvisories && way.Reason == string(message.NoDemand) {
				way.Reason = string(message.DemandUnseen)
				way.Text = "advisorySupport is off on " + way.Peer
			}
		}
	}
}

// cause describes the chosen row.
func (d *diagnosis) cause() *Cause {
	c := &Cause{Broker: d.at.Broker, Count: d.row.Count, Reason: d.row.Reason, Fix: d.row.Releases,
		Commands: d.row.Commands.All()}
	if d.row.Peer != "" {
		c.WaitsFor = Wait{For: ForBridge, Subject: d.row.Peer}
	}
	if d.row.Reason == string(message.SimilarName) {
		c.WaitsFor = Wait{For: ForDestination, Subject: d.row.Who}
	}
	if d.row.Address != "" || d.row.Peer != "" { // The label of a client or a bridge has ids.
		c.Plain = clauseOf(d.row) + " (" + d.plainHolder() + ")"
		if d.row.Reason == string(message.InFlight) {
			c.Plain = joinClauses(c.Plain, "; ", d.row.Remark)
		}
	}
	summary := clauseOf(d.row) + d.holder()
	if holders, count := d.holdersAlike(); holders > 1 {
		c.Count = count
		summary = fmt.Sprintf("%s; %d consumers hold them, and the one with the most has %d%s",
			"they are "+message.Reason(d.row.Reason).Words(), holders, d.row.Count, d.holder())
	}
	switch reason := message.Reason(d.row.Reason); {
	case reason == message.NoConsumer && d.row.Who == "":
		d.withoutSubscriber(c)
	case d.isBehindStalledLink():
		d.blameStalledLink(c)
	case reason == message.InFlight && d.row.Address != "":
		d.unacknowledged(c, summary)
	case reason == message.ReplayOff && d.row.Remark != "":
		c.summarize(d.consumersAre() + "the messages came from there and may not go back")
		c.Fix = cmp.Or(d.row.Fix, c.Fix)
	default:
		c.summarize(summary)
		c.addDetails("; ", d.row.Remark)
	}
	switch message.Reason(c.Reason) {
	case message.ReplayOff, message.RateLimit, message.MemoryFull, message.StoreFull,
		message.TempFull, message.SchedulerFull:
		c.addStep("a change in the file takes effect when you " + manage.RestartAdvice(c.Broker))
	case message.DestinationFull:
		c.addStep("unless the broker reloads its file, then " + manage.RestartAdvice(c.Broker))
	}
	return c
}

// holdersAlike counts the consumers on the chosen row's broker that hold messages as its consumer
// does, and their messages. Both include the chosen row.
func (d *diagnosis) holdersAlike() (holders int, count int64) {
	isHeld := d.row.Reason == string(message.InFlight) || d.row.Reason == string(message.InTransaction)
	if !isHeld || d.row.Address == "" {
		return 0, 0
	}
	rows := d.at.Explanation.Rows
	for i := range rows {
		if r := &rows[i]; r == d.row || (r.Reason == d.row.Reason && r.Address != "" && !r.Working) {
			holders++
			count += r.Count
		}
	}
	return holders, count
}

// clauseOf returns the reason of a row in words that can follow "because".
func clauseOf(row *manage.ExplanationRow) string {
	reason := message.Reason(row.Reason)
	switch reason {
	case message.NoConsumer:
		return "there is no consumer"
	case message.RedeliveryLoop:
		return "it keeps being redelivered, and may crash its consumer"
	case message.ClockSkew:
		return plural.Form(row.Count, "it", "they") + " had expired on arrival"
	case message.InDoubt:
		return "the peer has not confirmed what was forwarded, which is in doubt"
	case message.SimilarName, message.BeforeSubscription:
		return plural.Form(row.Count, "it was ", "they were ") + reason.Words()
	case message.InFlight, message.InTransaction, message.Uncommitted, message.Scheduled,
		message.Committing, message.NotTarget:
		return plural.Form(row.Count, "it is ", "they are ") + reason.Words()
	}
	return cmp.Or(reason.Words(), row.Reason)
}

// Sentence says how many messages wait and why, without a full stop. where follows "messages".
func (c *Cause) Sentence(where string) string {
	subject, verb := plural.Of(c.Count, "message"), plural.Form(c.Count, "waits", "wait")
	switch reason := message.Reason(c.Reason); {
	case c.Withheld:
		subject, verb = "the messages", "do not arrive"
	case c.Unseen:
		subject, verb = "any messages", "stay there"
	case reason == message.ClockSkew:
		verb = plural.Form(c.Count, "was", "were") + " not delivered"
	case reason == message.SimilarName, reason == message.Uncommitted:
		verb = plural.Form(c.Count, "does", "do") + " not arrive"
	}
	because := " because " // unless that would repeat the word; nothing else depends on this
	if strings.Contains(c.Text, " because ") {
		because = ": "
	}
	return subject + where + " " + verb + because + c.Text
}

// addStep appends a clause to the fix, unless it is empty.
func (c *Cause) addStep(clause string) {
	if clause != "" {
		c.Fix += "; " + clause
	}
}

// CutOff is a broker that has not answered, and whose messages cannot reach the others.
type CutOff struct {
	Broker string
	Reason message.Reason // NotIncluded or BridgeDown
	From   string         // for BridgeDown, the broker at the bridge's other end
}

// Consumers count as getting nothing if they have consumed nothing for starvedMs. With more than
// maxCutOff brokers to choose from, as on a hub, naming one would be a guess.
const (
	starvedMs = 60_000
	maxCutOff = 3
)

// DiagnoseSilence returns why consumers get nothing although no messages wait on the brokers that
// have answered, or nil.
func DiagnoseSilence(brokers []Whereabouts, cutOff []CutOff) *Cause {
	if len(cutOff) == 0 || len(cutOff) > maxCutOff {
		return nil
	}
	d := diagnosis{at: &Whereabouts{}}
	for i := range brokers {
		w := &brokers[i]
		if w.Size > 0 || w.Explanation != nil && slices.ContainsFunc(w.Explanation.Departures,
			func(x manage.Departure) bool {
				return x.How == string(traffic.Consumed) && x.LastAgoMs < starvedMs
			}) {
			return nil
		}
		if w.ConsumerCount > 0 {
			d.consuming = append(d.consuming, w.Broker)
		}
	}
	if len(d.consuming) == 0 {
		return nil
	}
	x := cutOff[0]
	c := &Cause{Broker: x.Broker, Reason: string(x.Reason), Unseen: true}
	if x.Reason == message.BridgeDown {
		c.summarize(d.consumersAre() + "the bridge between " + x.Broker + " and " + x.From + " is down")
		c.Fix = restoreBridge(x.Broker, "")
		return c
	}
	c.summarize(d.consumersAre() + "the network connector of " + x.Broker +
		" does not include the destination")
	c.Fix = "in the file of " + x.Broker + ", add it to dynamicallyIncludedDestinations or remove it" +
		" from excludedDestinations; hopwire explain on " + x.Broker + " counts the messages and" +
		" gives all steps"
	return c
}

// restoreBridge is the fix for a bridge that is down, if it is unknown what has become of the peer.
func restoreBridge(peer, connector string) string {
	return "start " + peer + "; if it runs, start the network connector with " +
		startCommand(peer, connector) + ", or check the network"
}

// startCommand starts a network connector. Its name is "" if it is unknown.
func startCommand(broker, connector string) string {
	return "hopwire connector start --broker " + advice.Argument(broker) + " " +
		advice.Argument(cmp.Or(connector, "NAME"))
}

// summarize begins the text.
func (c *Cause) summarize(summary string) { c.Text, c.Summary = summary, summary }

// addDetails appends a clause to the text, unless it is empty.
func (c *Cause) addDetails(separator, clause string) {
	if clause == "" {
		return
	}
	if c.Details != "" {
		c.Details += separator
	}
	c.Text, c.Details = c.Text+separator+clause, c.Details+clause
}

func takesAll(k Consumer) bool { return k.Selector == "" && !k.Browser && k.Subscription == "" }

type diagnosis struct {
	byName    map[string]*Whereabouts
	consuming []string // the brokers that have consumers
	at        *Whereabouts
	row       *manage.ExplanationRow
	hops      map[string]int // the number of bridges to each broker that obstacle has reached
}

// holder returns the subscriber of a row in parentheses, after a space, or "".
func (d *diagnosis) holder() string {
	row := d.row
	who := row.Who
	// The ids that a client library generates are long, and tell an operator nothing.
	for i := range d.at.Consumers {
		k := &d.at.Consumers[i]
		if strings.HasPrefix(k.ClientID, "ID:") && who == "consumer "+k.ID+" of client "+k.ClientID {
			who = joinClauses("a consumer", " of user ", k.User)
		}
	}
	if row.Address != "" {
		who += " at " + row.Place()
	}
	if row.Selector != "" {
		who += fmt.Sprintf(", selector %.200q", row.Selector)
	}
	if who == "" {
		return ""
	}
	return " (" + who + ")"
}

// plainHolder names the client or the bridge of a row without any id.
func (d *diagnosis) plainHolder() string {
	if d.row.Peer != "" {
		return "the bridge to " + d.row.Peer
	}
	return "a client at " + d.row.Place()
}

// consumersAre returns the beginning of a sentence that says where else consumers are, or "".
func (d *diagnosis) consumersAre() string { return d.whereAre("consumers") }

func (d *diagnosis) whereAre(noun string) string {
	const most = 3
	names := slices.DeleteFunc(slices.Clone(d.consuming),
		func(name string) bool { return name == d.at.Broker })
	if len(names) == 0 {
		return ""
	}
	text := strings.Join(names[:min(len(names), most)], ", ")
	if len(names) > most {
		text += fmt.Sprintf(" and %d more", len(names)-most)
	}
	return "the " + noun + " are on " + text + ", but "
}

// unacknowledged describes a consumer that holds messages.
func (d *diagnosis) unacknowledged(c *Cause, summary string) {
	idle := slices.IndexFunc(d.at.Consumers, func(k Consumer) bool {
		return k.Unacknowledged == 0 && takesAll(k)
	})
	isQueue := strings.HasPrefix(d.at.Explanation.Destination.Name, "queue:")
	switch {
	case d.row.Group != "": // no prefetch would give these messages to another consumer
		summary += fmt.Sprintf(", and it owns the message group %.200q", d.row.Group)
	case idle >= 0 && d.row.Count > 1 && isQueue:
		summary += ", while consumer " + d.at.Consumers[idle].ID + " is idle"
		c.Fix += "; to share the messages, lower its prefetch (" +
			inspect.PrefetchOfOne(conn.Protocol(d.row.Protocol)) + ")"
	}
	c.summarize(summary)
	c.addDetails("; ", d.row.Remark)
}

// withoutSubscriber finds out why a queue has neither a consumer nor a bridge that subscribes.
func (d *diagnosis) withoutSubscriber(c *Cause) {
	x := d.at.Explanation
	denial := d.deniedConsumer()
	at, way, reached := d.obstacle(d.at)
	switch name := x.Destination.Name; {
	case len(d.consuming) == 0 && isDeadLetterQueue(name):
		c.summarize("they are dead letters, and there is no consumer")
		queue, _ := message.ParseDestination(name, message.Queue)
		argument := advice.Argument(inspect.ShortName(queue))
		c.Commands = []string{"hopwire dead-letters " + argument, "hopwire retry " + argument,
			"hopwire purge " + argument}
		c.Fix = c.Commands[0] + " says where they came from and why they failed; " + c.Commands[1] +
			" sends them back, and " + c.Commands[2] + " deletes them"
	case way != nil && way.Reason == string(message.NotIncluded) && len(d.consuming) == 0 &&
		d.othersLike(at, way) > 0:
		// The lists divide the destinations among the peers, so this one may belong to an absent peer.
		c.Reason = way.Reason
		c.summarize(fmt.Sprintf("there is no consumer, and the lists of %d bridges of %s do not"+
			" include it", d.othersLike(at, way)+1, at))
		c.Fix = "if the consumer's broker is stopped, start it; otherwise add the destination to" +
			" dynamicallyIncludedDestinations of the connector to that broker"
	case d.blameSilentDemand(c):
	case way != nil:
		d.blameWay(c, at, way, "consumers")
	case d.consumersAre() != "":
		c.Reason = string(message.OneWay)
		c.summarize(d.consumersAre() + "no bridge leads there from " + c.Broker)
		c.Fix = `add a <networkConnector> in that direction, or set duplex="true"; see hopwire map`
		if slices.ContainsFunc(d.consuming, func(name string) bool { return reached[name] }) {
			c.Reason = string(message.NoDemand)
			c.summarize(d.consumersAre() + "their demand does not reach " + c.Broker)
			c.Fix = "raise networkTTL on each network connector of the path, and check its lists"
		}
	case denial != nil:
		c.Reason, c.Fix = string(message.AccessDenied), denial.Releases
		c.summarize("there is no consumer, and user " + cmp.Or(denial.User, "(anonymous)") +
			" may not " + denial.What)
	case len(x.Advice) > 0:
		c.summarize("there is no consumer")
		c.addDetails(": ", x.Advice[0].Text)
		c.Fix = cmp.Or(x.Advice[0].Fix, c.Fix)
	case len(d.byName) > 1:
		c.summarize("there is no consumer on any of the " + plural.Of(len(d.byName), "broker") +
			" that answered")
	default:
		c.summarize("there is no consumer")
	}
}

// deniedConsumer returns a refusal to let a client consume on any broker, or nil.
func (d *diagnosis) deniedConsumer() *manage.Refusal {
	for _, name := range append([]string{d.at.Broker}, slices.Sorted(maps.Keys(d.byName))...) {
		x := d.byName[name].Explanation
		for i := 0; x != nil && i < len(x.Refused); i++ {
			if r := &x.Refused[i]; r.Right == manage.ReadPermission && !r.IsBridge {
				return r
			}
		}
	}
	return nil
}

func isDeadLetterQueue(name string) bool {
	d, _ := message.ParseDestination(name, message.Queue)
	return inspect.IsDeadLetterQueue(d)
}
