package client

import (
	"testing"

	"hopwire/openwire"
	"hopwire/test/kit/must"
)

func TestAClientGoesWhereItsBrokerSendsIt(t *testing.T) {
	b := newScript(t)
	c, p := b.dialed(b.failover(""))
	p.Send(&openwire.ConnectionControl{ReconnectTo: b.uri()})
	p.goodbye()
	p = b.accept()
	if info := p.welcome(true); *info.ConnectionID != *c.id {
		t.Errorf("it comes back as %v", info.ConnectionID)
	}
	p.produce(c, AutoAck)
}

func TestAClientMovesWhenItsSendIsAnswered(t *testing.T) {
	a, b := newScript(t), newScript(t)
	c, p := a.dialed(a.failover(""))
	_, q := p.produce(c, AutoAck)
	must.OK(t, during(t, func() error { return q.Send(bound(t), NewText("x")) }, func() {
		sent := expect[*openwire.Message](p)
		p.Send(&openwire.ConnectionControl{RebalanceConnection: true,
			ConnectedBrokers: "ssl://h:1,?," + b.uri() + "?x=y," + a.uri()})
		p.answer(sent)
	}))
	p.goodbye()
	b.accept().welcome(true)
}

func TestTheSameBrokersInAnotherOrderCauseNoMove(t *testing.T) {
	a := newScript(t)
	c, p := a.dialed(a.failover(""))
	p.Send(&openwire.ConnectionControl{ConnectedBrokers: a.uri() + ",tcp://h:1"},
		&openwire.ConnectionControl{ConnectedBrokers: "tcp://h:1," + a.uri(), RebalanceConnection: true})
	p.produce(c, AutoAck)
}

func TestAClientMayIgnoreItsBrokersWishes(t *testing.T) {
	a := newScript(t)
	c, p := a.dialed(a.failover("&updateURIsSupported=false&reconnectSupported=false"))
	p.Send(&openwire.ConnectionControl{RebalanceConnection: true, ConnectedBrokers: "tcp://h:1",
		ReconnectTo: "tcp://h:1"})
	p.produce(c, AutoAck)
	p.produce(c, AutoAck)
}
