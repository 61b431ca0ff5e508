package protocols

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	openwire "hopwire/client"
	raw "hopwire/test/kit/mqttraw"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
)

// HAProxy connects from 127.0.0.2, so that the broker can tell it from its clients. It gets its
// listening sockets from the test.
const haproxyFile = `defaults
	mode tcp
	timeout connect 1m
	timeout client 1m
	timeout server 1m
listen one
	bind fd@3
	server broker %[1]s send-proxy source 127.0.0.2
listen two
	bind fd@4
	server broker %[1]s send-proxy-v2 source 127.0.0.2
`

// startHAProxy returns the addresses that lead to a broker with versions 1 and 2 of the header.
func startHAProxy(t *testing.T, to string) (addresses []string) {
	file := filepath.Join(t.TempDir(), "haproxy.cfg")
	must.OK(t, os.WriteFile(file, fmt.Appendf(nil, haproxyFile, to), 0o600))
	cmd := exec.CommandContext(t.Context(), need.HAProxy(t), "-db", "-n", "100", "-f", file)
	cmd.Stderr = os.Stderr
	for range 2 {
		l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
		must.OK(t, err)
		socket, err := l.File()
		must.OK(t, err)
		t.Cleanup(func() { _, _ = l.Close(), socket.Close() })
		cmd.ExtraFiles, addresses = append(cmd.ExtraFiles, socket), append(addresses, l.Addr().String())
	}
	must.OK(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() }) // the end of the test has killed it
	return addresses
}

func TestTheBrokerSeesTheClientsBehindHAProxy(t *testing.T) {
	need.Linux(t)
	t.Parallel()
	b, direct := startBroker(t, `<broker xmlns="http://activemq.apache.org/schema/core"
		persistent="false" dataDirectory="`+t.TempDir()+`"><transportConnectors>
		<transportConnector name="auto" uri="auto://127.0.0.1:0?proxyProtocolFrom=10.0.0.0/8,127.0.0.2"/>
		</transportConnectors></broker>`)
	ctx, want := deadline(t), map[string]string{}
	for i, address := range append(startHAProxy(t, direct), direct) {
		id := fmt.Sprint("device", i)
		want[id] = "tcp://" + raw.Open(t, address, raw.Login{ID: id}, false).LocalAddr().String()
		conn, err := openwire.Dial(ctx, "tcp://"+address, openwire.WithClientID("jms-"+id))
		must.OK(t, err)
		t.Cleanup(func() { _ = conn.Close(ctx) }) // ctx has ended, so this cuts the connection
		want["jms-"+id] = "tcp://127.0.0.1:"
	}
	clients, err := b.Clients(ctx)
	must.OK(t, err)
	for _, c := range clients.Connections {
		if !strings.HasPrefix(c.Address, want[c.ClientID]) {
			t.Errorf("%s is at %s, want %s", c.ClientID, c.Address, want[c.ClientID])
		}
		delete(want, c.ClientID)
	}
	if len(want) > 0 {
		t.Errorf("not listed: %v", want)
	}
}
