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

func TestAnUpdateIsRefusedOnlyIfItCouldCostTheMajority(t *testing.T) {
	const three = `{"spec": {"replicas": 3}}`
	const paused = `{"spec": {"replicas": 3, "updateStrategy": {"rollingUpdate": {"partition": 99}}}}`
	// A pod is ready (y), not ready (n) or missing (-), or the API refuses to say (?).
	for _, x := range []struct {
		name, set, pods string
		replicas        int
		want            string
	}{
		{"the installation", "", "---", 3, ""},
		{"all are ready", three, "yyy", 3, ""},
		{"pods are added", three, "yyy--", 5, ""},
		{"one is down", three, "nyy", 3, "mq-0 is not ready"},
		{"one is missing", three, "y-y", 3, "mq-1 is not ready"},
		{"the update is paused", paused, "nyy", 3, ""},
		{"there is no majority", three, "nny", 3, ""},
		{"a pod that goes is down", `{"spec": {"replicas": 5}}`, "yyyyn", 3, ""},
		{"the role is missing", three, "???", 3, "403"},
	} {
		err := podWith(t, func(w http.ResponseWriter, r *http.Request) {
			answer := x.set
			if _, ordinal, isPod := strings.Cut(r.URL.Path, "/pods/mq-"); isPod {
				state := x.pods[ordinal[0]-'0']
				answer = map[byte]string{
					'y': `{"status": {"conditions": [{"type": "Ready", "status": "True"}]}}`,
					'n': `{"status": {"conditions": [{"type": "Ready", "status": "False"}]}}`}[state]
				if state == '?' {
					w.WriteHeader(http.StatusForbidden)
					return
				}
			}
			if answer == "" {
				w.WriteHeader(http.StatusNotFound)
			}
			_, _ = io.WriteString(w, answer)
		}).GuardUpdate(t.Context(), x.replicas)
		if (err == nil) != (x.want == "") || (err != nil && !strings.Contains(err.Error(), x.want)) {
			t.Errorf("%s: %v, want %q", x.name, err, x.want)
		}
	}
}
