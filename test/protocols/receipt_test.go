package protocols

import (
	"strconv"
	"testing"
	"time"

	"github.com/go-stomp/stomp/v3"
	"github.com/go-stomp/stomp/v3/frame"

	"hopwire/test/interop/broker"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

// On ActiveMQ these messages are not persistent, so they leave nothing behind. Together they are
// several times as large as their queue may be.
func TestShortLivedSTOMPMessagesWithReceiptsDoNotFillTheStore(t *testing.T) {
	t.Parallel()
	b := broker.Start(t, broker.Hopwire, broker.Options{Persistent: true,
		Protocols: []string{"stomp"},
		Policy:    `<policyEntry queue=">" expireMessagesPeriod="100" storeLimit="1 mb"/>`})
	conn := must.Get(stomp.Dial("tcp", "127.0.0.1:"+strconv.Itoa(b.PortOf("stomp")),
		stomp.ConnOpt.HeartBeat(0, 0), stomp.ConnOpt.RcvReceiptTimeout(wait.Timeout)))(t)
	send := func(body []byte, options ...func(*frame.Frame) error) {
		expires := strconv.FormatInt(time.Now().Add(100*time.Millisecond).UnixMilli(), 10)
		must.OK(t, conn.Send("/queue/Q", "", body,
			append(options, stomp.SendOpt.Receipt, stomp.SendOpt.Header("expires", expires))...))
	}
	for range 40 {
		send(make([]byte, 100_000))
	}
	send([]byte("asked"), stomp.SendOpt.Header("persistent", "true"))
	b.WaitQueue("Q", wait.Timeout, "no message", func(s broker.Stats) bool { return s.Size == 0 })
	dead := must.Get(conn.Subscribe("/queue/ActiveMQ.DLQ", stomp.AckClient))(t)
	first := must.Get(dead.Read())(t)
	if n := b.Queue("ActiveMQ.DLQ").Size; n != 1 || string(first.Body) != "asked" {
		t.Errorf("there are %d dead letters, and the first has %d bytes", n, len(first.Body))
	}
}
