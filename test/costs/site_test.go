package costs

import (
	"fmt"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"hopwire/client"
	"hopwire/openwire"
	"hopwire/test/kit/must"
	"hopwire/test/kit/openwireraw"
	"hopwire/test/kit/wait"
)

// size is the number of messages in each of a site's two large queues. Its other numbers follow.
type size int

func (n size) workers() int { return int(n) / 50 }
func (n size) queues() int  { return int(n) / 10 }
func (n size) batch() int   { return int(n) / 10 }  // the dead letters, and what a purge deletes
func (n size) others() int  { return int(n) / 100 } // policies, jobs, and durable subscribers

// site is the broker "a" with this content:
//
//   - the queue backlog, which has no consumer;
//   - the queue busy, whose workers hold one message each;
//   - the queues tenantN.M with one message each, and a policy for each tenant;
//   - dead letters in DLQ.late.first, and scheduled messages;
//   - connections with one producer and one durable subscriber of the topic news each;
//   - a bridge to a peer, and a transport connector that nobody uses.
type site struct {
	t              *testing.T
	size           size
	openWire, http string
	httpClient     http.Client

	sender   *client.Session // transacted
	producer *client.Producer
	unused   map[string][]string // for each queue, the ids of the messages that no request has named
	made     int                 // numbers what the placeholders create
	// sharedUntil is until when the broker may answer with the result of an earlier survey.
	sharedUntil time.Time
}

// configuration returns a site's activemq.xml, with {port} and {data} left to be filled in.
func configuration(n size, peer string) string {
	var policies strings.Builder
	for i := range n.others() {
		fmt.Fprintf(&policies, `<policyEntry queue="tenant%d.&gt;" maxPageSize="100"/>`, i)
	}
	return `<beans xmlns="http://www.springframework.org/schema/beans"
  xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
  xsi:schemaLocation="http://www.springframework.org/schema/beans
  http://www.springframework.org/schema/beans/spring-beans-2.0.xsd
  http://activemq.apache.org/schema/core http://activemq.apache.org/schema/core/activemq-core.xsd">
<broker xmlns="http://activemq.apache.org/schema/core" brokerName="a" dataDirectory="{data}"
  schedulerSupport="true"><destinationPolicy><policyMap><policyEntries>` + policies.String() + `
<policyEntry queue="late.&gt;" expireMessagesPeriod="100"><deadLetterStrategy>
<individualDeadLetterStrategy queuePrefix="DLQ."/></deadLetterStrategy></policyEntry>
</policyEntries></policyMap></destinationPolicy>
<managementContext><managementContext createConnector="false"/></managementContext>
<networkConnectors><networkConnector name="out" uri="static:(` + peer + `)"/></networkConnectors>
<transportConnectors><transportConnector name="openwire" uri="tcp://127.0.0.1:{port}"/>
<transportConnector name="spare" uri="stomp://127.0.0.1:0"/></transportConnectors></broker></beans>`
}

const peerConfiguration = `<broker xmlns="http://activemq.apache.org/schema/core" brokerName="b"
persistent="false"><transportConnectors><transportConnector uri="tcp://127.0.0.1:0"/>
</transportConnectors></broker>`

// furnish fills an empty broker.
func furnish(t *testing.T, n size, openWire, httpURL string) *site {
	s := &site{t: t, size: n, openWire: openWire, http: strings.TrimSuffix(httpURL, "/"),
		httpClient: http.Client{Transport: &http.Transport{}}, unused: map[string][]string{}}
	t.Cleanup(s.httpClient.CloseIdleConnections)
	s.sender = must.Get(s.connect("sender").Session(t.Context(), client.Transacted))(t)
	s.producer = must.Get(s.sender.Producer(t.Context(), nil))(t)
	s.fill("backlog", int(n))
	s.fill("busy", int(n))
	s.addDeadLetters("late.first")
	for i := range n.queues() {
		s.send(client.Queue(fmt.Sprint("tenant", i%n.others(), ".", i)), client.NewText("m"))
	}
	s.addJobs(n.others())
	workers := s.session("workers")
	for range n.workers() {
		must.Get(workers.Consumer(t.Context(), client.Queue("busy"), client.WithPrefetchSize(1)))(t)
	}
	for i := range n.others() {
		reader := s.session(fmt.Sprint("reader", i))
		must.Get(reader.Consumer(t.Context(), client.Topic("news"), client.WithDurable("kept")))(t)
		must.Get(reader.Producer(t.Context(), client.Topic("news")))(t)
	}
	must.Get(s.session("listener").Consumer(t.Context(), client.Topic("prices")))(t)
	s.send(client.Topic("news"), client.NewText("m"))
	s.commit()
	s.addOfflineDurable()
	s.addPreparedBranch()
	s.awaitAttribute(queueBean+"busy", "InFlightCount", n.workers())
	return s
}

func (s *site) connect(clientID string) *client.Conn {
	conn := must.Get(client.Dial(s.t.Context(), s.openWire, client.WithClientID(clientID)))(s.t)
	s.t.Cleanup(func() { _ = conn.Close(s.t.Context()) }) // a request may have closed it
	return conn
}

func (s *site) session(clientID string) *client.Session {
	return must.Get(s.connect(clientID).Session(s.t.Context(), client.ClientAck))(s.t)
}

func (s *site) send(to *client.Destination, m *client.Message, options ...client.SendOption) {
	must.OK(s.t, s.producer.Send(s.t.Context(), m, append(options, client.To(to))...))
}

func (s *site) commit() { must.OK(s.t, s.sender.Commit(s.t.Context())) }

// newName returns a name that the site has not used yet.
func (s *site) newName(prefix string) string {
	s.made++
	return fmt.Sprint(prefix, s.made)
}

// fill sends messages whose property k is different in each: k0, k1 and so on.
func (s *site) fill(queue string, count int, options ...client.SendOption) string {
	for i := range count {
		m := client.NewText(fmt.Sprintf(`{"order":%d,"customer":"c%d"}`, i, i%97))
		must.OK(s.t, m.SetProperty("k", fmt.Sprint("k", i)))
		s.send(client.Queue(queue), m, options...)
		s.unused[queue] = append(s.unused[queue], m.ID)
		if i%1000 == 999 || i == count-1 {
			s.commit()
		}
	}
	return queue
}

// nextID returns the id of a message near the front of a queue, and another one at each call.
func (s *site) nextID(queue string) string {
	id := s.unused[queue][0]
	s.unused[queue] = s.unused[queue][1:]
	return id
}

// addDeadLetters lets messages expire in a queue, and returns the name of its dead letter queue.
func (s *site) addDeadLetters(queue string) string {
	s.fill(queue, s.size.batch(), client.TTL(time.Millisecond))
	s.awaitAttribute(queueBean+"DLQ."+queue, "QueueSize", s.size.batch())
	return "DLQ." + queue
}

// addJobs schedules messages, and returns the id of the last message.
func (s *site) addJobs(count int) (id string) {
	for range count {
		m := client.NewText("later")
		must.OK(s.t, m.SetProperty("AMQ_SCHEDULED_DELAY", (24*time.Hour).Milliseconds()))
		s.send(client.Queue("reminders"), m)
		id = m.ID
	}
	s.commit()
	return id
}

// addJob schedules a message, and returns the id of its job.
func (s *site) addJob() string {
	id := s.addJobs(1)
	var page struct {
		Items []struct{ ID, MessageID string }
	}
	s.decode(s.do("GET /api/v1/jobs?limit=0", ""), &page)
	for _, job := range page.Items {
		if job.MessageID == id {
			return job.ID
		}
	}
	s.t.Fatalf("no job has the message %s", id)
	return ""
}

// addOfflineDurable returns the client id of a new subscription with the name kept.
func (s *site) addOfflineDurable() string {
	id := s.newName("away")
	conn := s.connect(id)
	session := must.Get(conn.Session(s.t.Context(), client.ClientAck))(s.t)
	must.Get(session.Consumer(s.t.Context(), client.Topic("news"), client.WithDurable("kept")))(s.t)
	must.OK(s.t, conn.Close(s.t.Context()))
	return id
}

// addPreparedBranch returns the id of a new XA branch, which has sent one message.
func (s *site) addPreparedBranch() string {
	name := s.newName("xa")
	socket := must.Get(net.Dial("tcp", strings.TrimPrefix(s.openWire, "tcp://")))(s.t)
	defer socket.Close()
	k := openwireraw.Greet(s.t, socket, openwireraw.Hello())
	conn := &openwire.ConnectionId{Value: name}
	producer := &openwire.ProducerId{ConnectionID: name, SessionID: 1, Value: 1}
	xid := &openwire.XATransactionId{FormatID: 1, GlobalTransactionID: []byte(name),
		BranchQualifier: []byte("b")}
	m := &openwire.Message{Type: openwire.TypeBytesMessage, ProducerID: producer, TransactionID: xid,
		MessageID:   &openwire.MessageId{ProducerID: producer, ProducerSequenceID: 1},
		Destination: &openwire.Destination{Type: openwire.TypeQueue, PhysicalName: "payments"},
		Persistent:  true}
	k.Send(&openwire.ConnectionInfo{ConnectionID: conn, ClientID: name},
		&openwire.SessionInfo{SessionID: &openwire.SessionId{ConnectionID: name, Value: 1}},
		&openwire.ProducerInfo{ProducerID: producer},
		&openwire.TransactionInfo{ConnectionID: conn, TransactionID: xid,
			Type: openwire.TransactionBegin},
		m,
		&openwire.TransactionInfo{ConnectionID: conn, TransactionID: xid,
			Type: openwire.TransactionPrepare, ResponseRequired: true})
	openwireraw.Await[*openwire.IntegerResponse](k)
	return fmt.Sprintf("XID:[1,globalId=%x,branchId=62]", name)
}

func (s *site) awaitAttribute(bean, attribute string, want int) {
	wait.For(s.t, wait.Timeout, fmt.Sprint(bean, ": ", attribute, " = ", want), func() (string, bool) {
		r := s.askJolokia(jolokiaRequest{Type: "read", MBean: bean, Attribute: attribute})
		return string(r.Value) + r.Error, string(r.Value) == fmt.Sprint(want)
	})
}
