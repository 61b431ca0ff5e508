package interop

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"

	"hopwire/client"
	"hopwire/test/interop/broker"
	"hopwire/test/interop/jms"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

const zeroPrefetch = `<policyEntry queue=">" queuePrefetch="0" queueBrowserPrefetch="0"/>
	<policyEntry queue="small" queueBrowserPrefetch="1"/>
	<policyEntry topic=">" topicPrefetch="0" durableTopicPrefetch="0"/>`

func TestClientsPullIfAPolicySetsTheirPrefetchToZero(t *testing.T) {
	t.Parallel()
	for _, k := range []broker.Kind{broker.Hopwire, broker.ActiveMQ6} {
		t.Run(k.String(), func(t *testing.T) {
			if k != broker.Hopwire {
				need.Soak(t)
			}
			b := broker.Start(t, k, broker.Options{Policy: zeroPrefetch, Persistent: true})
			javaPulls(t, b)
			goPulls(t, b)
		})
	}
}

func javaPulls(t *testing.T, b *broker.Broker) {
	conn := must.Get(jms.Start(t, jms.V5).Dial(jms.ConnectOptions{URL: b.URL(), ClientID: "j"}))(t)
	wantAll := func(what string, got []jms.Msg) {
		if bodies := strings.Join(jms.Bodies(got), " "); bodies != "m0 m1 m2" {
			t.Errorf("%s: got %q, want m0 m1 m2", what, bodies)
		}
	}
	for _, o := range []jms.ConsumerOptions{{Dest: "queue://java"}, {Dest: "topic://java"},
		{Dest: "topic://kept", Durable: "d"}} {
		o.Pull = true
		consumer := conn.Session(jms.Auto).Consumer(o)
		conn.Send(o.Dest, 3, "m{}")
		if o.Dest == "queue://java" { // nothing is delivered before a receive
			wantAll("the browser", conn.Browse(o.Dest, ""))
		}
		wantAll(o.Dest, consumer.Receive(3, wait.Timeout))
	}
}

func goPulls(t *testing.T, b *broker.Broker) {
	ctx, cancel := context.WithTimeout(t.Context(), wait.Timeout)
	defer cancel()
	conn := must.Get(client.Dial(ctx, b.URL()))(t)
	defer conn.Close(ctx)
	session := must.Get(conn.Session(ctx, client.AutoAck))(t)
	for _, d := range []*client.Destination{client.Queue("go"), client.Topic("go")} {
		consumer := must.Get(session.Consumer(ctx, d))(t)
		sendThree(ctx, t, session, d)
		for range 3 {
			must.Get(consumer.Receive(ctx))(t)
		}
	}
	for _, queue := range []*client.Destination{client.Queue("browsed"), client.Queue("small")} {
		sendThree(ctx, t, session, queue)
		browser := must.Get(session.Browser(ctx, queue))(t)
		for range 3 {
			must.Get(browser.Next(ctx))(t)
		}
		if _, err := browser.Next(ctx); !errors.Is(err, io.EOF) {
			t.Errorf("after the last message: %v, want EOF", err)
		}
	}
}

func sendThree(ctx context.Context, t *testing.T, s *client.Session, to *client.Destination) {
	producer := must.Get(s.Producer(ctx, to))(t)
	for i := range 3 {
		must.OK(t, producer.Send(ctx, client.NewText(fmt.Sprint("m", i))))
	}
}
