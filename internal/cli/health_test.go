package cli

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"hopwire"
	"hopwire/internal/cli/explanation"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
	"hopwire/test/interop/broker"
	"hopwire/test/kit/wait"
)

func TestASlaveIsHealthyBesideItsMaster(t *testing.T) {
	t.Parallel()
	master := broker.Start(t, broker.Hopwire, broker.Options{Name: "m", Persistent: true})
	file, err := os.ReadFile(filepath.Join(master.Dir(), "activemq.xml"))
	if err != nil {
		t.Fatal(err)
	}
	slave := broker.New(t, broker.Hopwire, broker.Options{Name: "m", Config: string(file)})
	slave.Launch()
	wait.Sparingly(t, wait.Timeout, "the slave", func() (string, bool) {
		out, _ := play(t, "status", "--json")
		return out, strings.Contains(out, `"waitKind": "master"`)
	})
	expect(t, exitDone, `^broker m is healthy\nbroker m is healthy\n$`, "health")
	expect(t, exitFailed, `it has not started`, "health", "--pid", fmt.Sprint(slave.PID()))
}

func TestABrokerThatCannotReachItsDatabaseIsNoSlave(t *testing.T) {
	t.Parallel()
	master := &manage.Status{Database: "db"}
	type state struct{ kind, text string }
	for waits, want := range map[state]bool{
		{manage.WaitsForMaster, "any words"}:          true,
		{manage.WaitsForDatabase, "waiting as slave"}: false,
	} {
		slave := &manage.Status{Database: "db", WaitKind: waits.kind, Waits: waits.text}
		if got := slaveOf(slave, master); got != want {
			t.Errorf("%v: %t", waits, got)
		}
	}
}

func TestOnePathOnTwoMachinesDoesNotMakeAPair(t *testing.T) {
	t.Parallel()
	master := &manage.Status{Broker: "m", DataFolder: "/data", LockedAt: "one"}
	for _, c := range []struct {
		slave manage.Status
		want  bool
	}{
		{manage.Status{Broker: "other", DataFolder: "/mnt/data", LockedAt: "one"}, true},
		{manage.Status{Broker: "m", DataFolder: "/data", LockedAt: "two"}, false},
	} {
		c.slave.WaitKind = manage.WaitsForMaster
		if got := slaveOf(&c.slave, master); got != c.want {
			t.Errorf("%s in %s, locked at %q: %t", c.slave.Broker, c.slave.DataFolder, c.slave.LockedAt, got)
		}
	}
}

func TestABrokerWhoseOnlyConnectorIsNotOpenIsNotReady(t *testing.T) {
	t.Parallel()
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	broker.New(t, broker.Hopwire, broker.Options{Name: "a", Config: `<broker brokerName="a"
		persistent="false" xmlns="http://activemq.apache.org/schema/core"><transportConnectors>
		<transportConnector uri="stomp://` + taken.Addr().String() + `"/>
		</transportConnectors></broker>`}).Launch()
	wait.Sparingly(t, wait.Timeout, "the start", func() (string, bool) {
		out, _ := play(t, "status", "--json")
		return out, strings.Contains(out, `"pid"`) && !strings.Contains(out, `"waitKind"`)
	})
	expect(t, exitFailed, `not ready: no transport connector is open`, "health", "--probe", "ready")
	expect(t, exitDone, `is healthy`, "health", "--probe", "live")

	_, url, _ := remoteBrokerWith(t, hopwire.HTTPOptions{}, `<transportConnectors>
		<transportConnector uri="stomp://`+taken.Addr().String()+`"/></transportConnectors>`)
	expect(t, exitFailed, `not ready: no transport connector is open`, "health", "--probe", "ready",
		"--url", url)
}

func TestACauseSaysBecauseOnce(t *testing.T) {
	t.Parallel()
	for _, reason := range []message.Reason{message.MemoryFull, message.NoConsumer} {
		var out strings.Builder
		explanation.PrintCause(&out, &operate.Cause{Broker: "a", Count: 2, Text: reason.Words()})
		if strings.Count(out.String(), "because") != 1 {
			t.Error(out.String())
		}
	}
}

func TestOnlyStrictHealthFailsForACriticalFinding(t *testing.T) {
	t.Parallel()
	b := broker.Start(t, broker.Hopwire, broker.Options{Name: "b",
		Policy: `<policyEntry queue=">" maxDestinations="2"/>`})
	expect(t, exitDone, `\Abroker b is healthy\n\z`, "health", "--strict")
	sendTo(t, b.URL(), "one")
	expect(t, exitDone, `is healthy\n  warning: queue://one: .*\n    To fix: connect`, "health",
		"--strict")
	sendTo(t, b.URL(), "two")
	const critical = `\n  critical: broker: the policy for queue://> refuses new`
	const running = `broker b is running, with 1 critical finding`
	expect(t, exitDone, running+critical, "health")
	expect(t, exitFailed, running+critical, "health", "--strict")
	expect(t, exitFailed, `"healthy": true,.*"critical": 1,.*"limit": "destinations"`, "health",
		"--strict", "--json")
	expect(t, exitUsage, `--strict`, "health", "--strict", "--probe", "live")
}
