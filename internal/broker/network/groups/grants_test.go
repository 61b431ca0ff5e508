package groups

import (
	"testing"
	"time"

	"hopwire/internal/broker/core"
	"hopwire/internal/broker/network/channels"
	"hopwire/internal/broker/network/peers"
)

// setTime is a loop whose monotonic clock the test sets.
type setTime struct {
	stoppedTime
	now time.Duration
}

func (s *setTime) Mono() time.Duration { return s.now }

const firstGroup = wholeQueue + 1

// newOrderWithGrants returns an order that knows of no send grant, and has recalled all.
func newOrderWithGrants(env *setTime) *order {
	rt := &core.Runtime{Env: env, ID: "a"}
	links := channels.New(rt, nil, peers.New(rt, nil, nil), channels.Config{})
	o := &order{t: &Table{Runtime: rt, clock: newClock(links.Clock, rt.ID)}}
	o.forgetGrants()
	o.recalledAllAt = o.t.clock.next()
	return o
}

func TestABrokersOwnSendsDoNotExceedTheLimitOfSendGrants(t *testing.T) {
	o := newOrderWithGrants(&setTime{})
	for i := range key(32_768 + 1) {
		o.addClaims(&question{Sends: []key{firstGroup + i}}, o.t.clock.next())
	}
	if len(o.byGroup) != 1 {
		t.Errorf("the broker keeps %d grants, want only the last", len(o.byGroup))
	}
}

func TestSendGrantsAreForgottenAtTheirLimit(t *testing.T) {
	for _, c := range []struct {
		name        string
		granted     int
		age         time.Duration
		isForgotten bool
	}{
		{"below the limit", 32_767, time.Hour, false},
		{"at the limit", 32_768, 0, true},
		{"below the hourly limit", 31, time.Hour + 1, false},
		{"at the hourly limit", 32, time.Hour + 1, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			env := &setTime{}
			o := newOrderWithGrants(env)
			grant := func(k key) { o.hearSends(&question{Sends: []key{k}, Claims: []key{k}}) }
			for i := range c.granted {
				grant(firstGroup + key(i))
			}

			env.now = c.age
			grant(firstGroup + key(c.granted))
			want := c.granted + 1
			if c.isForgotten {
				want = 1
			}
			if len(o.byGroup) != want {
				t.Errorf("the broker keeps %d grants, want %d", len(o.byGroup), want)
			}
			if !o.needsRecall(firstGroup) {
				t.Error("the broker would send without recalling a grant that it has given")
			}
		})
	}
}
