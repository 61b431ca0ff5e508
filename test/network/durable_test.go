package network

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"hopwire/internal/domain/message"
	"hopwire/internal/sim/script"
	"hopwire/test/kit/need"
)

// story builds a script that is too long to write by hand.
type story struct {
	strings.Builder
	played *script.Script
}

func (s *story) add(format string, args ...any) {
	fmt.Fprintf(s, strings.ReplaceAll(format, "; ", "\n")+"\n", args...)
}

// prints plays the commands added since the last call, and checks their output.
func (s *story) prints(t *testing.T, want string) {
	t.Helper()
	if s.played == nil {
		s.played = script.New(script.Options{})
	}
	defer s.Reset()
	if got, err := s.played.Play(s.String()); err != nil || got != want {
		t.Fatalf("%.4000s----\n%s%v\nwant\n%s", s, got, err, want)
	}
}

func TestAThousandSubscribersOfAHundredTopicsAreSynced(t *testing.T) {
	for _, kind := range []string{"", "activemq"} {
		var s story
		s.add("broker a; broker b %s; link a=b syncDurableSubs=true dynamic=(topic://T.>)", kind)
		for i := range 1000 {
			s.add("sub b topic://T.%d as C%d durable=s", i/10, i)
		}
		s.add("run 2s; networkDurables; crash a")
		for i := range 100 {
			s.add("unsubscribe b as C%d durable=s", i)
		}
		s.add("run 2s; restart b; start a; run 2s; networkDurables; networkDurables topic://T.9")
		s.prints(t, "networkDurables: a=100 b=0\nnetworkDurables: a=90 b=0\n"+
			"networkDurables topic://T.9: a=0 b=0\n")
	}
}

func TestDurableSubscribersGetEachMessageOnceWhateverIsCutOrKilled(t *testing.T) {
	const rounds, each = 12, 20
	all := fmt.Sprintf(" got %d, %[1]d different\n", rounds*each)
	from, to := need.Seeds{To: 19, OneIn: 10}.Range(t)
	for seed := from; seed <= to; seed++ {
		r := rand.New(rand.NewPCG(seed, 0))
		var s story
		s.add("# seed %d", seed)
		s.add("broker a; broker b; broker c; broker d")
		links := []string{"ab", "bc", "cd", "da", "ac"}[:3+r.IntN(3)] // a line, a ring, a mesh
		for _, l := range links {
			s.add([]string{"link %c=%c name=%s ttl=-1",
				"link %c->%c name=%s ttl=-1; link %[2]c->%[1]c name=%[3]s ttl=-1"}[r.IntN(2)], l[0], l[1], l)
		}
		const subscribe = "sub b topic://T.> as B durable=s; sub d topic://T.x as D durable=s; " +
			"sub c topic://T.x as C durable=s; run 2s"
		s.add(subscribe + "; close B C D")
		for range rounds {
			at, l := r.IntN(4), links[r.IntN(len(links))]
			s.add("send %c topic://T.x n=%d every=1ms; run %dms", 'a'+at, each, r.IntN(each))
			s.add([]string{"cut %c-%c noticed=1s", "clog %c->%c", "clog %[2]c->%[1]c", "heal %c-%c",
				"reset %c-%c"}[r.IntN(5)], l[0], l[1])
			// A broker that has started may hold sends back for 5 s, and these are not repeated.
			s.add("restart %c; run %dms", 'a'+(at+1+r.IntN(3))%4, 5100+r.IntN(5000))
		}
		for _, l := range links {
			s.add("heal %c-%c", l[0], l[1])
		}
		s.add("run 90s; " + subscribe + "; count")
		for _, at := range "bcd" {
			s.add("unsubscribe %c as %c durable=s", at, at-'a'+'A')
		}
		s.add("run 10s; networkDurables")
		s.prints(t, "B"+all+"C"+all+"D"+all+"networkDurables: a=0 b=0 c=0 d=0\n")
	}
}

func TestAConnectorThatIsStoppedAndStartedForwardsAgain(t *testing.T) {
	var s story
	s.add("broker a; broker b; link a->b; sub b Q as C; sub b topic://T as D durable=s; run 2s")
	const send = "run 1s; send a Q; send a topic://T; run 1s; got C D"
	s.add(send)
	s.prints(t, "C got 1: m0\nD got 1: m1\n")
	a := s.played.World().Node("a")
	a.Operate(func() { a.Connectors()[0].Stop(nil) })
	s.add(send)
	s.prints(t, "C got 1: m0\nD got 1: m1\n")
	a.Operate(a.Connectors()[0].Start)
	s.add(send)
	s.prints(t, "C got 3: m0-m4/2\nD got 3: m1-m5/2\n")
}

func TestARefusedLoginIsOneFailureWhateverTheNumberOfNetworkDurables(t *testing.T) {
	var s story
	s.add("broker a; broker b; link a->b name=F1")
	for i := range 50 {
		topics := make([]string, 100)
		for j := range topics {
			topics[j] = fmt.Sprint("T", i, ".", j)
		}
		s.add("sub b topic://%s as C%d durable=s", strings.Join(topics, ","), i)
	}
	s.add("run 2s; crash a; run 1s; sub b topic://X as F1_a_outbound durable=s; run 1s")
	s.add("start a; run 500ms; networkDurables")
	s.prints(t, "networkDurables: a=5000 b=0\n")
	st := s.played.World().Node("a").Connectors()[0].Status()
	if len(st.Counts) != 1 || st.Counts[0].Reason != message.BridgeDown || st.Counts[0].N != 1 ||
		!strings.Contains(st.Error, "already connected") {
		t.Errorf("counts %v after %q", st.Counts, st.Error)
	}
}

func TestASubscriberThatIsFollowedLosesNothing(t *testing.T) {
	const rounds, each = 12, 20
	from, to := need.Seeds{To: 8, OneIn: 10}.Range(t)
	for seed := from; seed <= to; seed++ {
		r := rand.New(rand.NewPCG(seed, 0))
		var s story
		for _, at := range "abc" {
			s.add("broker %c followDurable=true followDurableTimeout=120000", at)
		}
		s.add("link a=b %s; link b=c %[1]s; link c=a %[1]s", []string{"", "ttl=1", "ttl=2"}[seed%3])
		s.add("sub a topic://T as C durable=s; run 2s")
		for range rounds {
			at := r.IntN(3)
			s.add("close C; send %c topic://T n=%d every=1ms failover; run 10ms", 'a'+at, each)
			s.add("sub %c topic://T as C durable=s prefetch=1 work=1s", 'a'+r.IntN(3))
			s.add("run %dms", 1+r.IntN(each))
			s.add([]string{"reset %c-%c", "stall %c->%c", "restart %[2]c"}[r.IntN(3)],
				'a'+at, 'a'+(at+1+r.IntN(2))%3)
			s.add("run %dms", 500+r.IntN(3000))
		}
		// A broker that has started may hold sends back for 5 s, and may crash again in that time.
		// Those sends are not confirmed, so the producers repeat them when they reconnect.
		for _, at := range "abc" {
			s.add("send %c topic://T n=0 failover", at)
		}
		s.add("close C; run 1s; sub a topic://T as C durable=s; run 5m; unique; networkDurables")
		got, err := script.New(script.Options{}).Play(s.String())
		if err != nil || !strings.Contains(got, fmt.Sprint(rounds*each, " different")) ||
			!strings.Contains(got, "networkDurables: a=0 ") {
			t.Fatalf("seed %d:\n%s----\n%s%v", seed, &s, got, err)
		}
	}
}
