package broker

import (
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"hopwire/internal/broker/inspect"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/domain/policy"
	"hopwire/internal/store/mem"
)

// hostileClient draws commands that no correct client would send. Its ids come from a small set, so
// that they collide.
type hostileClient struct {
	t   *rapid.T
	own message.ConnectionID
}

// below draws a number below n, uniformly. rapid's own ranges prefer small numbers.
func (s hostileClient) below(n int, what string) int {
	x := uint64(0)
	for range 12 {
		x <<= 1
		if rapid.Bool().Draw(s.t, what) {
			x |= 1
		}
	}
	return int(x * uint64(n) >> 12)
}

func drawOne[T any](s hostileClient, what string, of ...T) T { return of[s.below(len(of), what)] }

// rarely decides whether to draw a value that fits nothing.
func (s hostileClient) rarely() bool { return s.below(24, "odd") == 0 }

func (s hostileClient) name() message.Destination {
	switch s.below(8, "name") {
	case 0:
	case 1:
		return topicNamed("a")
	default:
		return queueNamed("a")
	}
	return message.Destination{
		Kind: message.Kind(drawOne[int](s, "kind", 0, 1, 1, 1, 1, 2, 2, 2, 2, 3, 4)),
		Name: drawOne[string](s, "name", "a", "a", "b", "a,b", ",", "", ">", "a.*", "*", "a,>",
			"a,topic://b", "topic://,a", "one:1", "two:1", "ID:x:1", "a,topic://ActiveMQ.Advisory.X",
			"ActiveMQ.Advisory.>", "ActiveMQ.Advisory.Consumer.Queue.a", "ActiveMQ.DLQ",
			"ActiveMQ.Advisory.MessageDLQd.>", "ActiveMQ.Statistics.Broker",
			"ActiveMQ.Statistics.Destination.>", "ActiveMQ.Statistics.Subscription",
			strings.Repeat("n", 5000))}
}

func (s hostileClient) connection() message.ConnectionID {
	if !s.rarely() {
		return s.own
	}
	return message.ConnectionID(drawOne[string](s, "connection", "one", "two", "", "ID:b"))
}

func (s hostileClient) small() int64 {
	if !s.rarely() {
		return 1
	}
	return drawOne[int64](s, "number", 1, 1, 1, 2, 0, -1, -5, 1<<62, -1<<63, 1<<63-1)
}

func (s hostileClient) session() message.SessionID {
	return message.SessionID{Connection: s.connection(), Value: s.small()}
}

func (s hostileClient) consumer() message.ConsumerID {
	return message.ConsumerID{Connection: s.connection(), Session: s.small(),
		Value: int64(s.below(3, "consumer"))}
}

func (s hostileClient) producer() message.ProducerID {
	return message.ProducerID{Connection: s.connection(), Session: s.small(), Value: s.small()}
}

func (s hostileClient) id() message.MessageID {
	return message.MessageID{Producer: s.producer(),
		Sequence: rapid.OneOf(rapid.Int64Range(1, 30), rapid.Int64()).Draw(s.t, "sequence")}
}

func (s hostileClient) yes(what string) bool { return rapid.Bool().Draw(s.t, what) }

func (s hostileClient) transaction() message.TransactionID {
	if s.below(3, "no transaction") == 0 {
		return message.TransactionID{}
	}
	if s.below(3, "xa") == 0 {
		return message.TransactionID{XA: true, Global: drawOne[string](s, "xid", "g", "g", "")}
	}
	return message.TransactionID{Connection: s.connection(), Value: s.small()}
}

func (s hostileClient) path() []message.BrokerID {
	return rapid.SliceOfN(rapid.SampledFrom([]message.BrokerID{"ID:b", "ID:x", ""}), 0, 3).
		Draw(s.t, "path")
}

func (s hostileClient) message() *message.Message {
	return &message.Message{ID: s.id(), Producer: s.producer(), Destination: s.name(),
		Persistent: s.yes("persistent"), Transaction: s.transaction(), BrokerPath: s.path(),
		Expiration: drawOne[int64](s, "expiration", 0, 0, 1, 1<<62),
		ReplyTo:    s.name(), RedeliveryCounter: int32(s.small()), Priority: uint8(s.small()),
		GroupID:       drawOne[string](s, "group", "", "", "g"),
		GroupSequence: drawOne[int32](s, "in group", 0, 1, 2, -1, -1<<31, 1<<31-1),
		Content:       make([]byte, s.below(3001, "size"))}
}

func (s hostileClient) command(got []message.MessageID) message.Command {
	switch s.below(25, "command") {
	case 0:
		if s.own != "late" && !s.rarely() {
			break
		}
		return &message.ConnectionInfo{ID: s.connection(), ClientID: string(s.connection()),
			FailoverReconnect: s.yes("failover")}
	case 1:
		return &message.SessionInfo{ID: s.session()}
	case 2, 3:
		return &message.ProducerInfo{ID: s.producer(), Destination: s.name(),
			WindowSize: int32(s.small())}
	case 4, 5, 6:
		return &message.ConsumerInfo{ID: s.consumer(), Destination: s.name(),
			Browser: s.rarely(), NoLocal: s.rarely(), Retroactive: s.rarely(),
			Exclusive: s.rarely(), SubscriptionName: drawOne[string](s, "durable", "", "", "", "s"),
			PrefetchSize: drawOne[int32](s, "prefetch", 10, 1, 0, -1),
			Selector:     drawOne[string](s, "selector", "", "", "JMSPriority > 3", "(")}
	case 7, 8, 9, 10:
		return s.message()
	case 11, 12, 13:
		a := &message.MessageAck{Consumer: s.consumer(), Destination: s.name(),
			Type:        message.AckType(rapid.IntRange(-1, 8).Draw(s.t, "ack")),
			Transaction: s.transaction(), Count: int32(s.small()),
			HasFirst: s.yes("first"), HasLast: s.below(10, "last") > 0}
		a.First, a.Last = s.id(), s.id()
		if len(got) > 0 && s.yes("of one received") {
			a.Last, a.First = drawOne(s, "message", got...), drawOne(s, "message", got...)
		}
		return a
	case 14, 15, 16:
		return &message.TransactionInfo{Connection: s.connection(), ID: s.transaction(),
			Type: message.TransactionType(rapid.IntRange(-1, 9).Draw(s.t, "step"))}
	case 17:
		if !s.rarely() {
			return &message.RemoveInfo{Object: s.consumer(), LastDelivered: s.small()}
		}
		return &message.RemoveInfo{Object: drawOne[any](s, "object", s.consumer(), s.producer(),
			s.session(), s.connection(), nil), LastDelivered: s.small()}
	case 18:
		return &message.DestinationInfo{Connection: s.connection(), Destination: s.name(),
			Op: message.DestinationOp(rapid.IntRange(-1, 3).Draw(s.t, "op")), Timeout: s.small()}
	case 19, 20:
		return &message.MessagePull{Consumer: s.consumer(), Destination: s.name(),
			Timeout: s.small()}
	case 21:
		return &message.ConsumerControl{Consumer: s.consumer(), Prefetch: int32(s.small())}
	case 22:
		return &message.BrokerInfo{ID: drawOne[message.BrokerID](s, "broker", "ID:x", "ID:b", ""),
			Name: "x", NetworkConnection: s.yes("network"), Duplex: s.yes("duplex"),
			NetworkProperties: "prefetchSize=10\n"}
	case 23:
		control := network.Control{ID: 1, Kind: drawOne(s, "control", network.Ask, network.Known)}
		for range s.below(3, "keys") {
			m := &message.Message{ID: s.id()}
			control.Keys = append(control.Keys, network.InDoubtKey{Destination: s.name(),
				Key: message.NewDedupKey(m, s.name(), s.path(), "ID:b")})
		}
		return &message.ControlCommand{Command: drawOne(s, "text", control.Encode(), "hopwire/", "")}
	case 24:
		return &message.RemoveSubscriptionInfo{Connection: s.connection(),
			ClientID: string(s.connection()), SubscriptionName: "s"}
	}
	return &message.KeepAliveInfo{}
}

// hostileConnections returns three connections and their ids. The first has not logged in, and may
// do so later as a client or a peer.
func hostileConnections(h *testBroker) ([]*testClient, []message.ConnectionID) {
	names := []message.ConnectionID{"late", "one", "two"}
	var clients []*testClient
	for i, id := range names {
		g := &testClient{h: h}
		g.Connection = h.b.Connect(g, Remote{Address: "test", HopwireLevel: (i + 1) % 2}, nil)
		if i > 0 {
			g.Handle(&message.ConnectionInfo{ID: id, ClientID: string(id)})
			g.Handle(&message.SessionInfo{ID: message.SessionID{Connection: id, Value: 1}})
			g.Handle(&message.ProducerInfo{ID: message.ProducerID{Connection: id, Session: 1,
				Value: 1}})
		}
		clients = append(clients, g)
	}
	return clients, names
}

// betweenCommands advances the broker, fills or empties its store, or inspects it.
func (s hostileClient) betweenCommands(h *testBroker) {
	switch s.below(10, "then") {
	case 0:
		h.b.EndIteration()
	case 1:
		h.advance(time.Second)
	case 2, 3, 4, 5:
		h.run()
	case 6:
		h.disk.SetCapacity(0, 0)
		if s.below(3, "full store") == 0 {
			h.disk.SetCapacity(1, 1000)
		}
	case 7:
		_ = h.b.Status()
		h.b.Explain(s.name(), nil, func(*inspect.Explanation) {})
	}
}

func TestNoCommandSequenceCrashesBroker(t *testing.T) {
	old := restartedWithBacklog(t, queueNamed("a"), 250).disk
	rapid.Check(t, func(rt *rapid.T) {
		var disk *mem.Store
		if rapid.Bool().Draw(rt, "restarted") {
			disk = old.CrashClone(0)
		}
		h := startBroker(t, disk, func(o *Options) {
			o.Statistics = true
			o.MemoryLimitBytes = 20_000
			if rapid.Bool().Draw(rt, "temp store") {
				o.TempStore = memoryTempStore{}
			}
			if rapid.Bool().Draw(rt, "topics keep messages") {
				withRecovery(lastMessages(5), nil)(o)
			}
			if rapid.Bool().Draw(rt, "slow consumers lose messages") {
				withPendingLimit(2, rapid.SampledFrom([]policy.EvictionKind{policy.EvictOldest,
					policy.EvictLowestPriority, policy.EvictUniqueProperty}).Draw(rt, "which"))(o)
			}
		})
		clients, names := hostileConnections(h)
		for range rapid.IntRange(20, 150).Draw(rt, "commands") {
			i := hostileClient{t: rt}.below(3, "who")
			g, s := clients[i], hostileClient{rt, names[i]}
			c := s.command(g.delivered)
			c.Head().CommandID = 7
			c.Head().ResponseRequired = s.yes("answer")
			g.Handle(c)
			s.betweenCommands(h)
		}
		h.disk.SetCapacity(0, 0)
		h.advance(10 * time.Minute)
		for _, g := range clients {
			g.Gone()
		}
		h.run()
		h.forcePrepared()
		if n := h.b.transactions.Stats().Branches; n != 0 {
			rt.Errorf("%d branches are left", n)
		}
		if err := h.checkAccounts(); err != nil {
			rt.Error(err)
		}
	})
}

// forcePrepared commits half of the prepared branches and rolls back the others.
func (h *testBroker) forcePrepared() {
	for i, tx := range h.b.transactions.Prepared() {
		h.b.ForceXA(tx.ID, i%2 == 0, "", func(error) {})
	}
	h.run()
}
