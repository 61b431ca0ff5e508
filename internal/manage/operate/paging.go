package operate

import (
	"cmp"
	"iter"
	"math/rand/v2"
	"slices"
	"strings"

	"hopwire/internal/broker/inspect"
	"hopwire/internal/domain/message"
)

// Selection finds the destinations of one page in two steps, so that the broker's loop only has to
// copy their names: call Collect on the loop, and then Page on any other goroutine.
type Selection struct {
	query   DestinationQuery
	value   func(inspect.Gauges) int64
	keep    func(inspect.Gauges) bool
	omitted [message.TempTopic + 1]bool // by kind
	byName  bool
	rows    []row
}

// row is a destination with the value of the column by which the list is sorted.
type row struct {
	name  message.Destination
	value int64
}

var kinds = map[Kind]message.Kind{Queue: message.Queue, Topic: message.Topic,
	TempQueue: message.TempQueue, TempTopic: message.TempTopic}

var sortValues = map[SortKey]func(inspect.Gauges) int64{
	ByName:      func(inspect.Gauges) int64 { return 0 },
	BySize:      inspect.Gauges.Size,
	ByInFlight:  inspect.Gauges.InFlight,
	ByConsumers: inspect.Gauges.Consumers,
	ByProducers: inspect.Gauges.Producers,
	ByEnqueued:  func(g inspect.Gauges) int64 { return g.Counts().Enqueued },
	ByDequeued:  func(g inspect.Gauges) int64 { return g.Counts().Dequeued },
	ByForwarded: func(g inspect.Gauges) int64 { return g.Counts().Forwarded },
	ByMemory:    inspect.Gauges.MemoryBytes,
	ByBacklog:   func(g inspect.Gauges) int64 { return g.Waiting().Messages },
	ByOldest:    func(g inspect.Gauges) int64 { return int64(g.Waiting().Oldest) },
	ByStored:    inspect.Gauges.StoredBytes,
	ByRateIn:    func(g inspect.Gauges) int64 { return rateOrder(g.Flow().InPerSecond) },
	ByRateOut:   func(g inspect.Gauges) int64 { return rateOrder(g.Flow().OutPerSecond) },
}

// rateOrder turns a rate into a whole number that keeps even the slowest rates apart.
func rateOrder(perSecond float64) int64 { return int64(perSecond * 1e6) }

var filters = map[Filter]func(inspect.Gauges) bool{
	"":         func(inspect.Gauges) bool { return true },
	Empty:      func(g inspect.Gauges) bool { return g.Size() == 0 },
	NonEmpty:   func(g inspect.Gauges) bool { return g.Size() > 0 },
	NoConsumer: func(g inspect.Gauges) bool { return !g.Subscribed() },
	Unconsumed: func(g inspect.Gauges) bool { return g.Size() > 0 && !g.Subscribed() },
}

// NewSelection checks a query.
func NewSelection(q DestinationQuery) (*Selection, error) {
	q.Sort = cmp.Or(q.Sort, ByName)
	s := &Selection{query: q, value: sortValues[q.Sort], keep: filters[q.Filter],
		byName: q.Sort == ByName}
	switch {
	case s.value == nil:
		return nil, invalid("destinations cannot be sorted by %.40q", q.Sort)
	case s.keep == nil:
		return nil, invalid("%.40q is not a filter of destinations", q.Filter)
	case q.Offset < 0 || q.Limit < 0:
		return nil, invalid("the offset and the limit must not be negative")
	}
	for _, kind := range kinds {
		s.omitted[kind] = len(q.Kinds) > 0
	}
	for _, k := range q.Kinds {
		kind, known := kinds[k]
		if !known {
			return nil, invalid("%.40q is not a kind of destination; write queue, topic, temp-queue or"+
				" temp-topic", k)
		}
		s.omitted[kind] = false
	}
	return s, nil
}

func invalid(format string, args ...any) error {
	return message.Errorf(message.IllegalState, format, args...)
}

// Collect copies the sort keys of at most n destinations.
func (s *Selection) Collect(all iter.Seq[inspect.Gauges], n int) {
	s.rows = make([]row, 0, n)
	for g := range all {
		if s.keep(g) {
			s.rows = append(s.rows, row{g.Name(), s.value(g)})
		}
	}
}

// Page returns the names on the requested page, and the number of matches on all pages.
func (s *Selection) Page() (names []message.Destination, total int) {
	q := &s.query
	search := strings.ToLower(q.Search)
	rows := slices.DeleteFunc(s.rows, func(r row) bool { return s.omits(r.name, search) })
	total = len(rows)
	from, to := min(q.Offset, total), total
	if q.Limit > 0 && q.Limit < total-from {
		to = from + q.Limit
	}
	s.partition(rows, from)
	s.partition(rows[from:], to-from)
	slices.SortFunc(rows[from:to], s.compare)
	names = make([]message.Destination, 0, to-from)
	for _, r := range rows[from:to] {
		names = append(names, r.name)
	}
	return names, total
}

// omits reports whether the query leaves a name out. search is its search text in lower case.
func (s *Selection) omits(name message.Destination, search string) bool {
	return s.omitted[name.Kind] || (!s.query.Advisories && name.IsAdvisory()) ||
		(search != "" && !strings.Contains(strings.ToLower(name.Name), search)) ||
		(s.query.IsOwn != nil && !s.query.IsOwn(name))
}

func (s *Selection) compare(x, y row) int {
	c, reverse := cmp.Compare(x.value, y.value), s.query.Descending
	if c == 0 {
		reverse = reverse && s.byName
		if c = strings.Compare(x.name.Name, y.name.Name); c == 0 {
			c = cmp.Compare(x.name.Kind, y.name.Kind)
		}
	}
	if reverse {
		return -c
	}
	return c
}

// partition moves the first n rows of the sorted order to the front, in any order. This is
// quickselect, which takes linear time.
func (s *Selection) partition(rows []row, n int) {
	for n > 0 && n < len(rows) {
		last, pivot := len(rows)-1, rand.IntN(len(rows))
		rows[pivot], rows[last] = rows[last], rows[pivot]
		less := 0
		for i := range rows[:last] {
			if s.compare(rows[i], rows[last]) < 0 {
				rows[i], rows[less] = rows[less], rows[i]
				less++
			}
		}
		rows[less], rows[last] = rows[last], rows[less]
		if n <= less {
			rows = rows[:less]
		} else {
			rows, n = rows[less+1:], n-less-1
		}
	}
}
