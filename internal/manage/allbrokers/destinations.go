package allbrokers

import (
	"context"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
)

// The routes with which a broker supplies its part of the list of destinations.
const (
	KeysPath     = "/destinations/keys"
	DescribePath = "/destinations/describe"
)

// The limits of one request to DescribePath. The JSON of a name can be six times as long.
const (
	MaxDescribed      = 1000
	maxDescribedBytes = 1 << 20
)

// Names is the request for DescribePath.
type Names struct {
	Names []string `json:"names" maxItems:"1000"`
}

// Destination is a queue or topic in the whole network. Its numbers are sums, so a message that has
// crossed a bridge counts as enqueued on both sides. It is Paused if each broker that has it is.
type Destination struct {
	operate.Destination
	PartlyPaused bool                         `json:"partlyPaused"` // on some brokers only
	Parts        manage.List[DestinationPart] `json:"parts"`
}

// DestinationPart is a destination on one broker.
type DestinationPart struct {
	From
	Size      int64  `json:"size"`
	Backlog   int64  `json:"backlog"`
	InFlight  int    `json:"inFlight"`
	Consumers int    `json:"consumers"`
	Producers int    `json:"producers"`
	Scheduled int64  `json:"scheduled"`
	Paused    bool   `json:"paused"`
	Cutoff    string `json:"cutoff,omitempty"`
}

func (d *Destination) add(broker string, x *operate.Destination) {
	if len(d.Parts) == 0 {
		d.Destination = *x
		d.Cutoff = "" // each part has its own
		if d.Kept != nil {
			d.Kept = new(*d.Kept)
			d.Kept.Cutoff = ""
		}
	} else {
		d.PartlyPaused = d.PartlyPaused || d.Paused != x.Paused
		d.Add(x)
	}
	d.Parts = append(d.Parts, DestinationPart{From: From{broker}, Size: x.Size, Backlog: x.Backlog,
		InFlight: x.InFlight, Consumers: x.Consumers, Producers: x.Producers, Scheduled: x.Scheduled,
		Paused: x.Paused, Cutoff: x.Cutoff})
}

// DestinationPage is one page of the destinations, with one item for each name.
type DestinationPage struct {
	Coverage
	Total    int64                         `json:"total"`    // on all pages
	Messages int64                         `json:"messages"` // the backlog of those
	Items    manage.List[Destination]      `json:"items"`
	Brokers  manage.List[DestinationShare] `json:"brokers"`
}

// DestinationShare is one broker's part of a list of destinations.
type DestinationShare struct {
	Share
	Messages int64 `json:"messages"`
}

// Destinations returns one page of the destinations that match a pattern, or of all if it is "".
//
// The page depends on the sums over all brokers, so no broker can choose its part of it. Each first
// sends only the names with the column that is sorted by, and then describes those on the page.
func (n *Network) Destinations(ctx context.Context, q operate.DestinationQuery, pattern string,
) (*DestinationPage, error) {
	r, err := n.find(ctx, false, "")
	if err != nil {
		return nil, err
	}
	query := url.Values{"search": {q.Search}, "advisories": {strconv.FormatBool(q.Advisories)}}
	if q.Own {
		query.Set("own", "true")
	}
	if q.Sort != "" {
		query.Set("sort", string(q.Sort))
	}
	var kinds []string
	for _, kind := range q.Kinds {
		kinds = append(kinds, string(kind))
	}
	query.Set("kind", strings.Join(kinds, ","))
	answers := askAll(ctx, r, r.brokers, func(ctx context.Context, b *broker) (*operate.Keys, error) {
		keys, err := Get[operate.Keys](ctx, b, KeysPath, query)
		if err == nil && !keys.IsValid() {
			return nil, message.Errorf(message.Unavailable, "its list of destinations is invalid")
		}
		return keys, err
	})
	var all []*operate.Keys
	for _, a := range answers {
		all = append(all, a.value)
	}
	merged, err := operate.MergeKeys(q, pattern, all)
	if err != nil {
		return nil, err
	}
	page := &DestinationPage{Total: int64(merged.Total), Items: describe(ctx, r, merged.Page)}
	for i, a := range answers {
		share := merged.Shares[i]
		page.Messages += share.Messages
		page.Brokers = append(page.Brokers,
			DestinationShare{Share{From{a.broker.name}, share.Destinations}, share.Messages})
	}
	page.Coverage = r.coverage()
	return page, nil
}

// describe returns the named destinations, except those that have been deleted meanwhile.
func describe(ctx context.Context, r *round, names []string) []Destination {
	items := make([]Destination, len(names))
	byName := make(map[string]*Destination, len(names))
	for i, name := range names {
		byName[name] = &items[i]
	}
	for len(names) > 0 {
		count, bytes := 0, 0
		for count < min(len(names), MaxDescribed) && bytes < maxDescribedBytes {
			bytes += len(names[count])
			count++
		}
		request := Names{names[:count]}
		names = names[count:]
		for _, a := range askAll(ctx, r, r.brokers,
			func(ctx context.Context, b *broker) (*operate.DestinationPage, error) {
				return Post[operate.DestinationPage](ctx, b, DescribePath, request)
			}) {
			for i := range a.value.Items {
				if x := &a.value.Items[i]; byName[x.Name] != nil {
					byName[x.Name].add(a.broker.name, x)
				}
			}
		}
	}
	return slices.DeleteFunc(items, func(d Destination) bool { return len(d.Parts) == 0 })
}

// OneDestination is the answer about one destination.
type OneDestination struct {
	Coverage
	// Destination is nil if no broker that has answered has it.
	Destination *Destination `json:"destination,omitempty"`
	Cutoffs     PerBroker    `json:"cutoffs,omitempty"`
}

// Destination returns one queue, or a topic given as topic://NAME.
func (n *Network) Destination(ctx context.Context, name string) (*OneDestination, error) {
	q, err := n.openQueue(ctx, name, false)
	if err != nil {
		return nil, err
	}
	result := &OneDestination{Coverage: q.coverage(), Cutoffs: q.cutoffs()}
	if len(q.before) > 0 {
		result.Destination = &Destination{}
	}
	for _, a := range q.before {
		result.Destination.add(a.broker.name, a.value)
	}
	return result, nil
}
