package registry_test

import (
	"io"
	"strings"
	"testing"

	"hopwire/client"
)

// greetings are the first bytes of a client, and the beginning of the broker's answer.
var greetings = map[string][2]string{
	"stomp": {stompConnect, "CONNECTED\n"},
	"mqtt":  {"\x10\x0c\x00\x04MQTT\x04\x02\x00\x00\x00\x00", "\x20\x02\x00\x00"},
	"amqp":  {"AMQP\x03\x01\x00\x00", "AMQP\x03\x01\x00\x00"},
}

// greet checks that a connector answers the greeting of a protocol.
func (b *broker) greet(scheme, protocol string) {
	b.t.Helper()
	conn, want := b.dial(scheme), greetings[protocol][1]
	write(b.t, conn, greetings[protocol][0])
	got := make([]byte, len(want))
	if _, err := io.ReadFull(conn, got); err != nil || string(got) != want {
		b.t.Errorf("%s on %s: got %q, %v; want %q", protocol, scheme, got, err, want)
	}
}

func TestEachProtocolIsServedInEveryFormAndByAuto(t *testing.T) {
	t.Parallel()
	for _, form := range []string{"", "+nio", "+ssl", "+nio+ssl"} {
		connectors := []string{"auto" + form}
		for protocol := range greetings {
			connectors = append(connectors, protocol+form)
		}
		b := start(t, connectors...)
		for protocol := range greetings {
			b.greet(protocol+form, protocol)
			b.greet("auto"+form, protocol)
		}
		if strings.HasPrefix(b.URL(), "auto") {
			t.Errorf("the broker's URL is %s, which older clients cannot dial", b.URL())
		}
		for _, url := range []string{b.URL(), "auto" + form + "://" + b.address("auto"+form)} {
			conn, err := client.Dial(t.Context(), url, client.WithTLS(b.ca.ClientConfig()))
			if err != nil {
				t.Fatalf("%s: %v", url, err)
			}
			_ = conn.Close(t.Context())
		}
	}
}

func TestAutoClosesWhatItDoesNotServeAndSaysWhy(t *testing.T) {
	t.Parallel()
	b := start(t, "auto?auto.protocols=default,mqtt", "auto+nio?protocolDetectionTimeOut=50")
	for sent, reason := range map[string]string{
		"C":    "it speaks STOMP, which auto.protocols does not list",
		"\x16": "needs an auto+ssl connector",
		"G":    "need a ws connector",
		"\xff": "no known protocol begins with the byte 0xff",
	} {
		conn := b.dial("auto")
		write(t, conn, sent)
		if got, err := io.ReadAll(conn); len(got) > 0 || err != nil {
			t.Errorf("%q: got %q, %v", sent, got, err)
		}
		b.logs(reason)
	}
	if got, err := io.ReadAll(b.dial("auto+nio")); len(got) > 0 || err != nil {
		t.Errorf("a silent client got %q, %v", got, err)
	}
	b.logs("no handshake within 50ms")
}

func TestAProtocolsOwnWireFormatOptionOverridesTheCommonOne(t *testing.T) {
	t.Parallel()
	b := start(t, "auto?wireFormat.maxFrameSize=1mb&wireFormat.stomp.maxFrameSize=20kb")
	conn := b.dial("auto")
	write(t, conn, stompConnect+"SEND\ndestination:q\ncontent-length:30000\n\n")
	if got, _ := io.ReadAll(conn); !strings.Contains(string(got), "20480 bytes") {
		t.Errorf("got %q", got)
	}
}

// Such files were accepted when these connectors were not opened at all.
func TestAMistakeInAConnectorOfAnotherProtocolOnlyKeepsThatOneClosed(t *testing.T) {
	t.Parallel()
	b := start(t, "tcp", "ws?websocket.allowedOrigins=http://a/b", "wss?websocket.allowedOrigin=a",
		"auto?auto.protocols=all", "auto+nio?maximumConnections=-5", "stomp?needClientAuth=true",
		"stomp+nio?transport.defaultHeartBeat=often")
	if open := b.Connectors(); len(open) != 1 {
		t.Errorf("open: %v", open)
	}
	b.logs(`\"http://a/b\" is not a web site`)
}
