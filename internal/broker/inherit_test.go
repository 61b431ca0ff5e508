package broker

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"hopwire/internal/message"
	"hopwire/internal/store"
)

// TestANewRetroactiveSubscriptionGetsWhatIsCommittedNoSooner subscribes while a transaction's
// commit is on its way to the disk, which has no room at first.
func TestANewRetroactiveSubscriptionGetsWhatIsCommittedNoSooner(t *testing.T) {
	h := open(t, nil, nil)
	a, b, p := h.subscribe("a", "s", "T", nil), h.connect("b", "b", "", nil),
		h.connect("p", "p", "", nil)
	p.produce("p", topicNamed("T"), 1)
	tx := p.begin("p", 1)
	p.sendTx(tx, topicNamed("T"), 2)
	n := p.hand(&message.TransactionInfo{Connection: "p", ID: tx, Type: commit1})
	b.hand(&message.ConsumerInfo{ID: message.ConsumerID{Connection: "b", Session: 1, Value: 5},
		Destination: topicNamed("T"), PrefetchSize: 10, SubscriptionName: "s", Retroactive: true})
	h.b.EndIteration()
	h.disk.SetCapacity(1, 1000)
	h.turn()
	if got := numbers(b); p.answered(n) || got != "" && got != "1" {
		t.Errorf("committed %v, and the subscription gets %s", p.answered(n), got)
	}
	h.disk.SetCapacity(0, 0)
	h.pass(retryMost * 3)
	if x, y := numbers(a.guest), numbers(b); !p.answered(n) || x != "1 2" || y != "1 2" {
		t.Errorf("committed %v, and subscriptions get %s and %s, want 1 2", p.answered(n), x, y)
	}
}

// meanwhile opens a retroactive subscription of what is in the store alone for two others, and has
// something happen before a page of that is read. It gives what the new one gets.
func meanwhile(t *testing.T, happen func(h *house)) string {
	t.Helper()
	h := open(t, nil, nil)
	h.subscribe("a", "s", "T", nil).leave()
	h.subscribe("b", "s", "T", nil).leave()
	h.publish("T", 1, 3)
	h = open(t, h.disk, nil)
	r := &reader{guest: h.connect("c", "c", "", nil)}
	r.id = message.ConsumerID{Connection: r.Connection.id, Session: 1, Value: 1}
	r.hand(&message.ConsumerInfo{ID: r.id, Destination: topicNamed("T"), PrefetchSize: 100,
		SubscriptionName: "s", Retroactive: true})
	happen(h)
	h.turn()
	return r.drain()
}

// What one subscription has in the store goes to a new retroactive one, whoever else goes.
func TestAnInheritanceGoesOnWithoutOneOfThose(t *testing.T) {
	got := meanwhile(t, func(h *house) {
		h.connect("a", "a", "", nil).hand(&message.RemoveSubscriptionInfo{ClientID: "a",
			SubscriptionName: "s"})
	})
	if got != "1 2 3" {
		t.Errorf("of what the other has it gets %q", got)
	}
}

func TestWhatComesDuringAnInheritanceComesOnce(t *testing.T) {
	got := meanwhile(t, func(h *house) {
		p := h.connect("q", "q", "", nil)
		p.hand(p.mail("q", topicNamed("T"), 4))
	})
	if got != "4 1 2 3" && got != "1 2 3 4" {
		t.Errorf("it gets %q", got)
	}
}

// One that has nothing is no trouble of the store.
func TestNothingToInheritIsNoTrouble(t *testing.T) {
	h := open(t, nil, nil)
	h.subscribe("a", "s", "T", nil).leave()
	h.publish("T", 1, 3)
	h.subscribe("b", "s", "T", nil).leave() // has nothing
	h = open(t, h.disk, nil)                // what a has is in the store alone
	r := h.subscribe("c", "s", "T", func(c *message.ConsumerInfo) { c.Retroactive = true })
	if got := r.drain(); got != "1 2 3" {
		t.Errorf("got %s", got)
	}
	for _, e := range h.events {
		if e.Kind == StoreTrouble {
			t.Errorf("it is told: %s", e.Text)
		}
	}
}

// torn is a storage of which one destination cannot be read.
type torn struct {
	Storage
	of store.DestID
}

func (s *torn) Page(r store.PageRequest, done func([]store.Stored, error)) {
	if r.Dest == s.of {
		done(nil, errors.New("torn"))
		return
	}
	s.Storage.Page(r, done)
}

// What cannot be read of one is told, and what others have comes.
func TestAnInheritanceGoesOnBehindWhatCannotBeRead(t *testing.T) {
	var told []Event
	got := meanwhile(t, func(h *house) {
		var of store.DestID
		for _, d := range h.b.order {
			if d.sub != nil && d.sub.key.clientID == "a" {
				of = d.id
			}
		}
		h.b.journal.storage = &torn{h.b.journal.storage, of}
		h.b.opt.Observe = func(e Event) { told = append(told, e) }
	})
	if got != "1 2 3" {
		t.Errorf("of what the other has it gets %q", got)
	}
	if !slices.ContainsFunc(told, func(e Event) bool {
		return e.Kind == StoreTrouble && strings.Contains(e.Text, "misses some retroactive")
	}) {
		t.Errorf("it is not told: %v", told)
	}
}
