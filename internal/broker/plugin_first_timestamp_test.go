package broker

import (
	"testing"
	"time"

	"hopwire/internal/broker/plugin/statistics"
	"hopwire/internal/domain/message"
	"hopwire/openwire/primitive"
)

func TestStatisticsHaveTheFirstMessagesTimestampOnRequest(t *testing.T) {
	withPlugin := func(o *Options) { o.Statistics = true }
	h := startBroker(t, nil, withPlugin)
	g, arrived := h.connect("c", "c", "", nil), h.Wall()
	h.subscribe("d", "s", "T", nil).leave()
	g.produce("c", queueQ, 1)
	g.produce("c", topicNamed("T"), 2)
	h.advance(time.Minute)
	g.produce("c", queueQ, 3)
	g.consume("c", queueNamed("empty"))
	pagedOut := startBrokerAt(t, time.Hour, h.disk.CrashClone(0), withPlugin)

	const flag = "ActiveMQ.Statistics.Destination.Include.First.Message.Timestamp"
	for _, b := range []*testBroker{h, pagedOut} {
		asker, replyTo := b.connect("a", "a", "", nil), queueNamed("replies")
		asker.consume("a", replyTo)
		for i, c := range []struct {
			to       message.Destination
			property string
			want     any
		}{
			{queueNamed(statistics.DestinationRequest + ".q"), flag, arrived},
			{queueNamed(statistics.DestinationRequest + ".q"), "other", nil},
			{queueNamed(statistics.DestinationRequest + ".q.>"), flag, arrived},
			{queueNamed(statistics.DestinationRequest + ".empty"), flag, nil},
			{topicNamed(statistics.DestinationRequest + ".T"), flag, arrived},
		} {
			request := asker.newMessage("a", c.to, int64(i+1))
			request.ReplyTo = replyTo
			err := request.SetProperties(message.Property{Name: c.property, Value: ""})
			if err != nil {
				t.Fatal(err)
			}
			if e := asker.do(request); e != nil || len(asker.advisories) != i+1 {
				t.Fatalf("%s: %d replies so far, %v", c.to, len(asker.advisories), e)
			}
			values, err := primitive.ParseMap(asker.advisories[i].Content)
			if got, _ := values.Get("firstMessageTimestamp"); err != nil || got != c.want {
				t.Errorf("%s with %s: got %v, %v; want %v", c.to, c.property, got, err, c.want)
			}
		}
	}
}
