package stomp_test

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
)

// peer.do fails if a MESSAGE comes in place of the RECEIPT.
func TestAReceiptPrecedesTheMessageThatItsFrameCauses(t *testing.T) {
	b := start(t, "", "")
	for i, x := range []struct{ to, subscribe, send string }{
		{"/queue/a", "", "|persistent:true"},
		{"/queue/b", "", "|persistent:false"},
		{"/topic/c", "", "|persistent:true"},
		{"/topic/d", "", "|persistent:false"},
		{"/topic/e", "|activemq.subscriptionName:s", "|persistent:true"},
		{"/temp-queue/f", "", ""},
	} {
		p := connect(t, b, "1.2", "client-id:"+strconv.Itoa(i))
		p.do("SUBSCRIBE|id:1|destination:" + x.to + x.subscribe + "||@")
		send := "SEND|destination:" + x.to + x.send
		for range 10 {
			p.do(send + "||alone@")
			p.messages("alone")
			p.send("BEGIN|transaction:t||@")
			p.do(send + "|transaction:t||committed@")
			p.do("COMMIT|transaction:t||@")
			p.messages("committed")
		}
	}
}

func TestTheReceiptOfAnAcknowledgementPrecedesTheNextMessage(t *testing.T) {
	p := connect(t, start(t, "", ""), "1.2")
	p.fill("/queue/q", "a", "b", "c", "d")
	p.do("SUBSCRIBE|id:1|destination:/queue/q|ack:client|activemq.prefetchSize:1||@")
	p.do("ACK|id:" + p.messages("a")[0].header("ack") + "||@")
	p.do("NACK|id:" + p.messages("b")[0].header("ack") + "||@")
	p.do("ACK|id:" + p.messages("c")[0].header("ack") + "||@")
	p.messages("d")
}

// The stream is larger than what a connection keeps behind its receipts.
func TestInAStreamOfSendsEachMessageFollowsItsOwnReceipt(t *testing.T) {
	const count = 600
	p := connect(t, start(t, "", ""), "1.2")
	p.do("SUBSCRIBE|id:1|destination:/queue/q||@")
	var frames strings.Builder
	for n := range count {
		fmt.Fprintf(&frames, "SEND\ndestination:/queue/q\nreceipt:%d\nn:%[1]d\n\n%020000[1]d\x00", n)
	}
	written := make(chan error)
	go func() {
		_, err := p.conn.Write([]byte(frames.String()))
		written <- err
	}()
	confirmed := map[string]bool{}
	for n := 0; n < count; {
		switch f := p.read(); {
		case strings.HasPrefix(string(f), "RECEIPT"):
			confirmed[f.header("receipt-id")] = true
		case f.header("n") != strconv.Itoa(n) || !confirmed[f.header("n")]:
			t.Fatalf("after %d messages and %d receipts: %.200s", n, len(confirmed), f)
		default:
			n++
		}
	}
	if err := <-written; err != nil {
		t.Fatal(err)
	}
}

func TestAClientWhoseSendIsBlockedStillGetsMessages(t *testing.T) {
	b := start(t, "", `<destinationPolicy><policyMap><policyEntries><policyEntry queue=">"
		memoryLimit="50kb"><pendingQueuePolicy><vmQueueCursor/></pendingQueuePolicy></policyEntry>
		</policyEntries></policyMap></destinationPolicy>`)
	p := connect(t, b, "1.2")
	large := strings.Repeat("x", 2<<20) // more than the page that a ready consumer may always have
	p.do("SEND|persistent:false|destination:/queue/q||" + large + "@")
	p.send("SEND|persistent:false|destination:/queue/q|receipt:blocked||small@")
	p.do("SUBSCRIBE|id:2|destination:/topic/t||@") // its receipt shows that the send is blocked
	connect(t, b, "1.2").fill("/topic/t", "other")
	p.messages("other")
	p.send("SUBSCRIBE|id:1|destination:/queue/q|ack:client|activemq.prefetchSize:1||@")
	p.send("ACK|id:" + p.messages(large)[0].header("ack") + "||@")
	p.expect("RECEIPT", "receipt-id:blocked")
	p.messages("small")
}

func TestAMessageThatWaitsForAReceiptOutlivesItsSubscription(t *testing.T) {
	b := start(t, "", "")
	for i, end := range []string{"UNSUBSCRIBE|id:1|receipt:end||@", "DISCONNECT|receipt:end||@"} {
		const count = 50
		queue := "/queue/" + strconv.Itoa(i)
		p := connect(t, b, "1.2")
		p.do("SUBSCRIBE|id:1|destination:" + queue + "||@")
		for range count {
			p.send("SEND|destination:" + queue + "|receipt:r||m@")
		}
		p.send(end)
		left := count
		for receipts := 0; receipts <= count; {
			if strings.HasPrefix(string(p.read()), "MESSAGE") {
				left--
			} else {
				receipts++
			}
		}
		holds(t, b, queue, strings.Fields(strings.Repeat("m ", left))...)
	}
}

func TestASendWithAReceiptIsPersistentUnlessItSaysOtherwise(t *testing.T) {
	b := start(t, "", "")
	p, reader := connect(t, b, "1.2"), connect(t, b, "1.2")
	reader.do("SUBSCRIBE|id:1|destination:/queue/q||@")
	for headers, want := range map[string]string{
		"":                             "",
		"|receipt:r":                   "true",
		"|receipt:r|persistent:false":  "",
		"|persistent:false|receipt:r":  "",
		"|receipt:r|JMSDeliveryMode:1": "",
	} {
		p.send("SEND|destination:/queue/q" + headers + "||m@")
		if got := reader.messages("m")[0].header("persistent"); got != want {
			t.Errorf("%s: persistent is %q, want %q", headers, got, want)
		}
	}
}

func TestOnlyAMisspelledClientModeIsRefused(t *testing.T) {
	p := connect(t, start(t, "", ""), "1.2")
	for _, mode := range []string{"client_individual", "clientIndividual", "Client", "individual",
		"CLIENT_ACKNOWLEDGE", "client-indvidual", "clinet", "cient", "cleint-individual", "client "} {
		p.send("SUBSCRIBE|id:1|destination:/queue/q|receipt:r|ack:" + mode + "||@")
		p.expect("ERROR", "write client, client-individual or auto")
	}
	for i, mode := range []string{"", "auto", "AUTO", "none", "false", "true", "dups_ok", "silent"} {
		queue := "/queue/" + strconv.Itoa(i)
		p.do("SUBSCRIBE|id:1|destination:" + queue + "|ack:" + mode + "||@")
		p.fill(queue, "m")
		p.expect("MESSAGE", "!|ack:")
	}
}
