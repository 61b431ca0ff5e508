package bench

import (
	"fmt"
	"time"

	"hopwire/client"
	"hopwire/test/bench/load"
	"hopwire/test/interop/broker"
	"hopwire/test/kit/must"
	"hopwire/test/kit/proxy"
)

// busyLinkRate is 20 Mbit/s, in bytes.
const busyLinkRate = 2_500_000

var (
	loginTime     = quantity{"slowest login", "ms"}
	subscribeTime = quantity{"slowest durable subscribe", "ms"}
	linkRate      = quantity{"on the link", "Mbit/s"}
)

// busyLink describes a link of busyLinkRate that a backlog of 50 kB messages saturates.
type busyLink struct {
	roundTrip time.Duration
	queues    int  // that share the backlog; 0 is 1
	large     bool // the messages have 20 MB instead
	accepted  bool // the backlog is at the accepting end
	oneWay    bool // each broker has a connector, and the backlog crosses one of them
	limited   bool // by wireFormat.maxBytesPerSecond instead of the network
}

// overBusyLink returns a trial that logs in and subscribes on both brokers in turn, while the
// backlog crosses. Hopwire has roamingClients, so each of these steps asks the other broker.
func overBusyLink(c busyLink) trial {
	return func(l *lab, k broker.Kind) figures {
		near, far, link := l.startBusyLink(c, k)
		defer discard(near)
		defer discard(far)
		way, direction := []*broker.Broker{near, far}, proxy.Up
		if c.accepted {
			way = []*broker.Broker{far, near}
			direction = proxy.Down
		}
		o := l.aim(load.Options{Size: 50_000, Persistent: true, InFlight: 300 / l.shrink,
			Queues: c.queues, Warm: l.measure}, way...)
		if c.large {
			o.Size = 20_000_000 / l.shrink
			o.InFlight = 3
		}
		f := figures{}
		must.OK(l.t, load.During(l.step(), o, func() {
			began, before := time.Now(), link.Passed(direction)
			for len(f) == 0 || time.Since(began) < 3*l.measure {
				for _, b := range way {
					login, subscribe := l.subscribeDurably(b)
					f[loginTime] = max(f[loginTime], millis(login))
					f[subscribeTime] = max(f[subscribeTime], millis(subscribe))
				}
			}
			used := float64(link.Passed(direction)-before) / time.Since(began).Seconds()
			f[linkRate] = used * 8 / 1e6
		}))
		return f
	}
}

// startBusyLink starts two brokers, of which near dials far through link.
func (l *lab) startBusyLink(c busyLink, k broker.Kind,
) (near, far *broker.Broker, link *proxy.Proxy) {
	nearOptions, farOptions := l.options(), l.options()
	nearOptions.Port = broker.FreePort(l.t)
	if !k.Real() {
		nearOptions.Attributes = `roamingClients="true"`
		farOptions.Attributes = nearOptions.Attributes
	}
	if c.oneWay {
		farOptions.Connectors = []broker.Connector{{Name: "back",
			URI: fmt.Sprintf("static:(tcp://127.0.0.1:%d)", nearOptions.Port)}}
	}
	far = broker.Start(l.t, k, farOptions)
	link = proxy.Start(l.t, far.Addr())
	link.Delay(c.roundTrip / 2)
	uri := link.URL()
	if c.limited && !k.Real() {
		uri += fmt.Sprint("?wireFormat.maxBytesPerSecond=", busyLinkRate)
	} else {
		link.Limit(busyLinkRate)
	}
	nearOptions.Connectors = []broker.Connector{{Name: "hop", URI: "static:(" + uri + ")",
		Attributes: fmt.Sprintf(`duplex="%t"`, !c.oneWay)}}
	return broker.Start(l.t, k, nearOptions), far, link
}

// subscribeDurably times a login with a new client id, and a new durable subscription.
func (l *lab) subscribeDurably(b *broker.Broker) (login, subscribe time.Duration) {
	ctx, name, began := l.step(), l.name(), time.Now()
	conn := must.Get(client.Dial(ctx, b.URL(), client.WithClientID(name)))(l.t)
	login = time.Since(began)
	session := must.Get(conn.Session(ctx, client.AutoAck))(l.t)
	began = time.Now()
	must.Get(session.Consumer(ctx, client.Topic(name), client.WithDurable(name)))(l.t)
	subscribe = time.Since(began)
	must.OK(l.t, conn.Close(ctx))
	return login, subscribe
}
