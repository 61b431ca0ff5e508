package amqp_test

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"time"

	"hopwire/internal/front/amqp/codec"
	"hopwire/internal/server"
	"hopwire/test/kit/inproc"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

// filters returns a source's filters: one that no broker knows, and a selector unless that is "".
func filters(selector string, noLocal bool) codec.Value {
	l := codec.BeginMap(nil)
	add := func(name string, kind codec.Descriptor, value string) {
		l.Symbol(name)
		l.Set(codec.AppendString(codec.AppendDescriptor(l.Next(), kind), value))
	}
	add("unknown", 0x12345, "")
	if selector != "" {
		add("jms-selector", codec.SelectorFilter, selector)
	}
	if noLocal {
		add("no-local", codec.NoLocalFilter, "")
	}
	return l.End()
}

// with returns a message with one entry in a section that is a map.
func with(section codec.Descriptor, key string, value int64, body string) []byte {
	l := codec.BeginMap(codec.AppendDescriptor(nil, section))
	l.Symbol(key)
	l.Set(codec.AppendLong(l.Next(), value))
	return codec.AppendString(codec.AppendDescriptor(l.End(), codec.ValueSection), body)
}

func numbered(n int64, body string) []byte {
	return with(codec.ApplicationPropertiesSection, "n", n, body)
}

func TestFiltersSelectAndAreConfirmed(t *testing.T) {
	b := start(t, "", "")
	p, other, a := connect(t, b), connect(t, b), source("t")
	a.Source.Capabilities, a.Source.Filters = []string{"topic"}, filters("n > 1", true)
	link, answer := p.attach(a)
	if f := answer.Source.Filters; bytes.Contains(f, []byte("unknown")) ||
		!bytes.Contains(f, []byte("n > 1")) || !bytes.Contains(f, []byte("no-local")) {
		t.Errorf("the filters in effect are %q", f)
	}
	p.deliver(p.sender(target("topic://t")), "", numbered(2, "own"))
	to := other.sender(target("topic://t"))
	other.deliver(to, "", numbered(1, "low"))
	other.deliver(to, "", numbered(2, "high"))
	p.wantBodies(p.drain(link), "high")

	a.Source.Filters = filters("n >", false)
	p.refused(a, codec.InvalidField, "")
	p.refused(source("q?consumer.exclusiv=true"), codec.InvalidField, "consumer.exclusiv")
	p.refused(source(""), codec.InvalidField, "needs an address")
}

func TestADurableSubscriptionLastsUntilItsLinkIsClosed(t *testing.T) {
	b := start(t, "", "")
	p, a := dial(t, b).open("user", container("c")), source("topic://t")
	a.Source.Durable, a.Source.Filters = 2, filters("n IS NULL", false)
	link, _ := p.attach(a)
	p.refused(a, codec.NotAllowed, "in use")
	p.send(&codec.Detach{Handle: link}, &codec.Close{})
	skipTo[*codec.Close](p)
	publish(t, b, "topic://t", "kept")

	byName := codec.Attach{Name: a.Name, Receiver: true}
	other := dial(t, b).open("user", container("other"))
	other.refused(byName, codec.NotFound, "no durable subscription")
	p = dial(t, b).open("user", container("c"))
	link, answer := p.attach(byName)
	s := answer.Source
	if s.Address != "topic://t" || !bytes.Contains(s.Filters, []byte("n IS NULL")) {
		t.Errorf("the source is %+v", s)
	}
	p.wantBodies(p.drain(link), "kept")
	p.send(&codec.Detach{Handle: link, Closed: true})
	if d := expect[*codec.Detach](p); !d.Closed || d.Error != nil {
		t.Errorf("got %+v", d)
	}
	p.refused(byName, codec.NotFound, "no durable subscription")
	connect(t, b).refused(a, codec.InvalidField, "container-id")
}

func TestALinkWithoutASourceFindsItsSubscriptionOnAnotherBroker(t *testing.T) {
	t.Parallel()
	roaming := func(name, elements string) *server.Broker {
		return inproc.Start(t, `<broker brokerName="`+name+`" roamingClients="true" dataDirectory="`+
			t.TempDir()+`">`+elements+`<transportConnectors>
			<transportConnector name="amqp" uri="amqp://127.0.0.1:0"/>
			<transportConnector name="openwire" uri="tcp://127.0.0.1:0"/>
			</transportConnectors></broker>`, server.Options{})
	}
	first := roaming("first", "")
	second := roaming("second", `<networkConnectors><networkConnector duplex="true"
		uri="static:(tcp://`+address(first, "tcp")+`)"/></networkConnectors>`)
	wait.For(t, wait.Timeout, "the bridge", func() (string, bool) {
		peers, err := second.Peers(t.Context())
		return fmt.Sprint(err), len(peers) == 1
	})
	p, a := dial(t, first).open("user", container("c")), source("topic://t")
	a.Source.Durable = 2
	link, _ := p.attach(a)
	p.send(&codec.Detach{Handle: link}, &codec.Close{})
	skipTo[*codec.Close](p)
	publish(t, first, "topic://t", "kept")

	p = dial(t, second).open("user", container("c"))
	link, answer := p.attach(codec.Attach{Name: a.Name, Receiver: true})
	if answer.Source == nil || answer.Source.Address != "topic://t" {
		t.Fatalf("the source is %+v, want topic://t", answer.Source)
	}
	wait.For(t, wait.Timeout, "the backlog", func() (string, bool) {
		got := p.drain(link)
		if len(got) > 0 {
			p.wantBodies(got, "kept")
		}
		return "nothing has come", len(got) > 0
	})
}

func TestADynamicNodeEndsWithItsLink(t *testing.T) {
	b := start(t, "", "")
	p, other, a := connect(t, b), connect(t, b), source("")
	a.Source.Dynamic = true
	link, answer := p.attach(a)
	node := answer.Source.Address
	if !strings.HasPrefix(node, "temp-queue://") {
		t.Fatalf("the node is %q", node)
	}
	publish(t, b, node, "reply")
	p.wantBodies(p.drain(link), "reply")
	p.send(&codec.Detach{Handle: link, Closed: true})
	expect[*codec.Detach](p)
	other.refused(target(node), codec.NotFound, "does not exist")
}

func TestAnAnnotationSchedulesAMessage(t *testing.T) {
	b := start(t, "", "")
	p := connect(t, b)
	link := p.sender(target("q"))
	later := time.Now().Add(time.Hour).UnixMilli()
	p.deliver(link, "", with(codec.MessageAnnotationsSection, "x-opt-delivery-time", later, "later"))
	p.deliver(link, "", with(codec.MessageAnnotationsSection, "x-opt-delivery-delay", 1, "soon"))
	p.receiver(source("q"), 2)
	p.message("soon", 0)
	jobs, err := b.Jobs(t.Context(), "")
	must.OK(t, err)
	if len(jobs) == 0 {
		t.Error("no message is scheduled")
	}
}
