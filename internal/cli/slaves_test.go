package cli

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"hopwire/internal/manage"
	"hopwire/test/interop/broker"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

const groupToken = "the-token-of-the-group"

// api makes a request to a member's HTTP port. A body makes it a POST.
func (m groupMember) api(t *testing.T, user, path, body string) (status int, answer string) {
	t.Helper()
	method := http.MethodGet
	if body != "" {
		method = http.MethodPost
	}
	r := must.Get(http.NewRequestWithContext(t.Context(), method,
		strings.TrimPrefix(m.url, "--url=")+path, strings.NewReader(body)))(t)
	r.Header.Set("Content-Type", "application/json")
	r.Header.Set("Hopwire-Origin", "socket") // a client's word for it must not count
	r.Header.Set("Hopwire-Operator", "impostor")
	if user != "" {
		r.SetBasicAuth(user, "hunter22")
	}
	resp, err := http.DefaultClient.Do(r)
	if err != nil { // the member is starting again after an election
		return 0, err.Error()
	}
	defer resp.Body.Close()
	text, _ := io.ReadAll(resp.Body) // a part does not match
	return resp.StatusCode, string(text)
}

// slaves asks whichever voter is a slave at the time.
type slaves struct {
	t     *testing.T
	group []groupMember
	dead  string // the address of a member that does not run
}

func (s slaves) one() groupMember {
	voters := votersOf(s.t, s.group)[1:]
	return voters[slices.IndexFunc(voters, func(m groupMember) bool { return m.address != s.dead })]
}

func (s slaves) command(code int, pattern string, args ...string) {
	s.t.Helper()
	repeatUntil(s.t, code, pattern, func() []string {
		return slices.Concat(args, []string{"--data-dir", s.one().Dir()})
	})
}

func (s slaves) remote(code int, pattern, user string, args ...string) {
	s.t.Helper()
	repeatUntil(s.t, code, pattern, func() []string {
		return slices.Concat(args, []string{s.one().url, "--user", user})
	})
}

func (s slaves) api(status int, pattern, user, path, body string) {
	s.t.Helper()
	wait.For(s.t, wait.Timeout, path+": "+pattern, func() (string, bool) {
		got, answer := s.one().api(s.t, user, path, body)
		return http.StatusText(got) + ": " + answer,
			got == status && regexp.MustCompile(pattern).MatchString(answer)
	})
}

func TestASlaveAnswersForItsMasterWithTheSamePermissions(t *testing.T) {
	need.Slow(t)
	t.Setenv("TMPDIR", need.ShortDir(t))
	group := newGroupWith(t, `securityToken="`+groupToken+`"`)
	s := slaves{t: t, group: group[:3]}
	for _, m := range s.group {
		m.Launch()
	}
	repeatUntil(t, exitDone, `sent 1 `, func() []string {
		return []string{"producer", "--brokerUrl=" + votersOf(t, s.group)[0].URL(), "--messageCount=1",
			"q"}
	})
	s.askAll()
	s.backUpBesideConsoles()
	s.refuseAll()
	s.refuseWithoutLogin(group[3])

	s.remote(exitDone, `paused`, "operator", "pause", "q")
	if !slices.ContainsFunc(s.group, func(m groupMember) bool {
		return m.LogHas("user operator, HTTP client 127.0.0.1, through member 127.0.0.1:")
	}) {
		t.Error("no master has logged the operator and the slave")
	}
	s.command(exitDone, `is the master now`, "members", "transfer")

	master := votersOf(t, s.group)[0]
	master.Kill9()
	s.dead = master.address
	s.askAll()
	s.command(exitDone, `warning: member `+master.address, "health")
	s.api(http.StatusOK, ``, "operator", "/api/v1/destinations/purge",
		`{"name":"q"}`)
	s.command(exitDone, `^ *queue://q +0 `, "list", "queues")
	s.askNetwork()
	for _, m := range s.group {
		if m.LogHas("impostor") || m.LogHas("hunter22") || m.LogHas(groupToken) {
			t.Errorf("the log has a secret, or an operator that a client has named:\n%s", m.Log(50))
		}
	}
}

func (s slaves) askAll() {
	s.t.Helper()
	s.command(exitDone, `^ *queue://q +[1-9]`, "list", "queues")
	s.command(exitDone, `NO_CONSUMER`, "explain", "q")
	s.command(exitUsage, `\(0 of [1-9]\d* message.*no terminal`, "purge", "q", "--selector", "n = 0")
	s.command(exitDone, `\AOn broker g: .*\bq\b`, "explain")
	s.command(exitDone, `waiting: this member is a slave.*  master  .*\bq\b`, "status")
	s.command(exitDone, `0 prepared transactions`, "transactions")
	s.command(exitDone, `^broker g at 127`, "history")
	s.command(exitDone, `backed up [1-9]`, "backup", filepath.Join(s.t.TempDir(), "socket.backup"))
	s.remote(exitDone, `backed up [1-9]`, "operator", "backup",
		filepath.Join(s.t.TempDir(), "http.backup"))
	s.remote(exitDone, `^ *queue://q +[1-9]`, "viewer", "list", "queues")
	// Two slaves are one broker.
	repeatUntil(s.t, exitDone, `\Abroker g  queues: 1\n[^\n]*\n[^\n]*\n\z`, func() []string {
		voters := votersOf(s.t, s.group)
		if s.dead != "" {
			voters = []groupMember{{}, s.one(), s.one()}
		}
		return []string{"list", "queues", "--user=viewer", voters[1].url, voters[2].url}
	})
	s.api(http.StatusOK, `queue://q"`, "viewer", "/api/v1/destinations", "")
	s.api(http.StatusOK, `"role":"master","master"`, "viewer", "/api/v1/overview?master=true", "")

	// These stay about the slave.
	s.api(http.StatusOK, `"waitKind":"master"`, "viewer", "/api/v1/overview", "")
	s.api(http.StatusOK, `hopwire_slave\S* 1`, "viewer", "/metrics", "")
	s.command(exitDone, `is healthy.*queue://q`, "health") // with the master's findings
	wait.Sparingly(s.t, wait.Timeout, "a slave's status with its master's", func() (string, bool) {
		out, _ := play(s.t, "status", "--json", "--data-dir", s.one().Dir())
		var all []statusWithMaster
		return out, json.Unmarshal([]byte(out), &all) == nil && len(all) == 1 &&
			all[0].WaitKind == manage.WaitsForMaster && all[0].Master != nil
	})
}

func (s slaves) refuseAll() {
	s.t.Helper()
	s.remote(exitFailed, `read-only`, "viewer", "purge", "q", "--force")
	s.remote(exitFailed, `read-only`, "viewer", "members", "transfer")
	s.remote(exitFailed, `read-only`, "viewer", "backup", filepath.Join(s.t.TempDir(), "no.backup"))
	s.api(http.StatusForbidden, `read-only`, "viewer", "/api/v1/destinations/purge", `{"name":"q"}`)
	s.api(http.StatusUnauthorized, ``, "", "/api/v1/destinations", "")
	s.api(http.StatusForbidden, `cannot be added over HTTP`, "operator",
		"/api/control/master/connector?action=add&what=x", "{}")
	s.api(http.StatusNotFound, ``, "operator", "/api/control/master/stop", "{}")
}

// refuseWithoutLogin checks that a member's open HTTP port is no way around the master's login.
func (s slaves) refuseWithoutLogin(learner groupMember) {
	s.t.Helper()
	repeatUntil(s.t, exitDone, learner.address+` +learner`, func() []string {
		play(s.t, "members", "add", "--learner", learner.address, "--data-dir", s.one().Dir())
		return []string{"members"}
	})
	learner.Launch()
	repeatUntil(s.t, exitFailed, `the master's HTTP port needs a login`,
		always("list", "queues", learner.url))
	repeatUntil(s.t, exitDone, `^ *queue://q `, always("list", "queues", "--data-dir", learner.Dir()))
	learner.Stop()
}

// backUpBesideConsoles takes all of a slave's places for streams.
func (s slaves) backUpBesideConsoles() {
	ctx, cancel := context.WithCancel(s.t.Context())
	defer cancel()
	slave := s.one()
	for range 32 {
		r := must.Get(http.NewRequestWithContext(ctx, http.MethodGet,
			strings.TrimPrefix(slave.url, "--url=")+"/api/v1/stream?master=true", http.NoBody))(s.t)
		r.SetBasicAuth("viewer", "hunter22")
		wait.For(s.t, wait.Timeout, "a stream", func() (string, bool) {
			resp, err := http.DefaultClient.Do(r)
			if err != nil {
				return err.Error(), false
			}
			s.t.Cleanup(func() { resp.Body.Close() })
			return resp.Status, resp.StatusCode == http.StatusOK
		})
	}
	repeatUntil(s.t, exitDone, `1 message`, func() []string {
		return []string{"backup", filepath.Join(s.t.TempDir(), "b"), slave.url, "--user", "operator"}
	})
}

func TestASlaveOfASharedStoreGivesNoAllClear(t *testing.T) {
	t.Parallel()
	master := broker.Start(t, broker.Hopwire, broker.Options{Name: "m", Persistent: true})
	file := must.Get(os.ReadFile(filepath.Join(master.Dir(), "activemq.xml")))(t)
	slave := broker.New(t, broker.Hopwire, broker.Options{Name: "m", Config: string(file)})
	slave.Launch()
	alone := fmt.Sprint("--pid=", slave.PID())
	repeatUntil(t, exitDone, `\AOn broker m: 1 notice.*is a slave, so it knows nothing`,
		always("explain", alone))
	expect(t, exitUnavailable, `cannot ask its master`, "list", "queues", alone)
	expect(t, exitDone, `prepared transactions unknown`, "transactions", alone)
	expect(t, exitDone, `its queues and bridges are unknown`, "map", alone)
	if out, _ := play(t, "explain"); strings.Contains(out, "is a slave") {
		t.Errorf("explain beside the master = %q, want no word of the slave", out)
	}
}
