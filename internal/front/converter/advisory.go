package converter

import "hopwire/internal/domain/message"

var messageClasses = map[message.Body]string{message.PlainBody: "ActiveMQMessage",
	message.BytesBody: "ActiveMQBytesMessage", message.MapBody: "ActiveMQMapMessage",
	message.ObjectBody: "ActiveMQObjectMessage", message.StreamBody: "ActiveMQStreamMessage",
	message.TextBody: "ActiveMQTextMessage", message.BlobBody: "ActiveMQBlobMessage"}

// ClassName returns the name of ActiveMQ's class for the data of an advisory, without its package.
// It returns "" for nil, and for a command that no advisory carries.
func ClassName(data message.Command) string {
	switch x := data.(type) {
	case *message.ConnectionInfo:
		return "ConnectionInfo"
	case *message.ConsumerInfo:
		return "ConsumerInfo"
	case *message.ProducerInfo:
		return "ProducerInfo"
	case *message.DestinationInfo:
		return "DestinationInfo"
	case *message.RemoveInfo:
		return "RemoveInfo"
	case *message.RemoveSubscriptionInfo:
		return "RemoveSubscriptionInfo"
	case *message.BrokerInfo:
		return "BrokerInfo"
	case *message.Message:
		return messageClasses[x.Body]
	}
	return ""
}
