package routing

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"hopwire/internal/sim/script"
	"hopwire/test/kit/need"
)

// change is one round: its number, a fault before the change, a pause, and a fault after it. The
// advisories of X use up a small advisory window.
const change = `%[2]s
close D
run 100ms
sub b Q%[1]d as X
sub b topic://T as D durable=s selector=(round='r%[1]d')
run 200ms
send a topic://T n=4 round=other
send a topic://T n=5 round=r%[1]d
run %[3]s
%[4]s
heal a-b
run 1m
count D
`

// A subscriber changes its selector again and again, amid faults. Each time it must get all that is
// published for the new selector from that moment on.
func TestAChangedDurableSelectorLosesNothing(t *testing.T) {
	t.Parallel()
	from, to := need.Seeds{To: 59, OneIn: 10}.Range(t)
	for seed := from; seed <= to; seed++ {
		r := rand.New(rand.NewPCG(seed, 1))
		pick := func(list ...string) string { return list[r.IntN(len(list))] }
		text := fmt.Sprintf("world seed=%d jitter=20ms\nbroker a\nbroker b\nlink %s prefetch=%s"+
			" advisoryPrefetchSize=%s\nsub b topic://T as D durable=s selector=(round='none')\nrun 3s\n",
			seed, pick("a->b", "a=b", "b=a", "a->b ttl=2"), pick("1", "3", "1000"), pick("1", "1000"))
		want := ""
		for round := 1; round <= 4; round++ {
			text += fmt.Sprintf(change, round,
				pick("run 0s", "clog b->a", "cut a-b noticed=5s", "mute b->a noticed=5s", "stall a->b"),
				pick("200ms", "2s"), pick("run 0s", "reset a-b", "restart a"))
			want += fmt.Sprintf("D got %d, %[1]d different\n", 5*round)
		}
		if got, err := script.New(script.Options{}).Play(text); err != nil || got != want {
			t.Fatalf("%v\n%s----\n%s", err, text, strings.TrimSpace(got))
		}
	}
}
