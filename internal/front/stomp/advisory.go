package stomp

import (
	"hopwire/internal/domain/message"
	"hopwire/internal/front/converter"
	"hopwire/openwire/primitive"
)

// advisoryElement returns the data of an advisory with the names and the order of the fields of
// ActiveMQ's classes. It leaves out what can hold a password.
func advisoryElement(data message.Command) element {
	name := converter.ClassName(data)
	if name == "" {
		return element{name: "null"}
	}
	h := data.Head()
	return object(name, append([]element{field("commandId", h.CommandID),
		field("responseRequired", h.ResponseRequired)}, fieldsOf(data)...)...)
}

func fieldsOf(data message.Command) []element {
	switch x := data.(type) {
	case *message.ConnectionInfo:
		return []element{textID("connectionId", x.ID), optional("clientId", x.ClientID),
			optional("clientIp", x.ClientIP), optional("userName", x.UserName), field("password", ""),
			brokers("brokerPath", x.BrokerPath), field("brokerMasterConnector", x.BrokerMasterConnector),
			field("manageable", x.Manageable), field("clientMaster", x.ClientMaster),
			field("faultTolerant", x.FaultTolerant), field("failoverReconnect", x.FailoverReconnect)}
	case *message.ConsumerInfo:
		return consumerFields(x)
	case *message.ProducerInfo:
		return []element{numberedID("producerId", x.ID), destination("destination", x.Destination),
			brokers("brokerPath", x.BrokerPath), field("dispatchAsync", x.DispatchAsync),
			field("windowSize", x.WindowSize), field("sentCount", int64(0))}
	case *message.DestinationInfo:
		return []element{textID("connectionId", x.Connection), destination("destination", x.Destination),
			field("operationType", int32(x.Op)), field("timeout", x.Timeout),
			brokers("brokerPath", x.BrokerPath)}
	case *message.RemoveInfo:
		return []element{objectID(x), field("lastDeliveredSequenceId", x.LastDelivered)}
	case *message.RemoveSubscriptionInfo:
		return []element{textID("connectionId", x.Connection), optional("clientId", x.ClientID),
			optional("subscriptionName", x.SubscriptionName)}
	case *message.BrokerInfo: // without networkProperties, in which ActiveMQ sends a bridge's password
		return []element{textID("brokerId", x.ID), optional("brokerURL", x.URL),
			field("slaveBroker", x.Slave), field("masterBroker", x.Master),
			field("faultTolerantConfiguration", x.FaultTolerant),
			field("networkConnection", x.NetworkConnection), field("duplexConnection", x.Duplex),
			optional("brokerName", x.Name), field("connectionId", x.ConnectionID)}
	case *message.Message:
		return messageFields(x)
	}
	return nil
}

func consumerFields(x *message.ConsumerInfo) []element {
	return []element{numberedID("consumerId", message.ProducerID(x.ID)),
		destination("destination", x.Destination), field("prefetchSize", x.PrefetchSize),
		field("maximumPendingMessageLimit", x.MaximumPendingMessageLimit), field("browser", x.Browser),
		field("dispatchAsync", x.DispatchAsync), optional("selector", x.Selector),
		optional("clientId", x.ClientID), optional("subscriptionName", x.SubscriptionName),
		field("noLocal", x.NoLocal), field("exclusive", x.Exclusive),
		field("retroactive", x.Retroactive), field("priority", x.Priority),
		brokers("brokerPath", x.BrokerPath), field("optimizedAcknowledge", x.OptimizedAcknowledge),
		field("noRangeAcks", x.NoRangeAcks)}
}

func messageFields(m *message.Message) []element {
	var properties element
	if entries, _ := primitive.ParseMap(m.Properties); len(entries) > 0 {
		properties = mapElement("properties", entries)
		properties.array = true
	}
	return []element{
		object("messageId", optional("textView", m.ID.Text), numberedID("producerId", m.ID.Producer),
			field("producerSequenceId", m.ID.Sequence), field("brokerSequenceId", m.BrokerSequence)),
		destination("originalDestination", m.OriginalDestination), numberedID("producerId", m.Producer),
		destination("destination", m.Destination), field("deliveryTime", int64(0)),
		field("expiration", m.Expiration), field("timestamp", m.Timestamp), field("arrival", m.Arrival),
		field("brokerInTime", m.BrokerInTime), field("brokerOutTime", m.BrokerOutTime),
		optional("correlationId", m.CorrelationID), destination("replyTo", m.ReplyTo),
		field("persistent", m.Persistent), optional("type", m.Type), field("priority", int32(m.Priority)),
		optional("groupID", m.GroupID), field("groupSequence", m.GroupSequence),
		field("compressed", m.Compressed), optional("userID", m.UserID),
		byteSequence("content", m.Content), byteSequence("marshalledProperties", m.Properties),
		field("redeliveryCounter", m.RedeliveryCounter), field("size", m.Size()), properties,
		field("readOnlyProperties", true), field("readOnlyBody", true), field("droppable", m.Droppable),
		field("jmsXGroupFirstForConsumer", m.GroupFirst), brokers("brokerPath", m.BrokerPath)}
}

func textID[ID message.ConnectionID | message.BrokerID](name string, id ID) element {
	if id == "" {
		return element{}
	}
	return object(name, field("value", string(id)))
}

// numberedID returns the id of a producer or a consumer.
func numberedID(name string, id message.ProducerID) element {
	return object(name, field("connectionId", string(id.Connection)), field("sessionId", id.Session),
		field("value", id.Value))
}

func objectID(x *message.RemoveInfo) (e element) {
	const name = "objectId"
	switch id := x.Object.(type) {
	case message.ConnectionID:
		e = textID(name, id)
		e.class = "ConnectionId"
	case message.ConsumerID:
		e = numberedID(name, message.ProducerID(id))
		e.class = "ConsumerId"
	case message.ProducerID:
		e = numberedID(name, id)
		e.class = "ProducerId"
	}
	return e
}

// destination returns a destination in its serialized form: the name, and options that are null.
func destination(name string, d message.Destination) element {
	if d.IsZero() {
		return element{}
	}
	return element{name: name, class: "ActiveMQ" + d.Kind.String(),
		children: []element{field("string", d.Name), {name: "null"}}}
}

func brokers(name string, path []message.BrokerID) (e element) {
	for _, id := range path {
		e = element{name: name, array: true, children: append(e.children, textID("BrokerId", id))}
	}
	return e
}

func byteSequence(name string, content []byte) element {
	if len(content) == 0 {
		return element{}
	}
	data := field("data", content)
	data.array = true
	return object(name, data, field("offset", int32(0)), field("length", int64(len(content))))
}
