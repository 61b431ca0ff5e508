package interop

import (
	"fmt"
	"io"
	"net"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/Azure/go-amqp"

	"hopwire/internal/manage"
	"hopwire/internal/manage/control"
	"hopwire/test/interop/broker"
	"hopwire/test/interop/membership"
	"hopwire/test/kit/child"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

// qpidMembers drives testdata/Members.java.
type qpidMembers struct {
	t        *testing.T
	in       io.Writer
	out      wait.Output
	commands int
	sent     int
}

func startQpidMembers(t *testing.T) *qpidMembers {
	m := &qpidMembers{t: t}
	cmd := exec.Command("java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp",
		filepath.Join(need.Qpid(t), "*"), filepath.Join("testdata", "Members.java"))
	cmd.Stdout, cmd.Stderr = &m.out, &m.out
	var err error
	m.in, err = cmd.StdinPipe()
	must.OK(t, err)
	t.Cleanup(child.Start(t, cmd).Kill)
	return m
}

// try runs a command, and returns its exception or "".
func (m *qpidMembers) try(fields ...string) (exception string) {
	m.t.Helper()
	m.commands++
	_, err := fmt.Fprintf(m.in, "%d\t%s\n", m.commands, strings.Join(fields, "\t"))
	must.OK(m.t, err)
	answer := regexp.MustCompile(fmt.Sprintf(`(?m)^done %d (.*)\n`, m.commands))
	wait.For(m.t, wait.Timeout, fmt.Sprint("the answer to ", fields), func() (string, bool) {
		found := answer.FindStringSubmatch(m.out.String())
		if found != nil {
			exception = found[1]
		}
		return m.out.String(), found != nil
	})
	return exception
}

// want runs a command whose exception must contain a text. For "" there must be none.
func (m *qpidMembers) want(exception string, fields ...string) {
	m.t.Helper()
	if got := m.try(fields...); !strings.Contains(got, exception) || (exception == "" && got != "") {
		m.t.Fatalf("%q: got the exception %q, want %q", fields, got, exception)
	}
}

// publish sends pairs of a red and a blue message, and returns the bodies of the red ones.
func (m *qpidMembers) publish(b *broker.Broker, pairs int) (red []string) {
	var all []*amqp.Message
	for range pairs {
		m.sent++
		red = append(red, fmt.Sprint("red", m.sent))
		for _, color := range []string{"red", "blue"} {
			all = append(all, &amqp.Message{Header: &amqp.MessageHeader{Durable: true},
				Value: fmt.Sprint(color, m.sent), ApplicationProperties: map[string]any{"color": color}})
		}
	}
	dialAMQP(m.t, b, amqpNative).send("topic://orders", all...)
	return red
}

// await waits until the members whose names match a pattern have got some messages, and returns
// how many each member has got. A message may come again only if it is marked as redelivered.
func (m *qpidMembers) await(members string, bodies []string) (shares map[string]int) {
	m.t.Helper()
	line := regexp.MustCompile(`(?m)^got (` + members + `) (\w+) (true|false)$`)
	wait.For(m.t, wait.Timeout, "the messages", func() (string, bool) {
		shares = map[string]int{}
		got, unmarked := map[string]bool{}, map[string]int{}
		for _, f := range line.FindAllStringSubmatch(m.out.String(), -1) {
			member, body := f[1], f[2]
			shares[member]++
			got[body] = true
			if f[3] == "false" {
				unmarked[body]++
			}
			if unmarked[body] > 1 || strings.HasPrefix(body, "blue") {
				m.t.Fatalf("%s should not have got %s:\n%s", member, body, m.out.String())
			}
		}
		for _, body := range bodies {
			if !got[body] {
				return "no " + body + " in\n" + m.out.String(), false
			}
		}
		return "", true
	})
	return shares
}

// wantShared waits for some messages, of which two members must both get a part, and none twice.
func (m *qpidMembers) wantShared(one, other string, bodies []string) {
	m.t.Helper()
	shares := m.await(one+"|"+other, bodies)
	if shares[one] == 0 || shares[other] == 0 || shares[one]+shares[other] != len(bodies) {
		m.t.Errorf("the members got %v", shares)
	}
}

// awaitEachGroup waits until the shared subscriptions of a broker have these descriptions.
func awaitEachGroup(t *testing.T, b *broker.Broker, describe func(manage.Subscription) string,
	want ...string) {
	t.Helper()
	wait.For(t, wait.Timeout, fmt.Sprint("the groups ", want), func() (string, bool) {
		found, err := control.InDirectory(t.Context(), b.Dir())
		if err != nil || len(found) != 1 {
			return fmt.Sprint(len(found), " brokers, ", err), false
		}
		status, err := found[0].Status(t.Context())
		if err != nil {
			return err.Error(), false
		}
		var groups []string
		for _, s := range status.Subscriptions {
			if s.ClientID == "$share" {
				groups = append(groups, describe(s))
			}
		}
		return fmt.Sprint(groups), fmt.Sprint(groups) == fmt.Sprint(want)
	})
}

// awaitGroups waits for these numbers of members, each written as LOCAL+REMOTE.
func awaitGroups(t *testing.T, b *broker.Broker, want ...string) {
	t.Helper()
	awaitEachGroup(t, b, func(s manage.Subscription) string {
		return fmt.Sprintf("%d+%d", s.Members, s.RemoteMembers)
	}, want...)
}

// awaitInFlight waits until the only group has n messages, all of which are in flight.
func awaitInFlight(t *testing.T, b *broker.Broker, n int) {
	t.Helper()
	awaitEachGroup(t, b, func(s manage.Subscription) string {
		return fmt.Sprint(s.InFlight, " of ", s.Size)
	}, fmt.Sprint(n, " of ", n))
}

func qpidURL(options string, brokers ...*broker.Broker) string {
	var urls []string
	for _, b := range brokers {
		urls = append(urls, fmt.Sprint("amqp://127.0.0.1:", b.PortOf(amqpNative)))
	}
	return "failover:(" + strings.Join(urls, ",") + ")?failover.maxReconnectDelay=500" + options
}

const onlyRed = "color = 'red'"

func TestQpidJMSSharesASubscriptionAcrossABridgeAndThroughRestarts(t *testing.T) {
	t.Parallel()
	m := startQpidMembers(t)
	protocols := []string{amqpNative}
	a := broker.Start(t, broker.Hopwire, broker.Options{Name: "a", Protocols: protocols,
		Persistent: true})
	b := broker.Start(t, broker.Hopwire, broker.Options{Name: "b", Protocols: protocols,
		Persistent: true, Connectors: []broker.Connector{
			{Name: "link", URI: broker.Static(a), Attributes: `duplex="true"`}}})
	atA, atB := qpidURL("", a), qpidURL("", b)

	m.want("", "durable", "d1", atA, "billing", onlyRed)
	m.want("", "durable", "d2", atB, "billing", onlyRed)
	awaitGroups(t, a, "1+1")
	m.wantShared("d1", "d2", m.publish(a, 20))
	m.want("another topic or selector", "durable", "x", atB, "billing", "")
	m.want("is in use", "unsubscribe", "x", atB, "billing", "")

	// The publisher's broker dies, and what the member on the other broker holds stays there.
	m.want("", "close", "d1")
	m.want("", "stop", "d2")
	awaitInFlight(t, a, 0)
	held := m.publish(a, 10)
	awaitInFlight(t, b, len(held))
	a.Kill9()
	a.Restart()
	m.want("", "durable", "d1", atA, "billing", onlyRed)
	m.want("", "start", "d2")
	m.await("d2", held)
	awaitInFlight(t, a, 0)
	if shares := m.await(`d\d`, held); shares["d1"]+shares["d2"] != m.sent {
		t.Errorf("the members got %v of %d messages", shares, m.sent)
	}

	// The one member's broker dies, and the other broker keeps the messages.
	m.want("", "close", "d1")
	red := m.publish(a, 20)
	b.Kill9()
	red = append(red, m.publish(a, 5)...)
	b.Restart()
	m.await(`d\d`, red)

	m.want("", "close", "d2")
	red = append(m.publish(a, 5), m.publish(b, 5)...)
	a.Restart()
	b.Restart()
	m.want("", "durable", "d3", atB, "billing", onlyRed)
	m.await(`d\d`, red)
	awaitGroups(t, a, "0+1")
	m.want("", "close", "d3")
	awaitGroups(t, a, "0+0")
	m.want("", "unsubscribe", "x", atA, "billing", "")
	awaitGroups(t, b)
	awaitGroups(t, a)
	m.want("InvalidDestinationException", "unsubscribe", "x", atB, "billing", "")

	m.want("", "nondurable", "n1", atA, "cache", onlyRed)
	m.want("", "nondurable", "n2", atB, "cache", onlyRed)
	awaitGroups(t, b, "1+1")
	m.wantShared("n1", "n2", m.publish(b, 20))
	m.want("", "close", "n1")
	m.want("", "close", "n2")
	awaitGroups(t, a)
	awaitGroups(t, b)

	// With a client id, one name is either shared or not.
	withID := qpidURL("&jms.clientID=app", a)
	m.want("", "durable", "c", withID, "audit", "")
	m.want("", "close", "c")
	m.want("InvalidDestinationException", "unsubscribe", "x", atA, "audit", "")
	m.want("has a shared durable subscription", "unshared", "c", withID, "audit", "")
	m.want("", "unsubscribe", "c", withID, "audit", "")
	m.want("", "unshared", "c", withID, "audit", "")
	m.want("", "close", "c")
	m.want("has an unshared durable subscription", "durable", "c", withID, "audit", "")
}

func TestQpidJMSKeepsItsSharedSubscriptionThroughTheFailoverOfAReplicatedStore(t *testing.T) {
	need.Soak(t)
	t.Parallel()
	m := startQpidMembers(t)
	o := broker.Options{Protocols: []string{amqpNative}}
	group := membership.Start(t, membership.Options{Broker: o}).Members
	url := qpidURL("", group...)
	m.want("", "durable", "d1", url, "billing", onlyRed)
	m.want("", "durable", "d2", url, "billing", onlyRed)
	red := m.publish(masterOf(t, group), 50)
	m.want("", "close", "d1")
	m.want("", "close", "d2")
	red = append(red, m.publish(masterOf(t, group), 20)...)
	masterOf(t, group).Kill9()
	red = append(red, m.publish(masterOf(t, group), 20)...)
	m.want("", "durable", "d3", url, "billing", onlyRed)
	m.await(`d\d`, red)
}

// masterOf waits for the member of a group that accepts clients.
func masterOf(t *testing.T, group []*broker.Broker) (master *broker.Broker) {
	t.Helper()
	wait.For(t, wait.Timeout, "a master", func() (string, bool) {
		for _, b := range group {
			if c, err := net.Dial("tcp", fmt.Sprint("127.0.0.1:", b.PortOf(amqpNative))); err == nil {
				master = b
				return "", c.Close() == nil
			}
		}
		return "no member listens", false
	})
	return master
}
