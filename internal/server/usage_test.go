package server

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"hopwire/internal/broker/inspect"
	"hopwire/internal/broker/txn"
	"hopwire/internal/config/schema"
	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
	"hopwire/openwire"
	"hopwire/test/kit/must"
	"hopwire/test/kit/openwireraw"
	"hopwire/test/kit/wait"
)

// limitCase brings one kind of limit to 90 % and then to 100 % on a running broker.
type limitCase struct {
	attributes, connector, options, content string // of the broker's file
	// fill raises the use to at least that share of the limit, and by less than a tenth more. It is
	// called until the finding is there, because a store reports its size with a delay.
	fill      func(s *limitScene, percent int)
	user, fix string // in both findings
}

var limitCases = map[string]limitCase{
	"connections": {options: "?maximumConnections=20", fill: func(s *limitScene, percent int) {
		s.upTo(20*percent/100, func(int) { s.connect() })
	}, user: "host 127.0.0.1", fix: "raise maximumConnections"},
	"userConnections": {attributes: `maxConnectionsPerUser="20"`,
		fill: func(s *limitScene, percent int) {
			s.upTo(20*percent/100, func(int) { s.connect() })
		}, user: "user (no name)", fix: "raise maxConnectionsPerUser"},
	"openFiles": {fill: func(s *limitScene, percent int) {
		s.upTo(1, func(int) { s.connect() })
		s.pretend(percent)
	}, user: "host 127.0.0.1", fix: "ulimit -n"},
	"consumers": {connector: `maximumConsumersAllowedPerConnection="10"`,
		fill: repeatFrame(10, "SUBSCRIBE\nid:%d\ndestination:/queue/hog\n"),
		user: "client hog", fix: "raise maximumConsumersAllowedPerConnection"},
	"producers": {connector: `maximumProducersAllowedPerConnection="10"`,
		fill: func(s *limitScene, percent int) {
			s.upTo(percent/10, func(i int) {
				s.openWire(0).Send(&openwire.ProducerInfo{ProducerID: &openwire.ProducerId{
					ConnectionID: "hog0", SessionID: 1, Value: int64(i + 1)}})
			})
		}, user: "client hog", fix: "raise maximumProducersAllowedPerConnection"},
	"transactions": {fill: func(s *limitScene, percent int) {
		s.upTo((txn.MaxPerConnection*percent+99)/100, func(i int) {
			s.openWire(0).Send(&openwire.TransactionInfo{ConnectionID: connectionID(0),
				TransactionID: &openwire.LocalTransactionId{ConnectionID: connectionID(0),
					Value: int64(i + 1)}})
		})
	}, user: "client hog", fix: "commit or roll back"},
	"xaBranches": {fill: func(s *limitScene, percent int) {
		s.upTo(txn.MaxBranches*percent/100, func(i int) {
			s.openWire(i % 4).Send(&openwire.TransactionInfo{ConnectionID: connectionID(i % 4),
				TransactionID: &openwire.XATransactionId{FormatID: 1,
					GlobalTransactionID: fmt.Append(nil, i), BranchQualifier: []byte("b")}})
		})
	}, user: "client hog", fix: "complete each XA transaction"},
	"localTransactions": {attributes: `maxOpenLocalTransactionsPerConnection="10"`,
		fill: repeatFrame(10, "BEGIN\ntransaction:t%d\n"),
		user: "client hog", fix: "raise maxOpenLocalTransactionsPerConnection"},
	"openTransactions": {attributes: `maxOpenTransactions="10"`,
		fill: repeatFrame(10, "BEGIN\ntransaction:t%d\n"),
		user: "client hog", fix: "raise maxOpenTransactions"},
	"uncommitted": {attributes: `maxUncommittedCount="10"`, fill: func(s *limitScene, percent int) {
		if s.count == 0 {
			s.frame("BEGIN\ntransaction:t\n", "")
		}
		repeatFrame(10, "SEND\nn:%d\ntransaction:t\ndestination:/queue/hog\n")(s, percent)
	}, user: "client hog", fix: "raise maxUncommittedCount"},
	"destinations": {content: policyXML(`maxDestinations="10"`),
		fill: repeatFrame(10, "SEND\ndestination:/queue/hog.%d\n"),
		user: "begin with hog.", fix: "raise maxDestinations"},

	"duplicateIds": {attributes: `maxDuplicateIds="10"`,
		content: policyXML(`duplicateWindow="600000"`),
		fill:    repeatFrame(10, "SEND\n_AMQ_DUPL_ID:%d\ndestination:/queue/hog\n"),
		user:    "queue://hog", fix: "raise maxDuplicateIds"},
	"memory": {attributes: `persistent="false"`, content: usageXML("memoryUsage"),
		fill: sendUntil(""), user: "queue://hog", fix: "raise memoryUsage"},
	"destinationMemory": {attributes: `persistent="false"`, content: policyXML(`memoryLimit="100kb"`),
		fill: sendUntil(""), user: "queue://hog", fix: "raise the memoryLimit"},
	"scheduler": {attributes: `schedulerSupport="true"`, content: usageXML("jobSchedulerUsage"),
		fill: sendUntil("persistent:true\nAMQ_SCHEDULED_DELAY:86400000\n"),
		user: "queue://hog", fix: "raise jobSchedulerUsage"},
	"store": {fill: lowerLimit(operate.StoreUsage, "persistent:true\n", 1),
		user: "queue://hog", fix: "raise storeUsage"},
	"storeShare": {content: policyXML(`storeUsageHighWaterMark="50"`),
		fill: lowerLimit(operate.StoreUsage, "persistent:true\n", 2),
		user: "queue://hog", fix: "storeUsageHighWaterMark"},
	"destinationStore": {content: policyXML(`storeLimit="100kb"`),
		fill: sendUntil("persistent:true\n"), user: "queue://hog", fix: "raise the storeLimit"},
	"filteredStore": {content: `<persistenceAdapter><mKahaDB applyUsage="true">
		<filteredPersistenceAdapters>
		<filteredKahaDB queue="*"><usage><storeUsage limit="100kb"/></usage></filteredKahaDB>
		</filteredPersistenceAdapters></mKahaDB></persistenceAdapter>`,
		fill: sendUntil("persistent:true\n"), user: "queue://hog", fix: "raise the <usage>"},
	"temp": {content: usageXML("memoryUsage"),
		fill: lowerLimit(operate.TempUsage, "persistent:false\n", 1),
		user: "queue://hog", fix: "raise tempUsage"},
	"storeDisk": {fill: func(s *limitScene, percent int) {
		s.backlog("persistent:true\n")
		s.pretend(percent)
	}, user: "queue://hog", fix: "free disk space"},
	"tempDisk": {content: usageXML("memoryUsage"), fill: func(s *limitScene, percent int) {
		s.backlog("persistent:false\n")
		s.pretend(percent)
	}, user: "queue://hog", fix: "free disk space"},
}

func TestEachLimitWarnsAt90PercentAndIsCriticalAt100(t *testing.T) {
	t.Parallel()
	for _, kind := range inspect.LimitKinds {
		t.Run(kind.Name, func(t *testing.T) {
			c, found := limitCases[kind.Name]
			if !found {
				t.Fatal("limitCases has no case for it")
			}
			s := &limitScene{t: t, kind: kind, raw: map[int]*openwireraw.Conn{}}
			s.Broker = run(t, c.attributes+` dataDirectory="`+t.TempDir()+`"`, c.content+
				`<transportConnectors><transportConnector name="in" `+c.connector+
				` uri="auto://127.0.0.1:0`+c.options+`"/></transportConnectors>`,
				Options{NoControl: true, NoHistory: true})
			if f := s.finding(); f.Severity != "" && !kind.IsDisk { // the machine's may be full
				t.Errorf("the unused limit has the finding %+v", f)
			}
			for _, step := range []struct {
				percent  int
				severity string
			}{{90, manage.Warning}, {100, manage.Critical}} {
				wait.For(t, wait.Timeout, step.severity+" that names "+c.user, func() (string, bool) {
					c.fill(s, step.percent)
					f := s.finding()
					return fmt.Sprintf("%+v", f), f.Severity == step.severity &&
						f.Reason == string(kind.Reason) && strings.Contains(f.Text, c.user) &&
						strings.Contains(f.Fix, c.fix)
				})
			}
		})
	}
}

// notRunningOut has the settings that are named like a limit, but of which nothing is used up.
var notRunningOut = map[string][]string{
	"it limits each message, and a refusal is a finding": {"maxFrameSize", "maxFrameSizeEnabled",
		"wireFormat.maxFrameSize", "maxAmqpFrameSize", "wireFormat.maxAmqpFrameSize", "maxDataLength",
		"maxSchedulerRepeatAllowed"},
	"it counts attempts or checks": {"maxDeliveryAttempts", "maximumRedeliveries",
		"maxReconnectAttempts", "maxSlowCount"},
	"it is a rate or the size of a step": {"rateLimit", "maxBytesPerSecond", "maxBrowsePageSize",
		"maxPurgedDestinationsPerSweep"},
	"the oldest entries make room, as intended": {"maxProducersToAudit", "maxQueueAuditDepth",
		"maximumSize", "keepConsumedLimit", "constantPendingMessageLimitStrategy.limit"},
	"it starts work, and blocks nobody": {"cursorMemoryHighWaterMark",
		"evictExpiredMessagesHighWatermark"},
}

func TestEachLimitOfTheReferenceHasARow(t *testing.T) {
	t.Parallel()
	unmatched := map[string]bool{}
	for _, kind := range inspect.LimitKinds {
		for _, name := range kind.Attributes {
			unmatched[name] = true
		}
	}
	exempt := map[string]bool{}
	for _, names := range notRunningOut {
		for _, name := range names {
			exempt[name] = true
		}
	}
	likeLimit := regexp.MustCompile(`(?i)limit|max|watermark|quota`)
	for _, e := range slices.Concat(schema.Elements(), schema.URIOptions()) {
		for _, a := range e.Attributes {
			name := e.Name + "." + a.Name
			isAmount := a.Type == schema.Int || a.Type == schema.Size || a.Type == schema.Percent
			switch {
			case unmatched[name]:
				delete(unmatched, name)
			case a.Status != schema.Supported, !isAmount, !likeLimit.MatchString(a.Name):
			case !exempt[name] && !exempt[a.Name]:
				t.Errorf("%s is in neither inspect.LimitKinds nor notRunningOut", name)
			}
		}
	}
	for name := range unmatched {
		t.Errorf("the reference has no %s", name)
	}
}

func TestAConnectorNamesTheHostOfConnectionsThatNeverLogIn(t *testing.T) {
	t.Parallel()
	s := &limitScene{t: t, kind: inspect.ConnectionsLimit}
	s.Broker = run(t, `persistent="false"`, `<transportConnectors><transportConnector
		uri="tcp://127.0.0.1:0?maximumConnections=2&amp;connectionTimeout=600000"/>
		</transportConnectors>`, Options{NoControl: true})
	sockets := []net.Conn{s.dial(), s.dial(), s.dial()}
	s.awaitFinding(manage.Critical, "host 127.0.0.1, with 2; it has refused 1 connection")
	for _, c := range sockets {
		must.OK(t, c.Close())
	}
	s.awaitFinding(manage.Notice, "has been at its limit")
}

func TestAPreparedBranchNamesItsDestinations(t *testing.T) {
	t.Parallel()
	s := &limitScene{t: t, raw: map[int]*openwireraw.Conn{}}
	s.Broker = run(t, `persistent="false"`, anyPort, Options{NoControl: true})
	c := s.openWire(0)
	xid := &openwire.XATransactionId{FormatID: 1, GlobalTransactionID: []byte("g")}
	producer := &openwire.ProducerId{ConnectionID: "hog0", SessionID: 1, Value: 1}
	c.Send(&openwire.ProducerInfo{ProducerID: producer},
		&openwire.TransactionInfo{ConnectionID: connectionID(0), TransactionID: xid})
	for i, name := range []string{"pay", "ship", "pay"} {
		c.Send(&openwire.Message{Type: openwire.TypeTextMessage, ProducerID: producer,
			MessageID:     &openwire.MessageId{ProducerID: producer, ProducerSequenceID: int64(i + 1)},
			Destination:   &openwire.Destination{Type: openwire.TypeQueue, PhysicalName: name},
			TransactionID: xid})
	}
	c.Send(&openwire.TransactionInfo{ConnectionID: connectionID(0), TransactionID: xid,
		Type: openwire.TransactionPrepare})
	linked{controlSubject{s.Broker}, t}.shows(`"destinations":"queue://pay, queue://ship"`,
		func(ctx context.Context) (any, error) { return s.Status(ctx) })
}

func policyXML(attributes string) string {
	return `<destinationPolicy><policyMap><policyEntries><policyEntry queue=">" ` + attributes +
		`/></policyEntries></policyMap></destinationPolicy>`
}

func usageXML(name string) string {
	return fmt.Sprintf(`<systemUsage><systemUsage><%s><%[1]s limit="100kb"/></%[1]s></systemUsage>`+
		`</systemUsage>`, name)
}

// limitScene is a broker whose clients use up one limit.
type limitScene struct {
	*Broker
	t     *testing.T
	kind  *inspect.LimitKind
	count int // of the things that upTo has made
	stomp *bufio.ReadWriter
	raw   map[int]*openwireraw.Conn

	pretendedPercent int
}

func (s *limitScene) upTo(count int, add func(i int)) {
	for ; s.count < count; s.count++ {
		add(s.count)
	}
}

func (s *limitScene) dial() net.Conn {
	c := must.Get(net.Dial("tcp", s.listeners[0].Addr()))(s.t)
	s.t.Cleanup(func() { _ = c.Close() }) // the test may have closed it
	must.OK(s.t, c.SetDeadline(time.Now().Add(wait.Timeout)))
	return c
}

// connect opens the STOMP connection for further frames.
func (s *limitScene) connect() {
	c := s.dial()
	id := "hog"
	if s.stomp != nil {
		id += c.LocalAddr().String()
	}
	s.stomp = bufio.NewReadWriter(bufio.NewReader(c), bufio.NewWriter(c))
	s.frame("CONNECT\naccept-version:1.2\nhost:b\nclient-id:"+id+"\n", "")
}

// frame sends a STOMP frame, and waits for its answer.
func (s *limitScene) frame(head, body string) {
	s.t.Helper()
	if s.stomp == nil {
		s.connect()
	}
	must.Get(s.stomp.WriteString(head + "receipt:r\n\n" + body + "\x00"))(s.t)
	must.OK(s.t, s.stomp.Flush())
	if answer := must.Get(s.stomp.ReadString(0))(s.t); strings.Contains(answer, "ERROR") {
		s.t.Fatalf("the answer to %q is %q", head, answer)
	}
}

func connectionID(n int) *openwire.ConnectionId {
	return &openwire.ConnectionId{Value: fmt.Sprint("hog", n)}
}

// openWire returns the nth OpenWire connection, which has the session 1.
func (s *limitScene) openWire(n int) *openwireraw.Conn {
	if s.raw[n] == nil {
		id := connectionID(n)
		s.raw[n] = openwireraw.Greet(s.t, s.dial(),
			openwireraw.Hello(func(o *openwire.HelloOptions) { o.MaxInactivityDuration = 0 }))
		s.raw[n].Send(&openwire.ConnectionInfo{ConnectionID: id, ClientID: id.Value},
			&openwire.SessionInfo{SessionID: &openwire.SessionId{ConnectionID: id.Value, Value: 1}})
	}
	return s.raw[n]
}

func repeatFrame(limit int, format string) func(*limitScene, int) {
	return func(s *limitScene, percent int) {
		s.upTo(limit*percent/100, func(i int) { s.frame(fmt.Sprintf(format, i), "") })
	}
}

func (s *limitScene) send(headers string, bytes int) {
	s.frame("SEND\ndestination:/queue/hog\n"+headers, strings.Repeat("x", bytes))
}

func sendUntil(headers string) func(*limitScene, int) {
	return func(s *limitScene, percent int) {
		for l := s.row(); l.Limit == 0 || 100*l.Used < int64(percent)*l.Limit; l = s.row() {
			s.send(headers, 4000)
		}
	}
}

// backlog sends twice what the memory of usageXML holds.
func (s *limitScene) backlog(headers string) {
	s.upTo(20, func(int) { s.send(headers, 10_000) })
}

// lowerLimit sets a limit by the use, because the files of a store do not grow evenly. The setting
// is factor times the row's limit.
func lowerLimit(limit operate.Limit, headers string, factor int64) func(*limitScene, int) {
	return func(s *limitScene, percent int) {
		s.backlog(headers)
		bytes := factor * s.row().Used * 100 / int64(percent+2)
		if bytes == 0 {
			return // The store has not reported its size yet, so the test calls this function again.
		}
		must.OK(s.t, s.SetLimit(s.t.Context(), limit, "", bytes))
	}
}

// pretend makes finding judge the real use against a lower limit. The disks and the limit of open
// files belong to the machine, which other tests share.
func (s *limitScene) pretend(percent int) { s.pretendedPercent = percent }

func (s *limitScene) row() manage.Limit {
	rows := must.Get(s.Status(s.t.Context()))(s.t).Limits
	for _, l := range rows {
		if l.Name == s.kind.Name {
			return l
		}
	}
	return manage.Limit{}
}

// finding returns the zero value if the limit has none.
func (s *limitScene) finding() operate.Finding {
	ctx := s.t.Context()
	all := must.Get(s.Attention(ctx, operate.AttentionQuery{Local: true}))(s.t).Findings
	if s.pretendedPercent > 0 {
		all = s.pretendedFindings(ctx)
	}
	for _, f := range all {
		if f.Limit == s.kind.Name {
			return f
		}
	}
	return operate.Finding{}
}

func (s *limitScene) pretendedFindings(ctx context.Context) []operate.Finding {
	u := must.Get(readLoop(ctx, s.Broker, s.core.Usage))(s.t)
	alone := &management{b: s.Broker} // its disks are apart, and have no other files
	readings := alone.readings(&u)
	for i := range readings {
		readings[i].Limit.Limit = readings[i].Used * 100 / int64(s.pretendedPercent)
		if s.pretendedPercent < 100 {
			readings[i].Limit.Limit = max(readings[i].Limit.Limit, readings[i].Used+1)
		}
	}
	return operate.FindingsOf(&manage.Status{Limits: alone.limits.Judge(readings, time.Now())})
}

func (s *limitScene) awaitFinding(severity, text string) {
	s.t.Helper()
	wait.For(s.t, wait.Timeout, severity+" with "+text, func() (string, bool) {
		f := s.finding()
		return fmt.Sprintf("%+v", f), f.Severity == severity && strings.Contains(f.Text, text)
	})
}
