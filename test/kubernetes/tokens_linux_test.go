package kubernetes

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"hopwire/internal/broker/access"
	"hopwire/internal/security/jaas"
	"hopwire/test/kit/certs"
	"hopwire/test/kit/idp"
	"hopwire/test/kit/must"
)

// checkTokenLogins runs the manual's recipe for the tokens of service accounts.
func checkTokenLogins(t *testing.T, s *apiServer) {
	const accounts = "/api/v1/namespaces/shop/serviceaccounts"
	s.try("/api/v1/namespaces", `{"metadata": {"name": "shop"}}`) // it may exist
	tokenOf := func(account, audiences string) string {
		s.try(accounts, `{"metadata": {"name": "`+account+`"}}`) // it may exist
		return s.request(accounts+"/"+account+"/token", `{"spec": {"audiences": [`+audiences+`]}}`).
			Status.Token
	}
	mounted := t.TempDir()
	must.OK(t, os.WriteFile(filepath.Join(mounted, "ca.crt"), s.ca.CertificatePEM(), 0o600))
	must.OK(t, os.WriteFile(filepath.Join(mounted, "token"), []byte(tokenOf("broker", "")), 0o600))
	module := idp.Recipe(t, "Kubernetes", "kubernetes.default.svc/", "127.0.0.1:"+apiPort+"/",
		"/var/run/secrets/kubernetes.io/serviceaccount", mounted)
	realm := jaas.New(t.Context(), jaas.Options{PasswordRealm: "pods", ReadFile: os.ReadFile,
		File: certs.File(t, "login.config", []byte("pods {\n"+module+" httpTimeout=60000;\n};"))})
	login := func(token string) string {
		p, err := realm.Authenticate(access.Login{Password: token})
		if err != nil {
			return access.Explain(err)
		}
		return fmt.Sprint(p.User, " ", p.Groups)
	}

	orders := tokenOf("orders", `"hopwire"`)
	eventually(t, "a login by token", func() error {
		if got := login(orders); got != "system:serviceaccount:shop:orders [apps]" {
			return fmt.Errorf("got %s", got)
		}
		return nil
	})
	if got := login(tokenOf("orders", "")); !strings.Contains(got, "the token's audience is") {
		t.Errorf("a token for the API server gets %s", got)
	}
	if got := login(tokenOf("apps", `"hopwire"`)); strings.Contains(got, "[apps]") {
		t.Errorf("an account that is named like a group gets %s", got)
	}
}
