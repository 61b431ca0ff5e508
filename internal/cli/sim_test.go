package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// simulate runs hopwire sim, and checks its exit code and parts of its output.
func simulate(t *testing.T, args string, code int, says ...string) string {
	t.Helper()
	var out, errOut strings.Builder
	got := runMain(t, strings.Fields("sim "+args), nil, &out, &errOut)
	all := out.String() + errOut.String()
	lacks := func(s string) bool { return !strings.Contains(all, s) }
	if got != code || slices.ContainsFunc(says, lacks) {
		t.Fatalf("sim %s: want exit %d and %q, got %d:\n%s", args, code, says, got, all)
	}
	return out.String()
}

func simFile(t *testing.T, name, text string) string {
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// simPair gives the files of a shop with a duplex connector to a host, and of a hub.
func simPair(t *testing.T, host string) string {
	const listens = `<transportConnectors><transportConnector uri="tcp://0.0.0.0:61616"/>
		</transportConnectors></broker>`
	return simFile(t, "shop.xml", `<broker brokerName="shop"><networkConnectors>
		<networkConnector name="up" duplex="true" uri="static:(tcp://`+host+`:61616)">
		<excludedDestinations><queue physicalName="local.>"/></excludedDestinations>
		</networkConnector></networkConnectors>`+listens) + " " +
		simFile(t, "hub.xml", `<broker brokerName="hub"><destinationPolicy><policyMap><defaultEntry>
		<policyEntry><networkBridgeFilterFactory><defaultNetworkBridgeFilterFactory/>
		</networkBridgeFilterFactory></policyEntry></defaultEntry></policyMap></destinationPolicy>`+
			listens)
}

func TestSimPrintsAndReplaysAScriptThatStrandsMessages(t *testing.T) {
	t.Parallel()
	files := simPair(t, "hub.example.org")
	out := simulate(t, "--seeds 120 --topology "+files, exitFailed, "# stranded in", "REPLAY_OFF",
		"queue any: every broker can", "queue local.any: no route from hub to shop; from shop to hub")
	_, story, _ := strings.Cut(out, "\n\n")
	t.Log(out)
	if strings.Count(story, "\n") > 25 {
		t.Error("the story is not short")
	}
	simulate(t, simFile(t, "story.txt", story), exitFailed, "stranded at", "REPLAY_OFF")
	simulate(t, "--seeds 10 --allow-stranded --topology "+files, exitDone, "all guarantees held")
}

func TestSimFindsNothingInTheExamples(t *testing.T) {
	t.Parallel()
	simulate(t, "--seeds 10 --topology ../../examples/pair/a.xml ../../examples/pair/b.xml", exitDone,
		"61626 is b", "10 runs", "all guarantees held")
	simulate(t, "--seeds 3 --topology ../../examples/rights/hub.xml", exitDone, "every broker can")
}

func TestSimWithOneHopKeepsSpokesApart(t *testing.T) {
	t.Parallel()
	files := strings.Join(star(t, ""), " ")
	simulate(t, "--seeds 1 --allow-stranded --topology "+files, exitDone, "any: every broker can")
	simulate(t, "--seeds 1 --allow-stranded --one-hop --topology "+files, exitDone,
		"queue any: no route from south to north; from north to south",
		"topic any: no route from south to north; from north to south",
		"durable subscribers are left out: broker hub has no store",
		"above were skipped, for queue any, topic any\n")
}

func TestSimTriesTheTopicsOfTheFilesWithDurableSubscribers(t *testing.T) {
	t.Parallel()
	const files = " --topology ../../examples/pair/a.xml ../../examples/pair/b.xml"
	var stories string
	for seed := 1; seed <= 30; seed++ {
		stories += simulate(t, fmt.Sprint("--story --from ", seed, files), exitDone)
	}
	for _, want := range []string{"topic://any as N0", "topic://any as D0 durable=s"} {
		if !strings.Contains(stories, want) {
			t.Errorf("no run has %q", want)
		}
	}
}

func TestSimAsksForTheBrokerOfAnUnclearAddress(t *testing.T) {
	t.Parallel()
	files := simPair(t, "10.0.0.7")
	simulate(t, "--topology "+files, exitUsage, "none of these brokers", "--host")
	simulate(t, "--host 10.0.0.7=hut --topology "+files, exitUsage, "no file has a broker named hut")
	simulate(t, "--seeds 1 --allow-stranded --host 10.0.0.7=hub --topology "+files, exitDone, "is hub")
}

func TestSimReportsAConnectorThatItLeavesOut(t *testing.T) {
	t.Parallel()
	file := simFile(t, "a.xml", `<broker><networkConnectors>
		<networkConnector name="all" uri="multicast://default"/></networkConnectors></broker>`)
	simulate(t, "--seeds 1 --topology "+file, exitDone, "connector all is left out")
	simulate(t, "--topology "+file+" "+simFile(t, "b.xml", `<broker brokerName="b"/>`), exitUsage,
		"nothing links these brokers")
}

func TestSimAsksForOneFileOfAGroup(t *testing.T) {
	t.Parallel()
	member := func(port string) string {
		return simFile(t, port+".xml", `<broker brokerName="g"><persistenceAdapter><replicatedStore
			bind="127.0.0.1:`+port+`" members="127.0.0.1:1,127.0.0.1:2,127.0.0.1:3"/>
			</persistenceAdapter></broker>`)
	}
	simulate(t, "--topology "+member("1")+" "+member("2"), exitUsage, "give only one of its files")
}

func TestSimPrintsASeedAsAScript(t *testing.T) {
	t.Parallel()
	story := simFile(t, "7.txt", simulate(t, "--from 7 --story", exitDone, "world seed=7"))
	simulate(t, "--trace "+story, exitDone, "a: starts", "the guarantees hold")
}

func TestSimNamesWhatIsWrongInAScript(t *testing.T) {
	t.Parallel()
	for line, says := range map[string]string{
		"jump a":                   "line 2: jump: unknown command",
		"broker b replya":          "replya is not an option of this command",
		"broker b nonsense=1":      "nonsense",
		"send a Q n=many":          `n: "many" is not a number`,
		"sub a Q as C selector=(x": "is not closed",
		"send a Q n=2000000000":    "from 0 to 1000000",
		"send a Q body=9999999999": "from 0 to",
		"sub a Q as C\nack C n=-1": "from 0 to",
		"rate per=-1s":             "must not be negative",
		"cut a-b":                  "does not name two brokers",
		"link a->b prefetch=0":     "prefetchSize",
		"settle":                   "must come first",
	} {
		simulate(t, simFile(t, "wrong.txt", "broker a\n"+line), exitUsage, says)
	}
}

func TestSimMovesDurableSubscribersIfTheFilesLetThem(t *testing.T) {
	t.Parallel()
	files := func(lists string) string {
		return simFile(t, "a.xml", `<broker brokerName="a" roamingClients="true"><networkConnectors>
			<networkConnector name="up" duplex="true" uri="static:(tcp://b:61616)">`+lists+
			`</networkConnector></networkConnectors></broker>`) + " " +
			simFile(t, "b.xml", `<broker brokerName="b" roamingClients="true"><transportConnectors>
			<transportConnector uri="tcp://0.0.0.0:61616"/></transportConnectors></broker>`)
	}
	simulate(t, "--seeds 10 --topology "+files(""), exitDone, "durable subscribers move",
		"all guarantees held")
	hasMove := func(seed string) bool {
		story := simulate(t, "--story --from "+seed+" --topology "+files(""), exitDone)
		return strings.Contains(story, "sub a topic://R as R0") &&
			strings.Contains(story, "sub b topic://R as R0")
	}
	if !slices.ContainsFunc([]string{"2", "4", "6", "8", "10"}, hasMove) {
		t.Error("no subscriber moves in these runs")
	}
	const noTopics = `<excludedDestinations><topic physicalName=">"/></excludedDestinations>`
	simulate(t, "--seeds 4 --topology "+files(noTopics), exitDone, "subscribers are left out")
}
