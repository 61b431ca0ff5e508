package roaming

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"hopwire/internal/base/loop/looptest"
	"hopwire/internal/broker/access"
	"hopwire/internal/broker/core"
	"hopwire/internal/broker/event"
	"hopwire/internal/broker/network/channels"
	"hopwire/internal/broker/network/peers"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

type brokers = []message.BrokerID

type searchEnv struct{ looptest.Clock }

func (e *searchEnv) Soon(f func()) { e.After(0, f) }
func (*searchEnv) Rand() uint64    { return 1 }

// mockPeer carries all topics, and counts the commands that it is sent.
type mockPeer struct {
	*neighbour
	network.Carrier
	commands int
}

func (p *mockPeer) Send(message.Command)                  { p.commands++ }
func (*mockPeer) Room() bool                              { return true }
func (*mockPeer) Refuses(*message.Message) message.Reason { return "" }

// onlyT1 permits only the topic T.1.
type onlyT1 struct {
	access.Authorizer
	access.Destinations
}

func (onlyT1) IsWildcardQueue(message.Destination) bool { return false }

func (onlyT1) May(_ *message.Principal, _ access.Permission, d message.Destination) bool {
	return d.Name == "T.1"
}

// newSearcher returns broker a, with the trusted peers b and c and the untrusted peer u.
func newSearcher() (*Network, *searchEnv, map[message.BrokerID]*mockPeer) {
	env := &searchEnv{}
	rt := &core.Runtime{Env: env, ID: "a", Observe: func(event.Event) {}}
	rt.ResetCounts()
	links := channels.New(rt, nil, peers.New(rt, nil, nil), channels.Config{})
	w := &Network{rt: rt, scope: Failover, byLink: map[*channels.Link]*neighbour{},
		byPeer: map[message.BrokerID][]*neighbour{}, searches: map[uint64]openSearch{}}
	all := map[message.BrokerID]*mockPeer{}
	for _, id := range (brokers{"b", "c", "u"}) {
		p := &mockPeer{}
		c := &network.Channel{Peer: id, PeerName: string(id), Out: p, Carrier: p}
		links.Open(c, nil)
		p.commands = 0
		l := links.Find(c)
		l.Trusted = id != "u"
		if !l.Trusted {
			control := access.New(rt, onlyT1{}, onlyT1{}, true)
			l.Permissions = control.For(message.Principal{User: "u"}, "u")
		}
		p.neighbour = &neighbour{Link: l, scope: w.scope, reach: maxHops}
		w.byLink[l] = p.neighbour
		w.byPeer[id] = []*neighbour{p.neighbour}
		all[id] = p
	}
	return w, env, all
}

func (p *mockPeer) tell(w *Network, x pathSearch) {
	body, _ := json.Marshal(x)
	w.onPathSearch(p.Link, strings.ReplaceAll(string(body), `\u003c`, "<"))
}

func TestOnlyAPermittedSearchIsPassedOn(t *testing.T) {
	for _, c := range []struct {
		name   string
		change func(x *pathSearch, b *mockPeer)
		from   message.BrokerID
		want   int
	}{
		{"valid", func(*pathSearch, *mockPeer) {}, "b", 1},
		{"escapes", func(x *pathSearch, _ *mockPeer) { x.Topic = strings.Repeat("<", 4096) }, "b", 1},
		{"bad topic", func(x *pathSearch, _ *mockPeer) { x.Topic = strings.Repeat("t", 5000) }, "b", 0},
		{"long id", func(x *pathSearch, _ *mockPeer) {
			x.Target = message.BrokerID(strings.Repeat("z", maxSearchBytes))
		}, "b", 0},
		{"another sender", func(x *pathSearch, _ *mockPeer) { x.Path = brokers{"x"} }, "b", 0},
		{"beyond the TTL", func(_ *pathSearch, b *mockPeer) { b.reach = 1 }, "b", 0},
		{"untrusted", func(x *pathSearch, _ *mockPeer) { x.Path = brokers{"u"} }, "u", 0},
	} {
		w, _, mocks := newSearcher()
		x := pathSearch{ID: 3, Topic: "T.1", Filter: "T.*", Target: "z", Path: brokers{"b"},
			Hops: maxHops}
		c.change(&x, mocks["b"])
		mocks[c.from].tell(w, x)
		if got := mocks["c"].commands; got != c.want {
			t.Errorf("%s: c gets %d searches, want %d", c.name, got, c.want)
		}
		if mocks["u"].commands > 0 {
			t.Errorf("%s: the untrusted peer gets the search", c.name)
		}
	}
}

func TestOnlyAnAnswerThatFitsItsSearchIsAccepted(t *testing.T) {
	w, env, mocks := newSearcher()
	var got brokers
	w.FindPath("z", topicNamed("T.*"), "T.1", func(path brokers) { got = path })
	answer := func(from, via, target message.BrokerID, filter string) {
		mocks[from].tell(w, pathSearch{ID: 1, Topic: "T.1", Filter: filter, Target: target,
			Path: brokers{"a", via}, IsFound: true})
		env.Advance(time.Second)
	}
	answer("u", "u", "z", "T.*")
	answer("u", "u", "z", "T.1")
	answer("c", "c", "y", "T.*")
	answer("b", "c", "z", "T.*")
	answer("b", "b", "z", "T.*")
	if want := (brokers{"b", "z"}); !slices.Equal(got, want) {
		t.Errorf("the path is %v, want %v", got, want)
	}
}
