package broker

import (
	"time"

	"hopwire/internal/base/loop"
	"hopwire/internal/broker/access"
	"hopwire/internal/broker/conn"
	"hopwire/internal/broker/consumer"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/event"
	"hopwire/internal/broker/ingress"
	"hopwire/internal/broker/network/peering"
	"hopwire/internal/broker/network/sessions"
	"hopwire/internal/broker/network/temps"
	"hopwire/internal/broker/txn"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// Connection executes the commands of one client or peer by passing each to the package that owns
// its subject.
type Connection struct {
	b            *Broker
	conn         *conn.Conn
	consumers    *consumer.Set
	sender       *ingress.Sender
	transactions *txn.Set
	inbound      *peering.Inbound

	barred      error         // why it may not log in
	loginNumber uint64        // the position of its last ConnectionInfo among those of all connections
	opening     *openLogin    // set while a login is under way
	expiry      loop.Timer    // set while it is logged in by token
	refused     bool          // a login has been refused, and that is logged
	abandoned   bool          // see WasAbandoned
	renewal     *renewal      // set while a new token is being checked
	lastActive  time.Duration // monotonic
	// lastDelivered is the field of the connection's RemoveInfo; it applies to all its consumers.
	lastDelivered int64
	waiting       waiting
}

// Connect creates a connection. startDuplex is called after the login of a peer that asks for a
// duplex bridge; it may be nil.
func (b *Broker) Connect(out Outbox, r Remote, startDuplex func(*message.BrokerInfo)) *Connection {
	b.rt.Counts.Connections++
	c := &Connection{b: b, lastDelivered: message.LastDeliveredUnknown}
	c.conn = conn.New(b.rt, out, r, c.close)
	c.conn.Advisories = b.advisories
	c.transactions = b.transactions.NewSet(c.conn, func(id message.SessionID) int {
		return c.consumers.CountInSession(id)
	})
	c.consumers = b.consumers.NewSet(c.conn, c.transactions)
	c.sender = b.ingress.NewSender(c.conn, c.transactions, func() bool {
		return c.transactions.MayFreeSpace() || c.consumers.MayFreeSpace()
	})
	c.inbound = b.NewInbound(c.conn, c.sender, startDuplex)
	out.OnRoom(c.consumers.Resume)
	return c
}

// Principal returns the user that the connection has logged in as.
func (c *Connection) Principal() message.Principal { return c.conn.Principal }

// Opened reports whether the connection has logged in.
func (c *Connection) Opened() bool { return c.conn.Opened }

// Roams reports whether the broker has roamingClients. Messages may then precede the response to
// any ConsumerInfo.
func (c *Connection) Roams() bool { return c.b.rt.Roaming }

// WaitsForSpace reports whether the response to one of the connection's sends or commits may have
// to wait until consumers have freed space.
func (c *Connection) WaitsForSpace() bool { return c.sender.WaitsForSpace() }

// DurableSubscription returns the topic and the filters of one of the client's durable
// subscriptions, as the ConsumerInfo that would resume it. One that the user may not resume does
// not exist.
func (c *Connection) DurableSubscription(name string) (info message.ConsumerInfo, exists bool) {
	return c.resumable(c.b.dests.FindDurable(c.conn.ClientID, name))
}

// SharedSubscription is DurableSubscription for a shared subscription of JMS.
func (c *Connection) SharedSubscription(id network.JMSSubscription) (
	info message.ConsumerInfo, exists bool) {
	return c.resumable(c.b.sharing.Find(id))
}

func (c *Connection) resumable(sub *dest.Durable) (info message.ConsumerInfo, exists bool) {
	if sub == nil || !c.conn.Opened || sub.CheckResume(c.conn.Permissions) != nil {
		return info, false
	}
	return message.ConsumerInfo{Destination: sub.Dest.Name, SubscriptionName: sub.Key.Name,
		Selector: sub.Dest.Record.Selector, NoLocal: sub.Dest.Record.NoLocal}, true
}

// MayMissTemps reports whether the broker has only just started, and its peers may still have to
// advertise their temporary destinations again. Later it keeps those itself while a link is down.
func (c *Connection) MayMissTemps() bool {
	rt := c.b.rt
	return c.b.peers.Count() > 0 && rt.Mono()-rt.Started < temps.UnconfirmedTimeout
}

// ClaimMQTTSession asks the other brokers for the session of the connection's client id; see
// sessions.Devices.Claim.
func (c *Connection) ClaimMQTTSession(r sessions.Request, ready func()) (waits bool) {
	return c.conn.CheckOpen(c.conn.ID) == nil && c.b.mqtt.Claim(c.conn, r, ready)
}

// OpenMQTTSession attaches the connection to the MQTT session of its client id; see
// sessions.Devices.Open.
func (c *Connection) OpenMQTTSession(r sessions.Request) (*sessions.Device, bool, error) {
	if err := c.conn.CheckOpen(c.conn.ID); err != nil {
		return nil, false, err
	}
	return c.b.mqtt.Open(c.conn, r, c.sender.SendWill)
}

// willSender implements sessions.WillDeps.Sender.
func (b *Broker) willSender(clientID string, as message.Principal) sessions.WillSender {
	from := Remote{Protocol: conn.MQTT, Address: "its address before the restart"}
	c := conn.New(b.rt, nil, from, nil)
	c.Closed = true
	c.ClientID = clientID
	c.Info = &message.ConnectionInfo{ClientID: clientID, UserName: as.User}
	c.Principal = as
	c.Permissions = b.access.For(as, "the will of client "+clientID)
	if isOutdated := b.logins.isOutdated; isOutdated != nil {
		c.Principal.Outdated = func() bool { return isOutdated(as) }
	}
	return b.ingress.NewSender(c, b.transactions.NewSet(c, nil), func() bool { return false }).SendWill
}

// AwaitRetained fetches the retained messages for a subscription that is about to be made; see
// retained.Table.Await.
func (c *Connection) AwaitRetained(filters []message.Destination, done func()) (waits bool) {
	return c.b.retained.Await(filters, c.conn.Permissions, done)
}

// OnlyCounts reports whether several acknowledgements like a mean the same as one with their total
// count. Plugins, a clean stop and transactions that count commands must see each.
func (c *Connection) OnlyCounts(a *message.MessageAck) bool {
	return len(c.b.interceptors) == 0 && !c.b.rt.Stopping() && a.Transaction.IsZero() &&
		!c.transactions.CountsCommands() && c.consumers.OnlyCounts(a)
}

// AdmitsLargeFrame reports whether a large message may be read from the connection now.
func (c *Connection) AdmitsLargeFrame() bool { return c.sender.AdmitsLargeFrame() }

// Handle executes one command. The response, if any, goes to the Outbox now or later.
func (c *Connection) Handle(cmd message.Command) {
	if c.conn.Closed {
		return
	}
	if c.waiting.count > 0 {
		c.hold(cmd)
		return
	}
	if c.sender.HasRecalls() && endsConnection(cmd) {
		c.endAfterRecalls(cmd)
		return
	}
	rt := c.b.rt
	c.lastActive = rt.Tick
	c.transactions.CountCommand(cmd)
	if rt.Stopping() {
		if c.TooLate(cmd) {
			c.ignore(cmd)
			return
		}
		c.lastActive = rt.Mono()
	}
	if len(c.b.interceptors) > 0 && !c.intercept(cmd) {
		return
	}
	switch cmd := cmd.(type) {
	case *message.Message:
		c.sender.Send(cmd)
	case *message.MessageAck:
		c.consumers.Acknowledge(cmd)
	case *message.TransactionInfo:
		c.transactions.Handle(cmd)
	case *message.Oversized:
		c.sender.RefuseOversized(cmd)
	case *message.ConnectionInfo:
		c.beginLogin(cmd)
		c.login(cmd)
	case *message.CredentialCheck:
		c.checkCredentials(cmd)
	case *message.ConsumerInfo:
		c.openConsumer(cmd)
	case message.ConditionalSend:
		c.sender.SendIf(cmd.Message, cmd.Accept)
	case message.SharedConsumerInfo:
		c.consumers.OpenShared(cmd.ConsumerInfo)
	case message.SharedUnsubscribe:
		c.b.sharing.Unsubscribe(c.conn, cmd.RemoveSubscriptionInfo)
	case *message.RemoveSubscriptionInfo:
		c.unsubscribe(cmd)
	case *message.DestinationInfo:
		c.answerDestinationInfo(cmd, c.changeDestination(cmd))
	case *message.RemoveInfo:
		c.sender.NoteRemoval(cmd)
		c.conn.Answer(cmd, c.remove(cmd))
		if id, ok := cmd.Object.(message.ConnectionID); ok && id == c.conn.ID {
			c.release()
		}
	case *message.ShutdownInfo:
		c.clientLeft()
		c.close("")
	case *message.KeepAliveInfo:
		if cmd.ResponseRequired {
			c.conn.Out.Send(&message.KeepAliveInfo{})
		} else {
			c.inbound.KeepAliveAnswered()
			c.conn.KeepAliveAnswered()
		}
	default:
		c.conn.Answer(cmd, c.execute(cmd))
	}
}

// intercept shows a command to the plugins, and reports whether they have all accepted it.
func (c *Connection) intercept(cmd message.Command) bool {
	switch wrapped := cmd.(type) {
	case *message.Message, message.ConditionalSend:
		return true
	case message.SharedConsumerInfo:
		cmd = wrapped.ConsumerInfo
	case message.SharedUnsubscribe:
		cmd = wrapped.RemoveSubscriptionInfo
	}
	if !c.conn.Opened {
		return true
	}
	for _, i := range c.b.interceptors {
		if err := i.InterceptCommand(c.conn, cmd); err != nil {
			c.conn.Answer(cmd, err)
			return false
		}
	}
	return true
}

// execute runs a command whose result is known at once. It ignores unknown commands.
func (c *Connection) execute(cmd message.Command) error {
	switch cmd := cmd.(type) {
	case *message.SessionInfo:
		if err := c.conn.CheckOpen(cmd.ID.Connection); err != nil {
			return err
		}
		c.conn.AddSession(cmd.ID)
	case *message.ProducerInfo:
		return c.sender.OpenProducer(cmd)
	case *message.MessagePull:
		c.consumers.Pull(cmd)
	case *message.SendRetained:
		c.consumers.SendRetained(cmd)
	case *message.ConsumerControl:
		c.consumers.SetPrefetch(cmd)
	case *message.ConsumerCredit:
		c.consumers.Credit(cmd)
	case *message.MessageTooLarge:
		c.consumers.Withhold(cmd)
	case *message.MessageRelease:
		c.consumers.Release(cmd)
	case *message.BrokerInfo:
		return c.introduce(cmd)
	case *message.BrokerSubscriptionInfo:
		c.inbound.SyncDurables(cmd)
	case *message.ControlCommand:
		c.inbound.Control(cmd)
	}
	return nil
}

func (c *Connection) remove(cmd *message.RemoveInfo) error {
	switch id := cmd.Object.(type) {
	case message.ConsumerID:
		c.consumers.Close(id, cmd.LastDelivered)
	case message.ProducerID:
		return c.sender.CloseProducer(id)
	case message.SessionID:
		c.consumers.CloseSession(id, cmd.LastDelivered)
		c.sender.CloseSession(id)
		c.conn.RemoveSession(id)
	case message.ConnectionID:
		// As in ActiveMQ, it is no error to remove a connection that is not open.
		if c.conn.CheckOpen(id) == nil {
			c.lastDelivered = cmd.LastDelivered
			c.clientLeft()
		}
	}
	return nil
}

func (c *Connection) changeDestination(info *message.DestinationInfo) error {
	dests, name := c.b.dests, info.Destination
	if err := c.conn.CheckOpen(c.conn.ID); err != nil {
		return err
	}
	if err := dest.CheckName(name); err != nil {
		return err
	}
	if name.IsComposite() {
		return message.Errorf(message.InvalidDestination,
			"%s is a composite destination: name one destination at a time", name)
	}
	switch info.Op {
	case message.AddDestination:
		if name.IsAdvisory() {
			return nil // advisory topics always exist
		}
		if name.IsTemp() {
			return dests.AddTemp(c.conn, name)
		}
		if !dests.Exists(name) {
			if err := c.conn.Permissions.Check(access.Create, name); err != nil {
				return err
			}
			dests.Create(name)
		}
		return nil
	case message.RemoveDestination:
		if err := c.conn.Permissions.Check(access.Delete, name); err != nil {
			return err
		}
		d := dests.Find(name)
		if d == nil {
			return nil
		}
		isConsumedElsewhere := d.Temp.Peer != "" && len(d.Bridges) > 0
		if c.b.rt.Roaming && isConsumedElsewhere && !c.conn.IsBridge && d.Temp.Owner != c.conn {
			return message.Errorf(message.IllegalState,
				"Destination still has an active subscription: %s, on another broker", name)
		}
		return d.Remove(info.Timeout > 0 && !name.IsTemp())
	}
	return message.Errorf(message.Protocol, "unknown destination operation %d", info.Op)
}

// answerDestinationInfo answers at once, except for a new temporary destination under
// roamingClients: its client may pass the name to a connection on another broker.
func (c *Connection) answerDestinationInfo(info *message.DestinationInfo, err error) {
	isNewTemp := err == nil && info.Op == message.AddDestination && info.Destination.IsTemp()
	if isNewTemp && c.b.rt.Roaming && info.ResponseRequired && !c.conn.IsBridge {
		d := c.b.dests.Find(info.Destination)
		isOnlyHere := d != nil && d.Temp.Peer == ""
		links := c.b.advisories.LinksOpened()
		c.b.network.WhenKnown(func(incomplete bool) {
			if isOnlyHere {
				d.IsKnown = !incomplete && c.b.advisories.LinksOpened() == links
			}
			c.conn.Answer(info, nil)
		})
		return
	}
	c.conn.Answer(info, err)
}

// clientLeft records that the client is closing in order and will resend nothing.
func (c *Connection) clientLeft() {
	c.transactions.ClientLeft()
	c.sender.ClientLeft()
}

// release gives back everything that the connection holds. It may log in again.
func (c *Connection) release() {
	b, cn := c.b, c.conn
	c.endLogin()
	defer cn.NotifyEnd() // the waiting logins follow whatever the release schedules, such as a will
	if !cn.Opened {
		return
	}
	loop.Stop(&c.expiry)
	c.transactions.Close()
	c.consumers.CloseAll(c.lastDelivered)
	c.lastDelivered = message.LastDeliveredUnknown
	c.sender.CloseAll()
	b.dests.ReleaseTemps(cn, b.HasPeers())
	b.conns.Remove(cn)
	delete(b.connections, cn)
	b.conns.Closed.Notify(cn)
	b.rt.Emit(event.Event{Kind: event.ConnectionClosed,
		Text: cn.Remote.Place() + " as " + cn.ClientID})
	c.inbound.Closed()
}
