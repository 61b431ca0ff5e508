package sim_test

import (
	"strings"
	"testing"

	"hopwire/internal/sim/generate"
	"hopwire/internal/sim/script"
)

const forwardsToAFullQueue = `broker a policy.storeLimit=20000
broker b
link b->a decrease=true static=(Q)
guarantees
send b Q n=30 body=1687
run 7s
settle at=b`

const repliesInALoopWithATTL = `broker a
broker b
broker c
broker d
broker e
broker f
broker g
link b=a ttl=3 decrease=true
link a=c ttl=3 decrease=true
link b=d ttl=3
link b=e ttl=3
link b=f ttl=3 decrease=true
link c->f ttl=3
link e=f ttl=3 decrease=true
link f=g ttl=3
guarantees
request g ASK as M
settle`

func TestAWaitThatTheSettingsCauseIsNoViolation(t *testing.T) {
	for _, text := range []string{forwardsToAFullQueue, repliesInALoopWithATTL} {
		out := generate.Play(strings.Split(text, "\n"), script.Options{})
		if out.Mistake != nil || out.Printed != "the guarantees hold\n" {
			t.Errorf("%s\n----\n%serror: %v", text, out.Printed, out.Mistake)
		}
	}
}
