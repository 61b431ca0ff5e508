package cli

import (
	"archive/zip"
	"compress/gzip"
	"fmt"
	"io"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"

	"hopwire"
	"hopwire/test/kit/certs"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

// unpack returns the files of a report by their base names, with the profiles decompressed. It
// fails the test if a file has one of the secrets.
func unpack(t *testing.T, file string, secrets ...string) map[string][]string {
	t.Helper()
	archive := must.Get(zip.OpenReader(file))(t)
	defer archive.Close()
	files := map[string][]string{}
	for _, f := range archive.File {
		var r io.Reader = must.Get(f.Open())(t)
		if path.Ext(f.Name) == ".pprof" {
			r = must.Get(gzip.NewReader(r))(t)
		}
		text := string(must.Get(io.ReadAll(r))(t))
		for _, secret := range secrets {
			if strings.Contains(text, secret) {
				t.Errorf("%s has the secret %q:\n%s", f.Name, secret, text)
			}
		}
		files[path.Base(f.Name)] = append(files[path.Base(f.Name)], text)
	}
	return files
}

func TestAReportNeedsAnAdministratorAndHasNoSecret(t *testing.T) {
	t.Setenv("HOPWIRE_PASSWORD", "PLANTED1")
	t.Setenv("APP_LOGIN", "PLANTED2")
	users := certs.File(t, "users", []byte("operator: PLANTED1, admin\nviewer: PLANTED1, user\n"))
	b, url, _ := remoteBrokerWith(t, hopwire.HTTPOptions{Users: users}, loopbackAnyPort+`
		<plugins><loggingBrokerPlugin logAll="true"/><simpleAuthenticationPlugin><users>
		<authenticationUser username="app" password="${APP_LOGIN}" groups="apps"/>
		</users></simpleAuthenticationPlugin></plugins>
		<networkConnectors><networkConnector userName="app" password="PLANTED3" autoStart="false"
		remoteUserName="app" remotePassword="PLANTED4"
		uri="static:(tcp://127.0.0.1:1?jms.password=PLANTED5&amp;soTimeout=4711)"/></networkConnectors>`)
	send := []string{"send", "--brokerUrl=" + b.Connectors()[0].Address, "--user=app", "q", "PLANTED6"}
	expect(t, exitDone, ``, append(send, "--password=PLANTED2")...)
	expect(t, exitFailed, `password`, append(send, "--password=PLANTED7")...)

	file := filepath.Join(t.TempDir(), "report.zip")
	expect(t, exitFailed, `needs a login`, "report", file, "--url", url)
	expect(t, exitFailed, `read-only`, "report", file, "--url", url, "--user=viewer")
	expect(t, exitUsage, `from 0 to 1m`, "report", file, "--cpu=2m")
	if left := must.Get(os.ReadDir(filepath.Dir(file)))(t); len(left) > 0 {
		t.Errorf("the refused reports have left %v", left)
	}
	expect(t, exitDone, `\Awrote the report of 1 broker to `, "report", file, "--url", url,
		"--user=operator", "--cpu=10ms")
	expect(t, exitUsage, `exists; name another file`, "report", file)

	files := unpack(t, file, "PLANTED")
	for name, want := range map[string]string{"summary.txt": about(), "status.json": "queue://q",
		"process.json": "/gc/heap/live:bytes", "findings.json": "LOGIN_REFUSED",
		"history.json": "brokerStarted", "log.txt": "connection refused",
		"settings.txt": "soTimeout=4711", "options.txt": "AllowNewConnectors = true",
		"goroutines.txt": "loop.(*Loop).Run", "heap.pprof": "inuse_space", "cpu.pprof": "nanoseconds"} {
		if len(files[name]) != 1 || !strings.Contains(files[name][0], want) {
			t.Errorf("%s = %.2000q, want one file with %q", name, files[name], want)
		}
	}
}

func TestAnyMemberReportsOnItsWholeGroupAlsoWithoutAMaster(t *testing.T) {
	need.Slow(t)
	t.Setenv("TMPDIR", need.ShortDir(t))
	group := newGroupWith(t, `securityToken="`+groupToken+`"`)
	reportOf := func(members int, missing string, flags ...string) {
		t.Helper()
		var file string
		pattern := fmt.Sprintf(`\A%swrote the report of %d broker`, missing, members)
		repeatUntil(t, exitDone, pattern, func() []string {
			file = filepath.Join(t.TempDir(), "report.zip")
			return append([]string{"report", file, "--cpu=10ms"}, flags...)
		})
		files := unpack(t, file, groupToken, "hunter22")
		for _, m := range group[:3][:members] {
			own := `bind = "` + m.address
			if members > 1 && strings.Count(strings.Join(files["settings.txt"], ""), own) != 1 {
				t.Errorf("settings = %q, want those of %s once", files["settings.txt"], m.address)
			}
		}
		if got := len(files["cpu.pprof"]); got != members {
			t.Errorf("the report has %d CPU profiles, want %d", got, members)
		}
	}
	// A new group elects no master until all its voters have met.
	group[0].Launch()
	group[1].Launch()
	reportOf(2, `missing: g at `+group[2].address+`: [^\n]*\n`, "--data-dir", group[0].Dir())

	group[2].Launch()
	for _, m := range votersOf(t, group)[:2] {
		reportOf(3, "", "--data-dir", m.Dir())
		reportOf(3, "", m.url, "--user=operator")
		repeatUntil(t, exitFailed, `read-only`, always("report", "-", m.url, "--user=viewer"))
	}
	reportOf(3, "")
	wait.For(t, wait.Timeout, "the refusal of an address that is no member's", func() (string, bool) {
		status, answer := group[0].api(t, "operator",
			"/api/control/report?cpu=0s&member="+group[3].address, "{}")
		return answer, status == http.StatusNotFound && strings.Contains(answer, "is not a member")
	})

	// The learner's HTTP port has no login, and must not open the way to the voters.
	group[3].Launch()
	reportOf(1, `(missing: [^\n]*needs a login[^\n]*\n){3}`, group[3].url)
}
