package hostile

import (
	"testing"

	"hopwire/openwire"
)

// A failover client keeps its connection id, and does not repeat its asynchronous sends.
func TestTheLastSendsOfAConnectionPrecedeItsReconnect(t *testing.T) {
	const rounds, burst = 10, 200
	b := inside(t, setup{attrs: `persistent="false"`}, &logged{})
	k := login(t, address(b), "client")
	for round := range int64(rounds) {
		next := greet(t, address(b))
		next.id = k.id
		var sends []openwire.DataStructure
		for i := range int64(burst) {
			sends = append(sends, k.message(queueName("Q"), round*burst+i+1, 100))
		}
		k.Send(sends...)
		k.Socket.Close()
		k = next
		k.Send(&openwire.ConnectionInfo{ConnectionID: &openwire.ConnectionId{Value: k.id},
			ClientID: k.id, FaultTolerant: true, FailoverReconnect: true},
			&openwire.SessionInfo{SessionID: &openwire.SessionId{ConnectionID: k.id, Value: 1}},
			&openwire.ProducerInfo{BaseCommand: command(2, true), ProducerID: k.producer()})
		k.answer(2)
	}
	k.Send(k.message(queueName("Q"), rounds*burst+1, 100)) // so that a loss at the end shows too
	k.subscribe(1, queueName("Q"), rounds*burst)
	for want := int64(1); want <= rounds*burst; want++ {
		got := await[*openwire.MessageDispatch](k).Message.MessageID.ProducerSequenceID
		if got != want {
			t.Fatalf("message %d arrived in place of %d", got, want)
		}
	}
}
