package load

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"
)

// Protocol is what the clients of a load speak.
type Protocol int

// The protocols. Of all but OpenWire there is only what a comparison with other brokers needs.
const (
	OpenWire Protocol = iota
	STOMP
	NATS
	MQTT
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
	Window       int     // confirmed sends, so many open at most; 0 asks for no confirmation
	Rate         float64 // messages a second of each producer; 0 as fast as it goes
	InFlight     int     // at most so many sent and not yet received; 0 for no limit
	Lanes        int     // all of the above so many times, each with a Dest of its own; 1 by default

	// Of OpenWire alone:
	Queues    int // each client uses so many destinations in turn, 1 by default
	Keys      int // message n has the property k = n mod Keys; 0 for no property
	Selectors int // each consumer subscribes with k = 0, k = 1 and so on; 0 for no selector

	Warm    time.Duration // from the first deliveries until measuring begins
	Measure time.Duration // longer if nothing arrives in that time
	PIDs    []int         // the broker processes whose CPU is counted
}

func (o Options) withDefaults() Options {
	o.ConsumerAddr = cmp.Or(o.ConsumerAddr, o.ProducerAddr)
	o.Producers = max(1, o.Producers)
	o.Consumers = max(1, o.Consumers)
	o.Size = cmp.Or(o.Size, 1024)
	o.Lanes = max(1, o.Lanes)
	o.Queues = max(1, o.Queues)
	return o
}

// Validate says what is wrong with the options.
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

// runUp is how many deliveries come before Warm. Producers that wait for no confirmation begin with
// a burst of InFlight messages, whose cost must not fall on the few that arrive meanwhile.
func (o Options) runUp() int {
	if o.Window > 0 {
		return 1
	}
	return max(1, o.InFlight/5)
}

func (o Options) topic() bool { return strings.HasPrefix(o.Dest, "topic://") }

// name is Dest without its scheme.
func (o Options) name() string {
	_, name, _ := strings.Cut(o.Dest, "://")
	return name
}

// numbered gives name i of n. All n are of one length, and a single one has no number.
func numbered(name string, i, n int) string {
	if n == 1 {
		return name
	}
	return fmt.Sprintf("%s-%06d", name, i)
}
