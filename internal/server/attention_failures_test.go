package server

import (
	"fmt"
	"io"
	"net"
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
	b := run(t, `persistent="false"`, `<transportConnectors>
		<transportConnector name="o" uri="tcp://127.0.0.1:0"/>
		<transportConnector name="s" uri="stomp://127.0.0.1:0?wireFormat.maxFrameSize=1000"/>
		<transportConnector name="m" uri="mqtt://127.0.0.1:0"/></transportConnectors>`,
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
			"FRAME_TOO_BIG", "STOMP client .* at 127.0.0.1, and other client ids"},
		{1, stomp + "SUBSCRIBE\nid:1\ndestination:q\nselector:a =" + stompEnd, "REFUSED", "selector"},
		{1, stomp + "COMMIT\ntransaction:none" + stompEnd, "REFUSED", "transaction"},
		{2, mqtt + "\x82\x08\x00\x01\x00\x03#/a\x00\xe0\x00", "REFUSED", "MQTT .* not a topic filter"},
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
	if shared := fmt.Sprint(must.Get(b.sharedAttention(t.Context()))(t)); strings.Contains(shared,
		"127.0.0.1") {
		t.Errorf("peers see the clients' host in %s", shared)
	}
}
