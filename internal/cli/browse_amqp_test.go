package cli

import (
	"fmt"
	"testing"

	"hopwire/client"
	"hopwire/internal/front/amqp/codec"
	"hopwire/internal/server"
	"hopwire/test/interop/broker"
	"hopwire/test/kit/inproc"
	"hopwire/test/kit/must"
)

func TestBrowseShowsTheTextOfAnEncodedAMQPMessage(t *testing.T) {
	t.Parallel()
	url := fmt.Sprint("tcp://127.0.0.1:", broker.FreePort(t))
	inproc.Start(t, `<broker xmlns="http://activemq.apache.org/schema/core" persistent="false">
		<transportConnectors><transportConnector name="a" uri="`+url+`"/></transportConnectors>
		</broker>`, server.Options{})
	conn := must.Get(client.Dial(t.Context(), url))(t)
	defer conn.Close(t.Context())
	session := must.Get(conn.Session(t.Context(), client.AutoAck))(t)
	m := client.NewBytes([]byte("\x00\x53\x77\xa1\x05hello")) // an amqp-value section with a string
	must.OK(t, m.SetProperty(codec.NativeProperty, true))
	must.OK(t, must.Get(session.Producer(t.Context(), client.Queue("Q")))(t).Send(t.Context(), m))
	expect(t, exitDone, `JMSBody = hello\n`, "browse", "--brokerUrl", url, "Q")
}
