package cli

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"

	"hopwire"
	"hopwire/test/interop/broker"
	"hopwire/test/kit/certs"
	"hopwire/test/kit/inproc"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

// remoteBroker starts a broker that only its HTTP port leads to. It returns the port's URL.
func remoteBroker(t *testing.T, o hopwire.HTTPOptions) (*hopwire.Broker, string, *wait.Output) {
	t.Helper()
	return remoteBrokerWith(t, o, loopbackAnyPort)
}

func remoteBrokerWith(t *testing.T, o hopwire.HTTPOptions, connectors string,
) (*hopwire.Broker, string, *wait.Output) {
	t.Helper()
	log := new(wait.Output)
	o.Address = "127.0.0.1:0"
	setup, err := hopwire.Parse("far.xml", `<broker brokerName="far" persistent="false"
		schedulerSupport="true">`+connectors+`</broker>`, hopwire.Options{HTTP: o, NoControl: true,
		AllowNewConnectors: true, Log: inproc.Log(log)})
	must.OK(t, err)
	b := inproc.Run(t, setup)
	return b, b.HTTPURLs()[0], log
}

const loopbackAnyPort = `<transportConnectors><transportConnector uri="tcp://127.0.0.1:0"/>
	</transportConnectors>`

func TestCommandsManageABrokerByItsURL(t *testing.T) {
	t.Setenv("TMPDIR", need.ShortDir(t))
	ca := certs.NewCA(t, "ca")
	b, url, log := remoteBroker(t, hopwire.HTTPOptions{
		Users:    simFile(t, "users", "ann: s3cret, admin\nbob: l00k, viewer\n"),
		KeyStore: certs.File(t, "k.pem", ca.Issue("CN=far", certs.Hosts("127.0.0.1")).PEM())})
	trust := "--ca=" + certs.File(t, "ca.pem", ca.CertificatePEM())
	as := func(login string) string { return "--url=" + strings.Replace(url, "//", "//"+login+"@", 1) }
	expect(t, exitUnavailable, `certificate.*--ca FILE`, "status", as("ann"))
	expect(t, exitFailed, `needs a login; give --user`, "status", "--url", url, trust)
	expect(t, exitFailed, `\Ahopwire: https://127[^@]*password is wrong\n\z`, "status", as("ann:no"),
		trust)
	expect(t, exitUnavailable, `expects TLS; use https://`, "status", "--url",
		strings.Replace(url, "https", "http", 1))

	t.Setenv("HOPWIRE_PASSWORD", "s3cret")
	at := "--brokerUrl=" + b.URL()
	expect(t, exitDone, `sent 3`, "producer", at, "--messageCount=3", "Q")
	expect(t, exitDone, `^broker far .*queue://Q`, "status", "--broker", url, "--user=ann", trust)
	expect(t, exitDone, `^broker far is healthy`, "health", as("ann"), trust)
	expect(t, exitDone, `NO_CONSUMER`, "explain", "Q", as("ann"), trust)
	expect(t, exitDone, `3 messages moved to queue://R`, "move", "Q", "R", as("ann"), trust)
	expect(t, exitDone, `sent 1`, "producer", at, "--messageCount=1",
		"--property=AMQ_SCHEDULED_DELAY:long=3600000", "Q")
	jobs, _ := play(t, "list", "jobs", as("ann"), trust)
	job := regexp.MustCompile(`ID:\S+`).FindString(jobs)
	expect(t, exitDone, `^broker far: deleted the job`, "remove-job", job, as("ann"), trust)
	expect(t, exitFailed, `no broker \(far\) has a job`, "remove-job", job, as("ann"), trust)
	expect(t, exitFailed, `cannot be added over HTTP`, "connector", "add",
		simFile(t, "c.xml", `<networkConnector name="n" uri="static:(tcp://127.0.0.1:1)"/>`),
		as("ann"), trust)

	reader := []string{as("bob"), trust, "--password-file", simFile(t, "p", "l00k\r\n")}
	expect(t, exitDone, `queue://R`, append([]string{"status"}, reader...)...)
	for _, change := range [][]string{{"purge", "-f", "R"}, {"move", "R", "Q"}, {"stop"}} {
		expect(t, exitFailed, `read-only`, append(change, reader...)...)
	}
	expect(t, exitDone, `^broker far stopped`, "stop", as("ann"), trust)
	if text := log.String(); !strings.Contains(text, `what=stop by="user ann, HTTP client 127.`) ||
		strings.Contains(text, "s3cret") {
		t.Errorf("the log is\n%s", text)
	}
}

func TestAWrongURLIsExplainedWithoutItsPassword(t *testing.T) {
	b, url, _ := remoteBroker(t, hopwire.HTTPOptions{})
	page := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = w.Write([]byte("<html>"))
	}))
	defer page.Close()
	other := httptest.NewServer(http.NotFoundHandler())
	defer other.Close()
	closed := fmt.Sprint("http://127.0.0.1:", broker.FreePort(t))
	for _, c := range []struct {
		url, want string
		code      int
	}{
		{page.URL, "is not the HTTP port of a Hopwire broker", exitUnavailable},
		{other.URL, "is not the HTTP port of a Hopwire broker (it answers 404", exitUnavailable},
		{strings.Replace(b.URL(), "tcp", "http", 1), "http://127.0.0.1:", exitUnavailable},
		{strings.Replace(url, "http", "https", 1), "no TLS, so use http://", exitUnavailable},
		{closed, "connection refused", exitUnavailable},
		{b.URL(), "that of its HTTP port", exitUsage},
		{"http://[", "that of its HTTP port", exitUsage},
		{"", "that of its HTTP port", exitUsage},
	} {
		out, code := play(t, "status", "--url="+strings.Replace(c.url, "//", "//ann:s3cret@", 1))
		if code != c.code || !strings.Contains(out, c.want) || strings.Contains(out, "s3cret") {
			t.Errorf("%s: exits with %d and prints %s", c.url, code, out)
		}
	}
	expect(t, exitUsage, `add --url`, "status", "--user=ann")
}
