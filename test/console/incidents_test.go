package console

import (
	"bytes"
	"fmt"
	"path/filepath"
	"testing"

	"hopwire/client"
	"hopwire/test/interop/broker"
	"hopwire/test/kit/certs"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

// startWithConsole starts a broker, and returns the address of its console.
func startWithConsole(t *testing.T, o broker.Options) (b *broker.Broker, console string) {
	address := fmt.Sprint("127.0.0.1:", broker.FreePort(t))
	o.Flags = []string{"--http", address, "--http-users", certs.File(t, "users", []byte(consoleUsers))}
	return broker.Start(t, broker.Hopwire, o), "http://" + address + "/"
}

func TestTheFindingsOfIncidentsAreTrueInTheBrowser(t *testing.T) {
	need.Slow(t)
	need.Chromium(t)
	var mesh []*broker.Broker
	var consoles []string
	for i := range 3 {
		o := broker.Options{Name: fmt.Sprint("mq", i+1), Persistent: true,
			Attributes: `roamingClients="true"`}
		if i > 0 {
			o.Connectors = []broker.Connector{{Name: "mesh", URI: broker.Static(mesh...),
				Attributes: `duplex="true"`}}
		}
		b, console := startWithConsole(t, o)
		mesh = append(mesh, b)
		consoles = append(consoles, console)
		awaitLinks(t, b, i)
	}
	mesh[0].Kill9()
	for _, b := range mesh[1:] {
		b.Stop()
		b.Restart()
	}
	awaitLinks(t, mesh[2], 1)
	alone, reloading := startWithConsole(t, broker.Options{Name: "alone",
		Plugins: `<runtimeConfigurationPlugin checkPeriod="100"/>`})
	sleeper := connect(t, alone, "sleeper")
	must.Get(sleeper.session.Consumer(t.Context(), client.Queue("hung")))(t)
	sleeper.send("hung", numbered(t, 3)...)
	runSteps(t, "incidents.js", map[string]string{"console": consoles[1], "stopped": consoles[2],
		"reloading": reloading, "file": filepath.Join(alone.Dir(), "activemq.xml")})
}

// awaitLinks waits until a broker has that many running bridges.
func awaitLinks(t *testing.T, b *broker.Broker, count int) {
	wait.Sparingly(t, wait.Timeout, "the links of "+b.Name(), func() (string, bool) {
		out, _ := broker.Command(t, "status", "--json", "-b", b.Name()).Output() // it may be starting
		return string(out), bytes.Count(out, []byte(`"RUNNING"`)) == count
	})
}
