package configcheck

import (
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"testing"
)

const replay = `<destinationPolicy><policyMap><policyEntries><policyEntry queue=">">` +
	`<networkBridgeFilterFactory><conditionalNetworkBridgeFilterFactory` +
	` replayWhenNoConsumers="true"/>` +
	`</networkBridgeFilterFactory></policyEntry></policyEntries></policyMap></destinationPolicy>`

// testBroker is a file that has <broker> on line 1 and its connectors from line 2 on.
type testBroker struct {
	name, attributes, inside string
	connectors               []string
	noReplay                 bool
}

const balancing = `<transportConnectors><transportConnector uri="tcp://127.0.0.1:61616"` +
	` updateClusterClients="true"/></transportConnectors>`

const roams = `roamingClients="true"`

// windowed returns a broker with a duplicateWindow.
func windowed(name, attributes string, connectors ...string) testBroker {
	return testBroker{name: name, attributes: attributes, connectors: connectors, noReplay: true,
		inside: strings.Replace(replay, "<policyEntry ", `<policyEntry duplicateWindow="600000" `, 1)}
}

func to(peer, attributes string, lists ...string) string {
	return fmt.Sprintf(`<networkConnector name="to-%s" uri="static:(tcp://%[1]s:61616)" %s>%s`+
		`</networkConnector>`, peer, attributes, strings.Join(lists, ""))
}

func list(kind, queue string) string {
	return fmt.Sprintf(`<%sDestinations><queue physicalName=%q/></%[1]sDestinations>`, kind, queue)
}

// checkNetwork checks brokers whose files are called 1.xml, 2.xml and so on. Every broker listens
// on port 61616 of a loopback address of its own.
func checkNetwork(t *testing.T, oneHop bool, brokers ...testBroker) *Report {
	t.Helper()
	return checkNetworkWith(t, Options{OneHop: oneHop}, brokers...)
}

func checkNetworkWith(t *testing.T, o Options, brokers ...testBroker) *Report {
	t.Helper()
	texts := map[string]string{}
	o.ReadFile = func(path string) ([]byte, error) {
		if text, ok := texts[path]; ok {
			return []byte(text), nil
		}
		return nil, fs.ErrNotExist
	}
	var files []*File
	for i, b := range brokers {
		if !b.noReplay {
			b.inside += replay
		}
		if !strings.Contains(b.inside, "<transportConnectors>") {
			b.inside += fmt.Sprintf(`<transportConnectors><transportConnector`+
				` uri="tcp://127.0.%d.%d:61616"/>`+
				`</transportConnectors>`, i/200, i%200+1)
		}
		path := fmt.Sprintf("%d.xml", i+1)
		texts[path] = fmt.Sprintf("<broker brokerName=%q persistent=\"false\" %s><networkConnectors>\n%s"+
			"</networkConnectors>%s</broker>", b.name, b.attributes, strings.Join(b.connectors, "\n"),
			b.inside)
		files = append(files, Read(path, o))
	}
	r, err := Check(files, nil)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

const duplex = `duplex="true" `

const users = `<plugins><simpleAuthenticationPlugin><users><authenticationUser username="u"` +
	` password="secret" groups="g"/></users></simpleAuthenticationPlugin></plugins>`
const announced = `<transportConnectors><transportConnector uri="tcp://127.0.0.9:61616"` +
	` discoveryUri="multicast://default?group=g"/></transportConnectors>`
const mqtt = `<transportConnectors><transportConnector uri="tcp://127.0.0.9:61616"/>` +
	`<transportConnector uri="mqtt://127.0.0.9:1883"/></transportConnectors>`
const virtual, noAdvisories = `useVirtualDestSubs="true" `, `advisorySupport="false"`

// composite returns a rule that keeps the messages of queue q, and copies them to another queue.
func composite(target string) string {
	return `<destinationInterceptors><virtualDestinationInterceptor><virtualDestinations>` +
		`<compositeQueue name="q" forwardOnly="false"><forwardTo><queue physicalName="` + target +
		`"/></forwardTo></compositeQueue></virtualDestinations></virtualDestinationInterceptor>` +
		`</destinationInterceptors>`
}

func a(connectors ...string) testBroker { return testBroker{name: "a", connectors: connectors} }
func b(connectors ...string) testBroker { return testBroker{name: "b", connectors: connectors} }
func c(connectors ...string) testBroker { return testBroker{name: "c", connectors: connectors} }

var networkCases = []struct {
	name    string
	oneHop  bool
	brokers []testBroker
	want    []string // "rule file:line: part of the text"
}{
	{"a duplex pair", false, []testBroker{a(to("b", duplex)), b()}, nil},
	{"two one-way bridges", false, []testBroker{a(to("b", "")), b(to("a", ""))}, nil},
	{"one direction", false, []testBroker{a(to("b", "")), b()},
		[]string{"one-way 1.xml:2: a can forward to b, but b cannot forward to a"}},
	{"a one-way ring with enough hops", false, []testBroker{a(to("b", `networkTTL="2"`)),
		b(to("c", `networkTTL="2"`)), c(to("a", `networkTTL="2"`))}, nil},
	{"a TTL below the diameter", false,
		[]testBroker{a(to("b", duplex+`networkTTL="1"`)), b(to("c", duplex+`networkTTL="2"`)), c()},
		[]string{"low-ttl 1.xml:2: has a networkTTL of 1, but a is 2 hops from c (c -> b -> a)",
			"strands-messages 1.xml:2: b forwards to a, which never hears of the consumers on c"}},
	{"a star", false, []testBroker{a(to("b", duplex)), b(), c(to("b", duplex))},
		[]string{"new-reach 1.xml:2: on ActiveMQ: c", "new-reach 3.xml:2: on ActiveMQ: a"}},
	{"a star with --one-hop", true, []testBroker{a(to("b", duplex)), b(), c(to("b", duplex))},
		[]string{"low-ttl 1.xml:2: no networkTTL and --one-hop limits it", "low-ttl 3.xml:2: 2 hops",
			"strands-messages 3.xml:2: b forwards to c, which never hears of the consumers on a"}},
	{"a star of MQTT devices with --one-hop", true,
		[]testBroker{a(to("b", duplex)), {name: "b", inside: mqtt}, c(to("b", duplex))},
		[]string{"low-ttl 1.xml:2: ", "one-hop-devices 1.xml:2: --one-hop limits it",
			"low-ttl 3.xml:2: ", "strands-messages 3.xml:2: ", "one-hop-devices 3.xml:2: serves MQTT"}},
	{"clients that are sent to other brokers", false,
		[]testBroker{{name: "a", inside: balancing}}, nil},
	{"clients that roam", false,
		[]testBroker{{name: "a", attributes: `roamingClients="true"`, inside: balancing}}, nil},
	{"clients that roam with permissions", false,
		[]testBroker{{name: "a", attributes: `roamingClients="true"`, inside: anyPermissions}},
		[]string{"clients-stay 1.xml:1: but no peerGroups"}},
	{"clients that roam with permissions, among named peers", false, []testBroker{
		{name: "a", attributes: `roamingClients="true" peerGroups="g"`, inside: anyPermissions}}, nil},
	{"a star with --one-hop whose clients roam", true, []testBroker{
		{name: "a", attributes: `roamingClients="true"`, connectors: []string{to("b", duplex)}},
		{name: "b", attributes: `roamingClients="true"`},
		{name: "c", attributes: `roamingClients="true"`, connectors: []string{to("b", duplex)}}}, nil},
	{"clients that cannot roam through the hub", true, []testBroker{
		{name: "a", attributes: `roamingClients="true"`, connectors: []string{to("b", duplex)}}, b(),
		{name: "c", attributes: `roamingClients="true"`, connectors: []string{to("b", duplex)}}},
		[]string{"clients-stay 1.xml:1: none of its peers", "clients-stay 3.xml:1: none of its peers"}},
	{"a duplicateWindow on one broker of a pair", false,
		[]testBroker{windowed("a", "", to("b", duplex)), b()}, nil},
	{"a duplicateWindow on both, without roamingClients", false, []testBroker{
		windowed("a", "", to("b", duplex)), windowed("b", "")},
		[]string{"repeats-missed 1.xml:1: do not compare their ids",
			"repeats-missed 2.xml:1: do not compare their ids"}},
	{"a duplicateWindow on both, with roamingClients", false, []testBroker{
		windowed("a", roams, to("b", duplex)),
		windowed("b", roams)}, nil},
	{"a duplicateWindow on one of two brokers whose clients roam", false, []testBroker{
		windowed("a", roams, to("b", duplex)),
		{name: "b", attributes: roams}}, []string{"repeats-missed 1.xml:1: has none"}},
	{"a duplicateWindow in a star whose clients roam", false, []testBroker{
		windowed("a", roams, to("b", duplex)),
		windowed("b", roams),
		windowed("c", roams, to("b", duplex))},
		[]string{"repeats-missed 1.xml:1: is not its neighbour",
			"repeats-missed 3.xml:1: is not its neighbour"}},
	{"a pair of MQTT devices with --one-hop", true,
		[]testBroker{a(to("b", duplex)), {name: "b", inside: mqtt}}, nil},
	{"one spoke of MQTT devices with --one-hop", true,
		[]testBroker{{name: "a", inside: mqtt, connectors: []string{to("elsewhere", duplex)}}},
		[]string{"one-hop-devices 1.xml:2: --one-hop limits it"}},
	{"a star of MQTT devices that routes despite --one-hop", true, []testBroker{
		a(to("b", duplex+`routing="true"`)), {name: "b", inside: mqtt},
		c(to("b", duplex+`routing="true"`))}, nil},
	{"a star whose lists keep the spokes apart", false, []testBroker{
		a(to("b", duplex, list("dynamicallyIncluded", "a.>"))), b(),
		c(to("b", duplex, list("dynamicallyIncluded", "c.>")))}, nil},
	{"duplex on both sides", false, []testBroker{a(to("b", duplex)), b(to("a", duplex))},
		[]string{"duplex-both-sides 2.xml:2: duplex connector to-b to this broker (1.xml:2)"}},
	{"a one-way bridge against a duplex one", false, []testBroker{a(to("b", "")), b(to("a", duplex))},
		[]string{"duplex-both-sides 1.xml:2: leads to b"}},
	{"virtual demand on the connector only", false, []testBroker{
		a(to("b", duplex+virtual, list("dynamicallyIncluded", "q"))), b()},
		[]string{"virtual-dest-subs 1.xml:2: but broker b does not"}},
	{"virtual demand on the broker only", false,
		[]testBroker{a(to("b", duplex)), {name: "b", attributes: virtual}},
		[]string{"virtual-dest-subs 2.xml:1: no connector that forwards to it"}},
	{"virtual demand without includes", false,
		[]testBroker{a(to("b", duplex+virtual)), {name: "b", attributes: virtual}},
		[]string{"virtual-dest-subs 1.xml:2: no dynamicallyIncludedDestinations"}},
	{"virtual demand on both", false, []testBroker{
		a(to("b", duplex+virtual, list("dynamicallyIncluded", "q"))), {name: "b", attributes: virtual}},
		nil},
	{"advisories off", false, []testBroker{a(to("b", duplex)), {name: "b", attributes: noAdvisories}},
		[]string{"advisories-off 1.xml:2: broker b has advisorySupport"}},
	{"advisories off with a static bridge", false, []testBroker{
		a(to("b", duplex+`staticBridge="true"`, list("staticallyIncluded", "q"))),
		{name: "b", attributes: noAdvisories}}, nil},
	{"an include against the peer's exclude", false, []testBroker{
		a(to("b", "", list("excluded", "q.secret"))),
		b(to("a", duplex, list("dynamicallyIncluded", "q.>")))},
		[]string{"lists-contradict 1.xml:2: includes: queue://q.>", "duplex-both-sides 1.xml:2: "}},
	{"one name", false, []testBroker{a(to("127.0.0.2", duplex)), a()},
		[]string{"name-clash 2.xml:1: the broker name a is also used in 1.xml:1"}},
	{"one id", false, []testBroker{{name: "a", attributes: `brokerId="x"`,
		connectors: []string{to("b", duplex)}}, {name: "b", attributes: `brokerId="x"`}},
		[]string{"name-clash 2.xml:1: the broker id x"}},
	{"a master/slave pair shares its name", false, []testBroker{a(`<networkConnector duplex="true"` +
		` uri="masterslave:(tcp://127.0.0.2:61616,tcp://127.0.0.3:61616)"/>`), b(), b()}, nil},
	{"no replay", false, []testBroker{a(to("b", duplex, list("dynamicallyIncluded", "q.>"))),
		{name: "b", noReplay: true}}, []string{"no-replay 2.xml:1: both directions: q.>"}},
	{"a wrong password", false, []testBroker{a(to("b", duplex+`userName="u" password="wrong"`)),
		{name: "b", inside: users}}, []string{"login-refused 1.xml:2: broker b does not accept"}},
	{"the right password", false, []testBroker{a(to("b", duplex+`userName="u" password="secret"`)),
		{name: "b", inside: users}}, nil},
	{"one composite on both brokers", false, []testBroker{
		{name: "a", inside: composite("audit"), connectors: []string{to("b", duplex)}},
		{name: "b", inside: composite("audit")}}, nil},
	{"a composite on one broker", false,
		[]testBroker{a(to("b", duplex)), {name: "b", inside: composite("audit")}},
		[]string{"rules-differ 2.xml:1: the composite queue://q, but these peers lack it"}},
	{"a composite whose queue is not bridged", false, []testBroker{
		a(to("b", duplex, list("excluded", "q"))), {name: "b", inside: composite("audit")}}, nil},
	{"composites with different targets", false, []testBroker{
		{name: "a", inside: composite("audit"), connectors: []string{to("b", duplex)}},
		{name: "b", inside: composite("log")}},
		[]string{"rules-differ 1.xml:1: other targets: b", "rules-differ 2.xml:1: other targets: a"}},
	{"a mirror on one broker", false, []testBroker{
		a(to("b", duplex, list("dynamicallyIncluded", "q"))),
		{name: "b", attributes: `useMirroredQueues="true"`}},
		[]string{"rules-differ 2.xml:1: the mirror VirtualTopic.Mirror.NAME"}},
	{"one composite on both brokers, without advisories", false, []testBroker{
		{name: "a", inside: composite("audit"), connectors: []string{
			to("b", duplex+`staticBridge="true"`, list("staticallyIncluded", "q"))}},
		{name: "b", attributes: noAdvisories, inside: composite("audit")}},
		[]string{"copied-twice 2.xml:1: a and b both have the composite queue://q"}},
	{"a virtual topic on all brokers", false, virtualTriangle(virtualOrders), nil},
	{"a virtual topic that the publisher's broker lacks", false, virtualTriangle(""),
		[]string{"rules-differ 1.xml:1: b and c both have the virtual topic orders.>, but a",
			"rules-differ 2.xml:1: orders.>, but these peers lack it or name its queues differently: a"}},
	{"a virtual topic on one of two brokers", false,
		[]testBroker{a(to("b", duplex)), {name: "b", inside: virtualOrders}},
		[]string{"rules-differ 2.xml:1: b has the virtual topic orders.>, but these peers lack it"}},
	{"a virtual topic with another prefix", false, []testBroker{
		{name: "a", inside: strings.Replace(virtualOrders, "name=", `prefix="Q.*." name=`, 1),
			connectors: []string{to("b", duplex)}}, {name: "b", inside: virtualOrders}},
		[]string{"rules-differ 1.xml:1: name its queues differently: b"}},
	{"a virtual topic that a wider one includes", false, []testBroker{
		{name: "a", inside: strings.Replace(virtualOrders, "orders.>", ">", 1),
			connectors: []string{to("b", "")}}, {name: "b", inside: virtualOrders}},
		[]string{"one-way 1.xml:2: a can forward to b"}},
	{"a virtual topic whose messages a peer always forwards", false, []testBroker{
		a(to("b", duplex, `<staticallyIncludedDestinations><topic physicalName="orders.>"/>`+
			`</staticallyIncludedDestinations>`)), {name: "b", inside: virtualOrders}}, nil},
	{"a virtual topic with a copy at each site", false,
		virtualTriangle("", list("excluded", "Consumer.>")), nil},
	{"a virtual topic and its queues on a static bridge", false, []testBroker{
		{name: "a", inside: virtualOrders, connectors: []string{to("b", duplex+`staticBridge="true"`,
			`<staticallyIncludedDestinations><queue physicalName="Consumer.>"/>`+
				`<topic physicalName="orders.>"/></staticallyIncludedDestinations>`)}},
		{name: "b", attributes: noAdvisories, inside: virtualOrders}},
		[]string{"copied-twice 2.xml:1: a and b both have the virtual topic orders.>"}},
	{"an unknown host", false, []testBroker{a(to("elsewhere", duplex)), b()},
		[]string{"default-ttl 1.xml:2: ", "unknown-peer 1.xml:2: tcp://elsewhere:61616 is none"}},
	{"no connectors", false, []testBroker{a(), b()},
		[]string{"not-linked 1.xml:1: broker a", "not-linked 2.xml:1: broker b"}},
	{"multicast", false, []testBroker{a(`<networkConnector uri="multicast://default?group=g"/>`),
		{name: "b", inside: announced}}, []string{"one-way 1.xml:2: a can forward to b"}},
}

const virtualOrders = `<destinationInterceptors><virtualDestinationInterceptor>` +
	`<virtualDestinations><virtualTopic name="orders.>"/></virtualDestinations>` +
	`</virtualDestinationInterceptor></destinationInterceptors>`

// virtualTriangle returns a mesh in which b and c have virtualOrders. Each link has the lists.
func virtualTriangle(insideA string, lists ...string) []testBroker {
	return []testBroker{
		{name: "a", inside: insideA,
			connectors: []string{to("b", duplex, lists...), to("c", duplex, lists...)}},
		{name: "b", inside: virtualOrders, connectors: []string{to("c", duplex, lists...)}},
		{name: "c", inside: virtualOrders},
	}
}

func TestEachNetworkRuleNamesItsPlaceAndNoOtherFires(t *testing.T) {
	for _, test := range networkCases {
		t.Run(test.name, func(t *testing.T) {
			r := checkNetwork(t, test.oneHop, test.brokers...)
			// The question about clients, which most of these networks get, has its own test.
			found := slices.DeleteFunc(r.Findings,
				func(f Finding) bool { return f.Rule == "" || f.Rule == ClientsUnknown })
			if r.Verdict() != Served || len(found) != len(test.want) {
				t.Fatalf("verdict %s with %+v, want %q", r.Verdict(), found, test.want)
			}
			for i, f := range found {
				place, text, _ := strings.Cut(test.want[i], ": ")
				if string(f.Rule)+" "+lineOf(f.Pos) != place || !strings.Contains(f.Text, text) ||
					f.Consequence == "" || f.Fix == "" || strings.Contains(f.Line(), "wrong") {
					t.Errorf("finding %+v, want %q", f, test.want[i])
				}
			}
		})
	}
}

func TestAConnectorThatKeepsMQTTSessionsApartGetsANote(t *testing.T) {
	for attributes, want := range map[string]bool{
		"": false, ` staticBridge="true"`: true, ` staticBridge="true" followDevices="false"`: false,
	} {
		devices := a(to("b", duplex+attributes))
		devices.inside = `<transportConnectors><transportConnector uri="tcp://127.0.0.1:61616"/>` +
			`<transportConnector uri="mqtt://127.0.0.1:1883"/></transportConnectors>`
		notes := strings.Join(checkNetwork(t, false, devices, b()).Notes, "")
		if strings.Contains(notes, `Set followDevices="true"`) != want {
			t.Errorf("with %q, the notes are %q", attributes, notes)
		}
	}
}

func TestEveryNetworkGetsTheNoteOnMixedNetworks(t *testing.T) {
	devices := a(to("old", duplex+` followDevices="true"`))
	devices.inside = `<transportConnectors><transportConnector uri="tcp://127.0.0.1:61616"/>` +
		`<transportConnector uri="mqtt://127.0.0.1:1883"/></transportConnectors>`
	for _, test := range []struct {
		brokers []testBroker
		ending  string // of the note; "" for none
	}{
		{[]testBroker{a()}, ""},
		{[]testBroker{a(to("b", duplex)), b()}, "run ActiveMQ."},
		{[]testBroker{a(to("old", duplex))}, "Peers without a file here: tcp://old:61616."},
		{[]testBroker{devices}, "move MQTT clients to or from ActiveMQ."},
	} {
		note := strings.Join(checkNetwork(t, false, test.brokers...).Notes, "")
		if !strings.HasSuffix(note, test.ending) ||
			strings.Contains(note, "only between Hopwire brokers") != (test.ending != "") {
			t.Errorf("the note is %q, want the ending %q", note, test.ending)
		}
	}
}

func TestAPathNamesItsBridgesOrEveryObstacle(t *testing.T) {
	line := func(first, second string) []testBroker {
		return []testBroker{{name: "a", connectors: []string{first}},
			{name: "b", connectors: []string{second}}, {name: "c"}}
	}
	plain := to("c", "")
	for _, test := range []struct {
		brokers  []testBroker
		from, to string
		want     []string
	}{
		{line(to("b", ""), plain), "a", "c", []string{"a to-b b", "b to-c c"}},
		{line(to("b", duplex), to("c", duplex)), "3.xml", "a", []string{"c to-c b", "b to-b a"}},
		{line(to("b", ""), plain), "a", "a", nil},
		{line(to("b", ""), plain), "b", "a", []string{"network connector to-b forwards only from a to" +
			" b"}},
		{line(to("b", ""), plain), "c", "a", []string{"no bridges lead from c to a"}},
		{line(to("b", `networkTTL="1"`), plain), "a", "c",
			[]string{"network connector to-b has a networkTTL of 1, but a -> b -> c has 2 hops"}},
		{line(to("b", "", list("excluded", ">")), to("c", "", list("dynamicallyIncluded", "x"))), "a",
			"c",
			[]string{"network connector to-b excludes q", "network connector to-c does not include q"}},
		{line(to("b", `staticBridge="true"`, list("staticallyIncluded", "x")), plain), "a", "b",
			[]string{"network connector to-b is a static bridge and does not list q"}},
	} {
		p, err := checkNetwork(t, false, test.brokers...).Path("queue://q", test.from, test.to)
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, h := range p.Hops {
			got = append(got, h.From+" "+h.Connector.Name+" "+h.To)
		}
		for _, f := range p.Obstacles {
			got = append(got, f.Text)
		}
		if !slices.Equal(got, test.want) || p.Found != (len(p.Obstacles) == 0) {
			t.Errorf("from %s to %s: found %t, %q, want %q", test.from, test.to, p.Found, got, test.want)
		}
	}
}

func TestEverySpokeOfALargeHubIsNamedAsNewlyReachable(t *testing.T) {
	const spokes = 100
	brokers := []testBroker{{name: "hub"}}
	for i := range spokes {
		brokers = append(brokers, testBroker{name: fmt.Sprint("shop", i),
			connectors: []string{to("hub", duplex)}})
	}
	r := checkNetwork(t, false, brokers...)
	if len(r.NewReach) != spokes || len(r.NewReach[0].To) != spokes-1 {
		t.Fatalf("new reach: %v", r.NewReach)
	}
	if text := r.Findings[0].Text; !strings.HasSuffix(text, "shop8 and 91 more") {
		t.Errorf("the first finding is %q", text)
	}
}

const anyPermissions = `<plugins><simpleAuthenticationPlugin><users>` +
	`<authenticationUser username="u" password="a long secret" groups="g"/></users>` +
	`</simpleAuthenticationPlugin><authorizationPlugin><map><authorizationMap><authorizationEntries>` +
	`<authorizationEntry topic="ActiveMQ.Advisory.>" read="g" write="g" admin="g"/>` +
	`</authorizationEntries></authorizationMap></map></authorizationPlugin></plugins>`
