package verify

import (
	"testing"
	"time"

	"hopwire/internal/cli/verify/ledger"
)

func TestOnlyTheExceptionsOfTheGuaranteesAreAllowed(t *testing.T) {
	type anomaly = ledger.Anomaly
	outage := time.Now()
	later := outage.Add(1)
	brokers := &brokers{outages: []time.Time{outage}}
	const marked, unmarked = ledger.DoubledMarked, ledger.DoubledUnmarked
	const sentToSeveral = 1
	outbox := &outbox{onlyBroker: []string{"a", sentToSeveral: ""}}
	for _, c := range []struct {
		application           string
		anomaly               anomaly
		oneBroker, inANetwork *Cause
	}{
		{Queue, anomaly{Kind: ledger.Lost, Missing: true, Resent: true}, lost, lost},
		{Durable, anomaly{Kind: ledger.Lost, Missing: true}, lost, lost},
		{Topic, anomaly{Kind: ledger.Lost, Sent: later}, publishedInOutage, publishedInOutage},
		{Topic, anomaly{Kind: ledger.Lost, Sent: later.Add(time.Hour)},
			publicationLost, publicationLost},
		{Queue, anomaly{Kind: ledger.Stuck}, stuck, stuck},
		{Durable, anomaly{Kind: ledger.Stuck}, stuck, subscriberMoved},
		{Queue, anomaly{Kind: marked, Sent: outage, Time: later}, redelivered, redelivered},
		{Queue, anomaly{Kind: marked, Sent: later, Time: later}, ackIgnored, redelivered},
		{Durable, anomaly{Kind: marked, Sent: outage, Time: later}, redelivered, redelivered},
		{Durable, anomaly{Kind: marked, Sent: later, Time: later}, ackIgnored, backlogCopied},
		{Queue, anomaly{Kind: unmarked}, unmarkedRepeat, unmarkedRepeat},
		{Queue, anomaly{Kind: unmarked, Resent: true}, resentAfterCrash, resentElsewhere},
		{Durable, anomaly{Kind: unmarked}, unmarkedRepeat, subscriberMoved},
		{VirtualTopic, anomaly{Kind: unmarked}, unmarkedRepeat, copiedTwice},
		{Transactions, anomaly{Kind: marked, AfterCommit: true}, commitUndone, commitUndone},
		{Transactions, anomaly{Kind: unmarked, AfterCommit: true, Resent: true},
			unmarkedRepeat, resentElsewhere},
		{Transactions, anomaly{Kind: ledger.Torn}, rollbackIgnored, rollbackIgnored},
		{Groups, anomaly{Kind: ledger.OutOfOrder}, overtaken, routeChanged},
		{Groups, anomaly{Kind: ledger.OutOfOrder, Redelivered: true}, redelivered, redelivered},
		{Outbox, anomaly{Kind: unmarked, AfterCommit: true}, repeatDelivered, repeatDelivered},
		{Outbox, anomaly{Kind: marked, AfterCommit: true}, repeatDelivered, repeatDelivered},
		{Outbox, anomaly{Kind: unmarked, AfterCommit: true, Number: sentToSeveral},
			repeatDelivered, repeatedElsewhere},
		{Outbox, anomaly{Kind: unmarked, Resent: true}, repeatDelivered, repeatDelivered},
		{Outbox, anomaly{Kind: marked, Sent: outage, Time: later}, redelivered, redelivered},
	} {
		for isNetwork, want := range map[bool]*Cause{false: c.oneBroker, true: c.inANetwork} {
			in := circumstances{application: c.application, isNetwork: isNetwork,
				subscriberMoved: isNetwork && c.application == Durable, hadOutage: brokers.hadOutage,
				wasSentToSeveral: outbox.wasSentToSeveral}
			if got := in.causeOf(c.anomaly); got != want {
				t.Errorf("%#v in %+v: cause = %s, want %s", c.anomaly, in, got.Code, want.Code)
			}
		}
	}
}

func TestAnOutageExcusesOnlyTheRepliesThatItCouldHaveTaken(t *testing.T) {
	sent := time.Now()
	answered := sent.Add(time.Second)
	for _, c := range []struct {
		refused         bool
		outage, aliveAt time.Time
		want            *Cause
	}{
		{false, sent.Add(-1), sent, replyLost},
		{false, sent, sent, replyInOutage},
		{false, answered.Add(holdTime), sent, replyInOutage},
		{false, answered.Add(holdTime + 1), sent, replyLost},
		{false, answered.Add(holdTime), answered.Add(dispatchTime), replyInOutage},
		{false, answered.Add(holdTime), answered.Add(dispatchTime + 1), replyLost},
		{true, answered, answered, replyInOutage},
		{true, answered, answered.Add(1), replyRefused},
	} {
		rs := &replies{brokers: &brokers{outages: []time.Time{c.outage},
			known: map[string]bool{"a": true}}}
		r := &request{link: new(link), sent: sent, answered: answered, refused: c.refused}
		r.link.aliveAt.Store(&c.aliveAt)
		if got := rs.causeOf(r); got != c.want {
			t.Errorf("%+v: cause = %s, want %s", c, got.Code, c.want.Code)
		}
	}
}
