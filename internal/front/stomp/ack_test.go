package stomp_test

import (
	"fmt"
	"runtime"
	"strings"
	"testing"
	"time"

	"hopwire/test/kit/wait"
)

var versions = []string{"1.0", "1.1", "1.2"}

// ackOf returns an ACK that is valid in every version, with further headers.
func ackOf(m received, headers ...string) string {
	return strings.Join(append([]string{"ACK", "id:" + m.header("ack"),
		"subscription:" + m.header("subscription"), "message-id:" + m.header("message-id")},
		headers...), "|") + "||@"
}

func TestAnAckFromAnEarlierConnectionConsumesNothing(t *testing.T) {
	b := start(t, "", "")
	for _, mode := range []string{"client", "client-individual"} {
		subscribe := "SUBSCRIBE|id:1|destination:/queue/q|activemq.prefetchSize:1|ack:" + mode + "||@"
		p := connect(t, b, "1.2")
		p.fill("/queue/q", "job 1")
		p.do(subscribe)
		first := p.messages("job 1")[0]
		p.do("DISCONNECT||@")
		holds(t, b, "/queue/q", "job 1")
		p = connect(t, b, "1.2")
		p.fill("/queue/q", "job 2")
		p.do(subscribe)
		p.messages("job 2")
		p.send(ackOf(first))
		p.expect("ERROR", "Unexpected ACK")
		p.do("DISCONNECT||@")
		holds(t, b, "/queue/q", "job 2")
	}
}

func TestAnAckConsumesOnlyItsOwnCopyOfAMessage(t *testing.T) {
	b := start(t, "", "")
	for _, version := range versions {
		p := connect(t, b, version)
		p.fill("/queue/q.a,/queue/q.b", "x")
		p.do("SUBSCRIBE|id:1|destination:/queue/q.*|ack:client-individual||@")
		got := p.messages("x", "x")
		p.do(ackOf(got[1]))
		p.do(ackOf(got[1]))
		p.do("DISCONNECT||@")
		holds(t, b, got[0].header("destination"), "x")
		holds(t, b, got[1].header("destination"))
	}
}

func TestANeedlessAckLosesNoMessageAndFailsNoTransaction(t *testing.T) {
	b := start(t, "", "")
	p := connect(t, b, "1.2")
	p.do("SUBSCRIBE|id:1|destination:/queue/q||@")
	p.send("BEGIN|transaction:t||@", "SEND|transaction:t|destination:/queue/out||result@")
	for _, headers := range []string{"", "|transaction:t"} {
		p.send("SEND|destination:/queue/q||x@")
		p.send("ACK|id:" + p.messages("x")[0].header("message-id") + headers + "||@")
		p.expect("ERROR", "Unexpected ACK")
	}
	p.do("COMMIT|transaction:t||@")
	holds(t, b, "/queue/out", "result")
}

func TestContentLengthCountsOnlyInASend(t *testing.T) {
	b := start(t, "", "")
	p := connect(t, b, "1.2")
	p.fill("/queue/q", "0", "1")
	p.do("SUBSCRIBE|id:1|destination:/queue/q|ack:client-individual|content-length:x||@")
	got := p.messages("0", "1")
	p.send(ackOf(got[0], "content-length:200"), ackOf(got[1], "content-length:5"))
	p.do("DISCONNECT||@")
	holds(t, b, "/queue/q")
}

// refusedByBroker is a destination that only the broker finds fault with, and not the front.
const refusedByBroker = "destination:/queue/q,/topic/ActiveMQ.Advisory.Queue"

func TestATransactionWithAFailedSendCommitsNothing(t *testing.T) {
	b := start(t, "", "")
	for _, headers := range []string{"type:no destination", "destination:q|expires:x", refusedByBroker,
		refusedByBroker + "|receipt:s", "destination:/remote-temp-queue/gone,/queue/out"} {
		p := connect(t, b, "1.2")
		p.fill("/queue/in", "0", "1")
		p.do("SUBSCRIBE|id:1|destination:/queue/in|ack:client||@")
		got := p.messages("0", "1")
		p.send("BEGIN|transaction:t||@", "SEND|transaction:t|destination:/queue/out||part@",
			"SEND|transaction:t|"+headers+"||@", ackOf(got[0], "transaction:t"),
			"COMMIT|transaction:t|receipt:c||@")
		p.expect("ERROR")
		p.expect("ERROR", "|receipt-id:c|", "rolled back")
		p.do(ackOf(got[1])) // of a client that has not noticed the failure
		p.do("DISCONNECT||@")
		holds(t, b, "/queue/in", "0")
		holds(t, b, "/queue/out")
	}
}

func TestAFailedTransactionCanBeRepeated(t *testing.T) {
	b := start(t, "", "")
	p := connect(t, b, "1.2")
	p.fill("/queue/in", "0", "1")
	p.do("SUBSCRIBE|id:1|destination:/queue/in|ack:client||@")
	ack := ackOf(p.messages("0", "1")[1], "transaction:t")
	p.send("BEGIN|transaction:t||@", "SEND|transaction:t||@", ack,
		"COMMIT|transaction:t|receipt:c||@")
	p.expect("ERROR", "destination")
	p.expect("ERROR", "rolled back")
	p.send("BEGIN|transaction:t||@", ack, "COMMIT|transaction:t||@")
	p.do("DISCONNECT||@")
	holds(t, b, "/queue/in")
}

func TestDisconnectHasNoReceiptAfterAFailureThatOnlyItWouldConfirm(t *testing.T) {
	b := start(t, "", "")
	const gone = `SEND|destination:/remote-temp-queue/ID\cx\c1|`
	for frames, want := range map[string]string{
		gone + "persistent:true||@":                          "ERROR",
		"SEND|destination:q|persistent:true|expires:soon||@": "ERROR",
		"COMMIT|transaction:t||@":                            "ERROR",

		"BEGIN|transaction:t||@SEND|transaction:t|" + refusedByBroker + "||@" +
			"COMMIT|transaction:t||@": "ERROR",

		gone + "persistent:true|receipt:s||@": "RECEIPT",
		gone + "|@":                           "RECEIPT",
	} {
		p := connect(t, b, "1.2")
		p.send(frames, "DISCONNECT|receipt:bye||@")
		got := p.expect("ERROR")
		for got.header("receipt-id") != "bye" {
			got = p.read()
		}
		if !strings.HasPrefix(string(got), want) {
			t.Errorf("%s: %s", frames, got)
		}
		p.closed()
	}
}

func TestAnUnreadErrorDoesNotKeepItsFrameInMemory(t *testing.T) {
	b := start(t, "", "")
	p, observer := connect(t, b, "1.2"), connect(t, b, "1.2")
	observer.do("SUBSCRIBE|id:1|destination:/topic/done||@")
	heapAfter := func(count int, frame string) int64 {
		for range count {
			p.send(frame)
		}
		p.send("SEND|destination:/topic/done||done@")
		observer.messages("done")
		var stats runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&stats)
		return int64(stats.HeapAlloc)
	}
	large := strings.Repeat("x", 1_000_000)
	before := heapAfter(16, "SEND|receipt:"+large+"||@") // these ERRORs fill the socket
	if grown := heapAfter(40, "SEND|receipt:r|h:"+large+"||@") - before; grown > 20<<20 {
		t.Errorf("40 small ERROR frames hold %d bytes", grown)
	}
}

func TestACommitWaitsForTheResultOfABlockedSend(t *testing.T) {
	b := start(t, "", `<destinationPolicy><policyMap><policyEntries><policyEntry queue=">"
		memoryLimit="50kb"><pendingQueuePolicy><vmQueueCursor/></pendingQueuePolicy></policyEntry>
		</policyEntries></policyMap></destinationPolicy>
		<systemUsage><systemUsage sendFailIfNoSpaceAfterTimeout="50"/></systemUsage>`)
	p := connect(t, b, "1.2")
	p.do("SEND|persistent:false|destination:/queue/out||" + strings.Repeat("x", 80_000) + "@")
	p.send("BEGIN|transaction:t||@",
		"SEND|persistent:false|transaction:t|receipt:s|destination:/queue/out||x@",
		"COMMIT|transaction:t|receipt:c||@")
	p.expect("ERROR", "|receipt-id:s|")
	p.expect("ERROR", "|receipt-id:c|", "rolled back")
}

func TestASlowSubscriptionEndsWithoutItsConnection(t *testing.T) {
	b := start(t, "", `<destinationPolicy><policyMap><policyEntries><policyEntry queue="slow">
		<slowConsumerStrategy><abortSlowAckConsumerStrategy checkPeriod="20" maxTimeSinceLastAck="20"
		maxSlowDuration="20"/></slowConsumerStrategy></policyEntry></policyEntries></policyMap>
		</destinationPolicy>`)
	p := connect(t, b, "1.2")
	p.fill("/queue/slow", "x")
	p.do("SUBSCRIBE|id:1|destination:/queue/slow|ack:client||@")
	p.messages("x")
	p.expect("ERROR", "slow consumer")
	p.send("SUBSCRIBE|id:1|destination:/queue/slow||@")
	p.messages("x")
}

// With a search or a copy for each acknowledgement, each case takes seconds.
func TestAnAckCostsTheSameHoweverManyAreOpen(t *testing.T) {
	const n = 15_000
	b := start(t, "", "")
	for i, c := range []struct {
		version, kind, mode string
		step                int // from one acknowledged message to the next
	}{
		{"1.1", "queue", "client-individual", 7919},
		{"1.0", "topic", "client", 1},
	} {
		p, to := connect(t, b, c.version), fmt.Sprint("destination:/", c.kind, "/q", i)
		p.do(fmt.Sprint("SUBSCRIBE|id:1|", to, "|ack:", c.mode, "|activemq.prefetchSize:", n, "||@"))
		p.send(strings.Repeat("SEND|"+to+"||@", n))
		acks := make([]string, n)
		for k := range acks {
			acks[k*c.step%n] = ackOf(p.read(), "transaction:t")
		}
		began := wait.CPU()
		p.send("BEGIN|transaction:t||@", strings.Join(acks, ""))
		p.do("COMMIT|transaction:t||@")
		took := wait.CPU() - began
		if took > wait.CPULimit(time.Second) {
			t.Errorf("%v: %v of CPU time", c, took)
		}
		p.do("DISCONNECT||@")
		holds(t, b, fmt.Sprint("/queue/q", i))
	}
}

func TestAReplyToARequesterWhoHasLeftDoesNotFailTheCommit(t *testing.T) {
	t.Parallel()
	b := start(t, "", "")
	p := connect(t, b, "1.2")
	p.fill("/queue/requests", "dead")
	p.send("SUBSCRIBE|id:1|ack:client|destination:/queue/requests||@")
	request := p.messages("dead")[0]
	const reply = "SEND|transaction:t|destination:/remote-temp-queue/gone||late@"
	p.send("BEGIN|transaction:t||@", "ACK|transaction:t|id:"+request.header("ack")+"||@", reply)
	p.do(reply)
	p.do("COMMIT|transaction:t||@")
	p.do("DISCONNECT||@")
	holds(t, b, "/queue/requests")
}
