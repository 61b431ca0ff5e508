package server

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"hopwire/client"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

func textsOf(messages []operate.Message) (texts []string) {
	for i := range messages {
		texts = append(texts, messages[i].Body.Text)
	}
	return texts
}

func TestAWatchShowsTheLatestMessagesAndCountsTheOthers(t *testing.T) {
	b := operated(t, "", "")
	for _, sent := range []int{operate.MaxTraffic, operate.MaxTraffic + 1} {
		ctx, cancel := context.WithTimeout(manage.ReadOnly(t.Context()), wait.Timeout)
		var got *operate.Traffic
		request := operate.WatchRequest{Destination: "topic://a.>", Selector: "JMSType IS NULL",
			BodyBytes: 10}
		err := b.Watch(ctx, request, func(traffic *operate.Traffic) {
			got = traffic
			if len(traffic.Items) > 0 {
				cancel()
				return
			}
			// Nothing is collected while this runs, so all of these come at once.
			for i := range sent {
				send(t, b, operate.SendRequest{Destination: "topic://a.b", Text: fmt.Sprint(i)})
			}
			send(t, b, operate.SendRequest{Destination: "topic://a.b", Type: "unselected"})
		})
		cancel()
		texts := textsOf(got.Items)
		if !errors.Is(err, context.Canceled) || len(texts) != operate.MaxTraffic ||
			got.Skipped != int64(sent-len(texts)) || texts[len(texts)-1] != fmt.Sprint(sent-1) {
			t.Errorf("of %d: %v and %d skipped, %v", sent, texts, got.Skipped, err)
		}
	}
}

func TestMessagesOutsideQueuesCanBeRead(t *testing.T) {
	content := `<destinationPolicy><policyMap><policyEntries><policyEntry topic=">"
		memoryLimit="64kb"/></policyEntries></policyMap></destinationPolicy>`
	b := controlSubject{run(t, `schedulerSupport="true" dataDirectory="`+t.TempDir()+`"`, content,
		Options{NoControl: true})}
	conn := must.Get(operate.Connect(t.Context(), b, client.WithClientID("c")))(t)
	session := must.Get(conn.Session(t.Context(), client.AutoAck))(t)
	durable := must.Get(session.Consumer(t.Context(), client.Topic("T"), client.WithDurable("s")))(t)
	must.OK(t, durable.Close())
	// More than fits into memory, so that some are read from the store.
	producer := must.Get(session.Producer(t.Context(), client.Topic("T")))(t)
	for i := range 10 {
		large := client.NewText(fmt.Sprint(i, strings.Repeat("x", 20_000)))
		must.OK(t, producer.Send(t.Context(), large))
	}
	must.OK(t, conn.Close(t.Context()))
	send(t, b, operate.SendRequest{Destination: "topic://R", Text: "r",
		Properties: []operate.Property{{Name: "ActiveMQ.Retain", Type: "boolean", Value: "true"}}})
	send(t, b, operate.SendRequest{Destination: "Q", Text: "j",
		Properties: []operate.Property{{Name: "AMQ_SCHEDULED_DELAY", Value: "86400000"}}})
	job := must.Get(b.Jobs(t.Context(), ""))(t)[0].ID

	for _, c := range []struct {
		request operate.BrowseRequest
		want    string
	}{
		{operate.BrowseRequest{ClientID: "c", Subscription: "s"}, "10 [0 1 2] true"},
		{operate.BrowseRequest{ClientID: "c", Subscription: "s", Offset: 7}, "10 [7 8 9] false"},
		{operate.BrowseRequest{RetainedOf: "topic://R"}, "1 [r] false"},
		{operate.BrowseRequest{RetainedOf: "topic://T"}, "0 [] false"},
		{operate.BrowseRequest{Job: job}, "1 [j] false"},
		{operate.BrowseRequest{Job: "another" + job}, "0 [] false"},
		{operate.BrowseRequest{Job: "none"}, "0 [] false"},
	} {
		c.request.Limit = 3
		c.request.BodyBytes = 1
		ctx, cancel := context.WithCancel(t.Context())
		page := must.Get(b.Browse(ctx, c.request))(t)
		cancel()
		if got := fmt.Sprint(page.Total, textsOf(page.Items), page.More); got != c.want {
			t.Errorf("%+v: %s, want %s", c.request, got, c.want)
		}
	}
	_, err := b.Browse(t.Context(), operate.BrowseRequest{ClientID: "c", Subscription: "x", Limit: 1})
	if message.KindOf(err) != message.NotFound {
		t.Errorf("an unknown subscription: %v", err)
	}
}
