package failover

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"time"

	"hopwire/client"
	"hopwire/test/interop/membership"
	"hopwire/test/kit/must"
	"hopwire/test/kit/proxy"
	"hopwire/test/kit/wait"
)

// plainGroupFaults is how many of groupFaults, from the first, a plain run applies.
const plainGroupFaults = 5

var groupFaults = []fault{
	{"kill the master and wipe its disk", func(s *site) { s.replace(s.wipe, func(*hub) {}) }},
	{"freeze the master", func(s *site) { s.replace((*hub).Pause, (*hub).Resume) }},
	{"partition: nobody hears the master", func(s *site) { s.partition(true, false) }},
	{"kill a majority of slaves", (*site).killMajority},
	{"kill all", (*site).killAll},

	{"kill the master", func(s *site) { s.replace((*hub).Kill9, func(*hub) {}) }},
	{"kill a slave", func(s *site) { s.without(s.slave(), (*hub).Kill9, func(*hub) {}) }},
	{"kill the largest minority", (*site).killMinority},
	{"freeze a slave", func(s *site) { s.without(s.slave(), (*hub).Pause, (*hub).Resume) }},
	{"partition: the master is alone", func(s *site) { s.partition(true, true) }},
	{"partition: the master hears nobody", func(s *site) { s.partition(false, true) }},
	{"partition: random links, one way", (*site).cutRandomLinks},
	{"wipe a slave's disk", func(s *site) { s.wipe(s.slave()) }},
	{"damage a file of the store", func(s *site) { s.damage("db") }},
	{"damage a file of the log", func(s *site) { s.damage("raft/db") }},
	{"kill during a large message", (*site).killDuringLargeMessage},
	{"kill during a copy", (*site).killDuringCopy},
	{"stop the master cleanly", func(s *site) { s.replace((*hub).Stop, func(*hub) {}) }},
	{"members: transfer", func(s *site) {
		s.replace(func(h *hub) { s.promote(s.others(h)[0]) }, func(*hub) {})
	}},
	{"members: remove and add", (*site).removeAndAdd},
	{"members: remove through a master that is alone", (*site).removeWhileAlone},
}

func (s *site) slave() *hub { return s.others(s.master())[0] }

func oneOf[T any](choices ...T) T { return choices[rand.IntN(len(choices))] }

func (s *site) killAll() {
	for _, h := range s.hubs {
		h.Kill9()
	}
}

// without disables a member until the others have confirmed some messages.
func (s *site) without(h *hub, disable, enable func(*hub)) {
	h.down = true
	disable(h)
	for range 5 {
		s.serving(s.others(h)...)
	}
	enable(h)
	h.down = false
}

// killMinority kills the master, and as many slaves as the group can do without.
func (s *site) killMinority() {
	var slaves []*hub
	s.replace(func(master *hub) {
		master.Kill9()
		slaves = s.others(master)[:len(s.hubs)/2-1]
		for _, h := range slaves {
			h.down = true
			h.Kill9()
		}
	}, func(*hub) {
		for _, h := range slaves {
			h.down = false
		}
	})
}

// killMajority checks that the master then confirms nothing, and gives up.
func (s *site) killMajority() {
	w := s.witness()
	for _, h := range s.others(w.hub)[:len(s.hubs)/2+1] {
		h.Kill9()
	}
	ctx, cancel := context.WithTimeout(s.t.Context(), wait.Timeout)
	defer cancel()
	if w.producer.Send(ctx, client.NewEmpty()) == nil {
		s.t.Error("a master has confirmed a message without a majority")
	} else if ctx.Err() != nil {
		s.t.Error("a master without a majority keeps its clients")
	}
	s.dismiss(w)
}

// cut loses the packets from one member to another.
func cut(from, to *hub) { to.inbound.SwallowFrom(from.address()) }

// isolateMember loses the packets that a member sends, or those that it should get, or both.
func (s *site) isolateMember(h *hub, sent, received bool) {
	for _, other := range s.others(h) {
		if sent {
			cut(h, other)
		}
		if received {
			cut(other, h)
		}
	}
}

func (s *site) heal() {
	for _, h := range s.hubs {
		h.inbound.Heal()
	}
}

// partition is replace with a fault on the master's links.
func (s *site) partition(sent, received bool) {
	s.replace(func(h *hub) { s.isolateMember(h, sent, received) }, func(*hub) { s.heal() })
}

// cutRandomLinks cuts about a third of the links, which may or may not leave a master, until the
// members have noticed that and dialed again. That takes longer than an election.
func (s *site) cutRandomLinks() {
	to := oneOf(s.hubs...)
	before := to.inbound.Connections()
	cut(s.others(to)[0], to)
	for _, from := range s.hubs {
		for _, other := range s.others(from) {
			if rand.IntN(4) == 0 {
				cut(from, other)
			}
		}
	}
	s.until("dialed again", func() (string, bool) { return "", to.inbound.Connections() > before+2 })
	s.heal()
}

// damage flips a bit in a file of a member's directory, or truncates it. It then makes that member
// the master, which must serve nothing but the group's content.
func (s *site) damage(directory string) {
	h := oneOf(s.hubs...)
	oneOf(h.Kill9, h.Stop, s.killAll)()
	aside := filepath.Join(h.StoreDir(), "set-aside")
	must.OK(s.t, os.RemoveAll(aside))
	files, err := filepath.Glob(filepath.Join(h.StoreDir(), directory, "*"))
	must.OK(s.t, err)
	files = slices.DeleteFunc(files, func(file string) bool {
		info, err := os.Stat(file)
		return err != nil || info.Size() == 0
	})
	file := oneOf(files...)
	content, err := os.ReadFile(file)
	must.OK(s.t, err)
	at, how := rand.IntN(len(content)), oneOf("flipped", "truncated")
	if how == "flipped" {
		content[at] ^= 1 << rand.IntN(8)
	} else {
		content = content[:at]
	}
	must.OK(s.t, os.WriteFile(file, content, 0o644))
	s.promote(h)
	s.expectOnly(stockQueue, noise(0, stockBytes))
	_, err = os.Stat(aside)
	s.t.Logf("%s is %s at %d; the member has rebuilt itself: %t", filepath.Base(file), how, at,
		err == nil)
	if err != nil { // the byte may be unused, or be read only after another member is damaged too
		s.whole()
		s.wipe(h)
	}
}

// slowLink is a latency at which a proxy passes about 10 MB a second.
const slowLink = 100 * time.Millisecond

// killDuringLargeMessage kills a member while a message is on its way in many entries of the log.
func (s *site) killDuringLargeMessage() {
	master, body := s.master(), noise(byte(rand.Int()), 8<<20)
	slaves, queue := s.others(master), fmt.Sprint("large.", rand.Int())
	for _, h := range slaves {
		h.inbound.Delay(slowLink)
	}
	passed := func() (bytes int64) {
		for _, h := range s.hubs {
			bytes += h.inbound.Passed(proxy.Up)
		}
		return bytes
	}
	goal := passed() + int64(len(slaves)*len(body)/4)
	confirmed := s.sendBytes(queue, body)
	s.until("a part replicated", func() (string, bool) { return "", passed() > goal })
	oneOf(master.Kill9, master.Kill9, slaves[0].Kill9, s.killAll)()
	s.heal()
	confirmed()
	s.expectOnly(queue, body)
	discard(s.t.Context(), s.master().URL(), queue)
}

// killDuringCopy kills the sender or the receiver of a copy of the store.
func (s *site) killDuringCopy() {
	master := s.master()
	h := s.others(master)[0]
	s.wipe(h)
	h.inbound.Delay(2 * slowLink)
	goal := h.inbound.Passed(proxy.Up) + stockBytes/4
	s.until("a part copied", func() (string, bool) { return "", h.inbound.Passed(proxy.Up) > goal })
	oneOf(master, h).Kill9()
	s.heal()
}

// removeAndAdd removes a member, and adds it again with its store or with none.
func (s *site) removeAndAdd() {
	h := s.slave()
	s.until("removed", func() (string, bool) {
		master := s.master()
		if master == h {
			s.promote(s.others(h)[0])
			return "it has become the master", false
		}
		out, err := master.Members("remove", h.address())
		_, gone := membership.SeesWhole(s.t.Context(), master.Broker, len(s.hubs)-1)
		return fmt.Sprint(out, err), gone
	})
	s.serving(s.others(h)...)
	oneOf(s.wipe, (*hub).Kill9, func(*hub) {})(h)
	s.command(func(master *hub) bool {
		g, err := membership.View(s.t.Context(), master.Broker)
		return err == nil && len(g.Members) == len(s.hubs)
	}, "add", h.address())
}

// removeWhileAlone asks a master that nobody hears to remove a member. That must have no effect, or
// the group would not become whole again.
func (s *site) removeWhileAlone() {
	s.replace(func(h *hub) {
		s.isolateMember(h, true, true)
		if out, err := h.Members("remove", s.others(h)[0].address()); err == nil {
			s.t.Errorf("a master has changed the members without a majority: %s", out)
		}
	}, func(*hub) { s.heal() })
}
