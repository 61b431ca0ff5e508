package eventlog

import (
	"cmp"

	"hopwire/internal/bridge"
	"hopwire/internal/bridge/session"
	"hopwire/internal/broker/event"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage/operate"
)

// incidentKinds has the events of the core that are incidents.
var incidentKinds = map[event.Kind]operate.IncidentKind{
	event.SendBlocked:        operate.ProducersBlocked,
	event.SendRefused:        operate.SendRefused,
	event.ConsumerAborted:    operate.ConsumerAborted,
	event.DeadLettered:       operate.DeadLettered,
	event.StoreProblem:       operate.StoreProblem,
	event.PeerEmptied:        operate.StoreProblem,
	event.BridgeConnected:    operate.BridgeUp,
	event.BridgeDisconnected: operate.BridgeDown,
	event.AdminAction:        operate.OperatorAction,
	event.XAForced:           operate.OperatorAction,
}

// outboundBridge is what the latest incident of an outbound bridge said.
type outboundBridge struct {
	kind operate.IncidentKind
	peer string
	// name and text are the incident's Bridge and Text. latest is why the latest attempt failed.
	name, text, latest string
}

func (l *Log) brokerIncident(e *event.Event) {
	kind := incidentKinds[e.Kind]
	// A reply that waits a moment for its temporary destination is routine in a network.
	routine := e.Kind == event.SendBlocked && e.Reason == message.TempUnseen
	if kind == "" || routine || l.OnIncident == nil {
		return
	}
	x := operate.Incident{Kind: kind, TimeMs: l.env.Wall(), Bridge: e.Peer, Reason: string(e.Reason),
		Text: e.Text, By: e.By}
	if !e.Dest.IsZero() {
		x.Destination = e.Dest.String()
	}
	l.OnIncident(x)
}

// bridgeIncident reports that a bridge has gone up or down. Further failed attempts to connect are
// no incidents, but a new cause is added to the outage's incident.
func (l *Log) bridgeIncident(e *bridge.Event) {
	if e.Kind != session.StateChanged || l.OnIncident == nil {
		return
	}
	now, text := outboundBridge{peer: e.PeerName}, e.Text
	switch e.State {
	case bridge.Running:
		now.kind, text = operate.BridgeUp, "" // its text is about the configuration
	case bridge.Degraded:
		now.kind = operate.BridgeDegraded
	case bridge.Backoff, bridge.Gone, bridge.Stopped:
		now.kind = operate.BridgeDown
	default:
		return
	}
	if e.URI != "" {
		key := [2]string{e.Connector, e.URI}
		before := l.outbound[key]
		now.peer = cmp.Or(now.peer, before.peer)
		now.name = cmp.Or(now.peer, e.Connector)
		now.text = text
		now.latest = text
		neverTried := e.State == bridge.Stopped && before.kind == ""
		isNew := (now.kind != before.kind && !neverTried) || e.Reason == message.GaveUp
		if !isNew {
			now.name = before.name
			now.text = before.text
		}
		l.outbound[key] = now
		if e.State == bridge.Stopped { // it may have been removed
			delete(l.outbound, key)
		}
		if !isNew {
			if e.State == bridge.Backoff && text != before.latest && l.OnLaterCause != nil {
				l.OnLaterCause(now.name, now.text, text)
			}
			return
		}
	}
	l.OnIncident(operate.Incident{Kind: now.kind, TimeMs: l.env.Wall(), Reason: string(e.Reason),
		Bridge: cmp.Or(now.peer, e.Connector), Text: text})
}
