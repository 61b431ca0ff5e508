package eventlog

import (
	"log/slog"

	"hopwire/internal/address"
	"hopwire/internal/bridge"
	"hopwire/internal/broker"
	"hopwire/internal/message"
)

// brokerEvents gives the level and text of each event of the core.
var brokerEvents = map[broker.EventKind]struct {
	level slog.Level
	text  string
}{
	broker.ConnectionOpened:  {slog.LevelDebug, "connection opened"},
	broker.ConnectionClosed:  {slog.LevelDebug, "connection closed"},
	broker.ConnectionRefused: {slog.LevelWarn, "connection refused"},
	broker.ConnectionStolen: {slog.LevelWarn, "connection replaced by one with the same client" +
		" id"},
	broker.DestinationAdded:    {slog.LevelDebug, "destination added"},
	broker.DestinationRemoved:  {slog.LevelDebug, "destination removed"},
	broker.DestinationInactive: {slog.LevelInfo, "inactive destination removed"},
	broker.MessageDropped:      {slog.LevelWarn, "message dropped"},
	broker.MessageDead:         {slog.LevelWarn, "message moved to the dead letter queue"},
	broker.SendParked:          {slog.LevelWarn, "producers blocked by flow control"},
	broker.SendRefused:         {slog.LevelWarn, "send refused"},
	broker.StoreTrouble:        {slog.LevelError, "store problem"},
	broker.DuplicateKnown:      {slog.LevelInfo, "duplicate message suppressed"},
	broker.ForwardTakenBack:    {slog.LevelInfo, "peer withdrew a blocked message"},
	broker.DoubtReleased:       {slog.LevelWarn, "message in doubt released for redelivery"},
	broker.ConsumerAborted:     {slog.LevelWarn, "slow consumer aborted"},
	broker.ConsumerWarning:     {slog.LevelWarn, "consumer warning"},
	broker.PeerWarning:         {slog.LevelWarn, "peer warning"},
	broker.AccessDenied:        {slog.LevelWarn, "access denied"},
	broker.BridgeCame:          {slog.LevelInfo, "inbound bridge connected"},
	broker.BridgeLeft:          {slog.LevelInfo, "inbound bridge disconnected"},
	broker.NotAsMeant:          {slog.LevelWarn, "message may not be delivered as intended"},
	broker.SubscriptionRemoved: {slog.LevelWarn, "durable subscription removed"},
	broker.BranchFound:         {slog.LevelWarn, "prepared XA transaction recovered"},
	broker.BranchImposed:       {slog.LevelWarn, "prepared XA transaction completed by an operator"},
	broker.ByHand:              {slog.LevelWarn, "operator action"},
	broker.DemandWithheld:      {slog.LevelWarn, "consumer is not advertised to ActiveMQ peers"},
}

// Broker logs an event of the core.
func (l *Log) Broker(e broker.Event) {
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
	key := eventKey{kind: int(e.Kind), reason: e.Reason, dest: e.Dest, subject: e.Of}
	x := line{level: w.level, text: w.text}
	switch e.Kind {
	case broker.BranchFound, broker.BranchImposed:
		key.bridge = " " + e.Text // each transaction has its own key
	case broker.BridgeCame: // limited like the state of an outbound bridge
		x.upState, x.state = bridge.Running.String(), w.text
	case broker.BridgeLeft:
		key.kind, x.state = int(broker.BridgeCame), w.text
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
	if e.Kind == broker.ByHand || e.By != "" {
		l.write(x, 0) // operator actions are never held back
		return
	}
	l.emit(key, x)
}

// bridgeEvents gives the level and text of each event of a bridge.
var bridgeEvents = map[bridge.EventKind]struct {
	level slog.Level
	text  string
}{
	bridge.StateChanged:      {slog.LevelInfo, "bridge"},
	bridge.DemandOpened:      {slog.LevelDebug, "bridge started forwarding a destination"},
	bridge.DemandClosed:      {slog.LevelDebug, "bridge stopped forwarding a destination"},
	bridge.DemandRefused:     {slog.LevelWarn, "bridge cannot forward a destination"},
	bridge.ForwardRefused:    {slog.LevelWarn, "peer refused a forwarded message"},
	bridge.ArrivalRefused:    {slog.LevelWarn, "bridge refused a message from its peer"},
	bridge.ForwardPoisoned:   {slog.LevelWarn, "message cannot be forwarded over the bridge"},
	bridge.InDoubtResolved:   {slog.LevelInfo, "messages in doubt resolved"},
	bridge.InDoubtReleased:   {slog.LevelWarn, "messages in doubt released for redelivery"},
	bridge.Dropped:           {slog.LevelDebug, "bridge ignored a command from its peer"},
	bridge.DurableOrphaned:   {slog.LevelWarn, "network durable subscription is orphaned"},
	bridge.AdvisoriesAborted: {slog.LevelWarn, "peer aborted the bridge's advisory consumer"},
	bridge.Skewed:            {slog.LevelWarn, "peer's clock differs"},
	bridge.InvalidData:       {slog.LevelWarn, "bridge ignored invalid data from its peer"},
	bridge.DuplexMirror:      {slog.LevelWarn, "duplex connector is declared on both brokers"},
	bridge.SameName:          {slog.LevelWarn, "two brokers have the same name"},
}

// levelOf returns the level of a bridge's event. Transitional states are logged only for debugging.
func levelOf(e bridge.Event) slog.Level {
	switch {
	case e.State == bridge.Degraded, e.State == bridge.Backoff, e.State == bridge.Gone,
		e.Reason == message.GaveUp:
		return slog.LevelWarn
	case e.Kind != bridge.StateChanged:
	case e.State == bridge.Connecting, e.State == bridge.RemoteInfo, e.State == bridge.Resolving,
		e.State == bridge.Stopping:
		return slog.LevelDebug
	}
	return bridgeEvents[e.Kind].level
}

// Bridge logs an event of a bridge. All states of one bridge share a key, so that the last line
// always shows its current state.
func (l *Log) Bridge(e bridge.Event) {
	level := levelOf(e)
	if !l.enabled(level) {
		return
	}
	attrs := []any{"bridge", e.Connector}
	if e.PeerName != "" {
		attrs = append(attrs, "peer", e.PeerName)
	}
	if e.Kind == bridge.StateChanged {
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
	if e.Kind == bridge.StateChanged {
		key.reason, x.state = "", e.State.String()+" "+e.Text
		if e.State == bridge.Running || e.State == bridge.Degraded {
			x.upState = e.State.String()
		}
	}
	l.emit(key, x)
}

// Discovery logs a failure or refusal that keeps brokers from finding each other.
func (l *Log) Discovery(connector string, r message.Reason, what string) {
	l.emit(eventKey{bridge: "*" + connector, reason: r}, line{level: slog.LevelWarn, text: "discovery",
		attrs: []any{"connector", connector, "reason", string(r), "what", what}})
}

// ConnectorChanged logs that a network connector was started, stopped, added or removed, and by
// whom.
func (l *Log) ConnectorChanged(name, how, by string) {
	l.Broker(broker.Event{Kind: broker.ByHand, Text: "network connector " + name + " was " + how,
		By: by})
}
