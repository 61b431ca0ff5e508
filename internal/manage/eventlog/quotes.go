package eventlog

import (
	"slices"

	"hopwire/internal/bridge/session"
	"hopwire/internal/broker/event"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage/operate"
)

// Any error of a protocol can repeat a piece of a frame, and an AMQP client chooses its messages'
// ids. So this file lists the lines and the fields that are known to have no text of a message. A
// line that is added later is withheld until it is listed here.

// plainEvents are the events of the core whose texts never have a part of a message.
var plainEvents = []event.Kind{event.ConnectionRefused, event.LoginHeld, event.AccessDenied,
	event.DestinationInactive, event.DestinationRefused, event.ConsumerAborted, event.DemandWithheld,
	event.SubscriptionRemoved, event.WatchStarted, event.DoubtResolved, event.PeerRetired,
	event.PeerEmptied, event.BridgeConnected, event.BridgeDisconnected, event.XARecovered,
	event.XAForced}

// brokerWideEvents have a part of a message only if they name a destination.
var brokerWideEvents = []event.Kind{event.AdminAction, event.StoreProblem}

// plainBridgeEvents are the plainEvents of bridges.
var plainBridgeEvents = []session.EventKind{session.StateChanged, session.DemandRefused,
	session.DurableOrphaned, session.AdvisoriesAborted, session.Skewed, session.DuplexMirror,
	session.SameName, session.FaultyPeer}

// trafficFields mark the lines of other packages that are about what a client or a peer has sent.
var trafficFields = []string{"destination", "client", "remote", "source", "bridge", "stack"}

// plainFields have names, addresses, figures and times.
var plainFields = []string{"broker", "destination", "protocol", "client", "user", "remote",
	"source", "address", "connector", "bridge", "peer", "state", "by", "count", "received",
	"sinceLastLine", "at"}

// IsPlainField reports whether a field has no part of a message, whatever its line.
func IsPlainField(f operate.Field) bool {
	if f.Name == "reason" { // It is a reason code, or the text of an error.
		return message.Reason(f.Value).Words() != ""
	}
	return slices.Contains(plainFields, f.Name)
}

// MayQuoteMessage reports whether the other fields of a line can have a part of a message.
func MayQuoteMessage(e *operate.Event) bool {
	isCoreEvent := func(k event.Kind) bool { return brokerEvents[k].text == e.Text }
	isBridgeEvent := func(k session.EventKind) bool { return bridgeEvents[k].text == e.Text }
	switch {
	case hasField(e, "source"): // A front's line may have the words of a core event.
		return true
	case slices.ContainsFunc(plainEvents, isCoreEvent),
		slices.ContainsFunc(plainBridgeEvents, isBridgeEvent):
		return false
	case slices.ContainsFunc(brokerWideEvents, isCoreEvent):
		return hasField(e, "destination")
	}
	for kind := range brokerEvents {
		if isCoreEvent(kind) {
			return true
		}
	}
	return hasField(e, trafficFields...)
}

// MayQuoteBody selects those lines of MayQuoteMessage that can have more of a message than its id
// and its headers. They have a consumer's exception or a client's invalid frame, or come from a
// plugin that logs messages.
func MayQuoteBody(e *operate.Event) bool {
	switch e.Text {
	case brokerEvents[event.DeadLettered].text, brokerEvents[event.Logged].text,
		brokerEvents[event.ConnectionDropped].text:
		return true
	}
	return hasField(e, "source") ||
		slices.Contains(e.Fields, operate.Field{Name: "reason", Value: string(message.Poisoned)})
}

func hasField(e *operate.Event, names ...string) bool {
	return slices.ContainsFunc(e.Fields, func(f operate.Field) bool {
		return slices.Contains(names, f.Name)
	})
}
