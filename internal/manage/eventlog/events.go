package eventlog

import (
	"log/slog"

	"hopwire/internal/bridge"
	"hopwire/internal/bridge/session"
	"hopwire/internal/broker/event"
	"hopwire/internal/broker/failure"
	"hopwire/internal/domain/message"
	"hopwire/internal/netio/address"
)

// brokerEvents gives the level and text of each event of the core.
var brokerEvents = map[event.Kind]struct {
	level slog.Level
	text  string
}{
	event.ConnectionOpened:    {slog.LevelDebug, "connection opened"},
	event.ConnectionClosed:    {slog.LevelDebug, "connection closed"},
	event.ConnectionRefused:   {slog.LevelWarn, "connection refused"},
	event.LoginHeld:           {slog.LevelWarn, "login held"},
	event.ConnectionEnded:     {slog.LevelInfo, "client disconnected by the broker"},
	event.ConnectionDropped:   {slog.LevelWarn, "client disconnected by the broker"},
	event.DestinationAdded:    {slog.LevelDebug, "destination added"},
	event.DestinationRemoved:  {slog.LevelDebug, "destination removed"},
	event.DestinationInactive: {slog.LevelInfo, "inactive destination removed"},
	event.MessageDropped:      {slog.LevelWarn, "message dropped"},
	event.DeadLettered:        {slog.LevelWarn, "message moved to the dead letter queue"},
	event.SendBlocked:         {slog.LevelWarn, "producers blocked by flow control"},
	event.SendRefused:         {slog.LevelWarn, "send refused"},
	event.StoreProblem:        {slog.LevelError, "store problem"},
	event.DuplicateDetected:   {slog.LevelInfo, "duplicate message suppressed"},
	event.ForwardReclaimed:    {slog.LevelInfo, "peer withdrew a blocked message"},
	event.DoubtReleased:       {slog.LevelWarn, "message in doubt released for redelivery"},
	event.DoubtResolved:       {slog.LevelInfo, "messages in doubt resolved"},
	event.ConsumerAborted:     {slog.LevelWarn, "slow consumer aborted"},
	event.ConsumerWarning:     {slog.LevelWarn, "consumer warning"},
	event.PeerRetired:         {slog.LevelInfo, "peer retired"},
	event.PeerEmptied:         {slog.LevelWarn, "peer has lost its store"},
	event.PeerWarning:         {slog.LevelWarn, "peer warning"},
	event.AccessDenied:        {slog.LevelWarn, "access denied"},
	event.BridgeConnected:     {slog.LevelInfo, "inbound bridge connected"},
	event.BridgeDisconnected:  {slog.LevelInfo, "inbound bridge disconnected"},
	event.SendWarning:         {slog.LevelWarn, "message may not be delivered as intended"},
	event.SubscriptionRemoved: {slog.LevelWarn, "durable subscription removed"},
	event.XARecovered:         {slog.LevelWarn, "prepared XA transaction recovered"},
	event.XAForced:            {slog.LevelWarn, "prepared XA transaction completed by an operator"},
	event.AdminAction:         {slog.LevelWarn, "operator action"},
	event.DemandWithheld:      {slog.LevelWarn, "consumer is not advertised to ActiveMQ peers"},
	event.DestinationRefused:  {slog.LevelWarn, "destination not created"},
	event.WatchStarted:        {slog.LevelInfo, "watcher started"},
	event.Logged:              {slog.LevelInfo, "event"},
}

// Broker logs an event of the core.
func (l *Log) Broker(e event.Event) {
	l.brokerIncident(&e)
	w := brokerEvents[e.Kind]
	if !l.enabled(w.level) {
		return
	}
	attrs := make([]any, 0, 8)
	if e.Reason != "" {
		attrs = append(attrs, "reason", string(e.Reason))
	}
	if !e.Dest.IsZero() {
		attrs = append(attrs, "destination", e.Dest.String())
	}
	if e.Text != "" {
		attrs = append(attrs, "what", e.Text)
	}
	if c := e.Client; c != nil {
		attrs = append(attrs, "protocol", c.Protocol, "client", c.ID, "user", c.User, "remote", c.Address)
	}
	key := eventKey{kind: int(e.Kind), reason: e.Reason, dest: e.Dest, subject: e.Of}
	x := line{level: w.level, text: w.text}
	switch e.Kind {
	case event.XARecovered, event.XAForced:
		key.bridge = " " + e.Text // each transaction has its own key
	case event.DestinationInactive: // no name comes twice, so all share one limit
		key.dest = message.Destination{}
	case event.BridgeConnected: // limited like the state of an outbound bridge
		x.upState, x.state = bridge.Running.String(), w.text
	case event.BridgeDisconnected:
		key.kind, x.state = int(event.BridgeConnected), w.text
		attrs = append(attrs, "received", e.Count)
	}
	if e.By != "" {
		attrs = append(attrs, "by", e.By)
	}
	if e.Peer != "" {
		key.bridge = "+" + e.Peer
		attrs = append(attrs, "peer", e.Peer)
	}
	x.attrs = attrs
	if e.Kind == event.AdminAction || e.By != "" || e.Kind == event.Logged {
		l.write(x, 0) // operator actions and the loggingBrokerPlugin are never held back
		return
	}
	l.emit(key, x)
}

// bridgeEvents gives the level and text of each event of a bridge.
var bridgeEvents = map[session.EventKind]struct {
	level slog.Level
	text  string
}{
	session.StateChanged:      {slog.LevelInfo, "bridge"},
	session.DemandOpened:      {slog.LevelDebug, "bridge started forwarding a destination"},
	session.DemandClosed:      {slog.LevelDebug, "bridge stopped forwarding a destination"},
	session.DemandRefused:     {slog.LevelWarn, "bridge cannot forward a destination"},
	session.ForwardRefused:    {slog.LevelWarn, "peer refused a forwarded message"},
	session.ArrivalRefused:    {slog.LevelWarn, "bridge refused a message from its peer"},
	session.ForwardPoisoned:   {slog.LevelWarn, "message cannot be forwarded over the bridge"},
	session.InDoubtResolved:   {slog.LevelInfo, "messages in doubt resolved"},
	session.InDoubtReleased:   {slog.LevelWarn, "messages in doubt released for redelivery"},
	session.Dropped:           {slog.LevelDebug, "bridge ignored a command from its peer"},
	session.DurableOrphaned:   {slog.LevelWarn, "network durable subscription is orphaned"},
	session.AdvisoriesAborted: {slog.LevelWarn, "peer aborted the bridge's advisory consumer"},
	session.Skewed:            {slog.LevelWarn, "peer's clock differs"},
	session.InvalidData:       {slog.LevelWarn, "bridge ignored invalid data from its peer"},
	session.DuplexMirror:      {slog.LevelWarn, "duplex connector is declared on both brokers"},
	session.SameName:          {slog.LevelWarn, "two brokers have the same name"},
	session.FaultyPeer:        {slog.LevelWarn, "peer's version of ActiveMQ can miss consumers"},
}

// levelOf returns the level of a bridge's event. Transitional states are logged only for debugging.
func levelOf(e bridge.Event) slog.Level {
	switch {
	case e.State == bridge.Degraded, e.State == bridge.Backoff, e.State == bridge.Gone,
		e.Reason == message.GaveUp:
		return slog.LevelWarn
	case e.Kind != session.StateChanged:
	case e.State == bridge.Connecting, e.State == bridge.RemoteInfo, e.State == bridge.Resolving,
		e.State == bridge.Stopping:
		return slog.LevelDebug
	}
	return bridgeEvents[e.Kind].level
}

// Bridge logs an event of a bridge. All states of one bridge share a key, so that the last line
// always shows its current state.
func (l *Log) Bridge(e bridge.Event) {
	l.bridgeIncident(&e)
	l.bridgeFailure(&e)
	level := levelOf(e)
	if !l.enabled(level) {
		return
	}
	attrs := []any{"bridge", e.Connector}
	if e.PeerName != "" {
		attrs = append(attrs, "peer", e.PeerName)
	}
	if e.Kind == session.StateChanged {
		attrs = append(attrs, "state", e.State.String())
		// static:(a,b) gives two bridges the same name
		if e.PeerName == "" && e.Text == "" && e.URI != "" {
			attrs = append(attrs, "address", address.Shown(e.URI))
		}
	}
	if !e.Destination.IsZero() {
		attrs = append(attrs, "destination", e.Destination.String())
	}
	if e.Reason != "" {
		attrs = append(attrs, "reason", string(e.Reason))
	}
	if e.Count > 0 {
		attrs = append(attrs, "count", e.Count)
	}
	if e.Text != "" {
		attrs = append(attrs, "what", e.Text)
	}
	key := eventKey{bridge: "*" + e.Connector + " " + e.URI, kind: int(e.Kind), reason: e.Reason,
		dest: e.Destination}
	if e.URI == "" {
		key.bridge += string(e.Peer)
	}
	x := line{level: level, text: bridgeEvents[e.Kind].text, attrs: attrs}
	if e.Kind == session.StateChanged {
		key.reason, x.state = "", e.State.String()+" "+e.Text
		if e.State == bridge.Running || e.State == bridge.Degraded {
			x.upState = e.State.String()
		}
	}
	l.emit(key, x)
}

// Discovery logs a failure or refusal that keeps brokers from finding each other.
func (l *Log) Discovery(connector string, r message.Reason, what string) {
	l.fail(failure.Failure{Reason: r, Source: connector, Text: what})
	l.emit(eventKey{bridge: "*" + connector, reason: r}, line{level: slog.LevelWarn, text: "discovery",
		attrs: []any{"connector", connector, "reason", string(r), "what", what}})
}

// ConnectorChanged logs that a network connector was started, stopped, added or removed, and by
// whom.
func (l *Log) ConnectorChanged(name, how, by string) {
	l.Broker(event.Event{Kind: event.AdminAction, Text: "network connector " + name + " was " + how,
		By: by})
}
