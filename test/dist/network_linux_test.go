package dist

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"hopwire/test/interop/broker"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

// testNewNetwork sets up a hub and two spokes as docs/start/install.md says, and moves a device
// between the spokes. service is the unit's command line, which ends with the packaged file.
func testNewNetwork(t *testing.T, service []string) {
	s := newShell(t, brokerUser)
	packaged := must.Get(os.ReadFile(service[len(service)-1]))(t)
	publisher, subscriber := need.Mosquitto(t, "mosquitto_pub"), need.Mosquitto(t, "mosquitto_sub")
	hubAddress := freeAddress(t)
	start := func(name, address string, edits ...string) (mqttPort string) {
		mqttPort = fmt.Sprint(broker.FreePort(t))
		s.expect(0, "", "mkdir", "-p", name+"/conf")
		s.expect(0, "", "touch", name+"/conf/credentials.properties")
		file := filepath.Join(s.home, name, "conf/activemq.xml")
		must.OK(t, os.WriteFile(file, packaged, 0o644))
		edit(t, file, append(edits, `"localhost"`, `"`+name+`"`, "127.0.0.1:61616", address,
			"</transportConnectors>",
			`<transportConnector uri="mqtt://127.0.0.1:`+mqttPort+`"/></transportConnectors>`)...)
		exited := s.start(append(slices.Clone(service[:len(service)-1]), file)...)
		t.Cleanup(func() {
			s.expect(0, "stopped", service[0], "stop", "-b", name)
			exited()
		})
		return mqttPort
	}
	uncomment := []string{"peer.example:61616", hubAddress,
		"<!--\n    <networkConnectors>", "<networkConnectors>",
		"</networkConnectors>\n    -->", "</networkConnectors>"}
	start("hub", hubAddress)
	north := start("north", freeAddress(t), uncomment...)
	south := start("south", freeAddress(t), uncomment...)
	seconds := fmt.Sprint(wait.Timeout.Seconds())
	mqtt := func(want, program, port, args string) {
		t.Helper()
		s.expect(0, want, append([]string{program, "-h", "127.0.0.1", "-p", port, "-q", "1"},
			strings.Fields(args)...)...)
	}
	mqtt("", subscriber, north, "-i device -c -t commands -E")
	mqtt("", publisher, north, "-t commands -m waiting")
	mqtt("", publisher, north, "-t config -m retained -r")
	mqtt("^retained$", subscriber, south, "-t config -C 1 -W "+seconds)
	mqtt("^waiting$", subscriber, south, "-i device -c -t commands -C 1 -W "+seconds)
}
