package console

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"hopwire/client"
	"hopwire/internal/manage/allbrokers"
	"hopwire/test/interop/broker"
	"hopwire/test/kit/certs"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
)

// startMesh links each of the brokers mq1, mq2 and so on with all others. It returns the address of
// the first broker's console.
func startMesh(t *testing.T, size int) (mesh []*broker.Broker, console string) {
	users := certs.File(t, "users", []byte(consoleUsers))
	var consoles []string
	for i := range size {
		address := fmt.Sprint("127.0.0.1:", broker.FreePort(t))
		consoles = append(consoles, "http://"+address+"/")
		o := broker.Options{Name: fmt.Sprint("mq", i+1), Persistent: true,
			Attributes: `schedulerSupport="true"`,
			Flags:      []string{"--http", address, "--http-users", users},
			Policy: `<policyEntry queue=">" expireMessagesPeriod="200"><deadLetterStrategy>
				<individualDeadLetterStrategy/></deadLetterStrategy></policyEntry>`}
		for _, peer := range mesh {
			o.Connectors = append(o.Connectors, broker.Connector{Name: "to-" + peer.Name(),
				URI: broker.Static(peer), Attributes: `duplex="true"`})
		}
		mesh = append(mesh, broker.Start(t, broker.Hopwire, o))
	}
	must.OK(t, os.WriteFile(filepath.Join(mesh[0].Dir(), allbrokers.FileName),
		[]byte(strings.Join(consoles, "\n")), 0o600))
	return mesh, consoles[0]
}

func TestAnOperatorManagesAMeshThroughOneAddress(t *testing.T) {
	need.Slow(t)
	need.Chromium(t)
	mesh, console := startMesh(t, 6)
	// Each broker gets five orders, a scheduled message, and a dead letter in each of two queues.
	for _, b := range mesh {
		shop := connect(t, b, "shop-"+b.Name())
		for i := range 5 {
			shop.send("orders", client.NewText(fmt.Sprintf(`{"order":"%s-%d"}`, b.Name(), i)))
		}
		reminder := client.NewText("reminder of " + b.Name())
		must.OK(t, reminder.SetProperty("AMQ_SCHEDULED_DELAY", time.Hour.Milliseconds()))
		shop.send("reminders", reminder)
		for _, queue := range []string{"emails", "letters"} {
			p := must.Get(shop.session.Producer(t.Context(), client.Queue(queue)))(t)
			must.OK(t, p.Send(t.Context(), client.NewText("late"), client.TTL(time.Millisecond)))
		}
	}
	// A subscriber has left a subscription on mq2, and has then used mq3.
	for _, b := range mesh[1:3] {
		app := connect(t, b, "till")
		must.Get(app.session.Consumer(t.Context(), client.Topic("prices"), client.WithDurable("all")))(t)
		must.OK(t, app.conn.Close(t.Context()))
	}
	runSteps(t, "mesh.js",
		map[string]string{"console": console, "lastPid": strconv.Itoa(mesh[len(mesh)-1].PID())})
}
