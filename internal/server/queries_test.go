package server

import (
	"context"
	"fmt"
	"log/slog"
	"reflect"
	"slices"
	"strings"
	"testing"

	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
)

// operated starts a broker that logs, and returns it as its operators see it.
func operated(t *testing.T, attributes, content string) controlSubject {
	t.Helper()
	log := slog.New(slog.NewTextHandler(t.Output(), nil))
	return controlSubject{run(t, `persistent="false" `+attributes, content,
		Options{Log: log, NoControl: true})}
}

func send(t *testing.T, b controlSubject, r operate.SendRequest) string {
	t.Helper()
	id, err := b.Send(manage.WithOperator(t.Context(), "alice"), r)
	if err != nil {
		t.Fatal(err)
	}
	return id
}

// lastAction returns the details of the last event that names an operator. Connections and bridges
// may have logged other events since.
func lastAction(b controlSubject) string {
	for _, e := range slices.Backward(b.recent.After(0)) {
		if slices.ContainsFunc(e.Fields, func(f operate.Field) bool { return f.Name == "by" }) {
			return fmt.Sprint(e.Fields)
		}
	}
	return "none"
}

// A new method must be added to one of the two lists, so that none can forget the check.
func TestAReadOnlyOperatorCanChangeNothing(t *testing.T) {
	reads := []string{"Attention",
		"Browse", "Clients", "Destination", "Destinations", "Durables", "Events",
		"Explain", "History", "Jobs", "KnownPeers", "Locate", "Map",
		"Counts", "Operations", "Overview", "PartialStatus", "Presence", "Settings",
		"Export", "Search", "Status", "Trace", "Watch",
		"BrokerID", "Describe", "DestinationKeys", "DestinationSettings", "Identity", "Roster",
		"PermissionStamp",
		"Endpoints", "IsTransportConnectorOpen", "TempUsage", "UnstartedTransportConnectors", "Count",
		"DurableUse",
		"Stop"} // Stop has no context; its callers check
	b := operated(t, "", `<destinations><queue physicalName="start"/></destinations>`)
	ctx := reflect.ValueOf(manage.ReadOnly(t.Context()))
	for _, model := range []reflect.Type{reflect.TypeFor[operate.Subject](),
		reflect.TypeFor[operate.Operations]()} {
		for m := range model.Methods() {
			if slices.Contains(reads, m.Name) {
				continue
			}
			args := []reflect.Value{ctx}
			for i := 1; i < m.Type.NumIn(); i++ {
				arg := reflect.New(m.Type.In(i)).Elem()
				isCutoff := i == 2 && (m.Name == "Purge" || m.Name == "Remove")
				if arg.Kind() == reflect.String && !isCutoff {
					arg.SetString("start") // both a queue and an action of ChangeConnector
				}
				if c, ok := reflect.TypeAssert[*operate.DurableComparison](arg.Addr()); ok {
					c.Remove = true // without it, a comparison only reads
				}
				args = append(args, arg)
			}
			results := reflect.ValueOf(b).MethodByName(m.Name).Call(args)
			err, _ := reflect.TypeAssert[error](results[len(results)-1])
			if message.KindOf(err) != message.Denied {
				t.Errorf("%s: %v", m.Name, err)
			}
		}
	}
}

func TestDestinationsAreFilteredSortedAndPaged(t *testing.T) {
	b := operated(t, "", "")
	for _, name := range []string{"b", "Orders", "a", "topic://news", "orders.eu"} {
		if err := b.Create(t.Context(), name); err != nil {
			t.Fatal(err)
		}
	}
	for _, to := range []string{"b", "orders.eu", "b"} {
		send(t, b, operate.SendRequest{Destination: to})
	}
	queues := []operate.Kind{operate.Queue}
	for want, q := range map[string]operate.DestinationQuery{
		"5: Orders a b news orders.eu": {},
		"4: a b":                       {Kinds: queues, Offset: 1, Limit: 2},
		"4:":                           {Kinds: queues, Offset: 9},
		"2: Orders orders.eu":          {Search: "ORDER"},
		"2: orders.eu b":               {Filter: operate.Unconsumed, Descending: true},
		"4: b orders.eu Orders a":      {Kinds: queues, Sort: operate.BySize, Descending: true},
		"4: Orders a orders.eu b":      {Kinds: queues, Sort: operate.ByBacklog},
		"5: b orders.eu":               {Sort: operate.ByOldest, Descending: true, Limit: 2},
	} {
		page, err := b.Destinations(t.Context(), q)
		if err != nil {
			t.Fatal(err)
		}
		got := fmt.Sprint(page.Total, ":")
		for _, d := range page.Items {
			got += " " + d.PhysicalName
		}
		if got != want {
			t.Errorf("%+v: %s, want %s", q, got, want)
		}
	}
	d, err := b.Destination(t.Context(), "b")
	if err != nil || d.Size != 2 || d.Kind != operate.Queue || d.MemoryBytes == 0 ||
		!slices.Equal(d.Waits, []string{"NO_CONSUMER"}) {
		t.Errorf("queue b: %+v, %v", d, err)
	}
	o, err := b.Overview(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if c := o.Counts; c.Queues != 4 || c.Topics != 1 || c.Messages != 3 || c.Unconsumed != 2 ||
		c.Consumers+c.Producers != 0 || c.Logins != 3 || c.MessageBytes.Count != 3 {
		t.Errorf("overview: %+v", c)
	}
}

func TestBrowsingPagesThroughWhatWasSent(t *testing.T) {
	b := operated(t, "", "")
	var ids []string
	for i := range 5 {
		ids = append(ids, send(t, b, operate.SendRequest{Destination: "q", Text: "grüße",
			CorrelationID: "c", Priority: new(7),
			Properties: []operate.Property{{Name: "n", Type: "short", Value: fmt.Sprint(i)}}}))
	}
	if got := lastAction(b); !strings.Contains(got, "{by alice}") {
		t.Errorf("the last action is %s", got)
	}
	for _, c := range []struct {
		r    operate.BrowseRequest
		want []string
		more bool
	}{
		{operate.BrowseRequest{Limit: 2}, ids[:2], true},
		{operate.BrowseRequest{Offset: 3, Limit: 2}, ids[3:], false},
		{operate.BrowseRequest{Selector: "n > 1", Offset: 1, Limit: 1}, ids[3:4], true},
		{operate.BrowseRequest{ID: ids[2], Limit: 1}, ids[2:3], false},
	} {
		c.r.Queue, c.r.BodyBytes = "q", 3
		page, err := b.Browse(t.Context(), c.r)
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, m := range page.Items {
			got = append(got, m.ID)
			if m.Body.Text != "gr" || !m.Body.Truncated || m.Body.Length != 7 || m.Priority != 7 ||
				m.CorrelationID != "c" || m.State != "pending" || m.Properties[0].Type != "short" {
				t.Errorf("%+v", m)
			}
		}
		if !slices.Equal(got, c.want) || page.More != c.more || page.Total != 5 {
			t.Errorf("%+v: %v, more %v, total %d", c.r, got, page.More, page.Total)
		}
	}
}

func TestAnOperatorsMessageNeedsABrokerLogin(t *testing.T) {
	b := operated(t, "", `<plugins><simpleAuthenticationPlugin><users>
		<authenticationUser username="app" password="secret" groups="apps"/>
		</users></simpleAuthenticationPlugin></plugins>`)
	_, err := b.Send(t.Context(), operate.SendRequest{Destination: "q", User: "app",
		Password: "guess"})
	if message.KindOf(err) != message.Denied || strings.Contains(err.Error(), "guess") {
		t.Errorf("with a wrong password: %v", err)
	}
	send(t, b, operate.SendRequest{Destination: "q", User: "app", Password: "secret"})
}

func TestInvalidRequestsAreRefusedInOneLine(t *testing.T) {
	b := operated(t, `schedulerSupport="false"`,
		`<destinations><queue physicalName="q"/></destinations>`)
	ctx := t.Context()
	sendErr := func(r operate.SendRequest) error { _, err := b.Send(ctx, r); return err }
	browseErr := func(r operate.BrowseRequest) error { _, err := b.Browse(ctx, r); return err }
	_, sortErr := b.Destinations(ctx, operate.DestinationQuery{Sort: "colour"})
	for want, err := range map[string]error{
		`sorted by "colour"`: sortErr,
		"without wildcards":  b.Create(ctx, "a.>"),
		"without a sched":    b.RemoveJob(ctx, "x"),
		"from 1 to 1000":     browseErr(operate.BrowseRequest{Queue: "q"}),
		"selector is inval":  browseErr(operate.BrowseRequest{Queue: "q", Limit: 1, Selector: "a ="}),
		"has no queue://r":   browseErr(operate.BrowseRequest{Queue: "r", Limit: 1}),
		"destination is inv": sendErr(operate.SendRequest{}),
		"priority":           sendErr(operate.SendRequest{Destination: "q", Priority: new(10)}),
		"not a value of type byte": sendErr(operate.SendRequest{Destination: "q",
			Properties: []operate.Property{{Name: "n", Type: "byte", Value: "200"}}}),
	} {
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "\n") {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func TestARemovedJobIsGone(t *testing.T) {
	b := operated(t, `schedulerSupport="true"`, "")
	ctx := manage.WithOperator(t.Context(), "bob")
	for range 2 {
		send(t, b, operate.SendRequest{Destination: "q", Properties: []operate.Property{
			{Name: "AMQ_SCHEDULED_DELAY", Type: "long", Value: "3600000"}}})
	}
	before, err := b.Jobs(ctx, "")
	if err != nil || len(before) != 2 {
		t.Fatal(before, err)
	}
	if err := b.RemoveJob(ctx, before[0].ID); err != nil {
		t.Fatal(err)
	}
	if got := lastAction(b); !strings.Contains(got, "{by bob}") {
		t.Errorf("the last action is %s", got)
	}
	if err := b.RemoveJob(ctx, before[0].ID); message.KindOf(err) != message.NotFound {
		t.Errorf("the second time: %v", err)
	}
	if after, err := b.Jobs(ctx, ""); err != nil || !slices.Equal(after, before[1:]) {
		t.Errorf("left: %v, %v", after, err)
	}
}

func BenchmarkPageOf100000Queues(b *testing.B) {
	ctx := context.Background()
	broker, err := Embed(ctx, "b", Options{Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		b.Fatal(err)
	}
	defer broker.Stop()
	broker.loop.Call(ctx, func() {
		for i := range 100_000 {
			name := message.Destination{Kind: message.Queue, Name: fmt.Sprintf("Shop.%d.orders", i)}
			broker.core.Create(name, "", func(error) {})
		}
	})
	for name, q := range map[string]operate.DestinationQuery{"first": {}, "middle": {Offset: 50_000},
		"search": {Search: "shop.77"}, "bySize": {Sort: operate.BySize, Descending: true},
		"byRate": {Sort: operate.ByRateIn}, "byOldest": {Sort: operate.ByOldest}} {
		b.Run(name, func(b *testing.B) {
			for q.Limit = 100; b.Loop(); {
				if page, err := broker.Destinations(ctx, q); err != nil || len(page.Items) != q.Limit {
					b.Fatal(err)
				}
			}
		})
	}
	b.Run("overview", func(b *testing.B) {
		for b.Loop() {
			if _, err := broker.Overview(ctx); err != nil {
				b.Fatal(err)
			}
		}
	})
}
