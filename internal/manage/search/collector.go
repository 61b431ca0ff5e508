package search

import (
	"cmp"
	"slices"

	"hopwire/internal/broker/admin"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage/operate"
)

// Collector builds the result of a search. Its memory does not grow with the queue.
type Collector struct {
	matcher *Matcher
	limit   int
	result  operate.SearchResult
	groups  map[groupKey]*operate.DeadLetterGroup
}

// NewCollector checks the filter and the limit of a request.
func NewCollector(r operate.SearchRequest) (*Collector, error) {
	if r.Limit < 0 || r.Limit > operate.MaxBrowse {
		return nil, message.Errorf(message.IllegalState, "the limit must be from 0 to %d",
			operate.MaxBrowse)
	}
	matcher, err := NewMatcher(r.MessageFilter)
	if err != nil {
		return nil, err
	}
	return &Collector{matcher: matcher, limit: r.Limit,
		result: operate.SearchResult{Consumed: r.Consumed},
		groups: map[groupKey]*operate.DeadLetterGroup{}}, nil
}

// Add adds a message to the result if it matches.
func (c *Collector) Add(x admin.Listed) {
	m, r := x.Message, &c.result
	if !c.matcher.MatchesStored(m) {
		return
	}
	r.Matched++
	r.MaxSequence = max(r.MaxSequence, m.BrokerSequence)
	c.addToGroup(m)
	if len(r.Items) < c.limit {
		head := operate.FromListed(x, 0, nil, nil)
		item := operate.Match{ID: head.ID, Entry: head.Entry, State: head.State,
			ArrivedMs: head.ArrivedMs, Priority: head.Priority, BodyType: head.Body.Type,
			Length: head.Body.Length, Consumed: head.Consumed, Origin: head.Origin}
		item.Before, item.Text, item.After = c.matcher.excerpt(m)
		r.Items = append(r.Items, item)
	}
}

func (c *Collector) addToGroup(m *message.Message) {
	key := groupKey{m.OriginalDestination.String(), causeOf(m)}
	g := c.groups[key]
	switch {
	case key == groupKey{}:
		return
	case g == nil && len(c.groups) == operate.MaxGroups:
		c.result.Ungrouped++
		return
	case g == nil:
		g = &operate.DeadLetterGroup{ID: key.id(), Origin: key.origin, Cause: key.cause}
		c.groups[key] = g
	}
	g.Count++
	g.NewestMs = max(g.NewestMs, m.BrokerInTime)
}

// Progress returns the result so far, without the groups. scan is the state of the queue's scan.
func (c *Collector) Progress(scan operate.Applied) *operate.SearchResult {
	r := c.result
	r.Total, r.Examined, r.Unreadable = scan.Total, scan.Examined, c.matcher.Unreadable
	return &r
}

// Result is Progress with the groups.
func (c *Collector) Result(scan operate.Applied) *operate.SearchResult {
	r := c.Progress(scan)
	for _, g := range c.groups {
		r.Groups = append(r.Groups, *g)
	}
	slices.SortFunc(r.Groups, func(x, y operate.DeadLetterGroup) int {
		return cmp.Or(cmp.Compare(y.Count, x.Count), cmp.Compare(x.Origin, y.Origin),
			cmp.Compare(x.Cause, y.Cause))
	})
	return r
}
