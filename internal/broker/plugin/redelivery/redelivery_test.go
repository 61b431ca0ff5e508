package redelivery

import (
	"math"
	"testing"
	"time"

	"hopwire/internal/broker/plugin/scheduler"
	"hopwire/internal/domain/policy"
)

func TestDelaysFollowThePolicy(t *testing.T) {
	const s = time.Second
	fixed := policy.RedeliveryPolicy{InitialDelay: 2 * s, Delay: 3 * s, Multiplier: 5,
		MaximumDelay: -1}
	growing, capped, spread := fixed, fixed, fixed
	growing.Exponential = true
	capped.Exponential, capped.MaximumDelay = true, 20*s
	spread.Spread = 0.5
	for i, c := range []struct {
		policy  policy.RedeliveryPolicy
		earlier int32
		random  uint64
		want    time.Duration
	}{
		{fixed, 0, 0, 2 * s}, {fixed, 1, 0, 3 * s}, {fixed, 9, 0, 3 * s},
		{growing, 1, 0, 10 * s}, {growing, 2, 0, 50 * s}, {growing, math.MaxInt32, 0, scheduler.MaxDelay},
		{capped, 1, 0, 10 * s}, {capped, 2, 0, 20 * s},
		{spread, 0, 0, 2 * s}, {spread, 1, 0, 3 * s / 2}, {spread, 1, math.MaxUint64, 9 * s / 2},
	} {
		if got := delayOf(&c.policy, c.earlier, func() uint64 { return c.random }); got != c.want {
			t.Errorf("case %d: %v, want %v", i, got, c.want)
		}
	}
}
