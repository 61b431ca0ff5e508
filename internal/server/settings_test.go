package server

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"hopwire/internal/bridge/options"
	"hopwire/internal/config"
	"hopwire/internal/config/schema"
	"hopwire/internal/config/uri"
	"hopwire/internal/front/amqp"
	"hopwire/internal/front/mqtt"
	"hopwire/internal/front/stomp"
	"hopwire/internal/front/websocket"
	"hopwire/internal/netio/transport"
	"hopwire/internal/netio/wire"
	"hopwire/internal/setup/settings"
	"hopwire/internal/store/disk"
	"hopwire/test/kit/must"
)

// bridgeOptions returns the options of a networkConnector's only bridge.
func bridgeOptions(t *testing.T, attributes, content string) options.Options {
	t.Helper()
	s, err := load(t, "", networkXML(attributes, content))
	if err != nil {
		t.Fatalf("%s: %v", attributes, err)
	}
	n := s.config.Broker().Networks[0]
	return settings.Connector(n, n.Links[0], s.config.Compat)
}

// other returns a valid value that is not the default.
func other(a *schema.Attribute) string {
	switch {
	case a.Type == schema.Bool && a.Default == "true", a.Name == "routing":
		return "false"
	case a.Type == schema.Bool:
		return "true"
	case a.Choices != nil:
		return a.Choices[1]
	case a.Name == "cacheSize":
		return "2000"
	case a.Type == schema.Text:
		return "x.y"
	case a.Type == schema.Float:
		return "3.5"
	}
	if a.Type == schema.Millis {
		return "70000"
	}
	return "7"
}

func TestSupportedConnectorSettingsReachTheBridge(t *testing.T) {
	const uri = `uri="static:(tcp://h:1)`
	elsewhere := map[string]string{
		"uri":        "it is where the bridge leads",
		"autoStart":  "TestConnectorsWithoutAutoStartStayClosedAndStopped",
		"sslContext": "TestEachNetworkConnectorMayHaveItsOwnSSLContext in test/mesh",

		"tokenEndpoint":      "TestABridgeAsksForItsScopeAndAudience in test/tokens",
		"tokenScope":         "the same",
		"tokenAudience":      "the same",
		"tokenCaCertificate": "TestKeycloaksTokensServeClientsABridgeAndTheConsole in test/tokens",
	}
	base := bridgeOptions(t, uri+`"`, "")
	same := func(attributes, content string) bool {
		return reflect.DeepEqual(base, bridgeOptions(t, attributes, content))
	}
	el := schema.ElementNamed("networkConnector")
	for _, a := range el.Attributes {
		if a.Status == schema.Refused || a.Type == schema.Object || elsewhere[a.Name] != "" {
			continue
		}
		attributes := fmt.Sprintf(`%s" %s="%s"`, uri, a.Name, other(&a))
		if a.Name == "discoveryURI" {
			attributes = `discoveryURI="static:(tcp://other:1)"`
		}
		if honoured := a.Status == schema.Supported; same(attributes, "") == honoured {
			t.Errorf("%s is called %s, but that it is set changes the bridge: %t", a.Name, a.Status,
				!honoured)
		}
	}
	for _, p := range el.Properties {
		content := fmt.Sprintf(`<%s><queue physicalName="q"/></%[1]s>`, p.Name)
		if p.Status == schema.Supported && elsewhere[p.Name] == "" && same(uri+`"`, content) {
			t.Errorf("<%s> is called honoured and does not change the bridge", p.Name)
		}
	}
	for _, a := range schema.OptionsAt("static").Attributes {
		if a.Name == "discovered.*" {
			a.Name, a.Type = "discovered.soTimeout", schema.Millis
		}
		attributes := fmt.Sprintf(`%s?%s=%s"`, uri, a.Name, other(&a))
		if honoured := a.Status == schema.Supported; same(attributes, "") == honoured {
			t.Errorf("%s of static: is called %s, but that it is set changes the bridge: %t", a.Name,
				a.Status, !honoured)
		}
	}
}

// effect is what the options of a URI mean for the transport and for each protocol.
type effect struct {
	socket transport.Options
	offer  wire.Offer
	stomp  stomp.Settings
	mqtt   mqtt.Settings
	amqp   amqp.Settings
	sites  websocket.Origins
	logins [2]time.Duration // of STOMP and MQTT, and of AMQP
}

func effectOf(t *testing.T, place, text string) (e effect) {
	u, err := transport.ParseURI(text)
	if err != nil {
		t.Fatal(err)
	}
	var errs [6]error
	e.socket, errs[0] = transport.ParseOptions(u)
	o := &e.socket
	e.offer, errs[1] = wire.OfferOf(o.WireFormat)
	e.stomp, errs[2] = stomp.SettingsOf(*o)
	e.mqtt, errs[3] = mqtt.SettingsOf(*o)
	e.amqp, errs[4] = amqp.SettingsOf(*o)
	e.sites, errs[5] = websocket.OriginsOf(*o)
	if err := errors.Join(errs[:]...); err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	e.logins = [...]time.Duration{o.ConnectionTimeout, o.ConnectionTimeout}
	if place != "client" { // only a listener serves these protocols
		e.logins = [...]time.Duration{o.LoginTimeout("STOMP"), o.LoginTimeout("AMQP")}
	}
	o.WireFormat, o.Protocol, o.AMQPWireFormat = nil, nil, nil
	if place == "client" { // each side reads only its own fields
		o.TLS.NeedClientAuth, o.TLS.WantClientAuth, o.TLS.CheckClientName = false, false, false
	} else {
		o.TLS.SkipServerName = false
	}
	return e
}

func TestSupportedURIOptionsChangeTheConnection(t *testing.T) {
	of := func(place, text string) effect { return effectOf(t, place, text) }
	values := map[string]string{"defaultHeartBeat": "500,500", "transformer": "jms",
		"subscriptionStrategy": "mqtt-virtual-topic-subscriptions", "maxBytesPerSecond": "7000",
		"proxyProtocolFrom": "192.0.2.1"}
	base := of("server", "ssl://h:1") // it has all options of tcp, and those of TLS
	for _, place := range []string{"server", "client", "transport.", "wireFormat."} {
		prefix := place
		if !strings.HasSuffix(place, ".") {
			prefix = ""
		}
		for _, a := range schema.OptionsAt(place).Attributes {
			if a.Name == "sizePrefixDisabled" || a.Name == "allowLinkStealing" {
				continue // the reader removes the first, and the broker acts on the second
			}
			name := strings.Replace(a.Name, "*", "x", 1)
			value := cmp.Or(values[strings.TrimPrefix(name, "wireFormat.")], other(&a))
			set := of(place, "ssl://h:1?"+prefix+name+"="+value)
			if ignored := set.socket.Ignored; len(ignored) > 0 && place == "client" {
				t.Errorf("%s of a peer: the reader accepts it and dialling does not", name)
			}
			set.socket.Ignored = nil
			if honoured := a.Status == schema.Supported; reflect.DeepEqual(base, set) == honoured {
				t.Errorf("%s%s (%s) is called %s, but that it is set changes the connection: %t", prefix,
					name, place, a.Status, !honoured)
			}
			if a.Status != schema.Supported || a.Default == "" || a.Name == "maximumConnections" {
				continue
			}
			def := of(place, "ssl://h:1?"+prefix+name+"="+a.Default)
			if name == "maxFrameSize" { // unless it is set, STOMP limits the body to that, as ActiveMQ does
				def.stomp = base.stomp
			}
			if !reflect.DeepEqual(base, def) {
				t.Errorf("%s%s (%s): %s is called its default and is not", prefix, name, place, a.Default)
			}
		}
	}
}

func TestAShuffledListKeepsItsAddresses(t *testing.T) {
	first := map[string]bool{}
	for range 100 {
		l := config.Link{Randomize: true}
		for _, text := range []string{"tcp://a:1", "tcp://b:1", "tcp://c:1"} {
			u, err := uri.Parse(text)
			if err != nil {
				t.Fatal(err)
			}
			l.Peers = append(l.Peers, config.Peer{URI: u})
		}
		uris := settings.DialOrder(l, []string{"tcp://a:1", "tcp://b:1", "tcp://c:1"})
		first[uris[0]] = true
		slices.Sort(uris)
		if strings.Join(uris, " ") != "tcp://a:1 tcp://b:1 tcp://c:1" {
			t.Fatalf("the list became %q", uris)
		}
	}
	if len(first) != 3 { // by chance once in 10^17 runs
		t.Errorf("first was only ever one of %v", first)
	}
	got := settings.DialOrder(config.Link{}, []string{"b", "a", "c"})
	if strings.Join(got, "") != "bac" {
		t.Errorf("randomize=false: %q", got)
	}
}

func TestInvalidSettingsAreRefusedWithTheirPosition(t *testing.T) {
	uri := func(u string) string { return networkXML(`uri="`+u+`"`, "") }
	listener := func(u string) string {
		return `<transportConnectors><transportConnector name="t" uri="` + u + `"/></transportConnectors>`
	}
	for content, want := range map[string]string{
		networkXML(`uri="static:(tcp://h:1)" prefetchSize="3000000000"`, ""): "prefetchSize",
		networkXML(`uri="static:(tcp://h:1)" inDoubtTimeout="0"`, ""):        "inDoubtTimeout",
		networkXML(`uri="static:(tcp://h:1)" inDoubtTimeout="-2"`, ""):       "inDoubtTimeout",
		networkXML(`uri="static:(tcp://h:1)" name=""`, ""):                   "name",
		uri("static:(tcp://h:1)?initialReconnectDelay=0"):                    "initialReconnectDelay",
		uri("static:(tcp://h:1?wireFormat.cacheEnabled=true&amp;" +
			"wireFormat.cacheSize=9)"): "cacheSize",
		uri("static:(tcp://h:1?soTimeout=-1)"):       "soTimeout",
		listener("tcp://h:1?wireFormat.version=99"):  "wireFormat.version",
		listener("tcp://h:1?transport.soTimeout=-1"): "soTimeout",
	} {
		_, err := load(t, "", content)
		if err == nil || !strings.Contains(err.Error(), want) ||
			!strings.Contains(err.Error(), "activemq.xml:3:") {
			t.Errorf("%s: %v, want %s with its line", content, err, want)
		}
	}
	for _, fine := range []string{
		uri("static:(tcp://h:1)?initialReconnectDelay=60000"),
		uri("static:(tcp://h:1)?maxReconnectDelay=500"),
		networkXML(`uri="static:(tcp://h:1)" advisoryAckPercentage="0"`, ""),
		listener("tcp://h:1?wireFormat.sizePrefixDisabled=true"),
		listener("tcp://h:1?wireFormat.maxFrameSize=64mb"),
	} {
		if _, err := load(t, "", fine); err != nil {
			t.Errorf("%s: %v", fine, err)
		}
	}
}

// In ActiveMQ a usage of limit 0 is never full, and percentOfJvmHeap="0" sets no limit.
func TestAUsageLimitOfZeroIsNoLimit(t *testing.T) {
	for _, attribute := range []string{`limit="0"`, `percentLimit="0"`, `percentOfJvmHeap="0"`} {
		for _, name := range []string{"memoryUsage", "storeUsage"} {
			if strings.Contains(attribute, "percent") &&
				(name == "memoryUsage") != strings.Contains(attribute, "Heap") {
				continue
			}
			s, err := load(t, "", fmt.Sprintf(`<systemUsage><systemUsage><%s><%[1]s %s/></%[1]s>`+
				`</systemUsage></systemUsage>`, name, attribute))
			if err != nil {
				t.Fatal(err)
			}
			b := s.config.Broker()
			value := map[string]int64{"storeUsage": settings.StoreLimit(b, disk.Capacity),
				"memoryUsage": settings.Broker(b, disk.Capacity, "", "").MemoryLimitBytes}[name]
			if value != 0 || name == "memoryUsage" && s.MemoryBytes() != 0 {
				t.Errorf("%s on <%s> is a limit of %d bytes, and of %d of memory", attribute, name, value,
					s.MemoryBytes())
			}
		}
	}
}

func TestAStorePercentageIsOfTheDiskOrOfTotal(t *testing.T) {
	usage := func(attributes string) string {
		return `<systemUsage><systemUsage><storeUsage><storeUsage ` + attributes + `/></storeUsage>` +
			`</systemUsage></systemUsage>`
	}
	folder := filepath.Join(t.TempDir(), "not", "there", "yet")
	size := disk.Capacity(folder)
	if size < 1<<20 || size != disk.Capacity(t.TempDir()) {
		t.Fatalf("the disk has %d bytes", size)
	}
	for _, c := range []struct {
		broker, usage string
		want          int64
	}{
		{``, `percentLimit="50"`, size / 100 * 50},
		{``, `percentLimit="50" total="10 mb"`, 10 << 20 / 100 * 50},
		{``, `limit="7 mb"`, 7 << 20},
		{`persistent="false"`, `percentLimit="50"`, 50 * (100 << 30 / 100)},
	} {
		s, err := load(t, `dataDirectory="`+folder+`" `+c.broker, usage(c.usage))
		if err != nil {
			t.Fatal(err)
		}
		if got := settings.StoreLimit(s.config.Broker(), disk.Capacity); got != c.want {
			t.Errorf("%s %s: %d bytes, not %d", c.broker, c.usage, got, c.want)
		}
	}
}

// The warning needs maximumConnections on every connector.
func TestMoreConnectionsThanOpenFilesCauseAWarning(t *testing.T) {
	connectors := func(uris ...string) string {
		text := ""
		for _, u := range uris {
			text += `<transportConnector uri="` + u + `"/>`
		}
		return `<transportConnectors>` + text + `</transportConnectors>`
	}
	for _, c := range []struct {
		connectors string
		limit      uint64
		want       string
	}{
		{connectors("tcp://127.0.0.1:0?maximumConnections=1000"), 1024, "1000 connections in total"},
		{connectors("tcp://127.0.0.1:0?maximumConnections=768"), 1024, ""},
		{connectors("tcp://127.0.0.1:0?maximumConnections=500",
			"nio://127.0.0.1:0?maximumConnections=500"), 1024, "(1024) is enough for only 768"},
		{connectors("tcp://127.0.0.1:0?maximumConnections=1000", "tcp://127.0.0.1:0"), 1024, ""},
		{connectors("tcp://127.0.0.1:0"), 256, ""},
		{connectors("tcp://127.0.0.1:0?maximumConnections=1000"), 0, ""},
		{"", 256, ""},
	} {
		s, err := load(t, "", c.connectors)
		if err != nil {
			t.Fatal(err)
		}
		got := openFilesWarning(s.config.Broker(), c.limit)
		if (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("of %d files, %s: %q, want %q", c.limit, c.connectors, got, c.want)
		}
	}
}

// The stores and temp stores of a process together stay within the reserved files.
func TestStoresOfAProcessShareTheOpenFiles(t *testing.T) {
	for _, limit := range []uint64{1024, 4096, 65536, 1 << 20} {
		for _, brokers := range []int{0, 1, 2, 3, 5} {
			n := tablesOf(limit, brokers)
			if all := uint64(2 * n * max(1, brokers)); n < minTables ||
				all > transport.ReservedFiles(limit) {
				t.Errorf("limit %d: %d brokers have %d tables each", limit, brokers, n)
			}
		}
	}
}

func TestOnlyTheDefaultMemoryLimitShrinksOnASmallMachine(t *testing.T) {
	for text, want := range map[string]int64{"": 64 << 20, `limit="1 gb"`: 1 << 30} {
		file, err := config.Parse("f.xml", []byte(`<broker><systemUsage><systemUsage><memoryUsage>`+
			`<memoryUsage `+text+`/></memoryUsage></systemUsage></systemUsage></broker>`), config.Options{})
		if err != nil {
			t.Fatal(err)
		}
		if got := settings.MemoryLimit(file.Broker().Usage.Memory, 64<<20); got != want {
			t.Errorf("%q: %d, want %d", text, got, want)
		}
	}
}

// Otherwise the collector would run without pause once the ids fill the heap's limit.
func TestTheMemoryEstimateIncludesTheIDsOfADuplicateWindow(t *testing.T) {
	const attributes = `maxDuplicateIds="1000000"`
	without := must.Get(load(t, attributes, policyXML(``)))(t).MemoryBytes()
	with := must.Get(load(t, attributes, policyXML(`duplicateWindow="1"`)))(t).MemoryBytes()
	if with-without != 120_000_000 {
		t.Errorf("a million ids add %d bytes, want 120,000,000", with-without)
	}
}
