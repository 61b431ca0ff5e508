package console

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"hopwire/client"
	"hopwire/test/interop/broker"
	"hopwire/test/interop/membership"
	"hopwire/test/kit/certs"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
)

// markup is used as a name, a header and a body. It would load an image if it became HTML.
const markup = `<img src=x onerror=alert(1)>"'&amp;#%2F`

const consoleUsers = "operator: hunter22, admin\nviewer: letmelook, user\nleaver: goodbye1, admin\n"

// keepInvoices is the policy that careful.js needs.
const keepInvoices = `<policyEntry queue="invoices" keepConsumed="3600000"/>`

// network is edge <-> hub -> legacy. The hub also has a bridge to a broker that never starts.
type network struct {
	edge, hub, legacy, absent *broker.Broker
	console, slave            string // URLs: the hub's, and that of a slave on the hub's store
	edgeConsole               string
	member                    string // URL of a member of a replicated store, whose group never starts
	master                    string // URL of the master of a group without bridges
	follower                  string // URL of a slave of that master
	restart                   string // URL that kills and restarts that master
	lose                      string // URL that kills it for good, which ends the majority
	users                     string // the file of all consoles' users
}

func startNetwork(t *testing.T) *network {
	users := certs.File(t, "users", []byte(consoleUsers))
	serve := func() (address string, flags []string) {
		address = fmt.Sprintf("127.0.0.1:%d", broker.FreePort(t))
		return "http://" + address + "/", []string{"--http", address, "--http-users", users}
	}
	n := &network{users: users,
		legacy: broker.Start(t, broker.ActiveMQ, broker.Options{Name: "legacy"}),
		absent: broker.New(t, broker.Hopwire, broker.Options{Name: "absent"})}
	edge := broker.Options{Name: "edge"}
	n.edgeConsole, edge.Flags = serve()
	n.edge = broker.Start(t, broker.Hopwire, edge)
	hub := broker.Options{Name: "hub", Persistent: true, Attributes: `schedulerSupport="true"`,
		TLS: "ssl", Elements: certs.SSLContext(t, certs.SelfSigned(t, "CN=hub.test")),
		Connectors: []broker.Connector{
			{Name: "to-edge", URI: broker.Static(n.edge), Attributes: `duplex="true" networkTTL="3"`,
				Elements: `<excludedDestinations><queue physicalName="refunds"/></excludedDestinations>`},
			{Name: "to-legacy", URI: broker.Static(n.legacy), Attributes: `networkTTL="3"`},
			{Name: "to-absent", URI: broker.Static(n.absent)}}}
	n.console, hub.Flags = serve()
	n.hub = broker.Start(t, broker.Hopwire, hub)

	file, err := os.ReadFile(filepath.Join(n.hub.Dir(), "activemq.xml"))
	must.OK(t, err)
	slave := broker.Options{Name: "hub", Config: string(file)}
	n.slave, slave.Flags = serve()
	broker.New(t, broker.Hopwire, slave).Launch()

	own := fmt.Sprint("127.0.0.1:", broker.FreePort(t))
	member := broker.Options{Name: "group", Config: fmt.Sprintf(`<broker brokerName="group"
		xmlns="http://activemq.apache.org/schema/core" dataDirectory="{data}"><persistenceAdapter>
		<replicatedStore directory="{data}/store" bind="%s" members="%[1]s,127.0.0.1:%d"/>
		</persistenceAdapter></broker>`, own, broker.FreePort(t))}
	n.member, member.Flags = serve()
	broker.New(t, broker.Hopwire, member).Launch()
	n.startGroup(t, serve)
	return n
}

// startGroup starts three members, and kills a slave. The master has a queue without a consumer,
// six consumed messages, and half as many connections as it admits.
func (n *network) startGroup(t *testing.T, serve func() (address string, flags []string)) {
	var consoles []string
	g := membership.Start(t, membership.Options{
		Broker: broker.Options{Name: "trio", Transport: "maximumConnections=4", Policy: keepInvoices},
		Adapt: func(_ int, o *broker.Options) {
			console, flags := serve()
			consoles = append(consoles, console)
			o.Flags = flags
		}})
	members := g.Members
	master := slices.Index(members, g.Master())
	members[(master+1)%len(members)].Kill9()
	connect(t, members[master], "shop").send("parcels", numbered(t, 12)...)
	desk := connect(t, members[master], "desk")
	desk.send("returns", numbered(t, 2)...)
	desk.send("invoices", numbered(t, 6)...)
	invoices := must.Get(desk.session.Consumer(t.Context(), client.Queue("invoices")))(t)
	for range 6 {
		must.Get(invoices.Receive(t.Context()))(t)
	}
	must.OK(t, invoices.Close())
	n.master = consoles[master]
	n.follower = consoles[(master+2)%len(members)]
	n.restart = onRequest(t, func() {
		members[master].Kill9()
		members[master].Launch()
	})
	n.lose = onRequest(t, members[master].Kill9)
}

// onRequest returns a URL with which a step in the browser calls f.
func onRequest(t *testing.T, f func()) string {
	server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { f() }))
	t.Cleanup(server.Close)
	return server.URL
}

// behindPrefix starts a reverse proxy, and returns the URL at which it has the console.
func behindPrefix(t *testing.T, console string) string {
	target, err := url.Parse(console)
	must.OK(t, err)
	proxy := httptest.NewServer(http.StripPrefix("/mq", httputil.NewSingleHostReverseProxy(target)))
	t.Cleanup(proxy.Close)
	return proxy.URL + "/mq/"
}

func TestAnOperatorSeesAndSteersANetworkInTheBrowser(t *testing.T) {
	need.Slow(t)
	need.Chromium(t)
	n := startNetwork(t)
	n.populate(t)
	runSteps(t, "all.js", map[string]string{"console": n.console, "slave": n.slave, "view": "hub",
		"proxied": behindPrefix(t, n.console), "absent": n.absent.URL(), "markup": markup,
		"member": n.member, "edge": n.edgeConsole, "master": n.master, "follower": n.follower,
		"restart": n.restart, "lose": n.lose, "users": n.users})
}

// runSteps runs a file of console/test, which finds the setting in step.js.
func runSteps(t *testing.T, file string, setting map[string]string) {
	dir := need.Node(t)
	// Go's test cache notices only the files that this process reads.
	_, err := os.ReadDir(filepath.Join(dir, "test"))
	must.OK(t, err)
	node := exec.CommandContext(t.Context(), "node", "--test-reporter=spec",
		"--test-name-pattern="+cmp.Or(os.Getenv("CONSOLE_STEPS"), "."), filepath.Join(dir, "test", file))
	node.Env = append(os.Environ(), "CONSOLE_SETTING="+string(must.Get(json.Marshal(setting))(t)))
	out, err := node.CombinedOutput()
	t.Logf("\n%s", out)
	must.OK(t, err)
}
