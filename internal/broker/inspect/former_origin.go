package inspect

import (
	"hopwire/internal/base/advice"
	"hopwire/internal/domain/message"
)

// describeFormerOrigin names the command that releases a message which a TTL holds back, if the
// broker to which it was sent is gone. That is the case after a migration from ActiveMQ.
func (x *explainer) describeFormerOrigin(row *ExplainRow, m *message.Message) {
	if row.Reason != message.TTLMessage || !x.d.IsPlainQueue() || len(m.BrokerPath) == 0 {
		return
	}
	_, isDistant := x.Peering.Distance(m.BrokerPath[:1], x.d.Name, x.Runtime.ID)
	if isDistant || !x.Peers.HasUnknownOrigin(m) {
		return
	}
	queue := advice.Argument(ShortName(x.d.Name))
	command := "hopwire move " + queue + " " + queue
	row.Remark = "their origin is unknown: no neighbour of this broker has the id with which they" +
		" were forwarded, for example because that broker was ActiveMQ"
	row.Remedy = "run " + command + ", after which they count as sent to this broker"
	row.Commands = []string{command}
}
