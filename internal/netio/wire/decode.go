package wire

import (
	"hopwire/internal/domain/message"
	"hopwire/internal/netio/session"
	"hopwire/internal/netio/wire/fastpath"
	"hopwire/openwire"
)

// Decoder turns the incoming frames of one connection into commands. It is not safe for concurrent
// use.
type Decoder struct {
	d       *openwire.Decoder
	fast    *fastpath.Decoder // nil if the format has no fast path
	version int

	msg      *openwire.Message    // reused; nil until a message does not take the fast path
	ack      *openwire.MessageAck // the same for acknowledgements
	names    destinationCache
	paths    pathCache
	clusters pathCache
}

// NewDecoder returns a decoder for a negotiated format.
func NewDecoder(f openwire.Format) *Decoder {
	d := &Decoder{d: openwire.NewDecoder(f), version: f.Version}
	if fastpath.Supports(f) {
		d.fast = new(fastpath.Decoder)
	}
	return d
}

// Decode turns a frame, without its size prefix, into a command. The command refers to frame only
// if that is longer than openwire.LargeFrame. An error is an *openwire.ProtocolError, after which
// the decoder is unusable.
func (d *Decoder) Decode(frame []byte) (message.Command, error) { return d.decode(frame, nil) }

// decode is like Decode, but places an acknowledgement in acks.
func (d *Decoder) decode(frame []byte, acks *session.Acks) (message.Command, error) {
	if len(frame) > 0 {
		switch t := frame[0]; {
		case t >= openwire.TypeMessage && t <= openwire.TypeBlobMessage:
			return d.message(frame)
		case t == openwire.TypeMessageAck:
			return d.acknowledgement(frame, acks.Next())
		case t == openwire.TypeResponse && d.fast != nil:
			if r := new(message.Response); d.fast.Response(frame, r) {
				return r, nil
			}
		}
	}
	x, err := d.d.Decode(frame)
	if err != nil {
		return nil, err
	}
	return d.commandIn(x), nil
}

// reused returns *p, which it allocates at the first use.
func reused[T any](p **T) *T {
	if *p == nil {
		*p = new(T)
	}
	return *p
}

func (d *Decoder) message(frame []byte) (message.Command, error) {
	m := new(message.Message)
	if d.fast == nil || !d.fast.Message(frame, m) {
		if err := d.d.DecodeMessage(frame, reused(&d.msg)); err != nil {
			return nil, err
		}
		d.messageIn(d.msg, m)
		// so that an idle connection does not keep the frame
		d.msg.Content, d.msg.MarshalledProperties = nil, nil
	}
	if len(frame) <= openwire.LargeFrame { // a larger frame has its own memory
		copyBody(m)
	}
	return m, nil
}

func (d *Decoder) acknowledgement(frame []byte, a *message.MessageAck) (message.Command, error) {
	if d.fast != nil && d.fast.Ack(frame, a) {
		return a, nil
	}
	if err := d.d.DecodeAck(frame, reused(&d.ack)); err != nil {
		return nil, err
	}
	return d.ackIn(d.ack, a), nil
}

func headIn(b *openwire.BaseCommand) message.Header {
	return message.Header{CommandID: b.CommandID, ResponseRequired: b.ResponseRequired}
}

func (d *Decoder) ackIn(x *openwire.MessageAck, into *message.MessageAck) *message.MessageAck {
	into.Header = headIn(&x.BaseCommand)
	into.Destination = d.names.in(x.Destination)
	into.Transaction = transactionIn(x.TransactionID)
	into.Consumer = consumerIn(x.ConsumerID)
	into.Type = message.AckType(x.AckType)
	into.First = messageIDIn(x.FirstMessageID)
	into.Last = messageIDIn(x.LastMessageID)
	into.HasFirst = x.FirstMessageID != nil
	into.HasLast = x.LastMessageID != nil
	into.Count = x.MessageCount
	into.PoisonCause = throwableIn(x.PoisonCause)
	return into
}

// opaque carries a nested OpenWire structure that package message has no type for.
type opaque struct {
	message.Header
	x openwire.DataStructure
}

// nestedIn translates the structure inside a message or a response.
func nestedIn(d *Decoder, x openwire.DataStructure) message.Command {
	c := d.commandIn(x)
	if _, unknown := c.(*message.Unknown); unknown {
		return &opaque{x: x}
	}
	return c
}

// commandIn translates a structure. One that package message has no type for becomes Unknown.
func (d *Decoder) commandIn(x openwire.DataStructure) message.Command {
	switch x := x.(type) {
	case *openwire.Message:
		return d.messageIn(x, new(message.Message))
	case *openwire.MessageAck:
		return d.ackIn(x, new(message.MessageAck))
	case *openwire.MessageDispatch:
		c := &message.MessageDispatch{
			Header:   headIn(&x.BaseCommand),
			Consumer: consumerIn(x.ConsumerID), Destination: d.names.in(x.Destination),
			RedeliveryCounter: x.RedeliveryCounter,
		}
		if x.Message != nil {
			c.Message = d.messageIn(x.Message, new(message.Message))
		}
		return c
	case *openwire.MessagePull:
		return &message.MessagePull{
			Header:   headIn(&x.BaseCommand),
			Consumer: consumerIn(x.ConsumerID), Destination: plainIn(x.Destination),
			Timeout: x.Timeout, CorrelationID: x.CorrelationID, MessageID: messageIDIn(x.MessageID),
		}
	case *openwire.TransactionInfo:
		return &message.TransactionInfo{
			Header:     headIn(&x.BaseCommand),
			Connection: connectionIn(x.ConnectionID), ID: transactionIn(x.TransactionID),
			Type: message.TransactionType(x.Type),
		}
	case *openwire.ProducerAck:
		return &message.ProducerAck{
			Header:   headIn(&x.BaseCommand),
			Producer: producerIn(x.ProducerID), Size: x.Size,
		}
	case *openwire.KeepAliveInfo:
		return &message.KeepAliveInfo{Header: headIn(&x.BaseCommand)}
	case *openwire.ShutdownInfo:
		return &message.ShutdownInfo{Header: headIn(&x.BaseCommand)}
	case *openwire.FlushCommand:
		return &message.FlushCommand{Header: headIn(&x.BaseCommand)}
	case *openwire.ControlCommand:
		return &message.ControlCommand{Header: headIn(&x.BaseCommand), Command: x.Command}
	}
	if c := d.responseIn(x); c != nil {
		return c
	}
	return d.infoIn(x)
}

// responseIn translates responses and errors, and returns nil for anything else.
func (d *Decoder) responseIn(x openwire.DataStructure) message.Command {
	switch x := x.(type) {
	case *openwire.Response:
		return &message.Response{Header: headIn(&x.BaseCommand), Correlation: x.CorrelationID}
	case *openwire.ExceptionResponse:
		c := &message.Response{
			Header: headIn(&x.BaseCommand), Correlation: x.CorrelationID,
			Exception: throwableIn(x.Exception),
		}
		if c.Exception == nil {
			c.Exception = message.Exception(message.Errorf(message.Internal,
				"the peer gave no reason"))
		}
		return c
	case *openwire.IntegerResponse:
		return &message.Response{
			Header: headIn(&x.BaseCommand), Correlation: x.CorrelationID,
			Shape: message.IntegerResponse, Result: x.Result,
		}
	case *openwire.DataResponse:
		c := &message.Response{
			Header: headIn(&x.BaseCommand), Correlation: x.CorrelationID,
			Shape: message.DataResponse,
		}
		if x.Data != nil {
			c.Data = nestedIn(d, x.Data)
		}
		return c
	case *openwire.DataArrayResponse:
		c := &message.Response{
			Header: headIn(&x.BaseCommand), Correlation: x.CorrelationID,
			Shape: message.DataArrayResponse,
		}
		for _, t := range x.Data {
			if id, ok := t.(openwire.TransactionId); ok {
				c.Array = append(c.Array, transactionIn(id))
			}
		}
		return c
	case *openwire.ConnectionError:
		return &message.ConnectionError{
			Header:    headIn(&x.BaseCommand),
			Exception: throwableIn(x.Exception), Connection: connectionIn(x.ConnectionID),
		}
	}
	return nil
}

// infoIn translates the commands that create, remove and control objects.
func (d *Decoder) infoIn(x openwire.DataStructure) message.Command {
	switch x := x.(type) {
	case *openwire.ConnectionInfo:
		return connectionInfoIn(x)
	case *openwire.SessionInfo:
		return &message.SessionInfo{Header: headIn(&x.BaseCommand), ID: sessionIn(x.SessionID)}
	case *openwire.ConsumerInfo:
		return d.consumerInfoIn(x)
	case *openwire.ProducerInfo:
		return &message.ProducerInfo{
			Header: headIn(&x.BaseCommand), ID: producerIn(x.ProducerID),
			Destination: plainIn(x.Destination), BrokerPath: pathIn(x.BrokerPath),
			DispatchAsync: x.DispatchAsync, WindowSize: x.WindowSize,
		}
	case *openwire.DestinationInfo:
		return &message.DestinationInfo{
			Header:     headIn(&x.BaseCommand),
			Connection: connectionIn(x.ConnectionID), Destination: plainIn(x.Destination),
			Op: message.DestinationOp(x.OperationType), Timeout: x.Timeout,
			BrokerPath: pathIn(x.BrokerPath),
		}
	case *openwire.RemoveInfo:
		return d.removeIn(x)
	case *openwire.RemoveSubscriptionInfo:
		return &message.RemoveSubscriptionInfo{
			Header:     headIn(&x.BaseCommand),
			Connection: connectionIn(x.ConnectionID), ClientID: x.ClientID,
			SubscriptionName: x.SubscriptionName,
		}
	case *openwire.ConsumerControl:
		return &message.ConsumerControl{
			Header:   headIn(&x.BaseCommand),
			Consumer: consumerIn(x.ConsumerID), Destination: plainIn(x.Destination),
			Close: x.Close, Prefetch: x.Prefetch, Flush: x.Flush, Start: x.Start, Stop: x.Stop,
		}
	case *openwire.ConnectionControl:
		return &message.ConnectionControl{
			Header: headIn(&x.BaseCommand), Close: x.Close,
			Exit: x.Exit, FaultTolerant: x.FaultTolerant, Resume: x.Resume, Suspend: x.Suspend,
			ConnectedBrokers: x.ConnectedBrokers, ReconnectTo: x.ReconnectTo,
			RebalanceConnection: x.RebalanceConnection, Token: x.Token,
		}
	case *openwire.BrokerInfo:
		return brokerInfoIn(x)
	case *openwire.BrokerSubscriptionInfo:
		c := &message.BrokerSubscriptionInfo{
			Header: headIn(&x.BaseCommand),
			Broker: brokerIn(x.BrokerID), Name: x.BrokerName,
		}
		for _, s := range x.SubscriptionInfos {
			if s != nil {
				c.Subscriptions = append(c.Subscriptions, d.consumerInfoIn(s))
			}
		}
		return c
	}
	c := &message.Unknown{Type: x.TypeID()}
	if b, ok := x.(openwire.Command); ok {
		c.Header = headIn(b.Base())
	}
	return c
}

func connectionInfoIn(x *openwire.ConnectionInfo) *message.ConnectionInfo {
	return &message.ConnectionInfo{
		Header:                headIn(&x.BaseCommand),
		ID:                    connectionIn(x.ConnectionID),
		ClientID:              x.ClientID,
		UserName:              x.UserName,
		Password:              x.Password,
		ClientIP:              x.ClientIP,
		BrokerPath:            pathIn(x.BrokerPath),
		BrokerMasterConnector: x.BrokerMasterConnector,
		Manageable:            x.Manageable,
		ClientMaster:          x.ClientMaster,
		FaultTolerant:         x.FaultTolerant,
		FailoverReconnect:     x.FailoverReconnect,
	}
}

func (d *Decoder) consumerInfoIn(x *openwire.ConsumerInfo) *message.ConsumerInfo {
	c := &message.ConsumerInfo{
		Header:                     headIn(&x.BaseCommand),
		ID:                         consumerIn(x.ConsumerID),
		Selector:                   x.Selector,
		ClientID:                   x.ClientID,
		SubscriptionName:           x.SubscriptionName,
		PrefetchSize:               x.PrefetchSize,
		MaximumPendingMessageLimit: x.MaximumPendingMessageLimit,
		Priority:                   x.Priority,
		Browser:                    x.Browser,
		DispatchAsync:              x.DispatchAsync,
		NoLocal:                    x.NoLocal,
		Exclusive:                  x.Exclusive,
		Retroactive:                x.Retroactive,
		OptimizedAcknowledge:       x.OptimizedAcknowledge,
		NoRangeAcks:                x.NoRangeAcks,
		NetworkSubscription:        x.NetworkSubscription,
		BrokerPath:                 pathIn(x.BrokerPath),
		NetworkConsumerPath:        consumersIn(x.NetworkConsumerPath),
	}
	c.Destination, c.DestinationOptions = destinationIn(x.Destination)
	if f := x.AdditionalPredicate; f != nil {
		c.Filter = &message.NetworkFilter{
			Broker:     brokerIn(f.NetworkBrokerID),
			MessageTTL: f.MessageTTL, ConsumerTTL: f.ConsumerTTL,
		}
		if d.version < twoTTLsVersion {
			c.Filter.MessageTTL, c.Filter.ConsumerTTL = f.NetworkTTL, f.NetworkTTL
		}
	}
	return c
}

// twoTTLsVersion is the first version whose network filter has two TTLs instead of one.
const twoTTLsVersion = 10

func (d *Decoder) removeIn(x *openwire.RemoveInfo) message.Command {
	c := &message.RemoveInfo{
		Header:        headIn(&x.BaseCommand),
		LastDelivered: x.LastDeliveredSequenceID,
	}
	if d.version < lastDeliveredVersion {
		c.LastDelivered = message.LastDeliveredUnknown
	}
	switch id := x.ObjectID.(type) {
	case *openwire.ConnectionId:
		c.Object = connectionIn(id)
	case *openwire.SessionId:
		c.Object = sessionIn(id)
	case *openwire.ConsumerId:
		c.Object = consumerIn(id)
	case *openwire.ProducerId:
		c.Object = producerIn(id)
	}
	return c
}

// lastDeliveredVersion is the first version whose RemoveInfo has the last delivered sequence.
const lastDeliveredVersion = 5

func brokerInfoIn(x *openwire.BrokerInfo) *message.BrokerInfo {
	c := &message.BrokerInfo{
		Header:            headIn(&x.BaseCommand),
		ID:                brokerIn(x.BrokerID),
		Name:              x.BrokerName,
		URL:               x.BrokerURL,
		NetworkConnection: x.NetworkConnection,
		Duplex:            x.DuplexConnection,
		Slave:             x.SlaveBroker,
		Master:            x.MasterBroker,
		FaultTolerant:     x.FaultTolerantConfiguration,
		NetworkProperties: x.NetworkProperties,
		UploadURL:         x.BrokerUploadURL,
		ConnectionID:      x.ConnectionID,
	}
	for _, p := range x.PeerBrokerInfos {
		if p != nil {
			c.Peers = append(c.Peers, brokerInfoIn(p))
		}
	}
	return c
}

// head decodes the start of a message frame, up to its body. It returns nil for any other frame.
func (d *Decoder) head(begin []byte) *message.Message {
	if !d.d.DecodeHead(begin, reused(&d.msg)) {
		return nil
	}
	d.msg.Content, d.msg.MarshalledProperties, d.msg.DataStructure = nil, nil, nil
	return d.messageIn(d.msg, new(message.Message))
}
