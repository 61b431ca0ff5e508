package console

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"path/filepath"
	"testing"

	"hopwire/test/interop/broker"
	"hopwire/test/kit/need"
)

func TestTheWebSocketExampleChatsThroughBothBrokersUnlessItsSiteIsNotAllowed(t *testing.T) {
	t.Parallel()
	need.Slow(t)
	need.Chromium(t)
	dir := need.Node(t)
	files := http.NewServeMux()
	files.Handle("/", http.FileServer(http.Dir("../../examples/websocket")))
	files.Handle("/node_modules/", http.FileServer(http.Dir(dir)))
	site := httptest.NewServer(files)
	t.Cleanup(site.Close)

	const allowed = "ws?websocket.allowedOrigins=localhost,127.0.0.1"
	const other = "ws?websocket.allowedOrigins=https://shop.example"
	ours := broker.Start(t, broker.Hopwire, broker.Options{Protocols: []string{allowed, other}})
	theirs := broker.Start(t, broker.ActiveMQ6, broker.Options{Protocols: []string{allowed}})
	args := []string{filepath.Join(dir, "test", "websocket.js")}
	for _, port := range []int{ours.PortOf(allowed), theirs.PortOf(allowed), ours.PortOf(other)} {
		args = append(args, fmt.Sprintf("%s/?port=%d", site.URL, port))
	}
	out, err := exec.CommandContext(t.Context(), "node", args...).CombinedOutput()
	if want := "Zażółć <b>😀\nZażółć <b>😀\nnot connected\n"; err != nil || string(out) != want {
		t.Errorf("got %q, %v\nwant %q", out, err, want)
	}
}
