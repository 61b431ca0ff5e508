package cli

import (
	"fmt"
	"strings"
	"testing"

	"hopwire/client"
	"hopwire/test/interop/broker"
	"hopwire/test/kit/mqttraw"
	"hopwire/test/kit/must"
)

// startSites starts the persistent brokers a, b and c in a full mesh, with an answer for --clients.
func startSites(t *testing.T, flags ...string) (all []*broker.Broker) {
	for _, name := range []string{"a", "b", "c"} {
		o := broker.Options{Name: name, Persistent: true, Protocols: []string{"mqtt"},
			Flags: append([]string{"--http", "127.0.0.1:0"}, flags...)}
		for _, p := range all {
			o.Connectors = append(o.Connectors,
				broker.Connector{Name: p.Name(), URI: broker.Static(p), Attributes: `duplex="true"`})
		}
		all = append(all, broker.Start(t, broker.Hopwire, o))
	}
	repeatUntil(t, exitDone, `^broker c .*^all brokers`, always("list", "queues", "--all-brokers"))
	return all
}

// readNews connects app's durable subscriber, which consumes n messages and then holds the others.
func readNews(t *testing.T, b *broker.Broker) (read func(n int), leave func()) {
	conn := must.Get(client.Dial(t.Context(), b.URL(), client.WithClientID("app")))(t)
	t.Cleanup(func() { _ = conn.Close(t.Context()) }) // the context has ended, so it closes at once
	session := must.Get(conn.Session(t.Context(), client.AutoAck))(t)
	consumer := must.Get(session.Consumer(t.Context(), client.Topic("news"),
		client.WithDurable("all")))(t)
	read = func(n int) {
		for range n {
			must.Get(consumer.Receive(t.Context()))(t)
		}
	}
	return read, func() { must.OK(t, conn.Close(t.Context())) }
}

func publishNews(t *testing.T, n int) {
	expect(t, exitDone, ``, "producer", "topic://news", "-b", "a", "--messageCount", fmt.Sprint(n))
}

func awaitNamesakes(t *testing.T, rows ...string) {
	t.Helper()
	pattern := strings.ReplaceAll(strings.Join(rows, ` [^\n]*\n `), " ", " +")
	repeatUntil(t, exitDone, pattern, always("list", "namesakes"))
}

func TestASubscriptionThatWasLeftBehindIsDeletedOnlyIfItsMessagesWereConsumed(t *testing.T) {
	t.Parallel()
	sites := startSites(t)
	remove := func(code int, pattern, flags string) {
		t.Helper()
		expect(t, code, pattern, strings.Fields("remove-durable app all --all-brokers "+flags)...)
	}
	for _, b := range sites[:2] {
		_, leave := readNews(t, b)
		leave()
	}
	read, leave := readNews(t, sites[2])
	publishNews(t, 20)
	read(15)
	awaitNamesakes(t, `app all a \S+ ago 20 5 0`, `app all b \S+ ago 20 5 0`,
		`app all c connected 5 5 0`)

	remove(exitUsage, `another site.* --on a,b\n`, "")
	remove(exitFailed, `broker a: .* is kept: it has 5 messages that .*nothing was deleted`,
		"--on a,b")
	remove(exitFailed, `the subscriber is connected to broker c`, "--on c --force")
	remove(exitFailed, `no broker "d" has`, "--on a,d --force")
	read(5)
	remove(exitDone, `\Abroker a: .* would be deleted with 20 messages\nbroker b: [^\n]*\n\z`,
		"--dry-run")
	awaitNamesakes(t, `app all a \S+ ago 20 0 0`, `app all b \S+ ago 20 0 0`, `app all c connected 0`)
	remove(exitDone, `\Abroker a: durable subscription all of app was deleted[^\n]*20 messages`,
		"--on a")

	// After a restart, c cannot say what it has delivered. Later messages are certainly unread.
	leave()
	sites[2].Stop()
	sites[2].Restart()
	publishNews(t, 2)
	awaitNamesakes(t, `app all b \S+ ago 22 2 20`, `app all c \S+ ago 2 2 0`)
	remove(exitFailed, `it has 2 messages that .*, and it is unknown whether .* 20 messages`, "--on b")
	remove(exitDone, `broker b: .* was deleted[^\n]*22 messages`, "--on b --force")
	expect(t, exitDone, `on several brokers: 0\n\z`, "list", "namesakes")
	expect(t, exitDone, `\Awould delete durable subscription all of app on `, "remove-durable", "app",
		"all", "--dry-run")
	expect(t, exitDone, `^ *c +topic://news +app +all +offline +\S+ +2 `, "list", "durables",
		"--all-brokers")
}

// A twin needs what an earlier subscriber has consumed, so only a later one counts for a removal.
func TestWhatAnEarlierSubscriberHasConsumedPermitsNoRemoval(t *testing.T) {
	t.Parallel()
	sites := startSites(t, "--clients=own-broker")
	read, leave := readNews(t, sites[0])
	_, leaveLater := readNews(t, sites[1])
	publishNews(t, 3)
	read(3)
	leave()
	awaitNamesakes(t, `app all a \S+ ago 0 0 0`, `app all b connected 3 0 0`)
	leaveLater()
	expect(t, exitFailed, `broker b: .* is kept: it has 3 messages`, "remove-durable", "app", "all",
		"--all-brokers", "--on", "b")
}

// With any-broker, deleting the empty subscription on b would delete the backlog on a too.
func TestASubscriptionWhoseMoveIsUnfinishedIsKept(t *testing.T) {
	t.Parallel()
	sites := startSites(t, "--clients=any-broker")
	_, leave := readNews(t, sites[0])
	leave()
	publishNews(t, 3)
	sites[0].Kill9()
	_, leave = readNews(t, sites[1])
	leave()
	expect(t, exitFailed, `broker b: .* is kept: it may still be taking over messages`,
		"remove-durable", "app", "all", "--all-brokers", "--on", "b", "-b", "b")
}

func TestTheMQTTSessionsOfOneClientIDAreCompared(t *testing.T) {
	t.Parallel()
	sites := startSites(t, "--clients=own-broker")
	open := func(b *broker.Broker) *mqttraw.Client {
		device := mqttraw.Open(t, fmt.Sprint("127.0.0.1:", b.PortOf("mqtt")),
			mqttraw.Login{ID: "plc", Resume: true}, false)
		device.Subscribe("news", 1)
		return device
	}
	open(sites[0]).Leave()
	device := open(sites[1])
	publishNews(t, 2)
	for id := 1; id <= 2; id++ {
		device.ExpectStart(mqttraw.QoS1, mqttraw.Text("news")+mqttraw.Short(id))
	}
	awaitNamesakes(t, `plc AT_LEAST_ONCE:news a \S+ ago 2 2 0`, `plc \S+ b connected 2 2 0`)
	// Sessions that never move keep no record of what they have delivered.
	device.Send(mqttraw.Ack(mqttraw.PubAck, 1), mqttraw.Ack(mqttraw.PubAck, 2))
	awaitNamesakes(t, `plc AT_LEAST_ONCE:news a \S+ ago 2 0 2`, `plc \S+ b connected 0 0 0`)
	remove := strings.Fields("remove-durable plc AT_LEAST_ONCE:news --all-brokers --on a")
	expect(t, exitFailed, `broker a: .* is kept: it is unknown whether`, remove...)
	expect(t, exitDone, `broker a: .* was deleted`, append(remove, "--force")...)
}
