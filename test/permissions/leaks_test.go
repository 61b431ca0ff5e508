package permissions

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"maps"
	"net/http"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"hopwire/client"
	"hopwire/test/interop/broker"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

// The user bea sends messages that have a mark in each field, in each protocol, and each meets each
// fate. She also sends damaged ones. The user ray of another team listens on all client ports
// meanwhile, and then reads the HTTP port. Each mark names its protocol and its field.

var binary = flag.String("binary", "", "the hopwire in which TestNoMark… looks for leaks")

const leakLogins = `<simpleAuthenticationPlugin><users>
	<authenticationUser username="bea" password="bea" groups="blue"/>
	<authenticationUser username="ray" password="ray" groups="red"/>
	<authenticationUser username="app" password="app" groups="apps"/>
</users></simpleAuthenticationPlugin>`

// leakTeams opens the advisories and the scheduler to all users, as ActiveMQ's files usually do.
const leakTeams = `<authorizationEntry queue=">" read="apps" write="apps" admin="apps"/>
	<authorizationEntry topic=">" read="apps" write="apps" admin="apps"/>
	<authorizationEntry topic="ActiveMQ.Advisory.>" read="*" write="*" admin="*"/>
	<authorizationEntry topic="ActiveMQ.Scheduler.Management" write="*" admin="*"/>
	<authorizationEntry queue="red.>" read="red" write="red" admin="red"/>
	<authorizationEntry topic="red.>" read="red" write="red" admin="red"/>
	<authorizationEntry queue="blue.>" read="blue" write="blue" admin="blue"/>
	<authorizationEntry topic="blue.>" read="blue" write="blue" admin="blue"/>`

const allAdvisories = `advisoryForConsumed="true" advisoryForDelivery="true"
	advisoryForDispatched="true" advisoryForDiscardingMessages="true" advisoryWhenFull="true"
	sendAdvisoryIfNoConsumers="true" includeBodyForAdvisory="true" expireMessagesPeriod="200"`

// audit copies some advisories to a queue of the team red.
const audit = `<destinationInterceptors><virtualDestinationInterceptor><virtualDestinations>
	<compositeTopic name="ActiveMQ.Advisory.MessageDelivered.Queue.>" forwardOnly="false">
	<forwardTo><queue physicalName="red.audit"/></forwardTo></compositeTopic>
</virtualDestinations></virtualDestinationInterceptor></destinationInterceptors>`

func mark(protocol, field string) string { return secret + "-" + protocol + "-" + field }

var anyMark = regexp.MustCompile(secret + `[-\w]*`)

// fate is what happens to a message, because of where and how it is sent.
type fate struct {
	to                    string // such as queue://blue.orders
	isPersistent, expires bool
	property, value       string // one more property, if it is not ""
}

func fatesOf(protocol string, temps []string) (all []fate) {
	queue, topic := "queue://blue."+protocol+".", "topic://blue."+protocol+"."
	for _, to := range slices.Concat(temps, []string{queue + "waiting", queue + "delivered",
		topic + "unheard", queue + "full", queue + "full", "queue://red.forbidden",
		"topic://ActiveMQ.Advisory." + protocol, "temp-queue://ID:gone:1"}) {
		all = append(all, fate{to: to})
	}
	for _, to := range []string{queue + "waiting", temps[0]} {
		all = append(all, fate{to: to, property: "AMQ_SCHEDULED_DELAY", value: secretNumber})
	}
	for _, to := range []string{topic + "retained", temps[1]} {
		all = append(all, fate{to: to, property: "ActiveMQ.Retain", value: "true"})
	}
	// The broker gives these properties a meaning, and a mark is no valid value.
	for i, name := range []string{"AMQ_SCHEDULED_DELAY", "AMQ_SCHEDULED_PERIOD", "AMQ_SCHEDULED_CRON",
		"AMQ_SCHEDULED_REPEAT", "JMSXGroupSeq", "JMSXDeliveryCount", "JMSDeliveryTime", "JMSPriority",
		"JMSExpiration", "JMSTimestamp", "JMSDeliveryMode", "JMSReplyTo", "traceparent", "priority",
		"expires", "timestamp", "persistent", "reply-to", "transaction", "transformation",
		"content-length", "amq-msg-type"} {
		all = append(all, fate{to: fmt.Sprint(queue, "invalid", i), property: name,
			value: mark(protocol, name)})
	}
	return append(all, fate{to: temps[0], expires: true},
		fate{to: queue + "expired", isPersistent: true, expires: true},
		fate{to: queue + "rejected", isPersistent: true})
}

func startLeaking(t *testing.T) *ports {
	flags, url := httpFlags(t)
	flags = append(flags, "--http-messages", "--trace", "1")
	policy := `<policyEntry queue="blue.*.full" memoryLimit="1"><pendingQueuePolicy><vmQueueCursor/>
		</pendingQueuePolicy></policyEntry>`
	for _, kind := range []string{`queue=">"`, `topic=">"`, `tempQueue="true"`, `tempTopic="true"`} {
		policy += `<policyEntry ` + kind + ` ` + allAdvisories + `/>`
	}
	b := broker.New(t, broker.Hopwire, broker.Options{Name: "a", Flags: flags, Policy: policy,
		Protocols: []string{"stomp", "mqtt", "amqp"}, Attributes: `schedulerSupport="true"`,
		Usage: `sendFailIfNoSpace="true"`, Elements: audit,
		Plugins: leakLogins + authorization(leakTeams)})
	if *binary != "" {
		b.Become(broker.Hopwire, func() *exec.Cmd {
			return exec.Command(*binary, slices.Concat([]string{"start"}, flags,
				[]string{filepath.Join(b.Dir(), "activemq.xml")})...)
		})
	}
	b.Launch()
	b.AwaitGreeting()
	p := &ports{node: &node{t: t, url: url, address: b.URL()}, numbers: map[string]int{
		"openwire": b.Port(), "peer": b.Port(), "stomp": b.PortOf("stomp"), "mqtt": b.PortOf("mqtt"),
		"amqp": b.PortOf("amqp")}}
	p.await("root", "/health/ready", "ok")
	return p
}

// serveBlue starts bea's consumers, and returns her temporary queue and topic.
func serveBlue(p *ports) (temps []string) {
	t, ctx := p.t, p.t.Context()
	conn := must.Get(client.Dial(ctx, p.address, client.WithLogin("bea", "bea"),
		client.WithRedelivery(client.Redelivery{})))(t)
	t.Cleanup(func() { _ = conn.Close(ctx) }) // the context has ended, so it closes at once
	for name, result := range map[string]error{"blue.*.delivered": nil,
		"blue.*.rejected": errors.New(mark("consumer", "exception"))} {
		session := must.Get(conn.Session(ctx, client.AutoAck))(t)
		must.Get(session.Consume(ctx, client.Queue(name),
			func(context.Context, *client.Message) error { return result }))(t)
	}
	return []string{client.FormatDestination(must.Get(conn.TempQueue(ctx))(t)),
		client.FormatDestination(must.Get(conn.TempTopic(ctx))(t))}
}

// listenEverywhere subscribes as ray to all that may have a message of bea, in each protocol.
func listenEverywhere(p *ports, temps []string) map[string]*tap {
	taps := map[string]*tap{}
	for _, protocol := range []string{"openwire", "peer", "stomp", "mqtt", "amqp"} {
		for _, from := range slices.Concat(temps, []string{"topic://ActiveMQ.Advisory.>",
			"queue://red.audit", "queue://>", "topic://>", "temp-queue://>", "temp-topic://>"}) {
			taps[protocol+" "+from] = p.listen(protocol, "ray", from, consuming)
		}
	}
	for _, from := range []string{temps[0], "temp-queue://>"} {
		taps["watcher of "+from] = p.listen("openwire", "ray", from, watching)
	}
	return taps
}

func TestNoMarkInAMessageReachesAnotherTeam(t *testing.T) {
	need.Slow(t)
	need.Linux(t) // The clients have many loopback addresses.
	p := startLeaking(t)
	temps := serveBlue(p)
	taps := listenEverywhere(p, temps)
	monitor := p.listen("openwire", "app", "topic://ActiveMQ.Advisory.>", consuming)
	targets := []string{dlq, temps[0]}
	// A finding quotes the id of its latest message, and only an AMQP sender's id has a mark.
	// So AMQP, whose name is first, sends last.
	for _, protocol := range slices.Backward(slices.Sorted(maps.Keys(senders))) {
		send := senders[protocol]
		for _, f := range fatesOf(protocol, temps) {
			send(p, f, nil)
		}
		for n := 0; ; n++ {
			d := &damage{number: n}
			send(p, fate{to: "queue://blue." + protocol + ".damaged"}, d)
			if !d.isDone {
				t.Logf("%d damaged messages in %s", n, protocol)
				break
			}
		}
		targets = append(targets, "blue."+protocol+".waiting")
	}
	for protocol := range senders {
		for advisory, queue := range map[string]string{"MessageConsumed": "delivered",
			"NoConsumer": "waiting", "Expired": "expired", "MessageDLQd": "rejected"} {
			monitor.await(advisory + ".Queue.blue." + protocol + "." + queue)
		}
		monitor.await(mark(protocol, "body")) // A user who may read the messages sees them.
	}

	for _, protocol := range []string{"openwire", "stomp"} {
		for _, from := range []string{temps[0], "temp-queue://>", "queue://red.audit"} {
			taps[protocol+" browser of "+from] = p.listen(protocol, "ray", from, browsing)
		}
	}
	taps["late mqtt"] = p.listen("mqtt", "ray", temps[1], consuming)
	taps["scheduler"] = p.browseJobs("ray")
	p.connect("last").send(lastTopic, client.NewText(lastText))
	for name, tap := range taps {
		wantNoMark(t, "ray's "+name, tap.awaitEnd())
	}
	checkHTTP(p, planted{targets: targets, messageID: "x", deadLetterID: "x"})

	// The replies are still there for their own user, in every protocol and on any connection.
	if !t.Failed() {
		for _, protocol := range []string{"stomp", "openwire"} {
			p.listen(protocol, "bea", "temp-queue://>", browsing).await(mark("amqp", "body"))
		}
		p.browseJobs("bea").await(mark("openwire", "body"))
		p.listen("amqp", "bea", temps[0], consuming).await(mark("stomp", "body"))
	}
}

func wantNoMark(t *testing.T, where, text string) {
	t.Helper()
	if marks := anyMark.FindAllString(text, -1); marks != nil {
		slices.Sort(marks)
		t.Errorf("%s shows %s", where, strings.ReplaceAll(fmt.Sprint(slices.Compact(marks)), secret, ""))
	}
}

// checkHTTP makes every query of the HTTP port as ray and as a monitor.
func checkHTTP(p *ports, names planted) {
	all := slices.Concat(apiRequests(p.node, names), commandRequests(p.t, names), otherRequests(names))
	all = slices.DeleteFunc(distinct(all), func(r request) bool {
		return r.body != "" || strings.HasPrefix(r.route, "/at/b")
	})
	all = append(all, request{"MBean attributes", "/api/jolokia/",
		`{"type":"read","mbean":"org.apache.activemq:*","config":{"ignoreErrors":true}}`})
	// An administrator must find the marks, or else the test could not fail.
	p.expect("root", api+"/events", "", http.StatusOK, mark("stomp", "JMSXGroupSeq"))
	p.expect("root", api+"/explain?destination=blue.amqp.waiting", "", http.StatusOK,
		mark("amqp", "id"))
	wait.For(p.t, wait.Timeout, "a finding with a mark", func() (string, bool) {
		_, answer := p.call("root", api+"/attention?local=true", "")
		return answer, anyMark.MatchString(answer)
	})
	for _, user := range []string{"ray", "mon"} {
		wantNoMark(p.t, user+"'s page Events", p.expect(user, api+"/events", "", http.StatusOK, ""))
		for route, answer := range leaking(p.node, user, all) {
			p.t.Errorf("%s finds a mark with %s: %s", user, route, answer)
		}
	}
}
