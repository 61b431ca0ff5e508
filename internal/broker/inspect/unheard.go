package inspect

import (
	"cmp"
	"slices"
	"time"

	"hopwire/internal/base/advice"
	"hopwire/internal/base/plural"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/traffic"
	"hopwire/internal/domain/message"
)

// This file finds topics whose subscribers miss messages although no message is stuck: the last
// subscriber has gone, or a durable subscriber has a new client id after each restart.

const (
	// lostSubscriberTime is how long the loss of a topic's last subscriber is a notice.
	lostSubscriberTime = 24 * time.Hour
	// Subscriptions are abandoned if minSuccessors of them have begun after the first one's subscriber
	// had left, and the latest of those subscribers has left within abandonedTime.
	minSuccessors = 4
	abandonedTime = 24 * time.Hour
)

// unheardTopics collects those topics during a scan.
type unheardTopics struct {
	deserted  []Failing
	namesakes []*namesakes
	byName    map[subscriptionName]*namesakes
}

type subscriptionName struct {
	topic message.Destination
	name  string
}

// namesakes are the offline durable subscriptions that have one topic and one name.
type namesakes struct {
	subscriptionName
	count, withMessages int
	// These are about those whose first subscriber has never come back.
	beganAt             []time.Duration
	firstLeft, lastLeft time.Duration
}

func (u *unheardTopics) add(j *judge, d *dest.Destination) {
	switch sub := d.Durable; {
	case sub == nil && d.Name.Kind == message.Topic && len(u.deserted) < maxPerReason:
		u.deserted = append(u.deserted, j.lostSubscriber(d)...)
	case sub != nil && sub.IsOffline() && !sub.Key.IsProxy():
		u.addOffline(sub)
	}
}

// lostSubscriber has a notice if a topic keeps dropping messages that a subscriber used to receive.
func (j *judge) lostSubscriber(d *dest.Destination) []Failing {
	if d.Counts.Dequeued == 0 || !d.Unsubscribed() || d.Name.IsAdvisory() {
		return nil
	}
	var taken, dropped series
	for _, x := range d.Traffic.AppendDepartures(nil) {
		switch {
		case x.How == traffic.Consumed, x.How == traffic.Forwarded:
			taken.add(x)
		case x.Exit == traffic.DroppedFor(message.NoConsumer):
			dropped.add(x)
		}
	}
	// A subscriber that reconnects within a moment is not lost.
	isLost := taken.count > 0 && dropped.last-taken.last >= maxWait
	if !isLost || j.now-taken.last > lostSubscriberTime || !dropped.goesOn(j.now) {
		return nil
	}
	return []Failing{{Severity: Notice, Reason: message.NoConsumer, Dest: d.Name,
		Text: "the topic has had no subscriber for " + Roughly(j.now-taken.last) +
			", and has dropped " + plural.Of(dropped.count, "message"),
		Fix: "start the subscriber; only a durable subscription keeps messages while it is away"}}
}

func (u *unheardTopics) addOffline(sub *dest.Durable) {
	key := subscriptionName{sub.Dest.Name, sub.Key.Name}
	n := u.byName[key]
	if n == nil {
		if u.byName == nil {
			u.byName = map[subscriptionName]*namesakes{}
		}
		n = &namesakes{subscriptionName: key}
		u.byName[key] = n
		u.namesakes = append(u.namesakes, n)
	}
	n.count++
	if hasMessages(sub.Dest) {
		n.withMessages++
	}
	if sub.OnlyUseAt > 0 {
		n.beganAt = append(n.beganAt, sub.OnlyUseAt)
		n.firstLeft = min(cmp.Or(n.firstLeft, sub.Since), sub.Since)
		n.lastLeft = max(n.lastLeft, sub.Since)
	}
}

func (u *unheardTopics) findings(now time.Duration) []Failing {
	var abandoned []Failing
	for _, n := range u.namesakes {
		// The subscribers of a fleet, which share a name too, are connected at the same time.
		isConcurrent := func(beganAt time.Duration) bool { return beganAt < n.firstLeft }
		successors := slices.DeleteFunc(n.beganAt, isConcurrent)
		isGrowing := len(successors) >= minSuccessors && now-n.lastLeft <= abandonedTime
		if isGrowing && n.withMessages > 0 && len(abandoned) < maxPerReason {
			abandoned = append(abandoned, n.finding())
		}
	}
	return append(abandoned, u.deserted...)
}

func (n *namesakes) finding() Failing {
	command := "hopwire remove-durable --offline -- " + advice.Argument(n.topic.String()) + " " +
		advice.Argument(n.name)
	return Failing{Severity: Warning, Reason: message.NoConsumer, Dest: n.topic,
		Subscription: n.name, Covers: n.withMessages, Commands: []string{command},
		Text: plural.Of(n.count, "subscription") + " named " + n.name + " have no subscriber, and new" +
			" ones keep appearing",
		Fix: "give the subscriber a client id that stays the same when it restarts; " + command +
			" deletes every offline subscription of this name with its messages, so check the client ids" +
			" that it lists first"}
}
