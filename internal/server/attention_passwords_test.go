package server

import (
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"testing"

	"hopwire/internal/manage/operate"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

func TestAConnectionIsNamedWhileItsPasswordIsNoLongerValid(t *testing.T) {
	t.Parallel()
	b := run(t, `persistent="false"`, `<plugins><runtimeConfigurationPlugin checkPeriod="100"/>
		<simpleAuthenticationPlugin><users>
		<authenticationUser username="app" password="first-secret" groups="all"/>
		</users></simpleAuthenticationPlugin></plugins><transportConnectors>
		<transportConnector uri="stomp://127.0.0.1:0"/></transportConnectors>`,
		Options{NoControl: true, NoHistory: true})
	c := must.Get(net.Dial("tcp", b.listeners[0].Addr()))(t)
	defer c.Close()
	must.Get(io.WriteString(c, "CONNECT\nlogin:app\npasscode:first-secret\nclient-id:till\n\n\x00"))(t)
	must.Get(c.Read(make([]byte, 100)))(t)

	content := string(must.Get(os.ReadFile(b.file))(t))
	for _, password := range []string{"second-secret", "first-secret"} {
		changed := strings.Replace(content, "first-secret", password, 1)
		must.OK(t, os.WriteFile(b.file, []byte(changed), 0o600))
		wait.For(t, wait.Timeout, "the findings with "+password, func() (string, bool) {
			all := fmt.Sprint(must.Get(b.Attention(t.Context(), operate.AttentionQuery{Local: true}))(t))
			isNamed := strings.Contains(all, "failover: user app, client till at ") &&
				strings.Contains(all, "PASSWORD_CHANGED")
			return all, isNamed == (changed != content) && !strings.Contains(all, "-secret")
		})
	}
	awaitEcho(t, b, 0, "CONNECT\nlogin:app\npasscode:first-secret\n\n\x00"+stompEcho("/queue/q"))
}

func TestARefusedHTTPLoginIsAFindingButAMissingOneIsNot(t *testing.T) {
	t.Parallel()
	s, _ := withJetty(t, inMemory, "0", "ann: a, user", fromFile)
	b := startUntilCleanup(t, s)
	for _, login := range []string{"", "ann:old-secret@"} {
		fetch(strings.Replace(b.HTTPURLs()[0], "//", "//"+login, 1) + "metrics")
		all := fmt.Sprint(must.Get(b.Attention(t.Context(), operate.AttentionQuery{Local: true}))(t))
		isNamed := strings.Contains(all, "HTTP client of user ann at 127.0.0.1")
		if isNamed != (login != "") || isNamed != strings.Contains(all, "HTTP client") ||
			strings.Contains(all, "secret") {
			t.Errorf("findings after the login %q = %s", login, all)
		}
	}
}
