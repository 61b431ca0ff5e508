package registry_test

import (
	"os"
	"path/filepath"
	"testing"

	ws "github.com/coder/websocket"

	"hopwire/internal/server"
	"hopwire/test/kit/certs"
	"hopwire/test/kit/inproc"
	"hopwire/test/kit/must"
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
