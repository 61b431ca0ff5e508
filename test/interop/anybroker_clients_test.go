package interop

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	mqtt "github.com/eclipse/paho.mqtt.golang"
	"github.com/go-stomp/stomp/v3"

	"hopwire/test/interop/broker"
	"hopwire/test/interop/jms"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

// This file has the clients of anybroker_test.go, and the account of what each has received.

// application is a client that must get every message of one destination.
type application struct {
	t           *testing.T
	name        string
	destination string // as a JMS client names it

	// open connects the application, and returns what disconnects it. It is nil for a client that
	// stays connected through the failover transport.
	open  func(*broker.Broker) (leave func())
	leave func()

	consumers []*jms.Consumer
	mu        sync.Mutex
	got       []jms.Msg // what a client of another protocol has received
}

func (r *application) note(body string, isRedelivered bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.got = append(r.got, jms.Msg{Body: body, Redelivered: isRedelivered})
}

func (r *application) connect(at *broker.Broker) {
	if r.open != nil {
		r.leave = r.open(at)
	}
}

func (r *application) disconnect() {
	if r.leave != nil {
		r.leave()
		r.leave = nil
	}
}

// audit compares what the application has received with the bodies that were sent to it.
func (r *application) audit(sent []string) (missing, foreign, unflagged []string) {
	r.mu.Lock()
	all := slices.Clone(r.got)
	r.mu.Unlock()
	for _, c := range r.consumers {
		all = append(all, c.Received()...)
	}
	seen := map[string]bool{}
	for _, m := range all {
		if seen[m.Body] && !m.Redelivered {
			unflagged = append(unflagged, m.Body)
		}
		if !slices.Contains(sent, m.Body) {
			foreign = append(foreign, m.Body)
		}
		seen[m.Body] = true
	}
	missing = slices.DeleteFunc(slices.Clone(sent), func(body string) bool { return seen[body] })
	return missing, foreign, unflagged
}

func anyOf(brokers ...*broker.Broker) string {
	var urls []string
	for _, b := range brokers {
		urls = append(urls, b.URL())
	}
	return "failover:(" + strings.Join(urls, ",") + ")?maxReconnectDelay=200"
}

// consumeJMS opens a consumer, which is a durable subscriber if the connection has a client id.
func (r *application) consumeJMS(d *jms.Driver, url, clientID, from string) *jms.Conn {
	conn := must.Get(d.Dial(jms.ConnectOptions{URL: url, ClientID: clientID}))(r.t)
	o := jms.ConsumerOptions{Dest: from}
	if clientID != "" {
		o.Durable = "s"
	}
	r.consumers = append(r.consumers, conn.Session(jms.Auto).Consumer(o))
	return conn
}

// restartingJMS is a durable subscriber that is a new connection each time.
func restartingJMS(t *testing.T, d *jms.Driver, name, clientID, topic string) *application {
	r := &application{t: t, name: name, destination: "topic://" + topic}
	r.open = func(at *broker.Broker) func() {
		conn := r.consumeJMS(d, at.URL(), clientID, r.destination)
		return func() { must.OK(t, conn.Close()) }
	}
	return r
}

func restartingSTOMP(t *testing.T, name, clientID, topic string) *application {
	r := &application{t: t, name: name, destination: "topic://" + topic}
	r.open = func(at *broker.Broker) func() {
		conn := must.Get(stomp.Dial("tcp", fmt.Sprint("127.0.0.1:", at.PortOf("stomp")),
			stomp.ConnOpt.Header("client-id", clientID), stomp.ConnOpt.HeartBeat(0, 0),
			stomp.ConnOpt.RcvReceiptTimeout(wait.Timeout)))(t)
		sub := must.Get(conn.Subscribe("/topic/"+topic, stomp.AckClientIndividual,
			stomp.SubscribeOpt.Header("activemq.subscriptionName", "s")))(t)
		// The library cannot wait for a subscription, but the broker executes frames in order.
		must.OK(t, conn.Send("/topic/nobody", "", nil, stomp.SendOpt.Receipt))
		go func() {
			for m := range sub.C {
				if m.Err == nil {
					r.note(string(m.Body), m.Header.Get("redelivered") == "true")
					_ = conn.Ack(m) // if the connection has closed, the message comes again
				}
			}
		}()
		return func() { must.OK(t, conn.Disconnect()) }
	}
	return r
}

func restartingMQTT(t *testing.T, name, clientID, topic string) *application {
	r := &application{t: t, name: name, destination: "topic://" + topic}
	await := func(token mqtt.Token) {
		t.Helper()
		if !token.WaitTimeout(wait.Timeout) || token.Error() != nil {
			t.Fatal("no answer:", token.Error())
		}
	}
	r.open = func(at *broker.Broker) func() {
		c := mqtt.NewClient(mqtt.NewClientOptions().AddBroker(mqttAddress(at)).SetClientID(clientID).
			SetCleanSession(false).SetAutoReconnect(false).SetConnectTimeout(wait.Timeout).
			SetDefaultPublishHandler(func(_ mqtt.Client, m mqtt.Message) {
				r.note(string(m.Payload()), m.Duplicate())
			}))
		await(c.Connect())
		await(c.Subscribe(topic, 1, nil))
		return func() {
			// A round trip lets the acknowledgements leave first.
			await(c.Publish("nobody", 1, false, ""))
			c.Disconnect(uint(wait.Timeout.Milliseconds()))
		}
	}
	return r
}
