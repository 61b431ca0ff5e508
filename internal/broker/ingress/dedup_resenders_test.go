package ingress

import (
	"syscall"
	"testing"
	"time"

	"hopwire/internal/broker/dest"
	"hopwire/internal/domain/message"
)

func TestResendersOfManyDestinationsTakeLinearTime(t *testing.T) {
	cpuTime := func() time.Duration { // wall time would depend on the machine's load
		var u syscall.Rusage
		if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
			t.Fatal(err)
		}
		return time.Duration(u.Utime.Nano() + u.Stime.Nano())
	}
	const many = 20_000
	list := make([]*dest.Destination, many)
	for i := range list {
		list[i] = &dest.Destination{}
	}
	r, began := resenders{}, cpuTime()
	for i := range 2 * many {
		r.add(message.ProducerID{}, list[i%many])
	}
	for i := range many / 2 {
		r.remove(message.ProducerID{}, list[i])
	}
	if took := cpuTime() - began; took > time.Second {
		t.Errorf("adding each destination twice and removing half of them took %v", took)
	}
	if n := len(r[""][message.ProducerID{}]); n != many/2 {
		t.Errorf("%d destinations are left, want %d", n, many/2)
	}
}
