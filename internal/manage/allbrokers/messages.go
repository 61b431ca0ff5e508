package allbrokers

import (
	"cmp"
	"context"
	"net/url"
	"slices"
	"strconv"

	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
)

// Message is a message on one of the brokers.
type Message struct {
	From
	operate.Message
}

// MessagePage is one page of a queue's messages, broker after broker.
type MessagePage struct {
	Page[Message]
	More     bool      `json:"more"` // another page follows
	Cutoffs  PerBroker `json:"cutoffs,omitempty"`
	Consumed bool      `json:"consumed,omitempty"` // as in operate.MessagePage
}

// Browse returns one page of a queue's messages. It uses only the fields for a queue.
func (n *Network) Browse(ctx context.Context, r operate.BrowseRequest) (*MessagePage, error) {
	// Only by listing them does a broker find out how many messages a selector matches.
	selects := r.Selector != "" || r.ID != ""
	q, err := n.openFor(ctx, &SearchRequest{
		Queue: r.Queue, Consumed: r.Consumed})
	if err != nil {
		return nil, err
	}
	// The same holds for the operator's own part of a dead letter queue.
	if manage.LimitsOf(ctx).Hides() && len(q.before) > 0 && q.before[0].value.GetsDeadLetters {
		selects = true
	}
	if selects && r.Offset > int64(operate.MaxBrowse-r.Limit) {
		return nil, message.Errorf(message.IllegalState, "with a selector, only the first %d messages"+
			" of all brokers can be listed; narrow the selector, or browse one broker", operate.MaxBrowse)
	}
	page := &MessagePage{Cutoffs: q.cutoffs(), Consumed: r.Consumed}
	for _, a := range q.before {
		size := a.value.Size
		page.Total += size
		page.Brokers = append(page.Brokers, Share{From{a.broker.name}, size})
		switch {
		case page.More || size == 0:
		case !selects && r.Offset >= size:
			r.Offset -= size
		default:
			r.Offset = page.extend(ctx, q, a.broker, r, selects)
		}
	}
	if len(page.Items) == 0 && q.refusal != nil {
		return nil, q.refusal
	}
	page.Coverage = q.coverage()
	return page, nil
}

// extend adds one broker's messages to the page, and returns the offset for the next broker.
func (p *MessagePage) extend(ctx context.Context, q *queue, b *broker, r operate.BrowseRequest,
	selects bool,
) (offset int64) {
	room := r.Limit - len(p.Items)
	skipThere, skipHere := r.Offset, 0
	if selects {
		skipThere, skipHere = 0, int(r.Offset)
	}
	query := url.Values{"queue": {r.Queue}, "selector": {r.Selector}, "id": {r.ID},
		"offset": {strconv.FormatInt(skipThere, 10)}, "bodyBytes": {strconv.Itoa(r.BodyBytes)},
		"limit": {strconv.Itoa(max(skipHere+room, 1))}, "consumed": {strconv.FormatBool(r.Consumed)}}
	for _, a := range askAll(ctx, q.round, []*broker{b},
		func(ctx context.Context, b *broker) (*MessagePage, error) {
			return Get[MessagePage](ctx, b, "/messages", query)
		}) {
		skipped := min(skipHere, len(a.value.Items))
		skipHere -= skipped
		items := a.value.Items[skipped:]
		p.More = a.value.More || len(items) > room
		for i := range min(len(items), room) {
			items[i].Broker = b.name
			p.Items = append(p.Items, items[i])
		}
	}
	return int64(skipHere)
}

// SearchRequest selects messages of a queue on all brokers.
type SearchRequest struct {
	operate.SearchRequest
	// MaxSequences and Cutoffs are from a query of all brokers. The Entries name their brokers too.
	MaxSequences, Cutoffs PerBroker
	// OnlyLocal leaves out all other brokers.
	OnlyLocal bool
	// Anywhere selects the waiting messages, the dead letters and the consumed messages of the queue.
	Anywhere bool
}

// Query returns the parameters that select the messages, for one broker or for all.
func (r *SearchRequest) Query() url.Values {
	return url.Values{"queue": {r.Queue}, "selector": {r.Selector}, "id": r.IDs, "grep": {r.Grep},
		"ignoreCase": {strconv.FormatBool(r.IgnoreCase)}, "group": {r.Group},
		"limit": {strconv.Itoa(r.Limit)}, "origin": {r.Origin},
		"consumed": {strconv.FormatBool(r.Consumed)}, "anywhere": {strconv.FormatBool(r.Anywhere)}}
}

func (r *SearchRequest) selection() (selection, error) {
	return parseSelection(r.MaxSequence != 0 || r.Cutoff != "", r.MaxSequences, r.Cutoffs, r.Entries)
}

func (r *SearchRequest) queryFor(b *broker, selected selection) string {
	query := r.Query()
	query.Set("maxSequence", strconv.FormatInt(selected.maxSequence(b), 10))
	query.Set("cutoff", selected.cutoffs.one(b))
	query["entry"] = selected.entries.all(b)
	return query.Encode()
}

// SearchResult is the result of a search of all brokers, or its progress. The fields are those of
// operate.SearchResult.
type SearchResult struct {
	Coverage
	Scope
	Total        int64                                `json:"total"`
	Examined     int64                                `json:"examined"`
	Matched      int64                                `json:"matched"`
	Unreadable   int64                                `json:"unreadable"`
	MaxSequences manage.List[string]                  `json:"maxSequences"`
	Cutoffs      PerBroker                            `json:"cutoffs,omitempty"`
	Items        manage.List[Match]                   `json:"items"`
	Groups       manage.List[operate.DeadLetterGroup] `json:"groups"`
	Ungrouped    int64                                `json:"ungrouped"`
	Brokers      manage.List[SearchShare]             `json:"brokers"`
}

// Match is a message that a search has found on one of the brokers.
type Match struct {
	From
	operate.Match
	// DeadLetterQueue has the message, if a search anywhere has found it as a dead letter.
	DeadLetterQueue string `json:"deadLetterQueue,omitempty"`
}

// SearchShare is one broker's part of a search.
type SearchShare struct {
	Share
	Matched int64 `json:"matched"`
}

func (r *SearchResult) addCounts(other *SearchResult) {
	r.Total += other.Total
	r.Examined += other.Examined
	r.Matched += other.Matched
	r.Unreadable += other.Unreadable
}

func countsOf(r *operate.SearchResult) *SearchResult {
	return &SearchResult{Total: r.Total, Examined: r.Examined, Matched: r.Matched,
		Unreadable: r.Unreadable}
}

// Search counts, lists and groups the matching messages. Meanwhile it calls progress with the
// counts so far.
func (n *Network) Search(ctx context.Context, r SearchRequest, progress func(*SearchResult),
) (*SearchResult, error) {
	if r.Anywhere {
		return n.searchAnywhere(ctx, r, progress)
	}
	selected, err := r.selection()
	if err != nil {
		return nil, err
	}
	q, err := n.openFor(ctx, &r)
	if err != nil {
		return nil, err
	}
	sums := newTally((*SearchResult).addCounts, progress)
	answers := askAll(ctx, q.round, selected.among(q.holders()),
		func(ctx context.Context, b *broker) (*operate.SearchResult, error) {
			return Follow[operate.SearchResult](ctx, b, "/messages/search?"+r.queryFor(b, selected),
				nil, func(sofar *operate.SearchResult) { sums.update(b, countsOf(sofar)) })
		})
	if len(answers) == 0 && q.refusal != nil {
		return nil, q.refusal
	}
	result := &SearchResult{Coverage: q.finish(ctx), Consumed: r.Consumed}
	for _, a := range answers {
		from, found := From{a.broker.name}, a.value
		result.addCounts(countsOf(found))
		result.Ungrouped += found.Ungrouped
		result.Groups = append(result.Groups, found.Groups...)
		result.Brokers = append(result.Brokers, SearchShare{Share{from, found.Total}, found.Matched})
		result.MaxSequences = append(result.MaxSequences,
			strconv.FormatInt(found.MaxSequence, 10)+":"+from.Broker)
		result.Cutoffs = result.Cutoffs.With(found.Cutoff, from.Broker)
		for _, m := range found.Items[:min(len(found.Items), r.Limit-len(result.Items))] {
			result.Items = append(result.Items, Match{From: from, Match: m})
		}
	}
	result.mergeGroups()
	return result, nil
}

// mergeGroups joins the groups that several brokers have, and keeps the largest.
func (r *SearchResult) mergeGroups() {
	var merged []operate.DeadLetterGroup
	index := map[string]int{}
	for _, g := range r.Groups {
		if i, known := index[g.ID]; known {
			merged[i].Count += g.Count
			merged[i].NewestMs = max(merged[i].NewestMs, g.NewestMs)
		} else {
			index[g.ID] = len(merged)
			merged = append(merged, g)
		}
	}
	slices.SortFunc(merged, func(x, y operate.DeadLetterGroup) int {
		return cmp.Or(cmp.Compare(y.Count, x.Count), cmp.Compare(x.Origin, y.Origin),
			cmp.Compare(x.Cause, y.Cause))
	})
	r.Groups = merged[:min(len(merged), operate.MaxGroups)]
	for _, g := range merged[len(r.Groups):] {
		r.Ungrouped += g.Count
	}
}
