package load

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"strings"
	"time"
)

// Protocol is the wire protocol of a load.
type Protocol int

// The protocols. Those other than OpenWire are implemented only as far as benchmarks need.
const (
	OpenWire Protocol = iota
	STOMP
	NATS
	MQTT
	AMQP
	Floor // that of ServeFloor, which needs a Window
)

// Options describe a load.
type Options struct {
	Protocol     Protocol // OpenWire by default
	ProducerAddr string   // host:port
	ConsumerAddr string   // ProducerAddr by default
	Dest         string   // with its scheme, queue:// or topic://
	Producers    int      // connections, 1 by default
	Consumers    int      // connections, 1 by default
	Size         int      // of a body in bytes, 1024 by default, at least 8
	Persistent   bool
	Window       int     // most unconfirmed sends; 0 requests no confirmations
	Rate         float64 // messages per second and producer; 0 is unlimited
	InFlight     int     // most messages sent and not yet received; 0 is unlimited
	Lanes        int     // independent copies of the load, each with its own Dest; default 1
	Behind       bool    // Dest has a backlog, which stays: consumers take only as many as are sent
	SendBuffer   int     // of each socket, in bytes; 0 leaves it to the system
	Replicas     int     // of a JetStream stream; above 1, STOMP asks RabbitMQ for a quorum queue

	TLS *tls.Config // nil for plain TCP

	// Mesh replaces both addresses in Run: producer i and consumer i connect to Mesh[i].
	Mesh []string

	// OpenWire only:
	Queues    int // destinations that each client cycles through; default 1
	Keys      int // message n has the property k = n mod Keys; 0 for no property
	Selectors int // each consumer subscribes with k = 0, k = 1 and so on; 0 for no selector
	Prefetch  int // default 1000
	// Delay is the messages' AMQ_SCHEDULED_DELAY; 0 for none. It replaces the property of Keys.
	Delay time.Duration
	// Priorities makes the messages cycle through the ten priorities. They have 4 otherwise.
	Priorities bool
	// Groups puts message n into the message group n mod Groups; 0 for none, at most MaxGroups.
	Groups int
	// Traced gives each message a traceparent, of which one in that many is sampled; 0 for none.
	Traced int
	// IDs gives each message a new _AMQ_DUPL_ID, which is as long as a UUID and as unordered. It
	// replaces the other properties.
	IDs bool

	Warm    time.Duration // from the first deliveries until measuring begins
	Measure time.Duration // longer if nothing arrives in that time
	PIDs    []int         // the broker processes whose CPU is counted
}

// MaxGroups is so many groups that each message of a load has a new one.
const MaxGroups = 1 << 30

func (o Options) withDefaults() Options {
	o.ConsumerAddr = cmp.Or(o.ConsumerAddr, o.ProducerAddr)
	o.Producers = max(1, o.Producers)
	o.Consumers = max(1, o.Consumers)
	o.Size = cmp.Or(o.Size, 1024)
	o.Prefetch = cmp.Or(o.Prefetch, prefetch)
	o.Lanes = max(1, o.Lanes)
	o.Queues = max(1, o.Queues)
	return o
}

// Validate returns an error for invalid options.
func (o Options) Validate() error {
	switch {
	case o.ProducerAddr == "":
		return errors.New("load: ProducerAddr is empty; give host:port")
	case !strings.HasPrefix(o.Dest, "queue://") && !o.topic():
		return fmt.Errorf("load: Dest %q; begin it with queue:// or topic://", o.Dest)
	case o.Size != 0 && o.Size < stampBytes:
		return fmt.Errorf("load: Size %d; a body holds a stamp of %d bytes", o.Size, stampBytes)
	}
	return nil
}

// initialDeliveries returns the number of deliveries before Warm starts. Producers without
// confirmations start with a burst of InFlight messages, whose cost must not be attributed to the
// few that arrive meanwhile.
func (o Options) initialDeliveries() int {
	if o.Window > 0 {
		return 1
	}
	return max(1, o.InFlight/5)
}

// addr returns the broker of a producer or a consumer with a number.
func (o Options) addr(usual string, number int) string {
	if len(o.Mesh) == 0 {
		return usual
	}
	return o.Mesh[number%len(o.Mesh)]
}

func (o Options) topic() bool { return strings.HasPrefix(o.Dest, "topic://") }

// name is Dest without its scheme.
func (o Options) name() string {
	_, name, _ := strings.Cut(o.Dest, "://")
	return name
}

// numbered returns name i of n. All n names have the same length, and a single one has no number.
func numbered(name string, i, n int) string {
	if n == 1 {
		return name
	}
	return fmt.Sprintf("%s-%06d", name, i)
}
