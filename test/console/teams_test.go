package console

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

// guideBlock matches a fenced block of the guide.
var guideBlock = regexp.MustCompile("(?ms)^```(\\w+)\n(.*?)^```")

const (
	annPassword = "ann-of-the-shop"
	// foreignText is in every message of the other team.
	foreignText = "foreign-secret"
)

func TestATeamFollowsItsGuideOnASecuredMesh(t *testing.T) {
	guide := string(must.Get(os.ReadFile("../../docs/operating/teams.md"))(t))
	blocks := guideBlock.FindAllStringSubmatch(guide, -1)
	entries, user, policy := blocks[0][2], blocks[1][2], blocks[2][2]
	m := startSecuredMesh(t, 10, func(conf string) {
		const start, end = `<policyEntry queue=">"`, "/>\n"
		replaceIn(t, conf+"/activemq.xml", start,
			strings.TrimSuffix(policy, end)+` expireMessagesPeriod="200"`)
		replaceIn(t, conf+"/activemq.xml", "</authorizationEntries>", entries+"</authorizationEntries>")
		replaceIn(t, conf+"/console-users.properties", "\nadmin:",
			"\n"+strings.Replace(user, "PASSWORD", annPassword, 1)+
				"bob: "+annPassword+", hopwire-operator, shop, billing\nadmin:")
	})
	m.workForADay()

	output, began := "", time.Now()
	for _, block := range blocks[3:] {
		if block[1] == "sh" {
			output = m.shell(". admin/env.sh; HOPWIRE_USER=ann HOPWIRE_PASSWORD=" + annPassword + "\n" +
				block[2])
			continue
		}
		for line := range strings.Lines(block[2]) {
			if !strings.Contains(output, strings.TrimSpace(line)) || strings.Contains(output, foreignText) {
				t.Fatalf("the guide has %q, but the commands print:\n%s", line, output)
			}
		}
	}
	if took := time.Since(began); took < 1800*time.Millisecond {
		t.Errorf("20 messages were replayed at ten a second in %v", took)
	}
	m.awaitCount("orders.new", 20+3)
	m.awaitCount("ActiveMQ.DLQ", 2)

	m.fail(0, "orders.late", "order 9", 3)
	m.awaitCount("ActiveMQ.DLQ", 5)
	m.asApplication(0, "send billing.new '"+foreignText+" later' -p AMQ_SCHEDULED_DELAY:long=3600000")
	m.asApplication(0, "send billing.new refused -p AMQ_SCHEDULED_DELAY="+foreignText+" || true")
	users := func(host int) string {
		return filepath.Join(m.dir, m.hosts[host], "conf", "console-users.properties")
	}
	runSteps(t, "teams.js", map[string]string{"console": m.console + "/", "password": annPassword,
		"other": m.hosts[1], "users": users(0), "otherUsers": users(1)})
	m.awaitCount("ActiveMQ.DLQ", 2)
}

func replaceIn(t *testing.T, path, old, with string) {
	t.Helper()
	text := string(must.Get(os.ReadFile(path))(t))
	if !strings.Contains(text, old) {
		t.Fatalf("%s lacks %q", path, old)
	}
	must.OK(t, os.WriteFile(path, []byte(strings.Replace(text, old, with, 1)), 0o600))
}

// shell runs commands in the directory of hopwire init.
func (m *securedMesh) shell(commands string) string {
	m.t.Helper()
	binary := m.command().Path
	cmd := exec.CommandContext(m.t.Context(), "bash", "-ec",
		fmt.Sprintf("hopwire() { %q \"$@\"; }\n%s", binary, commands))
	cmd.Dir = m.dir
	cmd.Env = m.command().Env
	out, err := cmd.CombinedOutput()
	if err != nil {
		m.t.Fatalf("%s: %v\n%s", commands, err, out)
	}
	return string(out)
}

// asApplication runs a client's command on one host.
func (m *securedMesh) asApplication(host int, command string) {
	m.t.Helper()
	m.shell(fmt.Sprintf(". %s; HOPWIRE_BROKER_URL=ssl://%s:61617\nhopwire %s",
		filepath.Join("applications", "env.sh"), m.hosts[host], command))
}

// workForADay has 20 orders consumed on both hosts, and leaves dead letters of two teams.
func (m *securedMesh) workForADay() {
	m.asApplication(0, "producer orders.new --message 'order 1' --messageCount 12")
	m.asApplication(0, "consumer orders.new --limit 12 --clientId clerk")
	m.asApplication(0, "producer orders.new --message 'order 2' --messageCount 7")
	m.asApplication(0, "send orders.new 'order 4711'")
	m.asApplication(1, "consumer orders.new --limit 8 --clientId packer")
	m.asApplication(0, "send billing.new '"+foreignText+" 4711'")
	m.asApplication(1, "consumer billing.new --limit 1")
	m.asApplication(0, "send billing.new '"+foreignText+" waits'")
	m.fail(0, "orders.new", "order 3", 2)
	m.fail(1, "orders.new", "order 4", 1)
	m.fail(0, "billing.late", foreignText+" 4711", 2)
	m.awaitCount("ActiveMQ.DLQ", 5)
}

// fail sends messages that expire at once, and so become dead letters.
func (m *securedMesh) fail(host int, queue, text string, n int) {
	m.asApplication(host, fmt.Sprintf("producer %s --message '%s' --messageCount %d --msgTTL 1", queue,
		text, n))
}

// awaitCount waits until an administrator counts n messages in a queue.
func (m *securedMesh) awaitCount(queue string, n int) {
	m.t.Helper()
	wait.Sparingly(m.t, wait.Timeout, fmt.Sprint(n, " messages in ", queue), func() (string, bool) {
		out := m.shell(". admin/env.sh; hopwire browse --all-brokers --count " + queue + " || true")
		lines := strings.Split(strings.TrimSpace(out), "\n")
		return out, strings.Contains(lines[len(lines)-1], fmt.Sprintf(": %d messages", n))
	})
}
