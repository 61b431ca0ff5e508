package sharing

import (
	"cmp"
	"encoding/json"
	"slices"
	"strconv"
	"strings"
	"time"

	"hopwire/internal/broker/lists"
	"hopwire/internal/domain/message"
	"hopwire/internal/store"
)

// This file has a borrower's record of consumed loans, about which their lenders may still ask.

// A borrower sends kindSettle with a number. The lender returns that number in kindSettled when it
// has stored all earlier answers, so that the borrower can forget those consumed loans.
const (
	kindSettle  = "share-settle"
	kindSettled = "share-settled"
)

const (
	// settleDelay is how long a borrower delays kindSettle, so that one command covers many answers.
	settleDelay = 500 * time.Millisecond
	// maxConsumed limits the stored keys of consumed loans, and the keys that await one kindSettled.
	maxConsumed = 1 << 18
	// consumedAge is how long a broker stores the key of a consumed loan, within maxConsumed.
	consumedAge = 7 * 24 * time.Hour
	// keysPerRecord makes a record of about 20 kB.
	keysPerRecord = 1000

	consumedPrefix = "share-consumed/"
)

// answers has the keys of a peer's loans that members have consumed, until the peer has confirmed
// by kindSettled that it has stored the answers.
type answers struct {
	peer message.BrokerID
	link *link // carries kindSettle; nil if the peer's release does not know that command
	keys lists.FIFO[loanKey]
	// inDoubt means that the links to the peer have changed, so an answer may not reach the peer. The
	// peer's later loans get a new answers value.
	inDoubt bool
	// settling is how many keys the unanswered kindSettle covers, and round is that command's number.
	settling int
	round    uint64
}

func (t *Table) answersTo(peer message.BrokerID) *answers {
	a := t.answers[peer]
	if a == nil {
		a = &answers{peer: peer, link: t.findLink(func(l *link) bool {
			return l.Peer == peer && l.Receives
		})}
		t.answers[peer] = a
	}
	return a
}

// doubtAnswers stores the keys of the answers that a peer may have missed.
func (t *Table) doubtAnswers(peer message.BrokerID) {
	if a := t.answers[peer]; a != nil {
		delete(t.answers, peer)
		a.inDoubt = true
		t.storeConsumed(a.keys.All())
		a.keys = lists.FIFO[loanKey]{}
	}
}

// noteConsumed remembers a loan for as long as its lender may ask for it.
func (t *Table) noteConsumed(a *answers, key loanKey) {
	switch {
	case a.inDoubt:
		t.storeConsumed([]loanKey{key})
	case a.link == nil:
	case a.keys.Len() == maxConsumed: // the peer confirms nothing, for example with a full disk
		t.doubtAnswers(a.peer)
		t.storeConsumed([]loanKey{key})
	default:
		a.keys.Push(key)
		t.settleSoon(a)
	}
}

func (t *Table) settleSoon(a *answers) {
	if a.settling > 0 || a.keys.Len() == 0 {
		return
	}
	t.rounds++
	a.round = t.rounds
	a.settling = a.keys.Len()
	t.Runtime.After(settleDelay, func() {
		if !a.inDoubt {
			a.link.SendInOrder(kindSettle, strconv.FormatUint(a.round, 10), behindLoans)
		}
	})
}

func (t *Table) onSettle(l *link, round string) bool {
	if _, err := strconv.ParseUint(round, 10, 64); err != nil || !l.Forwards {
		return false
	}
	// Only the latest kindSettle is answered, so that requests do not pile up while the disk is full.
	waiting := l.settle != ""
	l.settle = round
	if !waiting {
		t.settleWhenDurable(l)
	}
	return true
}

func (t *Table) settleWhenDurable(l *link) {
	round := l.settle
	t.Journal.WhenAllDurable(func() {
		if l.settle != round {
			t.settleWhenDurable(l)
			return
		}
		l.settle = ""
		l.Send(kindSettled, round)
	})
}

func (t *Table) onSettled(l *link, round string) bool {
	if a := t.answers[l.Peer]; a != nil && round == strconv.FormatUint(a.round, 10) {
		a.keys.Drop(a.settling)
		a.settling = 0
		t.settleSoon(a)
	}
	return l.Receives
}

type consumedRecord struct {
	Version int    `json:"version"`
	Time    int64  `json:"time"` // of the wall clock, in milliseconds
	Keys    []byte `json:"keys"`
}

// consumedSet has the consumed loans whose answers are in doubt. It is stored, because a clean stop
// closes the bridges before the members have finished.
type consumedSet struct {
	keys  map[loanKey]bool
	parts lists.FIFO[consumedPart] // one for each stored record, oldest first
	last  uint64                   // the number of the newest part
}

type consumedPart struct {
	number uint64
	time   int64
	keys   []loanKey
}

func (p *consumedPart) recordKey() string {
	return consumedPrefix + strconv.FormatUint(p.number, 10)
}

func (c *consumedSet) has(key loanKey) bool { return c.keys[key] }

func (c *consumedSet) add(p consumedPart) {
	if c.keys == nil {
		c.keys = map[loanKey]bool{}
	}
	for _, key := range p.keys {
		c.keys[key] = true
	}
	c.parts.Push(p)
	c.last = p.number
}

// trim applies maxConsumed and consumedAge, and returns the parts that it has removed.
func (c *consumedSet) trim(now int64) (removed []consumedPart) {
	oldest := now - consumedAge.Milliseconds()
	for c.parts.Len() > 0 && (len(c.keys) > maxConsumed || c.parts.At(0).time < oldest) {
		p := c.parts.Pop()
		for _, key := range p.keys {
			delete(c.keys, key)
		}
		removed = append(removed, p)
	}
	return removed
}

func (t *Table) storeConsumed(keys []loanKey) {
	keys = slices.DeleteFunc(slices.Clone(keys), t.consumed.has)
	for chunk := range slices.Chunk(keys, keysPerRecord) {
		p := consumedPart{number: t.consumed.last + 1, time: t.Runtime.Wall(), keys: chunk}
		t.consumed.add(p)
		if t.Runtime.Persistent {
			r := consumedRecord{Version: recordVersion, Time: p.time, Keys: joinKeys(chunk)}
			t.Journal.PutRecord(p.recordKey(), encode(r), nil)
		}
	}
	t.trimConsumed()
}

func (t *Table) trimConsumed() {
	for _, p := range t.consumed.trim(t.Runtime.Wall()) {
		if t.Runtime.Persistent {
			t.Journal.DeleteRecord(p.recordKey())
		}
	}
}

// restoreConsumed reads the keys of the loans that were consumed before the restart. It deletes an
// unreadable record, whose messages may then be duplicated.
func (t *Table) restoreConsumed(records []store.Record) {
	var parts []consumedPart
	for _, r := range records {
		number, ok := strings.CutPrefix(r.Key, consumedPrefix)
		if !ok {
			continue
		}
		if p, valid := parseConsumed(number, r.Value); valid {
			parts = append(parts, p)
		} else {
			t.Journal.DeleteRecord(r.Key)
		}
	}
	slices.SortFunc(parts, func(a, b consumedPart) int { return cmp.Compare(a.number, b.number) })
	for _, p := range parts {
		t.consumed.add(p)
	}
	t.trimConsumed()
}

func parseConsumed(number string, value []byte) (p consumedPart, valid bool) {
	var r consumedRecord
	n, err := strconv.ParseUint(number, 10, 64)
	if err != nil || json.Unmarshal(value, &r) != nil || r.Version != recordVersion {
		return p, false
	}
	keys, valid := splitKeys(r.Keys)
	return consumedPart{number: n, time: r.Time, keys: keys}, valid
}
