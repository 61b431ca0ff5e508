package docs

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"hopwire/internal/cli"
	"hopwire/test/kit/must"
)

// xmlBlock matches a fenced block of XML, and names its first element.
var xmlBlock = regexp.MustCompile("(?ms)^```xml\n(\\s*<(\\w+).*?)^```")

// howTos are the pages whose XML a reader can paste without further files or variables.
var howTos = []string{
	"docs/networks/*.md",
	"docs/messaging/retries.md",
	"docs/messaging/virtual-destinations.md",
	"docs/operating/system-usage.md",
	"docs/protocols/failover.md",
	"docs/protocols/mqtt.md",
	"docs/start/deployments.md",
}

// parents names the element that a reader pastes an element into, if that is not <broker>.
var parents = map[string]string{
	"networkConnector":   "networkConnectors",
	"transportConnector": "transportConnectors",
	"policyEntry":        "policyEntries",
	"policyEntries":      "policyMap",
	"policyMap":          "destinationPolicy",
}

// asFile puts a snippet that begins with element into its place in the smallest complete broker.
// A snippet of <broker> itself supplies the opening tag, and need not have the closing tag.
func asFile(snippet, element, store string) string {
	opening := `<broker xmlns="http://activemq.apache.org/schema/core" brokerName="shop">`
	if element == "broker" {
		end := strings.Index(snippet, ">") + 1
		opening = snippet[:end]
		snippet = strings.TrimSuffix(snippet[end:], "</broker>\n")
	}
	for parent := parents[element]; parent != ""; parent = parents[parent] {
		snippet = fmt.Sprintf("<%s>\n%s</%s>\n", parent, snippet, parent)
	}
	if !strings.Contains(snippet, "<transportConnectors>") {
		snippet += `<transportConnectors><transportConnector uri="tcp://127.0.0.1:61616"/>` +
			`</transportConnectors>`
	}
	adapter := `<persistenceAdapter><kahaDB directory="` + store + `"/></persistenceAdapter>`
	return opening + adapter + snippet + "</broker>\n"
}

// faults returns what hopwire check finds wrong in a snippet. Risks and differences from ActiveMQ
// do not count, because a snippet shows one setting, and leaves out logins and the like. An unknown
// option in a URI does count, although check calls it a risk.
func faults(t *testing.T, snippet, element string) (found []string) {
	t.Helper()
	dir := t.TempDir()
	file := filepath.Join(dir, "activemq.xml")
	text := asFile(snippet, element, filepath.Join(dir, "store"))
	must.OK(t, os.WriteFile(file, []byte(text), 0o600))
	var out, errOut bytes.Buffer
	cli.Main([]string{"check", "--json", "--all", file}, strings.NewReader(""), &out, &errOut)
	var report struct {
		Findings []struct{ Level, Text string }
	}
	if err := json.Unmarshal(out.Bytes(), &report); err != nil {
		t.Fatalf("hopwire check printed no report: %v\n%s%s", err, &out, &errOut)
	}
	for _, finding := range report.Findings {
		advice := finding.Level == "risk" || finding.Level == "differs"
		misspelled := strings.HasPrefix(finding.Text, "unknown option")
		if misspelled || !advice {
			found = append(found, finding.Level+": "+finding.Text)
		}
	}
	return found
}

func TestTheXMLOfTheHowTosIsServed(t *testing.T) {
	for _, pattern := range howTos {
		pages, err := filepath.Glob(filepath.Join(root, pattern))
		must.OK(t, err)
		checked := 0
		for _, page := range pages {
			text, err := os.ReadFile(page)
			must.OK(t, err)
			for _, block := range xmlBlock.FindAllStringSubmatch(string(text), -1) {
				snippet := block[1]
				element := block[2]
				if element == "beans" {
					continue // a client's file, which TestTheSpringBeansSurviveARestart runs
				}
				checked++
				if found := faults(t, snippet, element); len(found) > 0 {
					t.Errorf("%s:\n%s%s", page, snippet, strings.Join(found, "\n"))
				}
			}
		}
		if checked == 0 {
			t.Errorf("%s has no XML", pattern)
		}
	}
}

func TestAMistakeInASnippetIsFound(t *testing.T) {
	for element, snippet := range map[string]string{
		"policyEntry":        `<policyEntry queue=">" maxDeliveryAtempts="5"/>`,
		"networkConnector":   `<networkConnector uri="static:(tcp://b:61616)?maxReconectDelay=1"/>`,
		"transportConnector": `<transportConnector uri="tcp://127.0.0.1:61616?wireFormat.zip=1"/>`,
	} {
		if len(faults(t, snippet, element)) == 0 {
			t.Errorf("no fault found in %s", snippet)
		}
	}
}
