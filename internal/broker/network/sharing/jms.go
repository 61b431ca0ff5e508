package sharing

import (
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"hopwire/internal/broker/access"
	"hopwire/internal/broker/conn"
	"hopwire/internal/broker/dest"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/domain/policy"
)

// This file has what JMS adds to a group: one topic and selector for each name, and unsubscribing.

const (
	// maxDefinitionBytes limits the name, topic and selector of a group, as JSON, so that a
	// routesCommand has room for routes too.
	maxDefinitionBytes = maxCommandBytes - 10_000
	// maxEndsSeen limits the remembered ids of unsubscribes. Their duplicates arrive within moments.
	maxEndsSeen = 10_000
	// An unsubscribe waits up to leaveWait to hear that the members on other brokers have left, and
	// checks every leavePoll. The client may have closed those members just before.
	leaveWait = 2 * time.Second
	leavePoll = 10 * time.Millisecond
)

// endCommand says that a client has unsubscribed a group.
type endCommand struct {
	Group string `json:"group"`
	// ID lets each broker execute the command once. A second copy, which has come by a longer path,
	// could end a subscription that was created again meanwhile.
	ID string `json:"id"`
}

// CheckMember implements dest.Sharing. As for any durable subscription, the error for a
// subscription in use has the kind NotFound, which clients see as a plain JMSException.
func (t *Table) CheckMember(info *message.ConsumerInfo, r *access.Permissions) error {
	name := info.SubscriptionName
	id := network.JMSSubscriptionOf(name)
	if id == "" {
		return nil
	}
	if err := checkDefinition(id, info); err != nil {
		return err
	}
	// The group keeps messages while nobody is connected, so it cannot filter them by its members'
	// permissions. Each member must therefore be allowed to read the whole topic or wildcard.
	if !r.HasAll(access.Read, []string{info.Destination.Name}) {
		return r.DenyStored("join shared subscription "+string(id), info.Destination,
			"each member needs permission to read all that the wildcard matches")
	}
	if g := t.byName[name]; g != nil && g.hasMembers() {
		return nil // after a partition, the name may also be in use with another topic or selector
	}
	for _, other := range t.byJMS[id] {
		if other.name == name {
			continue
		}
		if err := other.sub.CheckDelete(r); err != nil {
			return err
		}
		if other.hasMembers() {
			return message.Errorf(message.NotFound, "shared subscription %s is in use with another topic"+
				" or selector: %s; close its consumers on all brokers first", id, other.definition())
		}
	}
	return nil
}

func checkDefinition(id network.JMSSubscription, info *message.ConsumerInfo) error {
	name, topic := info.SubscriptionName, info.Destination
	c := routesCommand{Group: name, Topic: topic.Name, Selector: info.Selector}
	switch {
	case name != id.GroupName(topic, info.Selector):
		return message.Errorf(message.Protocol, "the name %.80q is reserved for JMS over AMQP", name)
	case topic.IsComposite():
		return message.Errorf(message.InvalidDestination, "a shared subscription needs one topic or"+
			" wildcard, and %.200s is a list", topic)
	case info.NoLocal:
		return message.Errorf(message.Protocol, "a shared subscription cannot have noLocal")
	case !validName(name) || len(encode(c)) > maxDefinitionBytes:
		return message.Errorf(message.Limit, "the name of a shared subscription may have %d bytes, and"+
			" %d with its topic and selector", maxNameBytes, maxDefinitionBytes)
	}
	return nil
}

func (g *group) definition() string {
	if selector := g.sub.Dest.Record.Selector; selector != "" {
		return fmt.Sprintf("%s where %.200s", g.topic(), selector)
	}
	return g.topic().String()
}

// hasMembers reports whether a member is connected here, or to a broker that can be reached.
func (g *group) hasMembers() bool { return len(g.members.all) > 0 || len(g.lenders) > 0 }

// replaceOthers ends the groups that have the JMS name of g, but another topic or selector. A group
// that cannot end now is tried again when the next member connects.
func (g *group) replaceOthers(by *access.Permissions) {
	if !g.jms.IsDurable() {
		return
	}
	for _, other := range slices.Clone(g.t.byJMS[g.jms]) {
		if other != g && other.sub.MayDelete(by) && other.checkEnd() == nil {
			other.endEverywhere("was replaced because its topic or selector changed")
		}
	}
}

// Find returns the durable subscription of a JMS shared subscription, or nil. If the name exists
// with several topics or selectors, Find prefers a subscription that has members.
func (t *Table) Find(id network.JMSSubscription) *dest.Durable {
	all := t.byJMS[id]
	if len(all) == 0 {
		return nil
	}
	return all[max(0, slices.IndexFunc(all, (*group).hasMembers))].sub
}

// Unsubscribe executes a message.SharedUnsubscribe, and answers when the removal from this broker
// is durable.
func (t *Table) Unsubscribe(c *conn.Conn, cmd *message.RemoveSubscriptionInfo) {
	t.unsubscribeBy(t.Runtime.Mono()+leaveWait, c, cmd)
}

// unsubscribeBy retries an unsubscribe until the deadline, while only remote members prevent it.
func (t *Table) unsubscribeBy(deadline time.Duration, c *conn.Conn,
	cmd *message.RemoveSubscriptionInfo) {
	id := network.JMSSubscriptionOf(cmd.SubscriptionName)
	err := t.unsubscribe(c, id)
	isInUse := message.KindOf(err) == message.NotFound
	switch {
	case err == nil:
		t.Journal.WhenDurable(func() { c.Answer(cmd, nil) })
	case isInUse && !t.hasLocalMembers(id) && t.Runtime.Mono() < deadline:
		t.Runtime.After(leavePoll, func() { t.unsubscribeBy(deadline, c, cmd) })
	default:
		c.Answer(cmd, err)
	}
}

func (t *Table) hasLocalMembers(id network.JMSSubscription) bool {
	return slices.ContainsFunc(t.byJMS[id], func(g *group) bool { return len(g.members.all) > 0 })
}

func (t *Table) unsubscribe(c *conn.Conn, id network.JMSSubscription) error {
	if err := c.CheckOpen(c.ID); err != nil {
		return err
	}
	all := slices.Clone(t.byJMS[id])
	if len(all) == 0 {
		return message.Errorf(message.InvalidDestination, "there is no shared subscription %.200s", id)
	}
	for _, g := range all {
		if err := g.sub.CheckDelete(c.Permissions); err != nil {
			return err
		}
		if err := g.checkEnd(); err != nil {
			return err
		}
	}
	for _, g := range all {
		g.endEverywhere("was unsubscribed by its client")
	}
	return nil
}

// checkEnd returns why a client may not end the group now, or nil.
func (g *group) checkEnd() error {
	switch {
	case g.hasMembers():
		return message.Errorf(message.NotFound, "shared subscription %s is in use; close its consumers"+
			" on all brokers first", g.jms)
	case slices.ContainsFunc(g.routes, func(p path) bool { return p.Down }):
		// The unreachable broker may have members. Even without any, it would recreate the group later.
		return message.Errorf(message.IllegalState, "shared subscription %s is also on a broker that"+
			" cannot be reached; unsubscribe when the bridges are up", g.jms)
	}
	return nil
}

func (g *group) endEverywhere(why string) {
	rt := g.t.Runtime
	id := fmt.Sprint(rt.ID, " ", rt.Wall(), " ", g.number)
	g.end(endCommand{Group: g.name, ID: id}, why)
}

// end passes an unsubscribe on to the peers, and removes the group here. The command takes the same
// links as the member routes, so the routes of a later subscription cannot overtake it.
func (g *group) end(c endCommand, why string) {
	t := g.t
	if t.endsSeen == nil || len(t.endsSeen) == maxEndsSeen {
		t.endsSeen = map[string]bool{}
	}
	t.endsSeen[c.ID] = true
	for _, l := range t.greeted {
		if validName(g.name) && g.isVisibleOn(l) {
			l.Send(kindEnd, string(encode(c)))
		}
	}
	if len(g.members.all) > 0 {
		return // a member has connected meanwhile, which creates the subscription again
	}
	g.sub.Remove(message.Unsubscribed, why)
	t.Dests.SpaceFreed()
}

// onEnd executes a peer's endCommand. It ignores a peer that may not read all of the group's topic,
// just as a client needs that permission to unsubscribe.
func (t *Table) onEnd(l *link, body string) bool {
	var c endCommand
	if !l.Forwards || json.Unmarshal([]byte(body), &c) != nil || len(c.ID) > maxNameBytes {
		return false
	}
	g := t.byName[c.Group]
	if g == nil || g.sub == nil || !g.jms.IsDurable() || t.endsSeen[c.ID] {
		return true
	}
	if l.carriesAll(g.topic()) {
		g.end(c, "was unsubscribed on or behind broker "+l.PeerName)
	}
	return true
}

// carriesAll reports whether the link's lists and its user's permissions leave out no part of a
// topic.
func (l *link) carriesAll(topic message.Destination) bool {
	all := []string{topic.Name}
	excludesPart := slices.ContainsFunc(l.Terms.Excluded, func(x message.Destination) bool {
		return policy.Overlap(x, topic)
	})
	return !excludesPart && slices.Contains(l.permitted(all, topic), topic.Name)
}
