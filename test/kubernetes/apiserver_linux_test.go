package kubernetes

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"hopwire/internal/cli/kubernetes"
	"hopwire/test/kit/certs"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

const (
	apiPort    = "6443" // the sandbox has a network of its own
	adminToken = "token-of-the-administrator"
	namespaced = "/api/v1/namespaces/" + namespace
)

// apiServer is a real kube-apiserver with etcd, but without controllers or nodes.
type apiServer struct {
	t          *testing.T
	ca         *certs.Identity
	kubeconfig string
}

func startAPIServer(t *testing.T, program string) *apiServer {
	s := &apiServer{t: t, ca: certs.NewCA(t, "cluster")}
	own := s.ca.Issue("CN=api", certs.Loopback)
	certificate := certs.File(t, "tls.crt", own.CertificatePEM())
	key := certs.File(t, "tls.key", own.KeyPEM())
	daemon(t, filepath.Join(filepath.Dir(program), "etcd"), "--data-dir", t.TempDir(),
		"--unsafe-no-fsync")
	// This etcd does not report the progress of watches, which the watch cache needs.
	daemon(t, program, "--etcd-servers=http://127.0.0.1:2379", "--watch-cache=false",
		"--bind-address=127.0.0.1", "--advertise-address=127.0.0.1", "--secure-port="+apiPort,
		"--endpoint-reconciler-type=none", "--service-cluster-ip-range=10.0.0.0/24",
		"--tls-cert-file="+certificate, "--tls-private-key-file="+key, "--authorization-mode=RBAC",
		"--service-account-issuer=https://kubernetes.default.svc.cluster.local",
		"--service-account-key-file="+certificate,
		"--service-account-signing-key-file="+key, "--token-auth-file="+
			certs.File(t, "tokens", []byte(adminToken+",admin,admin,system:masters\n")))
	s.kubeconfig = "--kubeconfig=" + certs.File(t, "config", fmt.Appendf(nil, `{
		"clusters": [{"name": "c", "cluster": {"server": "https://127.0.0.1:%s",
			"certificate-authority": %q}}],
		"users": [{"name": "u", "user": {"token": %q}}], "current-context": "x",
		"contexts": [{"name": "x", "context": {"cluster": "c", "user": "u"}}]}`,
		apiPort, certs.File(t, "ca.crt", s.ca.CertificatePEM()), adminToken))
	wait.For(t, wait.Timeout, "kube-apiserver", func() (string, bool) { return s.try("/readyz", "") })
	return s
}

// daemon runs a server until the test ends, and shows the end of its log after a failure.
func daemon(t *testing.T, program string, args ...string) {
	var log strings.Builder
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Stdout, cmd.Stderr, cmd.Env = &log, &log, []string{"GOGC=400"}
	must.OK(t, cmd.Start())
	t.Cleanup(func() {
		_ = cmd.Wait() // it is killed
		if t.Failed() {
			t.Logf("%s:\n%s", program, log.String()[max(0, log.Len()-2000):])
		}
	})
}

// try makes a GET request as the administrator, or a POST request if there is a body.
func (s *apiServer) try(path, body string) (string, bool) {
	method := http.MethodPost
	if body == "" {
		method = http.MethodGet
	}
	return s.send(method, "application/json", path, body)
}

func (s *apiServer) patch(path, body string) {
	s.t.Helper()
	if text, ok := s.send(http.MethodPatch, "application/merge-patch+json", path, body); !ok {
		s.t.Fatalf("%s: %s", path, text)
	}
}

func (s *apiServer) send(method, contentType, path, body string) (string, bool) {
	r, err := http.NewRequestWithContext(s.t.Context(), method, "https://127.0.0.1:"+apiPort+path,
		strings.NewReader(body))
	must.OK(s.t, err)
	r.Header.Set("Authorization", "Bearer "+adminToken)
	r.Header.Set("Content-Type", contentType)
	response, err := (&http.Transport{TLSClientConfig: s.ca.ClientConfig(),
		DisableKeepAlives: true}).RoundTrip(r)
	if err != nil {
		return err.Error(), false
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	return string(text), err == nil && response.StatusCode/100 == 2
}

// apiObject has the fields that the test reads from the API's answers.
type apiObject struct {
	Data map[string]string
	Spec struct {
		Template struct{ Spec json.RawMessage }
	}
	Status struct{ Token string }
}

func (s *apiServer) request(path, body string) (o apiObject) {
	s.t.Helper()
	text, ok := s.try(path, body)
	if !ok {
		s.t.Fatalf("%s: %s", path, text)
	}
	must.OK(s.t, json.Unmarshal([]byte(text), &o))
	return o
}

// upgrade installs or upgrades a closed release, and returns what Helm prints.
func (s *apiServer) upgrade(release, set string) string {
	s.t.Helper()
	out, err := helm(s.t, "upgrade", "--install", release, chart, s.kubeconfig, closed, "--set", set)
	if err != nil {
		s.t.Fatalf("%s: %v\n%s", set, err, out)
	}
	return string(out)
}

// pod returns the broker's view of the API, with a token of a service account.
func (s *apiServer) pod(account, podName string) *kubernetes.Pod {
	dir := s.t.TempDir()
	issued := s.request(namespaced+"/serviceaccounts/"+account+"/token", `{"spec": {}}`)
	for file, text := range map[string]string{"token": issued.Status.Token, "namespace": namespace,
		"ca.crt": string(s.ca.CertificatePEM())} {
		must.OK(s.t, os.WriteFile(filepath.Join(dir, file), []byte(text), 0o600))
	}
	env := map[string]string{"POD_NAME": podName, "KUBERNETES_SERVICE_HOST": "127.0.0.1",
		"KUBERNETES_SERVICE_PORT": apiPort}
	p, err := kubernetes.Find(func(name string) string { return env[name] }, dir)
	must.OK(s.t, err)
	return p
}

// eventually waits for a request to succeed, because the API server learns of a Role with a delay.
func eventually(t *testing.T, what string, request func() error) {
	t.Helper()
	wait.For(t, wait.Timeout, what, func() (string, bool) {
		err := request()
		return fmt.Sprint(err), err == nil
	})
}

func TestARealAPIServerTakesTheChartAndLimitsItsPods(t *testing.T) {
	t.Parallel()
	program := need.KubeAPIServer(t)
	inSandbox(t, func(string) {
		s := startAPIServer(t, program)
		s.request("/api/v1/namespaces", `{"metadata": {"name": "`+namespace+`", "labels":
			{"pod-security.kubernetes.io/enforce": "restricted"}}}`)
		const violation = "would violate PodSecurity"
		for release, set := range map[string]string{"mq": "replicas=3,ports.mqtt=8883",
			"group": "mode=replicated", "pair": pairSet + ",networkPolicy.egress[0].ports[0].port=5432"} {
			if out := s.upgrade(release, set); strings.Contains(out, violation) {
				t.Errorf("%s: %s", set, out)
			}
		}
		checkUpgrade(t, s)
		checkRoles(t, s)
		checkMajorityGuard(t, s)
		checkTokenLogins(t, s)
		if out := s.upgrade("mq", "podSecurityContext.runAsUser=0"); !strings.Contains(out, violation) {
			t.Errorf("a pod that runs as root passes as restricted: %s", out)
		}
	})
}

func checkUpgrade(t *testing.T, s *apiServer) {
	secret := func(name string) map[string]string {
		return s.request(namespaced+"/secrets/"+name, "").Data
	}
	passwords, certificate := secret(name), secret(name+"-tls")
	s.upgrade("mq", "replicas=2")
	if fmt.Sprint(secret(name)) != fmt.Sprint(passwords) || passwords["password-billing"] == "" {
		t.Error("an upgrade has changed the passwords")
	}
	if now := secret(name + "-tls"); now["ca.crt"] != certificate["ca.crt"] ||
		now["tls.crt"] == certificate["tls.crt"] {
		t.Error("an upgrade must keep the authority, and renew the certificate")
	}
}

func checkRoles(t *testing.T, s *apiServer) {
	const pair = "pair-hopwire"
	var staying []string
	leaving := s.pod(name, name+"-2")
	eventually(t, "the scale", func() (err error) {
		staying, err = leaving.Successors(t.Context())
		return err
	})
	if !slices.Equal(staying, []string{name + "-0", name + "-1"}) {
		t.Errorf("after a scale-in to 2, these stay: %v", staying)
	}
	// No controller makes the pods.
	set := s.request("/apis/apps/v1/namespaces/"+namespace+"/statefulsets/"+pair, "")
	for _, podName := range []string{pair + "-0", "other-0"} {
		s.request(namespaced+"/pods", fmt.Sprintf(`{"metadata": {"name": %q}, "spec": %s}`, podName,
			set.Spec.Template.Spec))
	}
	label := func(account, podName string) error {
		return s.pod(account, podName).Label(t.Context(), "hopwire/role", "master")
	}
	eventually(t, "the label", func() error { return label(pair, pair+"-0") })
	_, scale := s.pod(pair, name+"-2").Successors(t.Context())
	for i, err := range []error{label(pair, "other-0"), label(name, pair+"-0"), scale} {
		if err == nil || !strings.Contains(err.Error(), "403") {
			t.Errorf("request %d: %v, want a refusal", i, err)
		}
	}
}

// createSyncGuard creates the chart's hooks as Argo CD does, and returns their view of the API.
func (s *apiServer) createSyncGuard(release, set string) *kubernetes.Pod {
	text, err := helm(s.t, "template", release, chart, closed, "--set", set,
		"--show-only=templates/syncguard.yaml")
	must.OK(s.t, err)
	for document := range strings.SplitSeq(strings.TrimPrefix(string(text), "---\n"), "\n---\n") {
		var o struct {
			Version string `yaml:"apiVersion"`
			Kind    string
		}
		must.OK(s.t, yaml.Unmarshal([]byte(document), &o))
		path := namespaced
		if o.Version != "v1" {
			path = "/apis/" + o.Version + "/namespaces/" + namespace
		}
		path += "/" + strings.ToLower(o.Kind) + "s?fieldValidation=Strict"
		if answer, ok := s.send(http.MethodPost, "application/yaml", path, document); !ok {
			s.t.Fatalf("%s: %s", o.Kind, answer)
		}
	}
	return s.pod(release+"-hopwire-guard", release+"-hopwire-0")
}

func checkMajorityGuard(t *testing.T, s *apiServer) {
	const (
		group   = "group-hopwire"
		setPath = "/apis/apps/v1/namespaces/" + namespace + "/statefulsets/" + group
		values  = "mode=replicated"
	)
	setReady := func(n int, status string) {
		s.patch(fmt.Sprintf("%s/pods/%s-%d/status", namespaced, group, n),
			`{"status": {"conditions": [{"type": "Ready", "status": "`+status+`"}]}}`)
	}
	s.upgrade("group", values) // no pod is ready, so there is no majority to lose
	spec := s.request(setPath, "").Spec.Template.Spec
	// The StatefulSet's controller would add the volume of the claim.
	spec = bytes.Replace(spec, []byte(`"volumes":[`), []byte(`"volumes":[{"name":"data"},`), 1)
	for n := range 3 {
		s.request(namespaced+"/pods",
			fmt.Sprintf(`{"metadata": {"name": "%s-%d"}, "spec": %s}`, group, n, spec))
		setReady(n, "True")
	}
	s.upgrade("group", values)
	setReady(0, "False")
	out, err := helm(t, "upgrade", "group", chart, s.kubeconfig, closed, "--set", values)
	if err == nil || !strings.Contains(string(out), group+"-0 is not ready") {
		t.Errorf("an upgrade while a pod is down: %v\n%s", err, out)
	}
	guard := s.createSyncGuard("group", values)
	wait.For(t, wait.Timeout, "the refusal of a sync", func() (string, bool) {
		text := fmt.Sprint(guard.GuardUpdate(t.Context(), 3))
		return text, strings.Contains(text, group+"-0 is not ready")
	})
	s.patch(setPath, `{"spec": {"updateStrategy": {"rollingUpdate": {"partition": 99}}}}`)
	must.OK(t, guard.GuardUpdate(t.Context(), 3))
	s.upgrade("group", values+",podAnnotations.a=b")
	if out, err := helm(t, "rollback", "group", s.kubeconfig); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
	if text, _ := s.try(setPath, ""); !strings.Contains(text, `"partition":99`) {
		t.Errorf("Helm has ended the pause: %s", text)
	}
}
