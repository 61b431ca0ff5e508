package protocols

import (
	"fmt"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/Azure/go-amqp"
	paho3 "github.com/eclipse/paho.mqtt.golang"
	"github.com/go-stomp/stomp/v3"
	"github.com/go-stomp/stomp/v3/frame"

	"hopwire/test/interop/jms"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

// comparedTopic carries all samples, one at a time.
const comparedTopic = "compared"

// parts is all that a consumer can see of a message, by the name of each part.
type parts map[string]string

var (
	generatedID = regexp.MustCompile(`ID:[\w.-]+-\d+-\d+:\d+[-:\d]*`)
	millis      = regexp.MustCompile(`\b\d{13}\b`)
)

// set records a part, without what differs between two runs on the same broker.
func (p parts) set(name string, value any) {
	text := generatedID.ReplaceAllString(fmt.Sprint(value), "ID:generated")
	text = millis.ReplaceAllStringFunc(text, func(digits string) string {
		n, _ := strconv.ParseInt(digits, 10, 64) // the pattern has matched
		switch ahead := time.Until(time.UnixMilli(n)); {
		case ahead.Abs() < day/2:
			return "now"
		case (ahead - day).Abs() < day/2:
			return "tomorrow"
		}
		return digits
	})
	quoted := strconv.Quote(text)
	p[name] = quoted[1 : len(quoted)-1]
}

// setIfAny is set for a part whose zero value means that it is absent.
func (p parts) setIfAny(name string, value any) {
	if v := reflect.ValueOf(value); v.IsValid() && !v.IsZero() {
		p.set(name, reflect.Indirect(v))
	}
}

// observeJMS subscribes to comparedTopic, and returns the function that takes the next message. The
// observers of the other protocols do the same.
func observeJMS(t *testing.T, at site) func() parts {
	consumer := jms.Start(t, jms.V5).Connect(at.URL()).Consumer("topic://" + comparedTopic)
	n := 0
	return func() parts {
		n++
		m := consumer.Wait(n, wait.Timeout)[n-1]
		p := parts{}
		p.set("class", m.Kind)
		for name, value := range map[string]any{
			"JMSMessageID": m.ID, "JMSDestination": m.Dest, "JMSRedelivered": m.Redelivered,
			"JMSPriority": m.Priority, "persistent": m.Persistent, "JMSExpiration": m.Expires,
			"JMSTimestamp": m.Timestamp, "JMSCorrelationID": m.CorrelationID, "JMSType": m.Type,
			"JMSReplyTo": m.ReplyTo, "body": m.Body,
		} {
			p.setIfAny(name, value)
		}
		if len(m.Map) > 0 {
			p.set("body", m.Map)
		}
		if len(m.Stream) > 0 {
			p.set("body", m.Stream)
		}
		for name, value := range m.Props {
			p.set("property "+name, value)
		}
		return p
	}
}

func dialSTOMP(t *testing.T, at site, connector string) *stomp.Conn {
	conn, err := stomp.Connect(at.dial(t, connector), stomp.ConnOpt.HeartBeat(0, 0),
		stomp.ConnOpt.RcvReceiptTimeout(wait.Timeout), stomp.ConnOpt.MsgSendTimeout(wait.Timeout))
	must.OK(t, err)
	return conn
}

func observeSTOMP(t *testing.T, at site, connector string) func() parts {
	conn := dialSTOMP(t, at, connector)
	s, err := conn.Subscribe("/topic/"+comparedTopic, stomp.AckAuto, stomp.SubscribeOpt.Id("s"))
	must.OK(t, err)
	// The library cannot wait for a subscription, but for a frame behind it.
	must.OK(t, conn.Send("/topic/unheard", "", nil, stomp.SendOpt.Receipt))
	return func() parts {
		m := next(t, s.C)
		must.OK(t, m.Err)
		p := parts{}
		p.setIfAny("body", string(m.Body))
		for i := range m.Header.Len() {
			name, _ := m.Header.GetAt(i)
			if all := m.Header.GetAll(name); len(all) > 1 {
				p.set("header "+name, all)
			} else {
				p.set("header "+name, all[0])
			}
		}
		return p
	}
}

func observeMQTT(t *testing.T, at site) func() parts {
	c := connectMQTT3(t, at, "observer").(*mqtt3Client)
	received := make(chan paho3.Message, 1)
	c.await(c.conn.Subscribe(comparedTopic, 2, func(_ paho3.Client, m paho3.Message) {
		received <- m
	}))
	return func() parts {
		m := next(t, received)
		p := parts{}
		p.set("topic", m.Topic())
		p.set("QoS", m.Qos())
		p.setIfAny("body", string(m.Payload()))
		p.setIfAny("retain", m.Retained())
		p.setIfAny("dup", m.Duplicate())
		return p
	}
}

func dialAMQP(t *testing.T, at site, connector string) *amqp.Session {
	conn, err := amqp.NewConn(deadline(t), at.dial(t, connector),
		&amqp.ConnOptions{SASLType: amqp.SASLTypeAnonymous(), IdleTimeout: -1})
	must.OK(t, err)
	session, err := conn.NewSession(deadline(t), nil)
	must.OK(t, err)
	return session
}

func observeAMQP(t *testing.T, at site, connector string) func() parts {
	receiver, err := dialAMQP(t, at, connector).NewReceiver(deadline(t), "topic://"+comparedTopic,
		&amqp.ReceiverOptions{Credit: 1000})
	must.OK(t, err)
	return func() parts {
		m, err := receiver.Receive(deadline(t), nil)
		must.OK(t, err)
		must.OK(t, receiver.AcceptMessage(deadline(t), m))
		return partsOfAMQP(m)
	}
}

func partsOfAMQP(m *amqp.Message) parts {
	p := parts{}
	switch {
	case m.Data != nil:
		p.set("body", fmt.Sprintf("data:%s", m.Data))
	case m.Sequence != nil:
		p.set("body", fmt.Sprintf("sequence:%#v", m.Sequence))
	case m.Value != nil:
		p.set("body", fmt.Sprintf("%#v", m.Value))
	}
	p.set("priority", 4) // the default
	if h := m.Header; h != nil {
		p.set("priority", h.Priority)
		p.setIfAny("durable", h.Durable)
		p.setIfAny("ttl", h.TTL.Round(day))
		p.setIfAny("first-acquirer", h.FirstAcquirer)
		p.setIfAny("delivery-count", h.DeliveryCount)
	}
	if m.Properties != nil {
		for field, value := range reflect.ValueOf(*m.Properties).Fields() {
			if !value.IsZero() {
				p.set(field.Name, typed(reflect.Indirect(value).Interface()))
			}
		}
	}
	for name, value := range m.ApplicationProperties {
		p.set("property "+name, typed(value))
	}
	for section, entries := range map[string]amqp.Annotations{"annotation": m.Annotations,
		"delivery annotation": m.DeliveryAnnotations, "footer": m.Footer} {
		for name, value := range entries {
			p.set(fmt.Sprint(section, " ", name), typed(value))
		}
	}
	return p
}

// typed writes a value as TYPE:VALUE, as package jms does.
func typed(value any) string {
	if at, ok := value.(time.Time); ok {
		return fmt.Sprint("timestamp:", at.UnixMilli())
	}
	return fmt.Sprintf("%T:%v", value, value)
}

// each sends the samples of a protocol to comparedTopic, and calls sent after each one.
func each[T any](samples map[string]T, sent func(string), send func(T)) {
	for _, name := range slices.Sorted(maps.Keys(samples)) {
		send(samples[name])
		sent(name)
	}
}

func sendJMS(t *testing.T, at site, sent func(string)) {
	conn := jms.Start(t, jms.V5).Connect(at.URL())
	each(jmsSamples(), sent, func(o jms.SendOptions) {
		o.Dest = "topic://" + comparedTopic
		conn.Put(o)
	})
}

func sendSTOMP(t *testing.T, at site, connector string, sent func(string)) {
	conn := dialSTOMP(t, at, connector)
	each(stompSamples(), sent, func(s stompSample) {
		options := []func(*frame.Frame) error{stomp.SendOpt.Receipt}
		if s.name != "" {
			options = append(options, stomp.SendOpt.Header(s.name, s.value))
		}
		if s.name != "persistent" && s.name != "JMSDeliveryMode" { // a receipt would imply true
			options = append(options, stomp.SendOpt.Header("persistent", "false"))
		}
		if !s.binary {
			options = append(options, stomp.SendOpt.NoContentLength)
		}
		must.OK(t, conn.Send("/topic/"+comparedTopic, "", []byte(s.body), options...))
	})
}

func sendMQTT(t *testing.T, at site, sent func(string)) {
	c := connectMQTT3(t, at, "sender").(*mqtt3Client)
	each(mqttSamples(), sent, func(s mqttSample) {
		c.await(c.conn.Publish(comparedTopic, s.qos, s.retain, s.payload))
	})
}

func sendAMQP(t *testing.T, at site, connector string, sent func(string)) {
	link, err := dialAMQP(t, at, connector).NewSender(deadline(t), "topic://"+comparedTopic, nil)
	must.OK(t, err)
	each(amqpSamples(), sent, func(m *amqp.Message) {
		must.OK(t, link.Send(deadline(t), m, nil))
	})
}
