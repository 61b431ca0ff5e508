package network

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/sim"
	"hopwire/internal/sim/script"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
)

const (
	groupSeeds     = 300
	groupSteps     = 30
	groupProducers = 8
)

// groupRun moves the producers and consumers of two groups around a triangle.
type groupRun struct {
	t      *testing.T
	random *rand.Rand
	world  func() *sim.World
	play   func(commands string) string

	homes    []string // of the producers
	senders  []int    // the producer of each step's message
	open     []string // consumers
	all      []string
	groupOf  map[int]string   // by the number of a message that has not been received
	received map[string][]int // by group
}

func (r *groupRun) pick(from ...string) string { return from[r.random.IntN(len(from))] }

func (r *groupRun) subscribe() {
	name := fmt.Sprint("C", len(r.all))
	r.open = append(r.open, name)
	r.all = append(r.all, name)
	r.play("sub " + r.pick("a", "b", "c") + " Q as " + name)
}

func (r *groupRun) replaceConsumer() {
	r.play("close " + r.open[0])
	r.open = r.open[1:]
	r.subscribe()
}

// connect opens the producers' connections at once, because a silent link would delay that and
// with it their first messages.
func (r *groupRun) connect() {
	for _, name := range []string{"a", "b", "c"} {
		r.play("broker " + name + " roamingClients=true")
	}
	r.play("link a=b\nlink b=c\nlink c=a")
	r.play("delay a-b by=5ms\ndelay b-c by=5ms\ndelay c-a by=5ms\nrun 2s")
	for i := range groupProducers {
		r.homes = append(r.homes, r.pick("a", "b", "c"))
		r.play(fmt.Sprintf("send %s OTHER n=1 as P%d", r.homes[i], i))
	}
	for range 1 + r.random.IntN(2) {
		r.subscribe()
	}
	r.play("run 1s")
}

var messageRange = regexp.MustCompile(`\bm(\d+)(?:-m(\d+)(?:/(\d+))?)?`)

// numbersIn expands a line of got.
func numbersIn(line string) (all []int) {
	for _, m := range messageRange.FindAllStringSubmatch(line, -1) {
		first, _ := strconv.Atoi(m[1])
		last, _ := strconv.Atoi(m[2]) // 0 if absent, and so is step
		step, _ := strconv.Atoi(m[3])
		for n := first; n <= max(first, last); n += max(1, step) {
			all = append(all, n)
		}
	}
	return all
}

// runFor advances the time, and checks the messages that arrive for the first time.
func (r *groupRun) runFor(duration string) {
	got := r.play("run " + duration + "\ngot " + strings.Join(r.all, " "))
	for _, n := range numbersIn(got) {
		group, isNew := r.groupOf[n]
		if !isNew {
			continue
		}
		delete(r.groupOf, n)
		for _, later := range r.received[group] {
			if r.mustPrecede(n, later) {
				r.t.Errorf("m%d has overtaken m%d in the group %s:\n%s", later, n, group, got)
			}
		}
		r.received[group] = append(r.received[group], n)
	}
}

// mustPrecede reports whether a message reached a broker before another was sent there, or was
// confirmed before the other was sent.
func (r *groupRun) mustPrecede(first, second int) bool {
	all := r.world().Ledger().Order
	a, b := all[first], all[second]
	isAhead := a.At == b.At && !r.wasUnread(first, second)
	return first < second && (isAhead || (a.Confirmed && a.ConfirmedAt <= b.Sent))
}

// wasUnread reports whether a message was still behind a waiting send of its own connection when
// another connection sent second, and was then confirmed after second. The broker reads a
// connection's commands in turn, so it could not know of the first message.
func (r *groupRun) wasUnread(first, second int) bool {
	all := r.world().Ledger().Order
	a, b := all[first], all[second]
	senderOf := func(n int) int { return r.senders[n-groupProducers] }
	isConfirmedLater := b.Confirmed && (!a.Confirmed || a.ConfirmedAt > b.ConfirmedAt)
	if senderOf(first) == senderOf(second) || !isConfirmedLater {
		return false
	}
	for n := groupProducers; n < first; n++ {
		isWaiting := !all[n].Confirmed || all[n].ConfirmedAt > b.Sent
		if senderOf(n) == senderOf(first) && all[n].Group != a.Group && isWaiting {
			return true
		}
	}
	return false
}

func (r *groupRun) run() {
	r.connect()
	link, cutAt := r.pick("a-b", "b-c", "c-a"), 2+r.random.IntN(5)
	healAt := cutAt + 4 + r.random.IntN(19)
	producer := 0
	for step := range groupSteps {
		switch step {
		case cutAt:
			r.play("cut " + link + " noticed=" + r.pick("3s", "5s", "30s"))
		case healAt:
			r.play("heal " + link)
		}
		if x := r.random.IntN(10); x == 0 {
			producer = (producer + 1) % groupProducers
		} else if x <= 2 {
			r.replaceConsumer()
		}
		group := r.pick("g", "h")
		r.groupOf[groupProducers+step] = group
		r.senders = append(r.senders, producer)
		r.play(fmt.Sprintf("send %s Q n=1 group=%s as P%d", r.homes[producer], group, producer))
		r.runFor(r.pick("40ms", "100ms", "400ms", "800ms"))
	}
	r.runFor("40s")
	if len(r.groupOf) > 0 {
		r.t.Errorf("these messages have not arrived: %v", r.groupOf)
	}
}

// Every broker stays reachable, so nothing excuses a wrong order.
func TestGroupsKeepTheirOrderWhileALinkIsSilent(t *testing.T) {
	from, to := need.Seeds{To: groupSeeds - 1}.Range(t)
	for seed := from; seed <= to; seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			s := script.New(script.Options{})
			r := &groupRun{t: t, random: rand.New(rand.NewPCG(seed, 0)),
				groupOf: map[int]string{}, received: map[string][]int{}, world: s.World}
			var played []string
			defer func() {
				if t.Failed() {
					t.Logf("the script:\n%s", strings.Join(played, "\n"))
				}
			}()
			r.play = func(commands string) string {
				played = append(played, commands)
				out, err := s.Play(commands)
				if err != nil {
					t.Fatalf("%s: %v", commands, err)
				}
				return out
			}
			r.run()
		})
	}
}

// The shops of a hub use the same queue and the same group ids, with or without workers of their
// own, and the hub has a worker too.
func TestAShopsGroupsCostTheOtherShopsNothingWithOneHop(t *testing.T) {
	for _, hasWorkers := range []bool{false, true} {
		t.Run(fmt.Sprint("shops have workers: ", hasWorkers), func(t *testing.T) {
			s := script.New(script.Options{})
			play := func(format string, args ...any) string {
				return must.Get(s.Play(fmt.Sprintf(format, args...)))(t)
			}
			play("broker hub\nsub hub Q as central")
			var shops []string
			for i := range network.HubLinks { // a smaller hub tells every shop of each new consumer
				shops = append(shops, fmt.Sprint("shop", i))
			}
			shops = append(shops, "a")
			for _, shop := range shops {
				play("broker %s\nlink %[1]s=hub ttl=1\nrun 1s", shop)
				if hasWorkers {
					play("sub %s Q as worker-%[1]s", shop)
				}
				play("run 1s\nsend %s Q n=8 groups=4 as till-%[1]s\nrun 1s", shop)
			}
			play("run 5s")
			s.World().Tap(func(from, to string, command any) {
				_, isKeepAlive := command.(*message.KeepAliveInfo)
				if !isKeepAlive && from == "hub" && strings.HasPrefix(to, "shop") {
					t.Errorf("%s gets %+v", to, command)
				}
			})
			play("send a Q n=40 groups=20 every=50ms as till-a\nrun 5s")
			play("sub a Q as extra\nsend a Q n=40 groups=40 as till-a\nrun 5s\nclose extra\nrun 5s")
			play("restart a\nrun 5s\nsend a Q n=8 groups=4 as next-till\nrun 1m")
			want := fmt.Sprint(8*len(shops) + 40 + 40 + 8)
			if got := play("unique"); !strings.Contains(got, want) {
				t.Errorf("want %s messages: %s", want, got)
			}
		})
	}
}
