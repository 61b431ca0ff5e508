package protocols

import (
	"fmt"
	"io"
	"net"
	"regexp"
	"strings"
	"testing"
	"time"

	"hopwire/internal/front/amqp/codec"
	"hopwire/internal/server"
	"hopwire/openwire"
	"hopwire/test/kit/inproc"
	raw "hopwire/test/kit/mqttraw"
	"hopwire/test/kit/must"
	"hopwire/test/kit/openwireraw"
	"hopwire/test/kit/wait"
)

// logged is a broker for all protocols, with its log at the default level.
type logged struct {
	*server.Broker
	t       *testing.T
	address string
	log     *wait.Output
}

func startLogged(t *testing.T, options string) logged {
	log := &wait.Output{}
	b := inproc.Start(t, `<broker xmlns="http://activemq.apache.org/schema/core" persistent="false">
		<transportConnectors><transportConnector name="auto" uri="auto://127.0.0.1:0`+options+`"/>
		</transportConnectors></broker>`, server.Options{Log: inproc.Log(log)})
	_, address, _ := strings.Cut(b.Connectors()[0].Address, "://")
	return logged{b, t, address, log}
}

func (b logged) dial() net.Conn {
	socket := must.Get(net.Dial("tcp", b.address))(b.t)
	b.t.Cleanup(func() { _ = socket.Close() })
	must.OK(b.t, socket.SetDeadline(time.Now().Add(wait.Timeout)))
	return socket
}

// exchange sends some bytes, and returns all that the broker sends until it ends the connection.
func (b logged) exchange(request string) string {
	socket := b.dial()
	must.Get(io.WriteString(socket, request))(b.t)
	return string(must.Get(io.ReadAll(socket))(b.t))
}

// wantEnd waits for the line about a client, and checks that its last bytes have the same reason.
func (b logged) wantEnd(protocol, client, why, lastBytes string) {
	b.t.Helper()
	if !strings.Contains(lastBytes, why) {
		b.t.Errorf("the %s client was not told %q: %q", protocol, why, lastBytes)
	}
	line := regexp.MustCompile(fmt.Sprintf(`disconnected by the broker" .*%s.* protocol=%s client=%s`+
		` user=\S+ remote=tcp://127.0.0.1:\d+`, why, protocol, client))
	wait.For(b.t, wait.Timeout, line.String(), func() (string, bool) {
		log := b.log.String()
		return log, line.MatchString(log)
	})
}

func (b logged) loginByOpenWire(id string, failover bool) *openwireraw.Conn {
	c := openwireraw.Greet(b.t, b.dial(), openwireraw.Hello(func(o *openwire.HelloOptions) {
		o.MaxInactivityDuration = 0
	}))
	info := &openwire.ConnectionInfo{ConnectionID: &openwire.ConnectionId{Value: id},
		ClientID: id, FaultTolerant: failover}
	info.ResponseRequired = true
	c.Send(info)
	openwireraw.Await[*openwire.Response](c)
	return c
}

// errorsUntilEnd returns the texts of the ConnectionErrors that come before the connection ends.
func errorsUntilEnd(c *openwireraw.Conn) (all string) {
	for {
		x, err := c.Read()
		if err != nil {
			return all
		}
		if e, ok := x.(*openwire.ConnectionError); ok {
			all += fmt.Sprint(e.Exception)
		}
	}
}

func TestASilentClientAndTheLogLearnWhyItsConnectionEnds(t *testing.T) {
	t.Parallel()
	b := startLogged(t, "?wireFormat.amqp.idleTimeout=200"+
		"&amp;wireFormat.amqp.allowNonSaslConnections=true")
	const why = "no data received"
	b.wantEnd("STOMP", "s", why,
		b.exchange("CONNECT\naccept-version:1.2\nclient-id:s\nheart-beat:100,0\n\n\x00"))
	open := codec.AppendFrame([]byte(codec.AMQPHeader), 0, &codec.Open{ContainerID: "a",
		MaxFrameSize: 4096}, 0)
	b.wantEnd("AMQP", "a", why, b.exchange(string(open)))
	connect := raw.Dial(t, b.address).Connect(raw.Login{Version: 5, ID: "m", KeepAlive: 1})
	b.wantEnd("MQTT", "m", "no packet received", b.exchange(connect))
}

func TestAClientThatBreaksItsProtocolIsNamedOnceInAQuietTime(t *testing.T) {
	t.Parallel()
	b := startLogged(t, "")
	for range 5 {
		answer := b.exchange("CONNECT\nclient-id:s\n\n\x00NONSENSE\n\n\x00")
		b.wantEnd("STOMP", "s", "NONSENSE", answer)
		wait.For(t, wait.Timeout, "the client id to be free", func() (string, bool) {
			return "", must.Get(b.Status(t.Context()))(t).Connections == 0
		})
	}
	b.exchange("CONNECT\n\n\x00DISCONNECT\n\n\x00") // the client's own wish has no line
	inproc.Stop(t, b.Broker)                        // this writes what is held back
	log := b.log.String()
	// On a slow machine a quiet time may end in between, so the lines are added up.
	ends := strings.Count(log, "disconnected by the broker")
	for _, count := range regexp.MustCompile(`sinceLastLine=(\d)`).FindAllStringSubmatch(log, -1) {
		ends += int(count[1][0] - '0')
	}
	if ends != 5 || !strings.Contains(log, "sinceLastLine") {
		t.Errorf("the log accounts for %d of 5 connections:\n%s", ends, log)
	}
}

func TestOnlyAnOpenWireClientWithoutFailoverIsToldWhyItIsDisconnected(t *testing.T) {
	t.Parallel()
	b := startLogged(t, "")
	const why = "closed by an operator"
	plain, failover := b.loginByOpenWire("plain", false), b.loginByOpenWire("failover", true)
	must.OK(t, b.CloseConnection(t.Context(), "plain"))
	must.OK(t, b.CloseConnection(t.Context(), "failover"))
	b.wantEnd("OpenWire", "plain", why, errorsUntilEnd(plain))
	if told := errorsUntilEnd(failover); told != "" {
		t.Errorf("the failover client got the error %s", told)
	}
	b.wantEnd("OpenWire", "failover", why, why)
}
