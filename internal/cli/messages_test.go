package cli

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"hopwire/internal/manage/control"
	"hopwire/test/interop/broker"
	"hopwire/test/kit/must"
	"hopwire/test/kit/rundir"
	"hopwire/test/kit/wait"
)

// runMain is Main, in the test's own registry.
//
// A test is not parallel if it changes the environment, signals this process, relies on a port that
// it has closed, or opens a store in this process. A child that another test has forked would hold
// the lock of that store until its exec.
func runMain(t *testing.T, args []string, in io.Reader, out, errOut io.Writer) int {
	ctx := context.Background()
	if dir := rundir.Of(t); dir != "" {
		ctx = control.WithRegistry(ctx, dir)
	}
	return mainUntil(ctx, args, in, out, errOut)
}

// play runs a command line and returns its output and exit code.
func play(t *testing.T, args ...string) (string, int) {
	t.Helper()
	var out wait.Output
	code := runMain(t, args, strings.NewReader(""), &out, &out)
	return out.String(), code
}

// expect runs a command line whose output must match a pattern.
func expect(t *testing.T, code int, pattern string, args ...string) {
	t.Helper()
	out, got := play(t, args...)
	if got != code || !regexp.MustCompile(`(?ms)`+pattern).MatchString(out) {
		t.Errorf("%q exits with %d and prints\n%s\nwant %d and %s", args, got, out, code, pattern)
	}
}

// patiently is for a consumer command whose messages must come.
var patiently = "--wait=" + wait.Timeout.String()

var receivedCount = regexp.MustCompile(`received (\d+) messages? from `)

// consumeAll wants exactly n messages from a consumer command that ends at a short silence. On a
// busy machine that silence can come first, so it takes as many runs as the messages need.
func consumeAll(t *testing.T, n int, args ...string) {
	t.Helper()
	total := 0
	wait.Sparingly(t, wait.Timeout, fmt.Sprint(n, " messages received"), func() (string, bool) {
		out, code := play(t, args...)
		count := receivedCount.FindStringSubmatch(out)
		if code != exitDone || count == nil {
			t.Fatalf("%q exits with %d and prints\n%s", args, code, out)
		}
		total += must.Get(strconv.Atoi(count[1]))(t)
		return strconv.Itoa(total), total >= n
	})
	if total != n {
		t.Errorf("%q received %d messages, want %d", args, total, n)
	}
}

func TestActiveMQsCommandLinesSendReceiveAndBrowse(t *testing.T) {
	t.Parallel()
	b := broker.Start(t, broker.ActiveMQ, broker.Options{Name: "real"})
	at := "--brokerUrl=" + b.URL()
	amq := "--amqurl=" + b.URL()
	file := filepath.Join(t.TempDir(), "payload")
	if err := os.WriteFile(file, []byte("from a file"), 0o600); err != nil {
		t.Fatal(err)
	}

	expect(t, 0, `sent 5 messages to queue://TEST in`, "producer", at, "--messageCount", "5")
	expect(t, exitFailed, `^hopwire: cannot tail queue://TEST: [^\n]* is ActiveMQ, [^\n]*\n\z`,
		"tail", at, "TEST")
	expect(t, 0, `consumer-1: test message: 0.*: test message: 4.*received 5 messages from queue`,
		"consumer", at, patiently, "--messageCount", "5")
	expect(t, 0, `sent 4 messages.*sent 4 messages`, "producer", at, "--destination", "queue://P",
		"--parallelThreads", "2", "--messageCount", "4", "--transactionBatchSize", "3",
		"--persistent", "false", "--message", "hi", "--msgTTL", "60000", "--msgGroupID", "g",
		"--messagePriority", "7")
	expect(t, 0, `JMSDeliveryMode = non-persistent.*JMSPriority = 7.*JMSExpiration = 20.*`+
		`JMSXGroupID = g.*body +JMSText = hi.*queue://P: 8 messages`, "browse", amq, "P")
	consumeAll(t, 8, "consumer", at, "--destination", "queue://P",
		"--transacted", "--batchSize", "3", "--wait", "200ms")
	expect(t, 0, `received 0 messages`, "consumer", at, "--destination", "P", "--wait", "100ms")

	expect(t, 0, `sent 1 message `, "producer", at, "--destination", "B", "--messageSize", "3",
		"--messageCount", "1", "--disableMessageTimestamp")
	expect(t, 0, `\[ActiveMQBytesMessage of 3 bytes\]`, "consumer", at, "--destination", "B",
		patiently, "--messageCount", "1", "--ackMode", "CLIENT_ACKNOWLEDGE")
	expect(t, 0, `sent 1 message `, "producer", at, "--destination", "F", "--payloadUrl",
		"file://"+file, "--messageCount", "1")
	expect(t, 0, `sent 1 message `, "producer", at, "--destination", "F", "--textMessageSize", "20",
		"--messageCount", "1", "--messagePriority", "9")
	expect(t, 0, `JMSText = from a file\n\nqueue://F: 1 message\n`, "browse", amq, "queue:F",
		"--msgsel", "JMSPriority < 5, JMSDeliveryMode='PERS*'", "-V", "body")
	expect(t, 0, `JMSText = message 0 x{10}\n\nqueue://F: 1 message\n`, "browse", amq, "F",
		"--xmsgsel", "JMSPriority = 4", "-Vbody,header", "--view", "JMSText")
	expect(t, 0, `from a file.*received 2 messages`, "consumer", at, "--destination", "F",
		"--ackMode", "individual_acknowledge", patiently, "--messageCount", "2", "--sleep", "1")

	expect(t, 0, `sent 1 message `, "producer", at, "E", "--message", "", "--messageCount", "1")
	expect(t, 0, `^consumer-1: \nconsumer-1: received 1`, "consumer", at, "E", patiently,
		"--messageCount", "1")

	expect(t, 0, `received 0`, "consumer", at, "--destination", "topic://D", "--durable",
		"--clientId", "me", "--wait", "10ms")
	expect(t, 0, `sent 2 messages`, "producer", at, "--destination", "topic://D",
		"--messageCount", "2")
	consumeAll(t, 2, "consumer", at, "--destination", "topic://D", "--durable", "true",
		"--clientId", "me", "--wait", "500ms")
}

func TestMistakesAreUsageAndMissingBrokersUnavailable(t *testing.T) {
	nobody := fmt.Sprint("tcp://127.0.0.1:", broker.FreePort(t))
	for _, c := range []struct {
		code          int
		pattern, args string
	}{
		{exitUnavailable, `\d: broker unavailable: connection refused\n`, "producer --amqurl " + nobody},
		{exitUnavailable, `refused`, "consumer --brokerUrl " + nobody},
		{exitUnavailable, `refused`, "browse Q --amqurl " + nobody},
		{
			exitUnavailable, `gave up after attempt 1`,
			"producer --brokerUrl failover:(" + nobody + ")?startupMaxReconnectAttempts=1",
		},
		{exitUsage, `unknown option randomise`, "producer --brokerUrl failover:(tcp://a)?randomise=1"},
		{exitUsage, `scheme "http"`, "consumer --brokerUrl http://a"},
		{exitUsage, `127.0.0.1:1: the scheme is missing; use tcp://`, "producer --brokerUrl 127.0.0.1:1"},
		{exitUsage, `localhost: the scheme is missing`, "browse Q --amqurl localhost"},
		{exitUsage, `is not a valid URL; use file:`, "producer --payloadUrl http://[a"},
		{exitUsage, `no name`, "producer --destination queue://"},
		{exitUsage, `quque is not a destination type; write queue://NAME or`, "producer quque://FOO"},
		{exitUsage, `write queue://FOO\n`, "producer queue:FOO"},
		{exitUsage, `write topic://FOO\n`, "consumer topic:FOO"},
		{exitUsage, `queue://FOO.> is a wildcard`, "producer FOO.>"},
		{exitUsage, `--messageCount -1: the value must not be`, "producer --messageCount=-1"},
		{exitUsage, `--messageCount -1: the value must not be`, "producer --messageCount -1"},
		{exitUsage, `--messageCount -1: the value must not be`, "consumer --messageCount=-1"},
		{exitUsage, `0 to 9`, "producer --messagePriority 10"},
		{exitUsage, `neither true nor false`, "producer --persistent=maybe"},
		{exitUsage, `--ackMode NEVER`, "consumer --ackMode NEVER"},
		{exitUsage, `needs --clientId`, "consumer --destination topic://T --durable"},
		{exitUsage, `-V tail`, "browse Q -Vtail"},
		{exitUsage, `no queue was given`, "browse"},
		{exitUsage, `topic://T is a topic`, "browse topic://T"},
		{exitUsage, `topic:T is a topic`, "browse topic:T"},
		{exitUsage, `given twice: A and --destination B`, "producer A --destination B"},
		{exitUsage, `given twice`, "consumer A --destination B"},
		{
			exitUsage, `--wait: 5 has no unit; write 5s or 5ms; see hopwire help consumer`,
			"consumer --wait 5",
		},
		{exitUsage, `--wait: "soon" is not a duration`, "consumer --wait soon"},
		{exitUsage, `--sleep: "soon" is not a duration; write milliseconds`, "producer --sleep soon"},
		{exitUsage, `--msgTTL: -1 is out of range; use 0 to \d+ milliseconds`, "producer --msgTTL=-1"},
		{exitUsage, `no such file`, "producer --payloadUrl /nowhere/at/all"},
		{exitUsage, `unknown flag`, "producer --colour"},
	} {
		expect(t, c.code, c.pattern, strings.Fields(c.args)...)
	}
}

func TestAWrongFileIsAUsageErrorWithItsPlace(t *testing.T) {
	for content, want := range map[string]string{
		`<networkConnectors><networkConnector uri="static:(tcp://h:1)"
			prefetchSize="0"/></networkConnectors>`: `activemq.xml:3:\d+: prefetchSize`,
		`<transportConnectors><transportConnector
			uri="tcp://127.0.0.1:0?wireFormat.version=99"/></transportConnectors>`: `activemq.xml:3:\d+:` +
			` .*version of tcp://127.0.0.1:0: "99" is not a whole number from 1 to 12`,
		`<transportConnectors><transportConnector uri="tcp://0.0.0.0:0"/></transportConnectors>` +
			`<plugins><authorizationPlugin><map><simpleAuthorizationMap/></map>` +
			`</authorizationPlugin></plugins>`: `activemq.xml:2:\d+: .*restricts access`,
	} {
		path := filepath.Join(t.TempDir(), "activemq.xml")
		text := `<broker xmlns="http://activemq.apache.org/schema/core" persistent="false">` + "\n" +
			content + `</broker>`
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		expect(t, exitUsage, want, "start", path)
	}
}
