package config

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
)

// headerNames are what the protocols call the headers of a message, which are no properties.
var headerNames = []string{"JMSMessageID", "JMSCorrelationID", "JMSType", "JMSTimestamp",
	"JMSXGroupID", "JMSXGroupSeq", "message-id", "correlation-id", "receipt", "type"}

// shortWindow is a duplicateWindow that was probably meant as seconds: at most an hour of them.
const shortWindow = 3600 * time.Millisecond

// duplicateWindow binds the attributes of a policyEntry that drop repeated sends.
func (b *builder) duplicateWindow(n *bean, e *policy.Entry) {
	const attribute = "duplicateIdProperty"
	e.DuplicateWindow = n.millis("duplicateWindow")
	property := cmp.Or(n.text(attribute), policy.DefaultIDProperty)
	e.DuplicateIDProperty = property
	if n.bool("sendReusedIdToDLQ") {
		e.ReusedIDs = policy.KeepAllReusedIDs
	} else if n.has("sendReusedIdToDLQ") {
		e.ReusedIDs = policy.DropReusedIDs
	}
	e.ChecksCopiedIDs = !n.bool("deliverCopiedIds")
	isHeader := slices.ContainsFunc(headerNames, func(name string) bool {
		return strings.EqualFold(name, property)
	})
	switch {
	case e.DuplicateWindow == 0 && n.has(attribute):
		b.Risk(n.at(attribute), "this policyEntry has a duplicateIdProperty, but no duplicateWindow").
			So("no repeat is dropped").
			Fix(`add duplicateWindow="600000" to remember each id for ten minutes`)
	case isHeader && property != "JMSCorrelationID":
		b.Risk(n.at(attribute), "duplicateIdProperty is %s, the name of a header", property).
			So("no repeat is dropped unless its sender also sets a property of that name").
			Fix("name a property of your application, or write exactly JMSCorrelationID")
	case e.DuplicateWindow > 0 && e.DuplicateWindow <= shortWindow:
		b.Risk(n.at("duplicateWindow"), "duplicateWindow is only %v", e.DuplicateWindow).
			So("a repeat after a restart or a failover comes later, and is delivered").
			Fix("write milliseconds, such as 600000 for ten minutes")
	}
}

// warnUnusedWindows reports a duplicateWindow that misses destinations which it seems to cover.
// beans are those of the map's entries.
func (b *builder) warnUnusedWindows(m *policy.Map, beans []*bean) {
	if !m.HasDuplicateWindow() {
		return
	}
	for i, e := range m.Entries {
		for _, d := range e.Destination.Split() {
			if e.DuplicateWindow > 0 && isVirtualTopicQueue(d) {
				b.Risk(beans[i].at("duplicateWindow"), "%.200s has a duplicateWindow, but gets its"+
					" messages from a virtual topic", d).
					So("no repeat of a send to the topic is dropped").
					Fix(`give the window to the topic, as in topic="VirtualTopic.>"`)
			}
			if wider := windowAround(m, d); wider != nil && !beans[i].has("duplicateWindow") {
				b.Risk(beans[i].pos, "this policyEntry replaces the one for %.200s, which has a"+
					" duplicateWindow", wider.Destination).
					So("no repeat to its destinations is dropped").
					Fix(`add the duplicateWindow here too, or duplicateWindow="0" if you mean that`)
			}
		}
	}
}

// isVirtualTopicQueue recognises the default names.
func isVirtualTopicQueue(d message.Destination) bool {
	return d.IsQueue() && strings.HasPrefix(d.Name, "Consumer.") &&
		strings.Contains(d.Name, ".VirtualTopic.")
}

// windowAround returns an entry with a duplicateWindow whose pattern covers d, or nil.
func windowAround(m *policy.Map, d message.Destination) *policy.Entry {
	for _, e := range m.Entries {
		covers := func(pattern message.Destination) bool {
			return pattern != d && policy.Covers(pattern, d)
		}
		if e.DuplicateWindow > 0 && slices.ContainsFunc(e.Destination.Split(), covers) {
			return e
		}
	}
	return nil
}
