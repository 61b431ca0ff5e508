package peers

import (
	"cmp"
	"iter"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"hopwire/internal/base/loop"
	"hopwire/internal/broker/core"
	"hopwire/internal/broker/journal"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// Limits of the directory.
const (
	// RetentionDays is how long state is kept for a peer that is not seen. Resends of a peer that
	// returns later are not recognised.
	RetentionDays = 30
	maxSeen       = 10_000
	maxNames      = 1000 // of peers without a link
)

// MetaName is the store metadata record of the last-seen days. It is a Record of days since
// the epoch.
const MetaName = "peersSeen"

// unknown is the entry that stands for all peers that the store mentioned before it had a MetaName
// record.
const unknown message.BrokerID = ""

// Directory holds the known peers of one broker.
type Directory struct {
	// Retired is notified when a peer has been retired, and again after each start.
	Retired core.Listeners[network.KnownPeer]
	// Forgotten is notified when a peer has lost its row, because an untrusted broker has its name.
	Forgotten core.Listeners[network.KnownPeer]
	// NameReused is notified of a linked peer when a new broker links under that peer's name.
	NameReused core.Listeners[message.BrokerID]
	// Announced is notified of the news that the neighbours must hear.
	Announced core.Listeners[News]

	rt      *core.Runtime
	journal *journal.Journal
	now     func() int64 // see SetClock
	links   []Link
	record  Record
	names   map[message.BrokerID]string
	former  map[message.BrokerID]string // see former.go
	seen    map[message.BrokerID]*sighting

	rows       map[message.BrokerID]*row
	lastByName map[string]*row
	inState    map[network.PeerState]int // counts the rows, except for PeerUnknown
	// successors has, for a linked peer, a later one with the same name.
	successors map[message.BrokerID]successor
	review     loop.Timer // see reviewAway
	wasAlone   bool       // see aloneKey
	isLeaving  bool
}

// Link is a connected link of one of this broker's bridges.
type Link struct {
	network.Event
	Since time.Duration // monotonic
}

type sighting struct {
	day      int64
	received bool // the peer has forwarded a message since this broker started
}

// ReadLastSeen reads the last-seen days from a store. It returns nil if there is no record.
func ReadLastSeen(st journal.MetaReader) (map[message.BrokerID]int64, error) {
	text, err := st.Meta(MetaName)
	if err != nil || text == nil {
		return nil, err
	}
	seen := map[message.BrokerID]int64{}
	for line := range strings.Lines(string(text)) {
		number, quoted, _ := strings.Cut(strings.TrimSuffix(line, "\n"), " ")
		day, dayErr := strconv.ParseInt(number, 10, 64)
		id, idErr := strconv.Unquote(quoted)
		if dayErr != nil || idErr != nil {
			return nil, message.Errorf(message.Corrupt, "the store's %s record has the invalid line %q",
				MetaName, line)
		}
		seen[message.BrokerID(id)] = day
	}
	return seen, nil
}

// New creates a directory from the result of ReadLastSeen.
func New(rt *core.Runtime, j *journal.Journal, lastSeen map[message.BrokerID]int64) *Directory {
	d := &Directory{rt: rt, journal: j, now: rt.Wall, names: map[message.BrokerID]string{},
		seen: map[message.BrokerID]*sighting{}, rows: map[message.BrokerID]*row{},
		lastByName: map[string]*row{}, inState: map[network.PeerState]int{},
		successors: map[message.BrokerID]successor{}, former: map[message.BrokerID]string{}}
	if lastSeen == nil {
		d.seen[unknown] = &sighting{day: d.today()}
	}
	for peer, day := range lastSeen {
		d.seen[peer] = &sighting{day: day}
	}
	return d
}

// SetClock connects the network clock, which dates the news in milliseconds since 1970.
func (d *Directory) SetClock(now func() int64) { d.now = now }

// UpdateLink records that a link has started or stopped.
func (d *Directory) UpdateLink(e network.Event) {
	for i := range d.links { // not slices.DeleteFunc, which copies each link to look at it
		if d.links[i].Link == e.Link {
			d.links = slices.Delete(d.links, i, i+1)
			break
		}
	}
	if !e.Started {
		return
	}
	if len(d.names) >= maxNames+len(d.links) {
		clear(d.names)
		for i := range d.links {
			d.names[d.links[i].Peer.ID] = d.links[i].Peer.Name
		}
	}
	d.names[e.Peer.ID] = e.Peer.Name
	d.links = append(d.links, Link{e, d.rt.Mono()})
}

// Links returns the connected links in the order of their start.
func (d *Directory) Links() []Link { return d.links }

// Name returns the name of a peer that is in the table or has been linked since the start, else "".
func (d *Directory) Name(id message.BrokerID) string {
	if r := d.rows[id]; r != nil && r.IsPeer {
		return r.Name
	}
	return d.names[id]
}

// Label returns "name (id)" for a peer whose name is known, else its id.
func (d *Directory) Label(id message.BrokerID) string {
	name := d.Name(id)
	if name == "" || name == string(id) {
		return string(id)
	}
	return name + " (" + string(id) + ")"
}

func (d *Directory) today() int64 { return d.rt.Wall() / (24 * 60 * 60 * 1000) }

// ForwardedTo records that a message is being forwarded to a peer.
func (d *Directory) ForwardedTo(peer message.BrokerID) { d.see(peer) }

// ReceivedFrom records that a peer has forwarded a message to this broker.
func (d *Directory) ReceivedFrom(peer message.BrokerID) { d.see(peer).received = true }

// HasReceivedFrom reports whether a peer has forwarded a message since this broker started.
func (d *Directory) HasReceivedFrom(peer message.BrokerID) bool {
	s := d.seen[peer]
	return s != nil && s.received
}

// Has reports whether the directory has a last-seen day for a peer.
func (d *Directory) Has(peer message.BrokerID) bool { return d.seen[peer] != nil }

// Count returns the number of peers that have a last-seen day.
func (d *Directory) Count() int {
	if d.Has(unknown) {
		return len(d.seen) - 1
	}
	return len(d.seen)
}

// All iterates, in no particular order, over the peers that have a last-seen day.
func (d *Directory) All() iter.Seq[message.BrokerID] {
	return func(yield func(message.BrokerID) bool) {
		for peer := range d.seen {
			if peer != unknown && !yield(peer) {
				return
			}
		}
	}
}

// Expired reports whether a peer has not been seen for more than RetentionDays.
func (d *Directory) Expired(peer message.BrokerID) bool {
	s := cmp.Or(d.seen[peer], d.seen[unknown])
	return s == nil || d.today()-s.day > RetentionDays
}

func (d *Directory) see(peer message.BrokerID) *sighting {
	day, s := d.today(), d.seen[peer]
	if s != nil && s.day >= day {
		return s
	}
	if s == nil {
		s = &sighting{}
		d.seen[peer] = s
	}
	s.day = day
	if d.rt.Persistent && len(d.seen) <= maxSeen && d.record.Append(peer, day) {
		d.journal.PutMeta(MetaName, d.record.Text)
	} else {
		d.save(day)
	}
	return s
}

// save forgets expired peers and stores the others, latest first.
func (d *Directory) save(today int64) {
	maps.DeleteFunc(d.seen, func(_ message.BrokerID, s *sighting) bool {
		return today-s.day > RetentionDays
	})
	ids := slices.SortedFunc(maps.Keys(d.seen), func(x, y message.BrokerID) int {
		return cmp.Or(cmp.Compare(d.seen[y].day, d.seen[x].day), cmp.Compare(x, y))
	})
	for ; len(ids) > maxSeen; ids = ids[:len(ids)-1] {
		delete(d.seen, ids[len(ids)-1])
	}
	if !d.rt.Persistent {
		return
	}
	d.record.Rewrite(ids, func(peer message.BrokerID) int64 { return d.seen[peer].day })
	d.journal.PutMeta(MetaName, d.record.Text)
}
