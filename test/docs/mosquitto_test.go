package docs

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"hopwire/internal/server"
	"hopwire/test/interop/broker"
	"hopwire/test/kit/child"
	"hopwire/test/kit/inproc"
	raw "hopwire/test/kit/mqttraw"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

// startMosquitto runs a Mosquitto with the manual's bridge and more lines. It returns its address.
func startMosquitto(t *testing.T, centre, more string) string {
	program := need.Mosquitto(t, "mosquitto")
	page := must.Get(os.ReadFile(filepath.Join(root, "docs", "protocols", "mqtt.md")))(t)
	recipe := regexp.MustCompile("(?s)\nconnection centre\n.*?\n```").Find(page)
	bridge := strings.NewReplacer("mq1:1883", centre, "```", "").Replace(string(recipe))
	port, file := broker.FreePort(t), filepath.Join(t.TempDir(), "mosquitto.conf")
	text := fmt.Sprintf("listener %d 127.0.0.1\nallow_anonymous true\n%s%s\n", port, bridge, more)
	must.OK(t, os.WriteFile(file, []byte(text), 0o600))
	// Mosquitto changes its user, which cancels the signal that ends a child with its parent.
	t.Cleanup(child.Start(t, exec.Command(program, "-c", file)).Kill)
	address := net.JoinHostPort("127.0.0.1", strconv.Itoa(port))
	wait.For(t, wait.Timeout, "Mosquitto's port", func() (string, bool) {
		conn, err := net.Dial("tcp", address)
		return fmt.Sprint(err), err == nil && conn.Close() == nil
	})
	return address
}

func TestAMosquittoBridgeGetsNoEchoAndNewRetainedValues(t *testing.T) {
	t.Parallel()
	for _, more := range []string{"", "bridge_protocol_version mqttv31",
		"bridge_protocol_version mqttv50"} {
		t.Run(more, func(t *testing.T) {
			t.Parallel()
			b := inproc.Start(t, `<broker dataDirectory="`+t.TempDir()+`"><transportConnectors>
				<transportConnector uri="mqtt://127.0.0.1:0"/></transportConnectors></broker>`,
				server.Options{})
			centre := strings.TrimPrefix(b.Connectors()[0].Address, "mqtt://")
			open := func(address, filter string) *raw.Client {
				c := raw.Open(t, address, raw.Login{}, false)
				if filter != "" {
					c.Subscribe(filter, 0)
				}
				return c
			}
			expect := func(c *raw.Client, want string) {
				t.Helper()
				if _, got := c.Next(); !strings.HasSuffix(got, want) {
					t.Fatalf("got %q, want the payload %s", got, want)
				}
			}
			operator, collector := open(centre, ""), open(centre, "site/lamp")
			operator.Publish(raw.QoS1|raw.Retain, "site/limit", "old")
			site := startMosquitto(t, centre, more)
			lamp, device := open(site, "site/#"), open(site, "")
			expect(lamp, "old") // so the bridge has subscribed

			for i := range 10 {
				device.Publish(raw.QoS1, "site/lamp", fmt.Sprint("toggle ", i))
				expect(collector, fmt.Sprint("toggle ", i))
				expect(lamp, fmt.Sprint("toggle ", i))
			}
			operator.Publish(raw.QoS1|raw.Retain, "site/limit", "new")
			expect(lamp, "new") // an echo would come first
			expect(open(site, "site/limit"), "new")
		})
	}
}
