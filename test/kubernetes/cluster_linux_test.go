package kubernetes

import (
	"context"
	"crypto/tls"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"golang.org/x/net/dns/dnsmessage"

	"hopwire/client"
	"hopwire/test/interop/broker"
	"hopwire/test/kit/certs"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/sandbox"
	"hopwire/test/kit/wait"
)

const (
	podDomain = name + "-pods." + namespace + ".svc.cluster.local"
	service   = name + "." + namespace + ".svc"
	token     = "token-of-the-service-account"
)

// cluster runs one release of the chart.
type cluster struct {
	t       *testing.T
	root    string // the image's files
	objects map[string]*object
	set     *object
	secrets map[string]map[string]string
	ca      *certs.Identity
	api     *httptest.Server
	volumes map[int]string // the claims of the pods, by ordinal

	mu       sync.Mutex
	replicas int
	pods     map[int]*pod
}

type pod struct {
	*sandbox.Container
	name, ip string
	labels   map[string]string
}

// inSandbox repeats the test in a sandbox, and calls run there with the hopwire binary.
func inSandbox(t *testing.T, run func(binary string)) {
	t.Helper()
	if binary, entered := sandbox.Entered(t); entered {
		run(binary)
		return
	}
	need.Helm(t)
	sandbox.Repeat(t, broker.Command(t).Path)
}

// install renders the chart, and starts the cluster's services but no pod.
func install(t *testing.T, binary, set string, flags ...string) *cluster {
	t.Helper()
	c := &cluster{t: t, root: sandbox.Volume(t), ca: certs.NewCA(t, "cluster"),
		volumes: map[int]string{}, pods: map[int]*pod{}, secrets: map[string]map[string]string{}}
	c.upgrade(set, flags...)
	out, err := exec.Command("../../packaging/image/root.sh", c.root, binary, "../../LICENSE").
		CombinedOutput()
	if err != nil {
		t.Fatalf("root.sh: %v\n%s", err, out)
	}
	must.OK(t, os.WriteFile(c.root+"/etc/resolv.conf", []byte("nameserver 127.0.0.1\n"), 0o644))
	for _, o := range c.objects {
		if o.Kind != "Secret" {
			continue
		}
		c.secrets[o.Metadata.Name] = map[string]string{}
		for key, value := range o.Data {
			text, err := base64.StdEncoding.DecodeString(value)
			must.OK(t, err)
			c.secrets[o.Metadata.Name][key] = string(text)
		}
	}
	own := c.ca.Issue("CN=mq", certs.Hosts("*."+podDomain, service))
	c.secrets["tls"] = map[string]string{"tls.crt": string(own.CertificatePEM()),
		"tls.key": string(own.KeyPEM()), "ca.crt": string(c.ca.CertificatePEM())}

	c.api = httptest.NewUnstartedServer(http.HandlerFunc(c.serveAPI))
	c.api.TLS = &tls.Config{
		Certificates: []tls.Certificate{c.ca.Issue("CN=api", certs.Loopback).TLS()}}
	c.api.StartTLS()
	t.Cleanup(c.api.Close)
	dns, err := net.ListenPacket("udp", "127.0.0.1:53")
	must.OK(t, err)
	t.Cleanup(func() { must.OK(t, dns.Close()) })
	go c.serveDNS(dns)
	return c
}

// upgrade renders the chart for the pods that start from now on. They share one network, so each
// listens on its own address.
func (c *cluster) upgrade(set string, flags ...string) {
	objects := render(c.t, "bindAddress=$(POD_IP),"+set, flags...)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.objects, c.set = objects, objects["StatefulSet/"+name]
	c.replicas = c.set.Spec.Replicas
}

func (c *cluster) scale(replicas int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.replicas = replicas
}

var imageVariable = regexp.MustCompile(`(?m)^ENV (.*)$`)

// spec is the kubelet's work: it resolves the variables and the volumes of a pod.
func (c *cluster) spec(ordinal int, p *pod) sandbox.Spec {
	template := &c.set.Spec.Template.Spec
	container := &template.Containers[0]
	host, port, _ := net.SplitHostPort(c.api.Listener.Addr().String())
	s := sandbox.Spec{Root: c.root, UID: template.Security.User,
		Args: []string{"hopwire", "container"},
		Env:  []string{"KUBERNETES_SERVICE_HOST=" + host, "KUBERNETES_SERVICE_PORT=" + port}}
	dockerfile, err := os.ReadFile("../../Dockerfile")
	must.OK(c.t, err)
	for _, m := range imageVariable.FindAllSubmatch(dockerfile, -1) {
		s.Env = append(s.Env, string(m[1]))
	}
	var references []string
	fields := map[string]string{"metadata.name": p.name, "status.podIP": p.ip}
	for _, v := range container.Env {
		value := strings.NewReplacer(references...).Replace(v.Value) + fields[v.From.Field.Path] +
			c.secrets[v.From.Secret.Name][v.From.Secret.Key]
		if value == "" {
			c.t.Fatalf("variable %s has no value", v.Name)
		}
		s.Env, references = append(s.Env, v.Name+"="+value), append(references, "$("+v.Name+")", value)
	}
	for _, arg := range container.Args {
		s.Args = append(s.Args, strings.NewReplacer(references...).Replace(arg))
	}
	if c.volumes[ordinal] == "" {
		c.volumes[ordinal] = sandbox.Volume(c.t)
	}
	volumes := map[string]string{"data": c.volumes[ordinal]}
	for _, v := range template.Volumes {
		files := c.secrets[v.Secret.Name]
		if o := c.objects["ConfigMap/"+v.ConfigMap.Name]; o != nil {
			files = o.Data
		}
		volumes[v.Name] = sandbox.Files(c.t, files)
	}
	s.Mounts = []sandbox.Mount{{Path: "/var/run/secrets/kubernetes.io/serviceaccount",
		From: sandbox.Files(c.t, map[string]string{"token": token, "namespace": namespace,
			"ca.crt": string(c.ca.CertificatePEM())})}}
	for _, m := range container.Mounts {
		s.Mounts = append(s.Mounts, sandbox.Mount{From: volumes[m.Name], Path: m.Path,
			Writable: !m.ReadOnly})
	}
	return s
}

// launch creates pods.
func (c *cluster) launch(ordinals ...int) {
	c.t.Helper()
	for _, i := range ordinals {
		p := &pod{name: fmt.Sprint(name, "-", i), ip: fmt.Sprint("127.0.1.", i+1),
			labels: maps.Clone(c.set.Spec.Template.Metadata.Labels)}
		s := c.spec(i, p)
		c.mu.Lock()
		c.pods[i] = p
		c.mu.Unlock()
		container := sandbox.Start(c.t, s)
		c.mu.Lock()
		p.Container = container
		c.mu.Unlock()
	}
}

// start creates pods, and waits for their probes.
func (c *cluster) start(ordinals ...int) {
	c.t.Helper()
	c.launch(ordinals...)
	c.awaitProbes(ordinals...)
}

func (c *cluster) awaitProbes(ordinals ...int) {
	c.t.Helper()
	container := &c.set.Spec.Template.Spec.Containers[0]
	for _, i := range ordinals {
		for _, probe := range []probe{container.Liveness, container.Readiness} {
			wait.For(c.t, wait.Timeout, probe.Get.Path, func() (string, bool) {
				if c.pods[i].Exited() {
					c.t.Fatalf("pod %d has exited", i)
				}
				return c.get(c.pods[i], probe.Get.Path, "", "")
			})
		}
	}
}

// get makes a request to the console's port, and reports whether it succeeded.
func (c *cluster) get(p *pod, path, user, password string) (string, bool) {
	scheme := strings.ToLower(c.set.Spec.Template.Spec.Containers[0].Liveness.Get.Scheme)
	r, err := http.NewRequestWithContext(c.t.Context(), http.MethodGet,
		scheme+"://"+p.ip+":8161"+path, nil)
	must.OK(c.t, err)
	if user != "" {
		r.SetBasicAuth(user, password)
	}
	config := c.clientTLS()
	config.ServerName = p.name + "." + podDomain
	response, err := (&http.Transport{TLSClientConfig: config, DisableKeepAlives: true}).RoundTrip(r)
	if err != nil {
		return err.Error(), false
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	return string(body), err == nil && response.StatusCode == http.StatusOK
}

// clientTLS trusts the cluster's authority, and the one that the chart has generated.
func (c *cluster) clientTLS() *tls.Config {
	config := c.ca.ClientConfig(c.ca.Issue("CN=app"))
	config.RootCAs.AppendCertsFromPEM([]byte(c.secrets[name+"-tls"]["ca.crt"]))
	return config
}

// running returns the pods that have not exited, the highest ordinal first. c.mu must be held.
func (c *cluster) running() (pods []*pod) {
	for _, i := range slices.Backward(slices.Sorted(maps.Keys(c.pods))) {
		if p := c.pods[i]; p.Container == nil || !p.Exited() {
			pods = append(pods, p)
		}
	}
	return pods
}

// endpoints returns the addresses of the pods that the Service for clients selects.
func (c *cluster) endpoints() (ips []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, p := range c.running() {
		selected := true
		for label, value := range c.objects["Service/"+name].Spec.Selector {
			selected = selected && p.labels[label] == value.Value
		}
		if selected {
			ips = append(ips, p.ip)
		}
	}
	return ips
}

// session connects a failover: client to the Service. It reaches the pod with the given ordinal if
// that accepts it, and otherwise the highest one that does.
func (c *cluster) session(ordinal int, password string, options ...client.Option) *client.Session {
	c.t.Helper()
	dial := func(ctx context.Context, address string) (conn net.Conn, err error) {
		_, port, _ := net.SplitHostPort(address)
		ips := c.endpoints()
		if i := slices.Index(ips, fmt.Sprint("127.0.1.", ordinal+1)); i > 0 {
			ips[0], ips[i] = ips[i], ips[0]
		}
		err = errors.New("the Service has no endpoint")
		for _, ip := range ips {
			if conn, err = new(net.Dialer).DialContext(ctx, "tcp", ip+":"+port); err == nil {
				break
			}
		}
		return conn, err
	}
	scheme := "tcp"
	if c.set.Spec.Template.Spec.Containers[0].Liveness.Get.Scheme == "HTTPS" {
		scheme = "ssl"
		options = append(options, client.WithTLS(c.clientTLS()))
	}
	ctx, cancel := context.WithTimeout(c.t.Context(), wait.Timeout)
	defer cancel()
	conn, err := client.Dial(ctx, "failover:("+scheme+"://"+service+":61616)?maxReconnectDelay=200",
		append([]client.Option{client.WithDialer(dial), client.WithLogin("app", password)},
			options...)...)
	must.OK(c.t, err)
	c.t.Cleanup(func() { _ = conn.Close(c.t.Context()) }) // the context has ended: it does not wait
	session, err := conn.Session(ctx, client.AutoAck)
	must.OK(c.t, err)
	return session
}

var apiPath = regexp.MustCompile(`^/(?:api|apis/apps)/v1/namespaces/` + namespace +
	`/(\w+)/([\w-]+)(/scale)?$`)

// serveAPI answers the requests that the chart's Role allows.
func (c *cluster) serveAPI(w http.ResponseWriter, r *http.Request) {
	c.mu.Lock()
	defer c.mu.Unlock()
	path, allowed := apiPath.FindStringSubmatch(r.URL.Path), false
	for _, rule := range c.objects["Role/"+name].Rules {
		allowed = allowed || path != nil && slices.Contains(rule.Resources, path[1]+path[3]) &&
			slices.Contains(rule.ResourceNames, path[2]) &&
			slices.Contains(rule.Verbs, strings.ToLower(r.Method))
	}
	switch {
	case !allowed || r.Header.Get("Authorization") != "Bearer "+token:
		c.t.Errorf("the Role does not allow %s %s", r.Method, r.URL)
		w.WriteHeader(http.StatusForbidden)
	case r.Method == http.MethodGet:
		_, _ = fmt.Fprintf(w, `{"kind": "Scale", "spec": {"replicas": %d}}`, c.replicas)
	default:
		var patch struct {
			Metadata struct{ Labels map[string]string }
		}
		if json.NewDecoder(r.Body).Decode(&patch) != nil {
			w.WriteHeader(http.StatusBadRequest)
		}
		for _, p := range c.pods {
			if p.name == path[2] {
				maps.Copy(p.labels, patch.Metadata.Labels)
			}
		}
	}
}

// serveDNS has the records of the headless Service: an address for each pod, and its named ports.
func (c *cluster) serveDNS(socket net.PacketConn) {
	for buffer := make([]byte, 1500); ; {
		n, from, err := socket.ReadFrom(buffer)
		if err != nil {
			return
		}
		var m dnsmessage.Message
		if m.Unpack(buffer[:n]) != nil || len(m.Questions) != 1 {
			continue
		}
		m.Response, m.Authoritative, m.Additionals, m.Answers = true, true, nil, c.records(m.Questions[0])
		if answer, err := m.Pack(); err == nil {
			_, _ = socket.WriteTo(answer, from) // the resolver asks again
		}
	}
}

func (c *cluster) records(q dnsmessage.Question) (records []dnsmessage.Resource) {
	c.mu.Lock()
	defer c.mu.Unlock()
	add := func(kind dnsmessage.Type, name string, body dnsmessage.ResourceBody) {
		if q.Type == kind && q.Name.String() == name {
			records = append(records, dnsmessage.Resource{Body: body,
				Header: dnsmessage.ResourceHeader{Name: q.Name, Class: q.Class}})
		}
	}
	for _, p := range c.running() {
		host := p.name + "." + podDomain + "."
		add(dnsmessage.TypeA, host, &dnsmessage.AResource{A: [4]byte(net.ParseIP(p.ip).To4())})
		for _, port := range c.objects["Service/"+name+"-pods"].Spec.Ports {
			add(dnsmessage.TypeSRV, "_"+port.Name+"._tcp."+podDomain+".",
				&dnsmessage.SRVResource{Port: port.Port, Target: dnsmessage.MustNewName(host)})
		}
	}
	return records
}
