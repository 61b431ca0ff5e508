package ingress

import (
	"cmp"
	"slices"
	"time"

	"hopwire/internal/broker/audit"
	"hopwire/internal/broker/dest"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
	"hopwire/internal/store"
)

// This file keeps the ids of dedup_id.go for the length of their window: it loads, counts and
// forgets them.

// DefaultMaxIDs is the default of maxDuplicateIds, which core.Runtime.Shrink halves.
const DefaultMaxIDs = 16_000_000

// idSweep is how often ids are forgotten. One that is older than its window matches nothing
// meanwhile.
const idSweep = time.Second

// allIDs is the broker-wide state of duplicateWindow.
type allIDs struct {
	properties []string // the duplicateIdProperty of each policy that has a window
	count      int
	excess     int // the sum of destIDs.excess
	// epoch is the wall clock at monotonic time 0, in ms. Ids age by the monotonic clock, so a
	// correction of the wall clock forgets none.
	epoch    int64
	dests    []*dest.Destination // those that have ids in memory or in the store
	sweeping bool                // a timer is set
	// pending has the sends with an id that wait, or are in the memory of an open transaction.
	pending map[audit.ID][]*Send
	// copies has the tables of all IDCopy values, and copiedCount their size.
	copies      map[message.Destination][]*audit.IDs
	copiedCount int
}

// destIDs is the state of duplicateWindow in one destination.
type destIDs struct {
	table        *audit.IDs // nil before the first id
	listed       bool       // in allIDs.dests
	droppedBelow uint64     // the store's records below it are deleted
	// excess counts the ids that commits have added while the destination had no space for more.
	excess int
}

// StartIDs is called when the destinations have been restored. It reads the ids of those that have
// a window, so that all count toward the limit, and leave the store in time.
func (in *Ingress) StartIDs() {
	in.ids.epoch = in.rt.Wall() - in.rt.Mono().Milliseconds()
	in.ids.pending = map[audit.ID][]*Send{}
	in.ids.copies = map[message.Destination][]*audit.IDs{}
	in.ids.properties = in.dests.Policies().IDProperties()
	in.dests.Events.PoliciesChanged.Add(func(m *policy.Map) { in.ids.properties = m.IDProperties() })
	if in.HasWindows() {
		in.loadIDs(slices.Clone(in.dests.All()), nil)
	}
}

// loadIDs reads one destination at a time, which leaves the store free for other reads. It then
// calls done. If done is nil, a stop ends the reading.
func (in *Ingress) loadIDs(todo []*dest.Destination, done func()) {
	if done == nil && in.rt.Stopping() {
		return
	}
	for i, d := range todo {
		if d.Gone || d.Durable != nil || d.Policy.DuplicateWindow <= 0 {
			continue
		}
		if !in.LoadDedup(d, func() { in.loadIDs(todo[i+1:], done) }) {
			return
		}
	}
	if done != nil {
		done()
	}
}

// idTime is the present on the clock of the ids in memory.
func (in *Ingress) idTime() int64 { return in.ids.epoch + in.rt.Mono().Milliseconds() }

// windowStart returns the latest time whose ids have left a destination's window.
func (in *Ingress) windowStart(d *dest.Destination) int64 {
	return in.idTime() - d.Policy.DuplicateWindow.Milliseconds()
}

func (in *Ingress) hasID(d *dest.Destination, id audit.ID) bool {
	return in.knownIDs(d).Has(id, in.windowStart(d))
}

func (in *Ingress) matchID(d *dest.Destination, id audit.ID, f audit.Fingerprint) audit.Match {
	return in.knownIDs(d).Match(id, f, in.windowStart(d))
}

func (in *Ingress) setFingerprint(d *dest.Destination, id audit.ID, f audit.Fingerprint) {
	in.knownIDs(d).SetFingerprint(id, f, in.windowStart(d))
}

// idsOf returns a destination's state, with a table.
func (in *Ingress) idsOf(d *dest.Destination) *destIDs {
	st := &in.stateOf(d).ids
	if st.table == nil {
		st.table = audit.NewIDs(in.rt.Rand())
		st.droppedBelow = 1
	}
	return st
}

// idTable returns a destination's table, and makes sure that it will be swept.
func (in *Ingress) idTable(d *dest.Destination) *audit.IDs {
	st := in.idsOf(d)
	if !st.listed {
		st.listed = true
		in.ids.dests = append(in.ids.dests, d)
		in.sweepIDsLater()
	}
	return st.table
}

func (in *Ingress) rememberID(d *dest.Destination, id audit.ID, f audit.Fingerprint, atMs int64) {
	if f.IsSource() { // it takes no id's place; see audit.IDs.Count
		in.idTable(d).Add(id, f, atMs)
		return
	}
	if in.idsFull(d) {
		in.idsOf(d).excess++
		in.ids.excess++
	}
	in.idTable(d).Add(id, f, atMs)
	in.ids.count++
}

func (in *Ingress) storesIDs(d *dest.Destination) bool {
	return in.rt.Persistent && !d.Name.IsTemp()
}

// storeID adds a record to the open write group, if the destination's ids are stored.
func (in *Ingress) storeID(d *dest.Destination, id audit.ID) {
	if !in.storesIDs(d) {
		return
	}
	in.journal.Add(store.Op{Kind: store.PutDedup, Dest: d.ID, Peer: audit.IDSeries,
		Dedup: store.DedupRecord{N: in.idTable(d).NewRecord(), Key: id.Record(in.rt.Wall())}})
	if !d.HasHeader() {
		in.journal.Touch(&d.State)
	}
}

// restoreID adds a stored id, unless it has left the window. The time in the record is that of a
// wall clock, perhaps on another machine.
func (in *Ingress) restoreID(d *dest.Destination, r store.DedupRecord) {
	id, wall := audit.ParseIDRecord(r.Key)
	at := in.idTime() - max(0, in.rt.Wall()-wall)
	table := in.idTable(d)
	table.SkipRecords(r.N)
	if at <= in.windowStart(d) {
		return
	}
	before := table.Count()
	if table.RestoreFingerprint(id) {
		// Only its fingerprint reveals that the previous record was a source, which does not count.
		in.uncountIDs(in.idsOf(d), before-table.Count())
	} else {
		in.rememberID(d, id, 0, at)
	}
}

func (in *Ingress) sweepIDsLater() {
	if !in.ids.sweeping && len(in.ids.dests) > 0 {
		in.ids.sweeping = true
		in.rt.After(idSweep, in.sweepIDs)
	}
}

func (in *Ingress) sweepIDs() {
	in.ids.sweeping = false
	if in.rt.Stopping() {
		return
	}
	in.ids.dests = slices.DeleteFunc(in.ids.dests, func(d *dest.Destination) bool {
		return d.Gone || !in.forgetOldIDs(d)
	})
	in.sweepIDsLater()
	in.SpaceFreed()
}

// forgetOldIDs forgets the ids that have left a destination's window, and reports whether others
// remain.
func (in *Ingress) forgetOldIDs(d *dest.Destination) (remain bool) {
	if d.Dedup == nil && in.Loading(d) { // its ids are being restored
		return true
	}
	st := &in.stateOf(d).ids
	before := st.table.Count()
	below := st.table.Forget(in.windowStart(d))
	in.uncountIDs(st, before-st.table.Count())
	if below > st.droppedBelow {
		st.droppedBelow = below
		// A full disk may have held a record for longer than the window, and the store refuses a
		// record whose number has been dropped.
		in.journal.WhenAllDurable(func() {
			if !d.Gone {
				in.dropRecords(d, audit.IDSeries, below)
			}
		})
	}
	st.listed = st.table.Len() > 0
	return st.listed
}

func (in *Ingress) uncountIDs(st *destIDs, forgotten int) {
	in.ids.count -= forgotten
	excess := min(st.excess, forgotten)
	st.excess -= excess
	in.ids.excess -= excess
}

// forgetAllIDs is for a destination that has been removed, with its records.
func (in *Ingress) forgetAllIDs(d *dest.Destination) {
	if st := in.state.Peek(d); st != nil && st.ids.table != nil {
		in.uncountIDs(&st.ids, st.ids.table.Count())
		st.ids.table = nil
		in.SpaceFreed()
	}
}

// MaxIDs returns maxDuplicateIds, or 0 if no policy has a duplicateWindow.
func (in *Ingress) MaxIDs() int {
	if !in.HasWindows() {
		return 0
	}
	return maxIDs(in.cfg.MaxIDs, in.rt.Shrink)
}

func maxIDs(configured int, shrink uint) int { return cmp.Or(configured, DefaultMaxIDs>>shrink) }

// IDMemoryBytes returns the most memory that the ids need, given Config.MaxIDs. The reserve of
// idsFull adds a half, and while the ids are read, the store's records take as much as the table.
// The copies of stopped neighbours use that room later.
func IDMemoryBytes(configured int, shrink uint) int64 {
	return 3 * audit.BytesPerID * int64(maxIDs(configured, shrink))
}

// idsFull reports whether a destination has no space for another id.
//
// One destination may use all of maxDuplicateIds, but must not block the other destinations. So a
// reserve of half the limit lies beyond it, and a destination goes on while it has fewer ids than
// are free in the reserve. That always leaves some of the reserve for the next destination. What a
// commit adds beyond this rule counts only against its own destination.
func (in *Ingress) idsFull(d *dest.Destination) bool {
	limit := in.MaxIDs()
	if limit == 0 || in.ids.count < limit {
		return false
	}
	free := limit + limit/2 - max(limit, in.ids.count-in.ids.excess)
	return in.IDCount(d) >= free
}

// IDUse returns how many ids the broker remembers, and the destination that has most, or nil.
func (in *Ingress) IDUse() (count int, most *dest.Destination) {
	for _, d := range in.ids.dests {
		if !d.Gone && (most == nil || in.IDCount(d) > in.IDCount(most)) {
			most = d
		}
	}
	return in.ids.count, most
}

// IDCount returns how many ids a destination has in memory.
func (in *Ingress) IDCount(d *dest.Destination) int {
	if st := in.state.Peek(d); st != nil {
		return st.ids.table.Count()
	}
	return 0
}

// MayHaveIDs reports whether removing a destination could forget an id within its window. If the
// ids have not been read yet, it starts that.
func (in *Ingress) MayHaveIDs(d *dest.Destination) bool {
	if d.Policy.DuplicateWindow <= 0 {
		return false
	}
	return in.Loading(d) || !in.LoadDedup(d, func() {}) || in.IDCount(d) > 0
}
