package console

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"hopwire/internal/cli/cluster"
	"hopwire/test/interop/broker"
	"hopwire/test/kit/child"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

func TestActionsAreExactOnAMeshOfInit(t *testing.T) {
	need.Slow(t)
	need.Chromium(t)
	need.Linux(t)
	// The files have fixed ports, so each process of tests takes loopback addresses of its own.
	subnet := fmt.Sprintf("127.%d.%d.", 100+os.Getpid()/256%100, os.Getpid()%256)
	hosts := []string{subnet + "1", subnet + "2"}
	dir := filepath.Join(t.TempDir(), "prod")
	out, err := broker.Command(t, "init", "--mesh", "--hosts", strings.Join(hosts, ","), dir).
		CombinedOutput()
	if err != nil {
		t.Fatalf("hopwire init: %v\n%s", err, out)
	}
	for _, host := range hosts {
		p := child.Start(t, broker.Command(t, "start", filepath.Join(dir, host, "conf", "activemq.xml")))
		t.Cleanup(p.Kill)
	}
	console := cluster.ConsoleURL(hosts[0])
	wait.For(t, wait.Timeout, "the whole mesh", func() (string, bool) {
		out, err := broker.Command(t, "list", "queues", "--all-brokers", "--url", console, "--user",
			cluster.ConsoleUser, "--password-file", dir+"/admin/console-password",
			"--ca", dir+"/applications/ca.pem").CombinedOutput()
		return string(out), err == nil && strings.Contains(string(out), hosts[1])
	})
	secret := func(name string) string {
		return strings.TrimSpace(string(must.Get(os.ReadFile(filepath.Join(dir, name)))(t)))
	}
	runSteps(t, "secured.js", map[string]string{"console": console + "/", "first": hosts[0],
		"other": hosts[1], "password": secret("admin/console-password"),
		"appPassword": secret("applications/password")})
}
