package broker

import (
	"fmt"
	"testing"

	"hopwire/internal/message"
	"hopwire/internal/policy"
)

// turns is an outbox that notes whose deliveries come.
type turns struct {
	*guest
	order string
}

func (o *turns) Deliver(c message.ConsumerID, _ message.Destination, _ *message.Message, _ int32) {
	o.order += fmt.Sprint(c.Value)
}

func TestADispatchPolicyOrdersTheConsumersOfATopic(t *testing.T) {
	for kind, want := range map[policy.DispatchKind]string{
		policy.DispatchSimple: "012012", policy.DispatchStrictOrder: "012012",
		policy.DispatchRoundRobin: "012120", policy.DispatchPriority: "210210",
	} {
		e, topic := policy.NewEntry(), topicNamed("T")
		e.DispatchPolicy.Kind = kind
		h := open(t, nil, func(o *Options) { o.Policies = &policy.Map{Default: e} })
		g := &turns{guest: h.connect("g", "g", "", nil)}
		g.out = g
		for n := range int8(3) {
			g.do(&message.ConsumerInfo{Destination: topic, PrefetchSize: 9, Priority: n,
				ID: message.ConsumerID{Connection: "g", Session: 1, Value: int64(n)}})
		}
		g.produce("g", topic, 1)
		if g.produce("g", topic, 2); g.order != want {
			t.Errorf("policy %d: %s, want %s", kind, g.order, want)
		}
	}
}
