package registry_test

import (
	"context"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	ws "github.com/coder/websocket"

	"hopwire/internal/server"
	"hopwire/test/kit/certs"
	"hopwire/test/kit/inproc"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

func TestAForeignPageIsAdmittedOnlyIfItsPasswordIsChecked(t *testing.T) {
	t.Parallel()
	logins := filepath.Join(t.TempDir(), "login.config")
	must.OK(t, os.WriteFile(logins, []byte(`activemq {
		org.apache.activemq.jaas.GuestLoginModule required; };`), 0o600))
	const (
		anonymous = `<plugins><simpleAuthenticationPlugin anonymousAccessAllowed="true"><users>
			<authenticationUser username="ann" password="secret" groups="g"/></users>
			</simpleAuthenticationPlugin></plugins>`
		guests   = `<plugins><jaasAuthenticationPlugin configuration="activemq"/></plugins>`
		password = "login:ann\npasscode:secret\n"
	)
	for _, c := range []struct {
		plugins, login string
		isAdmitted     bool
	}{{"", "", false}, {"", password, false}, {anonymous, "", false}, {anonymous, password, true},
		{guests, "", false}, {guests, password, false}} {
		b := &broker{t: t, ca: certs.NewCA(t, "ca"), log: &wait.Output{}}
		b.Broker = inproc.Start(t, `<broker persistent="false">`+c.plugins+`<transportConnectors>
			<transportConnector name="ws" uri="ws://127.0.0.1:0"/></transportConnectors></broker>`,
			server.Options{Log: inproc.Log(b.log),
				Defines: map[string]string{"java.security.auth.login.config": logins}})
		for _, origin := range []string{"", "https://" + b.address("ws"), "https://other.example"} {
			p, _ := b.upgrade("ws", origin, nil, "v12.stomp")
			p.send("CONNECT\naccept-version:1.2\n"+c.login+"\n\x00", subscribe)
			if c.isAdmitted || origin != "https://other.example" {
				p.expect(ws.MessageText, "CONNECTED\n", "\x00")
			} else {
				p.expect(ws.MessageText, "ERROR\n", "option websocket.allowedOrigins\x00")
				b.logs("give them a login")
			}
		}
	}
}

func TestPahoNeedsNoPasswordUnderANameThatLeadsToLoopback(t *testing.T) {
	t.Parallel()
	python := need.Python(t, "paho")
	for _, connector := range []string{"ws", "ws?websocket.allowedOrigins=shop.example"} {
		_, port, _ := net.SplitHostPort(start(t, connector).address("ws"))
		out, err := exec.CommandContext(t.Context(), python, "testdata/paho_by_name.py",
			port).CombinedOutput()
		if err != nil || string(out) != "accepted\n" {
			t.Errorf("%s: %v: %s", connector, err, out)
		}
	}
}

func TestASiteThatPointsItsNameAtTheBrokerNeedsAPasswordButALibraryDoesNot(t *testing.T) {
	t.Parallel()
	b := start(t, "ws?proxyProtocolFrom=127.0.0.1")
	// The header of the PROXY protocol makes the client one of another machine.
	dial := func(ctx context.Context, network, _ string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, network, b.address("ws"))
		if err == nil {
			_, err = io.WriteString(conn, "PROXY TCP4 192.0.2.7 192.0.2.1 40000 61614\r\n")
		}
		return conn, err
	}
	ctx, cancel := context.WithTimeout(t.Context(), wait.Timeout)
	defer cancel()
	for userAgent, answer := range map[string]string{"Mozilla/5.0": "ERROR\n", "": "CONNECTED\n"} {
		//nolint:bodyclose // the library closes it
		conn, _, err := ws.Dial(ctx, "ws://other.example:61614", &ws.DialOptions{
			HTTPClient: &http.Client{Transport: &http.Transport{DialContext: dial}},
			HTTPHeader: http.Header{"Origin": {"http://other.example"}, "User-Agent": {userAgent}}})
		must.OK(t, err)
		p := &page{t, ctx, conn}
		p.send(stompConnect)
		p.expect(ws.MessageText, answer, "\x00")
		_ = conn.CloseNow() // the broker may have closed it
	}
}
