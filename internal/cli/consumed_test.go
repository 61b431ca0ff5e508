package cli

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"hopwire/test/interop/broker"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/released"
	"hopwire/test/kit/rundir"
)

const keepOrders = `<policyEntry queue="orders" keepConsumed="3600000" duplicateWindow="3600000"
	expireMessagesPeriod="100"/>`

// keeper is a broker with a store and an HTTP port.
type keeper struct {
	*broker.Broker
	t    *testing.T
	http string
}

// newKeeper prepares a broker that has a duplex bridge to each of its peers.
func newKeeper(t *testing.T, name, policy string, peers ...keeper) keeper {
	address := fmt.Sprint("127.0.0.1:", broker.FreePort(t))
	o := broker.Options{Name: name, Persistent: true, Policy: policy,
		Plugins: `<runtimeConfigurationPlugin checkPeriod="100"/>`, Flags: []string{"--http", address}}
	for _, p := range peers {
		o.Connectors = append(o.Connectors,
			broker.Connector{Name: p.Name(), URI: broker.Static(p.Broker), Attributes: `duplex="true"`})
	}
	return keeper{broker.New(t, broker.Hopwire, o), t, address}
}

// ask sends a GET request, or a POST request if there is a body, and wants a text in the answer.
func (k keeper) ask(status int, want, path, body string) {
	t, method := k.t, http.MethodGet
	t.Helper()
	if body != "" {
		method = http.MethodPost
	}
	r := must.Get(http.NewRequestWithContext(t.Context(), method, "http://"+k.http+path,
		strings.NewReader(body)))(t)
	r.Header.Set("Content-Type", "application/json")
	response, err := http.DefaultClient.Do(r)
	must.OK(t, err)
	defer response.Body.Close()
	got := string(must.Get(io.ReadAll(response.Body))(t))
	if response.StatusCode != status || !strings.Contains(got, want) {
		t.Errorf("%s answers %d %s\nwant %d and %s", path, response.StatusCode, got, status, want)
	}
}

// editPolicy replaces a text of the configuration file.
func (k keeper) editPolicy(old, with string) {
	file := filepath.Join(k.Dir(), "activemq.xml")
	text := string(must.Get(os.ReadFile(file))(k.t))
	must.OK(k.t, os.WriteFile(file, []byte(strings.Replace(text, old, with, 1)), 0o600))
}

type commandStep struct {
	code          int
	line, pattern string
}

func expectSteps(t *testing.T, steps []commandStep) {
	t.Helper()
	for _, step := range steps {
		expect(t, step.code, step.pattern, strings.Fields(step.line)...)
	}
}

func TestAnOperatorFindsAndReplaysConsumedOrders(t *testing.T) {
	t.Parallel()
	a := newKeeper(t, "a", keepOrders)
	a.Restart()
	newKeeper(t, "b", keepOrders, a).Restart()
	repeatUntil(t, exitDone, `^broker b .*^all brokers`, always("list", "queues", "--all-brokers"))
	consume := func(on string, n int) commandStep {
		return commandStep{exitDone,
			fmt.Sprintf("consumer orders -b %s --limit=%d --clientId=shop-%s %s", on, n, on, patiently),
			fmt.Sprint("received ", n)}
	}
	expectSteps(t, []commandStep{
		{exitDone, "send orders order-1 -b a -p _AMQ_DUPL_ID=1 -p n:int=1 --ttl 1h", ``},
		consume("a", 1),
		{exitDone, "send orders order-2 -b a -p _AMQ_DUPL_ID=2 -p n:int=2", ``},
		consume("b", 1),
		{exitDone, "send orders order-3 -b a --ttl 1ms", ``},
		{exitDone, "send plain x -b a", ``},
	})
	repeatUntil(t, exitDone, `ActiveMQ.DLQ: 1 message`, always("dead-letters", "--all-brokers"))
	repeatUntil(t, exitDone, `: 2 consumed messages\n\z`,
		always("browse", "orders", "--consumed", "--all-brokers", "--count"))
	file := filepath.Join(t.TempDir(), "consumed.jsonl")
	expectSteps(t, []commandStep{
		{exitDone, "send orders order-4 -b b", ``},
		{exitDone, "browse orders --consumed -b a", `ConsumedOn = a\nheader  ConsumedBy = shop-a\n.*` +
			`order-1\n.*^queue://orders: 1 consumed message\nhopwire: .*use --all-brokers\n\z`},
		{exitDone, "browse orders --consumed --all-brokers --grep order-2",
			`ConsumedOn = b\nheader  ConsumedBy = shop-b\n.*: 1 consumed message\n\z`},
		{exitDone, "browse orders --consumed --all-brokers --selector n=2 --json",
			`\A{[^\n]*"consumed":{"atMs":\d+,"broker":"b","clientId":"shop-b"}[^\n]*\n`},
		{exitDone, "browse orders --consumed --all-brokers --count --since 1h", `: 2 consumed m`},
		{exitDone, "browse orders --consumed --all-brokers --count --until 1h", `: 0 consumed m`},
		{exitDone, "browse orders --consumed -b a --id none", `: 0 consumed messages\n.*--anywhere`},
		{exitDone, "browse orders --anywhere --all-brokers --grep order-2", `State = consumed\n`},
		{exitDone, "browse orders --anywhere --all-brokers --grep order-3",
			`State = dead letter in queue://ActiveMQ.DLQ\n.*: 1 message\n\z`},
		{exitDone, "browse orders --anywhere --all-brokers --grep order-4", `State = waiting\n`},
		{exitDone, "browse orders --anywhere --all-brokers --count", `orders: 4 messages\n\z`},
		{exitDone, "browse orders --anywhere -b a --count", `^queue://orders: 2 messages\n`},
		{exitDone, "browse plain --anywhere -b a --count", `^queue://plain: 1 message\n`},
		{exitDone, "browse orders --consumed --all-brokers --export " + file, `: 2 consumed m`},
		{exitDone, "producer imported -b a --from " + file, `sent 2 `},
		{exitFailed, "browse plain --consumed -b a", `queue://plain keeps no consumed messages`},
		{exitFailed, "copy plain x --consumed -b a", `queue://plain keeps no consumed messages`},
		{exitFailed, "copy plain x --consumed --all-brokers", `queue://plain keeps no consumed`},
		{exitUsage, "browse orders --consumed --brokerUrl " + a.URL(), `waiting messages`},
		{exitUsage, "browse orders --consumed --anywhere -b a", `--consumed and --anywhere`},
		{exitFailed, "copy orders x --consumed -b a --id none", `no consumed message of .* that id`},

		{exitDone, "copy orders other --consumed --all-brokers --dry-run",
			`^all brokers: queue://orders: 2 consumed messages would be copied to queue://other\n`},
		{exitDone, "copy orders other --consumed -b b", `1 consumed message copied to queue://other`},
		{exitDone, "browse other -b b", `JMSText = order-2\n.*: 1 message\n`},
		{exitDone, "copy orders orders --consumed --all-brokers --rate 100",
			`^all brokers: queue://orders: 2 consumed messages copied to queue://orders\n`},
		{exitDone, "browse orders --all-brokers --count --selector JMSExpiration=0", `: 3 messages\n\z`},
		consume("a", 3),
	})
	repeatUntil(t, exitDone, `^broker a: queue://orders: 4 consumed messages\n`,
		always("browse", "orders", "--consumed", "--all-brokers", "--count"))
	a.ask(http.StatusOK, `hopwire_queue_kept_messages{destination="orders"} 4`, "/metrics", "")
	a.ask(http.StatusOK, `"state":"consumed"`, "/api/v1/messages?queue=orders&consumed=true", "")

	a.editPolicy(`keepConsumed="3600000"`, "")
	repeatUntil(t, exitUnavailable,
		`^INCOMPLETE total: queue://orders: 1 consumed message\n.*broker a: .*keeps no consumed`,
		always("browse", "orders", "--consumed", "--all-brokers", "--count"))
	expectSteps(t, []commandStep{
		{exitUsage, "delete orders -b b", `, 1 consumed message\): nothing was changed`},
		{exitDone, "delete orders -b b -f", ``},
		{exitDone, "send orders order-5 -b b", ``},
		{exitDone, "browse orders --consumed -b b --count", `: 0 consumed messages\n`},
	})
}

func TestConsumedMessagesAreFoundOnBothReleasesFromEither(t *testing.T) {
	need.Slow(t)
	t.Parallel()
	old, binary := newKeeper(t, "old", keepOrders), released.Binary(t)
	old.Become(broker.Hopwire, func() *exec.Cmd {
		cmd := exec.Command(binary, "start", filepath.Join(old.Dir(), "activemq.xml"), "--http", old.http)
		cmd.Env = rundir.Environ(t)
		return cmd
	})
	old.Restart()
	a := newKeeper(t, "a", keepOrders, old)
	a.Restart()
	for _, entry := range []string{"a", "old"} {
		repeatUntil(t, exitDone, `\A(broker [^\n]*\n){2}all brokers`,
			always("list", "queues", "--all-brokers", "-b", entry))
	}
	expectSteps(t, []commandStep{
		{exitDone, "send orders consumed -b a", ``},
		{exitDone, "consumer orders -b a --limit=1 " + patiently, `received 1`},
	})
	repeatUntil(t, exitDone, `: 1 consumed message\n`,
		always("browse", "orders", "--consumed", "--count", "-b", "a"))
	old.WaitConsumers("orders", 0, time.Minute)
	expectSteps(t, []commandStep{
		{exitDone, "send orders consumed -b old", ``},
		{exitDone, "consumer orders -b old --limit=1 " + patiently, `received 1`},
	})
	repeatUntil(t, exitDone, `: 1 consumed message\n`,
		always("browse", "orders", "--consumed", "--count", "-b", "old"))
	for _, entry := range []string{"-b a", "-b old", "--url http://" + old.http} {
		expectSteps(t, []commandStep{
			{exitDone, "browse orders --consumed --all-brokers " + entry, `: 2 consumed messages`},
			{exitDone, "copy orders copies --consumed --all-brokers " + entry,
				`2 consumed messages copied`},
		})
	}
}
