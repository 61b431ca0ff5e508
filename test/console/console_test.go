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
	"testing"

	"hopwire/test/certs"
	"hopwire/test/interop/broker"
	"hopwire/test/must"
	"hopwire/test/need"
)

// markup is used as a name, a header and a body. It would load an image if it became HTML.
const markup = `<img src=x onerror=alert(1)>"'&amp;#%2F`

// network is edge <-> hub -> legacy. The hub also has a bridge to a broker that never starts.
type network struct {
	edge, hub, legacy, absent *broker.Broker
	console, slave            string // URLs: the hub's, and that of a slave on the hub's store
	edgeConsole               string
	member                    string // URL of a member of a replicated store, whose group never starts
}

func startNetwork(t *testing.T) *network {
	users := certs.File(t, "users", []byte("operator: hunter22, admin\nviewer: letmelook, user\n"))
	serve := func() (address string, flags []string) {
		address = fmt.Sprintf("127.0.0.1:%d", broker.FreePort(t))
		return "http://" + address + "/", []string{"--http", address, "--http-users", users}
	}
	n := &network{legacy: broker.Start(t, broker.ActiveMQ, broker.Options{Name: "legacy"}),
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
	return n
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
	dir := need.Node(t)
	// Go's test cache notices only the files that this process reads.
	_, err := os.ReadDir(filepath.Join(dir, "test"))
	must.OK(t, err)

	n := startNetwork(t)
	n.populate(t)
	setting, err := json.Marshal(map[string]string{"console": n.console, "slave": n.slave,
		"proxied": behindPrefix(t, n.console), "absent": n.absent.URL(), "markup": markup,
		"member": n.member, "edge": n.edgeConsole})
	must.OK(t, err)
	node := exec.CommandContext(t.Context(), "node", "--test-reporter=spec",
		"--test-name-pattern="+cmp.Or(os.Getenv("CONSOLE_STEPS"), "."),
		filepath.Join(dir, "test", "all.js"))
	node.Env = append(os.Environ(), "CONSOLE_SETTING="+string(setting))
	out, err := node.CombinedOutput()
	t.Logf("\n%s", out)
	must.OK(t, err)
}
