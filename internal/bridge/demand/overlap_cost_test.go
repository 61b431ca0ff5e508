package demand

import (
	"fmt"
	"testing"

	"hopwire/internal/bridge/options"
	"hopwire/internal/domain/message"
)

func TestAMessageFindsItsDemandsOldestFirstWithoutAllocating(t *testing.T) {
	topic := func(name string) message.Destination {
		return message.Destination{Kind: message.Topic, Name: name}
	}
	tb := newTable(&options.Options{})
	tb.Insert(Demand{Dest: topic("d.*.alarm")})
	for i := range 100 {
		tb.Insert(Demand{Dest: topic(fmt.Sprint("d.", i, ".>"))})
	}
	var found []string
	allocations := testing.AllocsPerRun(10, func() {
		found = found[:0]
		for d := range tb.Overlapping(topic("d.7.alarm")) {
			found = append(found, d.Dest.Name)
		}
	})
	if fmt.Sprint(found) != "[d.*.alarm d.7.>]" || allocations > 0 {
		t.Errorf("found %v with %v allocations", found, allocations)
	}
}
