package configcheck

import (
	"fmt"
	"strings"
	"testing"

	"hopwire/internal/config"
	"hopwire/internal/store/replicated/member"
)

const (
	// memberText has the number of its member in place of N.
	memberText = `<broker brokerName="hub"><persistenceAdapter><replicatedStore directory="/d/N"
		bind="127.0.0.1:700N" members="127.0.0.1:7001,127.0.0.1:7002,127.0.0.1:7003"
		securityToken="s3cret-s3cret-s3cret"/></persistenceAdapter>` + replay + `<transportConnectors>
		<transportConnector uri="tcp://127.0.0.1:61616"/></transportConnectors></broker>`
	shopText = `<broker brokerName="shop" persistent="false">` + replay + `<networkConnectors>
		<networkConnector uri="masterslave:(tcp://HOST1:61616,tcp://HOST2:61616)" duplex="true"/>
		</networkConnectors><transportConnectors><transportConnector uri="tcp://127.0.0.1:1"/>
		</transportConnectors></broker>`
)

// checkTexts returns the findings that take several files to see, and those about ports.
func checkTexts(t *testing.T, texts ...string) (r *Report, found string) {
	t.Helper()
	var files []*File
	for i, text := range texts {
		text = strings.NewReplacer("/N", fmt.Sprint("/", i+1), "0N", fmt.Sprint("0", i+1)).Replace(text)
		files = append(files, Read(fmt.Sprint(i+1, ".xml"), Options{Clients: config.OwnBroker,
			ReadFile: func(string) ([]byte, error) { return []byte(text), nil }}))
	}
	r, err := Check(files, nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range r.Findings {
		if f.Level == Error || f.Rule != "" && f.Rule != StoreReadOnly && f.Rule != OpenListener {
			found += f.Line() + "\n"
		}
	}
	return r, found
}

func TestMembersThatDisagreeAreReported(t *testing.T) {
	for _, tt := range []struct{ old, changed, want string }{
		{"/d/N", "/d/1", "both have their store in /d/1"},
		{":700N", ":7001", "are both 127.0.0.1:7001"},
		{`"127.0.0.1:700N"`, `"0.0.0.0:7001" advertise="127.0.0.1:7002"`, "both listen on port 7001"},
		{"s3cret", "other", "different values of securityToken"},
		{":7003", ":7004", "list different members"},
		{"hub", "other", "differ in brokerName"},
		{":61616", ":7002", "and <replicatedStore> both listen on port 7002"},
	} {
		_, found := checkTexts(t, memberText, strings.Replace(memberText, tt.old, tt.changed, 1))
		if !strings.Contains(found, tt.want) || strings.Count(found, "\n") != 1 ||
			strings.Contains(found, "s3cret") {
			t.Errorf("%s: %s, want %q", tt.changed, found, tt.want)
		}
	}
}

func TestAGroupIsOneBrokerOfTheNetwork(t *testing.T) {
	remote := strings.NewReplacer("127.0.0.1:700", "10.0.0.", "127.0.0.1:61616", "0.0.0.0:61616").
		Replace(memberText)
	for _, tt := range []struct{ member, first, second string }{
		{memberText, "localhost", "localhost"}, {remote, "10.0.0.1", "10.0.0.2"},
	} {
		var texts []string
		for _, n := range []string{"1", "2", "3"} {
			texts = append(texts, strings.Replace(tt.member, "10.0.0.N", "10.0.0."+n, 1))
		}
		shop := strings.NewReplacer("HOST1", tt.first, "HOST2", tt.second).Replace(shopText)
		r, found := checkTexts(t, append(texts, shop)...)
		if n := r.network; found != "" || len(n.Nodes) != 2 || len(n.Bridges) != 2 {
			t.Errorf("%s: %d brokers, %d bridges: %s", tt.first, len(n.Nodes), len(n.Bridges), found)
		}
	}
}

func TestAFileListsNoMoreMembersThanAGroupTakes(t *testing.T) {
	if config.MaxMembers != member.MaxMembers {
		t.Errorf("the limits are %d and %d", config.MaxMembers, member.MaxMembers)
	}
}

func TestMembersThatCannotRelayEachOthersClientsAreReported(t *testing.T) {
	text := strings.NewReplacer("securityToken", `relayClients="true" securityToken`,
		":61616", ":800N").Replace(memberText)
	if _, found := checkTexts(t, text, text); found != "" {
		t.Errorf("members that agree: %s", found)
	}
	for _, tt := range []struct{ old, changed, want string }{
		{`relayClients="true"`, "", "differ in relayClients"},
		{":800N", ":8001", "a transport connector on the same port"},
		{"<transportConnector ", `<transportConnector name="other" `, "names or schemes"},
	} {
		_, found := checkTexts(t, text, strings.Replace(text, tt.old, tt.changed, 1))
		if !strings.Contains(found, tt.want) {
			t.Errorf("%s: %s, want %q", tt.changed, found, tt.want)
		}
	}
}
