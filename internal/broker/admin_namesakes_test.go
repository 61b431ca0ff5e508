package broker

import (
	"testing"

	"hopwire/internal/broker/admin"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/test/kit/must"
)

// The branch may still be rolled back, and the subscriber then needs the message again.
func TestASubscriptionIsKeptWhileAPreparedBranchHoldsItsMessage(t *testing.T) {
	for _, restarts := range []bool{false, true} {
		h := startBroker(t, nil, nil)
		s := h.subscribe("c", "s", "T", nil)
		h.publish("T", 1, 1)
		s.xaSteps(xid(1), begin, "ok")
		s.ack(s.id, topicNamed("T"), s.delivered[0], message.StandardAck, xid(1))
		s.xaSteps(xid(1), end, "ok", prepare, "vote 0")
		s.leave()
		if restarts {
			h = h.crashAndRestart()
		}
		remove := func() (out admin.Compared, err error) {
			_, use, err := h.b.DurableUse("c", "s")
			must.OK(t, err)
			h.b.Compare(admin.Comparison{Durable: network.DurableKey{ClientID: "c", Name: "s"},
				Cutoff: use.Cutoff, IsMoving: h.b.IsMoving, Removes: true},
				func(c admin.Compared, refusal error) { out, err = c, refusal })
			h.run()
			return out, err
		}
		if got, err := remove(); err == nil || got.Unconsumed+got.Unknown != 1 {
			t.Fatalf("restart %v: the removal has found %+v, with the error %v", restarts, got, err)
		}
		h.connect("m", "m", "", nil).xaSteps(xid(1), commit2, "ok")
		if _, err := remove(); err != nil || h.b.dests.FindDurable("c", "s") != nil {
			t.Errorf("restart %v: after the commit, the subscription remains: %v", restarts, err)
		}
	}
}
