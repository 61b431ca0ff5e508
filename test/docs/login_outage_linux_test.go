package docs

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"hopwire/internal/manage/operate"
	"hopwire/internal/server"
	"hopwire/test/interop/jms"
	"hopwire/test/kit/certs"
	"hopwire/test/kit/child"
	"hopwire/test/kit/inproc"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

// flakyService is a login service that allows all users except the retired ones.
type flakyService struct {
	realm string // a login.config that names the service
	down  atomic.Bool
	// sparesProton answers one request for the user proton although the service is down.
	sparesProton atomic.Bool
}

func startFlakyService(t *testing.T, host string) *flakyService {
	s := new(flakyService)
	service := httptest.NewUnstartedServer(s)
	must.OK(t, service.Listener.Close())
	service.Listener = must.Get(net.Listen("tcp", host+":0"))(t)
	service.Start()
	t.Cleanup(service.Close)
	s.realm = `activemq-domain { hopwire.HTTPLoginModule required url="` + service.URL + `"; };`
	return s
}

func (s *flakyService) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	user := r.PostFormValue("username")
	isSpared := user == "proton" && s.sparesProton.Swap(false)
	switch {
	case s.down.Load() && !isSpared:
		w.WriteHeader(http.StatusServiceUnavailable)
	case strings.HasPrefix(user, "retired"):
		fmt.Fprint(w, "deny")
	default:
		fmt.Fprint(w, "allow applications admins")
	}
}

// fleet is the clients of the programs in testdata.
type fleet struct {
	t      *testing.T
	users  []string // the valid ones
	output wait.Output
}

func (f *fleet) start(cmd *exec.Cmd) {
	cmd.Stdout = &f.output
	cmd.Stderr = &f.output
	f.t.Cleanup(child.Start(f.t, cmd).Kill)
}

func (f *fleet) addDevices(url, prefix string, valid, retired int) {
	cmd := exec.Command("node", "testdata/devices.cjs", url, prefix, fmt.Sprint(valid),
		fmt.Sprint(retired))
	cmd.Env = append(os.Environ(), "NODE_PATH="+filepath.Join(need.Node(f.t), "node_modules"))
	f.start(cmd)
	for i := range valid {
		f.users = append(f.users, fmt.Sprint(prefix, i))
	}
}

func (f *fleet) addPython(args ...string) {
	need.Python(f.t, "paho")
	need.Python(f.t, "stomp")
	args = append([]string{"testdata/reconnect.py"}, args...)
	f.start(exec.Command(need.Python(f.t, "proton"), args...))
	f.users = append(f.users, "proton", "paho", "stomp")
}

// awaitLogins waits until each valid user has logged in n times.
func (f *fleet) awaitLogins(n int) {
	f.t.Helper()
	wait.For(f.t, wait.Timeout, fmt.Sprint("login ", n, " of each client"), func() (string, bool) {
		out := f.output.String()
		var offline []string
		for _, user := range f.users {
			if strings.Count(out, "online "+user+"\n") < n {
				offline = append(offline, user)
			}
		}
		return fmt.Sprintf("offline: %v\n%s", offline, out[max(0, len(out)-1000):]), offline == nil
	})
}

func TestClientsReturnAfterAnOutageThatOutlastsTheHoldOfTheirLogins(t *testing.T) {
	need.Slow(t)
	t.Parallel()
	driver := jms.Start(t, jms.V6)
	service := startFlakyService(t, "127.0.0.1")
	service.down.Store(true)
	// AMQP has one check in SASL and one at the open frame. Proton is to meet the outage at each.
	service.sparesProton.Store(true)
	realm := certs.File(t, "login.config", []byte(service.realm))
	b := inproc.Start(t, `<broker xmlns="http://activemq.apache.org/schema/core" persistent="false">
		<plugins><jaasAuthenticationPlugin/></plugins><transportConnectors>
		<transportConnector uri="auto://127.0.0.1:0?connectionTimeout=1200&amp;reconnectLoginTimeout=0"/>
		<transportConnector uri="ws://127.0.0.1:0?connectionTimeout=1200"/>
		</transportConnectors></broker>`, server.Options{
		HTTP:    server.HTTPOptions{Address: "127.0.0.1:0", Realm: "activemq-domain"},
		Defines: map[string]string{"java.security.auth.login.config": realm}})
	_, address, _ := strings.Cut(b.Connectors()[0].Address, "://")
	host, port, _ := strings.Cut(address, ":")
	wantStatus := func(want int) {
		url := strings.Replace(b.HTTPURLs()[0], "://", "://ann:secret@", 1)
		response, err := http.Get(url + "api/v1/session")
		must.OK(t, err)
		defer response.Body.Close()
		if response.StatusCode != want {
			t.Errorf("the HTTP port answers %s, want %d", response.Status, want)
		}
	}
	wantStatus(http.StatusServiceUnavailable)

	clients := &fleet{t: t}
	clients.addDevices("mqtt://"+address, "device", 2, 0)
	clients.addDevices(b.Connectors()[1].Address, "browser", 2, 0)
	clients.addPython(host, port, port, port)
	java := make(chan error, 1)
	go func() {
		_, err := driver.Dial(jms.ConnectOptions{URL: "failover:(tcp://" + address + ")", User: "java",
			Password: "secret"})
		java <- err
	}()
	// A login counts when its hold begins and when it ends. So this awaits each client's third one.
	for _, user := range append([]string{"java"}, clients.users...) {
		finding := regexp.MustCompile(`could not be checked, ([5-9]|\d\d+) times.* of user ` + user +
			` .*the login service http.* status 503`)
		wait.For(t, wait.Timeout, "a finding like "+finding.String(), func() (string, bool) {
			var all strings.Builder
			attention := must.Get(b.Attention(t.Context(), operate.AttentionQuery{Local: true}))(t)
			for _, f := range attention.Findings {
				fmt.Fprintf(&all, "%+v\n", f)
			}
			return all.String() + clients.output.String(), finding.MatchString(all.String())
		})
	}

	service.down.Store(false)
	clients.awaitLogins(1)
	must.OK(t, <-java)
	wantStatus(http.StatusOK)
	for _, r := range must.Get(b.Status(t.Context()))(t).Reasons {
		if r.Reason == "LOGIN_REFUSED" || r.Reason == "LOGIN_THROTTLED" {
			t.Errorf("the outage has counted as %s", r.Reason)
		}
	}
}

func TestValidClientsSurviveAFailoverBehindHAProxyWhileTheLoginServiceIsDown(t *testing.T) {
	failOverDuringOutage(t, 5*time.Second)
}

func TestValidClientsSurviveAFailoverBehindHAProxyAndALongOutage(t *testing.T) {
	need.Soak(t)
	failOverDuringOutage(t, 70*time.Second)
}

// failOverDuringOutage kills the master while the login service is down. All clients have one
// address, as behind NAT, and 25 retired devices among them keep trying.
func failOverDuringOutage(t *testing.T, outage time.Duration) {
	need.HAProxy(t)
	need.Node(t)
	production, entered := newOperator(t, "--replicated")
	if !entered {
		return
	}
	o := nameGroup(production)
	service := startFlakyService(t, "192.0.2.100")
	must.OK(t, os.WriteFile(filepath.Join(o.dir, "prod/shared/login.config"), []byte(service.realm),
		0o644))
	users := regexp.MustCompile(`(?s)<simpleAuthenticationPlugin>.*</simpleAuthenticationPlugin>`)
	o.edit(users.FindString(o.file("shared/activemq.xml")), "<jaasAuthenticationPlugin/>")
	production.section("2. Start the brokers")
	defer o.shell("cat *.pid | xargs -r kill")
	o.startHAProxy()

	ca := filepath.Join(o.dir, "prod/applications/ca.pem")
	t.Setenv("NODE_EXTRA_CA_CERTS", ca)
	java := o.connectJava("&jms.useAsyncSend=true")
	const backlog = "mq.example.com:8161/api/v1/backlog?queue=jobs"
	java.Send("queue://jobs", 1, "x") // opens the producer, which would wait for a held login
	o.awaitAnswer(backlog, `"messages":1,`)
	clients := &fleet{t: t}
	clients.addPython("mq.example.com", "5671", "8883", "61614", ca)
	clients.addDevices("mqtts://mq.example.com:8883", "device", 60, 0)
	clients.awaitLogins(1)
	clients.addDevices("mqtts://mq.example.com:8883", "", 0, 25)
	// The address is the devices', and not the balancer's.
	o.await("grep -h LOGIN_REFUSED /mnt/hosts/*.log", `192\.0\.2\.100:`)
	master := o.shell("basename $(grep -l LOGIN_REFUSED /mnt/hosts/*.log | head -1) .log")

	resumed := java.Interrupted()
	service.down.Store(true)
	o.kill(strings.TrimSpace(master))
	// Asynchronous sends to the master that crashes can be lost, so these begin at the next one.
	o.await("grep -h LOGIN_UNAVAILABLE /mnt/hosts/*.log", "status 503")
	java.WaitResumed(resumed+1, wait.Timeout)
	end := time.Now().Add(outage)
	time.AfterFunc(outage, func() { service.down.Store(false) })
	const messages = 4000
	java.Put(jms.SendOptions{Dest: "queue://jobs", N: messages, Body: strings.Repeat("x", 2000),
		Blocked: wait.Timeout})

	clients.awaitLogins(2)
	t.Logf("all clients are back %.0f s after the service", time.Since(end).Seconds())
	o.awaitAnswer(backlog, fmt.Sprintf(`"messages":%d,`, 1+messages))
	if faults := java.Faults(); len(faults) > 0 {
		t.Errorf("the ExceptionListener has got %v, want nothing", faults)
	}
}
