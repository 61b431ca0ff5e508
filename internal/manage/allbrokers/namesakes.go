package allbrokers

import (
	"cmp"
	"context"
	"maps"
	"net/url"
	"slices"
	"strings"
	"time"

	"hopwire/internal/base/rungroup"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
)

// The routes of operate.Namesakes.
const (
	UsePath     = "/durables/use"
	ComparePath = "/durables/compare"
)

// A connected namesake may still be consuming the newest messages. A removal compares again after
// these pauses, before it refuses.
var comparePauses = []time.Duration{200 * time.Millisecond, time.Second}

// Namesake is a durable subscription, perhaps that of an MQTT session, on one of several brokers
// that have a subscription with its client id and name.
type Namesake struct {
	From
	ClientID    string `json:"clientId"`
	Name        string `json:"name"`
	Destination string `json:"destination"`
	Size        int64  `json:"size"`
	Connected   bool   `json:"connected"`
	// UnusedMs is how long it has had no consumer. With UnusedAtLeast, its broker has started since.
	UnusedMs      int64 `json:"unusedMs"`
	UnusedAtLeast bool  `json:"unusedAtLeast,omitempty"`
	// LastUsed means that no other one is known to have been used later.
	LastUsed bool `json:"lastUsed"`
	operate.DurableCompared
}

// NamesakePage is one page of the namesakes. Its Total counts their client ids and names.
type NamesakePage struct {
	Coverage
	Total int64                 `json:"total"`
	Items manage.List[Namesake] `json:"items"`
}

// Namesakes lists the durable subscriptions that exist on several brokers, and compares each with
// all of its namesakes. It leaves out shared subscriptions, those of bridges, and those that only
// hold messages during a move. clientID may be "".
func (n *Network) Namesakes(ctx context.Context, clientID string, q ListQuery,
) (*NamesakePage, error) {
	all, err := n.Durables(ctx, ListQuery{Parameters: q.Parameters})
	if err != nil {
		return nil, err
	}
	holders := map[network.DurableKey][]string{}
	for i := range all.Items {
		x := &all.Items[i]
		key := network.DurableKey{ClientID: x.ClientID, Name: x.Name}
		isClients := !key.IsProxy() && x.Peer == "" && x.ClientID != message.SharedClientID &&
			!strings.HasPrefix(x.Name, network.PartPrefix)
		if isClients && (clientID == "" || clientID == x.ClientID) {
			holders[key] = append(holders[key], x.Broker)
		}
	}
	maps.DeleteFunc(holders, func(_ network.DurableKey, on []string) bool { return len(on) < 2 })
	keys := slices.SortedFunc(maps.Keys(holders), func(x, y network.DurableKey) int {
		return cmp.Or(cmp.Compare(x.ClientID, y.ClientID), cmp.Compare(x.Name, y.Name))
	})
	page := &NamesakePage{Coverage: all.Coverage, Total: int64(len(keys))}
	keys = keys[min(q.Offset, len(keys)):]
	if q.Limit > 0 {
		keys = keys[:min(q.Limit, len(keys))]
	}
	r, err := n.find(ctx, false, "")
	if err != nil {
		return nil, err
	}
	for _, key := range keys {
		c := beginComparison(ctx, r, key, r.named(holders[key]))
		c.readConsumed(ctx)
		page.Items = append(page.Items, c.compare(ctx, c.brokers(), false)...)
	}
	if len(page.Items) == 0 && r.refusal != nil {
		return nil, r.refusal
	}
	page.Join(new(r.coverage()))
	return page, nil
}

// named returns those of some brokers that have not failed.
func (r *round) named(names []string) []*broker {
	return slices.DeleteFunc(slices.Clone(r.brokers),
		func(b *broker) bool { return !slices.Contains(names, b.name) })
}

// NamesakeRemoval asks to delete a durable subscription on some brokers.
type NamesakeRemoval struct {
	ClientID string   `json:"clientId" maxLength:"65535"`
	Name     string   `json:"name" maxLength:"65535"`
	Brokers  []string `json:"brokers" minItems:"1" maxItems:"10000"`
	// DryRun only compares. Force deletes whatever the comparison finds.
	DryRun bool `json:"dryRun,omitempty"`
	Force  bool `json:"force,omitempty"`
}

// RemovedNamesakes has the subscriptions of a NamesakeRemoval, each compared with the namesakes
// that were used later.
type RemovedNamesakes struct {
	Coverage
	Brokers manage.List[Namesake] `json:"brokers"`
}

// RemoveNamesakes deletes a durable subscription on the named brokers. It deletes none if one has
// a Refusal. Each broker compares its messages again in the step that deletes them.
func (n *Network) RemoveNamesakes(ctx context.Context, request NamesakeRemoval,
) (*RemovedNamesakes, error) {
	if err := manage.MayAct(ctx); err != nil && !request.DryRun {
		return nil, err
	}
	r, err := n.find(ctx, false, "")
	if err != nil {
		return nil, err
	}
	key := network.DurableKey{ClientID: request.ClientID, Name: request.Name}
	c := beginComparison(ctx, r, key, r.brokers)
	c.isForRemoval = true
	chosen, err := c.choose(request.Brokers)
	if err != nil {
		return nil, err
	}
	hasRefusal := func(x Namesake) bool { return x.Refusal != "" }
	c.readConsumed(ctx)
	compared := c.compare(ctx, chosen, false)
	for _, pause := range comparePauses {
		if request.Force || !slices.ContainsFunc(compared, hasRefusal) || !c.isAnyConnected() ||
			rungroup.Sleep(ctx, pause) != nil {
			break
		}
		c.readConsumed(ctx)
		compared = c.compare(ctx, chosen, false)
	}
	switch {
	case request.DryRun, len(compared) < len(chosen):
	case request.Force:
		c.removeAnyway(ctx, chosen, compared)
	case !slices.ContainsFunc(compared, hasRefusal):
		compared = c.compare(ctx, chosen, true)
	}
	if len(compared) == 0 && r.refusal != nil {
		return nil, r.refusal
	}
	return &RemovedNamesakes{Coverage: r.coverage(), Brokers: compared}, nil
}

// comparison is the state of comparing the subscriptions with one client id and name.
type comparison struct {
	*round
	key  network.DurableKey
	uses []answer[operate.DurableUse]
	// isForRemoval ignores what an earlier subscriber has consumed, who may be another client.
	isForRemoval bool
}

// beginComparison takes the cutoffs. Newer messages count as if they had come after a removal.
func beginComparison(ctx context.Context, r *round, key network.DurableKey, brokers []*broker,
) *comparison {
	c := &comparison{round: r, key: key}
	c.uses = askAll(ctx, r, brokers, c.askForUse)
	return c
}

func (c *comparison) askForUse(ctx context.Context, b *broker) (*operate.DurableUse, error) {
	return Get[operate.DurableUse](ctx, b, UsePath,
		url.Values{"clientId": {c.key.ClientID}, "name": {c.key.Name}})
}

// readConsumed renews what the connected subscribers have consumed.
func (c *comparison) readConsumed(ctx context.Context) {
	connected := slices.DeleteFunc(c.brokers(), func(b *broker) bool { return !c.useOf(b).Connected })
	for _, a := range askAll(ctx, c.round, connected, c.askForUse) {
		c.useOf(a.broker).Consumed = a.value.Consumed
	}
}

// brokers returns those that have the subscription, and have not failed since.
func (c *comparison) brokers() []*broker {
	return slices.DeleteFunc(slices.Clone(c.round.brokers),
		func(b *broker) bool { return c.useOf(b) == nil })
}

func (c *comparison) useOf(b *broker) *operate.DurableUse {
	for _, a := range c.uses {
		if a.broker == b {
			return a.value
		}
	}
	return nil
}

func (c *comparison) isAnyConnected() bool {
	return slices.ContainsFunc(c.uses,
		func(a answer[operate.DurableUse]) bool { return a.value.Connected })
}

// choose returns the brokers with some names, each of which must have the subscription offline.
func (c *comparison) choose(names []string) (chosen []*broker, err error) {
	for _, name := range slices.Compact(slices.Sorted(slices.Values(names))) {
		found := slices.DeleteFunc(c.brokers(), func(b *broker) bool { return b.name != name })
		isSilent := func(u operate.Unanswered) bool { return u.Broker == name }
		switch i := slices.IndexFunc(c.unanswered, isSilent); {
		case i >= 0:
			return nil, message.Errorf(message.Unavailable, "nothing was deleted; broker %s: %s", name,
				c.unanswered[i].Why)
		case len(found) == 0:
			return nil, message.Errorf(message.NotFound, "nothing was deleted, because no broker %.100q"+
				" has the durable subscription %.200s; see hopwire list namesakes", name, c.key)
		case len(found) > 1:
			return nil, message.Errorf(message.IllegalState, "nothing was deleted, because several"+
				" brokers have the name %s; give each its own brokerName", name)
		case c.useOf(found[0]).Connected:
			return nil, message.Errorf(message.IllegalState, "nothing was deleted, because the"+
				" subscriber is connected to broker %s", name)
		}
		chosen = append(chosen, found[0])
	}
	return chosen, nil
}

// isUsedLater reports whether x is known to have had a consumer after y's last one.
func isUsedLater(x, y *operate.DurableUse) bool {
	return !y.Connected && (x.Connected || (!x.UnusedAtLeast && x.UnusedMs < y.UnusedMs))
}

// compare asks some brokers which of their messages the other brokers' subscribers have consumed.
func (c *comparison) compare(ctx context.Context, brokers []*broker, removes bool) []Namesake {
	ask := func(ctx context.Context, b *broker) (*Namesake, error) {
		own := c.useOf(b)
		x := &Namesake{ClientID: c.key.ClientID, Name: c.key.Name, Destination: own.Destination,
			Size: own.Size, Connected: own.Connected, UnusedMs: own.UnusedMs,
			UnusedAtLeast: own.UnusedAtLeast, LastUsed: true}
		request := operate.DurableComparison{ClientID: c.key.ClientID, Name: c.key.Name,
			Cutoff: own.Cutoff, Remove: removes}
		for _, other := range c.uses {
			isLater := isUsedLater(other.value, own)
			x.LastUsed = x.LastUsed && !isLater
			if other.broker != b && (isLater || !c.isForRemoval) {
				request.Namesakes = append(request.Namesakes, other.value.Consumed)
			}
		}
		if own.Size == 0 && !c.isForRemoval {
			return x, nil
		}
		compared, err := Post[operate.DurableCompared](ctx, b, ComparePath, request)
		if err != nil {
			return nil, err
		}
		x.DurableCompared = *compared
		return x, nil
	}
	return partsOf(askAll(ctx, c.round, brokers, ask))
}

// removeAnyway deletes the subscription on some brokers, and sets Removed in their results.
func (c *comparison) removeAnyway(ctx context.Context, brokers []*broker, results []Namesake) {
	request := map[string]string{"clientId": c.key.ClientID, "name": c.key.Name}
	remove := func(ctx context.Context, b *broker) (*manage.Removed, error) {
		return Post[manage.Removed](ctx, b, "/durables/delete", request)
	}
	for _, a := range askAll(ctx, c.round, brokers, remove) {
		results[slices.Index(brokers, a.broker)].Removed = a.value
	}
}
