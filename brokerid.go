package hopwire

import (
	"fmt"
	"math/rand/v2"
	"os"
	"sync/atomic"
	"time"

	"hopwire/internal/message"
)

// brokerIDs counts the ids that this process has made.
var brokerIDs atomic.Uint32

// newBrokerID makes an id in ActiveMQ's form, ID:host-port-time-instance:1; it is kept in the
// store. Apache.NMS builds a GUID from the four numbers, and needs the port to fit 31 bits and the
// instance 15. The port is a random number here: it separates processes that have the same host
// name and start in the same millisecond.
func newBrokerID(now time.Time) message.BrokerID {
	host, err := os.Hostname()
	if err != nil || host == "" {
		host = "localhost"
	}
	return message.BrokerID(fmt.Sprintf("ID:%s-%d-%d-%d:1", host, rand.Int32(), now.UnixMilli(),
		(brokerIDs.Add(1)-1)%(1<<15)))
}
