package inspect

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"

	"hopwire/internal/base/advice"
	"hopwire/internal/base/plural"
	"hopwire/internal/broker/conn"
	"hopwire/internal/broker/consumer"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/queue"
	"hopwire/internal/broker/txn"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// This file has the causes that no dispatch decision shows, because they lie in the past, in
// another destination or in a client.

// addLoop adds the row of a message that keeps coming back. Another row counts it too.
func (x *explainer) addLoop(e *queue.Entry) *ExplainRow {
	row := x.add(message.RedeliveryLoop, x.durableLabel(), e)
	id := e.Message.ID.String()
	row.Remark = fmt.Sprintf("message %s was delivered %d times and never acknowledged", id,
		e.Redelivery)
	forGood := "with maxDeliveryAttempts in the policyEntry, the broker does so itself"
	// maxDeliveryAttempts counts only the deliveries that end with their connection.
	s := x.lastReturn(x.d.Name)
	if s != nil && e.Retries > 0 {
		row.Remark = fmt.Sprintf("it is message %s; %s gave messages back %s: %s", id,
			clientOf(s), HowOften(s, x.now), s.Text)
		forGood = cmp.Or(s.Fix, s.Reason.Releases())
		row.Remedy = forGood
	} else if s != nil {
		row.Remark = clientOf(s) + " was the last to give messages back; " + row.Remark
	}
	if x.d.IsPlainQueue() && x.d.Durable == nil {
		name := x.d.Name.Name
		from, to := advice.Argument(ShortName(x.d.Name)), advice.Argument("queue://"+name+".held")
		steps := []string{"hopwire pause " + from}
		// A JMS client keeps a message that it retries, and a message in flight cannot be moved.
		if c, isHeld := e.Owner.(*consumer.Consumer); isHeld && e.Held() && e.Retries > 0 {
			steps = append(steps, "hopwire disconnect "+advice.Argument(c.Conn().ClientID))
		}
		steps = append(steps, "hopwire move "+from+" "+to+" --id="+advice.Argument(id))
		row.Remedy = "set the message aside with " + strings.Join(steps, ", ") + " and " +
			resumeCommand(x.d.Name) + "; " + forGood
		row.Commands = slices.Concat(steps, []string{resumeCommand(x.d.Name)})
	}
	return row
}

// ShortName returns a destination as the user would type it in a command.
func ShortName(d message.Destination) string {
	if d.Kind == message.Queue && !strings.ContainsAny(d.Name, "/:") &&
		!strings.HasPrefix(d.Name, "-") {
		return d.Name
	}
	return d.String()
}

// addUncommitted adds the row of the messages that an open transaction has sent.
func (x *explainer) addUncommitted(u txn.Uncommitted) *ExplainRow {
	row := x.row(message.Uncommitted, "transaction "+u.ID.String()+" of client "+u.Conn.ClientID)
	row.Count = u.Count
	row.Address = u.Conn.Remote.Address
	row.Member = u.Conn.Remote.Member
	row.Protocol = u.Conn.Remote.Protocol
	row.Working = u.Idle < maxWait && u.Age < longTransaction
	row.Remark = "its first message was sent " + Roughly(u.Age) + " ago"
	row.Remedy = "make the producer commit, " + termsOf(row.Protocol).commit +
		"; closing its connection would discard the messages"
	if u.ID.XA {
		row.Remedy = "find out why the transaction manager has not completed the transaction; closing" +
			" the connection would discard the messages"
	}
	return row
}

// preparedHint says that prepared XA branches have sent messages to a destination.
func (x *explainer) preparedHint(name message.Destination) []advice.Advice {
	branches, oldest := x.Transactions.PreparedSendersTo(name)
	if branches == 0 || oldest < maxWait {
		return nil
	}
	return []advice.Advice{{Text: plural.Of(branches, "prepared XA transaction") +
		plural.Form(branches, " withholds", " withhold") + " messages for this destination, for up to " +
		Roughly(oldest),
		Fix: "start the transaction manager, which completes them; hopwire transactions lists them"}}
}

// terms are the words of one protocol for what advice refers to.
type terms struct{ prefetchOfOne, acknowledge, commit string }

func termsOf(protocol conn.Protocol) terms {
	switch protocol {
	case conn.STOMP:
		return terms{"activemq.prefetchSize:1 in SUBSCRIBE", "with ACK frames", "with a COMMIT frame"}
	case conn.AMQP:
		return terms{"a link credit of 1, which is jms.prefetchPolicy.all=1 in Qpid JMS",
			"by settling them", "by discharging the transaction, which is Session.commit() in Qpid JMS"}
	case conn.MQTT:
		return terms{"a Receive Maximum of 1, in MQTT 5", "with PUBACK or PUBCOMP", ""}
	}
	return terms{"jms.prefetchPolicy.queuePrefetch=1", "", "which is Session.commit() in JMS"}
}

// PrefetchOfOne says how a client of a protocol asks for one message at a time.
func PrefetchOfOne(protocol conn.Protocol) string { return termsOf(protocol).prefetchOfOne }

// inTermsOf adds to a fix how a client of a protocol acknowledges.
func inTermsOf(protocol conn.Protocol, fix string) string {
	const general = "acknowledge its messages"
	if how := termsOf(protocol).acknowledge; how != "" {
		return strings.Replace(fix, general, general+" "+how, 1)
	}
	return fix
}

// numberComparison matches a name in a selector that is compared with a number.
var numberComparison = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`(?i)([\pL_$][\pL\pN_$]*)\s*(?:[<>=]+|(?:not\s+)?between\s)\s*[-+.]?\d`)
})

// explainStringProperty says so if a selector compares a number with a string that holds one.
func explainStringProperty(row *ExplainRow, m *message.Message) {
	const convert = "convert_string_expressions:"
	if strings.HasPrefix(row.Selector, convert) {
		return
	}
	for _, match := range numberComparison().FindAllStringSubmatch(row.Selector, maxSimilar) {
		value, _ := m.Property(match[1])
		text, isString := value.(string)
		if _, err := strconv.ParseFloat(text, 64); isString && err == nil {
			row.Remark = fmt.Sprintf("the property %s is the string %.40q, and the selector compares it"+
				" with a number", match[1], text)
			row.Remedy = "send the property as a number, or begin the selector with " + convert
			return
		}
	}
}

// A destination without subscribers fills the store once it holds one part in fillDivisor of what
// the store can hold.
const fillDivisor = 10

// storeCapacity returns the bytes that the store can hold, or 0 if that is unknown.
func (in *Inspector) storeCapacity() int64 {
	space, limit := in.Journal.Storage().Space(), in.Ingress.StoreLimitBytes()
	if space.FreeBytes < 0 {
		return limit
	}
	onDisk := space.UsedBytes + max(0, space.FreeBytes-space.ReserveBytes)
	return min(onDisk, cmp.Or(limit, onDisk))
}

func (j *judge) fillsStore(d *dest.Destination) bool {
	const leastBytes = 1 << 10 // spares the smallest destinations a look at the store
	stored := d.StoredBytes()
	if stored < leastBytes {
		return false
	}
	if j.capacity == 0 {
		j.capacity = j.storeCapacity()
	}
	return j.capacity > 0 && stored >= j.capacity/fillDivisor
}

func storeShare(d *dest.Destination) string {
	return "they take " + plural.Bytes(d.StoredBytes()) + " of the store"
}

// storeUsers names the queues and durable subscriptions that take most of the store, and says how
// to free what the largest takes.
func (j *judge) storeUsers() advice.Advice {
	if j.users != nil {
		return *j.users
	}
	j.users = &advice.Advice{}
	least := max(1, j.Journal.Storage().Space().UsedBytes/minShareDivisor)
	var users []*dest.Destination
	for _, d := range j.Dests.All() {
		if hasMessages(d) && d.StoredBytes() >= least {
			users = append(users, d)
		}
	}
	if len(users) == 0 {
		return *j.users
	}
	slices.SortStableFunc(users, func(x, y *dest.Destination) int {
		return cmp.Compare(y.StoredBytes(), x.StoredBytes())
	})
	var texts []string
	for _, d := range users[:min(len(users), maxDestinationsNamed)] {
		texts = append(texts, j.storeUser(d)+" ("+plural.Bytes(d.StoredBytes())+")")
	}
	j.users.Text = "the store is used by " + strings.Join(texts, "; ")
	j.users.Fix = freeingFix(users[0])
	j.largestUser = users[0]
	return *j.users
}

// storeUser names a queue or a durable subscription.
func (j *judge) storeUser(d *dest.Destination) string {
	name := d.Name.String()
	if sub := d.Durable; sub != nil {
		name = "durable subscription " + sub.String() + " on " + name
		if sub.IsOffline() {
			name += ", offline for " + Roughly(j.now-sub.Since)
		}
	}
	return name
}

// freeingFix says how to take the messages of a queue or durable subscription out of the store.
func freeingFix(d *dest.Destination) string {
	sub := d.Durable
	switch {
	case sub == nil:
		return "consume messages from " + d.Name.String()
	case sub.Key.IsProxy():
		return "let the bridge forward the messages of durable subscription " + sub.String()
	case !sub.IsOffline():
		return "speed up the subscriber of durable subscription " + sub.String()
	}
	return offlineFix(sub)
}

// freeingCommands returns the command lines that freeingFix may have. d may be nil.
func freeingCommands(d *dest.Destination) []string {
	if d == nil || d.Durable == nil || !d.Durable.IsOffline() || d.Durable.Key.IsProxy() {
		return nil
	}
	return []string{removeCommand(d.Durable)}
}

func removeCommand(sub *dest.Durable) string {
	client, name := advice.Argument(sub.Key.ClientID), advice.Argument(sub.Key.Name)
	if strings.HasPrefix(sub.Key.ClientID, "-") || strings.HasPrefix(sub.Key.Name, "-") {
		client = "-- " + client // they are no flags
	}
	return "hopwire remove-durable " + client + " " + name
}

func offlineFix(sub *dest.Durable) string {
	if sub.IsPart {
		return "reconnect the durable subscriber; these are messages of its subscription, which is moving"
	}
	if sub.Elsewhere {
		return "connect a member of the shared subscription, here or on a bridged broker (if it is gone" +
			" for good, " + removeCommand(sub) + " on each broker deletes it with its messages)"
	}
	if strings.HasPrefix(sub.Key.Name, network.PartPrefix) {
		// An MQTT subscription keeps this name if its usual one was in use during a move.
		return "reconnect the device; despite its name, this is the device's own subscription (only if" +
			" the device is gone for good, " + removeCommand(sub) + " deletes it with its messages)"
	}
	if sub.SeenOn != "" {
		return "its client id has connected to broker " + sub.SeenOn + "; " +
			message.ClientsUnknown.Releases() + " (hopwire list namesakes counts the messages that" +
			" nobody has consumed; unless the client id belongs to another site, " + removeCommand(sub) +
			" deletes the subscription with all its messages)"
	}
	return "reconnect the durable subscriber (if it is gone for good, " + removeCommand(sub) +
		" deletes the subscription with its messages)"
}
