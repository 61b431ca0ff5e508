package cli

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	jt "hopwire/internal/persistence/kahadb/journaltest"
	"hopwire/test/interop/broker"
	"hopwire/test/kit/mariadb"
	"hopwire/test/kit/need"
	"hopwire/test/kit/postgres"
	"hopwire/test/kit/wait"
)

// removeStore deletes the store of a stopped broker, as the loss of its disk would.
func removeStore(t *testing.T, b *broker.Broker) {
	t.Helper()
	formats, err := filepath.Glob(filepath.Join(b.Dir(), "*", "*", "format"))
	if err != nil || len(formats) != 1 {
		t.Fatalf("the stores are %q: %v", formats, err)
	}
	if err := os.RemoveAll(filepath.Dir(formats[0])); err != nil {
		t.Fatal(err)
	}
}

func TestARunningBrokerIsBackedUpAndRestored(t *testing.T) {
	b := broker.Start(t, broker.Hopwire, broker.Options{Name: "b", Persistent: true})
	config, file := filepath.Join(b.Dir(), "activemq.xml"), filepath.Join(t.TempDir(), "b.backup")
	at := "--brokerUrl=" + b.URL()
	durable := []string{"consumer", at, "--durable", "true", "--clientId", "c", "topic://T"}
	expect(t, exitDone, `received 0 `, append(durable, "--messageCount", "0")...)
	expect(t, exitDone, `sent 30`, "producer", at, "--messageCount", "30", "ORDERS")
	expect(t, exitDone, `sent 5`, "producer", at, "--messageCount", "5", "topic://T")
	const totals = `35 messages, 1 queue, 1 durable subscription`
	expect(t, exitDone, `^broker b: backed up `+totals+`.* to \S+ \(\d+ bytes\)\n$`, "backup", file)
	if info, err := os.Stat(file); err != nil || info.Mode() != 0o600 {
		t.Fatalf("the backup is %v: %v", info, err)
	}
	expect(t, exitDone, `^backup of broker b, made \S+ by Hopwire \S+\n.*  queue://ORDERS: 30 `+
		`messages\n.*verified `+totals+`.*; nothing was written\n$`, "restore", "--dry-run", file)
	expect(t, exitUsage, `exists and is not a backup`, "backup", config)
	expect(t, exitUsage, `name the broker's activemq.xml`, "restore", file)
	expect(t, exitUnavailable, `is in use; to back up a running broker`, "backup", file, config)
	expect(t, exitUnavailable, `in use by pid`, "restore", file, config)
	expect(t, exitDone, `received 10 `, "consumer", at, patiently, "--messageCount", "10", "ORDERS")
	b.Stop()
	expect(t, exitFailed, `^hopwire: store \S+: it already has data; [^\n]+\n$`, "restore", file,
		config)
	expect(t, exitDone, `backed up 25 messages`, "backup", file+".stopped", config)

	removeStore(t, b)
	expect(t, exitFailed, `store \S+: not found`, "backup", file, config)
	data, err := os.ReadFile(file) // the failed backup has left it alone
	if err != nil {
		t.Fatal(err)
	}
	var out wait.Output
	code := runMain(t, []string{"restore", "-", config}, bytes.NewReader(data[:len(data)-1]), &out,
		&out)
	if code != exitFailed || !strings.Contains(out.String(), "the backup is incomplete") {
		t.Errorf("a truncated backup: exit code %d, and %s", code, out.String())
	}
	if text, err := broker.Command(t, "start", config).CombinedOutput(); err == nil ||
		!strings.Contains(string(text), "a restore into it did not finish") {
		t.Errorf("a start on half a store: %v, and %s", err, text)
	}
	expect(t, exitDone, `restored `+totals, "restore", file, config)
	b.Restart()
	expect(t, exitDone, `sent 1`, "producer", at, "--messageCount", "1", "--message", "new", "ORDERS")
	expect(t, exitDone, `message: 0\n.*message: 29\n.*new\n.*received 31 `, "consumer", at,
		patiently, "--messageCount", "31", "ORDERS")
	expect(t, exitDone, `sent 1`, "producer", at, "--messageCount", "1", "--message", "new",
		"topic://T")
	expect(t, exitDone, `message: 0\n.*message: 4\n.*new\n.*received 6 `,
		append(durable, patiently, "--messageCount", "6")...)
	if left, _ := filepath.Glob(file + ".*.tmp"); len(left) > 0 {
		t.Errorf("temporary files are left: %q", left)
	}
}

// A copy's id is made of the broker's id and its sequence, which an old backup would take back.
func TestAPeerDoesNotTakeTheNewMessagesOfARestoredBrokerForDuplicates(t *testing.T) {
	peer := broker.Start(t, broker.Hopwire, broker.Options{Name: "peer", Persistent: true})
	a := broker.Start(t, broker.Hopwire, broker.Options{Name: "a", Persistent: true,
		Connectors: []broker.Connector{{Name: "toPeer", URI: broker.Static(peer)}}})
	config := filepath.Join(a.Dir(), "activemq.xml")
	expect(t, exitDone, `sent 1`, "producer", "--brokerUrl="+a.URL(), "--messageCount", "1", "SOURCE")
	a.Stop()
	var saved, report wait.Output
	if code := runMain(t, []string{"backup", "-", config}, nil, &saved, &report); code != exitDone {
		t.Fatal(report.String())
	}
	for range 2 {
		a.Restart()
		for range 20 { // some would have the same sequence in both runs
			expect(t, exitDone, `1 message copied`, "copy", "-b", "a", "SOURCE", "OUT")
		}
		expect(t, exitDone, `received 20 `, "consumer", "--brokerUrl="+peer.URL(), "--messageCount", "20",
			"--wait", wait.Timeout.String(), "OUT")
		a.Stop()
		removeStore(t, a)
		code := runMain(t, []string{"restore", "-", config}, strings.NewReader(saved.String()), &report,
			&report)
		if code != exitDone {
			t.Fatal(report.String())
		}
	}
}

func TestABrokerMovesToPostgreSQLAndBack(t *testing.T) {
	moveAndReturn(t, postgres.Start(t, "fsync=off").Store(wait.Timeout))
}

func TestABrokerMovesToMySQLAndBack(t *testing.T) {
	need.Slow(t)
	moveAndReturn(t, mariadb.Start(t).Store(wait.Timeout))
}

func moveAndReturn(t *testing.T, database *broker.Database) {
	file := filepath.Join(t.TempDir(), "move.backup")
	embedded := broker.Start(t, broker.Hopwire, broker.Options{Name: "b", Persistent: true})
	expect(t, exitDone, `sent 30`, "producer", "--brokerUrl="+embedded.URL(), "--messageCount", "30")
	embedded.Stop()
	expect(t, exitDone, `backed up 30 `, "backup", file, filepath.Join(embedded.Dir(), "activemq.xml"))

	shared := broker.Start(t, broker.Hopwire, broker.Options{Name: "b", Database: database})
	config := filepath.Join(shared.Dir(), "activemq.xml")
	expect(t, exitUnavailable, `^hopwire: [^\n]*pid \d+[^\n]*\n$`, "restore", file, config)
	shared.Stop()
	expect(t, exitDone, `restored 30 messages`, "restore", file, config)
	shared.Restart()
	expect(t, exitDone, `message: 0\n.*received 10 `, "consumer", "--brokerUrl="+shared.URL(),
		patiently, "--messageCount", "10", "--ackMode", "SESSION_TRANSACTED")
	expect(t, exitDone, `backed up 20 `, "backup", file)
	shared.Stop()

	removeStore(t, embedded)
	expect(t, exitDone, `restored 20 `, "restore", file, filepath.Join(embedded.Dir(), "activemq.xml"))
	embedded.Restart()
	expect(t, exitDone, `message: 10\n.*message: 29\n.*received 20 `, "consumer",
		"--brokerUrl="+embedded.URL(), patiently, "--messageCount", "20")
}

func TestARestoreDoesNotHideActiveMQsMessagesFromTheImport(t *testing.T) {
	sample, err := filepath.Abs("../persistence/backup/testdata/format1.backup")
	if err != nil {
		t.Fatal(err)
	}
	t.Chdir(t.TempDir())
	jt.Write(t, "kahadb", map[int][]byte{1: jt.File(jt.Trace())})
	if err := os.WriteFile("a.xml", []byte(`<broker><persistenceAdapter><kahaDB directory="kahadb"/>
		</persistenceAdapter></broker>`), 0o600); err != nil {
		t.Fatal(err)
	}
	expect(t, exitUsage, `has ActiveMQ's messages`, "restore", sample, "a.xml")
	expect(t, exitDone, `the first start imports`, "start", "--check", "a.xml")
}
