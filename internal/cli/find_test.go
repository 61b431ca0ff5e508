package cli

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"hopwire/internal/cli/lists"
	"hopwire/test/interop/broker"
	"hopwire/test/kit/wait"
)

func TestMessagesAreFoundExportedAndSentAgain(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	log, file := filepath.Join(dir, "data", "activemq.log"), filepath.Join(dir, "found.jsonl")
	a := broker.Start(t, broker.Hopwire, broker.Options{Name: "a", Persistent: true,
		Policy: `<policyEntry queue=">" maxBrowsePageSize="3" expireMessagesPeriod="50"/>`,
		Flags:  []string{"--log-file", log, "--log-format=json"}})
	at := "--brokerUrl=" + a.URL()
	expect(t, exitDone, `sent 30`, "producer", at, "--messageCount=30", "-pn:long=5", "Q")
	a.Kill9()
	a.Restart()
	expect(t, exitDone, `^queue://Q: at least 3 messages`, "browse", at, "--count", "Q")
	expect(t, exitDone, `message: 29\n\nqueue://Q: 11 messages of 30 examined\n$`, "browse", at, "Q",
		"--grep", ": 2")
	expect(t, exitDone, `^queue://Q: 0 messages of 30`, "browse", at, "Q", "--grep=MESSAGE: 2")
	expect(t, exitDone, `^queue://Q: 11 messages of 30 examined\n$`, "browse", at, "Q", "-i",
		"--grep=MESSAGE: 2", "--export", file)
	expect(t, exitUsage, `--export needs a new file`, "browse", at, "Q", "--export", file)
	expect(t, exitFailed, `queue://NO does not exist`, "browse", at, "NO", "--export", file+"2")
	if _, err := os.Stat(file + "2"); err == nil {
		t.Error("a failed export has left a file")
	}
	expect(t, exitUsage, `must not be empty`, "purge", "Q", "--grep=", "-f")
	expect(t, exitUsage, `--ignore-case needs --grep`, "purge", "Q", "-i", "-f")
	expect(t, exitUsage, `not the id of a group`, "purge", "Q", "--group=all", "-f")
	expect(t, exitDone, `: 11 messages deleted\n$`, "purge", "Q", "--grep=: 2", "-f")
	expect(t, exitUsage, `--from needs a destination`, "producer", at, "--from", file)
	expect(t, exitUsage, `--from sends the whole file`, "producer", at, "R", "--from", file,
		"--messageCount=1")
	expect(t, exitDone, `sent 11 messages`, "producer", at, "R", "--from", file)
	expect(t, exitDone, `: 1 message moved`, "move", "R", "S", "--grep=: 27", "-s", "n = 5")

	for line, want := range map[string]string{"hello": "not a line of", `{}`: `"headers" is missing`,
		`{"headers":{},"version":2}`: "use a newer", `{"headers":{},"bodyType":"blob"}`: "cannot be sent",
		`{"headers":{"JMSPriority":"10"}}`: "0 to 9", `{"headers":{},"body":"{a=1}"}`: "has no types",
		`{"headers":{},"txt":"x"}`:                                          `unknown field "txt"`,
		`{"headers":{},"bodyType":"bytes","text":"x"}`:                      `has no "text"`,
		`{"headers":{},"text":"x","bytes":"eA=="}`:                          `has no "bytes"`,
		`{"headers":{},"properties":{"n":"x"},"propertyTypes":{"n":"int"}}`: "property n: "} {
		if err := os.WriteFile(file, []byte(`{"headers":{},"text":"x"}`+"\n"+line), 0o600); err != nil {
			t.Fatal(err)
		}
		expect(t, exitUsage, `found.jsonl:2: .*`+want, "producer", at, "R", "--from", file)
	}
	expect(t, exitDone, `^queue://R: 10 messages of 10`, "browse", at, "--count", "R", "--grep=test")
	showBytesAsText(t, at, file)
	retryOneGroup(t, at)
	wantJSONLog(t, log, `"msg":"operator action"`, `"queue://Q"`)
}

func showBytesAsText(t *testing.T, at, file string) {
	// The bodies are "pin\x1b" and "pin\xff".
	lines := `{"headers":{},"bytes":"cGluGw=="}` + "\n" + `{"headers":{},"bytes":"cGlu/w=="}`
	if err := os.WriteFile(file, []byte(lines), 0o600); err != nil {
		t.Fatal(err)
	}
	expect(t, exitDone, `sent 2 messages`, "producer", at, "B", "--from", file)
	expect(t, exitDone, `= pin\\x1b\n\n.* = 70696eff\n`, "browse", at, "B", "-Vbody", "--grep=pin")
	expect(t, exitDone, `= 70696e1b\n`, "browse", at, "B", "-Vbody")
}

func retryOneGroup(t *testing.T, at string) {
	for queue, count := range map[string]string{"X": "3", "Y": "2"} {
		expect(t, exitDone, `sent`, "producer", at, queue, "--messageCount", count, "--msgTTL=1")
	}
	var reports []lists.DeadLetterReport
	wait.Sparingly(t, wait.Timeout, "dead letters", func() (string, bool) {
		out, _ := play(t, "dead-letters", "--json")
		return out, json.Unmarshal([]byte(out), &reports) == nil && reports[0].Total == 5
	})
	id := reports[0].Groups[0].ID
	expect(t, exitDone, id+` +3 +\S+ \S+ +queue://X +Message Expired. Expiration:#$`, "dead-letters")
	expect(t, exitDone, `: 3 messages of 5`, "browse", at, "ActiveMQ.DLQ", "--count", "--group", id)
	expect(t, exitDone, `: 3 messages retried\n$`, "retry", "ActiveMQ.DLQ", "--group", id)
	expect(t, exitDone, `: 2 messages in 1 group\n.*queue://Y`, "dead-letters")
}

// wantJSONLog checks that each line of a log is JSON, and that one line has all the texts.
func wantJSONLog(t *testing.T, path string, texts ...string) {
	t.Helper()
	log, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	found := false
	for line := range strings.Lines(string(log)) {
		if !json.Valid([]byte(line)) {
			t.Errorf("not JSON: %s", line)
		}
		lacks := func(text string) bool { return !strings.Contains(line, text) }
		found = found || !slices.ContainsFunc(texts, lacks)
	}
	if !found {
		t.Errorf("no line has %q:\n%s", texts, log)
	}
}

func TestTheLogFileSaysWhyAStartFailed(t *testing.T) {
	dir := t.TempDir()
	log, missing := filepath.Join(dir, "activemq.log"), filepath.Join(dir, "missing.xml")
	expect(t, exitUsage, `missing.xml`, "start", "--check", "--log-file", log, missing)
	if _, err := os.Stat(log); err == nil {
		t.Error("--check has created the log file")
	}
	expect(t, exitUsage, `missing.xml`, "start", "--log-format=json", "--log-file", log, missing)
	wantJSONLog(t, log, `"level":"ERROR"`, "missing.xml")
	expect(t, exitUsage, `name an ordinary file`, "start", "--log-file", dir, missing)
	expect(t, exitUsage, `--log-file-size must be`, "start", "--log-file", log, "--log-file-keep=0",
		missing)
}
