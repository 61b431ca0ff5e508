package server

import (
	"fmt"
	"io"
	"net"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

func TestWhatTheFrontsRefuseAgainAndAgainIsOneWarningEach(t *testing.T) {
	t.Parallel()
	b := run(t, `persistent="false"`, `<plugins><runtimeConfigurationPlugin checkPeriod="500"/>
		</plugins><transportConnectors>
		<transportConnector name="o" uri="tcp://127.0.0.1:0"/>
		<transportConnector name="s" uri="stomp://127.0.0.1:0?wireFormat.maxFrameSize=1000"/>
		<transportConnector name="m" uri="mqtt://127.0.0.1:0"/>`+
		guardedConnector("d", "stomp://127.0.0.1:0", `denyList="127.0.0.1/32"`)+`</transportConnectors>`,
		Options{NoControl: true, NoHistory: true})
	const (
		stomp    = "CONNECT\naccept-version:1.2\nhost:b\n\n\x00"
		stompEnd = "\n\n\x00DISCONNECT\n\n\x00"
		mqtt     = "\x10\x0c\x00\x04MQTT\x04\x02\x00\x00\x00\x00"
	)
	clients := []struct {
		listener            int
		sends, reason, text string
	}{
		{0, stomp, "HANDSHAKE_FAILED", "127.0.0.1: STOMP on the OpenWire port"},
		{1, stomp + "SEND\ndestination:q\n\n" + strings.Repeat("x", 2000) + "\x00",
			"FRAME_TOO_BIG", "STOMP client at 127.0.0.1, and other client ids"},
		{1, stomp + "SUBSCRIBE\nid:1\ndestination:q\nselector:a =" + stompEnd, "REFUSED", "selector"},
		{1, stomp + "COMMIT\ntransaction:none" + stompEnd, "REFUSED", "transaction"},
		{2, mqtt + "\x32\x06\x00\x02$a\x00\x01\xe0\x00", "REFUSED", `MQTT client .*\$`},
		{1, stomp + "SEND\ndestination:/remote-temp-queue/ID\\cgone\\c1" + stompEnd,
			"TEMP_GONE", "STOMP"},
		{3, "", "ADDRESS_DENIED", "127.0.0.1"},
		{2, mqtt + mqtt, "DISCONNECTED", "MQTT client .*CONNECT"},
	}
	pace := time.NewTicker(500 * time.Millisecond)
	defer pace.Stop()
	wait.For(t, wait.Timeout, "one warning for each client", func() (string, bool) {
		<-pace.C
		for _, x := range clients {
			c := must.Get(net.Dial("tcp", b.listeners[x.listener].Addr()))(t)
			must.Get(io.WriteString(c, x.sends))(t)
			_, _ = io.Copy(io.Discard, c) // the broker closes or resets the connection
			must.OK(t, c.Close())
		}
		all := must.Get(b.Attention(t.Context(), operate.AttentionQuery{Local: true}))(t).Findings
		all = slices.DeleteFunc(all, func(f operate.Finding) bool { return f.Limit != "" })
		isRight := len(all) == len(clients)
		for _, x := range clients {
			isRight = isRight && slices.ContainsFunc(all, func(f operate.Finding) bool {
				return f.Severity == manage.Warning && f.Reason == x.reason &&
					regexp.MustCompile(x.text).MatchString(f.Text)
			})
		}
		return fmt.Sprint(all), isRight
	})
	counts := must.Get(b.Attention(t.Context(),
		operate.AttentionQuery{Local: true, OnlyCounts: true}))(t)
	tooBig := operate.Class{Severity: manage.Warning, Part: "listener", Reason: "FRAME_TOO_BIG"}
	if counts.ByClass[tooBig] != 1 {
		t.Errorf("counts = %v, want one of %v", counts.ByClass, tooBig)
	}
	shared := fmt.Sprint(must.Get(b.sharedAttention(t.Context()))(t))
	if strings.Contains(shared, "127.0.0.1") {
		t.Errorf("peers see the clients' host in %s", shared)
	}

	// The fixes: the right port, a valid selector, a requester that stays, one CONNECT, another list.
	awaitEcho(t, b, 1, stomp+stompEcho("/queue/q"))
	awaitEcho(t, b, 1, stomp+stompEcho("/temp-queue/replies"))
	awaitEcho(t, b, 2, mqtt+"\x82\x06\x00\x01\x00\x01a\x00"+"\x30\x07\x00\x01aecho")
	content := strings.Replace(string(must.Get(os.ReadFile(b.file))(t)), "1/32", "2/32", 1)
	must.OK(t, os.WriteFile(b.file, []byte(content), 0o600))
	awaitEcho(t, b, 3, stomp+stompEcho("/queue/d"))
}

// stompEcho returns the frames with which a client sends itself the message "echo".
func stompEcho(destination string) string {
	return "SUBSCRIBE\nid:1\nselector:a = 'b'\ndestination:" + destination + "\n\n\x00" +
		"SEND\na:b\ndestination:" + destination + "\n\necho\x00"
}

// awaitEcho connects to a listener until the client gets the message "echo".
func awaitEcho(t *testing.T, b *Broker, listener int, sends string) {
	t.Helper()
	wait.For(t, wait.Timeout, "the echo", func() (string, bool) {
		c := must.Get(net.Dial("tcp", b.listeners[listener].Addr()))(t)
		defer c.Close()
		must.OK(t, c.SetDeadline(time.Now().Add(wait.Timeout)))
		var got strings.Builder
		_, err := io.WriteString(c, sends)
		for err == nil && !strings.HasSuffix(got.String(), "echo") {
			_, err = io.CopyN(&got, c, 1)
		}
		return got.String(), err == nil
	})
}
