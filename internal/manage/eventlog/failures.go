package eventlog

import (
	"log/slog"

	"hopwire/internal/bridge"
	"hopwire/internal/bridge/session"
	"hopwire/internal/broker/failure"
	"hopwire/internal/domain/message"
)

func (l *Log) fail(f failure.Failure) {
	if l.OnFailure != nil {
		l.OnFailure(f)
	}
}

// bridgeFailure passes on a bridge's warning, unless a finding about some state says the same.
func (l *Log) bridgeFailure(e *bridge.Event) {
	switch e.Kind {
	case session.Skewed, session.DurableOrphaned, session.DuplexMirror, session.FaultyPeer:
		return
	case session.StateChanged:
		if e.Reason != message.LoginRefused && e.Reason != message.SameName {
			return
		}
	}
	// A peer may send a code that this version does not know. The core counts a denial itself.
	isCounted := e.Reason.Words() != "" && e.Reason != message.AccessDenied
	if isCounted && levelOf(*e) >= slog.LevelWarn {
		l.fail(failure.Failure{Reason: e.Reason, Source: e.Connector, Dest: e.Destination,
			Peer: e.PeerName, Text: "bridge " + e.Connector + ": " + e.Text})
	}
}
