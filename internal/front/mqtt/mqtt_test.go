package mqtt_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"hopwire/client"
	raw "hopwire/test/kit/mqttraw"
	"hopwire/test/kit/must"
)

func TestAMessageHasTheLowerQoSOfPublisherAndSubscriber(t *testing.T) {
	b := start(t, "", "")
	firsts := []byte{raw.QoS0, raw.QoS1, raw.QoS2}
	for version := byte(3); version <= 5; version++ {
		for granted := range byte(3) {
			c := b.open(raw.Login{Version: version})
			c.Subscribe("a/+", granted)
			id := 0
			for published, first := range firsts {
				b.publish(first, "a/b", "hello")
				got := firsts[min(published, int(granted))]
				if got != raw.QoS0 {
					id++
				}
				c.Expect(c.Message(got, id, "a/b", "hello"))
				switch got {
				case raw.QoS1:
					c.Send(raw.Ack(raw.PubAck, id))
				case raw.QoS2:
					c.Send(raw.Ack(raw.PubRec, id))
					c.Expect(raw.Ack(raw.PubRel, id))
					c.Send(raw.Ack(raw.PubComp, id))
				}
			}
			c.Ping()
			c.Leave()
		}
	}
}

func TestNamesAreSwappedAsInActiveMQAndMapBackExactly(t *testing.T) {
	b := start(t, "", "")
	all, star := b.open(raw.Login{}), b.open(raw.Login{})
	all.Subscribe("#", 0)
	star.Subscribe("m/*/x", 0)
	next := b.jms().consume(client.Topic(">")) // its advisories must not reach "#"
	b.publish(raw.QoS1, "$SYS/dropped", "x")
	b.publish(raw.QoS1, "$jms/topic/$SYS/dropped", "x")
	for _, names := range [][2]string{{"m/a/b", "m.a.b"}, {"m.a.b", "m/a/b"}, {"m//b", "m..b"},
		{"/m/c", ".m.c"}, {"m/a/x", "m.a.x"}, {"m/*/x", "m.+.x"}, {"m/>/x", "m.#.x"}, {"/", "."},
		{"a,queue:..b", "a&#44;queue&#58;//b"}, {" a?b ", "&#32;a&#63;b&#32;"}, {"&>44;", "&#38;#44;"}} {
		b.publish(raw.QoS1, names[0], "x")
		all.Expect(all.Message(raw.QoS0, 0, names[0], "x"))
		m := next()
		qos, _ := m.Property("ActiveMQ.MQTT.QoS")
		if m.Destination.PhysicalName != names[1] || qos != int32(1) || !m.Persistent {
			t.Errorf("%s arrives as %v on %s", names[0], m, m.Destination.PhysicalName)
		}
	}
	star.Expect(star.Message(raw.QoS0, 0, "m/*/x", "x"))
	star.Ping()
}

func TestATopicMayHaveALevelThatNoDestinationCould(t *testing.T) {
	eachStrategy(t, func(_ *testing.T, b *testBroker) {
		c := b.open(raw.Login{Version: 5})
		c.Subscribe("a/+/c", 0)
		long := "a/" + strings.Repeat("b", 65535-4) + "/c"
		b.publish(raw.QoS1, long, "x")
		c.Expect(c.Message(raw.QoS0, 0, long, "x"))
		c.Send(c.Message(raw.QoS1, 1, strings.Repeat("a/", 3000), "x"))
		c.ExpectStart(raw.PubAck, "\x00\x01\x90")
	})
}

func TestALeadingWildcardDoesNotMatchDollarTopics(t *testing.T) {
	b := start(t, "?transport.publishDollarTopics=true", "")
	c := b.open(raw.Login{})
	for _, filter := range []string{"#", "+/b", "$a/#"} {
		c.Subscribe(filter, 0)
	}
	b.publish(raw.QoS1, "$a/b", "x")
	c.Expect(c.Message(raw.QoS0, 0, "$a/b", "x"))
	c.Ping()
}

func TestAJMSMessageCannotBreakAPacket(t *testing.T) {
	b := start(t, "", "")
	c := b.open(raw.Login{Version: 5})
	c.Subscribe("#", 1)
	m := client.NewText("a\x00€")
	must.OK(t, m.SetProperty("k\x00\n", strings.Repeat("€", 30_000)))
	must.OK(t, m.SetProperty("ActiveMQ.MQTT.QoS", int32(7)))
	must.OK(t, m.SetProperty("ActiveMQ.MQTT.UserProperties", "[[1"))
	m.ReplyTo = client.Topic("r.>")
	b.jms().send(client.Topic("a.x*.y>\x00\uffff"), m)
	c.Expect(c.Message(raw.QoS1, 1, "a/x\ufffd/y\ufffd\ufffd\ufffd", "a\x00€", "\x01\x01",
		"\x08"+raw.Text("r/\ufffd"),
		"\x26"+raw.Text("k\ufffd\ufffd")+raw.Text(strings.Repeat("€", 65535/3))))
}

func TestABadPacketEndsTheConnectionWithItsCause(t *testing.T) {
	b := start(t, "?wireFormat.maxFrameSize=1000", "")
	publish := func(topic string, properties ...string) string {
		return raw.Packet(raw.QoS0, raw.Text(topic), raw.Sized(properties...))
	}
	for _, bad := range []struct{ packet, code, cause string }{
		{"\x30\xff\xff\xff\xff\x7f", "\x81", "more than 4 bytes"},
		{"\x30\xff\xff\xff\x7f", "\x95", "the limit is 1000"},
		{"\x00\x00", "\x82", "must not send it"},
		{"\xc1\x00", "\x81", "flags"},
		{"\xc0\x01x", "\x81", "too many"},
		{"\x30\x02\x00\x09", "\x81", "ends inside"},
		{raw.Packet(0x36, raw.Text("a"), "\x00\x01\x00"), "\x81", "QoS is 3"},
		{raw.Packet(raw.QoS1, raw.Text("a"), "\x00\x00\x00"), "\x82", "packet id is 0"},
		{publish("a/#"), "\x90", "wildcard"},
		{publish("a\x00"), "\x81", "NUL"},
		{publish("a\xed\xa0\x80"), "\x81", "not UTF-8"},
		{publish("a\n"), "\x81", "control character"},
		{publish(""), "\x82", "no topic"},
		{publish("", "\x23\x00\x01"), "\x82", "not defined"},
		{publish("a", "\x23\x00\x41"), "\x94", "from 1 to 64"},
		{publish("a", "\x01\x00\x01\x00"), "\x82", "twice"},
		{publish("a", "\x0b\x01"), "\x81", "must not have"},
		{raw.Packet(raw.Subscribe, "\x00\x01\x00"), "\x82", "no topic filter"},
		{raw.Packet(raw.Subscribe, "\x00\x01\x00", raw.Text("$share/g/a"), "\x04"), "\x82", "No Local"},
		{raw.Packet(raw.Disconnect, "\x00", raw.Sized("\x11"+raw.Long(1))), "\x82", "had none"},
		{raw.Packet(0x10), "\x82", "already connected"},
	} {
		c := b.open(raw.Login{Version: 5})
		c.Send(bad.packet, raw.Packet(raw.PingReq))
		if got := c.ExpectStart(raw.Disconnect, bad.code); !strings.Contains(got, bad.cause) {
			t.Errorf("%q gets %q, want %q", bad.packet, got, bad.cause)
		}
		c.ExpectClose()
	}
	c := b.open(raw.Login{})
	c.Send("\x30\xff\xff\xff\xff\x7f", raw.Packet(raw.PingReq))
	c.ExpectClose()
}

const users = `<plugins><simpleAuthenticationPlugin><users>
	<authenticationUser username="admin" password="a" groups="admins,all"/>
	<authenticationUser username="app" password="b" groups="all"/>
	</users></simpleAuthenticationPlugin>
	<authorizationPlugin><map><authorizationMap><authorizationEntries>
	<authorizationEntry topic="&gt;" read="admins" write="admins" admin="all"/>
	<authorizationEntry topic="open.&gt;" read="all" write="all" admin="all"/>
	<authorizationEntry topic="ActiveMQ.Advisory.&gt;" read="all" write="all" admin="all"/>
	</authorizationEntries></authorizationMap></map></authorizationPlugin></plugins>`

func TestARefusedConnectGetsItsCodeAndExecutesNothing(t *testing.T) {
	b := start(t, "", users)
	admin := b.open(raw.Login{ID: "taken", User: "admin", Password: "a"})
	admin.Subscribe("#", 0)
	for code, l := range map[string]raw.Login{
		"\x05": {User: "app", Password: "wrong", WillTopic: "open/will"},
		"\x87": {Version: 5},
		"\x02": {ID: "taken", User: "app", Password: "b"},
		"\x86": {Version: 5, User: "app"},
		"\x8c": {Version: 5, Properties: "\x15" + raw.Text("SCRAM")},
		"\x01": {Version: 6},
	} {
		c := raw.Dial(t, b.address())
		c.Send(c.Connect(l), c.Message(raw.QoS1, 1, "open/x", "x"))
		c.ExpectStart(raw.ConnAck, "\x00"+code)
		c.ExpectClose()
	}
	c := raw.Dial(t, b.address())
	c.Send(c.Connect(raw.Login{Resume: true, User: "app", Password: "b"}))
	c.ExpectStart(raw.ConnAck, "\x00\x02")
	c = raw.Dial(t, b.address())
	c.Send("\x10\xff\xff\x7f")
	c.ExpectClose()
	admin.Ping()

	c = raw.Dial(t, b.address()) // a client need not wait for its CONNACK, and its will may be large
	c.Send(c.Connect(raw.Login{User: "app", Password: "b", WillTopic: "open/will",
		Will: strings.Repeat("x", 60_000)}), c.Message(raw.QoS1, 1, "open/x", "early"))
	c.Expect(raw.Ack(raw.ConnAck, 0), raw.Ack(raw.PubAck, 1))
}

func TestPermissionsApplyToPublishesSubscriptionsWillsAndRetainedMessages(t *testing.T) {
	b := start(t, "", users)
	admin := b.open(raw.Login{User: "admin", Password: "a"})
	admin.Publish(raw.QoS1|raw.Retain, "secret", "kept")
	admin.Subscribe("#", 0)
	admin.Expect(admin.Message(raw.QoS0|raw.Retain, 0, "secret", "kept"))

	login := raw.Login{Version: 5, ID: "c", User: "app", Password: "b", WillTopic: "secret",
		Will: "will", WillRetain: true}
	c := b.open(login)
	for _, filter := range []string{"secret", "#", "$share/g/secret"} {
		if code := c.TrySubscribe(filter, 1); code != 0x87 {
			t.Errorf("subscribing to %s: code %#x", filter, code)
		}
	}
	c.Send(c.Message(raw.QoS0|raw.Retain, 0, "secret", ""), c.Message(raw.QoS2, 1, "secret", "x"),
		c.Message(raw.QoS1, 2, "$jms/queue/q", "x"))
	c.ExpectStart(raw.PubRec, "\x00\x01\x87")
	c.ExpectStart(raw.PubAck, "\x00\x02\x87")

	login.Version, login.WillTopic = 4, "open/will"
	c = b.open(login) // the takeover publishes the first will, or would
	c.Publish(raw.QoS1|raw.Retain, "secret", "x")
	c.Publish(raw.QoS2|raw.Retain, "secret", "x")
	if code := c.TrySubscribe("secret", 1); code != 0x80 {
		t.Errorf("3.1.1 gets the code %#x", code)
	}
	old := b.open(raw.Login{Version: 3, User: "app", Password: "b"})
	old.Subscribe("secret", 1)
	old.Ping()
	must.OK(t, c.Close())
	admin.Expect(admin.Message(raw.QoS0, 0, "open/will", "will"))
	admin.Subscribe("secret", 0)
	admin.Expect(admin.Message(raw.QoS0|raw.Retain, 0, "secret", "kept"))
}

func TestAWillIsPublishedUnlessTheClientDisconnects(t *testing.T) {
	b := start(t, "?transport.defaultKeepAlive=0", "")
	watcher := b.open(raw.Login{})
	watcher.Subscribe("will", 0)
	will := func(text string) raw.Login {
		return raw.Login{Version: 5, ID: "c", WillTopic: "will", Will: text}
	}
	expect := func(text string) { watcher.Expect(watcher.Message(raw.QoS0, 0, "will", text)) }
	b.open(will("never")).Leave()
	b.open(will("asked for")).Send(raw.Packet(raw.Disconnect, "\x04"))
	expect("asked for")
	must.OK(t, b.open(will("cut")).Close())
	expect("cut")

	old, next := b.open(will("taken over")), raw.Dial(t, b.address())
	next.Send(next.Connect(raw.Login{ID: "c"}), next.Message(raw.QoS0, 0, "will", "back"))
	old.ExpectStart(raw.Disconnect, "\x8e")
	expect("taken over")
	expect("back")

	delayed := will("cancelled")
	delayed.Properties, delayed.WillProperties = "\x11"+raw.Long(999), "\x18"+raw.Long(999)
	b.open(delayed)
	delayed.Resume, delayed.Will = true, "its session has ended"
	b.resume(delayed)
	delayed.Resume, delayed.Will, delayed.WillProperties = false, "late", "\x18"+raw.Long(1)
	must.OK(t, b.open(delayed).Close())
	expect("its session has ended")
	expect("late")
}

func TestDelayedWillsUseAtMostAQuarterOfTheMemory(t *testing.T) {
	b := start(t, "", `<systemUsage><systemUsage><memoryUsage><memoryUsage limit="1 mb"/>
		</memoryUsage></systemUsage></systemUsage>`)
	watcher, text := b.open(raw.Login{}), strings.Repeat("x", 55_000)
	watcher.Subscribe("will/+", 0)
	leaveWill := func(id string) {
		c := b.open(raw.Login{Version: 5, ID: id, Properties: "\x11" + raw.Long(999),
			WillTopic: "will/" + id, Will: text, WillProperties: "\x18" + raw.Long(999)})
		c.Send(raw.Packet(raw.Disconnect, "\x04"))
		c.ExpectClose()
	}
	for _, id := range []string{"1", "2", "3", "4", "5"} {
		leaveWill(id)
	}
	watcher.ExpectStart(raw.QoS0, raw.Text("will/5"))
	b.resume(raw.Login{ID: "1", Resume: true}) // this cancels a will, and so makes room for one
	leaveWill("6")
	leaveWill("7")
	watcher.ExpectStart(raw.QoS0, raw.Text("will/7"))
}

func TestASilentClientIsDisconnected(t *testing.T) {
	b := start(t, "?transport.defaultKeepAlive=900", "")
	old, c := b.open(raw.Login{}), raw.Dial(t, b.address())
	c.Send(c.Connect(raw.Login{Version: 5}))
	if got := c.ExpectStart(raw.ConnAck, "\x00\x00"); !strings.HasSuffix(got, "\x13\x00\x01") ||
		!strings.Contains(got, "\x12\x00") {
		t.Errorf("the CONNACK lacks the keep-alive or the client id: %q", got)
	}
	c.ExpectStart(raw.Disconnect, "\x8d")
	old.ExpectClose()
}

func TestRetainedMessagesFollowTheSubscriptionOptionsAndSurviveARestart(t *testing.T) {
	b := start(t, "", "")
	b.publish(raw.QoS1|raw.Retain, "r/a", "old", "new")
	b.publish(raw.QoS0|raw.Retain, "r/b", "cleared", "")
	m := client.NewBytes([]byte("jms"))
	must.OK(t, m.SetProperty("ActiveMQ.Retain", true))
	b.jms().send(client.Topic("r.c"), m)
	b.restart()

	c := b.open(raw.Login{Version: 5})
	both := []string{c.Message(raw.QoS0|raw.Retain, 0, "r/a", "new"),
		c.Message(raw.QoS0|raw.Retain, 0, "r/c", "jms")}
	const ifNew, never, asPublished = 0x10, 0x20, 8
	c.Subscribe("r/+", ifNew)
	c.Expect(both...)
	c.Subscribe("r/+", ifNew)
	c.Subscribe("r/+", 0)
	c.Expect(both...)
	c.Subscribe("r/a", never|asPublished)
	b.publish(raw.QoS1|raw.Retain, "r/a", "live")
	c.Expect(c.Message(raw.QoS0, 0, "r/a", "live"), c.Message(raw.QoS0|raw.Retain, 0, "r/a", "live"))
	c.Leave()

	_, err := b.Remove(t.Context(), "topic://r.c", "")
	must.OK(t, err)
	b.restart()
	c = b.open(raw.Login{Version: 5})
	c.Subscribe("r/+", 0)
	c.Expect(c.Message(raw.QoS0|raw.Retain, 0, "r/a", "live"))
	c.Ping()
}

func TestANewSubscriptionGetsRetainedMessagesOnceAndNothingElseFromThePast(t *testing.T) {
	a := start(t, "", `<destinationPolicy><policyMap><policyEntries><policyEntry topic="&gt;">
		<subscriptionRecoveryPolicy><fixedCountSubscriptionRecoveryPolicy/></subscriptionRecoveryPolicy>
		</policyEntry></policyEntries></policyMap></destinationPolicy>`)
	away := a.open(raw.Login{ID: "away", Resume: true})
	away.Subscribe("c/#", 1)
	away.Leave()
	subscribe := func(at *testBroker, l raw.Login, filter, topic string) {
		t.Helper()
		c := at.open(l)
		c.Subscribe(filter, 1)
		c.Expect(c.Message(raw.QoS1|raw.Retain, 1, topic, "retained"))
		if at != a {
			a.awaitDemand(topic)
		}
		a.publish(raw.QoS1, topic, "live")
		c.Expect(c.Message(raw.QoS1, 2, topic, "live"))
		c.Leave()
	}
	for _, topic := range []string{"c/a", "clean", "persistent"} {
		a.publish(raw.QoS1|raw.Retain, topic, "retained")
		a.publish(raw.QoS1, topic, "old")
	}
	subscribe(a, raw.Login{}, "c/a", "c/a")
	subscribe(a, raw.Login{ID: "exact", Resume: true}, "c/a", "c/a")
	subscribe(a, raw.Login{ID: "wildcard", Resume: true}, "c/+", "c/a")
	b := a.neighbour()
	subscribe(b, raw.Login{}, "clean", "clean")
	subscribe(b, raw.Login{ID: "remote", Resume: true}, "persistent", "persistent")
	a.restart()
	subscribe(a, raw.Login{ID: "restarted", Resume: true}, "c/#", "c/a")
}

func TestRetainedMessagesBeyondHalfOfTheMemoryAreKept(t *testing.T) {
	b := start(t, "", `<systemUsage><systemUsage><memoryUsage><memoryUsage limit="2 mb"/>
		</memoryUsage></systemUsage></systemUsage>`)
	c := b.open(raw.Login{})
	c.Publish(raw.QoS1|raw.Retain, "small", "x")
	for i := range 30 {
		c.Publish(raw.QoS1|raw.Retain, fmt.Sprint("large/", i), strings.Repeat("x", 100_000))
	}
	c.Publish(raw.QoS1|raw.Retain, "last", "x")
	c.Leave()
	b.restart()
	c = b.open(raw.Login{})
	c.Subscribe("#", 0)
	count := map[bool]int{}
	for range 32 {
		if first, body := c.Next(); first&raw.Retain != 0 {
			count[len(body) > 100]++
		}
	}
	if count[false] != 2 || count[true] != 30 {
		t.Errorf("%d small and %d large messages are retained", count[false], count[true])
	}
}

const virtualOption = "?transport.subscriptionStrategy=mqtt-virtual-topic-subscriptions"

// eachStrategy runs a test with both subscription strategies.
func eachStrategy(t *testing.T, test func(t *testing.T, b *testBroker)) {
	t.Parallel()
	for name, option := range map[string]string{"default": "", "virtual": virtualOption} {
		t.Run(name, func(t *testing.T) { test(t, start(t, option, "")) })
	}
}

func TestAPersistentSessionResumesWithoutSubscribing(t *testing.T) {
	eachStrategy(t, func(_ *testing.T, b *testBroker) {
		login := raw.Login{ID: "p.1", Resume: true}
		b.publish(raw.QoS1|raw.Retain, "ps/kept", "retained")
		c := b.open(login)
		c.Subscribe("zero", 0)
		c.Subscribe("ps/#", 1)
		c.Expect(c.Message(raw.QoS1|raw.Retain, 1, "ps/kept", "retained"))
		c.Send(raw.Ack(raw.PubAck, 1))
		c.Leave()
		b.publish(raw.QoS1, "ps/x", "off1")
		b.restart()
		b.publish(raw.QoS0, "ps/x", "off0")

		c = b.resume(login)
		c.Expect(c.Message(raw.QoS1, 1, "ps/x", "off1"), c.Message(raw.QoS0, 0, "ps/x", "off0"))
		b.publish(raw.QoS1, "zero", "live")
		c.Expect(c.Message(raw.QoS0, 0, "zero", "live"))

		b.open(raw.Login{ID: "p.1"}).Leave()
		b.publish(raw.QoS1, "ps/x", "for nobody")
		b.restart()
		c = b.open(login)
		c.Subscribe("ps/#", 1)
		c.Expect(c.Message(raw.QoS1|raw.Retain, 1, "ps/kept", "retained"))
		c.Ping()
	})
}

func TestDeletingTheQueueOfASessionNeedsTheAdminPermission(t *testing.T) {
	b := start(t, virtualOption, strings.Replace(users, "<authorizationEntries>",
		`<authorizationEntries>
		<authorizationEntry queue="&gt;" read="*" write="admins" admin="admins"/>`, 1))
	owner := raw.Login{ID: "c", Resume: true, User: "admin", Password: "a"}
	c := b.open(owner)
	c.Subscribe("t", 1)
	c.Leave()
	b.open(raw.Login{User: "admin", Password: "a"}).Publish(raw.QoS1, "t", "kept")
	expectKept := func(c *raw.Client) {
		t.Helper()
		c.Subscribe("t", 1)
		if _, body := c.Next(); !strings.HasSuffix(body, "kept") {
			t.Fatalf("got %q", body)
		}
		c.Leave()
	}

	b.open(raw.Login{ID: "c", User: "app", Password: "b"}).Leave()
	expectKept(b.open(owner))

	other := raw.Login{Version: 5, ID: "c", Resume: true, User: "app", Password: "b"}
	b.resume(other).Leave() // without an expiry interval, the session ends with this connection
	expectKept(b.open(owner))

	other.Version = 4
	c = b.resume(other)
	c.Next() // the message, which stays unacknowledged
	c.Send(c.Unsubscribe("t"))
	c.Expect(raw.Ack(raw.UnsubAck, 1))
	c.Leave()
	expectKept(b.resume(owner))

	b.open(raw.Login{ID: "c", User: "admin", Password: "a"}).Leave()
	c = b.open(owner)
	c.Subscribe("t", 1)
	c.Ping()
}

func TestUnfinishedDeliveriesKeepTheirPacketIDs(t *testing.T) {
	eachStrategy(t, func(_ *testing.T, b *testBroker) {
		login := raw.Login{ID: "c", Resume: true}
		c := b.open(login)
		c.Subscribe("t", 2)
		b.publish(raw.QoS2, "t", "done", "released", "sent")
		b.publish(raw.QoS1, "t", "once")
		c.Expect(c.Message(raw.QoS2, 1, "t", "done"), c.Message(raw.QoS2, 2, "t", "released"),
			c.Message(raw.QoS2, 3, "t", "sent"), c.Message(raw.QoS1, 4, "t", "once"))
		c.Send(raw.Ack(raw.PubRec, 1), raw.Ack(raw.PubRec, 2))
		c.Expect(raw.Ack(raw.PubRel, 1), raw.Ack(raw.PubRel, 2))
		c.Send(raw.Ack(raw.PubComp, 1))
		c.Ping()

		unfinished := []string{raw.Ack(raw.PubRel, 2), c.Message(raw.QoS2|raw.Dup, 3, "t", "sent"),
			c.Message(raw.QoS1|raw.Dup, 4, "t", "once")}
		b.resume(login).Expect(unfinished...) // a takeover
		b.restart()
		b.resume(login).Expect(unfinished...)
	})
}

func TestARepeatedPublishOfQoS2IsDeliveredOnce(t *testing.T) {
	b := start(t, "", "")
	reader, writer := raw.Login{ID: "r", Resume: true}, raw.Login{ID: "w", Resume: true}
	c := b.open(reader)
	c.Subscribe("t", 1)
	c.Leave()
	c = b.open(writer)
	for range 2 {
		c.Send(c.Message(raw.QoS2, 1, "t", "first"))
		c.Expect(raw.Ack(raw.PubRec, 1))
	}
	b.restart()
	b.resume(writer).Publish(raw.QoS2|raw.Dup, "t", "first")
	b.restart()
	b.resume(writer).Publish(raw.QoS2, "t", "second")
	c = b.resume(reader)
	c.Expect(c.Message(raw.QoS1, 1, "t", "first"), c.Message(raw.QoS1, 2, "t", "second"))
	c.Ping()
}

// numbers publishes "0" to n-1 with QoS 1, without waiting in between.
func (b *testBroker) numbers(topic string, n int) {
	c := b.open(raw.Login{})
	for i := range n {
		c.Send(c.Message(raw.QoS1, i+1, topic, fmt.Sprint(i)))
	}
	for i := range n {
		c.Expect(raw.Ack(raw.PubAck, i+1))
	}
}

// drain acknowledges the messages of numbers, which must arrive in order.
func drain(t *testing.T, c *raw.Client, n int) {
	t.Helper()
	for i := range n {
		_, body := c.Next()
		if id := body[3:5]; strings.TrimLeft(body[5:], "\x00") == fmt.Sprint(i) {
			c.Send(raw.Packet(raw.PubAck, id))
		} else {
			t.Fatalf("message %d is %q", i, body)
		}
	}
	c.Ping()
}

func TestLeavingWithDeliveriesQueuedLosesNothing(t *testing.T) {
	eachStrategy(t, func(t *testing.T, b *testBroker) {
		login := raw.Login{Version: 5, ID: "c", Resume: true,
			Properties: "\x11" + raw.Long(999) + "\x21" + raw.Short(2)}
		c := b.open(login)
		c.Subscribe("t", 1)
		b.numbers("t", 300)
		c.Expect(c.Message(raw.QoS1, 1, "t", "0"), c.Message(raw.QoS1, 2, "t", "1"))
		c.Subscribe("t", 2) // the Receive Maximum holds the rest back, and a new QoS keeps them
		c.Leave()
		c = raw.Dial(t, b.address())
		c.Send(c.Connect(login))
		c.Leave()
		must.OK(t, b.resume(login).Close())
		b.resume(login)
		drain(t, b.resume(login), 300)
	})
}

func TestASharedSubscriptionGivesEachMessageToOneMemberAndKeepsTheRest(t *testing.T) {
	b := start(t, "", "")
	const filter = "$share/g/+"
	keeper := raw.Login{ID: "keeper", Resume: true}
	one, two := b.open(keeper), b.open(raw.Login{Version: 5, Properties: "\x21" + raw.Short(1)})
	one.Subscribe(filter, 1)
	if granted := two.TrySubscribe(filter, 2); granted != 1 {
		t.Errorf("QoS %d is granted", granted)
	}
	b.publish(raw.QoS1, "t", "0", "1")
	one.Expect(one.Message(raw.QoS1, 1, "t", "0"))
	two.Expect(two.Message(raw.QoS1, 1, "t", "1"))
	one.Leave()
	b.publish(raw.QoS1, "t", "2")
	two.Send(two.Unsubscribe(filter))
	two.ExpectStart(raw.UnsubAck, "\x00\x01\x00\x00")
	b.restart()
	one = b.resume(keeper)
	drain(t, one, 3)

	one.Send(one.Unsubscribe(filter)) // with its last member, the subscription ends
	one.Expect(raw.Ack(raw.UnsubAck, 1))
	b.publish(raw.QoS1, "t", "for nobody")
	one.Subscribe(filter, 1)
	one.Ping()
}

func TestSubscriptionsUnderActiveMQsNamesBecomeASession(t *testing.T) {
	b := start(t, "", "")
	j := b.jms(client.WithClientID("c"))
	j.consume(client.Topic("a.*"), client.WithDurable("AT_LEAST_ONCE:a/+"))
	j.consume(client.Queue("Consumer.v/1:EXACTLY_ONCE.VirtualTopic.b.>"))
	must.OK(t, j.Close(j.ctx))
	b.publish(raw.QoS1, "a/x", "durable")
	b.publish(raw.QoS1, "VirtualTopic/b/x", "queue")
	b.restart()
	c := b.resume(raw.Login{ID: "c", Resume: true})
	c.Expect(c.Message(raw.QoS1, 1, "a/x", "durable"))
	c.Leave()
	c = b.resume(raw.Login{ID: "v.1", Resume: true})
	c.Expect(c.Message(raw.QoS1, 1, "b/x", "queue"))

	_, err := b.RemoveDurable(t.Context(), "c", "AT_LEAST_ONCE:a/+")
	must.OK(t, err)
	b.open(raw.Login{ID: "c", Resume: true})
}

func TestASessionExpiresWithItsMessages(t *testing.T) {
	b := start(t, "", "")
	login := raw.Login{Version: 5, ID: "c", Resume: true, Properties: "\x11" + raw.Long(999),
		WillTopic: "will", WillProperties: "\x18" + raw.Long(999)}
	watcher, c := b.open(raw.Login{}), b.open(login)
	watcher.Subscribe("will", 0)
	c.Subscribe("t", 1)
	c.Send(raw.Packet(raw.Disconnect, "\x04", raw.Sized("\x11"+raw.Long(1))))
	watcher.Expect(watcher.Message(raw.QoS0, 0, "will", ""))
	if _, err := b.RemoveDurable(t.Context(), "c", "AT_LEAST_ONCE:t"); err == nil {
		t.Error("the durable subscription has outlived its session")
	}
	b.open(login)
}

func TestPropertiesCrossABridgeAndMapToJMS(t *testing.T) {
	a := start(t, "", "")
	b := a.neighbour()
	user := func(name, value string) string { return "\x26" + raw.Text(name) + raw.Text(value) }
	properties := []string{"\x01\x01", "\x08" + raw.Text("re/ply"), "\x09" + raw.Text("\xff\x00"),
		"\x03" + raw.Text("text/plain"), user("z", "1"), user("a", "2"), user("z", "3"),
		user("ActiveMQ.Retained", "true")}
	sender, c := a.open(raw.Login{Version: 5}), b.open(raw.Login{Version: 5})
	sender.Publish(raw.QoS1|raw.Retain, "t", "€", properties...)
	c.Subscribe("t", 0, "\x0b\x07")
	c.Expect(c.Message(raw.QoS0|raw.Retain, 0, "t", "€", append(properties, "\x0b\x07")...))

	next := a.jms().consume(client.Topic("t"))
	sender.Publish(raw.QoS1, "t", "€", append(properties, "\x02"+raw.Long(600))...)
	m := next()
	z, _ := m.Property("z")
	text, _ := m.Text()
	got := fmt.Sprintln(text, m.ReplyTo.PhysicalName, m.CorrelationID, z,
		m.Expiration.Sub(m.Timestamp))
	if want := fmt.Sprintln("€ re.ply base64:/wA= 3", 10*time.Minute); got != want {
		t.Errorf("JMS gets %q, want %q", got, want)
	}
}

func TestASharedSubscriptionGetsEachMessageOfAnotherBrokerOnce(t *testing.T) {
	a := start(t, "", "")
	b := a.neighbour()
	one, two := b.open(raw.Login{}), b.open(raw.Login{})
	one.Subscribe("$share/g/t", 1)
	two.Subscribe("$share/g/t", 1)
	a.awaitDemand("t")
	a.numbers("t", 10)
	one.Leave() // without acknowledging its share
	a.publish(raw.QoS1, "t", "last")
	var got []string
	for !slices.Contains(got, "last") {
		got = append(got, two.ExpectStart(raw.QoS1, raw.Text("t"))[2:])
	}
	slices.Sort(got)
	if strings.Join(got, "") != "0123456789last" {
		t.Errorf("got %v", got)
	}
}

func TestARefusedRepetitionOfQoS2IsStillConfirmed(t *testing.T) {
	b := start(t, "", users)
	login := raw.Login{Version: 5, ID: "c", Resume: true, Properties: "\x11" + raw.Long(999),
		User: "admin", Password: "a"}
	c := b.open(login)
	c.Send(c.Message(raw.QoS2, 1, "secret", "x"))
	c.Expect(raw.Ack(raw.PubRec, 1))
	c.Leave()
	login.User, login.Password = "app", "b"
	b.resume(login).Publish(raw.QoS2|raw.Dup, "secret", "x")
}

func TestAnotherUsersPacketIDDoesNotSwallowAPublish(t *testing.T) {
	b := start(t, "", users)
	login := raw.Login{ID: "c", Resume: true, User: "app", Password: "b"}
	c := b.open(login)
	c.Send(c.Message(raw.QoS2, 1, "open/a", "never released"))
	c.Expect(raw.Ack(raw.PubRec, 1))
	c.Leave()
	b.restart()
	watcher := b.open(raw.Login{User: "admin", Password: "a"})
	watcher.Subscribe("secret", 0)
	login.User, login.Password = "admin", "a"
	c = b.resume(login)
	for range 2 { // the second is a repetition, although it lacks the flag
		c.Send(c.Message(raw.QoS2, 1, "secret", "x"))
		c.Expect(raw.Ack(raw.PubRec, 1))
	}
	c.Send(c.Message(raw.QoS0, 0, "secret", "last"))
	watcher.Expect(watcher.Message(raw.QoS0, 0, "secret", "x"),
		watcher.Message(raw.QoS0, 0, "secret", "last"))
}

func TestAJMSRequestIsAnsweredOnItsQueue(t *testing.T) {
	b := start(t, "", "")
	c, j := b.open(raw.Login{Version: 5}), b.jms()
	c.Subscribe("ask", 0)
	m := client.NewBytes([]byte("?"))
	m.ReplyTo, m.CorrelationID = client.Queue("answers.1"), "id"
	j.send(client.Topic("ask"), m)
	c.Expect(c.Message(raw.QoS0, 0, "ask", "?", "\x08"+raw.Text("$jms/queue/answers/1"),
		"\x09"+raw.Text("id")))
	c.Publish(raw.QoS1, "$jms/queue/answers/1", "!", "\x09"+raw.Text("id"))
	if got := j.consume(m.ReplyTo)(); got.CorrelationID != "id" {
		t.Errorf("the answer is %v", got)
	}
}

func TestNoLocalAliasesAndTheClientsPacketLimit(t *testing.T) {
	b := start(t, "", "")
	const noLocal, alias = 4, "\x23\x00\x01"
	login := raw.Login{Version: 5, ID: "c", Resume: true,
		Properties: "\x11" + raw.Long(999) + "\x22\x00\x01\x27" + raw.Long(100)}
	c := b.open(login)
	c.Subscribe("t", 1|noLocal)
	c.Send(c.Message(raw.QoS1, 1, "t", "own"))
	c.Leave()
	other := b.open(raw.Login{Version: 5})
	other.Publish(raw.QoS1, "t", "a", alias)
	other.Publish(raw.QoS1, "", strings.Repeat("x", 100), alias)
	other.Publish(raw.QoS1, "", "b", alias)
	c = b.resume(login)
	c.Expect(c.Message(raw.QoS1, 1, "t", "a", alias), c.Message(raw.QoS1, 2, "", "b", alias))
	m := b.jms().consume(client.Queue("ActiveMQ.DLQ"))()
	if cause, _ := m.Property("dlqDeliveryFailureCause"); !strings.Contains(fmt.Sprint(cause),
		"maximum packet size") {
		t.Errorf("the dead letter has the cause %v", cause)
	}
}

func TestABurstBeyondTheReceiveMaximumCompletesAndAStopIsAnnounced(t *testing.T) {
	b := start(t, "", "")
	c := b.open(raw.Login{Version: 5})
	const burst = 2000
	var publishes, received, releases, completed []string
	for id := 1; id <= burst; id++ {
		publishes = append(publishes, c.Message(raw.QoS2, id, "t", ""))
		received = append(received, raw.Ack(raw.PubRec, id))
		releases = append(releases, raw.Ack(raw.PubRel, id))
		completed = append(completed, raw.Ack(raw.PubComp, id))
	}
	c.Send(publishes...)
	c.Expect(received...)
	c.Send(releases...)
	c.Expect(completed...)
	c.Leave()
	c = b.open(raw.Login{Version: 5})
	go b.Stop()
	c.ExpectStart(raw.Disconnect, "\x8b")
	must.OK(t, c.Close())
}

// A subscriber that acknowledges nothing must not make the front hold its messages, where they
// would not count against the broker's memory limit. As in ActiveMQ, the limit of pending messages
// only begins behind the prefetch.
func TestDeliveriesThatCannotBeSentWaitInTheBroker(t *testing.T) {
	b := start(t, "", `<destinationPolicy><policyMap><policyEntries><policyEntry topic="&gt;">
		<pendingMessageLimitStrategy><constantPendingMessageLimitStrategy limit="1000"/>
		</pendingMessageLimitStrategy></policyEntry></policyEntries></policyMap></destinationPolicy>`)
	c := b.open(raw.Login{Version: 5, Properties: "\x21" + raw.Short(1)})
	c.Subscribe("t", 1)
	b.numbers("t", 3000)
	clients, err := b.Clients(t.Context())
	must.OK(t, err)
	if pending := clients.Consumers[0].Pending; pending < 1900 {
		t.Errorf("only %d messages wait in the broker", pending)
	}
	drain(t, c, 3000)
}
