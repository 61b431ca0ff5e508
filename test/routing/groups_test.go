package routing

import (
	"fmt"
	"testing"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
	"hopwire/internal/sim"
)

// grouping is a mesh whose consumers record which message groups they receive.
type grouping struct {
	*mesh
	owners map[string]*sim.Client
	split  int // messages that bypassed the live owner of their group
}

func leased(lease time.Duration) *policy.Entry {
	p := policy.NewEntry()
	p.NetworkGroupLease = lease
	return p
}

func (g *grouping) join(at *sim.Node) *sim.Client {
	c := g.client(at)
	c.Consume(sim.ConsumerSpec{From: queue, Handle: func(x *message.Message) {
		if o := g.owners[x.GroupID]; o != nil && o != c && o.Node() != nil {
			g.split++
			g.t.Logf("at %v %s on %s got group %s of %s on %s, by %v", g.Now(), c.Name(), at.Name(),
				x.GroupID, o.Name(), o.Node().Name(), x.BrokerPath)
		}
		g.owners[x.GroupID] = c
	}})
	g.Run(time.Second)
	return c
}

func (g *grouping) send() {
	list := messages(queue, 8)
	for i := range list {
		list[i].Group = fmt.Sprint("g", i)
	}
	g.sendAtAll(list...)
}

func TestAGroupKeepsOneOwnerWhileThatLives(t *testing.T) {
	const lease = 50 * time.Second // longer than injectFaults takes
	eachMesh(t, leased(lease), func(m *mesh) {
		g := &grouping{mesh: m, owners: map[string]*sim.Client{}}
		homes := []*sim.Node{pick(m, m.Nodes()), pick(m, m.Nodes()), pick(m, m.Nodes())}
		leaves := g.join(homes[0])
		g.join(homes[1])
		g.send()
		m.Run(lease)
		g.join(homes[2])
		m.injectFaults(homes, g.send)
		leaves.Close()
		g.send()
		m.Run(lease + 10*time.Second)
		m.wantEachOnce()
		if g.split > 0 {
			m.t.Errorf("%d messages went past their group's owner", g.split)
		}
	})
}

func TestGroupsAreSpreadAndHaveOneOwnerAgainAfterALongCut(t *testing.T) {
	g := &grouping{mesh: newMesh(t, 1, full, 2, leased(time.Second)), owners: map[string]*sim.Client{}}
	splits := func() int {
		g.Run(5 * time.Second)
		clear(g.owners)
		g.split = 0
		g.send()
		g.Run(time.Second)
		return g.split
	}
	g.join(g.Nodes()[0])
	g.join(g.Nodes()[1])
	g.Cut("b0", "b1", 0)
	if n := splits(); n != 8 {
		t.Errorf("%d of 8 groups have an owner on each side of the cut", n)
	}
	g.endFaults()
	if n := splits(); n != 0 {
		t.Errorf("%d groups still have two owners", n)
	}
	busy := map[*sim.Client]bool{}
	for _, c := range g.owners {
		busy[c] = true
	}
	g.wantEachOnce()
	if len(busy) != 2 {
		t.Errorf("%d of 2 consumers have groups", len(busy))
	}
}
