package console

import (
	"testing"

	"hopwire/client"
	"hopwire/test/kit/must"
)

// fillTopic gives the topic weather three messages. The first is retained, and all wait for an
// offline durable subscriber and for a subscriber that does not read.
func (n *network) fillTopic(t *testing.T) {
	weather := client.Topic("weather")
	archivist := connect(t, n.hub, "archivist")
	must.Get(archivist.session.Consumer(t.Context(), weather, client.WithDurable("archive")))(t)
	must.OK(t, archivist.conn.Close(t.Context()))
	display := connect(t, n.hub, "display")
	must.Get(display.session.Consumer(t.Context(), weather, client.WithPrefetchSize(1)))(t)

	retained := client.NewBytes([]byte(`{"celsius":21}`))
	must.OK(t, retained.SetProperty("ActiveMQ.Retain", true))
	producer := must.Get(display.session.Producer(t.Context(), weather))(t)
	for _, m := range []*client.Message{retained, client.NewText(markup), client.NewEmpty()} {
		must.OK(t, producer.Send(t.Context(), m))
	}
}
