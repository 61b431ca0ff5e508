package kubernetes

import (
	"context"
	"encoding/pem"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
)

// podWith returns the pod mq-2 of a cluster with that API.
func podWith(t *testing.T, api http.HandlerFunc) *Pod {
	t.Helper()
	server, account := httptest.NewTLSServer(api), t.TempDir()
	t.Cleanup(server.Close)
	authority := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	for name, text := range map[string]string{"token": "t\n", "namespace": "shop",
		"ca.crt": string(authority)} {
		if err := os.WriteFile(filepath.Join(account, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	host, port, _ := net.SplitHostPort(server.Listener.Addr().String())
	env := map[string]string{"POD_NAME": "mq-2", "KUBERNETES_SERVICE_HOST": host,
		"KUBERNETES_SERVICE_PORT": port}
	p, err := Find(func(name string) string { return env[name] }, account)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func TestOnlyAPodThatDoesNotComeBackHasSuccessors(t *testing.T) {
	for _, x := range []struct {
		name       string
		status     int
		body, want string
		fails      bool
	}{
		{"restart", 200, `{"spec": {"replicas": 3}}`, "", false},
		{"scale-in", 200, `{"spec": {"replicas": 2}}`, "mq-0 mq-1", false},
		{"its neighbour leaves too", 200, `{"spec": {"replicas": 1}}`, "mq-0", false},
		{"scaled to zero", 200, `{"spec": {}}`, "", false},
		{"the StatefulSet is deleted", 404, "", "", false},
		{"its role is deleted too", 403, "", "", true},
		{"its service account is deleted too", 401, "", "", true},
		{"the API is down", 503, "", "mq-0 mq-1", true},
		{"no JSON", 200, "<html>", "mq-0 mq-1", true},
	} {
		names, err := podWith(t, func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(x.status)
			_, _ = io.WriteString(w, x.body)
		}).Successors(t.Context())
		if got := strings.Join(names, " "); got != x.want || (err != nil) != x.fails {
			t.Errorf("%s: %q, %v; want %q", x.name, got, err, x.want)
		}
	}
}

func TestALabelThatFailedIsSetAgain(t *testing.T) {
	var requests atomic.Int32
	p := podWith(t, func(w http.ResponseWriter, _ *http.Request) {
		if requests.Add(1) == 1 {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	})
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var reports []string
	p.KeepRole(ctx, "role", func() bool { return len(reports) > 1 }, func(role string, err error) {
		if err != nil {
			role = "failed"
		}
		reports = append(reports, role)
		if role == "master" {
			cancel()
		}
	})
	if got := strings.Join(reports, " "); got != "failed standby master" {
		t.Errorf("the reports are %q", got)
	}
}
