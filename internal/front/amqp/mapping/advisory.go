package mapping

import (
	"hopwire/internal/domain/message"
	"hopwire/openwire/primitive"
)

// propDataStructureType has the name of ActiveMQ's class for the data of an advisory.
const propDataStructureType = "ActiveMqDataStructureType"

// advisoryBody returns the map that ActiveMQ sends for the data of an advisory, if it sends one.
func advisoryBody(data message.Command) (body primitive.Map, ok bool) {
	switch x := data.(type) {
	case *message.ConnectionInfo:
		body = primitive.Map{{Key: "ConnectionId", Value: string(x.ID)},
			{Key: "ClientId", Value: x.ClientID}, {Key: "ClientIp", Value: x.ClientIP},
			{Key: "UserName", Value: x.UserName},
			{Key: "BrokerMasterConnector", Value: x.BrokerMasterConnector},
			{Key: "Manageable", Value: x.Manageable}, {Key: "ClientMaster", Value: x.ClientMaster},
			{Key: "FaultTolerant", Value: x.FaultTolerant},
			{Key: "FailoverReconnect", Value: x.FailoverReconnect}}
		if x.UserName == "" {
			body.Set("UserName", nil)
		}
		return body, true
	case *message.RemoveInfo:
		switch id := x.Object.(type) {
		case message.ConnectionID:
			body = primitive.Map{{Key: "ConnectionId", Value: string(id)}}
		case message.ConsumerID:
			body = primitive.Map{{Key: "ConsumerId", Value: id.Value}, {Key: "SessionId", Value: id.Session},
				{Key: "ConnectionId", Value: string(id.Connection)}, {Key: "ParentId", Value: id.Session}}
		}
		return body, true // empty for a producer
	}
	return nil, false
}
