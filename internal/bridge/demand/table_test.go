package demand

import (
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"hopwire/internal/bridge/options"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

func queue(name string) message.Destination {
	return message.Destination{Kind: message.Queue, Name: name}
}

func topic(name string) message.Destination {
	return message.Destination{Kind: message.Topic, Name: name}
}

func consumer(n int64, dest string) *message.ConsumerInfo {
	d, _ := message.ParseDestination(dest, message.Queue)
	return &message.ConsumerInfo{ID: message.ConsumerID{Connection: "ID:client", Session: 1,
		Value: n}, Destination: d, PrefetchSize: 1000}
}

// newTable returns the table of a link from netA to netB.
func newTable(o *options.Options) *Table[*Demand] {
	t := NewTable(Config{Options: o, Self: "ID:netA",
		Seniority: func(_ *message.ConsumerInfo, _ message.Destination, n int64) int64 { return n },
	}, func() *Demand { return new(Demand) })
	t.Peer = "ID:netB"
	return t
}

func TestAdmissionOfRemoteConsumers(t *testing.T) {
	for _, c := range []struct {
		name string
		ttl  int32
		edit func(*message.ConsumerInfo)
		want message.Reason
	}{
		{"a client", 1, func(*message.ConsumerInfo) {}, ""},
		{"a browser", 1, func(c *message.ConsumerInfo) { c.Browser = true }, message.NotTarget},
		{"a hop away with TTL 1", 1, func(c *message.ConsumerInfo) {
			c.BrokerPath = []message.BrokerID{"x"}
		}, message.TTLConsumer},
		{"a hop away with TTL 2", 2, func(c *message.ConsumerInfo) {
			c.BrokerPath = []message.BrokerID{"x"}
		}, ""},
		{"far away without limit", -1, func(c *message.ConsumerInfo) {
			c.BrokerPath = []message.BrokerID{"x", "y", "z"}
		}, ""},
		{"our own bridge's", -1, func(c *message.ConsumerInfo) {
			c.BrokerPath = []message.BrokerID{"x", "ID:netA"}
		}, message.AlreadyVisited},
		{"a client with TTL 0", 0, func(*message.ConsumerInfo) {}, ""},
	} {
		o := options.Default(5)
		o.ConsumerTTL = c.ttl
		info := consumer(1, "Q")
		c.edit(info)
		tab := newTable(&o)
		if got := tab.admit(info, network.RemoteDemand{}); got != c.want {
			t.Errorf("%s: %q, want %q", c.name, got, c.want)
		}
	}
}

// demandModel is a naive model of the table: a set of consumers, evaluated on each check.
type demandModel map[int64]*message.ConsumerInfo

func (m demandModel) want(o *options.Options) []string {
	r := options.NewRules(o)
	merged := map[string]bool{}
	var out []string
	for _, c := range m {
		for _, part := range c.Destination.Split() {
			dests, _ := r.Permit(part)
			for _, d := range dests {
				alone := d.IsQueue() && (!o.ConduitSubscriptions || c.NetworkSubscription &&
					!o.ConduitNetworkQueueSubscriptions)
				if alone {
					out = append(out, d.String())
				} else {
					merged[d.String()] = true
				}
			}
		}
	}
	for d := range merged {
		out = append(out, d)
	}
	slices.Sort(out)
	return out
}

func TestTableMatchesAModelOfTheCurrentConsumers(t *testing.T) {
	names := []string{"a", "a.b", "a.*", "a.>", "a,b", "c", "topic://t", "topic://t,q", "x.y"}
	rapid.Check(t, func(t *rapid.T) {
		o := options.Default(5)
		o.ConduitSubscriptions = rapid.Bool().Draw(t, "conduit")
		o.ConduitNetworkQueueSubscriptions = rapid.Bool().Draw(t, "conduit networks")
		o.ConsumerTTL = -1
		o.Excluded = []message.Destination{queue("x.>")}
		if rapid.Bool().Draw(t, "includes") {
			o.DynamicallyIncluded = []message.Destination{queue("a.>"), topic("t"), queue("c")}
		}
		tab := newTable(&o)
		model := demandModel{}
		var next int64
		t.Repeat(map[string]func(*rapid.T){
			"add": func(t *rapid.T) {
				next++
				c := consumer(next, rapid.SampledFrom(names).Draw(t, "destination"))
				c.NetworkSubscription = rapid.Bool().Draw(t, "network")
				tab.Add(c, network.RemoteDemand{})
				if rapid.Bool().Draw(t, "advertised twice") {
					tab.Add(c, network.RemoteDemand{})
				}
				model[next] = c
			},
			"remove": func(t *rapid.T) {
				n := rapid.Int64Range(1, max(1, next+1)).Draw(t, "consumer")
				for _, d := range tab.Remove(consumer(n, "x").ID) {
					tab.Drop(d)
				}
				delete(model, n)
			},
			"": func(t *rapid.T) {
				var got []string
				for _, d := range tab.All() {
					got = append(got, d.Dest.String())
					if len(d.Members) == 0 {
						t.Fatalf("%v has no members", d.Dest)
					}
				}
				slices.Sort(got)
				if want := model.want(&o); !slices.Equal(got, want) {
					t.Fatalf("demand\n got  %s\n want %s", strings.Join(got, " "),
						strings.Join(want, " "))
				}
				if tab.Consumers() > len(model) {
					t.Fatalf("%d consumers remembered, %d there", tab.Consumers(), len(model))
				}
			},
		})
	})
}
