package monitoring

import (
	"fmt"
	"strings"
	"testing"

	"hopwire/client"
)

// It counts allocations, because a copy of all clients made each call cost more on a larger broker.
func TestReadingOneMBeanCostsNoMoreOnALargerBroker(t *testing.T) {
	s := start(t, "")
	add := func(first, end int) {
		for n := first; n < end; n++ {
			p := s.connect(fmt.Sprint("ID:c-", n, ":1"))
			p.consumer(client.Queue(fmt.Sprint("Q", n)))
			p.consumer(client.Topic(fmt.Sprint("T", n)), client.WithDurable("s"))
			p.producer(client.Queue(fmt.Sprint("Q", n)))
		}
	}
	add(0, 1)
	small := map[string]float64{}
	cost := func(name string) float64 {
		return testing.AllocsPerRun(20, func() { s.value(read(name, nil)) })
	}
	for _, name := range s.value(search("org.apache.activemq:*")).([]any) {
		if name := name.(string); strings.Contains(name, "destinationName=") ||
			strings.Contains(name, "connectionName=") {
			small[name] = cost(name)
		}
	}
	if len(small) != 7 {
		t.Fatalf("the MBeans are %v", small)
	}
	add(1, 200)
	for name, before := range small {
		if after := cost(name); after > 1.5*before {
			t.Errorf("%s takes %.0f allocations, and took %.0f on a small broker", name, after, before)
		}
	}
}
