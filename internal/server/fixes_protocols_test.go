package server

import (
	"context"
	"net"
	"strings"

	"github.com/Azure/go-amqp"
	"github.com/eclipse/paho.golang/paho"

	"hopwire/client"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

// startWithProtocol starts a broker with a second connector, and returns that one's host and port.
func startWithProtocol(s *scene, scheme string) (b *filed, address string) {
	b = startFiled(s.t, "a", strings.Replace(anyPort, "/>",
		`/><transportConnector uri="`+scheme+`://127.0.0.1:0"/>`, 1))
	return b, b.listeners[1].Addr()
}

func refuseAsTooLarge(s *scene) {
	t := s.t
	ctx, cancel := context.WithTimeout(t.Context(), wait.Timeout)
	defer cancel()
	a, address := startWithProtocol(s, "amqp")
	a.put("Q", strings.Repeat("m", 20_000))
	a.put("Q", "small")
	conn := must.Get(amqp.Dial(ctx, "amqp://"+address,
		&amqp.ConnOptions{SASLType: amqp.SASLTypeAnonymous()}))(t)
	defer conn.Close()
	session := must.Get(conn.NewSession(ctx, nil))(t)
	receiveUpTo := func(limit uint64) error {
		r := must.Get(session.NewReceiver(ctx, "Q", &amqp.ReceiverOptions{MaxMessageSize: limit}))(t)
		m, err := r.Receive(ctx, nil)
		if err != nil {
			return err
		}
		return r.AcceptMessage(ctx, m)
	}
	if err := receiveUpTo(10_000); err == nil {
		t.Fatal("go-amqp has accepted a message above its limit")
	}
	must.OK(t, receiveUpTo(10_000))
	s.advised(a)
	must.OK(t, receiveUpTo(30_000))
}

func returnWithoutExpiry(s *scene) {
	t := s.t
	ctx, cancel := context.WithTimeout(t.Context(), wait.Timeout)
	defer cancel()
	a, address := startWithProtocol(s, "mqtt")
	arrived := make(chan bool, 1)
	connect := func(id string, expiry *uint32) *paho.Client {
		c := paho.NewClient(paho.ClientConfig{Conn: must.Get(net.Dial("tcp", address))(t),
			OnPublishReceived: []func(paho.PublishReceived) (bool, error){
				func(paho.PublishReceived) (bool, error) {
					arrived <- true
					return true, nil
				}}})
		must.Get(c.Connect(ctx, &paho.Connect{ClientID: id,
			Properties: &paho.ConnectProperties{SessionExpiryInterval: expiry}}))(t)
		return c
	}
	visit := func(id string, expiry *uint32) {
		c := connect(id, expiry)
		must.Get(c.Subscribe(ctx, &paho.Subscribe{
			Subscriptions: []paho.SubscribeOptions{{Topic: "cmd", QoS: 1}}}))(t)
		must.OK(t, c.Disconnect(&paho.Disconnect{}))
	}
	for _, id := range []string{"random-1", "random-2", "pump", "pump"} {
		visit(id, nil)
	}
	for range 2 {
		visit("on-purpose", new(uint32(0)))
	}
	s.advised(a)
	for _, r := range must.Get(a.Status(ctx))(t).Reasons {
		if r.Reason == string(s.reason) && r.Count != 1 {
			t.Errorf("%d clients are reported, want only pump", r.Count)
		}
	}
	visit("pump", new(uint32(3600)))
	p := must.Get(a.session(client.AutoAck).Producer(ctx, client.Topic("cmd")))(t)
	must.OK(t, p.Send(ctx, client.NewText("m")))
	defer connect("pump", new(uint32(3600))).Disconnect(&paho.Disconnect{})
	select {
	case <-arrived:
	case <-ctx.Done():
		t.Fatal("the session has not kept the message")
	}
}
