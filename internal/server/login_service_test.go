package server

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"hopwire/client"
	"hopwire/internal/base/rungroup"
	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
	"hopwire/test/kit/certs"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

func TestALoginServiceGivesGroupsDelaysOnlyLoginsAndFailsWithAFinding(t *testing.T) {
	asked := make(chan struct{})
	markAsked := sync.OnceFunc(func() { close(asked) })
	var repaired atomic.Bool
	release := make(chan struct{})
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.PostFormValue("username") == "slow" && !repaired.Load() {
			markAsked()
			select {
			case <-release:
			case <-r.Context().Done():
			}
			w.WriteHeader(http.StatusBadGateway)
		}
		fmt.Fprint(w, "allow shop")
	}))
	t.Cleanup(service.Close)
	realm := certs.File(t, "login.config", []byte(`activemq-domain { hopwire.HTTPLoginModule required
		httpTimeout=25000 url="`+service.URL+`"; };`))
	b := run(t, `persistent="false"`, `<plugins><jaasAuthenticationPlugin/><authorizationPlugin><map>
		<authorizationMap><authorizationEntries>
		<authorizationEntry queue="orders" write="shop" admin="shop"/>
		<authorizationEntry topic="ActiveMQ.Advisory.>" read="*" admin="*"/>
		</authorizationEntries></authorizationMap></map></authorizationPlugin></plugins>`,
		Options{NoControl: true, Defines: map[string]string{"java.security.auth.login.config": realm}})
	ctx := t.Context()
	logIn := func(user string) (*client.Conn, error) {
		return client.Dial(ctx, "tcp://inside", client.WithDialer(b.Dial), client.WithLogin(user, "x"))
	}
	slow := rungroup.New(ctx)
	slow.Go("login", func(context.Context) error {
		conn, err := logIn("slow")
		if err != nil {
			return err
		}
		if !repaired.Load() {
			t.Error("the user is logged in, although the service has failed")
		}
		return conn.Close(ctx)
	})
	<-asked

	conn := must.Get(logIn("ann"))(t)
	defer conn.Close(ctx)
	session := must.Get(conn.Session(ctx, client.AutoAck))(t)
	producer := must.Get(session.Producer(ctx, client.Queue("orders")))(t)
	must.OK(t, producer.Send(ctx, client.NewText("x")))
	if _, err := session.Producer(ctx, client.Queue("salaries")); err == nil {
		t.Error("the user may send to a queue that its group has no right to")
	}

	close(release)
	wait.For(t, wait.Timeout, "a critical finding about the service", func() (string, bool) {
		findings := must.Get(b.Attention(ctx, operate.AttentionQuery{Local: true}))(t).Findings
		return fmt.Sprint(findings), slices.ContainsFunc(findings, func(f operate.Finding) bool {
			return f.Severity == manage.Critical && strings.Contains(f.Text, "status 502")
		})
	})
	repaired.Store(true)
	must.OK(t, slow.Wait())
}
