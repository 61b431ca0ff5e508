package options

import (
	"strings"
	"testing"

	"hopwire/internal/domain/message"
)

func TestValidateNamesTheAttribute(t *testing.T) {
	for name, edit := range map[string]func(*Options){
		"prefetchSize":          func(o *Options) { o.PrefetchSize = 0 },
		"name":                  func(o *Options) { o.Name = "" },
		"messageTTL":            func(o *Options) { o.MessageTTL = -2 },
		"inDoubtTimeout":        func(o *Options) { o.InDoubtTimeout = 0 },
		"advisoryAckPercentage": func(o *Options) { o.AdvisoryAckPercentage = 101 },
	} {
		o := Default(5)
		if err := o.Validate(); err != nil {
			t.Fatal(err)
		}
		edit(&o)
		if err := o.Validate(); err == nil || !strings.Contains(err.Error(), name) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestPriorityFallsWithTheHops(t *testing.T) {
	o := Default(6)
	for hops, want := range []int8{1: -5, 2: -8, 3: -9} {
		if got := o.Priority(hops); hops > 0 && got != want {
			t.Errorf("%d hops: %d, want %d", hops, got, want)
		}
	}
	o = Default(5)
	if got := o.Priority(1); got != 0 {
		t.Errorf("not decreased: %d", got)
	}
}

func TestAdvisoryFilterStrings(t *testing.T) {
	temp := message.Destination{Kind: message.TempQueue, Name: "TEST.>"}
	for _, c := range []struct {
		name   string
		filter string
		temps  bool
		list   []message.Destination
		want   string
	}{
		{"N013", "", false, []message.Destination{queue("include.test.foo"),
			topic("include.test.bar")}, "ActiveMQ.Advisory.Consumer.Queue.include.test.foo," +
			"ActiveMQ.Advisory.Consumer.Topic.include.test.bar"},
		{"N014", "", false, nil, "ActiveMQ.Advisory.Consumer.>"},
		{"N014 temps add nothing", "", false, []message.Destination{queue("TEST.>"), temp},
			"ActiveMQ.Advisory.Consumer.Queue.TEST.>"},
		{"N015", "Queue.a,ActiveMQ.Advisory.Consumer.Topic.b", false, nil,
			"ActiveMQ.Advisory.Consumer.Queue.a,ActiveMQ.Advisory.Consumer.Topic.b"},
		{"N016", ">", true, []message.Destination{queue("q")}, "ActiveMQ.Advisory.Consumer.>," +
			"ActiveMQ.Advisory.TempQueue,ActiveMQ.Advisory.TempTopic"},
		{"N016 the prefix comes once", "ActiveMQ.Advisory.Consumer.>", false, nil,
			"ActiveMQ.Advisory.Consumer.>"},
	} {
		o := Default(5)
		o.DestinationFilter, o.BridgeTempDestinations = c.filter, c.temps
		o.DynamicallyIncluded = c.list
		if got := o.AdvisoryTopic().Name; got != c.want {
			t.Errorf("%s:\n got  %s\n want %s", c.name, got, c.want)
		}
	}
}
