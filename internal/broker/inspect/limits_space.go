package inspect

import (
	"cmp"
	"slices"
	"strings"

	"hopwire/internal/broker/consumer"
	"hopwire/internal/broker/dest"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
	"hopwire/internal/store"
)

// This file measures the limits that destinations use up: memory, disk space and their own number.

// spaceUsers finds the destinations that matter most for one kind of space.
type spaceUsers struct {
	total   int64
	largest *dest.Destination
	bytes   int64 // of largest
	growing *dest.Destination
	growth  float64 // of growing, in bytes a second
}

func (j *judge) addUser(u *spaceUsers, d *dest.Destination, bytes int64) {
	if bytes <= 0 {
		return
	}
	u.total += bytes
	if bytes > u.bytes {
		u.largest = d
		u.bytes = bytes
	}
	if d.Queue == nil || d.Queue.Len() == 0 {
		return
	}
	gain := d.Traffic.In.ArrivalRate(j.now) - minGrowth*d.Traffic.Out.ArrivalRate(j.now)
	if growth := gain * float64(bytes) / float64(d.Queue.Len()); growth > u.growth {
		u.growing = d
		u.growth = growth
	}
}

// row returns a row with these users.
func (u *spaceUsers) row(kind *LimitKind, used, limit int64) Limit {
	l := Limit{Kind: kind, Used: used, Limit: limit, Backlog: u.total, Release: "consume messages"}
	if d := u.largest; d != nil {
		l.Largest = Share{nameAsUser(d), u.bytes}
		l.Release = freeingFix(d)
		l.LargestDest = d.Name
		l.Commands = freeingCommands(d)
	}
	if u.growing != nil {
		l.Growing = nameAsUser(u.growing)
	}
	return l
}

func nameAsUser(d *dest.Destination) string {
	if d.Durable != nil {
		return "durable subscription " + d.Durable.String() + " on " + d.Name.String()
	}
	return d.Name.String()
}

// spaceReading is the result of one pass over the destinations.
type spaceReading struct {
	memory, stored, spilled spaceUsers
	fullest                 map[*LimitKind][]destinationUse // the fullest first
	sharedQuotas            map[*dest.Quota]bool            // those that have been read
}

// destinationUse is a destination's use of a limit of its own.
type destinationUse struct {
	d           *dest.Destination
	used, limit int64
	quota       *dest.Quota // if the limit is one
}

func (u destinationUse) ratio() float64 { return float64(u.used) / float64(u.limit) }

// offer keeps the use if it is among the fullest of its kind.
func (r *spaceReading) offer(kind *LimitKind, u destinationUse) {
	if u.used <= 0 || u.limit <= 0 {
		return
	}
	list := r.fullest[kind]
	at := len(list)
	for at > 0 && list[at-1].ratio() < u.ratio() {
		at--
	}
	if at < maxDestinationRows {
		list = slices.Insert(list, at, u)
		r.fullest[kind] = list[:min(len(list), maxDestinationRows)]
	}
}

func (j *judge) readDestination(r *spaceReading, d *dest.Destination) {
	j.addUser(&r.memory, d, d.Usage.Used())
	j.addUser(&r.spilled, d, d.SpilledBytes())
	if hasMessages(d) {
		j.addUser(&r.stored, d, d.StoredBytes())
	}
	if d.Usage.Limit() > 0 && d.Policy.Memory.ProducerFlowControl {
		r.offer(DestinationMemoryLimit, destinationUse{d, d.Usage.Used(), d.Usage.Limit(), nil})
	}
	r.readQuotas(d)
}

func (j *judge) spaceLimits() []Limit {
	r := &spaceReading{fullest: map[*LimitKind][]destinationUse{},
		sharedQuotas: map[*dest.Quota]bool{}}
	for _, d := range j.Dests.All() {
		j.readDestination(r, d)
	}
	memory := r.memory.row(MemoryLimit, j.Dests.Memory.Used(), j.Dests.Memory.Limit())
	j.describeMemory(&memory, r.memory.largest)
	rows := []Limit{memory, j.idLimit()}
	for _, kind := range LimitKinds {
		for _, u := range r.fullest[kind] {
			rows = append(rows, j.destinationRow(kind, u))
		}
	}
	return slices.Concat(rows, j.storeLimits(&r.stored), j.tempLimits(&r.spilled),
		j.schedulerLimits())
}

func (j *judge) destinationRow(kind *LimitKind, u destinationUse) Limit {
	if u.quota != nil {
		return j.quotaRow(kind, u)
	}
	name := nameAsUser(u.d)
	l := Limit{Kind: kind, Subject: name, Used: u.used, Limit: u.limit, Backlog: u.used,
		Largest: Share{name, u.used}, Release: freeingFix(u.d), LargestDest: u.d.Name,
		Commands: freeingCommands(u.d)}
	if kind == DestinationMemoryLimit {
		j.describeMemory(&l, u.d)
	}
	return l
}

// describeMemory completes a row of memory whose largest user is d, which may be nil.
func (j *judge) describeMemory(l *Limit, d *dest.Destination) {
	if d == nil || l.Limit <= 0 || l.Percent() < describedPercent {
		return
	}
	isFreed := j.moves(d) || j.Dests.Temp.WillFree(d) || slices.ContainsFunc(d.Consumers, isAtWork)
	l.Flowing = isFreed && j.blockedSends(d).severity == Fine
}

// isAtWork is also true for a consumer that has had no time to finish its first message.
func isAtWork(k dest.Consumer) bool {
	c, ok := k.(*consumer.Consumer)
	return ok && c.Stats().InFlight > 0 && !c.Progress().Stalled
}

func (j *judge) storeLimits(users *spaceUsers) []Limit {
	if !j.Runtime.Persistent {
		return nil
	}
	space, limit := j.Journal.Storage().Space(), j.Ingress.StoreLimitBytes()
	used := j.Ingress.StoreUsedBytes()
	all := users.row(StoreLimit, used, limit)
	if users.largest != nil && limit > 0 && all.Percent() >= describedPercent {
		all.Users = j.storeUsers().Text
	}
	rows := []Limit{all}
	for _, e := range j.Dests.Policies().All() {
		if percent := e.Memory.StoreHighWaterPercent; percent < 100 && limit > 0 {
			share := users.row(StoreShareLimit, used, max(1, int64(float64(limit)/100*float64(percent))))
			share.Subject = policySubject(e, "destinations")
			rows = append(rows, share)
		}
	}
	if space.FreeBytes >= 0 {
		disk := users.diskRow(StoreDiskLimit, space)
		disk.Backlog += j.Journal.JobBytes()
		rows = append(rows, disk)
	}
	return rows
}

// diskRow leaves out the disk's other files, of which the core knows nothing.
func (u *spaceUsers) diskRow(kind *LimitKind, space store.Space) Limit {
	l := u.row(kind, space.UsedBytes+space.ReserveBytes, max(1, space.UsedBytes+space.FreeBytes))
	l.ReserveBytes = space.ReserveBytes
	l.Full = space.Full
	return l
}

// policySubject names the destinations of a policy. what names them for the default entry.
func policySubject(e *policy.Entry, what string) string {
	if e.Destination.IsZero() {
		return "all " + what
	}
	return e.Destination.String()
}

func (j *judge) tempLimits(users *spaceUsers) []Limit {
	temp := &j.Dests.Temp
	if !temp.Enabled() {
		return nil
	}
	space := temp.Space()
	rows := []Limit{users.row(TempLimit, space.UsedBytes, temp.LimitBytes())}
	if space.FreeBytes >= 0 {
		rows = append(rows, users.diskRow(TempDiskLimit, space))
	}
	return rows
}

func (j *judge) schedulerLimits() []Limit {
	s := j.Ingress.Scheduler()
	used := j.Journal.JobBytes()
	if s == nil || (s.IsImplicit() && used == 0) {
		return nil
	}
	l := Limit{Kind: SchedulerLimit, Used: used, Limit: s.LimitBytes(), Backlog: used,
		Release: "remove scheduled messages (hopwire list jobs shows them)"}
	for _, name := range j.Journal.JobDestinations() {
		if bytes := j.Journal.JobsOf(name).Bytes; bytes > l.Largest.Used {
			l.Largest = Share{name.String(), bytes}
		}
	}
	return []Limit{l}
}

func (j *judge) idLimit() Limit {
	count, most := j.Ingress.IDUse()
	l := Limit{Kind: DuplicateIDsLimit, Used: int64(count), Limit: int64(j.Ingress.MaxIDs()),
		Release: "shorten the duplicateWindow, which lets older repeats through"}
	if most != nil {
		l.Largest = Share{most.Name.String(), int64(j.Ingress.IDCount(most))}
	}
	return l
}

// DestinationCounter is implemented by the plugin that enforces maxDestinations.
type DestinationCounter interface {
	// EachCount calls f for each group of destinations that shares a limit.
	EachCount(f func(e *policy.Entry, kind message.Kind, count int))
}

var kindsInPlural = map[message.Kind]string{message.Queue: "queues", message.Topic: "topics",
	message.TempQueue: "temporary queues", message.TempTopic: "temporary topics"}

func (j *judge) destinationCounts() (rows []Limit) {
	j.DestinationCounter.EachCount(func(e *policy.Entry, kind message.Kind, count int) {
		l := Limit{Kind: DestinationsLimit, Subject: policySubject(e, kindsInPlural[kind]),
			Used: int64(count), Limit: int64(e.MaxDestinations),
			Release:  "delete unused destinations with hopwire delete QUEUE or gcInactiveDestinations",
			Commands: []string{"hopwire delete QUEUE"}}
		if l.Limit > 0 && l.Percent() >= describedPercent {
			l.Largest = j.commonestName(e, kind)
		}
		rows = append(rows, l)
	})
	return rows
}

// commonestName finds the largest family among the destinations of a policy. An application that
// makes too many gives them names that differ from the first digit on, or in the last element.
func (j *judge) commonestName(e *policy.Entry, kind message.Kind) (most Share) {
	counts := map[string]int64{}
	for d := range j.Dests.Named() {
		if d.Name.Kind != kind || d.Name.IsAdvisory() || d.Policy.Written() != e {
			continue
		}
		name := d.Name.Name
		end := strings.IndexAny(name, "0123456789")
		if end < 0 {
			end = strings.LastIndexByte(name, '.') + 1
		}
		prefix := cmp.Or(name[:end], name)
		counts[prefix]++
		if counts[prefix] > most.Used {
			most = Share{prefix, counts[prefix]}
		}
	}
	if most.Used > 0 {
		most.Name = "the " + kindsInPlural[kind] + " whose names begin with " + most.Name
	}
	return most
}
