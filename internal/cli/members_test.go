package cli

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"hopwire/internal/cli/members"
	"hopwire/internal/manage"
	"hopwire/test/interop/broker"
	"hopwire/test/kit/certs"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

// slowWrites matches the lines about slow disks, which are true on a busy machine, and then stay
// for minutes.
const slowWrites = `(  [^\n]*: a write takes [^\n]*\n)*`

// groupMember is a process of a replicated store.
type groupMember struct {
	*broker.Broker
	address, url string
}

// newGroup prepares three voters and a learner. Only the learner's own file has it.
// The group has no securityToken, and the learner's HTTP port no login.
func newGroup(t *testing.T) []groupMember { return newGroupWith(t, "") }

// newGroupWith is newGroup with more attributes of <replicatedStore>.
func newGroupWith(t *testing.T, attributes string) (group []groupMember) {
	users := certs.File(t, "users", []byte("operator: hunter22, admin\nviewer: hunter22, user\n"))
	t.Setenv("HOPWIRE_PASSWORD", "hunter22")
	var addresses []string
	for range 4 {
		addresses = append(addresses, fmt.Sprint("127.0.0.1:", broker.FreePort(t)))
	}
	for i, address := range addresses {
		http, learners := fmt.Sprint("127.0.0.1:", broker.FreePort(t)), ""
		flags := []string{"--http", http}
		if i == 3 {
			learners = `learners="` + address + `"`
		} else {
			flags = append(flags, "--http-users", users)
		}
		text := fmt.Sprintf(`<broker xmlns="http://activemq.apache.org/schema/core" brokerName="g"
			dataDirectory="{data}"><persistenceAdapter><replicatedStore directory="{data}/store" bind="%s"
			members="%s" %s/></persistenceAdapter><transportConnectors>
			<transportConnector uri="tcp://127.0.0.1:{port}"/></transportConnectors></broker>`, address,
			strings.Join(addresses[:3], ","), learners+" "+attributes)
		group = append(group, groupMember{broker.New(t, broker.Hopwire, broker.Options{Name: "g",
			Config: text, Flags: flags}), address, "--url=http://" + http})
	}
	return group
}

// repeatUntil repeats a command until it has the result. On a busy machine a group may be electing
// a master at any time, so args is called for each try.
func repeatUntil(t *testing.T, code int, pattern string, args func() []string) {
	t.Helper()
	what := fmt.Sprint("exit code ", code, " and ", pattern)
	wait.Sparingly(t, wait.Timeout, what, func() (string, bool) {
		out, got := play(t, args()...)
		return out, got == code && regexp.MustCompile(`(?ms)`+pattern).MatchString(out)
	})
}

func always(args ...string) func() []string { return func() []string { return args } }

// votersOf waits for a master, and returns it before the other voters.
func votersOf(t *testing.T, group []groupMember) (voters []groupMember) {
	t.Helper()
	wait.Sparingly(t, wait.Timeout, "a master", func() (string, bool) {
		out, _ := play(t, "members", "--json")
		var views []members.View
		if json.Unmarshal([]byte(out), &views) != nil || len(views) == 0 ||
			views[0].Role != manage.RoleMaster {
			return out, false
		}
		i := slices.IndexFunc(group, func(m groupMember) bool { return m.address == views[0].Master })
		voters = slices.Concat(group[i:3], group[:i])
		return out, true
	})
	return voters
}

func TestAnOperatorSeesAndChangesAGroup(t *testing.T) {
	need.Slow(t)
	t.Setenv("TMPDIR", need.ShortDir(t))
	group := newGroup(t)
	group[0].Launch()
	repeatUntil(t, exitFailed, `is not healthy\n  store: the group cannot be formed until`,
		always("health"))
	expect(t, exitFailed, `it has not started`, "health", "--probe", "ready")
	expect(t, exitDone, `is healthy`, "health", "--probe", "live")
	group[1].Launch()
	group[2].Launch()
	repeatUntil(t, exitDone, `\Abroker g  term \d+  1 voter may fail [^\n]*\n  member +role[^\n]*\n`+
		`(  127[^\n]* (master|slave) +ok +\d+ +\d[^\n]*\n){3}`+slowWrites+`\z`, always("members"))
	repeatUntil(t, exitDone, `\A(broker g at [^\n]* is healthy\n`+slowWrites+`){3}\z`,
		always("health"))
	repeatUntil(t, exitDone, `^  member [^\n]*  master  3 of 3 members ok`, always("status"))
	askSlaveAndViewer(t, group)
	transferTwice(t, group)
	addAndRemoveLearner(t, group[3])
	loseMajority(t, group)
}

func askSlaveAndViewer(t *testing.T, group []groupMember) {
	for _, args := range [][]string{{"members", "transfer"}, {"explain", "q"}, {"explain", ">"},
		{"purge", "q", "--force"}, {"transactions"}} {
		repeatUntil(t, exitUnavailable, `is a slave, and the master is 127.* no securityToken`,
			func() []string { return append(args, "--data-dir", votersOf(t, group)[1].Dir()) })
	}
	repeatUntil(t, exitDone, `the master's findings are unknown: .* no securityToken`,
		func() []string { return []string{"explain", "--data-dir", votersOf(t, group)[1].Dir()} })
	repeatUntil(t, exitDone, ` master +ok`, always("members", group[0].url, "--user=viewer"))
	repeatUntil(t, exitFailed, `read-only`,
		always("members", "transfer", group[0].url, "--user=viewer"))
	repeatUntil(t, exitFailed, `is not a member`, always("members", "remove", "127.0.0.1:1"))
	repeatUntil(t, exitFailed, `is on loopback`, always("members", "add", "member.invalid"))
}

// transferTwice hands over by the control socket and by HTTP.
func transferTwice(t *testing.T, group []groupMember) {
	var from, to groupMember
	repeatUntil(t, exitDone, `is the master now`, func() []string {
		voters := votersOf(t, group)
		from, to = voters[0], voters[2]
		return []string{"members", "transfer", "tcp://" + to.address}
	})
	if !from.LogHas("operator action", "members transfer "+to.address) || from.LogHas("store failed") {
		t.Errorf("the log of the old master:\n%s", from.Log(50))
	}
	// A slave shows the history too, which includes its own time as the master.
	repeatUntil(t, exitDone, `operator action +members transfer `+to.address+`.*broker stopped`,
		always("history", "--data-dir", from.Dir()))
	repeatUntil(t, exitDone, `  failover `, always("history", "--data-dir", to.Dir()))
	repeatUntil(t, exitDone, `\Abroker g pid \d+ .*^broker g pid `, always("history"))
	repeatUntil(t, exitDone, `is the master now`, func() []string {
		return []string{"members", "transfer", votersOf(t, group)[0].url, "--user=operator"}
	})
}

func addAndRemoveLearner(t *testing.T, m groupMember) {
	// change makes a change until the list shows it, because its answer may get lost in an election.
	change := func(want string, args ...string) {
		t.Helper()
		repeatUntil(t, exitDone, want, func() []string {
			play(t, args...)
			return []string{"members"}
		})
	}
	change(m.address+` +learner +unreachable +- +- +-\n`, "members", "add", "--learner", m.address)
	m.Launch()
	repeatUntil(t, exitDone, m.address+` +learner +ok`, always("members"))
	repeatUntil(t, exitDone, `stopped`, always("stop", "--data-dir", m.Dir()))
	repeatUntil(t, exitDone, `warning: member `+m.address+` has not been heard for`, always("health"))
	change(m.address+` +joining +unreachable`, "members", "promote", m.address)
	change(`behind\n([^\n]* ok [^\n]*\n){3}`+slowWrites+`\z`, "members", "remove", m.address)
}

func loseMajority(t *testing.T, group []groupMember) {
	voters := votersOf(t, group)
	voters[1].Kill9()
	repeatUntil(t, exitDone, `warning: if one more voter fails`, always("health"))
	voters[2].Kill9()
	const why = `nothing is confirmed \(NO_MAJORITY\): only 1 of 3 voters`
	repeatUntil(t, exitDone, `waiting: `+why, always("status"))
	repeatUntil(t, exitFailed, `store: `+why, always("health"))
	repeatUntil(t, exitUnavailable, why, always("explain", "q"))
	if m := voters[0]; !m.LogHas("not the master any more") || m.LogHas("level=ERROR") {
		t.Errorf("the log of the old master:\n%s", m.Log(50))
	}
	voters[1].Launch()
	repeatUntil(t, exitDone, `\A(broker g at [^\n]* is healthy\n(  warning[^\n]*\n)+){2}\z`,
		always("health"))
	repeatUntil(t, exitDone, `received 1 `, func() []string {
		at := "--brokerUrl=" + votersOf(t, group)[0].URL()
		play(t, "producer", at, "--messageCount=1", "q")
		return []string{"consumer", at, "--messageCount=1", "--wait=1s", "q"}
	})
}

func TestMembersRefusesArgumentsThatDoNotFit(t *testing.T) {
	t.Parallel()
	for args, want := range map[string]string{
		"add":                  "needs the member's HOST:PORT",
		"add http://a:1":       "do not use this scheme",
		"remove a:1 --learner": "--learner is for",
		"transfer --json":      "--json is for",
		"list a:1":             "takes no address",
		"switch":               "needs the member's HOST:PORT",
		"recover a:1":          "picks the best copy",
		"list --accept-loss":   "--accept-loss is for",
		"drop a:1":             "must be one of",
	} {
		expect(t, exitUsage, want, strings.Fields("members "+args)...)
	}
}

func TestTheReplicatedDemoLosesNoMessage(t *testing.T) {
	t.Parallel()
	need.Slow(t)
	out, err := broker.Command(t, "demo", "--replicated").CombinedOutput()
	want := `(?s)has taken over.*unreachable.*confirmed +\d{4,}\n.*lost +0\n +duplicated +0\n`
	if err != nil || !regexp.MustCompile(want).Match(out) {
		t.Errorf("%v\n%s", err, out)
	}
}
