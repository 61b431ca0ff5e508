package cli

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"hopwire/internal/setup/configcheck"
	"hopwire/test/kit/must"
)

const loopbackListener = `<transportConnectors>
	<transportConnector name="in" uri="tcp://127.0.0.1:61616"/></transportConnectors>`

// star writes the files of a hub and of two spokes with duplex connectors.
func star(t *testing.T, attributes string) []string {
	files := []string{simFile(t, "hub.xml", `<broker brokerName="hub" persistent="false">`+
		loopbackListener+`</broker>`)}
	for _, name := range []string{"north", "south"} {
		files = append(files, simFile(t, name+".xml", `<broker brokerName="`+name+`" persistent="false">
			<networkConnectors><networkConnector name="up" uri="static:(tcp://hub:61616)" duplex="true" `+
			attributes+`/></networkConnectors>`+loopbackListener+`</broker>`))
	}
	return files
}

func TestCheckEndsWithAVerdictAndItsExitCode(t *testing.T) {
	t.Parallel()
	const xmpp = `<transportConnectors><transportConnector uri="xmpp://127.0.0.1:61222"/>`
	const plugin = `<plugins><bean xmlns="http://www.springframework.org/schema/beans"` +
		` class="com.example.Guard"/></plugins>`
	for _, c := range []struct {
		inside, flag, want string
		code               int
	}{
		{loopbackListener, "", `^0 errors, 0 features not served, 0 differences, 0 risks\nserved\n\z`, 0},
		{strings.Replace(loopbackListener, "127.0.0.1", "0.0.0.0", 1), "",
			`m.xml:2: risk: connector in is open to the network.*\nserved\n\z`, 0},
		{xmpp + `<transportConnector uri="tcp://127.0.0.1:1"/></transportConnectors>`, "",
			`m.xml:1: not served: [^\n]*xmpp.*\npartly served\n\z`, 1},
		{xmpp + `</transportConnectors>`, "",
			`no client and no other broker can connect.*\npartly served\n\z`, 1},
		{plugin + loopbackListener, "", `m.xml:1: error: .*--ignore-unknown-plugins.*\nrefused\n\z`, 2},
		{plugin + loopbackListener, "--ignore-unknown-plugins", `\npartly served\n\z`, 1},
		{`<transportConnectors><transportConnector uri="tcp://127.0.0.1:1"/><transportConnector` +
			` uri="nio://localhost:1"/></transportConnectors>`, "", `both listen on port 1.*\nrefused\n\z`,
			2},
		{strings.Replace(loopbackListener, "tcp:", "ws:", 1), "",
			`page of another host is refused.*session expiry interval.* 0 risks\nserved\n\z`, 0},
		{`<transportConnectors><transportConnector name="in"` +
			` uri="ws://127.0.0.1:1?websocket.allowedOrigins=*"/></transportConnectors>`, "",
			`risk: connector in accepts every web site.*\nserved\n\z`, 0},
		{`<transportConnectors><transportConnector uri="ws://127.0.0.1:1?websocket.allowedOrigins=a"/>` +
			`<transportConnector name="b" uri="ws://127.0.0.1:2?websocket.allowedOrigins=a/b"/>` +
			`</transportConnectors>`, "",
			`^[^\n]*not served: connector b: .*is not a web site.* 0 risks\npartly served\n\z`, 1},
		{`<transportConnectors><transportConnector name="a"` +
			` uri="amqp://127.0.0.1:1?transport.rejectFailedDeliveries=true"/></transportConnectors>`, "",
			`risk: connector a has rejectFailedDeliveries without a redeliveryPlugin.*\nserved\n\z`, 0},
		{`<unclosed>`, "", `m.xml:1: error: .*\nrefused\n\z`, 2},
	} {
		file := simFile(t, "m.xml", `<broker persistent="false">`+c.inside+`</broker>`)
		expect(t, c.code, c.want, append([]string{"check", file}, strings.Fields(c.flag)...)...)
	}
	expect(t, exitUsage, `6 for 5.18 and later`, "check", "--compat=5.18", "a.xml")
	expect(t, exitUsage, `^no/such.xml: error: .*\nrefused\n\z`, "check", "no/such.xml")
}

func TestCheckListsErrorsAndMissingFeaturesInOneRun(t *testing.T) {
	t.Parallel()
	file := simFile(t, "m.xml", `<beans><broker xmlns="http://activemq.apache.org/schema/core"
		brokerName="${no.such.name}"
		passiveSlave="true">
		<persistenceAdapter><replicatedLevelDB/></persistenceAdapter>
		`+loopbackListener+`</broker>
		<import resource="jetty.xml"/></beans>`)
	const rest = `[^\n]*\n    Consequence: [^\n]+\n    To fix: [^\n]+\n\n[^\n]*`
	expect(t, exitUsage, `m.xml:2: error: `+rest+`m.xml:4: error: `+rest+`m.xml:3: not served: `+rest+
		`m.xml:7: not served: `+rest+`.*\nrefused\n\z`, "check", file)
}

func TestANewReportFailsOnlyTheStrictChecklist(t *testing.T) {
	t.Parallel()
	for want, c := range map[string]struct{ adapter, peers string }{
		`not served: archiveDataLogs`: {adapter: `archiveDataLogs="true"`},
		`risk: \S*http-peers.txt:1: `: {peers: "mq4:8161\n"},
	} {
		file := simFile(t, "m.xml", `<broker><persistenceAdapter><kahaDB directory="`+t.TempDir()+`" `+
			c.adapter+`/></persistenceAdapter>`+loopbackListener+`</broker>`)
		peers := filepath.Join(filepath.Dir(file), "http-peers.txt")
		must.OK(t, os.WriteFile(peers, []byte(c.peers), 0o600))
		expect(t, exitDone, want+`.*\nserved\n\z`, "check", file)
		expect(t, exitFailed, `FAILED +the files are served`, "check", "--production", "--strict", file)
		expect(t, exitFailed, `ok +the files are served`, "check", "--production", file)
	}
}

func TestCheckShowsHarmlessSettingsOnlyWithAll(t *testing.T) {
	t.Parallel()
	file := simFile(t, "m.xml", `<broker persistent="false" schedulerSupport="false">`+
		loopbackListener+`<shutdownHooks>
		<bean xmlns="http://www.springframework.org/schema/beans"
		class="org.apache.activemq.hooks.SpringContextHook"/></shutdownHooks></broker>`)
	expect(t, exitDone, `\A[^\n]*broker localhost[^\n]*\n[^\n]*1 harmless setting \(shown with`+
		` --all\)`,
		"check", file)
	expect(t, exitDone, `m.xml:\d: harmless: .*\nserved\n\z`, "check", "--all", file)
}

func TestCheckMentionsActiveMQMappingWhereItIsUnsetAndHasAnEffect(t *testing.T) {
	t.Parallel()
	for uri, want := range map[string]bool{
		"amqp://127.0.0.1:0": true, "stomp+nio://127.0.0.1:0": true, "auto://127.0.0.1:0": true,
		"tcp://127.0.0.1:0": false, "mqtt://127.0.0.1:0": false,
		"amqp://127.0.0.1:0?transport.activeMQMapping=true":   false,
		"stomp://127.0.0.1:0?transport.activeMQMapping=false": false,
	} {
		out, code := play(t, "check", "--all", simFile(t, "m.xml", `<broker persistent="false">
			<transportConnectors><transportConnector uri="`+uri+`"/></transportConnectors></broker>`))
		if code != exitDone || strings.Contains(out, "activeMQMapping") != want {
			t.Errorf("%s: exit code %d:\n%s", uri, code, out)
		}
	}
}

func TestCheckSaysThatActiveMQUnsubscribeHasNoEffect(t *testing.T) {
	t.Parallel()
	for _, value := range []string{"true", "false"} {
		expect(t, exitDone, `activeMQUnsubscribe.* no effect`, "check", "--all",
			simFile(t, "m.xml", `<broker persistent="false"><transportConnectors><transportConnector
			uri="stomp://127.0.0.1:0?transport.activeMQUnsubscribe=`+value+`"/>
			</transportConnectors></broker>`))
	}
}

func TestCheckMentionsFollowDevicesWhereItIsUnsetAndHasAnEffect(t *testing.T) {
	t.Parallel()
	for attribute, want := range map[string]bool{
		``: true, `followDevices="false"`: false, `followDevices="true"`: false,
	} {
		out, code := play(t, "check", simFile(t, "m.xml", `<broker persistent="false">
			<networkConnectors><networkConnector uri="static:(tcp://hub:1)" networkTTL="2" `+attribute+`/>
			</networkConnectors><transportConnectors><transportConnector uri="mqtt://127.0.0.1:0"/>
			</transportConnectors></broker>`))
		if code != exitDone || strings.Contains(out, "share an id") != want {
			t.Errorf("with %q: exit code %d, want the note: %v\n%s", attribute, code, want, out)
		}
	}
}

func TestCheckSuggestsEachEditUntilItIsMade(t *testing.T) {
	t.Parallel()
	files := star(t, `networkTTL="1" dynamicOnly="true" alwaysSyncSend="false"`)
	args := append([]string{"check", "--one-hop"}, files...)
	editAll := func(old, text string) {
		for _, file := range files {
			content := string(must.Get(os.ReadFile(file))(t))
			must.OK(t, os.WriteFile(file, []byte(strings.Replace(content, old, text, 1)), 0o600))
		}
	}
	suggested := func() string {
		out, code := play(t, append(args, "--json")...)
		var r struct{ Suggestions []configcheck.Suggestion }
		if err := json.Unmarshal([]byte(out), &r); err != nil || code != exitDone {
			t.Fatalf("exit code %d, %v:\n%s", code, err, out)
		}
		var settings []string
		for _, s := range r.Suggestions {
			settings = append(settings, s.Setting)
		}
		return strings.Join(settings, " ")
	}
	editAll("<transportConnectors>", `<destinationPolicy><policyMap><policyEntries>
		<policyEntry queue=">"><networkBridgeFilterFactory><conditionalNetworkBridgeFilterFactory/>
		</networkBridgeFilterFactory></policyEntry></policyEntries></policyMap></destinationPolicy>
		<transportConnectors>`)
	expect(t, exitDone, `stronger guarantees:\n 1. On north, south: give each network[^\n]*\n`+
		`    Effect: [^\n]+\n    Price: [^\n]+\n 2. On hub, north, south: .*\nserved\n\z`, args...)
	for _, step := range []struct{ old, text, want string }{
		{"", "", "routing replayWhenNoConsumers dynamicOnly alwaysSyncSend duplicateWindow"},
		{`networkTTL="1" dynamicOnly="true" alwaysSyncSend="false"`,
			`routing="true"`, "replayWhenNoConsumers duplicateWindow"},
		{"FilterFactory/>", `FilterFactory replayWhenNoConsumers="true"/>`, "duplicateWindow"},
		{`queue=">"`, `queue=">" duplicateWindow="600000"`, "sendReusedIdToDLQ deliverCopiedIds"},
		{`queue=">"`, `queue=">" deliverCopiedIds="false" sendReusedIdToDLQ="false"`, ""},
	} {
		editAll(step.old, step.text)
		if got := suggested(); got != step.want {
			t.Errorf("with %s, the suggestions are %q, want %q", step.text, got, step.want)
		}
	}
}

func TestCheckJSONNamesTheBrokersThatNewlyReachEachOther(t *testing.T) {
	t.Parallel()
	type result struct {
		Verdict        string
		Notes          []string
		Suggestions    []configcheck.Suggestion
		Files          []struct{ File, Broker, Verdict string }
		NewlyReachable []struct {
			From string
			To   []string
		}
		Findings []struct {
			Level, Rule, File, Text, Consequence, Fix string
			Line, Column                              int
			StrictOnly                                bool
		}
	}
	files := star(t, "")
	run := func(args ...string) (r result) {
		out, code := play(t, slices.Concat([]string{"check", "--json"}, args, files)...)
		d := json.NewDecoder(strings.NewReader(out))
		d.DisallowUnknownFields()
		if err := d.Decode(&r); err != nil || code != exitDone || r.Verdict != "served" {
			t.Fatalf("exit code %d, %v:\n%s", code, err, out)
		}
		return r
	}
	r := run()
	if len(r.NewlyReachable) != 2 || r.NewlyReachable[0].From != "north" ||
		!slices.Equal(r.NewlyReachable[0].To, []string{"south"}) || r.Files[2].Broker != "south" {
		t.Errorf("%+v", r)
	}
	if f := r.Findings[0]; f.Level != "differs" || f.Rule != "no-replay" || f.File != files[0] {
		t.Errorf("the first finding is %+v", f)
	}
	if len(r.Notes) != 5 || !strings.Contains(r.Notes[4], "mixed network") {
		t.Errorf("the notes are %q", r.Notes)
	}
	at := 0
	for r.Findings[at].Rule == "no-replay" {
		at++
	}
	if f := r.Findings[at]; f.Level != "differs" || f.Rule != "new-reach" || f.File != files[1] ||
		f.Line != 2 || !strings.Contains(f.Fix, "--one-hop") {
		t.Errorf("the first other finding is %+v", f)
	}
	if r := run("--one-hop"); r.NewlyReachable == nil || len(r.NewlyReachable) > 0 {
		t.Errorf("with --one-hop: %+v", r.NewlyReachable)
	}
}

func TestCheckPathPrintsTheRouteOrWhyThereIsNone(t *testing.T) {
	t.Parallel()
	check := func(args string) []string {
		return append(strings.Fields("check "+args), star(t, "")...)
	}
	expect(t, exitDone, `north.xml:2: network connector up forwards from north to hub on demand\n.*`+
		`^route for queue orders: north -> hub -> south\n\z`, check("--path orders north south")...)
	expect(t, exitFailed, `networkTTL="2".*^no route for queue orders from north to south\n\z`,
		check("--one-hop --path orders north south")...)
	expect(t, exitDone, `"found": true.*"reverse": true`, check("--json --path orders north south")...)
	expect(t, exitUsage, `no file has a broker named west; the brokers are hub, north, south`,
		check("--path orders north west")...)
	expect(t, exitUsage, `"topic://a" is not the name of one queue`,
		check("--path topic://a north hub")...)
	expect(t, exitUsage, `three values`, "check", "a.xml", "--path", "orders", "north")
}

func TestOneHopTurnsRoutingOffAtStart(t *testing.T) {
	t.Parallel()
	file := star(t, "")[1]
	expect(t, exitDone, `^  routing   up: `, "start", "--check", file)
	if out, _ := play(t, "start", "--check", "--one-hop", file); strings.Contains(out, "routing") {
		t.Errorf("with --one-hop:\n%s", out)
	}
}

func TestStartCheckFailsOnAStoreDirectoryThatCannotBeCreated(t *testing.T) {
	data := filepath.Join(simFile(t, "plain-file", ""), "data")
	file := simFile(t, "m.xml", `<broker dataDirectory="`+data+`">`+loopbackListener+`</broker>`)
	_, code := play(t, "start", file)
	expect(t, code, `cannot create the store directory `+data, "start", "--check", file)
	// The files of other machines are checked, too, so here it does not lower the verdict.
	expect(t, exitDone, `risk: cannot create the store directory.*\nserved\n\z`, "check", file)
}

func TestPasswordsInAURIAreNotPrinted(t *testing.T) {
	t.Parallel()
	const uri = "broker:(tcp://127.0.0.1:1,network:static:tcp://u:secret@b:1)?persistent=false"
	for _, args := range [][]string{{"check", uri}, {"check", "--json", uri}, {"start", "--check",
		uri},
		{"check", "tcp://u:secret@b:1"}} {
		if out, _ := play(t, args...); strings.Contains(out, "secret") || !strings.Contains(out, "b:1") {
			t.Errorf("%q prints\n%s", args, out)
		}
	}
}

func TestPluginsNamedInTheTextOfTheirElementAreApplied(t *testing.T) {
	t.Parallel()
	file := simFile(t, "m.xml", `<beans xmlns:amq="http://activemq.apache.org/schema/core">
		<amq:jaasAuthenticationPlugin id="login" configuration="activemq"/>
		<amq:broker persistent="false"><amq:plugins>#login</amq:plugins></amq:broker></beans>`)
	expect(t, exitFailed, `login.config: not served: cannot read.*\n.*nobody can log in`, "check",
		file)
}

func TestActiveMQsStockFileIsServed(t *testing.T) {
	t.Parallel()
	conf := t.TempDir()
	files := map[string]string{"jetty-realm.properties": "admin: admin, admin\n",
		"credentials.properties": ""}
	for _, path := range []string{"testdata/stock.xml", "jettyxml/testdata/jetty.xml"} {
		text, err := os.ReadFile(filepath.Join("..", "config", path))
		if err != nil {
			t.Fatal(err)
		}
		files[filepath.Base(path)] = string(text)
	}
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(conf, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	expect(t, 0, `0 features not served, 0 differences.*\nserved\n\z`, "check",
		filepath.Join(conf, "stock.xml"), "-D", "activemq.conf="+conf)
}
