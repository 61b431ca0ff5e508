package amqp_test

import (
	"bytes"
	"reflect"
	"slices"
	"strings"
	"testing"

	"hopwire/internal/domain/message"
	"hopwire/internal/front/amqp/codec"
	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
)

const guarded = `<plugins><simpleAuthenticationPlugin><users>
	<authenticationUser username="user" password="secret" groups="users"/>
	<authenticationUser username="guest" password="secret" groups="guests"/>
	</users></simpleAuthenticationPlugin><authorizationPlugin><map><authorizationMap>
	<authorizationEntries>
	<authorizationEntry queue=">" read="users" write="users" admin="users"/>
	<authorizationEntry topic=">" read="users" write="users" admin="users"/>
	<authorizationEntry queue="open" read="guests" write="guests" admin="guests"/>
	</authorizationEntries></authorizationMap></map></authorizationPlugin></plugins>`

func frames(list ...codec.Performative) (b []byte) {
	for _, p := range list {
		b = codec.AppendFrame(b, 0, p, 0)
	}
	return b
}

// pipelined is everything that a client sends after SASL to put a message into the queue q.
func pipelined() []byte {
	open, attach, payload := container(""), target("q"), text("pipelined")
	b := append([]byte(codec.AMQPHeader), frames(&open, &codec.Begin{}, &attach)...)
	return append(codec.AppendFrame(b, 0, &codec.Transfer{DeliveryID: codec.Some(0)}, len(payload)),
		payload...)
}

func TestNothingGetsPastTheLogin(t *testing.T) {
	b := start(t, "?wireFormat.allowNonSaslConnections=true", guarded)
	for _, init := range []codec.SASLInit{{Mechanism: "PLAIN", Response: []byte("\x00user\x00wrong")},
		{Mechanism: "PLAIN", Response: []byte("user\x00secret")}, {Mechanism: "ANONYMOUS"},
		{Mechanism: "EXTERNAL", Response: []byte("user")}, {Mechanism: "CRAM-MD5"}} {
		p := dial(t, b)
		p.write(slices.Concat([]byte(codec.SASLHeader), frames(&init), pipelined()))
		p.expectHeader(codec.SASLHeader)
		if m := expect[*codec.SASLMechanisms](p).Mechanisms; !slices.Equal(m,
			[]string{"PLAIN", "ANONYMOUS"}) {
			t.Errorf("the mechanisms are %q", m)
		}
		if code := expect[*codec.SASLOutcome](p).Code; code != codec.SASLAuth {
			t.Errorf("%+v: outcome %d", init, code)
		}
		p.expectEOF()
	}

	p := dial(t, b) // without SASL
	p.write(pipelined())
	p.expectHeader(codec.AMQPHeader)
	open := expect[*codec.Open](p)
	if !bytes.Contains(open.Properties, []byte("establishment-failed")) {
		t.Errorf("got %+v", open)
	}
	p.wantError(expect[*codec.Close](p).Error, codec.UnauthorizedAccess, "")

	p = dial(t, b) // SASL frames, but no outcome
	p.write(append([]byte(codec.SASLHeader), pipelined()[codec.FrameHeaderBytes:]...))
	p.expectHeader(codec.SASLHeader)
	skipTo[*codec.SASLOutcome](p)
	p.expectEOF()
	holds(t, b, "q", "")

	p = dial(t, b) // the right password, in answer to a challenge
	p.write(slices.Concat([]byte(codec.SASLHeader), frames(&codec.SASLInit{Mechanism: "PLAIN"},
		&codec.SASLResponse{Response: []byte("\x00user\x00secret")}), pipelined()))
	p.expectHeader(codec.SASLHeader)
	skipTo[*codec.SASLChallenge](p)
	expect[*codec.SASLOutcome](p)
	p.expectHeader(codec.AMQPHeader)
	skipTo[*codec.Disposition](p)
	holds(t, b, "q", "pipelined")
}

// addressed returns a message with a "to" address.
func addressed(to, body string) []byte {
	l := codec.BeginComposite(nil, codec.PropertiesSection)
	l.Null()
	l.Null()
	l.String(to)
	return codec.AppendString(codec.AppendDescriptor(l.End(), codec.ValueSection), body)
}

// refused attaches a link that the broker must refuse.
func (p *peer) refused(a codec.Attach, condition codec.Condition, part string) {
	p.t.Helper()
	handle, answer := p.attach(a)
	if a.Receiver && answer.Source != nil || !a.Receiver && answer.Target != nil {
		p.t.Fatalf("the link %q was attached", a.Name)
	}
	p.wantError(expect[*codec.Detach](p).Error, condition, part)
	p.send(&codec.Detach{Handle: handle, Closed: true})
}

func TestPermissionsApplyToLinksAndToRelayedMessages(t *testing.T) {
	b := start(t, "", guarded)
	publish(t, b, "q", "private")
	p := dial(t, b).open("guest", container("guest"))
	browser, durable := source("q"), source("topic://t")
	browser.Source.DistributionMode, durable.Source.Durable = "copy", 1
	for _, a := range []codec.Attach{target("q"), target("open,q"), source("q"), source("open,q"),
		source(">"), browser, durable} {
		p.refused(a, codec.UnauthorizedAccess, "guest")
	}
	relay := p.sender(target(""))
	for _, to := range []string{"q", "open,q", "open,topic://t"} {
		p.wantError(p.deliver(relay, "", addressed(to, "no")).Error, codec.UnauthorizedAccess, "guest")
	}
	p.wantError(p.deliver(relay, "", text("no")).Error, codec.InvalidField, `"to"`)
	p.deliver(relay, "", addressed("queue://open", "relayed"))
	p.deliver(p.sender(target("open")), "", addressed("q", "by the link"))
	p.transfer(codec.Transfer{Handle: relay, Settled: true}, addressed("q", "no"))
	p.deliver(relay, "", addressed("open", "again"))
	holds(t, b, "q", "private")
	holds(t, b, "open", "relayed by the link again")
}

func TestAWrongHeaderIsAnsweredWithTheRightOne(t *testing.T) {
	b := start(t, "", "")
	for _, header := range []string{codec.AMQPHeader, "AMQP\x00\x00\x09\x01", "GET /", "\x10"} {
		p := dial(t, b)
		p.write([]byte(header))
		p.expectHeader(codec.SASLHeader)
		p.expectEOF()
	}
	p := dial(t, b)
	p.exchangeHeader(codec.SASLHeader)
	p.write([]byte("\x00\x00\x40\x01\x02\x01\x00\x00")) // too large before the login
	skipTo[*codec.SASLOutcome](p)
	p.expectEOF()
}

// raw returns a frame with any body.
func raw(body string) []byte {
	return append([]byte{0, 0, 0, byte(8 + len(body)), 2, 0, 0, 0}, body...)
}

func TestABadFrameIsAnsweredWithItsCause(t *testing.T) {
	b := start(t, "", "")
	open, attach, high := container(""), target("q"), target("q")
	high.Handle = 1 << 20
	var unfinished []byte
	for handle := range uint32(1001) {
		unfinished = append(unfinished,
			frames(&codec.Transfer{Handle: handle, DeliveryID: codec.Some(handle), More: true})...)
	}
	for _, c := range []struct {
		input     []byte
		condition codec.Condition
		part      string
	}{
		{[]byte("\x7f\xff\xff\xff\x02\x00\x00\x00"), codec.FramingError, "exceeds the limit of 131072"},
		{[]byte("\x00\x00\x00\x04\x02\x00\x00\x00"), codec.FramingError, "offset 8"},
		{[]byte("\x00\x00\x00\x08\x01\x00\x00\x00"), codec.FramingError, "offset 4"},
		{raw("\x00\x53\x41\x45"), codec.FramingError, "sasl-init has the wrong frame type"},
		{raw("\x00\x53\x7f\x45"), codec.DecodeError, "not a performative"},
		{raw("\x00\x53\x13\xc0\x09\x01"), codec.DecodeError, "needs 10 bytes"},
		{raw("\x00\x53\x13\xd0\x00\x00\x00\x04\x7f\xff\xff\xff"), codec.DecodeError, "claims 2147483647"},
		{raw("\x00\x53\x16\xc0\x03\x01\xa1\x00"), codec.DecodeError, "handle of detach is a string"},
		{raw("\x00\x53\x16\x45"), codec.InvalidField, "detach needs the field handle"},
		{raw(strings.Repeat("\x00", 200)), codec.DecodeError, "nested more than 32 deep"},
		{raw("\x00\x53\x10\xc0\x12\x08\x40\x40\x40\x40\x40\x40\x40" +
			"\xf0\x00\x00\x00\x05\xff\xff\xff\xff\x40"),
			codec.DecodeError, "offered-capabilities of open: an array claims 4294967295"},
		{frames(&open), codec.IllegalState, "open came out of turn"},
		{frames(&codec.Begin{}), codec.IllegalState, "already has a session"},
		{codec.AppendFrame(nil, 7, &attach, 0), codec.IllegalState, "channel 7"},
		{frames(&attach, &attach), codec.HandleInUse, "handle 0"},
		{frames(&high), codec.FramingError, "handle-max"},
		{frames(&attach, &codec.Transfer{}), codec.InvalidField, "needs a delivery-id"},
		{unfinished, codec.ResourceLimitExceeded, "1000 unfinished deliveries"},
	} {
		p := connect(t, b)
		p.write(c.input)
		p.wantError(skipTo[*codec.Close](p).Error, c.condition, c.part)
		p.expectEOF()
	}
	p := connect(t, b)
	p.send(&codec.Detach{Handle: 5})
	p.wantError(expect[*codec.End](p).Error, codec.UnattachedHandle, "handle 5")
	p.send(&attach, &codec.End{}, &codec.Begin{}) // the attach crossed the end
	expect[*codec.Begin](p)
}

func TestASettledReplyToARequesterWhoHasLeftDoesNotEndTheLink(t *testing.T) {
	b := start(t, "", "")
	p := connect(t, b)
	relay := p.sender(target(""))
	p.transfer(codec.Transfer{Handle: relay, Settled: true}, addressed("temp-queue://ID:x:1", "late"))
	p.transfer(codec.Transfer{Handle: relay, Settled: true}, addressed("live", "1"))
	p.deliver(relay, "", addressed("live", "2"))
	holds(t, b, "live", "1 2")
}

func TestAPayloadThatIsNoMessageIsKeptAsWithRaw(t *testing.T) {
	b := start(t, "", "")
	p := connect(t, b)
	link := p.sender(target("q"))
	for _, payload := range [][]byte{[]byte("plain"), append(text("a"), text("b")...)} {
		if state := p.deliver(link, "", payload); state != accepted {
			t.Errorf("%q: %+v", payload, state)
		}
	}
	if got := p.drain(p.receiver(source("q"), 0)); len(got) != 2 || got[0].body != "plain" {
		t.Errorf("got %+v", got)
	}
}

func TestEachSpellingOfAnOptionWorks(t *testing.T) {
	for _, options := range []string{"?wireFormat.idelTimeout=5000",
		"?transport.wireFormat.idleTimeout=5000&amp;wireFormat.idleTimeout=9"} {
		t.Run("", func(t *testing.T) {
			p := dial(t, start(t, options+"&amp;transport.maxFrameSize=4096", ""))
			p.sasl("", "")
			p.exchangeHeader(codec.AMQPHeader)
			p.send(new(container("")))
			if open := skipTo[*codec.Open](p); open.IdleTimeout != 2500 || open.MaxFrameSize != 4096 {
				t.Errorf("%s: %+v", options, open)
			}
		})
	}
}

func TestAMessageAboveTheLimitDetachesItsLink(t *testing.T) {
	b := start(t, "?wireFormat.maxFrameSize=100000", "")
	p := connect(t, b)
	link, answer := p.attach(target("q"))
	if answer.MaxMessageSize != 100_000 {
		t.Errorf("max-message-size is %d", answer.MaxMessageSize)
	}
	p.deliver(link, "", text("good"))
	p.transfer(codec.Transfer{Handle: link, More: true}, make([]byte, 60_000))
	p.sendWith(&codec.Transfer{Handle: link, More: true}, make([]byte, 60_000))
	p.sendWith(&codec.Transfer{Handle: link}, nil)
	p.wantError(expect[*codec.Detach](p).Error, codec.MessageSizeExceeded, "100000 bytes")
	holds(t, b, "q", "good")
}

func TestIdleTimeoutsWorkInBothDirections(t *testing.T) {
	need.Idle(t) // an empty frame must come before the broker gives up
	b := start(t, "?transport.idleTimeout=1000", "")
	p, open := dial(t, b), container("")
	open.IdleTimeout = 100
	p.sasl("", "")
	p.exchangeHeader(codec.AMQPHeader)
	p.send(&open)
	if announced := skipTo[*codec.Open](p).IdleTimeout; announced != 500 {
		t.Errorf("the broker announces %d ms", announced)
	}
	if f := p.read(); f != nil {
		t.Errorf("got %+v, want an empty frame", f)
	}
	if e := skipTo[*codec.Close](p).Error; e == nil || e.Condition != codec.ConnectionForced {
		t.Errorf("the silent client was told %v", e)
	}
	if _, err := p.in.WriteTo(new(bytes.Buffer)); err != nil {
		t.Errorf("the silent client was not disconnected: %v", err)
	}
}

func TestAContainerHasOneConnection(t *testing.T) {
	b := start(t, "", "")
	dial(t, b).open("user", container("one"))
	p, open := dial(t, b), container("one")
	p.sasl("", "")
	p.exchangeHeader(codec.AMQPHeader)
	p.send(&open)
	p.wantError(skipTo[*codec.Close](p).Error, codec.InvalidField, "one already connected")
}

func TestExplainNamesTheMissingCredit(t *testing.T) {
	b := start(t, "", "")
	p := connect(t, b)
	for _, name := range []string{"queue://q", "topic://t"} {
		link := p.receiver(source(name), 1)
		p.sync()
		publish(t, b, name, "1", "2")
		p.message("1", 0)
		x, err := b.Explain(t.Context(), name, "")
		must.OK(t, err)
		if !slices.ContainsFunc(x.Rows, func(r manage.ExplanationRow) bool {
			return r.Reason == string(message.NoCredit) && r.Count == 1
		}) {
			t.Errorf("%s: %+v", name, x.Rows)
		}
		p.wantBodies(p.drain(link), "2")
	}
}

func TestAnOperatorSeesTheBodyOfANativeMessage(t *testing.T) {
	b := start(t, "", "")
	p := connect(t, b)
	link := p.sender(target("q"))
	p.deliver(link, "", numbered(1, "one"))
	p.deliver(link, "", numbered(2, "Zażółć"))
	page, err := b.Browse(t.Context(), operate.BrowseRequest{Queue: "q", Selector: "n = 2", Limit: 5,
		BodyBytes: 5})
	must.OK(t, err)
	want := operate.Body{Type: "text", Length: 10, Text: "Zaż", Truncated: true}
	if len(page.Items) != 1 || !reflect.DeepEqual(page.Items[0].Body, want) {
		t.Errorf("got %+v", page.Items)
	}
}
