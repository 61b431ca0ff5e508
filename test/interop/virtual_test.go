package interop

import (
	"cmp"
	"slices"
	"strings"
	"testing"
	"time"

	"hopwire/test/interop/broker"
	"hopwire/test/interop/jms"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

// fanout is a program that sends to some destinations and records what arrives at others. In its
// names and rules, @ stands for the name of the run, and a name without a scheme is a queue.
type fanout struct {
	*program
	labels    []string
	consumers []*jms.Consumer
	ids       map[string]string // ids of the sent messages, by body
}

// virtualScenario is a scenario with the elements of <virtualDestinations> that it needs.
type virtualScenario struct {
	name   string
	copies int // minimum number of messages that its consumers receive in total
	rules  string
	play   func(*fanout)
}

func (f *fanout) own(name string) string { return strings.ReplaceAll(name, "@", f.name) }

func (f *fanout) listen(dests ...string) {
	for _, dest := range dests {
		f.consume(f.conn, jms.ConsumerOptions{Dest: dest})
	}
}

func (f *fanout) consume(conn *jms.Conn, o jms.ConsumerOptions) {
	o.Dest = f.own(o.Dest)
	f.labels = append(f.labels, strings.TrimSpace(o.Dest+" "+o.Selector+o.Durable))
	f.consumers = append(f.consumers, conn.Session(jms.Auto).Consumer(o))
}

// visit opens and closes a consumer, which creates its queue.
func (f *fanout) visit(dest string) { must.OK(f.t, f.conn.Consumer(f.own(dest)).Close()) }

func (f *fanout) publish(dest string, bodies ...string) {
	s := f.session(jms.Auto)
	for _, body := range bodies {
		f.publishIn(s, jms.SendOptions{Dest: dest, Body: body})
	}
}

// publishIn sends a message, and copies its body into the property "body" for selectors.
func (f *fanout) publishIn(s *jms.Session, o jms.SendOptions) {
	o.Dest, o.Props = f.own(o.Dest), map[string]string{"body": "string:" + o.Body}
	f.ids[o.Body] = s.Send(o)[0]
}

// await waits for the expected copies, and then briefly for unexpected ones. It cannot use an end
// marker, because the rules under test would apply to the marker too.
func (f *fanout) await(copies int) {
	jms.WaitTotal(f.t, copies, wait.Timeout, f.consumers...)
	since := time.Now()
	wait.For(f.t, wait.Timeout, "copies too many", func() (string, bool) {
		return "", time.Since(since) > 400*time.Millisecond
	})
}

// report records each consumer's messages sorted by destination, because the order across
// destinations is unspecified.
func (f *fanout) report() {
	for i, c := range f.consumers {
		got := slices.SortedStableFunc(slices.Values(c.Received()), func(a, b jms.Msg) int {
			return cmp.Compare(a.Dest, b.Dest)
		})
		f.say("%s: %d", f.labels[i], len(got))
		for _, m := range got {
			line := m.Body + " at " + m.Dest
			if m.Original != "" {
				line += " original=" + m.Original
			}
			if m.ID != f.ids[m.Body] {
				line += " with another id"
			}
			if !m.Persistent {
				line += " non-persistent"
			}
			f.say("  %s", line)
		}
	}
}

func playVirtual(t *testing.T, o broker.Options, virtual []virtualScenario) {
	var all []scenario
	for _, s := range virtual {
		all = append(all, scenario{s.name, func(p *program) {
			f := &fanout{program: p, ids: map[string]string{}}
			s.play(f)
			f.await(s.copies)
			f.report()
		}})
	}
	mostKinds(t, oneBroker(func(t *testing.T, k broker.Kind) {
		playAll(t, broker.Start(t, k, o), play, all)
	}))
}

func TestVirtualTopicsAndMirrorsAreBuiltIn(t *testing.T) {
	playVirtual(t, broker.Options{Persistent: true, Attributes: `useMirroredQueues="true"`},
		builtInVirtualScenarios)
}

func TestVirtualDestinationsAreAsDeclared(t *testing.T) {
	var rules strings.Builder
	for _, s := range declaredVirtualScenarios {
		for _, v := range []jms.Version{jms.V5, jms.V6} {
			rules.WriteString(strings.ReplaceAll(s.rules, "@", runName(v, s.name)))
		}
	}
	playVirtual(t, broker.Options{Persistent: true, Elements: `<destinationInterceptors>
		<virtualDestinationInterceptor><virtualDestinations>` + rules.String() + `
		</virtualDestinations></virtualDestinationInterceptor>
		<mirroredQueue prefix="Tap." postfix=".copy"/></destinationInterceptors>`,
	}, declaredVirtualScenarios)
}

func TestAVirtualTopicReachesARemoteConsumerOfItsQueueOnce(t *testing.T) {
	t.Parallel()
	mostPairs(t, func(t *testing.T, p pair) {
		const queue = "Consumer.A.VirtualTopic.T"
		b := broker.Start(t, p.b, broker.Options{Name: "b"})
		a := broker.Start(t, p.a, broker.Options{
			Name: "a", Connectors: []broker.Connector{{Name: "ab", URI: broker.Static(b)}},
		})
		d := jms.Start(t, jms.V5)
		c := d.Connect(b.URL()).Consumer("queue://" + queue)
		a.WaitConsumers(queue, 1, wait.Timeout)
		onA := d.Connect(a.URL())
		onA.Send("topic://VirtualTopic.T", 3, "m{}")
		onA.Send("queue://"+queue, 1, "end")
		want := []string{"m0", "m1", "m2", "end"}
		if got := jms.Bodies(c.Wait(len(want), wait.Timeout)); !slices.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
		a.WaitDrained(queue, len(want), wait.Timeout)
		b.WaitDrained(queue, len(want), wait.Timeout)
	})
}

const (
	virtualTopic = "topic://VirtualTopic.@"
	groupA       = "Consumer.A.VirtualTopic.@"
	groupB       = "Consumer.B.VirtualTopic.@"
	groupC       = "Consumer.C.VirtualTopic.@"
)

var builtInVirtualScenarios = []virtualScenario{
	{"a virtual topic feeds groups and subscribers", 9, "", func(f *fanout) {
		f.listen(groupA, groupB, virtualTopic)
		f.consume(f.as("r"), f.durable(virtualTopic))
		f.publish(virtualTopic, "m0", "m1")
		f.publish(groupA, "direct")
	}},
	{"a virtual topic feeds the queues that exist", 6, "", func(f *fanout) {
		f.visit(groupA)
		f.publish(groupB, "direct")
		f.publish(virtualTopic, "early")
		f.listen(groupA, groupB, groupC)
		f.publish(virtualTopic, "late")
	}},
	{"a virtual topic passes on what is not persistent", 3, "", func(f *fanout) {
		f.listen(groupA, groupB, virtualTopic)
		f.publishIn(f.session(jms.Auto),
			jms.SendOptions{Dest: virtualTopic, Body: "m", NonPersistent: true})
	}},
	{"a virtual topic is sent to in transactions", 3, "", func(f *fanout) {
		f.listen(groupA, groupB, virtualTopic)
		s := f.session(jms.Transacted)
		f.publishIn(s, jms.SendOptions{Dest: virtualTopic, Body: "rolled back"})
		must.OK(f.t, s.Rollback())
		f.publishIn(s, jms.SendOptions{Dest: virtualTopic, Body: "committed"})
		f.listen(groupC)
		must.OK(f.t, s.Commit())
		f.publishIn(s, jms.SendOptions{Dest: virtualTopic, Body: "open"})
	}},
	{"virtual topics are parts of a composite", 4, "", func(f *fanout) {
		f.listen(groupA+".X", groupA+".Y", virtualTopic+".X", "@")
		f.publish(virtualTopic+".X,"+virtualTopic+".Y,queue://@", "m")
	}},
	{"a group consumes a pattern of virtual topics", 3, "", func(f *fanout) {
		f.listen(groupA+".>", groupB+".*")
		f.publish(virtualTopic+".X", "x")
		f.publish(virtualTopic+".Y.Z", "yz")
	}},
	{"a pattern of groups consumes a virtual topic", 4, "", func(f *fanout) {
		f.listen("Consumer.*.VirtualTopic.@")
		f.publish(virtualTopic, "alone")
		f.publish(groupA, "direct")
		f.publish(virtualTopic, "beside")
	}},
	{"a consumer of a virtual pattern comes back", 2, "", func(f *fanout) {
		f.visit(groupA + ".>")
		f.publish(virtualTopic+".X", "away")
		f.listen(groupA + ".>")
		f.publish(virtualTopic+".X", "back")
	}},
	{"a virtual pattern is consumed beside an idle exact queue", 3, "", func(f *fanout) {
		f.visit(groupA + ".X")
		f.listen(groupA + ".>")
		f.publish(virtualTopic+".X", "x")
		f.publish(virtualTopic+".Y", "y")
	}},
	{"an exact queue is consumed beside an idle virtual pattern", 1, "", func(f *fanout) {
		f.visit(groupA + ".>")
		f.listen(groupA + ".X")
		f.publish(virtualTopic+".X", "x")
		f.publish(virtualTopic+".Y", "y")
	}},
	{"a narrow virtual pattern is consumed beside an idle wide one", 1, "", func(f *fanout) {
		f.visit(groupA + ".>")
		f.listen(groupA + ".X.>")
		f.publish(virtualTopic+".X.Z", "xz")
		f.publish(virtualTopic+".Y", "y")
	}},
	{"a queue is mirrored to a virtual topic", 3, "", func(f *fanout) {
		f.listen("@", "topic://VirtualTopic.Mirror.@", "Consumer.A.VirtualTopic.Mirror.@")
		f.publish("@", "m")
		s := f.session(jms.Transacted)
		f.publishIn(s, jms.SendOptions{Dest: "@", Body: "rolled back"})
		must.OK(f.t, s.Rollback())
	}},
	{"the queue of a virtual topic has a mirror", 4, "", func(f *fanout) {
		f.listen(groupA, "topic://VirtualTopic.Mirror."+groupA)
		f.publish(virtualTopic, "m")
		f.publish(groupA, "direct")
	}},
}

// forwardRule returns a <compositeQueue> or <compositeTopic> element.
func forwardRule(kind, attributes string, targets ...string) string {
	return "<composite" + kind + " " + attributes + "><forwardTo>" + strings.Join(targets, "") +
		"</forwardTo></composite" + kind + ">"
}

const (
	forwardQ    = `<queue physicalName="@.Q"/>`
	forwardR    = `<queue physicalName="@.R"/>`
	forwardT    = `<topic physicalName="@.T"/>`
	forwardSome = `<filteredDestination selector="body='q'" queue="@.Q"/>
		<filteredDestination selector="body='t'" topic="@.T"/>`
)

// through sends to a composite destination one message for each filter of forwardSome, and one that
// matches neither.
func through(dest string) func(*fanout) {
	return func(f *fanout) {
		f.listen(dest, "topic://@.T")
		f.publish(dest, "q", "t", "neither")
		f.listen("@.Q")
	}
}

var declaredVirtualScenarios = []virtualScenario{
	{"declared virtual destinations replace the built-in one", 1, "", func(f *fanout) {
		f.listen(groupA, virtualTopic)
		f.publish(virtualTopic, "m")
	}},
	{"a virtual topic has a prefix and a postfix", 2,
		`<virtualTopic name="@.*" prefix="Group.*." postfix=".in"/>`, func(f *fanout) {
			f.listen("Group.A.@.X.in", "Group.A.@.X", "Consumer.A.@.X", "Group.B.@.*.in")
			f.publish("topic://@.X", "m")
		}},
	{"a virtual topic is aware of selectors", 3,
		`<virtualTopic name="@" selectorAware="true"/>`, func(f *fanout) {
			f.consume(f.conn, jms.ConsumerOptions{Dest: "Consumer.A.@", Selector: "body='red'"})
			f.listen("Consumer.B.@")
			f.visit("Consumer.C.@")
			f.publish("topic://@", "red", "blue")
			f.consume(f.conn, jms.ConsumerOptions{Dest: "Consumer.A.@", Selector: "body='blue'"})
			f.listen("Consumer.C.@")
		}},
	{"a virtual topic sets no original destination", 3,
		`<virtualTopic name="@" setOriginalDestination="false"/>`, func(f *fanout) {
			f.listen("Consumer.A.@", "Consumer.B.@", "topic://@")
			f.publish("topic://@", "m")
		}},
	{"a composite queue forwards", 6,
		forwardRule("Queue", `name="@"`, forwardQ, forwardT), through("@")},
	{"a composite topic forwards", 6,
		forwardRule("Topic", `name="@"`, forwardQ, forwardT), through("topic://@")},
	{"a composite queue filters", 2, forwardRule("Queue", `name="@"`, forwardSome), through("@")},
	{"a composite queue keeps a copy", 5,
		forwardRule("Queue", `name="@" forwardOnly="false"`, forwardSome), through("@")},
	{"a composite topic keeps a copy", 5,
		forwardRule("Topic", `name="@" forwardOnly="false"`, forwardSome), through("topic://@")},
	{"a composite queue keeps the unmatched", 3,
		forwardRule("Queue", `name="@" sendWhenNotMatched="true"`, forwardSome), through("@")},
	{"a composite queue is to keep a copy and the unmatched", 3,
		forwardRule("Queue", `name="@" forwardOnly="false" sendWhenNotMatched="true"`, forwardSome),
		through("@")},
	{"a composite queue is named by a pattern", 2,
		forwardRule("Queue", `name="@.In.>"`, forwardSome), through("@.In.X")},
	{"a composite queue forwards to a virtual topic", 2,
		forwardRule("Queue", `name="@"`, forwardT) + `<virtualTopic name="@.T"/>`, func(f *fanout) {
			f.listen("Consumer.A.@.T", "topic://@.T")
			f.publish("@", "m")
		}},
	{"a composite queue forwards to another", 2,
		forwardRule("Queue", `name="@"`, forwardR) + forwardRule("Queue", `name="@.R"`, forwardSome),
		through("@")},
	// Spring uses a rule's name as its bean name, so two rules can overlap only through a pattern.
	{"two composite queues match one name", 6,
		forwardRule("Queue", `name="@.In.X"`, forwardQ) +
			forwardRule("Queue", `name="@.In.*"`, forwardT), through("@.In.X")},
	{"two virtual topics match one name", 3,
		`<virtualTopic name="@.X" prefix="One.*."/><virtualTopic name="@.*" prefix="Two.*."/>`,
		func(f *fanout) {
			f.listen("One.A.@.X", "Two.A.@.X", "topic://@.X")
			f.publish("topic://@.X", "m")
		}},
	{"a virtual topic is a composite topic too", 3,
		`<virtualTopic name="@.*"/>` + forwardRule("Topic", `name="@.X"`, forwardQ), func(f *fanout) {
			f.listen("Consumer.A.@.X", "@.Q", "topic://@.X")
			f.publish("topic://@.X", "m")
		}},
	{"a mirror has a prefix and a postfix", 2, "", func(f *fanout) {
		f.listen("@", "topic://Tap.@.copy", "topic://VirtualTopic.Mirror.@")
		f.publish("@", "m")
	}},
	{"a composite queue and its target have mirrors", 3,
		forwardRule("Queue", `name="@"`, forwardQ), func(f *fanout) {
			f.listen("@.Q", "topic://Tap.@.copy", "topic://Tap.@.Q.copy")
			f.publish("@", "m")
		}},
}
