package interop

import (
	"bytes"
	"context"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"

	"hopwire/test/interop/broker"
	"hopwire/test/interop/jms"
	"hopwire/test/kit/need"
	"hopwire/test/kit/proxy"
	"hopwire/test/kit/wait"
)

// crasher runs a consumer until it has handled m4 or has died of m2, and returns what it handled.
// It returns nothing if the broker still has its predecessor's client id.
type crasher func() []string

func pythonCrasher(t *testing.T, b *broker.Broker, protocol, kind, name string) crasher {
	python := need.Python(t,
		map[string]string{"stomp": "stomp", "mqtt": "paho.mqtt", "amqp": "proton"}[protocol])
	run := func(more ...string) []string {
		ctx, cancel := context.WithTimeout(t.Context(), wait.Timeout)
		defer cancel()
		cmd := exec.CommandContext(ctx, python, append([]string{"testdata/crasher.py", protocol,
			strconv.Itoa(b.PortOf(protocol)), kind, name}, more...)...)
		var errors bytes.Buffer
		cmd.Stderr = &errors
		out, err := cmd.Output()
		if errors.Len() > 0 {
			t.Logf("%v\n%s", err, &errors)
		}
		return strings.Fields(string(out))
	}
	if kind == "topic" {
		run("subscribe")
	}
	return func() []string { return run() }
}

// jmsCrasher loses its connection at m2. It is transacted, as most listener containers are.
func jmsCrasher(t *testing.T, b *broker.Broker, kind, name string) crasher {
	d, link := jms.Start(t, jms.V5), proxy.Start(t, b.Addr())
	run := func(handles bool) (bodies []string) {
		c, err := d.Dial(jms.ConnectOptions{URL: link.URL(), ClientID: name})
		if err != nil {
			return nil
		}
		o := jms.ConsumerOptions{Dest: kind + "://" + name, Pull: true}
		if kind == "topic" {
			o.Durable = name
		}
		s := c.Session(jms.Transacted)
		for k := s.Consumer(o); handles; handles = !slices.Contains(bodies, "m4") {
			got := jms.Bodies(k.Receive(1, wait.Timeout))
			bodies = append(bodies, got...)
			if len(got) == 0 || got[0] == "m2" {
				link.Break()
				return bodies
			}
			if err := s.Commit(); err != nil {
				t.Fatal(err)
			}
		}
		if err := c.Close(); err != nil {
			t.Fatal(err)
		}
		return bodies
	}
	run(false)
	return func() []string { return run(true) }
}

func TestOnlyTheMessageThatCrashesItsConsumerBecomesADeadLetter(t *testing.T) {
	t.Parallel()
	const limited = ` maxDeliveryAttempts="3"><deadLetterStrategy><individualDeadLetterStrategy
		queuePrefix="DLQ." topicPrefix="DLQ."/></deadLetterStrategy></policyEntry>`
	b := broker.Start(t, broker.Hopwire, broker.Options{Persistent: true,
		Protocols: []string{"stomp", "mqtt", "amqp"},
		Policy:    `<policyEntry queue=">"` + limited + `<policyEntry topic=">"` + limited})
	for _, name := range []string{"jms-queue", "jms-topic", "stomp-queue", "stomp-topic",
		"amqp-queue", "amqp-topic", "mqtt-topic"} {
		t.Run(name, func(t *testing.T) {
			protocol, kind, _ := strings.Cut(name, "-")
			var consume crasher
			if protocol == "jms" {
				consume = jmsCrasher(t, b, kind, name)
			} else {
				consume = pythonCrasher(t, b, protocol, kind, name)
			}
			java := jms.Start(t, jms.V5).Connect(b.URL())
			java.Send(kind+"://"+name, 5, "m{}")
			var handled []string
			wait.For(t, wait.Timeout, "the last message", func() (string, bool) {
				handled = append(handled, consume()...)
				return strings.Join(handled, " "), slices.Contains(handled, "m4")
			})
			// A crash may lose the acknowledgements of m0 and m1.
			got := strings.Join(handled, " ")
			if !strings.HasPrefix(got, "m0 m1 m2") || !strings.HasSuffix(got, "m2 m2 m3 m4") ||
				strings.Count(got, "m2") != 3 {
				t.Errorf("handled %s, want m2 three times and the others around it", got)
			}
			dead := java.Browse("queue://DLQ."+name, "")
			if len(dead) != 1 || dead[0].Body != "m2" ||
				!strings.Contains(dead[0].Prop("dlqDeliveryFailureCause"), "maxDeliveryAttempts (3)") {
				t.Errorf("the dead letters are %+v", dead)
			}
		})
	}
}
