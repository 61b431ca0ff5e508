package session

import (
	"testing"

	"hopwire/internal/domain/message"
)

func TestRefusedArrivalIsAnsweredWithItsKind(t *testing.T) {
	for _, c := range []struct {
		err  error
		want string
	}{
		{message.Errorf(message.Denied, "no"), "java.lang.SecurityException"},
		{message.Errorf(message.Limit, "no"), "javax.jms.ResourceAllocationException"},
		{message.Errorf(message.InvalidDestination, "no"), "javax.jms.InvalidDestinationException"},
		{message.Errorf(message.NoTempDestination, "no"),
			"org.apache.activemq.DestinationDoesNotExistException"},
		{message.Errorf(message.Internal, "no"), "javax.jms.JMSException"},
	} {
		if got := responseTo(1, c.err).Exception; got.Class != c.want || got.Message != "no" {
			t.Errorf("%v: %+v", c.err, got)
		}
	}
}
